const url = "https://partner.example/receipts";

const ways = {
  async call(t, request) {
    // A fetch that fails makes the function fail, so its caller repeats it under the same id.
    for (let tries = 1; ; tries++) {
      const [outcome] = await t.together([t.owner.function.call({ name: "handle", request }, { idempotencyKey: "one" })]);
      if (outcome.ok) return;
      t.ok(tries < 6 && /fetch failed|answered 503/.test(outcome.error.detail), outcome.error.detail);
    }
  },
  async event(t, message) {
    await t.owner.event.publish({ topic: "tasks", message });
    await t.advance("10m");
  },
  async step(t, input) {
    const run = t.owner.workflow("run", "one");
    await run.start(input);
    await run.result();
  },
};

/** Answers fetches with a new receipt each time, except for the one with this number. */
function failFetch(t, number) {
  let count = 0;
  t.onFetch(url, () => Response.json({ receipt: ++count }, { status: count === number ? 503 : 200 }));
}

const checkout = (way) => async (t) => {
  failFetch(t, 1);
  await t.withoutFaults(async () => {
    await t.owner.db.create({ table: "shop/stock", record: { id: "ann", left: 1 } });
    await t.owner.wallet.create({ id: "ann", overdraft_limit: 100 });
  });
  await way(t, { task: "checkout", who: "ann", url });
  await t.advance("1m");
  t.equal((await t.owner.db.count({ table: "shop/orders" })).count, 1, "orders");
  t.equal((await t.owner.wallet.balance({ id: "ann" })).balance, "-3", "the balance");
  t.equal((await t.owner.email.messages()).messages.length, 1, "mails");
};

const wages = (way, together) => async (t) => {
  failFetch(t, 2);
  const ids = ["a", "b", "c"];
  await t.withoutFaults(async () => {
    for (const id of ids) {
      await t.owner.db.create({ table: "shop/wages", record: { id, who: "team", paid: false } });
      await t.owner.wallet.create({ id });
    }
  });
  await way(t, { task: "wages", who: "team", url, together });
  await t.settle();
  for (const id of ids) t.equal((await t.owner.wallet.balance({ id })).balance, "100", `the balance of ${id}`);
  t.equal((await t.owner.db.count({ table: "shop/wages", query: "paid == true" })).count, 3, "paid wages");
};

export const checkoutAsFunction = checkout(ways.call);
export const checkoutAsTrigger = checkout(ways.event);
export const checkoutAsStep = checkout(ways.step);
export const wagesAsFunction = wages(ways.call);
export const wagesAsTrigger = wages(ways.event);
export const wagesAsStep = wages(ways.step);
export const wagesInParallel = wages(ways.call, true);
