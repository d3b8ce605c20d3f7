// Node's `setImmediate`, which is a timer of 0 ms and follows the same rules.

/** @type {(callback: Function, ...args: unknown[]) => number} */
export const setImmediate = (callback, ...args) => setTimeout(callback, 0, ...args);
/** @type {(id: number) => void} */
export const clearImmediate = (id) => clearTimeout(id);

/** @type {(value: unknown) => Promise<unknown>} */
const promised = (value) => new Promise((resolve) => setImmediate(resolve, value));
Reflect.set(setImmediate, Symbol.for("nodejs.util.promisify.custom"), promised);

/** Runs before a script that mentions them. */
export function defineImmediates() {
  Object.assign(globalThis, { setImmediate, clearImmediate });
}
