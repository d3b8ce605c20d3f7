export default async (t) => {
  const charges = [];
  t.onFetch("https://payments.example/charges", async (request) => {
    const key = request.headers.get("Idempotency-Key");
    const { amount } = await request.json();
    if (!key || !charges.some((charge) => charge.key === key)) charges.push({ key, amount });
    return Response.json({ paid: true });
  });
  const ann = await t.createUser("ann");
  await t.owner.wallet.create({ id: ann.id });

  const [topUp] = await t.together([t.as(ann).function.call({ name: "topup", request: { order: "o1", amount: 20 } })]);

  t.ok(charges.length <= 1, `the card was charged ${charges.length} times`);
  const { balance } = await t.owner.wallet.balance({ id: ann.id });
  // A retry can fail after the first attempt has credited the wallet, so an error does not mean that nothing happened.
  if (topUp.ok || balance !== "0") t.equal([balance, charges.length], ["20", 1], "the wallet and the charges");
};
