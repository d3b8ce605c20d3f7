// A simulated cluster must refuse what a real one refuses.

export default (t) => t.withoutFaults(async () => {
  const relay = async (...call) => (await t.owner.function.call({ name: "relay", request: { call } })).response;
  t.equal(await relay("cache", "Set", { key: "k", value: "v", colour: 1 }), { reason: "unknown_field" });
  t.equal(await relay("db", "Count", { table: "items" }), { reason: "bad_table" });

  const page = t.as(await t.createUser("ann"));
  await t.rejects(page.db.count({ table: "items" }), "not_allowed");
  await t.rejects(t.owner.db.read({ table: "shop/items", id: "" }), "bad_id");
  const { record } = await page.db.create({ table: "shop/items", record: { n: 1 }, returning: true });
  t.equal(record.n, 1);
});
