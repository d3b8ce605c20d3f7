// What a page cannot do itself. The reads of `asUser` obey the rules in commons.toml, as the page's own do.

const { commons, Refusal } = /** @type {any} */ (globalThis);

/** @typedef {{ user: { id: string }, asUser: any }} Context In TypeScript, `commons types` declares it. */

/** @param {{ id: string }} request @param {Context} context */
export async function SendReport({ id }, { asUser }) {
  const { record: job } = await asUser.db.get({ table: "field/jobs", id, links: ["report"], expand: ["customer"] });
  if (!job.report) throw new Refusal("no_report", "Attach the report first.");
  const { name, email } = job._expand.customer;
  const text_body = `Dear ${name},\n\nThe report on "${job.title}" is attached.\n`;
  await commons.email.send({ from: "Field service", to: email, subject: `Report ${job.number}`, text_body, attachments: [job.report] });
}

/** @param {{ id: string }} request @param {Context} context */
export async function* ExportCustomer({ id }, context) {
  await requireOffice(id, context);
  yield* await commons.db.exportRecord({ table: "field/customers", id });
}

/** @param {{ id: string }} request @param {Context} context */
export async function EraseCustomer({ id }, context) {
  await requireOffice(id, context);
  await commons.db.erase({ table: "field/customers", id });
}

/** A technician can read a customer too, so the caller's role decides. @param {string} id @param {Context} context */
async function requireOffice(id, { user, asUser }) {
  const { record } = await asUser.db.get({ table: "field/customers", id });
  const query = "org == $org and user == $caller and role == 'office'";
  const { count } = await commons.db.count({ table: "field/members", query, params: { org: record.org, caller: user.id } });
  if (!count) throw new Refusal("office_only", "Only the office can do this.");
}
