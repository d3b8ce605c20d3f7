// Run these with `commons test` in the project's folder.

/** Opens a lot for an hour, and gives each of the users their play money. */
async function open(t, ...names) {
  const users = await Promise.all(names.map((name) => t.createUser(name)));
  await Promise.all(users.map((user) => t.as(user).actor("Bidder", user.id).join()));
  await t.owner.actor("Auction", "vase").schedule({ title: "A blue vase", seconds: 3600 });
  return users.map((user) => t.as(user).actor("Auction", "vase"));
}

const balances = (t, ...ids) => Promise.all(ids.map(async (id) => Number((await t.owner.wallet.balance({ id })).balance)));

export async function theHighestBidderPaysOnce(t) {
  const bidders = await open(t, "ann", "bob", "cy");

  await t.together(bidders.map((lot, n) => lot.bid({ amount: 10 * (n + 1) })));
  await t.advance("2h");

  const { status, leader } = await bidders[0].view();
  t.equal({ status, leader }, { status: "sold", leader: "cy" });
  t.equal(await balances(t, "ann", "bob", "cy", "lot:vase"), [100, 100, 70, 30]);
}

export async function aBidAtTheDeadlineWinsOrIsRefused(t) {
  const [ann, bob] = await open(t, "ann", "bob");
  const { closes } = await ann.bid({ amount: 10 });

  await t.sleep(`${closes - Date.now() - 50}ms`);
  const [bid] = await t.together([bob.bid({ amount: 20 })]);
  await t.advance("1h");

  if (!bid.ok) t.equal(bid.error.reason, "closed");
  t.equal(await balances(t, "ann", "bob", "lot:vase"), bid.ok ? [100, 80, 20] : [90, 100, 10]);
}

export async function usersGetPlayMoneyOnceAndCannotEndALot(t) {
  const [lot] = await open(t, "ann");
  const ann = t.as({ id: "ann" });

  await ann.actor("Bidder", "ann").join();
  await t.rejects(ann.actor("Bidder", "bob").join(), "not_yours");
  await t.rejects(lot.schedule({ seconds: 0 }), "not_allowed");
  await t.advance("5m");

  t.equal(await balances(t, "ann"), [100]);
}
