export default async (t) => {
  const ann = await t.createUser("ann");
  await t.owner.wallet.create({ id: ann.id });
  await t.owner.wallet.credit({ id: ann.id, amount: 100, reference: "deposit" });
  const subscription = t.as(ann).actor("Subscription", ann.id);
  await subscription.startTrial();

  // Ann cancels at the last moment.
  await t.sleep("14d");
  const [cancel] = await t.together([subscription.cancel()]);
  await t.advance("1h");

  const { balance } = await t.owner.wallet.balance({ id: ann.id });
  if (cancel.ok) t.equal(balance, "100", "the balance after a cancellation");
  else t.equal([cancel.error.reason, balance], ["too_late", "70"]);
};
