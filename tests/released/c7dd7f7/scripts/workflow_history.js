// The workflows that `workflow_history.rs` runs. It deploys them again with `IS_NEW` set.

/* global workflow, commons, Refusal */

const IS_NEW = false;
const ignore = () => {};

/** Makes a run long enough to get checkpoints. */
async function lengthen(flow) {
  await Promise.all(Array.from({ length: 8 }, () => flow.sleep("short", 0)));
}

export const decisions = workflow(async (flow) => {
  if (IS_NEW) await flow.step("added first", ignore);
  const seen = [Date.now(), Math.random()];
  await lengthen(flow);
  const late = flow.waitFor("late");
  const paid = (async () => {
    await flow.step("pay", ignore);
    if (IS_NEW) await flow.step("added to the winner", ignore);
    return "paid";
  })();
  seen.push(await Promise.race([late, paid]), Date.now(), Math.random());
  await flow.step("ship", ignore);
  await flow.waitFor("shipped");
  await late;
  await flow.sleep(IS_NEW ? "1h" : "1ms");
  const stored = await flow.step("store", () => seen);
  await flow.waitFor("end");
  return [seen, stored];
});

// Each step sees the variables as they were when it was asked for, and what it assigns is lost.
let count = 0;
export const variables = workflow(async (flow) => {
  const seen = [];
  const look = (name) => flow.step(name, ({ attempt }) => (name === "5" && attempt === 1 ? null.field : (count += 100)), { backoff: 0 });
  seen.push(await Promise.all(Array.from({ length: 18 }, (_, n) => look(`${n}`).finally(() => count++))));
  const large = "x".repeat(1 << 20);
  seen.push(await look("later"), count, await flow.step("large", () => large.length));
  const ids = [await flow.step("one", () => Math.random()), await flow.step("other", () => Math.random())];
  return [seen, ids[0] !== ids[1]];
});

export const losers = workflow(async (flow) => {
  await lengthen(flow);
  const again = flow.waitFor("again");
  const inner = (async () => await flow.waitFor("inner"))();
  await Promise.race([inner, flow.waitFor("plain"), flow.waitFor("mapped").then(String).finally(ignore), again, flow.sleep(0)]);
  await flow.waitFor("end");
  await flow.waitFor("inner", { timeout: 0 });
  return [await flow.waitFor("plain", { timeout: 0 }), await flow.waitFor("mapped", { timeout: 0 }), await again];
});

export const errors = workflow(async (flow) => {
  const refuse = (detail) => () => Promise.reject(new Refusal("no", detail));
  const charge = () => {
    const error = new Error("declined", { cause: new RangeError("limit") });
    throw Object.assign(error, { name: "CardError", code: "card_declined", card: { last: 4242 }, circular: error });
  };
  flow.step("forgotten", refuse("forgotten failure"));
  const later = flow.step("later", refuse("handled failure"));
  const error = await flow.step("charge", charge, { once: true }).catch((thrown) => thrown);
  await later.catch(ignore);
  await flow.step("each", () => [1].forEach(async (amount) => commons.call("wallet", "Debit", { id: "none", amount })));
  flow.step("last", () => Promise.reject(new Error("last failure")));
  return [error.name, error.code, error.card, error.cause.name, error.cause.message, String(error.cause.cause)];
});

export const removal = workflow(async (flow) => {
  const began = Date.now();
  if (!IS_NEW) await flow.sleep("removed", "20ms");
  const choice = Date.now() > began ? "refund" : "ship";
  await flow.step(choice, ignore);
  await flow.waitFor("end");
  return choice;
});

export const rejection = workflow(async (flow) => {
  try {
    throw new Error("rejected");
  } catch (error) {
    await flow.sleep("pause", 2);
    await flow.step("refund", ignore);
    throw error;
  }
});

export const oversized = workflow((flow) => flow.step("big", () => "x".repeat(1e5)).catch(({ code, reason }) => [code, reason]));
