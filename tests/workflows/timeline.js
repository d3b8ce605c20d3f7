// The time in which a program runs outside the engine.

/** No program has a longer chain of promise callbacks. */
const TICKS = 40;

export class Timeline {
  /** @type {(import("./context.js").Effect & { time: number })[]} */
  effects = [];
  /** @type {{ time: number, act: () => unknown }[]} */
  #timers = [];

  /** @param {number} start */
  constructor(start) {
    this.now = start;
  }

  /** @param {number} time @param {() => unknown} act */
  at(time, act) {
    this.#timers.push({ time, act });
  }

  /** @param {number} seconds @param {() => unknown} act */
  after(seconds, act) {
    this.at(this.now + seconds * 1000, act);
  }

  async runCallbacks() {
    for (let tick = 0; tick < TICKS; tick++) await undefined;
  }

  /** Runs the earliest timer, and returns whether there was one. */
  runTimer() {
    const timer = this.#timers.sort((a, b) => a.time - b.time).shift();
    if (!timer) return false;
    this.now = Math.max(this.now, timer.time);
    timer.act();
    return true;
  }

  /** @param {object} flow @returns {import("./context.js").Platform} */
  platform(flow) {
    return {
      flow,
      code: "plain",
      now: () => this.now,
      send: (effect) => this.effects.push({ ...effect, time: this.now }),
      delay: (ms) => new Promise((resolve) => this.at(this.now + ms, resolve)),
    };
  }
}
