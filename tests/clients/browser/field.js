// Pushes examples/field, and drives it as the office and a technician of each of two firms. The arguments after the usual
// ones are the `commons` binary and the node's RPC address.

const assert = require("node:assert/strict");
const { execFileSync } = require("node:child_process");
const { cpSync, readFileSync } = require("node:fs");
const { join } = require("node:path");
const { address, token, folder, more, withPage } = require("./chromium.js");
const { install } = require("./installed.js");
const { startProxy } = require("./offline/proxy.js");

const [binary, rpcAddress] = more;
const PDF = "%PDF-1.7\nThe roof is sound.";
const POSITION = "52.52N 13.40E";

function push(url) {
  const env = { ...process.env, COMMONS_NODE: rpcAddress, COMMONS_TOKEN: token };
  execFileSync(binary, ["config", "set", "app.domain", "localhost"], { env });
  const project = join(folder, "field");
  cpSync(join(__dirname, "../../../examples/field"), project, { recursive: true, filter: (path) => !path.endsWith("node_modules") });
  execFileSync(binary, ["client", "javascript", join(project, "commons-client")]);
  install(project);
  execFileSync(binary, ["push", project, "--url", url], { env });
}

/** Returns a picture whose comments say where it was taken. They make it large enough to be sent in parts. */
function photo() {
  const gif = Buffer.from("R0lGODlhAQABAIAAAP8AAAAAACwAAAAAAQABAAACAkQBADs=", "base64");
  const block = Buffer.concat([Buffer.of(255), Buffer.alloc(255, POSITION)]);
  const comment = Buffer.concat([Buffer.of(0x21, 0xfe), ...Array(3000).fill(block), Buffer.of(0)]);
  return { name: "roof.gif", mimeType: "image/gif", buffer: Buffer.concat([gif.subarray(0, -1), comment, gif.subarray(-1)]) };
}

async function post(bearer, endpoint, request = {}) {
  const headers = { Authorization: `Bearer ${bearer}` };
  return (await fetch(`${address}/v1/${endpoint}`, { method: "POST", body: JSON.stringify(request), headers })).json();
}

const press = (page, name) => page.getByRole("button", { name, exact: true }).click();

async function submit(page, fields, button) {
  for (const [label, text] of Object.entries(fields)) await page.getByLabel(label, { exact: true }).fill(text);
  await press(page, button);
  await page.locator("form[inert]").waitFor({ state: "detached" });
}

/** Waits until a list has exactly these entries. */
function shows(page, list, entries) {
  return page.waitForFunction(([list, wanted]) => {
    const labels = [...document.querySelectorAll(`#${list} li > :first-child`)];
    return labels.map((label) => label.textContent.trim().replace(/^WO-\d{4}-/, "")).join() === wanted;
  }, [list, entries.join()]);
}

/** Founds a firm, and gives its technician a job. */
async function found(site, office, technician, firm) {
  const signUp = async (page, name) => {
    await page.goto(site);
    await submit(page, { Email: `${name}@${firm}.example`, Password: "correct horse battery" }, "Sign up");
  };
  await Promise.all([signUp(office, "olga"), signUp(technician, "tom")]);
  const firmField = "Name of a new firm, or code of a firm";
  await submit(office, { "Your name": "Olga", [firmField]: firm }, "Found");
  await submit(technician, { "Your name": "Tom", [firmField]: await office.locator("#code:not(:empty)").textContent() }, "Apply");
  await press(office, "Admit Tom");
  await submit(office, { "New customer": "Cora", "Customer's email": `cora@${firm}.example` }, "Add customer");
  await Promise.all([shows(office, "customers", ["Cora"]), shows(office, "members", ["Olga (office)", "Tom (technician)"])]);
  await submit(office, { "New job": `Roof of ${firm}` }, "Add job");
  await shows(technician, "jobs", [`0001 Roof of ${firm}`]);
}

const jobOf = async (firm) => (await post(token, "db/Read", { table: "field/jobs", query: `title == 'Roof of ${firm}'` })).records[0];
const hasThumbnail = (page) => page.waitForFunction(() => document.querySelector("#photos img")?.naturalWidth > 0);

/** Asks for the other firm's data directly, as a user who does not go through the page would. */
async function checkShutOut(page, refusalOfCustomer) {
  const bearer = await page.evaluate(() => JSON.parse(Object.values(localStorage)[0]).access_token);
  const [table, red, blue] = ["field/jobs", await jobOf("red"), await jobOf("blue")];
  for (const table of ["field/jobs", "field/customers", "field/checks", "field/members"]) {
    assert.deepEqual((await post(bearer, "db/Read", { table, query: "org == $org", params: { org: red.org } })).records, [], table);
  }
  assert.deepEqual((await post(bearer, "db/History", { table, id: red.id })).changes, []);
  for (const [endpoint, request, reason] of [
    ["db/Get", { table, id: red.id, links: ["photos"] }, "not_found"],
    ["db/ReadFile", { table, id: red.id, file: red.report.id }, "not_found"],
    ["db/Update", { table, id: blue.id, add: { photos: red.photos } }, "invalid_record"],
    ["db/Update", { table, id: blue.id, record: { customer: red.customer } }, refusalOfCustomer],
    ["field-api/SendReport", { id: red.id }, "not_found"],
    ["field-api/EraseCustomer", { id: red.customer }, "not_found"],
  ]) {
    assert.equal((await post(bearer, endpoint, request)).reason, reason, JSON.stringify([endpoint, request]));
  }
}

withPage(async (office, refusals) => {
  refusals.push(/net::ERR_|WebSocket/);
  const proxy = await startProxy(address);
  const site = `http://field.localhost:${proxy.port}/`;
  push(proxy.url);
  const [technician, otherOffice, otherTechnician] = await Promise.all([0, 1, 2].map(() => office.context().browser().newPage()));
  const [pages, errors] = [[office, technician, otherOffice, otherTechnician], []];
  for (const page of pages) {
    page.setDefaultTimeout(60_000);
    page.on("pageerror", (error) => errors.push(error)).on("dialog", (dialog) => dialog.accept());
  }
  await Promise.all([found(site, office, technician, "red"), found(site, otherOffice, otherTechnician, "blue")]);

  // The technician works without a connection. When it returns, the reply to the second part of the photo is lost.
  await office.getByRole("link", { name: /Roof of red/ }).click();
  await technician.waitForFunction(() => navigator.serviceWorker.controller);
  proxy.cut();
  await technician.reload();
  await technician.getByRole("link", { name: /Roof of red/ }).click();
  await technician.getByLabel("Photos").setInputFiles(photo());
  await submit(technician, {}, "Add photos");
  await submit(technician, { "New item": "Secure the ladder" }, "Add item");
  await technician.getByLabel("Secure the ladder").check();
  await technician.getByText("Unsent changes: 3").waitFor();
  await technician.reload();
  await Promise.all([hasThumbnail(technician), shows(technician, "checks", ["Secure the ladder"])]);
  let parts = 0;
  proxy.dropsReply = ({ method }) => method === "PUT" && ++parts === 2;
  proxy.mend();
  await office.locator("#checks :checked").waitFor();
  assert.ok(parts >= 2);
  await technician.getByLabel("Report", { exact: true }).setInputFiles({ name: "report.pdf", mimeType: "application/pdf", buffer: Buffer.from(PDF) });
  await submit(technician, {}, "Upload report");
  assert.ok(await technician.locator("progress").evaluate(({ position }) => position === 1));
  await hasThumbnail(office);
  const link = await office.locator("#photos a").getAttribute("href");
  const original = await (await fetch(link)).text();
  assert.ok(original.startsWith("GIF") && !original.includes(POSITION));

  await press(technician, "Mail report.pdf");
  await technician.getByText("The report is on its way.").waitFor();
  const { mails } = await post(token, "email/Outbox");
  assert.deepEqual(mails.map(({ to, attachments }) => [to, atob(attachments[0].content)]), [["cora@red.example", PDF]]);

  await otherTechnician.goto(technician.url());
  await checkShutOut(otherTechnician, "protected_field");
  await checkShutOut(otherOffice, "missing_reference");
  assert.ok(await otherTechnician.locator("#job").isHidden());

  await press(office, "Delete Roof of red");
  await shows(technician, "jobs", []);
  await press(office, "Restore Roof of red");
  await Promise.all([shows(technician, "jobs", ["0001 Roof of red"]), shows(technician, "checks", ["Secure the ladder"])]);
  await shows(office, "history", ["Olga undeleted the job", "Olga deleted the job", "Tom changed report", "Tom changed photos", "Olga created the job"]);
  await hasThumbnail(office);
  await office.screenshot({ path: join(folder, "office.png"), fullPage: true });
  await office.evaluate(require("axe-core").source);
  const { violations } = await office.evaluate(() => globalThis.axe.run({ resultTypes: ["violations"] }));
  assert.deepEqual(violations.map(({ id, nodes: [{ html }] }) => `${id}: ${html}`), []);

  const [download] = await Promise.all([office.waitForEvent("download"), press(office, "Export Cora")]);
  const exported = readFileSync(await download.path(), "utf8").trim().split("\n").map((line) => JSON.parse(line).table);
  assert.deepEqual(exported, ["customers", "jobs", "checks"]);
  const { id } = await jobOf("red");
  await Promise.all([office.waitForResponse((response) => response.request().method() === "POST" && /EraseCustomer$/.test(response.url())), press(office, "Erase Cora")]);
  await Promise.all([shows(office, "jobs", []), shows(office, "deleted", []), shows(otherTechnician, "jobs", ["0001 Roof of blue"])]);
  assert.deepEqual((await post(token, "db/History", { table: "field/jobs", id })).changes, []);
  for (const page of pages) assert.match(await page.locator("#message").textContent(), /^(The report is on its way\.)?$/);
  assert.deepEqual(errors, []);
});
