export default async (t) => {
  await t.owner.db.create({ table: "app/campaigns", record: { id: "roof", raised: 0 } });
  const [ann, bob] = [await t.createUser("ann"), await t.createUser("bob")];
  const pledge = (user, amount) => t.as(user).function.call({ name: "pledge", request: { campaign: "roof", amount } });

  await t.together([pledge(ann, 10), pledge(bob, 25)]);

  const { records } = await t.as(null).db.read({ table: "app/campaigns", id: "roof" });
  t.equal(records[0].raised, 35, "the campaign's total");
};
