// Run these with `commons test` in the project's folder.

const [table, customers, checks] = ["field/jobs", "field/customers", "field/checks"];
const GIF = Uint8Array.from(atob("R0lGODlhAQABAIAAAP8AAAAAACwAAAAAAQABAAACAkQBADs="), (letter) => letter.charCodeAt(0));
const PDF = "%PDF-1.7\nThe roof is sound.";
const photo = () => new File([GIF], "roof.gif");
const report = () => new File([PDF], "report.pdf");
const count = async (client, table) => (await client.db.count({ table })).count;
const readJob = async (client, id) => (await client.db.get({ table, id, links: ["photos", "report"] })).record;

/** Founds a firm with a technician, a customer and a job. These records have the firm's id. */
async function found(t, org) {
  const [office, technician] = [t.as(await t.createUser(`${org}-office`)), t.as(await t.createUser(`${org}-technician`))];
  await t.withoutFaults(async () => {
    await office.transaction("field", (tx) => {
      tx.create("orgs", { id: org, name: org });
      tx.create("members", { org, name: "Olga", role: "office" });
    });
    await technician.db.create({ table: "field/members", record: { id: org, org, name: "Tom", role: "applicant" } });
    await office.transaction("field", (tx) => {
      tx.update("members", org, { role: "technician" });
      tx.create("customers", { id: org, org, name: "Cora", email: `cora@${org}.example` });
      tx.create("jobs", { id: org, org, customer: org, assignee: org, title: "Roof", photos: [photo()] });
      tx.create("checks", { org, job: org, text: "Secure the ladder" });
    });
  });
  return { office, technician };
}

export async function aTechnicianDocumentsAJobAndTheCustomerGetsOneMail(t) {
  const { office, technician } = await found(t, "red");
  const send = () => technician.service("field-api").sendReport({ id: "red" });
  await t.withoutFaults(() => t.rejects(send(), "no_report"));
  await t.rejects(technician.db.update({ table, id: "red", add: { photos: [report()] } }), "bad_file");

  await Promise.all([
    technician.db.update({ table, id: "red", record: { report: report() }, add: { photos: [photo()] } }),
    office.db.create({ table, record: { org: "red", customer: "red", title: "Gutter" } }),
  ]);
  const { records } = await office.db.read({ table, orderBy: "number" });
  t.equal(records.map(({ number, photos }) => [number.slice(-4), photos?.length]), [["0001", 2], ["0002", undefined]]);
  const job = await readJob(technician, "red");
  t.equal(await (await t.fetch(job.report.url)).text(), PDF);
  t.equal((await t.fetch(`${job.photos[1].url}&w=200&format=png`)).headers.get("content-type"), "image/png");

  const [{ ok }] = await t.together([send()]);
  await t.advance("5m");
  const [{ messages }, { mails }] = [await t.owner.email.messages(), await t.owner.email.outbox()];
  t.ok(messages.length === 1 || (!ok && messages.length === 0), "one mail");
  // If a node dies while it hands the mail over, the mail may be lost.
  if (messages[0]?.status !== "stored") return;
  t.equal(mails.map(({ to, attachments: [file] }) => [to, file.name, atob(file.content)]), [["cora@red.example", "report.pdf", PDF]]);
}

export async function aTechnicianGetsNothingOfAnotherFirm(t) {
  const [red, blue] = [await found(t, "red"), await found(t, "blue")];
  const { photos } = await readJob(red.office, "red");
  // Applying to a firm opens nothing.
  await blue.technician.db.create({ table: "field/members", record: { org: "red", name: "Eve", role: "applicant" } });
  await t.rejects(blue.office.db.create({ table: "field/members", record: { org: "red", name: "Eve", role: "office" } }), "not_allowed");

  for (const client of [blue.technician, blue.office]) {
    for (const table of ["field/jobs", customers, checks]) {
      t.equal((await client.db.read({ table })).records.map(({ org }) => org), ["blue"], table);
      t.equal((await client.db.history({ table, id: "red" })).changes, [], table);
    }
    await t.rejects(readJob(client, "red"), "not_found");
    await t.rejects(client.db.readFile({ table, id: "red", file: photos[0].id }), "not_found");
    await t.rejects(client.db.update({ table, id: "blue", add: { photos } }), "invalid_record");
    await t.rejects(client.db.update({ table, id: "red", add: { photos: [photo()] } }), "not_allowed");
    await t.withoutFaults(() => t.rejects(client.service("field-api").eraseCustomer({ id: "red" }), "not_found"));
  }
  const foreign = { table, id: "blue", record: { customer: "red" } };
  await t.rejects(blue.technician.db.update(foreign), "protected_field");
  await t.rejects(blue.office.db.update(foreign), "missing_reference");
  await t.rejects(t.owner.db.update(foreign), "invalid_record");
}

export async function aDeletionCanBeUndoneButAnErasureCannot(t) {
  const { office, technician } = await found(t, "red");
  const { number } = await readJob(office, "red");
  await technician.db.update({ table, id: "red", record: { title: "Leaking roof" } });
  await office.db.delete({ table, id: "red" });
  t.equal(await count(office, checks), 0);
  await t.rejects(technician.db.undelete({ table, id: "red" }), "not_allowed");

  await t.advance("3d");
  await office.db.undelete({ table, id: "red" });
  const job = await readJob(technician, "red");
  t.equal([job.number, await count(technician, checks), (await t.fetch(job.photos[0].url)).status], [number, 1, 200]);
  const { changes } = await office.db.history({ table, id: "red" });
  t.equal(changes.map(({ op, user }) => `${op} ${user}`), ["undelete red-office", "delete red-office", "update red-technician", "create red-office"]);

  await t.withoutFaults(async () => {
    const exported = await Array.fromAsync(await office.service("field-api").exportCustomer({ id: "red" }));
    t.equal(exported.map(({ table }) => table), ["customers", "jobs", "checks"]);
    t.equal((await t.fetch(exported[1].record.photos[0].url)).status, 200);
    await t.rejects(technician.service("field-api").eraseCustomer({ id: "red" }), "office_only");
  });
  await office.service("field-api").eraseCustomer({ id: "red" });
  await t.advance("10m");

  for (const table of ["field/jobs", customers, checks]) t.equal([await count(t.owner, table), (await t.owner.db.history({ table })).changes], [0, []], table);
  await t.rejects(t.owner.db.undelete({ table, id: "red" }), "not_found");
  t.equal((await t.fetch(job.photos[0].url)).status, 404);
}
