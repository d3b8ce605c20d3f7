/** @typedef {import("commons-client").Test} Test */

/** Fills the wallet, and returns a depot that fails the items in its `down`. @param {Test} t */
async function open(t) {
  const depot = { down: ["tea"], shipped: /** @type {string[]} */ ([]) };
  t.onFetch("https://depot.example/", async (request) => {
    const item = await request.text();
    if (depot.down.includes(item)) return new Response("", { status: 503 });
    depot.shipped.push(item);
    return new Response("");
  });
  await t.owner.wallet.credit({ amount: 100, reference: "opening" });
  return depot;
}

/** @param {Test} t */
const balance = async (t) => Number((await t.owner.wallet.balance({})).balance);
/** @param {Test} t @param {string} id @param {object} [input] */
const start = (t, id, input) => t.owner.workflow.start({ name: "order", id, input: { item: id, price: 10, ...input } });
/** @param {Test} t @param {string} id */
const status = (t, id) => t.owner.workflow.status({ name: "order", id });
/** @param {Test} t */
const subscribe = (t) => t.owner.function.update({ name: "sell", topic: "orders" });
/** @param {Test} t @param {string} key @param {string} item */
const publish = (t, key, item, price = 10) => t.owner.event.publish({ topic: "orders", key, message: { item, price } });
/** @param {Test} t */
const letters = async (t) => (await t.owner.event.deadLetters({ topic: "orders" })).dead_letters;
const TILL = { class: "Till", key: "a" };

/** @param {Test} t */
export async function aNightsOutageDelaysOnlyTheWorkThatItHits(t) {
  const depot = await open(t);
  await subscribe(t);
  await start(t, "tea");
  for (const [key, item] of [["ann", "tea"], ["ann", "cup"], ["bob", "jam"]]) await publish(t, key, item);
  await t.advance("14h");
  t.equal(depot.shipped, ["jam"]);
  depot.down = [];
  await t.advance("1h");
  t.equal([depot.shipped.toSorted(), await balance(t)], [["cup", "jam", "tea", "tea"], 60]);
  t.equal((await status(t, "tea")).status, "completed");
}

/** @param {Test} t */
export async function refusalsAndChosenRetriesEndSoon(t) {
  await open(t);
  await subscribe(t);
  await start(t, "gold", { price: 1000 });
  await start(t, "tea", { options: { retries: 2 } });
  await publish(t, "", "gold", 1000);
  await publish(t, "", "gift", -1);
  await publish(t, "", "clock");
  await t.advance("2m");
  t.equal([(await status(t, "gold")).steps[0].attempts, (await status(t, "tea")).steps[0].attempts], [6, 3]);
  t.equal((await letters(t)).map((letter) => letter.attempts), [5, 1, 1]);
  for (const text of ["gold of order failed", "tea of order failed", "is a dead letter"]) t.expectFailure(text);
}

/** @param {Test} t */
export async function aTestReportsWorkThatKeepsFailing(t) {
  const depot = await open(t);
  await subscribe(t);
  await start(t, "tea");
  await publish(t, "", "tea");
  await t.advance("2m");
  t.equal(depot.shipped, []);
  t.expectFailure('the run tea of order keeps failing: the step "sell" has failed 7 times: Error: the depot is down');
  t.expectFailure("the trigger function:sell keeps failing");
}

/** @param {Test} t */
export async function newCodeIsTriedAtOnce(t) {
  const depot = await open(t);
  await subscribe(t);
  await start(t, "tea");
  await publish(t, "", "tea");
  await t.advance("40m");
  depot.down = [];
  await t.owner.function.update({ name: "sell", env_vars: { FIXED: "yes" } });
  const { source } = await t.owner.workflow.describe({ name: "order" });
  await t.owner.workflow.deploy({ source, env_vars: { FIXED: "yes" } });
  await t.owner.workflow.upgrade({ name: "order" });
  await t.advance("5s");
  t.equal([depot.shipped, await balance(t)], [["tea", "tea"], 80]);
}

/** @param {Test} t */
export async function aFailedRunStaysAndPaysOnceMonthsLater(t) {
  const depot = await open(t);
  await start(t, "tea");
  await t.advance("24h");
  t.equal((await status(t, "tea")).status, "running");
  await t.advance("1h");
  const failed = await status(t, "tea");
  t.equal([failed.status, failed.steps[0].attempts, failed.expires], ["failed", 36, null]);
  t.expectFailure("tea of order failed");
  await t.advance("100d");
  t.equal(await status(t, "tea"), failed);
  depot.down = [];
  await t.owner.workflow.retry({ name: "order", id: "tea" });
  await t.advance("3d");
  t.equal([depot.shipped, await balance(t)], [["tea"], 90]);
  await t.rejects(status(t, "tea"), "run_not_found");
}

/** @param {Test} t */
export async function theFailedCallOfAnActorPaysOnceMonthsLater(t) {
  const depot = await open(t);
  await t.owner.actor("Till", "a").make(["function", "Call", { name: "sell", request: { item: "tea", price: 10 } }]);
  await t.advance("100d");
  t.expectFailure("the call function.Call of Till a is a dead letter: function_failed");
  depot.down = [];
  await t.owner.actor.replayDeadLetters(TILL);
  await t.advance("1m");
  t.equal([depot.shipped, await balance(t), (await t.owner.actor.deadLetters(TILL)).dead_letters], [["tea"], 90, []]);
}

/** @param {Test} t */
export async function aReplayWhileTheFunctionIsMissingKeepsItsRequestId(t) {
  const depot = await open(t);
  const source = `export default async () => {
    await commons.wallet.debit({ amount: 10, reference: "tea" });
    if (!(await fetch("https://depot.example/", { method: "POST", body: "tea" })).ok) throw new Error("the depot is down");
    return {};
  }`;
  const deploy = () => t.owner.function.deploy({ name: "ship", runtime: "js", source, scopes: ["wallet"] });
  await deploy();
  await t.owner.actor("Till", "a").make(["function", "Call", { name: "ship", request: {} }]);
  await t.advance("1m");
  t.expectFailure("the call function.Call of Till a is a dead letter");
  depot.down = [];
  for (const change of [() => t.owner.function.delete({ name: "ship" }), deploy]) {
    await change();
    await t.owner.actor.replayDeadLetters(TILL);
    await t.advance("1m");
  }
  t.equal([depot.shipped, await balance(t)], [["tea"], 90]);
}

/** @param {Test} t */
export async function theRefusedCallOfAnActorCanSucceedInAReplay(t) {
  await t.owner.actor("Till", "a").make(["wallet", "Debit", { amount: 30, reference: "fee" }]);
  await t.advance("1m");
  t.expectFailure("the call wallet.Debit of Till a is a dead letter");
  await open(t);
  await t.owner.actor.replayDeadLetters(TILL);
  await t.advance("1m");
  t.equal(await balance(t), 70);
}

/** @param {Test} t */
export async function aTriggerStopsWhenARetryWouldOnlyRepeatItsRequest(t) {
  const depot = await open(t);
  const source = `export default async () => {
    const { ok } = await fetch("https://depot.example/", { method: "POST", body: "tea" });
    await commons.cache.increment({ key: "points", value: ok ? 1 : 2 });
    if (!ok) throw new Error("the depot is down");
  }`;
  await t.owner.function.deploy({ name: "points", runtime: "js", source, topic: "orders", backoff_ms: 60_000 });
  await publish(t, "", "tea");
  await t.advance("30s");
  depot.down = [];
  await t.advance("3h");
  t.equal([depot.shipped, (await letters(t))[0].attempts], [["tea"], 2]);
  t.expectFailure("is a dead letter");
}
