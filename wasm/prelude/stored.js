// Turns the values of actors and workflows into JSON, and tells their author what will not come back as it was.

import { host } from "./host.js";

/** Begins a log line that is kept once for each version. It equals `logs::CHANGED_BY_STORING` in the guest crate. */
const NOTICE = "changed by storing: ";
const NOTICES_MAX = 20;
/** How many errors within errors are stored. */
const CAUSES_MAX = 4;
/** How many values of an instance field are compared. */
const COMPARED_MAX = 200;
/** A value that is nested more deeply may be circular. */
const PLAIN_DEPTH_MAX = 16;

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

/** @param {object} value @returns {string} The name of a built-in type, such as `Map`, or else `Object`. */
const kindOf = (value) => Object.prototype.toString.call(value).slice("[object ".length, -1);

/** @param {object} value @returns {object[]} The prototypes of the value's class and of its base classes. */
function prototypesOf(value) {
  const prototype = Object.getPrototypeOf(value);
  return prototype && prototype !== Object.prototype ? [prototype, ...prototypesOf(prototype)] : [];
}

/**
 * Returns whether a value is ordinary JSON, which needs none of the much slower checks of `serialise`.
 * @param {any} value @param {number} levels
 */
function isPlain(value, levels) {
  const type = typeof value;
  if (type === "number") return value - value === 0;
  if (type !== "object") return type === "string" || type === "boolean" || type === "undefined";
  if (value === null) return true;
  const isList = Array.isArray(value);
  if (levels === 0 || Object.getPrototypeOf(value) !== (isList ? Array.prototype : Object.prototype)) return false;
  if ("toJSON" in value || Symbol.toStringTag in value || (!isList && Symbol.iterator in value)) return false;
  const parts = isList ? value : Object.values(value);
  for (let at = 0; at < parts.length; at++) if (!isPlain(parts[at], levels - 1)) return false;
  return true;
}

/**
 * Serialises a value, and throws if JSON has no form for a part of it.
 * @param {unknown} value @param {string} what
 */
export const toJson = (value, what) => serialise(value, what, false, 0);

/**
 * Works like `toJson` for a value that the same code reads again, and also throws if a part would come back changed.
 * @param {unknown} value @param {string} what @param {string} [place] What the log calls the value.
 */
export const store = (value, what, place = what) => serialise(value, what, place, 0);

/**
 * @param {unknown} value @param {string} what @param {string | false} place @param {number} depth The errors around it.
 * @returns {string}
 */
function serialise(value, what, place, depth) {
  if (typeof value === "number" ? value - value === 0 : typeof value === "boolean") return "" + value;
  if (value === undefined || value === null) return "null";
  if (isPlain(value, PLAIN_DEPTH_MAX)) {
    const json = JSON.stringify(value) ?? "null";
    if (!json.includes("\\ud")) return json;
  }
  /** The field that holds each list. @type {Map<unknown, string>} */
  const lists = new Map();
  /** @this {any} @param {string} name @param {unknown} part */
  function check(name, part) {
    if (part instanceof Error) return fieldsOf(part, depth);
    let problem = "";
    if (typeof part === "number" && !Number.isFinite(part)) problem = String(part);
    else if (typeof part === "bigint") problem = "a BigInt";
    else if (part instanceof Promise) problem = "a promise that was not awaited";
    else if (isRecord(part) && kindOf(part) !== "Object") problem = `of the type ${kindOf(part)}`;
    if (problem) throw new TypeError(`${what} must be JSON, but ${name ? `its field ${name}` : "it"} is ${problem}`);
    if (!place) return part;
    if (Array.isArray(part)) lists.set(part, lists.get(this) ?? name);
    const change = changeOf(this[name], part);
    if (change) {
      const field = (lists.get(this) ?? name).slice(0, 64);
      const text = `${field && `the field ${field} of `}${place} holds ${change}`;
      // Text that was cut within a character is damaged already, and only some inputs would show that.
      if (typeof this[name] !== "string") throw new LossError(text);
      notice(text);
    }
    return part;
  }
  const json = JSON.stringify(value, check) ?? "null";
  // `stringify` escapes half of a character, which UTF-8 cannot hold, and no whole one.
  return json.includes("\\ud") ? json.replace(/\\\\|\\ud[89a-f]../g, (found) => (found.length > 2 ? "\ufffd" : found)) : json;
}

/**
 * Returns the name, the message, the cause and the other fields of an error, as far as they are JSON.
 * @param {Error} error @param {number} depth
 */
function fieldsOf(error, depth) {
  /** @type {Record<string, unknown>} */
  const fields = { name: String(error.name), message: String(error.message) };
  for (const name of depth < CAUSES_MAX ? new Set([...Object.keys(error), "cause", "errors"]) : []) {
    try {
      const field = Reflect.get(error, name);
      if (field !== undefined && name !== "stack") fields[name] = JSON.parse(serialise(field, name, false, depth + 1));
    } catch {
      // Libraries attach requests and sockets to their errors, which must not fail work that is done.
    }
  }
  return fields;
}

/**
 * Describes how a value comes back, unless it comes back the same.
 * @param {any} value @param {unknown} stored What its `toJSON` has made of it.
 */
function changeOf(value, stored) {
  if (typeof value === "string") return /\p{Surrogate}/u.test(value) && "half of a character, which comes back as U+FFFD";
  if (typeof value === "function" || typeof value === "symbol") return `a ${typeof value}, which is lost`;
  if (!isRecord(value) || Object.getPrototypeOf(value) === Object.prototype) return false;
  if (kindOf(value) === "Date") return "a Date, which comes back as a string. Store date.getTime()";
  if (value instanceof Uint8Array) return 'a Buffer, which comes back as a plain object. Store buffer.toString("base64")';
  const [prototypes, instance] = [prototypesOf(value), `an instance of ${value.constructor?.name || "a class"}`];
  if (typeof value.toJSON === "function") return `${instance}, which comes back as the ${typeof stored} that its toJSON returns`;
  const hidden = new Set(prototypes.flatMap((one) => codeOf(one.constructor).match(/#[\w$]+(?![\w$]|\s*\()/g) ?? []));
  if (hidden.size) return `${instance}, which comes back without its methods and its private fields ${[...hidden].join(", ")}`;
  return prototypes.some((one) => Reflect.ownKeys(one).length > 1) && `${instance}, which comes back without its methods`;
}

/** @type {Map<Function, string>} */
const sources = new Map();

/** @param {Function} Class @returns {string} Its source without comments and strings, if it may have private fields. */
function codeOf(Class) {
  const ignored = /\/\/.*|\/\*[^]*?\*\/|"(\\.|[^"\\\n])*"|'(\\.|[^'\\\n])*'|`(\\.|[^`\\])*`/g;
  if (!sources.has(Class)) sources.set(Class, String(Class).includes("#") ? String(Class).replace(ignored, "") : "");
  return sources.get(Class) ?? "";
}

/**
 * Returns the private fields that a class changes outside its constructor. Only its source can tell.
 * @param {Function} Class
 */
export function changedPrivateFields(Class) {
  let code = codeOf(Class);
  if (!code) return [];
  const head = /\bconstructor\s*\([^]*?\)\s*\{/.exec(code);
  if (head) {
    let end = head.index + head[0].length;
    for (let open = 1; open && end < code.length; end++) open += Number(code[end] === "{") - Number(code[end] === "}");
    code = code.slice(0, head.index) + code.slice(end);
  }
  const change =
    /(?:\+\+|--|delete )\s*this\.(#[\w$]+)|this\.(#[\w$]+)(?:\.[\w$]+|\[[^\]]*\])*\s*(?:\+\+|--|[-+*/%&|^?]{0,2}=(?!=)|\.(?:push|pop|shift|unshift|splice|add|set|delete|clear)\()/g;
  const names = [...code.matchAll(change)].map(([, before, after]) => before ?? after);
  // A private getter or setter may stand for a part of the state.
  return names.filter((name) => !code.includes(`${name}(`));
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
