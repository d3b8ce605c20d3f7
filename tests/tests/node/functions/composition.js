// Workflows with child runs, restarts and cancellations. `composition.rs` runs them.
/* global workflow, Refusal, StepError */

export const double = workflow(async (flow, n) => {
  if (n < 0) throw new Refusal("negative", "no negative numbers");
  return flow.step("double", () => 2 * n);
});

export const family = workflow(async (flow) => {
  const doubled = await Promise.all([1, 2, 3].map((n) => flow.child(`double ${n}`, "double", n)));
  const error = await flow.child("negative", "double", -1, { id: "negative" }).catch((error) => error);
  return [doubled, error instanceof StepError, error.reason, error.message.includes("no negative numbers")];
});

export const collector = workflow(async (flow, input) => {
  const { items = [], keys = [] } = input ?? {};
  if (!input) await flow.waitFor("go");
  items.push(await flow.waitFor("item"));
  keys.push(await flow.step("handle", ({ key }) => key));
  if (items.length < 3) await flow.restart({ items, keys });
  return [items, new Set(keys).size];
});

export const saga = workflow(async (flow, { url, isLast }) => {
  const undo = [];
  try {
    const receipt = await flow.step("charge", () => fetch(url).then((response) => response.text()));
    undo.push(() => flow.step("refund", () => receipt, { cancellable: false }));
    if (!isLast) await flow.step("ship", () => {});
  } catch (error) {
    for (const step of undo) await step();
    throw error;
  } finally {
    await flow.step("release", () => {}, { cancellable: false });
  }
});

export const approval = workflow((flow) => flow.waitFor("go").then(() => "first version"));
