// Bodies that people write, each with the ending that it must have.

/**
 * The parts of an ending that are compared. Unless they are given, the run has completed and there are no payments.
 * `error` and `warning` are parts of a text, and a run with an `error` has failed.
 * @typedef {Partial<import("./world.js").Ending> & { logged?: string[], warning?: string }} Expected
 */

/**
 * By default, the server fails the request `ship` once. `later` is a `Retry` after
 * three days, and what must follow from it.
 * @typedef {Partial<import("./body.js").Case> & { expected: Expected, later?: [object, Expected] }} Named
 */

const RECORDS_FAILURE = `
  try { await post("ship"); await update({ status: "sent" }); }
  catch (error) { await update({ status: "error" }); throw error; }`;
const LOGS_RESPONSES = `
  const { ok, status } = await send("ship");
  await log(status);
  if (!ok) throw new Error("not sent");`;
const SKIPS_ITEMS = `
  let failure;
  for (const item of ["pack", "ship", "bill"]) {
    try { await post(item); await update({ [item]: "done" }); } catch (error) { failure = error; }
  }
  if (failure) throw failure;`;
const POLLS = `
  const response = await send("ship", "GET");
  await update({ note: await response.text() });
  if (!response.ok) throw new Error("not ready");`;
const BUSY = `
  await update({ isBusy: true });
  try { await post("ship"); await update({ status: "sent" }); } finally { await update({ isBusy: false }); }`;
const STORES_ATTEMPT = `await update({ count: attempt }); await post("ship");`;
const SENT = { order: { status: "sent" }, accepted: ["ship"] };

/** Steps that record a failure or their progress. @type {Record<string, Named>} */
const recording = {
  "a status for success and for failure": { body: RECORDS_FAILURE, expected: SENT },
  "a status after three failures": { body: RECORDS_FAILURE, down: { ship: 3 }, breaks: true, expected: SENT },
  "a status and then a read": { body: RECORDS_FAILURE.replace("throw", "await read(); throw"), expected: SENT },
  "a status in a trigger": { body: RECORDS_FAILURE, isTrigger: true, expected: SENT },
  "a log of responses, afresh": { body: LOGS_RESPONSES, retry: "afresh", expected: { logged: [200, 503], accepted: ["ship"] } },
  "a log of responses, resumed": {
    body: LOGS_RESPONSES,
    expected: { error: "afresh", logged: [503], accepted: ["ship"] },
    later: [{ afresh: true }, { logged: [200, 503] }],
  },
  "a log of responses in a trigger": { body: LOGS_RESPONSES, isTrigger: true, expected: { logged: [503], accepted: ["ship"] } },
  "a status that only the failure replaces": {
    body: `await update({ status: "booked" }); try { await post("ship"); } catch (error) { await update({ status: "error" }); throw error; }`,
    expected: { error: "afresh" },
    later: [{ afresh: true }, { order: { status: "booked" } }],
  },
  "a status in a finally": {
    body: `try { await post("ship"); await update({ status: "sent" }); } finally { await update({ status: "idle" }); }`,
    expected: { order: { status: "idle" }, accepted: ["ship"] },
  },
  "a busy flag, resumed": { body: BUSY, expected: { ...SENT, order: { status: "sent", isBusy: false } } },
  "a busy flag, afresh": { body: BUSY, retry: "afresh", expected: { ...SENT, order: { status: "sent", isBusy: false } } },
  "a loop that skips failed items": {
    body: SKIPS_ITEMS,
    expected: { order: { pack: "done", ship: "done", bill: "done" }, accepted: ["pack", "bill", "ship"] },
  },
  "the number of the attempt, afresh": { body: STORES_ATTEMPT, retry: "afresh", expected: { order: { count: 2 }, accepted: ["ship"] } },
  "the number of the attempt, resumed": { body: STORES_ATTEMPT, expected: { error: "afresh", accepted: [] } },
  "polling that stores progress": { body: POLLS, down: { ship: 3 }, retry: "afresh", expected: { order: { note: "ship" } } },
};

const SAVES_COPY = `
  const order = await read();
  if (!order.isWanted) return;
  await log("sending");
  await post("ship", order.address);
  await update({ ...order, status: "sent" });`;
const MARKS_DONE = SAVES_COPY.replace("...order, ", "");
const LOCKS = `
  if ((await read()).isLocked) throw new Error("locked");
  await update({ isLocked: true });
  try { await post("ship"); await log((await read()).isLocked); } finally { await update({ isLocked: false }); }`;
const REFUNDS = `
  await pay("price");
  try { await post("ship"); } catch (error) { await refund("refund"); throw error; }`;
const HAS_BUDGET = `
  const end = Date.now() + 20_000;
  await update({ status: "working" });
  await get("ship");
  for (const item of ["a", "b", "c"]) if (Date.now() < end) await post(item);`;
const EDITED = { address: "new", isWanted: false, status: "new" };
const REFUNDED = { payments: ["price", "refund"], accepted: [] };

/** Steps whose earlier observations are no longer true. @type {Record<string, Named>} */
const outdated = {
  "a saved copy": {
    body: SAVES_COPY,
    isEdited: true,
    expected: { error: "has changed since", order: EDITED },
    later: [{ afresh: true }, { order: EDITED }],
  },
  "a saved copy, afresh": { body: SAVES_COPY, isEdited: true, retry: "afresh", expected: { order: EDITED, accepted: [] } },
  "a saved copy, three days later": {
    body: SAVES_COPY,
    down: { ship: 4 },
    isEdited: true,
    expected: { error: "", order: EDITED },
    later: [{}, { error: "has changed since", order: EDITED }],
  },
  "a cancelled order": { body: MARKS_DONE, isEdited: true, expected: { error: "afresh", order: EDITED } },
  "a cancelled order in a trigger": {
    body: MARKS_DONE,
    down: { ship: 4 },
    isEdited: true,
    isTrigger: true,
    expected: { order: EDITED },
  },
  "a lock, afresh": { body: LOCKS, retry: "afresh", expected: { order: { isLocked: false }, logged: [true], accepted: ["ship"] } },
  "a lock, resumed": { body: LOCKS, expected: { error: "afresh", logged: [] } },
  "a refund": { body: REFUNDS, expected: { error: "made a payment after", ...REFUNDED } },
  "a refund and then a read": {
    body: REFUNDS.replace("throw", "await read(); throw"),
    expected: { error: "a step of its own", ...REFUNDED },
  },
  "a refund in a trigger": { body: REFUNDS, isTrigger: true, expected: REFUNDED },
  "a refund with a key, afresh": { body: REFUNDS, retry: "afresh", hasKeys: true, expected: { error: "payment", ...REFUNDED } },
  "a refund after a read, afresh": {
    body: `if ((await read()).address === "old") { await refund("refund"); throw new Error("no address"); } await post("ship");`,
    isEdited: true,
    retry: "afresh",
    hasKeys: true,
    expected: { error: "may have made a refund", payments: ["refund"], accepted: [] },
  },
  "a time budget, afresh": { body: HAS_BUDGET, retry: "afresh", expected: { accepted: ["a", "b", "c"] } },
  "a time budget from performance.now()": { body: HAS_BUDGET.replaceAll("Date", "performance"), expected: { accepted: ["a", "b", "c"] } },
};

/** Retries that take another path than their first attempt. @type {Record<string, Named>} */
const branching = {
  "a failure that is logged in another database": {
    body: `try { await post("ship"); await log("sent"); } catch (error) { await log("failed", "audit"); throw error; }`,
    expected: { logged: ["failed", "sent"], accepted: ["ship"] },
  },
  "a counter of successes and one of failures": {
    body: `
      await pay("price");
      const { ok } = await send("ship");
      const { value } = await commons.cache.increment({ key: id + ok, value: 1 });
      if (!ok) throw new Error("not sent");
      await log(value);`,
    expected: { logged: ["1"], payments: ["price"], accepted: ["ship"] },
  },
  "a loop that marks its finished items in the cache": {
    body: `
      let failure;
      const open = [];
      for (const item of ["pack", "ship", "bill"]) if (!(await commons.cache.get({ key: id + item })).value) open.push(item);
      for (const item of open) {
        try { await post(item); await commons.cache.set({ key: id + item, value: "done" }); } catch (error) { failure = error; }
      }
      if (failure) throw failure;`,
    expected: { accepted: ["pack", "bill", "ship"] },
  },
  "a note that the step is waiting": {
    body: `if ((await read()).address === "old") { await log("waiting"); throw new Error("not ready"); } await pay("price");`,
    isEdited: true,
    expected: { error: "afresh", logged: ["waiting"] },
  },
};

const MARKS_FIRST = `if ((await read()).status === "new") await update({ status: "waiting" });`;
const UNTIL_READY = `const { address } = await read(); ${MARKS_FIRST} if (address === "old") throw new Error("not ready"); await pay("price");`;
const IGNORES_LOG = `${LOGS_RESPONSES.replace("log(status)", "log(status).catch(() => {})")} await pay("price");`;

/** Retries that need the option. @type {Record<string, Named>} */
const refused = {
  "a write that depends on its own absence, resumed": { body: UNTIL_READY, isEdited: true, expected: { error: "afresh" } },
  "a write that depends on its own absence, afresh": { body: UNTIL_READY, isEdited: true, retry: "afresh", expected: { payments: ["price"] } },
  "a log whose errors are ignored, resumed": { body: IGNORES_LOG, expected: { error: "afresh" } },
  "a log whose errors are ignored, afresh": { body: IGNORES_LOG, retry: "afresh", expected: { payments: ["price"] } },
};

export const NAMED = { ...recording, ...outdated, ...branching, ...refused };
