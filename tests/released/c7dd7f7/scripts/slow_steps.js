// The workflows of `slow_steps.rs`.
/* global workflow */

/** @param {{ key: string }} attempt */
const ask = ({ key }) => fetch(process.env.SERVER, { method: "POST", headers: { "idempotency-key": key } }).then((r) => r.json());

/** Runs steps in parallel, and adds up their results. @param {Function} work @param {string} timeout */
const parallel = (work, timeout) => async (flow, count) => {
  const steps = Array.from({ length: count }, (_, n) => flow.step(`step ${n}`, work, { timeout, retries: 0 }));
  return (await Promise.all(steps)).reduce((sum, result) => sum + result);
};

export const wide = workflow(parallel(ask, "15m"));
export const limited = workflow(parallel(ask, "15m"), { concurrency: 3 });
export const brief = workflow(parallel(ask, "3s"));

export const hungry = workflow(
  parallel(async (attempt) => {
    const result = await ask(attempt);
    const held = new Uint8Array(30 << 20);
    await new Promise((resolve) => setTimeout(resolve, 200));
    return result + held[0];
  }, "15m"),
);

export const large = workflow(async (flow, bytes) => {
  const text = await flow.step("make", () => "é".repeat(bytes / 2 - 1), { large: true, once: true });
  return flow.step("measure", () => text.length);
});

export const endless = workflow((flow, timeout) =>
  flow.step("wait", () => new Promise((resolve) => setTimeout(resolve, 3_600_000)), { timeout, retries: 0 }),
);
