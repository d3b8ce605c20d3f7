// Node's `setImmediate`, which is a timer of 0 ms and follows the same rules.

import { rules } from "./edition.js";

/** @type {(callback: Function, ...args: unknown[]) => number} */
export const setImmediate = (callback, ...args) => setTimeout(callback, 0, ...args);
/** @type {(id: number) => void} */
export const clearImmediate = (id) => clearTimeout(id);

/** @type {(value: unknown) => Promise<unknown>} */
const promised = (value) => new Promise((resolve) => setImmediate(resolve, value));
Reflect.set(setImmediate, Symbol.for("nodejs.util.promisify.custom"), promised);

// The edition is not known yet, and a script may assign its own functions.
for (const [name, own] of Object.entries({ setImmediate, clearImmediate })) {
  Object.defineProperty(globalThis, name, {
    get: () => (rules().hasImmediates ? own : undefined),
    set(value) {
      Object.defineProperty(globalThis, name, { value, writable: true, enumerable: true });
    },
    configurable: true,
  });
}
