// The workflows that `workflows.rs` runs. `workflows.json` says how each must end.

/* global workflow, commons, Refusal, StepError */

const pause = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
const wallet = (endpoint, flow, fields) => commons.call("wallet", endpoint, { id: flow.name, ...fields });
const describe = (error) => [error instanceof StepError, error.step, error.outcome, error.reason];
const ignore = () => {};

export const values = workflow(async (flow, input) => [
  input,
  await flow.step("nothing", ignore),
  await flow.step("date", () => new Date(0).toISOString()),
  await flow.step("response", () => new Response("", { status: 201 })),
  await flow.waitFor("given"),
  await flow.waitFor("given"),
  await flow.waitFor("missing", { timeout: "10ms" }),
]);

// The loser has finished too by the last replay, and it comes first in the list.
export const race = workflow(async (flow) => {
  const [slow, fast] = [flow.waitFor("slow", { timeout: "1s" }), flow.step("fast", () => "fast")];
  const timer = flow.sleep("2s").then(() => "slow");
  const winner = await Promise.race([timer, fast]);
  const recorded = await flow.step("winner", () => winner);
  await Promise.all([slow, timer]);
  return winner === recorded;
});

export const parallel = workflow(async (flow) => {
  const branch = async (n) => (await flow.step(`a${n}`, () => pause(30 - n * 10).then(() => n))) + (await flow.step(`b${n}`, () => 10));
  const failing = flow.step("fails", () => Promise.reject(new Refusal("no")));
  return [await Promise.all([0, 1, 2].map(branch)), await failing.catch(describe)];
});

export const repeatable = workflow(async (flow) => {
  console.log("logged once");
  const seen = () => [Date.now(), new Date().getTime(), Math.random()];
  const first = seen();
  const stored = await flow.step("store", () => first);
  const isReal = await flow.step("real", async () => {
    const began = Date.now();
    await pause(20);
    return Date.now() > began && crypto.randomUUID().length === 36;
  });
  await flow.sleep(new Date(Date.now() + 50));
  for (let n = 0; n < 2; n++) await flow.sleep(0.01);
  return [String(first) === String(stored), isReal, Date.now() >= first[0] + 70];
});

// The credit must not be repeated, and the refused debit must be.
export const refused = workflow(async (flow) => {
  await flow.step("create", () => wallet("Create", flow));
  const attempt = await flow.step(
    "pay",
    async ({ key, attempt }) => {
      await wallet("Credit", flow, { amount: 5, reference: key });
      if (attempt === 2) await commons.call("wallet", "Credit", { id: flow.name, amount: 5, reference: "more" }, { key: "more" });
      await wallet("Debit", flow, { amount: 8, reference: "order" });
      return attempt;
    },
    { backoff: "10ms" },
  );
  return [attempt, (await flow.step("balance", () => wallet("Balance", flow))).balance];
});

export const changedBody = workflow(async (flow) => {
  await flow.step("create", () => wallet("Create", flow));
  const pay = async ({ attempt }) => {
    await wallet("Credit", flow, { amount: attempt, reference: "order" });
    throw new Error("later");
  };
  return flow.step("pay", pay, { backoff: 0 }).catch(describe);
});

export const brokenConnection = workflow(async (flow) => {
  const ship = () => fetch(process.env.CARRIER, { method: "POST" }).then((response) => response.json());
  return (await flow.step("ship", ship, { once: true }).catch(describe)).slice(0, 3);
});

export const notAwaited = workflow(async (flow) => void flow.step("late", () => pause(50)));
export const exhausted = workflow((flow) => flow.step("a", () => null.field, { retries: 2, backoff: 0 }));
export const nested = workflow((flow) => flow.step("outer", () => flow.step("inner", ignore)));
export const tooLarge = workflow((flow) => flow.step("a", () => "é".repeat(40_000)));
export const notJson = workflow((flow) => flow.step("a", () => new Map()));
export const stuck = workflow(() => new Promise(ignore));

/** Returns a workflow that must fail although it catches its mistake. */
const caught = (mistake) => workflow((flow) => (async () => mistake(flow))().catch(ignore));

export const duplicate = caught((flow) => Promise.all([flow.step("a", ignore), flow.step("a", ignore)]));
export const tooMany = caught((flow) => Array.from({ length: 1001 }, (_, n) => flow.step(`${n}`, ignore)));
export const misspelt = caught((flow) => flow.step("a", ignore, { onse: true }));
export const badDuration = caught((flow) => flow.sleep("3 months"));
export const outerCall = caught((flow) => wallet("Create", flow));
export const outerFetch = caught(() => fetch(process.env.CARRIER));
export const outerTimer = caught(() => pause(1));
export const outerRandom = caught(() => crypto.randomUUID());

export const unstored = workflow((flow) => flow.step("ship", () => "x".repeat(60_000), { once: true }).catch((error) => error.outcome));
