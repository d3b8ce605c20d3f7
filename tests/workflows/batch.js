// Runs cases side by side as workflows, and compares each with the oracle.

import { Oracle } from "./oracle.js";
import { Timeline } from "./timeline.js";

/** @typedef {import("./cases.js").Case} Case */
/** @typedef {import("./cases.js").Operation} Operation */
/** @typedef {import("./context.js").Effect & { time: number }} Received */
/** @typedef {{ status: string, result: any, effects: Received[], error?: string, warnings?: string[], blamed?: string, unused?: string[] }} Outcome */

/** Each instant has a *slot* of this length, which is far longer than the delays of calls. */
const SLOT_MS = 30_000;
/** The instants of the operation are this many slots apart in every case, so that one deploy serves a whole batch. */
const STRIDE = 6;
const NAME = "model";
/** No program asks for more unmarked steps, sleeps and waits after a cancellation. */
const REMEDIES_MAX = 4;
const UNDECIDED = /"([^"]+)" (?:was requested after the cancellation|was interrupted by the cancellation|has not undone its steps)/;
const OPEN_WAIT = /"([^"]+)" (?:still has an open wait|has gone to a wait that had lost).*waitFor\(\[/;
const UNUSED = "without using these signals";

let lastId = 0;

/** @param {Case} one @param {Operation} operation @param {number} start @returns {import("./context.js").Input} */
function inputOf({ program, order }, { instants, marksCleanup = false }, start) {
  /** @type {Record<string, number>} */
  const at = {};
  let slot = 0;
  for (const instant of order) {
    slot = instants.includes(instant) ? (instants.indexOf(instant) + 1) * STRIDE : slot + 1;
    at[instant] = start + slot * SLOT_MS;
  }
  return { id: String(++lastId), program, at, marksCleanup };
}

/** Does what a caller does at an instant. @param {Pick<Oracle, "signal" | "cancel">} run @param {string} instant */
async function act(run, instant) {
  if (/^[ab]\d$/.test(instant)) await run.signal(instant[0], instant);
  if (/^(cancel|undo)/.test(instant)) await run.cancel({ undo: instant !== "cancel" });
}

/** @type {(reason: string) => (error: any) => unknown} */
const tolerate = (reason) => (error) => error.reason === reason || Promise.reject(error);

/** @param {any} t @param {string} code */
async function deploy(t, code = "plain") {
  const { source } = await t.owner.workflow.describe({ name: NAME });
  // The added line makes this a new version, to which a rollback can return however many batches came before.
  await t.owner.workflow.deploy({ source: `${source}\n`, env_vars: { CODE: code } });
}

/** @param {any} t @param {Operation} operation @param {import("./context.js").Input[]} inputs */
async function upgradeRuns(t, { upgrades }, inputs) {
  const { workflow } = t.owner;
  const { version } = (await workflow.describe({ name: NAME })).workflow;
  for (const { id, program } of inputs) {
    if ((await workflow(NAME, id).status()).status !== "running") continue;
    const [run] = (await workflow.upgrade({ name: NAME, id })).runs;
    t.ok(run.error ? upgrades === "some" && run.version < version : run.version === version, `${program}: ${JSON.stringify(run)}`);
  }
}

/** Retries the runs that have failed at an unmarked step. @param {any} t @param {string} remedy @param {string[]} ids */
async function applyRemedy(t, remedy, ids) {
  const { workflow } = t.owner;
  const remaining = new Set(ids);
  for (let round = 0; round < REMEDIES_MAX && remaining.size; round++) {
    for (const id of remaining) {
      const step = UNDECIDED.exec((await workflow(NAME, id).status()).error)?.[1];
      if (step) await workflow.retry({ name: NAME, id, [remedy]: [step] });
      else remaining.delete(id);
    }
    await t.sleep(`${STRIDE * SLOT_MS}ms`);
  }
}

/** @param {any} run The status of a run. @param {Received[]} effects @returns {Outcome} */
function outcomeOf(run, effects) {
  const blamed = (UNDECIDED.exec(run.error) ?? OPEN_WAIT.exec(run.error))?.[1];
  const warning = run.warnings.find((/** @type {string} */ text) => text.includes(UNUSED)) ?? "";
  return { ...run, effects, blamed, unused: ["a", "b"].filter((name) => warning.includes(`"${name}"`)) };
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
    if (inputs[0].at.deploy === time) {
      await deploy(t, operation.to);
      if (operation.upgrades) await upgradeRuns(t, operation, inputs);
    }
    if (inputs[0].at.retry === time) {
      if (operation.to) await workflow.rollback({ name: NAME, version });
      await Promise.all(inputs.map(({ id }) => workflow.retry({ name: NAME, id }).catch(tolerate("run_not_failed"))));
    }
    const calls = inputs.map(({ id, at }) => act(workflow(NAME, id), Object.keys(at).find((instant) => at[instant] === time) ?? ""));
    await Promise.all(calls.map((call) => call.catch(tolerate("run_finished"))));
  }
  if (operation.remedy) await applyRemedy(t, operation.remedy, [...effects.keys()]);
  return Promise.all(inputs.map(async ({ id }) => outcomeOf(await workflow(NAME, id).status(), effects.get(id))));
}

/** @param {Operation} operation @param {import("./context.js").Input} input @param {number} start @returns {Promise<Outcome>} */
async function predict({ remedy }, input, start) {
  const timeline = new Timeline(start);
  const model = new Oracle(timeline, input);
  for (const [instant, time] of Object.entries(input.at)) timeline.at(time, () => act(model, instant));
  do await model.run();
  while (remedy && model.retry(remedy));
  return { ...model, unused: model.unused, effects: timeline.effects };
}

/** Describes all that must be equal. @param {Outcome} outcome @param {(time: number) => unknown} slotOf */
function describe({ status, result, effects, blamed, unused = [] }, slotOf) {
  const steps = effects.map(({ name, value, reading, time }) => {
    // The result has the readings of the last replay, which must be exactly those on which the step has acted.
    const last = result?.readings[name.split(" #")[0]] ?? reading;
    const change = String(last) === String(reading) ? "" : ", whose past has changed";
    return `${name} with ${JSON.stringify(value)} asked at ${slotOf(reading[0])} and run at ${slotOf(time)}${change}`;
  });
  const end = status === "failed" && blamed ? `failed at ${blamed}` : `${status} with ${JSON.stringify(result?.value ?? null)}`;
  return [end, ...steps.sort(), ...[...new Set(unused)].sort().map((name) => `${name} is unused`)];
}

/** Returns the cases that differ from their prediction. @param {any} t @param {Operation} operation @param {Case[]} cases */
export async function runBatch(t, operation, cases) {
  await deploy(t, operation.from);
  const start = Date.now();
  const inputs = cases.map((one) => inputOf(one, operation, start));
  const outcomes = await runWorkflows(t, operation, inputs, start);
  // A run stands still until its retry, which may change its times but nothing else.
  const isRetried = operation.instants.includes("retry") || operation.remedy;
  const slotOf = (/** @type {number} */ time) => (isRetried ? "any time" : Math.round((time - start) / SLOT_MS));
  const differences = [];
  for (const [index, input] of inputs.entries()) {
    const predicted = await predict(operation, input, start);
    // A run that ends later can receive more signals.
    const ignored = isRetried ? { unused: [] } : {};
    const [actual, expected] = [outcomes[index], predicted].map((outcome) => describe({ ...outcome, ...ignored }, slotOf));
    if (String(actual) === String(expected)) continue;
    differences.push({ ...cases[index], actual: [...actual, outcomes[index].error].join("; "), expected: expected.join("; ") });
  }
  return differences;
}
