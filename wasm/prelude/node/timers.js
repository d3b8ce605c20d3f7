// `node:timers`. The globals are looked up at each call, because a workflow replaces them outside its steps.

export { clearImmediate, setImmediate } from "../immediate.js";
export const { clearInterval, clearTimeout } = globalThis;

/** @type {(callback: Function, ms?: number, ...args: unknown[]) => number} */
export const setTimeout = (...args) => globalThis.setTimeout(...args);
/** @type {(callback: Function, ms?: number, ...args: unknown[]) => number} */
export const setInterval = (...args) => globalThis.setInterval(...args);
