// The workflows that `workflow_history.rs` runs.

/* global workflow, Refusal */

const ignore = () => {};
const refuse = (detail) => () => Promise.reject(new Refusal("no", detail));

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

export const errors = workflow(async (flow) => {
  const charge = () => {
    const error = new Error("declined", { cause: new RangeError("limit") });
    throw Object.assign(error, { name: "CardError", code: "card_declined", card: { last: 4242 }, circular: error });
  };
  const later = flow.step("later", refuse("handled failure"));
  const error = await flow.step("charge", charge, { once: true }).catch((thrown) => thrown);
  await later.catch(ignore);
  return [error.name, error.code, error.card, error.cause.name, error.cause.message, String(error.cause.cause)];
});

export const forgetful = workflow(async (flow) => {
  flow.step("forgotten", refuse("forgotten failure"));
  await flow.waitFor("end");
});
