/* global commons */

const table = "field/jobs";

/** @type {Record<string, (id: string, asUser: any) => Promise<unknown>>} */
const writes = {
  create: (id) => commons.db.create({ table, id, record: { n: 0 } }),
  update: (id) => commons.db.update({ table, id, increment: { n: 1 } }),
  delete: (id) => commons.db.delete({ table, id }),
  batch: (id) => commons.db.batch({ table, writes: [{ op: "create", id, record: { n: 0 } }] }),
  transact: (id) => commons.db.transact({ database: "field", writes: [{ op: "update", table: "jobs", id, record: { n: 5 } }] }),
  deleteWhere: (id) => commons.db.deleteWhere({ table, query: "id == $id", params: { id } }),
  asUser: (id, asUser) => asUser.db.create({ table, id, record: { n: 0 } }),
};

/** @param {{ how: string, id: string }} request @param {{ asUser: unknown }} context */
export async function Write({ how, id }, { asUser }) {
  await writes[how](id, asUser);
}

/** @type {import("commons-client").TriggerHandler<object>} */
export const Audit = ({ op, id, user, on_behalf_of }) =>
  fetch("https://log.example/", { method: "POST", body: JSON.stringify([op, id, user, on_behalf_of ?? null]) });
