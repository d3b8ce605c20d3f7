// Runs cases side by side as workflows, and compares each with the reference.

import { Reference } from "./reference.js";

/** @typedef {import("./cases.js").Case} Case */
/** @typedef {import("./cases.js").Operation} Operation */
/** @typedef {import("./context.js").Effect & { time: number }} Received */
/** @typedef {{ status: string, result: any, effects: Received[], warnings?: string[] }} Outcome */

/** Each instant has a *slot* of this length, which is far longer than the delays of calls. */
const SLOT_MS = 30_000;
/** The instants of the operation are this many slots apart in every case, so that one deploy serves a whole batch. */
const STRIDE = 6;
const NAME = "model";

let lastId = 0;

/** @param {Case} one @param {Operation} operation @param {number} start @returns {import("./context.js").Input} */
function inputOf({ program, order }, { instants }, start) {
  /** @type {Record<string, number>} */
  const at = {};
  let slot = 0;
  for (const instant of order) {
    slot = instants.includes(instant) ? (instants.indexOf(instant) + 1) * STRIDE : slot + 1;
    at[instant] = start + slot * SLOT_MS;
  }
  return { id: String(++lastId), program, at };
}

/** Does what a caller does at an instant. @param {Pick<Reference, "signal" | "cancel">} run @param {string} instant */
async function act(run, instant) {
  if (/^[ab]\d$/.test(instant)) await run.signal(instant[0], instant);
  if (instant === "cancel" || instant === "undo") await run.cancel({ undo: instant === "undo" });
}

/** @type {(reason: string) => (error: any) => unknown} */
const allow = (reason) => (error) => error.reason === reason || Promise.reject(error);

/** @param {any} t @param {string} code */
async function deploy(t, code = "plain") {
  const { source } = await t.owner.workflow.describe({ name: NAME });
  // The added line makes this a new version, to which a rollback can return however many batches came before.
  await t.owner.workflow.deploy({ source: `${source}\n`, env_vars: { CODE: code } });
}

/** @param {any} t @param {Operation} operation @param {import("./context.js").Input[]} inputs @param {number} start @returns {Promise<Outcome[]>} */
async function runWorkflows(t, operation, inputs, start) {
  const { workflow } = t.owner;
  const { version } = (await workflow.describe({ name: NAME })).workflow;
  /** @type {Map<string, Received[]>} */
  const effects = new Map(inputs.map(({ id }) => [id, []]));
  t.onFetch("https://effects.example/", async (/** @type {Request} */ request) => {
    effects.get(request.url.split("/").pop()).push({ ...(await request.json()), time: Date.now() });
    return new Response();
  });
  await Promise.all(inputs.map((input) => workflow(NAME, input.id).start(input)));
  for (let slot = 1; slot <= (operation.instants.length + 1) * STRIDE; slot++) {
    const time = start + slot * SLOT_MS;
    await t.sleep(`${time - Date.now()}ms`);
    if (inputs[0].at.deploy === time) await deploy(t, operation.to);
    if (inputs[0].at.retry === time) {
      if (operation.to) await workflow.rollback({ name: NAME, version });
      await Promise.all(inputs.map(({ id }) => workflow.retry({ name: NAME, id }).catch(allow("run_not_failed"))));
    }
    const calls = inputs.map(({ id, at }) => act(workflow(NAME, id), Object.keys(at).find((instant) => at[instant] === time) ?? ""));
    await Promise.all(calls.map((call) => call.catch(allow("run_finished"))));
  }
  return Promise.all(inputs.map(async ({ id }) => ({ ...(await workflow(NAME, id).status()), effects: effects.get(id) })));
}

/** Describes all that must be equal. @param {Outcome} outcome @param {(time: number) => unknown} slotOf */
function describe({ status, result, effects }, slotOf) {
  const steps = effects.map(({ name, value, reading, time }) => {
    // The result has the readings of the last replay, which must be exactly those on which the step has acted.
    const last = result?.readings[name.split(" #")[0]] ?? reading;
    const change = String(last) === String(reading) ? "" : ", whose past has changed";
    return `${name} with ${JSON.stringify(value)} asked at ${slotOf(reading[0])} and run at ${slotOf(time)}${change}`;
  });
  return [`${status} with ${JSON.stringify(result?.value ?? null)}`, ...steps.sort()];
}

/** Returns the cases that differ from the reference. @param {any} t @param {Operation} operation @param {Case[]} cases */
export async function runBatch(t, operation, cases) {
  await deploy(t, operation.from);
  const start = Date.now();
  const inputs = cases.map((one) => inputOf(one, operation, start));
  const outcomes = await runWorkflows(t, operation, inputs, start);
  // A run stands still until its retry, which may change its times but nothing else.
  const slotOf = (/** @type {number} */ time) => (operation.instants.includes("retry") ? "any time" : Math.round((time - start) / SLOT_MS));
  const differences = [];
  for (const [index, input] of inputs.entries()) {
    const reference = new Reference(start);
    for (const [instant, time] of Object.entries(input.at)) reference.at(time, () => act(reference, instant));
    await reference.run(input);
    const [actual, expected] = [outcomes[index], reference].map((outcome) => describe(outcome, slotOf));
    const hasStopped = operation.mayFail && outcomes[index].status === "failed" && actual.slice(1).every((step) => expected.includes(step));
    if (hasStopped || String(actual) === String(expected)) continue;
    differences.push({ ...cases[index], actual: actual.join("; "), expected: expected.join("; "), warnings: String(outcomes[index].warnings) });
  }
  return differences;
}
