// Replays the functions of the `workflow` service. A request has a run's input and the steps that have finished. The
// function runs from the top and gets their results one at a time, in the order in which they finished, so that races
// end as they did before. The response is the steps that it then waits for, or how it ended.
//
// A request that names a step replays as far as that step, runs it, and responds with its result.
//
// A long replay asks the host for *checkpoints*, which are copies of this instance. A request that names one arrives in
// such a copy, and has only the rows that have changed since. A step runs in a copy from when it was asked for, so it
// sees what it would see after a replay from the top, and what it assigns reaches no other request.

import { StepError, StepMistake, isCancellation, stepErrorOf, textOf, unawaitedFailure } from "./failures.js";
import { DAY, inputOf, known, nameOf, resultOf, secondsOf, signalsOf, timeoutOf } from "./flow-options.js";
import { Races } from "./flow-races.js";
import { runStep } from "./flow-step.js";
import { History, keyOf } from "./history.js";
import { host, unhandled } from "./host.js";
import { confine } from "./replay.js";
import { LossError } from "./stored.js";

/** The entrypoint with which the service runs a script. */
export const WORKFLOW_ENTRYPOINT = "commons:workflow";

const STEPS_MAX = 1000;
/** A run with fewer steps is replayed so quickly that a checkpoint is not worth its memory. */
const CHECKPOINT_FROM_STEPS = 8;
/** The service starts at most this many steps at a time. */
const PARALLEL_STEPS_MAX = 16;
const WARNINGS_MAX = 5;
/** How many sleeps and waits in a row a search for the work behind them passes. */
const PAUSES_MAX = 8;
const RETRIES_MAX = 20;
const CONCURRENCY_MAX = 1000;

/** @typedef {import("./history.js").Kind} Kind */
/** @typedef {import("./history.js").Row} Row */
/** @typedef {import("./flow-step.js").Attempt} Attempt */
/**
 * @typedef {object} RunRequest
 * @property {string} name
 * @property {string} id
 * @property {unknown} input
 * @property {number} time When the run started.
 * @property {string} seed
 * @property {Row[]} history The rows that have finished.
 * @property {Row[]} unfinished
 * @property {string} checkpoint The checkpoint to continue from, if any.
 * @property {number | null} replayed The order of the last step that an earlier replay has seen.
 * @property {Attempt | null} step
 */

/** An earlier wait would take, or has taken, a signal that the function expects. */
class OpenWaitError extends Error {}

const RACE_ADVICE = 'Await that promise again, or replace a race with flow.waitFor(["a", "b"], { timeout })';
/** @type {(what: string, signal: string) => OpenWaitError} */
const unseenSignal = (what, signal) => new OpenWaitError(`${what}: the signal "${signal}" has gone to a wait that had lost a race. ${RACE_ADVICE}`);

class Workflow {
  /** @param {Function} body @param {{ keep?: unknown, concurrency?: number, pinned?: unknown }} [options] */
  constructor(body, options = {}) {
    if (typeof body !== "function") throw new TypeError("workflow takes a function: async (flow, input) => ...");
    // Stored scripts may have the option `pinned`, which only a deploy refuses.
    const { keep = 30 * DAY, concurrency } = known(options, ["keep", "concurrency"], "workflow", ["pinned"]);
    if (concurrency !== undefined && !(Number.isInteger(concurrency) && concurrency >= 1 && concurrency <= CONCURRENCY_MAX)) {
      throw new RangeError(`workflow: concurrency is a whole number from 1 to ${CONCURRENCY_MAX}`);
    }
    this.concurrency = concurrency;
    this.body = body;
    this.hasPinned = options.pinned !== undefined;
    this.keepSeconds = Math.ceil(secondsOf(keep, "workflow: keep"));
    if (this.keepSeconds < 1 || this.keepSeconds > 365 * DAY) throw new RangeError('workflow: keep is "1s" to "365d"');
  }
}

/** @type {(body: Function, options?: object) => Workflow} */
const workflow = (body, options) => new Workflow(body, options);
Object.assign(globalThis, { workflow, StepError });

/** @type {{ isDue: () => boolean, resolve: (value: void) => void } | undefined} */
let waiting;
/** The replay of this instance. At the start of a request, only a checkpoint has one. @type {Replay | undefined} */
let current;

/** Waits until all promise callbacks have run and `isDue` holds. @returns {Promise<void>} */
const idle = (isDue = () => true) => new Promise((resolve) => (waiting = { isDue, resolve }));

/** Continues a replay that waits for promise callbacks, and returns whether there was one. */
export function resumeReplay() {
  if (!waiting?.isDue()) return false;
  waiting.resolve();
  waiting = undefined;
  return true;
}

/** One run of a workflow's function from the top. */
class Replay {
  /** How the function has ended. @type {{ result: unknown } | { restart: unknown } | { error: unknown } | undefined} */
  end;
  /**
   * That end as JSON text, and its place, once the replay has gone past it to settle the remaining promises.
   * @type {{ json: string, after: number } | undefined}
   */
  passedEnd;
  /** The first misuse of `flow` or of the host. It fails the run even if the function catches it. @type {unknown} */
  mistake;
  isInStep = false;
  /** The steps whose results the function has not got. @type {Map<string, { work: Function, once: boolean, large: boolean, checkpoint?: string }>} */
  #steps = new Map();
  /** The names of the steps that it has asked for since the last result. @type {string[]} */
  #latest = [];
  /** The checkpoint from which the next replay can continue. @type {string | undefined} */
  #checkpoint;
  /** The `draws` of the rows whose results it has got for the first time, by their keys. @type {[string, number][]} */
  #draws = [];
  history = new History();
  races = new Races();

  /** @param {RunRequest} request */
  constructor(request) {
    this.environment = confine(request.seed, (error) => (this.mistake ??= error));
    this.environment.now = request.time;
    this.environment.isSilent = request.step !== null || request.replayed !== null;
  }

  /** @param {Function} body @param {RunRequest} request */
  start(body, { name, id, input }) {
    /** @type {(method: (...args: any[]) => Promise<unknown>) => (...args: unknown[]) => unknown} */
    const checked = (method) => (...args) => {
      if (this.isInStep) throw new StepMistake("flow cannot be used inside a step");
      if (this.end && "restart" in this.end && !this.passedEnd) return new Promise(() => {});
      try {
        return method.apply(this, args);
      } catch (error) {
        this.mistake ??= error;
        throw error;
      }
    };
    const flow = { name, id, step: checked(this.#step), sleep: checked(this.#sleep), waitFor: checked(this.#waitFor) };
    Object.assign(flow, { child: checked(this.#child), restart: checked(this.#restart) });
    (async () => body(flow, input))().then(
      (result) => (this.end ??= { result }),
      (error) => (this.end ??= { error }),
    );
  }

  /** Gives the function its results, until there are no more or it reaches the request's step. @param {RunRequest} request */
  async advance(request) {
    this.#draws = [];
    for (;;) {
      await idle();
      this.#checkpoint = undefined;
      if (this.mistake || (request.step && this.stepOf(request.step))) return;
      if (this.#goesPastEnd()) this.passedEnd ??= { json: endOf(this), after: this.history.place };
      const next = this.end && !this.passedEnd ? undefined : this.history.next();
      const unfinished = this.#latest.splice(0).filter((name) => {
        const entry = this.history.open.get(`step/${name}`);
        return entry && !entry.row?.order;
      });
      const isWorthIt = !request.step && this.history.asked.size >= CHECKPOINT_FROM_STEPS;
      if (isWorthIt && !this.end && (unfinished.length || !next)) {
        const checkpoint = (this.#checkpoint = host("checkpoint"));
        for (const name of unfinished) Object.assign(this.#steps.get(name) ?? {}, { checkpoint });
        // The host copies the instance during this wait.
        await idle();
      }
      if (!next?.row) return;
      const { row } = next;
      const isNew = row.draws === null && row.order > (request.replayed ?? 0);
      if (isNew) this.#draws.push([keyOf(row), this.environment.random.draws]);
      this.environment.isSilent = request.step !== null || !isNew;
      this.#give(next, row);
    }
  }

  /** Returns whether the function has ended, but its other branches may still fail or have something to undo. */
  #goesPastEnd() {
    if (!this.end) return false;
    return !("error" in this.end) || isCancellation(this.end.error);
  }

  /** @param {import("./history.js").Entry} entry @param {Row} row */
  #give(entry, row) {
    // New code that draws more or fewer numbers does not shift those after this result.
    if (row.draws !== null) this.environment.random.seek(row.draws);
    if (row.kind === "step") this.#steps.delete(row.name);
    this.environment.now = Math.max(this.environment.now, row.time);
    this.races.nextResult();
    entry.settle(row);
  }

  /**
   * Returns the keys of the sleeps, waits and children that a step or a child would follow, although the function has ended
   * without awaiting anything since it asked for them. The search gives them results, so the replay is useless afterwards.
   */
  async findUnreachedWork() {
    if (!this.passedEnd || this.mistake) return [];
    const { after: end } = this.passedEnd;
    const { open } = this.history;
    this.environment.isSilent = true;
    const found = [];
    for (const first of [...open.values()].filter(({ kind, after = 0 }) => kind !== "step" && after >= end)) {
      let next = [first];
      for (let pauses = 0; pauses < PAUSES_MAX && next.length; pauses++) {
        const known = open.size;
        for (const { fields, settle } of next) settle({ result: fields.any_of ? { signal: fields.any_of[0], value: true } : true });
        await idle();
        next = open.size > known ? [...open.values()].slice(known) : [];
        if (!next.some(({ kind }) => kind === "step" || kind === "child")) continue;
        found.push(keyOf(first));
        break;
      }
    }
    return found;
  }

  /** Returns an attempt's step, if the replay has reached it. @param {Attempt} attempt */
  stepOf(attempt) {
    const step = this.#steps.get(attempt.name);
    // If an upgrade has just added `once`, this attempt has not recorded that it begins.
    return step && (attempt.once || !step.once) ? step : undefined;
  }

  /** Returns what the service must know of the replay, apart from how the function has ended. */
  progress() {
    const open = [];
    // Rows that a cancellation holds back must not use up the places of protected ones.
    const counts = { protected: { pending: 0, children: 0 }, others: { pending: 0, children: 0 } };
    for (const { kind, name, after, fields, row } of this.history.open.values()) {
      if (row?.order) continue;
      if (kind === "child" && row && row.status !== "pending") continue;
      const count = fields.is_protected || row?.is_protected ? counts.protected : counts.others;
      // Only as many children as a turn starts need their inputs.
      const omitted = kind === "child" && ++count.children > PARALLEL_STEPS_MAX ? { child: undefined } : {};
      const isKnownStep = row && kind === "step" && !this.end;
      if (isKnownStep && (row.status !== "pending" || ++count.pending > PARALLEL_STEPS_MAX)) continue;
      const checkpoint = kind === "step" ? this.#steps.get(name)?.checkpoint : undefined;
      open.push({ kind, name, after, ...fields, ...omitted, checkpoint });
    }
    const unawaited = [...unhandled.values()].filter((error) => !isCancellation(error)).slice(0, WARNINGS_MAX).map(textOf);
    const needed = new Set([this.#checkpoint, ...[...this.#steps.values()].map((step) => step.checkpoint)]);
    // The next call of the host would itself count as unrepeatable.
    const isUnrepeatable = Boolean(host("is_unrepeatable"));
    host("retain_checkpoints", JSON.stringify([...needed].filter(Boolean)));
    return { open, unawaited, is_unrepeatable: isUnrepeatable, draws: this.#draws, checkpoint: this.#checkpoint };
  }

  /** @param {unknown} given @param {unknown} work @param {object} options */
  #step(given, work, options = {}) {
    const name = nameOf(given, "flow.step");
    const what = `the step "${name}"`;
    if (typeof work !== "function") throw new TypeError(`${what} needs a function, as in flow.step(name, () => ...)`);
    if (this.history.asked.has(`step/${name}`)) {
      throw new Error(`duplicate step name "${name}": each step of a run needs its own name, so number those in a loop`);
    }
    const names = ["once", "retries", "backoff", "timeout", "large", "cancellable", "retry"];
    const { once = false, retries = once ? 0 : 5, backoff = 1, timeout, large, cancellable, retry } = known(options, names, what);
    if (![undefined, "resume", "afresh"].includes(retry)) throw new TypeError(`${what}: retry is "resume" or "afresh"`);
    if (!Number.isInteger(retries) || retries < 0 || retries > (once ? 0 : RETRIES_MAX)) {
      throw new RangeError(`${what}: retries is 0 to ${RETRIES_MAX}, and a step with once has none`);
    }
    const policy = { once: Boolean(once), retries, backoff_seconds: secondsOf(backoff, `${what}: backoff`) };
    Object.assign(policy, { timeout_seconds: timeoutOf(timeout, what), large: Boolean(large), afresh: retry === "afresh" });
    Object.assign(policy, { outlasts_outages: !once && Reflect.get(options, "retries") === undefined });
    this.#steps.set(name, { work, once: policy.once, large: Boolean(large) });
    this.#latest.push(name);
    return this.#ask("step", name, { policy, is_protected: cancellable === false });
  }

  /** @param {unknown} given @param {unknown} workflow @param {unknown} input @param {object} options */
  #child(given, workflow, input, options = {}) {
    const name = nameOf(given, "flow.child");
    const what = `the child "${name}"`;
    if (typeof workflow !== "string") throw new TypeError(`${what} needs the name of a workflow, as in flow.child(name, "ship", input)`);
    if (this.history.asked.has(`child/${name}`)) {
      throw new Error(`duplicate child name "${name}": each child of a run needs its own name, so number those in a loop`);
    }
    const { id = "", cancellable } = known(options, ["id", "cancellable"], what);
    if (typeof id !== "string") throw new TypeError(`${what}: the id must be a string`);
    const child = { workflow, id, input: inputOf(input, what) };
    return this.#ask("child", name, { child, is_protected: cancellable === false });
  }

  /** Ends the function where it stands. @param {unknown} input */
  #restart(input) {
    const dropped = this.end ? undefined : this.races.droppedSignal();
    if (dropped) throw unseenSignal("flow.restart", dropped);
    this.end ??= { restart: inputOf(input, "flow.restart") };
    return new Promise(() => {});
  }

  /** @param {unknown[]} args The duration or the date, between an optional name and optional options. */
  #sleep(...args) {
    const hasOptions = args.length > 1 && typeof args.at(-1) === "object" && !(args.at(-1) instanceof Date);
    const { cancellable } = known(hasOptions ? args.pop() : {}, ["cancellable"], "flow.sleep");
    const [duration, name] = args.reverse();
    const isDate = duration instanceof Date;
    const end = isDate ? { until: duration.getTime() } : { seconds: secondsOf(duration, "flow.sleep") };
    if (isDate && Number.isNaN(duration.getTime())) throw new RangeError("flow.sleep: the date is invalid");
    const fields = { ...end, is_protected: cancellable === false };
    const shown = isDate ? "until" : typeof duration === "number" ? `${duration}s` : duration;
    return this.#ask("sleep", this.history.numbered("sleep", nameOf(name ?? shown, "flow.sleep")), fields);
  }

  /** @param {unknown} given A signal, or a list of them. @param {object} options */
  #waitFor(given, options = {}) {
    const { name, signals } = signalsOf(given);
    const { timeout, cancellable } = known(options, ["timeout", "cancellable"], "flow.waitFor");
    const seconds = timeout === undefined ? null : secondsOf(timeout, "flow.waitFor: timeout");
    if (!this.passedEnd) this.#refuseOpenWait(signals);
    const named = Array.isArray(given) ? { any_of: signals } : { signal: name };
    const numbered = this.history.numbered("signal", name);
    // A wait that is stored has been accepted, perhaps by an earlier release.
    const isNew = !this.passedEnd && !this.history.isStored(`signal/${numbered}`);
    const unseen = isNew && this.races.unseenSignals().find((signal) => signals.includes(signal));
    if (unseen) throw unseenSignal("flow.waitFor", unseen);
    return this.#ask("signal", numbered, { ...named, seconds, is_protected: cancellable === false });
  }

  /** Throws if a wait from before the last result would take one of these signals. @param {string[]} signals */
  #refuseOpenWait(signals) {
    for (const { fields, after, row } of this.history.open.values()) {
      // A cancellation closes all waits at once, although the function gets their errors one at a time.
      if (after === this.history.place || row?.error) continue;
      const signal = signals.find((name) => name === fields.signal || fields.any_of?.includes(name));
      if (!signal) continue;
      throw new OpenWaitError(`flow.waitFor: the signal "${signal}" still has an open wait, which would take it. ${RACE_ADVICE}`);
    }
  }

  /**
   * @param {Kind} kind @param {string} name @param {Record<string, any>} fields
   * @returns {Promise<unknown>}
   */
  #ask(kind, name, fields) {
    if (this.history.asked.size >= STEPS_MAX) {
      throw new RangeError(`too many steps: a run may have ${STEPS_MAX} steps, sleeps and waits in total`);
    }
    /** @type {import("./history.js").Entry["settle"]} */
    let settle = () => {};
    const promise = new Promise((resolve, reject) => {
      settle = ({ error, thrown, status, result }) => {
        if (status === "completed") receive?.(fields.signal ?? Object(result).signal);
        return error ? reject(new StepError(name, error, thrown)) : resolve(result);
      };
    });
    const receive = kind === "signal" ? this.races.addWait(promise) : undefined;
    this.history.ask({ kind, name, fields, settle });
    return promise;
  }
}

/** @param {Replay} replay @returns {string} How the function has ended, as JSON text. */
function endOf({ mistake, end, passedEnd, history }) {
  try {
    if (mistake) throw mistake;
    if (passedEnd) return `{"after":${passedEnd.after},"unawaited":${JSON.stringify(unawaitedFailure())},${passedEnd.json.slice(1)}`;
    if (end && "error" in end) throw end.error;
    if (end && "restart" in end) return JSON.stringify({ result: end.restart, is_restart: true });
    if (end) return `{"result":${resultOf(end.result)}}`;
    if (history.open.size) return "null";
    throw new Error("the workflow waits for a promise that is not a step, a sleep or a signal");
  } catch (error) {
    const step = stepErrorOf(error)?.step ?? "";
    const breaksRule = mistake instanceof OpenWaitError || mistake instanceof LossError;
    return JSON.stringify({ error: textOf(error) || "the workflow threw an empty error", step, breaks_rule: breaksRule });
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
  if (!body) {
    if ([...workflows.values()].some((one) => one.hasPinned)) {
      throw new TypeError("workflow: every run keeps its version. Remove the option `pinned`, and move runs with `commons workflow upgrade`");
    }
    const shape = { methods: [], open: [], state_version: 1 };
    return JSON.stringify([...workflows].map(([name, { concurrency }]) => ({ name, ...shape, concurrency })));
  }
  /** @type {RunRequest} */
  const request = JSON.parse(body);
  const definition = workflows.get(request.name);
  if (!definition) throw new Error(`the script no longer exports the workflow ${request.name}`);
  if (request.checkpoint && !current) return request.step ? host("missed") : '{"lacks_checkpoint":true}';
  const replay = (current ??= new Replay(request));
  for (const row of [...request.history.splice(0), ...request.unfinished.splice(0)]) replay.history.update(row);
  if (!request.checkpoint) replay.start(definition.body, request);
  await replay.advance(request);
  if (!request.step) {
    const progress = JSON.stringify({ ...replay.progress(), differences: replay.history.differences(), keep_seconds: definition.keepSeconds });
    const end = endOf(replay);
    const reply = `{"end":${end},"before_work":${JSON.stringify(await replay.findUnreachedWork())},${progress.slice(1)}`;
    unhandled.clear();
    return reply;
  }
  unhandled.clear();
  const step = replay.stepOf(request.step);
  if (replay.mistake || !step) return host("missed");
  replay.isInStep = true;
  replay.environment.release();
  replay.races.release();
  return runStep(step, request.step, idle);
}
