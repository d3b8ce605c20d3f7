// Loads Node's modules, which are in the folder `node`. They are not part of the prelude's snapshot, so they cost
// nothing until a script imports one.

import { host } from "./host.js";

/** @type {Map<string, unknown>} */
const loaded = new Map();

/** @type {(callback: Function, ...args: unknown[]) => void} */
const nextTick = (callback, ...args) => queueMicrotask(() => callback(...args));

/**
 * Returns the default export of a module that has just been evaluated, which has all its named exports.
 * @param {string} name @param {Record<string, any>} exports
 */
export function register(name, { default: main = {}, ...named }) {
  // Packages choose features by these. Other scripts do not get them, because a package could take the engine for Node.
  const process = Reflect.get(globalThis, "process");
  Object.assign(process, { nextTick: process.nextTick ?? nextTick, version: process.version ?? "v22.0.0" });
  loaded.set(name, Object.assign(main, named));
  return main;
}

/** @param {string} specifier */
export function require(specifier) {
  const name = specifier.startsWith("node:") ? specifier.slice(5) : specifier;
  const why = loaded.has(name) ? undefined : host("import", "", name);
  if (loaded.has(name)) return loaded.get(name);
  throw Object.assign(new Error(`cannot require "${specifier}": ${why ?? "it failed to load"}`), { code: "MODULE_NOT_FOUND" });
}

/**
 * The `require` of the bundles in `wasm/data`. The package `process` would use timers, which a call does not wait for.
 * @param {string} specifier
 */
export const requireInBundle = (specifier) => (specifier === "process/" ? { nextTick } : require(specifier));
