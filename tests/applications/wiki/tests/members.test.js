export default async (t) => {
  const [olga, bob] = [t.as(await t.createUser("olga")), t.as(await t.createUser("bob"))];
  await olga.db.create({ table: "app/spaces", record: { id: "docs" } });
  const membership = await olga.db.create({ table: "app/members", record: { space: "docs", user: "bob" } });
  const page = await bob.db.create({ table: "app/pages", record: { space: "docs", text: "Draft" } });
  const edit = (text) => bob.db.update({ table: "app/pages", id: page.id, record: { text } });
  await edit("Second draft");

  await olga.db.delete({ table: "app/members", id: membership.id });

  t.equal(await bob.db.count({ table: "app/pages" }), { count: 0 });
  await t.rejects(bob.db.create({ table: "app/pages", record: { space: "docs", text: "More" } }), "not_allowed");
  await t.rejects(edit("Goodbye"), "not_allowed", "an edit by a removed member");
};
