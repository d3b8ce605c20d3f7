// The rules for retries that `tests/steps` does not reach: callers, timeouts, each kind of write, and forced retries.

const order = { table: "shop/orders", id: "a" };
const DOWN = () => new Response(null, { status: 503 });

/** Prepares the data, and a server whose first `failures` responses come from `fail`. Returns the paths that it accepts. */
async function prepare(t, failures = 1, fail = DOWN) {
  const accepted = [];
  t.onFetch("https://server.example/", ({ url }) => {
    const path = new URL(url).pathname;
    if (path === "/" && failures-- > 0) return fail();
    accepted.push(path);
    return new Response();
  });
  await t.owner.wallet.create({ id: "ann", overdraft_limit: 100 });
  await t.owner.db.create({ ...order, record: { status: "new" } });
  return accepted;
}

/** Makes an attempt under one request id, and returns the reason of its error or "ok". */
const attempt = (t, name, request) =>
  t.owner.function.call({ name, request }, { idempotencyKey: "one" }).then(() => "ok", (error) => error.reason);
const balance = async (t) => Number((await t.owner.wallet.balance({ id: "ann" })).balance);

const timesOut = (task) => async (t) => {
  const accepted = await prepare(t, 1, () => new Promise((resolve) => setTimeout(() => resolve(DOWN()), 5000)));
  t.equal(await attempt(t, "resumed", { task }), "function_failed");
  t.equal([await attempt(t, "resumed", { task }), accepted, await balance(t)], ["unsafe_retry", [], 0]);
};
export const anAbortedFetchIsNotSentAfterItsRefund = timesOut("abort");
export const aFetchThatLostARaceIsNotSentAfterItsRefund = timesOut("race");
export const aSecondFailureDoesNotHideALostRace = timesOut("raceAndMiss");

const meetsEdit = (task, record, expected) => async (t) => {
  await prepare(t);
  t.equal(await attempt(t, "resumed", { task }), "function_failed");
  await t.owner.db.update({ ...order, record });
  t.equal([await attempt(t, "resumed", { task }), (await t.owner.db.get(order)).record.status], expected);
};
const CANCELLED = { status: "cancelled" };
export const aBatchKeepsAnEdit = meetsEdit("batch", CANCELLED, ["unsafe_retry", "cancelled"]);
export const aTransactionKeepsAnEdit = meetsEdit("transact", CANCELLED, ["unsafe_retry", "cancelled"]);
export const aDeletionKeepsAnEdit = meetsEdit("delete", CANCELLED, ["unsafe_retry", "cancelled"]);
export const anIncrementNeedsNoGuard = meetsEdit("increment", CANCELLED, ["ok", "cancelled"]);
export const aNewFieldIsNoConflict = meetsEdit("transact", { added: 1 }, ["ok", "sent"]);
export const parallelWritesAreNoConflict = meetsEdit("parallel", { added: 1 }, ["ok", "sent"]);
export const anExpandedRecordKeepsAnEdit = meetsEdit("expand", CANCELLED, ["unsafe_retry", "cancelled"]);
export const anExpandedRecordMayGainAField = meetsEdit("expand", { added: 1 }, ["ok", "sent"]);
export const aRowOfSqlKeepsAnEdit = meetsEdit("sql", CANCELLED, ["unsafe_retry", "cancelled"]);
export const aCellThatEqualsTheIdHidesNoEdit = meetsEdit("sqlWithoutIds", CANCELLED, ["unsafe_retry", "cancelled"]);
export const aRowOfSqlMayGainAField = meetsEdit("sql", { added: 1 }, ["ok", "sent"]);

export async function aDenialRepeatsNoRequestBeforeARefund(t) {
  const accepted = await prepare(t, 2, () => new Response(null, { status: 401 }));
  for (const expected of ["function_failed", "function_failed", "ok"]) t.equal(await attempt(t, "resumed", { task: "declined" }), expected);
  t.equal(accepted, ["/deliver", "/"]);
}

export async function aFinalFailureThatSendsAnAlertEnds(t) {
  await prepare(t);
  for (const expected of ["function_failed", "unsafe_retry"]) t.equal(await attempt(t, "resumed", { task: "alert" }), expected);
}

export async function aRefundAfterAnyResponseDoesNotRunAfresh(t) {
  const accepted = await prepare(t, 0);
  const call = () => attempt(t, "afresh", { key: "video", refunds: true });
  t.equal([await call(), await call(), accepted, await balance(t)], ["unsafe_retry", "unsafe_retry", ["/"], 0]);
}

export async function anAcceptedPostIsNotRepeated(t) {
  const accepted = await prepare(t, 2, () => new Response(null, { status: 404 }));
  for (const expected of ["function_failed", "function_failed", "ok"]) t.equal(await attempt(t, "resumed", { task: "charge" }), expected);
  t.equal(accepted, ["/charge", "/"]);
}

export async function aTriggerRunsAfresh(t) {
  await prepare(t, 2);
  await t.owner.event.publish({ topic: "polls", message: { key: "video" } });
  await t.advance("1m");
  t.equal([(await t.owner.db.count({ table: "shop/notes" })).count, await balance(t)], [3, -1]);
}

export async function aCallThatPaidWithoutAKeyDoesNotRunAfresh(t) {
  await prepare(t);
  t.equal([await attempt(t, "afresh", {}), await attempt(t, "afresh", {}), await balance(t)], ["unsafe_retry", "unsafe_retry", -1]);
}

const needsForce = (name, input, remedies) => async (t) => {
  await prepare(t);
  const run = { name, id: "a" };
  const ending = async (call) => {
    await call.catch((error) => t.equal(error.reason, "unsafe_retry"));
    await t.advance("1m");
    return [(await t.owner.workflow.status(run)).status, await balance(t)];
  };
  t.equal(await ending(t.owner.workflow.start({ ...run, input })), ["failed", -1]);
  t.equal(await ending(t.owner.workflow.retry({ ...run, ...remedies })), ["failed", -1]);
  t.equal(await ending(t.owner.workflow.retry({ ...run, ...remedies, force: true })), ["completed", -2]);
};
export const aStepThatPaidRunsAfreshOnlyByForce = needsForce("order", { retry: "afresh" }, {});
export const aChildThatPaidIsRetriedAfreshOnlyByForce = needsForce("parent", { retries: 0 }, { afresh: true });
