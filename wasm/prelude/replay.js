// What a workflow's function sees outside its steps. It is run many times and must do the same each time, so its clock
// and `Math.random` repeat, and whatever cannot repeat is refused.

import { host, replaceHost } from "./host.js";

/**
 * Returns a generator of numbers from 0 to below 1 (sfc32).
 * @param {string} seed At least 32 hexadecimal digits.
 */
function seeded(seed) {
  let [a, b, c, d] = [0, 8, 16, 24].map((at) => parseInt(seed.slice(at, at + 8), 16) | 0);
  return () => {
    const next = (a + b + d) | 0;
    [a, b, c, d] = [b ^ (b >>> 9), (c + (c << 3)) | 0, (((c << 21) | (c >>> 11)) + next) | 0, (d + 1) | 0];
    return (next >>> 0) / 2 ** 32;
  };
}

/**
 * Confines the script until `release` is called. The caller sets the time, and whether log lines are dropped.
 * @param {string} seed @param {(error: Error) => void} onMistake
 */
export function confine(seed, onMistake) {
  const real = { Date, setTimeout, setInterval };
  const [realHost, realNow, realRandom] = [host, Date.now, Math.random];
  const environment = {
    now: 0,
    isSilent: false,
    release() {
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
  [Date.now, Math.random] = [() => environment.now, seeded(seed)];
  const fixed = new Proxy(Date, {
    construct: (target, args, subclass) => Reflect.construct(target, args.length ? args : [environment.now], subclass),
    apply: (target) => new target(environment.now).toString(),
  });
  Object.assign(globalThis, { Date: fixed, setTimeout: timer, setInterval: timer });
  return environment;
}
