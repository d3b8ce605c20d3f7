// What a program is written with. The same code runs in a workflow and in the oracle.

import { programs } from "./programs.js";

/**
 * @typedef {object} Input
 * @property {string} id
 * @property {string} program
 * @property {Record<string, number>} at The time of each instant.
 * @property {boolean} marksCleanup Whether compensations have `cancellable: false`.
 * @property {boolean} [isChild]
 * @property {unknown} [carried]
 */
/** @typedef {{ name: string, value: unknown, reading: [number, number] }} Effect */
/**
 * @typedef {object} Platform
 * @property {any} flow
 * @property {string} code The version of the code.
 * @property {() => number} now
 * @property {(effect: Effect) => unknown} send
 * @property {(signal: string) => void} [abandon] Tells the oracle that the open waits for a signal have lost a race for good.
 * @property {(ms: number) => Promise<void>} delay A timer inside a step.
 */

/** The engine takes checkpoints of a run that has this many rows. */
const CHECKPOINT_ROWS = 8;

export class Context {
  /** The time and the random number that the program saw before each step. @type {Record<string, [number, number]>} */
  readings = {};
  /** The options of every step, sleep, wait and child. @type {{ cancellable?: boolean }} */
  marks = {};

  /** @param {Input} input @param {Platform} platform */
  constructor(input, platform) {
    this.input = input;
    this.platform = platform;
    this.flow = platform.flow;
  }

  /** Runs work that no cancellation should stop. @param {(cleanup: Context) => Promise<unknown>} work */
  compensate(work) {
    const cleanup = new Context(this.input, this.platform);
    cleanup.readings = this.readings;
    if (this.input.marksCleanup) cleanup.marks = { cancellable: false };
    return work(cleanup);
  }

  /** @param {string} instant */
  secondsUntil(instant) {
    return Math.max(this.input.at[instant] - this.platform.now(), 0) / 1000;
  }

  /** @param {string} instant @returns {Promise<string>} */
  sleep(instant) {
    const options = this.marks.cancellable === false ? [this.marks] : [];
    return this.flow.sleep(instant, new Date(this.input.at[instant]), ...options).then(() => instant);
  }

  /** @param {string | string[]} signal @param {string} [instant] When it times out. @returns {Promise<unknown>} */
  wait(signal, instant) {
    return this.flow.waitFor(signal, instant ? { timeout: this.secondsUntil(instant), ...this.marks } : this.marks);
  }

  /** Declares that the program will not await its open waits for this signal again. @param {string} signal */
  abandon(signal) {
    this.platform.abandon?.(signal);
  }

  /**
   * Makes a step, each attempt of which tells the test the value and what the program saw before it.
   * @param {string} name @param {unknown} given The value, or a function with which the body of the step reads it.
   * @param {{ retriedAt?: string, lastsUntil?: string, fails?: boolean, once?: boolean, cancellable?: boolean }} options
   */
  async step(name, given = null, { retriedAt, lastsUntil, fails, ...options } = {}) {
    const { code, now, send, delay } = this.platform;
    if (code === "moreSteps") await this.flow.step(`before ${name}`, () => null);
    const reading = (this.readings[name] = [now(), Math.random()]);
    /** @param {{ attempt: number }} attempt */
    const work = async ({ attempt }) => {
      const value = typeof given === "function" ? given() : given;
      await send({ name: `${name} #${attempt}`, value, reading });
      if (lastsUntil) await delay(this.secondsUntil(lastsUntil) * 1000);
      if (fails || (retriedAt && attempt === 1)) throw Object.assign(new Error("declined"), { detail: name });
      return value;
    };
    const retries = retriedAt ? { retries: 1, backoff: this.secondsUntil(retriedAt) } : { retries: 0 };
    return this.flow.step(name, work, { ...retries, ...options, ...this.marks, timeout: lastsUntil && "15m" });
  }

  /** Runs the program's `child` as a child run. */
  async child() {
    return (await this.flow.child("child", "model", { ...this.input, isChild: true }, this.marks)).value;
  }

  /** Fails the run at the instant `failure`, until it is retried. */
  async failOnce() {
    await this.sleep("failure");
    /** @param {{ attempt: number }} attempt */
    const work = ({ attempt }) => attempt > 1 || Promise.reject(new Error("the outage"));
    await this.flow.step("outage", work, { retries: 0 });
  }
}

/** @param {Input} input @param {Platform} platform */
export async function runProgram(input, platform) {
  const context = new Context(input, platform);
  const { run, child } = programs[input.program];
  if (platform.code === "long") await Promise.all(Array.from({ length: CHECKPOINT_ROWS }, () => platform.flow.sleep(0)));
  const [value = null] = await Promise.all([(input.isChild ? child : run)(context), platform.code === "failing" && context.failOnce()]);
  return { value, readings: context.readings };
}
