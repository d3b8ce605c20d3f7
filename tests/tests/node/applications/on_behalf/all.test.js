/** @typedef {import("commons-client").Test} Test */

const table = "field/jobs";

/** Returns a function that returns the changes since its last call. @param {Test} t */
function listen(t) {
  /** @type {unknown[][]} */
  const changes = [];
  t.onFetch("https://log.example/", async (request) => {
    changes.push(await request.json());
    return new Response("");
  });
  return () => t.settle().then(() => changes.splice(0));
}

/** @param {Test} t */
export async function aChangeNamesTheCallerOfItsEndpoint(t) {
  const [changes, ann] = [listen(t), t.as(await t.createUser("ann"))];
  const ops = { create: "create", update: "update", delete: "delete", batch: "create", transact: "update", deleteWhere: "delete" };
  for (const [how, op] of Object.entries(ops)) {
    await ann.service("field-api").write({ how, id: "a" });
    t.equal(await changes(), [[op, "a", "", "ann"]], how);
  }
  await ann.service("field-api").write({ how: "asUser", id: "b" });
  t.equal(await changes(), [["create", "b", "ann", null]]);
  await t.owner.service("field-api").write({ how: "create", id: "c" });
  t.equal(await changes(), [["create", "c", "", null]]);
}

/** @param {Test} t */
export async function onlyAServerCanNameAnotherUser(t) {
  const [changes, ann] = [listen(t), t.as(await t.createUser("ann"))];
  await ann.db.create({ table, id: "a", record: { n: 0 }, on_behalf_of: "bob" });
  t.equal(await changes(), [["create", "a", "ann", null]]);
  await t.owner.db.create({ table, id: "b", record: { n: 0 }, on_behalf_of: "bob" });
  t.equal(await changes(), [["create", "b", "", "bob"]]);
}
