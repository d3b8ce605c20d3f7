export default async (t) => {
  let cards = 0;
  t.onFetch("https://cards.example/orders", () => Response.json({ id: `card-${++cards}` }));
  const ann = await t.createUser("ann");
  const run = { name: "reward", id: "referral-1" };

  await t.owner.workflow.start({ ...run, input: { user: ann.id, email: ann.email } });
  await t.advance("15d");

  t.ok(cards <= 1, `${cards} gift cards were ordered`);
  const { status, error } = await t.owner.workflow.status(run);
  // A run whose order is in doubt waits for the support team.
  if (status === "failed") return t.ok(error.includes("order the card"), error);
  t.equal(status, "completed");
  t.equal((await t.as(ann).db.read({ table: "app/rewards" })).records.map((one) => one.card), ["card-1"]);
};
