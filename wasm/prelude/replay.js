// What a workflow's function sees outside its steps. It is run many times and must do the same each time, so its clock
// and `Math.random` repeat, and whatever cannot repeat is refused.

import { host, replaceHost } from "./host.js";

/** A generator of numbers from 0 to below 1 (sfc32). */
class Random {
  /** How many numbers have been drawn. */
  draws = 0;
  #first;
  #state;
  /** Where the last seek ended. The next one usually goes to a later point. */
  #mark;

  /** @param {string} seed At least 32 hexadecimal digits. */
  constructor(seed) {
    this.#state = [0, 8, 16, 24].map((at) => parseInt(seed.slice(at, at + 8), 16) | 0);
    this.#first = this.#mark = { draws: 0, state: [...this.#state] };
  }

  next() {
    const state = this.#state;
    const next = (state[0] + state[1] + state[3]) | 0;
    state[0] = state[1] ^ (state[1] >>> 9);
    state[1] = (state[2] + (state[2] << 3)) | 0;
    state[2] = (((state[2] << 21) | (state[2] >>> 11)) + next) | 0;
    state[3] = (state[3] + 1) | 0;
    this.draws++;
    return (next >>> 0) / 2 ** 32;
  }

  /** Continues as if this many numbers had been drawn. @param {number} draws */
  seek(draws) {
    if (draws === this.draws) return;
    const from = draws < this.#mark.draws ? this.#first : this.#mark;
    [this.draws, this.#state] = [from.draws, [...from.state]];
    while (this.draws < draws) this.next();
    this.#mark = { draws, state: [...this.#state] };
  }
}

/**
 * Confines the script until `release` is called. The caller sets the time, and whether log lines are dropped.
 * @param {string} seed @param {(error: Error) => void} onMistake
 */
export function confine(seed, onMistake) {
  const real = { Date, setTimeout, setInterval };
  const [realHost, realNow, realRandom] = [host, Date.now, Math.random];
  // A step may call a function that the workflow took before, as in `const { now } = Date`.
  let isReleased = false;
  const environment = {
    now: 0,
    random: new Random(seed),
    isSilent: false,
    release() {
      isReleased = true;
      Object.assign(globalThis, real);
      [Date.now, Math.random] = [realNow, realRandom];
      replaceHost(realHost);
    },
  };
  /** @param {string} message @returns {never} */
  const refuse = (message) => {
    const error = new Error(message);
    onMistake(error);
    throw error;
  };
  replaceHost((operation, ...args) => {
    if (operation === "request") refuse("a workflow can use fetch and commons.call only inside a step: use flow.step");
    if (operation === "random") refuse("a workflow can use the randomness of crypto only inside a step: use flow.step");
    return operation === "log" && environment.isSilent ? undefined : realHost(operation, ...args);
  });
  const timer = () => refuse("a workflow can use timers only inside a step: use flow.sleep");
  const now = () => (isReleased ? realNow() : environment.now);
  const random = () => environment.random.next();
  [Date.now, Math.random] = [now, random];
  const fixed = new Proxy(Date, {
    construct: (target, args, subclass) => Reflect.construct(target, args.length ? args : [now()], subclass),
    apply: (target) => new target(now()).toString(),
  });
  Object.assign(globalThis, { Date: fixed, setTimeout: timer, setInterval: timer });
  return environment;
}
