// Run these with `commons test` in the project's folder.

/** Gives Ada 1,000 to spend, and stands in for the carrier. It returns the orders for which a parcel was booked. */
async function open(t) {
  await Promise.all(["ada", "shop"].map((id) => t.owner.wallet.create({ id })));
  await t.owner.wallet.credit({ id: "ada", amount: 1000, reference: "top-up" });
  const parcels = [];
  t.onFetch("http://localhost:3000/parcels", async (request) => {
    const { order, address } = await request.json();
    if (!address) return new Response(null, { status: 422 });
    return Response.json({ parcel: `P-${parcels.push(order)}` });
  });
  return parcels;
}

const balances = (t) => Promise.all(["ada", "shop"].map(async (id) => Number((await t.owner.wallet.balance({ id })).balance)));

export async function anOrderIsPaidOnceAndShippedAtMostOnce(t) {
  const parcels = await open(t);
  const [run, order] = [t.owner.workflow("checkout", "order-1"), { user: "ada", total: 300, address: "12 Elm Street" }];

  // Ada clicks twice.
  await Promise.all([run.start(order), run.start(order)]);
  await run.signal("approval", true);
  const { status } = await run.result();

  t.equal(await balances(t), [700, 300]);
  t.equal((await t.owner.db.read({ table: "shop/orders" })).records.map((one) => one.status), [status]);
  if (status === "ask_carrier") t.ok(parcels.length <= 1, `${parcels.length} parcels were booked`);
  else t.equal({ status, parcels }, { status: "shipped", parcels: ["order-1"] });
}

export async function anOrderThatNobodyApprovesIsRefunded(t) {
  const parcels = await open(t);
  const run = t.owner.workflow("checkout", "order-1");

  await run.start({ user: "ada", total: 300, address: "12 Elm Street" });
  await t.advance("2d");
  t.equal(await balances(t), [700, 300]);

  t.equal(await run.result(), { status: "refunded" });
  t.equal(await balances(t), [1000, 0]);
  t.equal(parcels, []);
}

export async function aCancelledOrderIsRefunded(t) {
  const parcels = await open(t);
  const run = t.owner.workflow("checkout", "order-1");

  await run.start({ user: "ada", total: 300, address: "12 Elm Street" });
  await t.advance("1d");
  await t.owner.workflow.cancel({ name: "checkout", id: "order-1", undo: true });
  await t.advance("1d");

  t.equal((await run.status()).status, "cancelled");
  t.equal(await balances(t), [1000, 0]);
  t.equal(parcels, []);
}
