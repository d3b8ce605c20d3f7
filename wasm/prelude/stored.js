// Turns the values of actors and workflows into JSON, and tells their author what will not come back as it was.

import { isPlainJson, kindOf, notJson, toPlainJson } from "../../client/typescript/json.js";
import { host } from "./host.js";
import { WITH_BUFFERS } from "./json.js";

/** Begins a log line that is kept once for each version. It equals `logs::CHANGED_BY_STORING` in the guest crate. */
const NOTICE = "changed by storing: ";
const NOTICES_MAX = 20;
/** How many values of an instance field are compared. */
const COMPARED_MAX = 200;

/** @type {Set<string>} */
const noticed = new Set();

/** @param {string} text */
export function notice(text) {
  // Fields and steps that differ only in a number are the same place in the code.
  const place = text.replace(/\d/g, "");
  if (noticed.has(place) || noticed.size >= NOTICES_MAX) return;
  noticed.add(place);
  host("log", '"warn"', NOTICE + text.replace(/\p{Surrogate}/gu, "\ufffd"));
}

/** Something would not come back as the code has left it. */
export class LossError extends TypeError {}

/** @param {unknown} value @returns {value is Record<string, unknown>} */
export const isRecord = (value) => typeof value === "object" && value !== null && !Array.isArray(value);

/** @param {object} value @returns {object[]} The prototypes of the value's class and of its base classes. */
function prototypesOf(value) {
  const prototype = Object.getPrototypeOf(value);
  return prototype && prototype !== Object.prototype ? [prototype, ...prototypesOf(prototype)] : [];
}

/**
 * Serialises a value, and throws if JSON has no form for a part of it.
 * @param {unknown} value @param {string} what
 */
export const toJson = (value, what) => serialise(value, what, false);

/**
 * Works like `toJson` for a value that the same code reads again, and also throws if a part would come back changed.
 * @param {unknown} value @param {string} what @param {string} [place] What the log calls the value.
 */
export const store = (value, what, place = what) => serialise(value, what, place);

/**
 * @param {unknown} value @param {string} what @param {string | false} place
 * @returns {string}
 */
function serialise(value, what, place) {
  if (typeof value === "number" ? value - value === 0 : typeof value === "boolean") return "" + value;
  if (value === undefined || value === null) return "null";
  if (isPlainJson(value)) {
    const json = JSON.stringify(value) ?? "null";
    if (!json.includes("\\ud")) return json;
  }
  /** @param {unknown} part @param {(string | number)[]} path */
  function inspect(part, path) {
    if (typeof part === "bigint") throw notJson(what, path, "a BigInt");
    const change = place && changeOf(part);
    if (!change) return;
    const field = (path.filter((key) => typeof key === "string").pop() ?? "").slice(0, 64);
    const text = `${field && `the field ${field} of `}${place} holds ${change}`;
    // Text that was cut within a character is damaged already, and only some inputs would show that.
    if (typeof part !== "string") throw new LossError(text);
    notice(text);
  }
  const json = JSON.stringify(toPlainJson(value, what, { ...WITH_BUFFERS, inspect })) ?? "null";
  // `stringify` escapes half of a character, which UTF-8 cannot hold, and no whole one.
  return json.includes("\\ud") ? json.replace(/\\\\|\\ud[89a-f]../g, (found) => (found.length > 2 ? "\ufffd" : found)) : json;
}

/**
 * Describes how a value comes back, unless it comes back the same or the encoder refuses it.
 * @param {any} value
 */
function changeOf(value) {
  if (typeof value === "string") return /\p{Surrogate}/u.test(value) && "half of a character, which comes back as U+FFFD";
  if (typeof value === "function" || typeof value === "symbol") return `a ${typeof value}, which is lost`;
  if (!isRecord(value) || Object.getPrototypeOf(value) === Object.prototype) return false;
  if (typeof value.toJSON !== "function" && (value instanceof Error || kindOf(value) !== "Object")) return false;
  if (kindOf(value) === "Date") return "a Date, which comes back as a string. Store date.getTime()";
  if (value instanceof Uint8Array) return 'a Buffer, which comes back as a plain object. Store buffer.toString("base64")';
  const [prototypes, instance] = [prototypesOf(value), `an instance of ${value.constructor?.name || "a class"}`];
  if (typeof value.toJSON === "function") return `${instance}, which comes back as the ${typeof value.toJSON()} that its toJSON returns`;
  const hidden = new Set(prototypes.flatMap((one) => codeOf(one.constructor).match(/#[\w$]+(?![\w$]|\s*\()/g) ?? []));
  if (hidden.size) return `${instance}, which comes back without its methods and its private fields ${[...hidden].join(", ")}`;
  return prototypes.some((one) => Reflect.ownKeys(one).length > 1) && `${instance}, which comes back without its methods`;
}

/** @type {Map<Function, string>} */
const sources = new Map();

/** @param {Function} Class @returns {string} Its source without comments and strings, if it may have private fields. */
export function codeOf(Class) {
  const ignored = /\/\/.*|\/\*[^]*?\*\/|"(\\.|[^"\\\n])*"|'(\\.|[^'\\\n])*'|`(\\.|[^`\\])*`/g;
  if (!sources.has(Class)) sources.set(Class, String(Class).includes("#") ? String(Class).replace(ignored, "") : "");
  return sources.get(Class) ?? "";
}

/**
 * Returns a function that lists the fields of an actor, other than `state`, that have changed since this call.
 * @param {Record<string, unknown>} actor
 */
export function watchFields(actor) {
  const names = () => {
    const all = Object.keys(actor);
    return all.length === 1 && all[0] === "state" ? [] : all.filter((name) => name !== "state");
  };
  if (!names().length) return names;
  const before = new Map(names().map((name) => [name, partsOf(actor[name])]));
  /** @type {(old: unknown[] | undefined, now: unknown[]) => boolean} */
  const isSame = (old, now) => old?.length === now.length && now.every((part, at) => Object.is(part, old[at]));
  return () => names().filter((name) => !isSame(before.get(name), partsOf(actor[name])));
}

/** @param {unknown} value @returns {unknown[]} The value and the first values inside it. No getter is run. */
function partsOf(value) {
  const parts = [value];
  for (let at = 0; at < parts.length && parts.length < COMPARED_MAX; at++) {
    const part = parts[at];
    if (Array.isArray(part)) parts.push(part.length, ...part.slice(0, COMPARED_MAX));
    else if (part instanceof Map || part instanceof Set) parts.push(part.size, ...[...part.values()].slice(0, COMPARED_MAX));
    else if (isRecord(part) && kindOf(part) === "Object") {
      const names = Object.keys(part);
      parts.push(names.length, ...names.slice(0, COMPARED_MAX).map((name) => Object.getOwnPropertyDescriptor(part, name)?.value));
    }
  }
  return parts;
}
