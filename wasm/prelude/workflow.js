// Replays the functions of the `workflow` service. A request has a run's input and the steps that have finished. The
// function runs from the top and gets their results one at a time, in the order in which they finished, so that races
// end as they did before. The response is the steps that it then waits for, or how it ended.
//
// A request that names a step replays as far as that step, runs it, and responds with its result.

import { toJson } from "./actor.js";
import { describe } from "./console.js";
import { Response } from "./fetch.js";
import { host, unhandled } from "./host.js";
import { confine } from "./replay.js";

/** The entrypoint with which the service runs a script. */
export const WORKFLOW_ENTRYPOINT = "commons:workflow";

const STEPS_MAX = 1000;
const RETRIES_MAX = 20;
/** The service checks sizes exactly. These keep the response below the engine's limit, so that it gets that far. */
const CHARS_MAX = { name: 128, result: 56 << 10, error: 1000 };
const DAY = 86_400;
/** The units of a duration in seconds. @type {[RegExp, number][]} */
const UNITS = [
  [/^(ms|milliseconds?)$/, 0.001],
  [/^(s|secs?|seconds?)$/, 1],
  [/^(m|mins?|minutes?)$/, 60],
  [/^(h|hours?)$/, 3600],
  [/^(d|days?)$/, DAY],
  [/^(w|weeks?)$/, 7 * DAY],
];

/** @typedef {"step" | "sleep" | "signal"} Kind */
/** @typedef {{ message: string, reason: string, code: number, is_unknown: boolean, is_final?: boolean }} Failure */
/** @typedef {{ kind: Kind, name: string, order: number, time: number, result: unknown, error: Failure | null }} Finished */
/** @typedef {{ name: string, key: string, attempt: number, once: boolean }} Attempt */
/**
 * @typedef {object} RunRequest
 * @property {string} name
 * @property {string} id
 * @property {unknown} input
 * @property {number} time When the run started.
 * @property {string} seed
 * @property {Finished[]} history
 * @property {number | null} replayed The order of the last step that an earlier replay has seen.
 * @property {Attempt | null} step
 */

class Workflow {
  /** @param {Function} body @param {{ keep?: unknown }} [options] */
  constructor(body, options = {}) {
    if (typeof body !== "function") throw new TypeError("workflow takes a function: async (flow, input) => ...");
    const { keep = 30 * DAY } = known(options, ["keep"], "workflow");
    this.body = body;
    this.keepSeconds = Math.ceil(secondsOf(keep, "workflow: keep"));
    if (this.keepSeconds < 1 || this.keepSeconds > 365 * DAY) throw new RangeError('workflow: keep is "1s" to "365d"');
  }
}

/** What `flow.step` throws when a step has failed for good. */
class StepError extends Error {
  name = "StepError";

  /** @param {string} step @param {Failure} failure */
  constructor(step, { message, reason, code, is_unknown }) {
    const what = is_unknown ? `the outcome of the step "${step}" is unknown` : `the step "${step}" failed`;
    super(`${what}: ${message.split(/\n\s+at /)[0]}`);
    this.step = step;
    this.reason = reason;
    this.code = code;
    this.outcome = is_unknown ? "unknown" : "failed";
  }
}

/** A mistake in a step that another attempt would repeat. */
class StepMistake extends Error {}

/** @type {(body: Function, options?: object) => Workflow} */
const workflow = (body, options) => new Workflow(body, options);
Object.assign(globalThis, { workflow, StepError });

/**
 * Refuses a misspelt option, because a step that was meant to run once would otherwise be repeated.
 * @param {any} options @param {string[]} names @param {string} what
 */
function known(options, names, what) {
  if (typeof options !== "object" || !options) throw new TypeError(`${what}: the options must be an object`);
  const unknown = Object.keys(options).find((name) => !names.includes(name));
  if (unknown) throw new TypeError(`${what}: there is no option ${unknown}. Use ${names.join(", ")}`);
  return options;
}

/** @param {unknown} duration A number of seconds, or a text such as `1h30m`. @param {string} what */
function secondsOf(duration, what) {
  let seconds = typeof duration === "number" ? duration : NaN;
  if (typeof duration === "string" && /^(\s*\d+(\.\d+)?\s*[a-z]+)+\s*$/.test(duration)) {
    const parts = [...duration.matchAll(/([\d.]+)\s*([a-z]+)/g)];
    /** @param {string} unit */
    const size = (unit) => UNITS.find(([pattern]) => pattern.test(unit))?.[1] ?? NaN;
    seconds = parts.reduce((sum, [, count, unit]) => sum + Number(count) * size(unit), 0);
  }
  if (Number.isNaN(seconds)) {
    throw new TypeError(`${what}: ${duration} is not a duration. Use seconds, or a text such as "500ms", "1h30m" or "3d"`);
  }
  if (seconds > 3650 * DAY) throw new RangeError(`${what}: a duration is at most 3650 days`);
  return Math.max(seconds, 0);
}

/** @param {unknown} name @param {string} what */
function nameOf(name, what) {
  if (typeof name === "string" && name && name.length <= CHARS_MAX.name && !/\p{Surrogate}/u.test(name)) return name;
  throw new TypeError(`${what}: the name must be a string of 1 to ${CHARS_MAX.name} characters`);
}

/** Continues a replay when all promise callbacks have run. @type {(() => void) | undefined} */
let resume;

/** Continues a replay that waits for promise callbacks, and returns whether there was one. */
export function resumeReplay() {
  const waiting = resume;
  resume = undefined;
  waiting?.();
  return Boolean(waiting);
}

/** One run of a workflow's function from the top. */
class Replay {
  /** The steps that the function has asked for and that have not finished. @type {object[]} */
  open = [];
  /** How the function has ended. @type {{ result: unknown } | { error: unknown } | undefined} */
  end;
  /** The function of the step that the request names, once the replay has reached it. @type {Function | undefined} */
  found;
  /** The first misuse of `flow` or of the host. It fails the run even if the function catches it. @type {unknown} */
  mistake;
  isInStep = false;
  #request;
  #history;
  #asked = new Set();
  /** @type {Map<string, number>} */
  #counts = new Map();
  /** The finished steps whose results the function waits for. @type {{ step: Finished, settle: () => void }[]} */
  #ready = [];
  #isSorted = true;
  #seen = 0;

  /** @param {RunRequest} request */
  constructor(request) {
    this.#request = request;
    this.#history = new Map(request.history.map((step) => [`${step.kind}/${step.name}`, step]));
    this.environment = confine(request.seed, (error) => (this.mistake ??= error));
    this.environment.now = request.time;
    this.environment.isSilent = request.step !== null || request.replayed !== null;
  }

  /** @param {Function} body */
  async run(body) {
    const { name, id, input, step: attempt, replayed } = this.#request;
    /** @type {(method: (...args: any[]) => Promise<unknown>) => (...args: unknown[]) => unknown} */
    const checked = (method) => (...args) => {
      if (this.isInStep) throw new StepMistake("flow cannot be used inside a step");
      try {
        return method.apply(this, args);
      } catch (error) {
        this.mistake ??= error;
        throw error;
      }
    };
    const flow = { name, id, step: checked(this.#step), sleep: checked(this.#sleep), waitFor: checked(this.#waitFor) };
    (async () => body(flow, input))().then(
      (result) => (this.end = { result }),
      (error) => (this.end = { error }),
    );
    for (;;) {
      await new Promise((resolve) => (resume = () => resolve(undefined)));
      if (this.mistake || this.end || this.found) break;
      if (!this.#isSorted) this.#ready.sort((a, b) => b.step.order - a.step.order);
      this.#isSorted = true;
      const next = this.#ready.pop();
      if (!next) break;
      this.#seen = Math.max(this.#seen, next.step.order);
      this.environment.now = Math.max(this.environment.now, next.step.time);
      if (!attempt && next.step.order > (replayed ?? 0)) this.environment.isSilent = false;
      next.settle();
    }
    // A failed step that nothing awaits yet is not an error.
    unhandled.clear();
  }

  /** @param {unknown} given @param {unknown} work @param {object} options */
  #step(given, work, options = {}) {
    const name = nameOf(given, "flow.step");
    const what = `the step "${name}"`;
    if (typeof work !== "function") throw new TypeError(`${what} needs a function, as in flow.step(name, () => ...)`);
    if (this.#asked.has(`step/${name}`)) {
      throw new Error(`duplicate step name "${name}": each step of a run needs its own name, so number those in a loop`);
    }
    const { once = false, retries = once ? 0 : 5, backoff = 1 } = known(options, ["once", "retries", "backoff"], what);
    if (!Number.isInteger(retries) || retries < 0 || retries > (once ? 0 : RETRIES_MAX)) {
      throw new RangeError(`${what}: retries is 0 to ${RETRIES_MAX}, and a step with once has none`);
    }
    const policy = { once: Boolean(once), retries, backoff_seconds: secondsOf(backoff, `${what}: backoff`) };
    const attempt = this.#request.step;
    // If a deploy has just added `once`, this attempt has not recorded that it begins.
    if (attempt?.name === name && (attempt.once || !once)) this.found = work;
    return this.#ask("step", name, { policy });
  }

  /** @param {unknown[]} args The duration or the date, after an optional name. */
  #sleep(...args) {
    const [duration, name] = args.reverse();
    const isDate = duration instanceof Date;
    const end = isDate ? { until: duration.getTime() } : { seconds: secondsOf(duration, "flow.sleep") };
    if (isDate && Number.isNaN(duration.getTime())) throw new RangeError("flow.sleep: the date is invalid");
    // A date cannot be the name, because a deploy that adds an earlier step moves the time from which it was computed.
    const shown = isDate ? "until" : typeof duration === "number" ? `${duration}s` : duration;
    return this.#ask("sleep", this.#numbered("sleep", nameOf(name ?? shown, "flow.sleep")), end);
  }

  /** @param {unknown} name @param {object} options */
  #waitFor(name, options = {}) {
    const [signal, { timeout }] = [nameOf(name, "flow.waitFor"), known(options, ["timeout"], "flow.waitFor")];
    const seconds = timeout === undefined ? null : secondsOf(timeout, "flow.waitFor: timeout");
    return this.#ask("signal", this.#numbered("signal", signal), { signal, seconds });
  }

  /** Tells apart the sleeps or waits that have one name. @param {Kind} kind @param {string} name */
  #numbered(kind, name) {
    let [count, numbered] = [this.#counts.get(`${kind}/${name}`) ?? 1, name];
    while (this.#asked.has(`${kind}/${numbered}`)) numbered = `${name} #${++count}`;
    this.#counts.set(`${kind}/${name}`, count);
    return numbered;
  }

  /** @param {Kind} kind @param {string} name @param {object} fields @returns {Promise<unknown>} */
  #ask(kind, name, fields) {
    if (this.#asked.add(`${kind}/${name}`).size > STEPS_MAX) {
      throw new RangeError(`too many steps: a run may have ${STEPS_MAX} steps, sleeps and waits in total`);
    }
    const step = this.#history.get(`${kind}/${name}`);
    return new Promise((resolve, reject) => {
      if (!step) return void this.open.push({ kind, name, after: this.#seen, ...fields });
      this.#ready.push({ step, settle: () => (step.error ? reject(new StepError(name, step.error)) : resolve(step.result)) });
      this.#isSorted = false;
    });
  }
}

/** @param {unknown} error */
function textOf(error) {
  /** @param {string} text */
  const cut = (text) => text.slice(0, CHARS_MAX.error).replace(/\p{Surrogate}/gu, "\ufffd");
  return cut(host("map_trace", "", cut(describe(error))));
}

/** @param {any} error @returns {any[]} The error and its causes. */
function chainOf(error) {
  const chain = [];
  for (let cause = error; cause && chain.length < 8; cause = cause.cause) chain.push(cause);
  return chain;
}

/** @param {unknown} result @returns {string} JSON text. */
function resultOf(result) {
  const json = toJson(result instanceof Response ? { ok: result.ok, status: result.status } : result, "the result");
  if (json.length > CHARS_MAX.result) throw new RangeError("the result is too large: it may have 56 KiB of JSON");
  return json;
}

/** @param {Replay} replay @returns {string} How the function has ended, as JSON text. */
function endOf({ mistake, end, open }) {
  try {
    if (mistake) throw mistake;
    if (end && "error" in end) throw end.error;
    if (end) return `{"result":${resultOf(end.result)}}`;
    if (open.length) return "null";
    throw new Error("the workflow waits for a promise that is not a step, a sleep or a signal");
  } catch (error) {
    const step = chainOf(error).find((cause) => cause instanceof StepError)?.step ?? "";
    return JSON.stringify({ error: textOf(error) || "the workflow threw an empty error", step });
  }
}

/** @param {Function} work @param {Attempt} attempt @returns {Promise<string>} The attempt's report, as JSON text. */
async function runStep(work, { key, attempt }) {
  let hasReturned = false;
  try {
    const result = await work({ key, attempt });
    hasReturned = true;
    return `{"result":${resultOf(result)}}`;
  } catch (error) {
    const chain = chainOf(error);
    const { reason = "step_failed", code, status } = chain.find((cause) => typeof cause.reason === "string") ?? {};
    const isRefusal = error instanceof Reflect.get(globalThis, "Refusal");
    const isReused = reason === "request_id_reused";
    /** @type {Failure} */
    const failure = {
      message: textOf(error),
      reason: textOf(reason),
      code: [code, status, 500].find((number) => Number.isInteger(number) && number >= 100 && number < 600),
      // A step whose result cannot be stored has done its work.
      is_unknown: hasReturned || isReused || chain.some((cause) => cause.outcome === "unknown" || /^(Timeout|Abort)Error$/.test(cause.name)),
      is_final: hasReturned || isRefusal || isReused || error instanceof StepMistake,
    };
    return JSON.stringify({ error: failure });
  }
}

/**
 * Replays a run, runs one of its steps or, for an empty request, describes the script's workflows. Returns JSON text.
 * @param {any} exports @param {string} body
 */
export async function answerWorkflowRequest(exports, body) {
  const entries = exports instanceof Workflow ? [["default", exports]] : Object.entries(exports ?? {});
  /** @type {Map<string, Workflow>} */
  const workflows = new Map(/** @type {any[]} */ (entries).filter(([, value]) => value instanceof Workflow));
  if (workflows.has("default")) throw new TypeError("a workflow needs a name: write export const NAME = workflow(...)");
  if (!body) return JSON.stringify([...workflows.keys()].map((name) => ({ name, methods: [], open: [], state_version: 1 })));
  /** @type {RunRequest} */
  const request = JSON.parse(body);
  const definition = workflows.get(request.name);
  if (!definition) throw new Error(`the script no longer exports the workflow ${request.name}`);
  const replay = new Replay(request);
  await replay.run(definition.body);
  if (!request.step) {
    return `{"open":${JSON.stringify(replay.open)},"end":${endOf(replay)},"keep_seconds":${definition.keepSeconds}}`;
  }
  if (replay.mistake || !replay.found) return '{"is_missed":true}';
  replay.isInStep = true;
  replay.environment.release();
  return runStep(replay.found, request.step);
}
