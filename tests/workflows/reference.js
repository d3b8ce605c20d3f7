// Runs a program once, on ordinary promises and a list of timers. Nothing is stored or replayed.

import { runProgram } from "./context.js";

/** @typedef {import("./context.js").Input} Input */
/** @typedef {{ resolve: (value: unknown) => void, reject: (error: unknown) => void, name: string, signal?: string }} Pending */

/** No program has a longer chain of promise callbacks. */
const TICKS = 40;

/** @type {(error: any) => boolean} */
const isCancellation = (error) => Boolean(error) && (error.reason === "run_cancelled" || isCancellation(error.cause));

export class Reference {
  status = "running";
  /** @type {any} */
  result = null;
  /** @type {(import("./context.js").Effect & { time: number })[]} */
  effects = [];
  #now;
  /** @type {{ time: number, act: () => unknown }[]} */
  #timers = [];
  /** The steps, sleeps and waits that have not ended. @type {Set<Pending>} */
  #open = new Set();
  /** @type {{ name: string, value: unknown }[]} */
  #signals = [];
  /** @type {"none" | "requested" | "thrown"} */
  #undo = "none";
  #attempts = 0;
  #compensations = 0;

  /** @param {number} start */
  constructor(start) {
    this.#now = start;
  }

  /** @param {number} time @param {() => unknown} act */
  at(time, act) {
    this.#timers.push({ time, act });
  }

  /** @param {string} name @param {unknown} value */
  signal(name, value) {
    const wait = [...this.#open].find(({ signal }) => signal === name);
    if (wait) wait.resolve(value);
    else this.#signals.push({ name, value });
  }

  /** @param {{ undo: boolean }} options */
  cancel({ undo }) {
    if (undo) this.#undo = "requested";
    else this.status = "cancelled";
  }

  /** Runs the program until it has ended, or nothing more can happen. @param {Input} input */
  async run(input) {
    this.#start(input).then(
      (result) => Object.assign(this, this.#undo === "thrown" ? { status: "cancelled" } : { status: "completed", result }),
      (error) => (this.status = isCancellation(error) ? "cancelled" : "failed"),
    );
    for (;;) {
      for (let tick = 0; tick < TICKS; tick++) await undefined;
      if (this.status !== "running") return;
      if (this.#isStopping() && this.#attempts === 0) {
        this.#undo = "thrown";
        for (const { name, reject } of this.#open) reject(Object.assign(new Error(), { step: name, reason: "run_cancelled" }));
        continue;
      }
      const timer = this.#timers.sort((a, b) => a.time - b.time).shift();
      if (!timer) return;
      this.#now = Math.max(this.#now, timer.time);
      timer.act();
    }
  }

  #isStopping() {
    return this.#undo === "requested" && this.#compensations === 0;
  }

  /** @param {Input} input @returns {Promise<unknown>} */
  #start(input) {
    const flow = {
      step: (name, work, options) => this.#begin(name, (step) => this.at(this.#now, () => this.#attempt(step, work, options, 1))),
      // The first argument of a sleep without a name is its duration.
      sleep: (name, date = new Date(this.#now + name * 1000)) => this.#begin(name, ({ resolve }) => this.at(date.getTime(), () => resolve(null))),
      waitFor: (name, { timeout }) => this.#begin(name, (wait) => this.#wait(wait, timeout)),
      child: (_name, _workflow, own) => this.#start(own),
      restart: async (next) => (await this.#start(next)).value,
    };
    return runProgram(input, {
      flow,
      code: "plain",
      now: () => this.#now,
      send: (effect) => this.effects.push({ ...effect, time: this.#now }),
      delay: (ms) => new Promise((resolve) => this.at(this.#now + ms, resolve)),
      abandonWaits: () => this.#open.forEach((pending) => delete pending.signal),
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
    const early = this.#signals.findIndex(({ name }) => name === wait.name);
    if (early >= 0) return wait.resolve(this.#signals.splice(early, 1)[0].value);
    wait.signal = wait.name;
    if (seconds !== undefined) this.at(this.#now + seconds * 1000, () => wait.resolve(null));
  }

  /** @param {Pending} step @param {Function} work @param {{ retries: number, backoff: number }} options @param {number} attempt */
  async #attempt(step, work, options, attempt) {
    if (!this.#open.has(step) || this.#isStopping()) return;
    this.#attempts++;
    try {
      step.resolve(await work({ attempt }));
    } catch (error) {
      if (attempt <= options.retries) this.at(this.#now + options.backoff * 1000, () => this.#attempt(step, work, options, attempt + 1));
      else if (!this.#isStopping()) step.reject(Object.assign(error, { step: step.name, reason: "step_failed" }));
    } finally {
      this.#attempts--;
    }
  }
}
