// Runs a program once by the rules of the manual. Nothing is stored or replayed.
//
// A *row* is a step, a sleep, a wait or a child. It is *marked* if it has `cancellable: false`.

import { runProgram } from "./context.js";

/** @typedef {import("./context.js").Input} Input */
/**
 * @typedef {object} Row
 * @property {"step" | "sleep" | "wait" | "child"} kind
 * @property {any} name A wait has the name of its signal, or a list of names.
 * @property {boolean} isMarked
 * @property {number} after How many results the program had got when it asked for the row.
 * @property {"ready" | "working" | "waiting" | "finished"} state
 * @property {(row: Row) => void} begin
 * @property {(value: unknown) => void} resolve
 * @property {(error: unknown) => void} reject
 * @property {Oracle} [child]
 * @property {boolean} [isInterrupted] Whether it has made an attempt or is a failed child, and no retry has skipped it.
 * @property {boolean} [isAbandoned] Whether it is a wait that has lost a race for good.
 */

/** @type {(error: any) => boolean} */
const isCancellation = (error) => Boolean(error) && (error.reason === "run_cancelled" || isCancellation(error.cause));

/** @type {(asked: string | string[], signal: { name: string, value: unknown }) => unknown} */
const resultOfWait = (asked, { name, value }) => (Array.isArray(asked) ? { signal: name, value } : value);

/** @type {(row: Row) => boolean} */
const hasEffects = ({ kind }) => kind === "step" || kind === "child";

/** @type {(row: Row, signal: string) => boolean} */
const takes = ({ kind, name }, signal) => kind === "wait" && [name].flat().includes(signal);

/** Runs the first action of a queue, and returns whether there was one. @param {(() => unknown)[]} queue */
function runFirst(queue) {
  const action = queue.shift();
  action?.();
  return Boolean(action);
}

export class Oracle {
  status = "running";
  /** @type {any} */
  result = null;
  /** The signal or the row that the run's error must name, if it has broken a rule. */
  blamed = "";
  #timeline;
  /** The rows whose results the program has not got. @type {Set<Row>} */
  #rows = new Set();
  /** Each of these gives the program one result. @type {(() => void)[]} */
  #results = [];
  #given = 0;
  /** The signals and timeouts that it has yet to notice. They pile up while the run has failed. @type {(() => unknown)[]} */
  #arrivals = [];
  /** @type {{ name: string, value: unknown }[]} */
  #signals = [];
  /** The names of the signals that have gone to abandoned waits. @type {string[]} */
  #unseen = [];
  /** @type {"none" | "requested" | "thrown"} */
  #undo = "none";
  /** How the program has ended. @type {{ result?: unknown, restart?: Input, error?: unknown } | undefined} */
  #end;

  /** @param {import("./timeline.js").Timeline} timeline @param {Input} input */
  constructor(timeline, input) {
    this.#timeline = timeline;
    this.#start(input);
  }

  /** The names of the signals of which the run must warn. */
  get unused() {
    return this.status === "completed" ? this.#signals.map(({ name }) => name) : [];
  }

  /** @param {string} name @param {unknown} value */
  signal(name, value) {
    this.#arrivals.push(() => this.#signals.push({ name, value }));
  }

  /** @param {{ undo: boolean }} options */
  cancel({ undo }) {
    if (this.status === "completed") return;
    if (!undo) this.status = "cancelled";
    if (this.#undo === "none") this.#undo = "requested";
    for (const row of this.#unmarked()) row.child?.cancel({ undo });
  }

  /** Retries a run that has failed at an unmarked row, and returns whether it had. @param {"allow" | "skip"} remedy */
  retry(remedy) {
    const row = this.#unmarked().find(({ name }) => name === this.blamed);
    if (!row) return false;
    if (remedy === "allow") Object.assign(row, { isMarked: true, state: row.isInterrupted ? "ready" : row.state });
    else if (this.#undo === "thrown") this.#throwAt(row);
    else row.isInterrupted = false;
    this.status = "running";
    this.blamed = "";
    return true;
  }

  /** Runs until nothing more can happen. */
  async run() {
    do await this.#timeline.runCallbacks();
    while (this.#advance() || this.#timeline.runTimer());
  }

  /** Does the next thing that takes no time, and returns whether there was one. @returns {boolean} */
  #advance() {
    if (this.status !== "running") return false;
    const hasChanged = runFirst(this.#results) || this.#advanceChildren() || this.#beginRows() || this.#throw();
    return hasChanged || this.#conclude() || this.#useSignal() || runFirst(this.#arrivals);
  }

  #advanceChildren() {
    for (const row of this.#open().filter(({ child, state }) => child && state === "working")) {
      if (row.child.#advance()) return true;
      if (row.child.status === "running") continue;
      row.isInterrupted = row.child.status === "failed";
      if (row.child.status === "completed") this.#finish(row, () => row.resolve(row.child.result));
      else this.#fail(row, new Error("the child has failed"));
      return true;
    }
    return false;
  }

  #beginRows() {
    const ready = this.#open().filter((row) => row.state === "ready" && !(hasEffects(row) && this.#isStopped(row)));
    for (const row of ready) {
      row.state = hasEffects(row) ? "working" : "waiting";
      row.begin(row);
    }
    return ready.length > 0;
  }

  /** The cancellation waits for the work in progress, and is then thrown at every unmarked row. */
  #throw() {
    if (this.#undo !== "requested" || this.#isBusy() || this.#end) return false;
    const rows = this.#unmarked();
    const interrupted = rows.find((row) => row.isInterrupted);
    if (interrupted) this.#blame(interrupted.name);
    else for (const row of rows) this.#throwAt(row);
    return rows.length > 0;
  }

  /** The oldest signal goes to the oldest open wait that names it, whatever has become of that wait's promise. */
  #useSignal() {
    for (const [index, signal] of this.#signals.entries()) {
      const wait = this.#open().find((row) => takes(row, signal.name));
      if (!wait) continue;
      this.#signals.splice(index, 1);
      if (wait.isAbandoned) this.#unseen.push(signal.name);
      this.#finish(wait, () => wait.resolve(resultOfWait(wait.name, signal)));
      return true;
    }
    return false;
  }

  #conclude() {
    const end = this.#end;
    const isThrown = this.#undo === "thrown";
    if (this.#isBusy()) return false;
    const late = isThrown && this.#unmarked()[0];
    if (late) this.#blame(late.name);
    else if (!end) return false;
    else if (end.error && !isCancellation(end.error)) this.status = "failed";
    else if (isThrown) this.status = "cancelled";
    else if (end.restart) this.#start(end.restart);
    else Object.assign(this, { status: "completed", result: end.result });
    return true;
  }

  /** @param {string} name */
  #blame(name) {
    this.status = "failed";
    this.blamed ||= name;
  }

  #open() {
    return [...this.#rows].filter(({ state }) => state !== "finished");
  }

  #unmarked() {
    return this.#open().filter(({ isMarked }) => !isMarked);
  }

  #isBusy() {
    return this.#open().some(({ kind, state, isMarked }) => state === "working" || (isMarked && kind !== "wait"));
  }

  /** @param {Row} row */
  #isStopped(row) {
    return this.#undo !== "none" && !row.isMarked;
  }

  /** @param {Row} row @param {() => void} settle */
  #finish(row, settle) {
    if (!this.#open().includes(row)) return;
    row.state = "finished";
    this.#results.push(() => {
      this.#rows.delete(row);
      this.#given++;
      settle();
    });
  }

  /** A stopped row gets the cancellation in place of its own failure. @param {Row} row @param {Error} error */
  #fail(row, error) {
    if (this.#isStopped(row)) row.state = "waiting";
    else this.#finish(row, () => row.reject(Object.assign(error, { step: row.name, reason: "step_failed" })));
  }

  /** @param {Row} row */
  #throwAt(row) {
    this.#undo = "thrown";
    this.#finish(row, () => row.reject(Object.assign(new Error(), { step: row.name, reason: "run_cancelled" })));
  }

  /** @param {Input} input */
  #start(input) {
    this.#rows.clear();
    this.#end = undefined;
    const flow = {
      step: (name, work, options) => {
        let attempts = 0;
        return this.#ask("step", name, options, (row) => this.#timeline.after(0, () => this.#attempt(row, work, options, ++attempts)));
      },
      // The first argument of a sleep without a name is its duration.
      sleep: (name, date = this.#timeIn(name), options = {}) => this.#ask("sleep", name, options, (row) => this.#endAt(row, Number(date))),
      waitFor: (name, options) => this.#waitFor(name, options),
      child: (name, _workflow, own, options = {}) => this.#ask("child", name, options, (row) => (row.child = new Oracle(this.#timeline, own))),
      restart: (restart) => new Promise(() => (this.#unseen.length ? this.#blame(this.#unseen[0]) : (this.#end = { restart }))),
    };
    /** @param {string} signal */
    const abandon = (signal) => this.#open().forEach((row) => (row.isAbandoned ||= takes(row, signal)));
    runProgram(input, { ...this.#timeline.platform(flow), abandon }).then(
      (result) => (this.#end = { result }),
      (error) => (this.#end = { error }),
    );
  }

  /** @param {Row["kind"]} kind @param {Row["name"]} name @param {{ cancellable?: boolean }} options @param {Row["begin"]} begin */
  #ask(kind, name, { cancellable = true }, begin) {
    return new Promise((resolve, reject) => {
      this.#rows.add({ kind, name, isMarked: !cancellable, after: this.#given, state: "ready", begin, resolve, reject });
    });
  }

  /** @param {string | string[]} name @param {{ timeout?: number, cancellable?: boolean }} options */
  #waitFor(name, options) {
    const earlier = [...this.#rows].filter(({ after }) => after < this.#given);
    const taken = [name].flat().find((signal) => this.#unseen.includes(signal) || earlier.some((row) => takes(row, signal)));
    if (taken) this.#blame(taken);
    return this.#ask("wait", name, options, (row) => options.timeout === undefined || this.#endAt(row, this.#timeIn(options.timeout)));
  }

  /** @param {number} seconds */
  #timeIn(seconds) {
    return this.#timeline.now + seconds * 1000;
  }

  /** @param {Row} row @param {number} time */
  #endAt(row, time) {
    this.#timeline.at(time, () => this.#arrivals.push(() => this.#finish(row, () => row.resolve(null))));
  }

  /** @param {Row} row @param {Function} work @param {{ retries: number, backoff: number }} options @param {number} attempt */
  async #attempt(row, work, { retries, backoff }, attempt) {
    row.isInterrupted = true;
    try {
      const result = await work({ attempt });
      this.#finish(row, () => row.resolve(result));
    } catch (error) {
      if (attempt > retries) return this.#fail(row, error);
      row.state = "waiting";
      this.#timeline.after(backoff, () => {
        if (row.state === "waiting") row.state = "ready";
      });
    }
  }
}
