// Runs a program once, on ordinary promises and a list of timers. Nothing is stored or replayed.

import { runProgram } from "./context.js";

/** @typedef {import("./context.js").Input} Input */
/** @typedef {{ resolve: (value: unknown) => void, reject: (error: unknown) => void, name: any, signals?: string[] }} Pending */

/** @type {(error: any) => boolean} */
export const isCancellation = (error) => Boolean(error) && (error.reason === "run_cancelled" || isCancellation(error.cause));

/** @type {(asked: string | string[], signal: { name: string, value: unknown }) => unknown} */
export const resultOfWait = (asked, { name, value }) => (Array.isArray(asked) ? { signal: name, value } : value);

export class Reference {
  status = "running";
  /** @type {any} */
  result = null;
  #timeline;
  #input;
  /** The steps, sleeps and waits that have not ended. @type {Set<Pending>} */
  #open = new Set();
  /** @type {{ name: string, value: unknown }[]} */
  #signals = [];
  /** @type {"none" | "requested" | "thrown"} */
  #undo = "none";
  #attempts = 0;
  #compensations = 0;

  /** @param {import("./timeline.js").Timeline} timeline @param {Input} input */
  constructor(timeline, input) {
    this.#timeline = timeline;
    this.#input = input;
  }

  /** @param {string} name @param {unknown} value */
  signal(name, value) {
    const wait = [...this.#open].find(({ signals }) => signals?.includes(name));
    if (wait) wait.resolve(resultOfWait(wait.name, { name, value }));
    else this.#signals.push({ name, value });
  }

  /** @param {{ undo: boolean }} options */
  cancel({ undo }) {
    if (undo) this.#undo = "requested";
    else this.status = "cancelled";
  }

  /** Runs the program until it has ended, or nothing more can happen. */
  async run() {
    this.#start(this.#input).then(
      (result) => Object.assign(this, this.#undo === "thrown" ? { status: "cancelled" } : { status: "completed", result }),
      (error) => (this.status = isCancellation(error) ? "cancelled" : "failed"),
    );
    for (;;) {
      await this.#timeline.runCallbacks();
      if (this.status !== "running") return;
      if (this.#isStopping() && this.#attempts === 0) {
        this.#undo = "thrown";
        for (const { name, reject } of this.#open) reject(Object.assign(new Error(), { step: name, reason: "run_cancelled" }));
        continue;
      }
      if (!this.#timeline.runTimer()) return;
    }
  }

  #isStopping() {
    return this.#undo === "requested" && this.#compensations === 0;
  }

  /** @param {Input} input @returns {Promise<unknown>} */
  #start(input) {
    const timeline = this.#timeline;
    const flow = {
      step: (name, work, options) => this.#begin(name, (step) => timeline.after(0, () => this.#attempt(step, work, options, 1))),
      // The first argument of a sleep without a name is its duration.
      sleep: (name, date = new Date(timeline.now + name * 1000)) => this.#begin(name, ({ resolve }) => timeline.at(date.getTime(), () => resolve(null))),
      waitFor: (name, { timeout }) => this.#begin(name, (wait) => this.#wait(wait, timeout)),
      child: (_name, _workflow, own) => this.#start(own),
      restart: async (next) => (await this.#start(next)).value,
    };
    return runProgram(input, {
      ...timeline.platform(flow),
      abandonWaits: () => this.#open.forEach((pending) => delete pending.signals),
      compensate: (work) => {
        this.#compensations++;
        return work().finally(() => this.#compensations--);
      },
    });
  }

  /** @param {string} name @param {(pending: Pending) => void} begin */
  #begin(name, begin) {
    return new Promise((resolve, reject) => {
      /** @type {Pending} */
      const pending = {
        name,
        resolve: (value) => this.#open.delete(pending) && resolve(value),
        reject: (error) => this.#open.delete(pending) && reject(error),
      };
      this.#open.add(pending);
      begin(pending);
    });
  }

  /** @param {Pending} wait @param {number | undefined} seconds */
  #wait(wait, seconds) {
    wait.signals = [wait.name].flat();
    const early = this.#signals.findIndex(({ name }) => wait.signals.includes(name));
    if (early >= 0) return wait.resolve(resultOfWait(wait.name, this.#signals.splice(early, 1)[0]));
    if (seconds !== undefined) this.#timeline.after(seconds, () => wait.resolve(null));
  }

  /** @param {Pending} step @param {Function} work @param {{ retries: number, backoff: number }} options @param {number} attempt */
  async #attempt(step, work, options, attempt) {
    if (!this.#open.has(step) || this.#isStopping()) return;
    this.#attempts++;
    try {
      step.resolve(await work({ attempt }));
    } catch (error) {
      if (attempt <= options.retries) this.#timeline.after(options.backoff, () => this.#attempt(step, work, options, attempt + 1));
      else if (!this.#isStopping()) step.reject(Object.assign(error, { step: step.name, reason: "step_failed" }));
    } finally {
      this.#attempts--;
    }
  }
}
