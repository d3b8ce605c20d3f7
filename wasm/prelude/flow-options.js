// Checks the names, options, inputs and results that a workflow's code passes to `flow`.

import { encode } from "./encoding.js";
import { Response } from "./fetch.js";
import { store, toJson } from "./stored.js";

const TIMEOUT_SECONDS_MAX = 900;
const SIGNALS_MAX = 16;
/** The service checks sizes exactly. These keep the response below the engine's limit, so that it gets that far. */
const CHARS_MAX = { name: 128, result: 56 << 10, stepResult: 1 << 20 };
export const DAY = 86_400;
/** The units of a duration in seconds. @type {[RegExp, number][]} */
const UNITS = [
  [/^(ms|milliseconds?)$/, 0.001],
  [/^(s|secs?|seconds?)$/, 1],
  [/^(m|mins?|minutes?)$/, 60],
  [/^(h|hours?)$/, 3600],
  [/^(d|days?)$/, DAY],
  [/^(w|weeks?)$/, 7 * DAY],
];

/**
 * Refuses a misspelt option, because a step that was meant to run once would otherwise be repeated.
 * @param {any} options @param {string[]} names @param {string} what
 * @param {string[]} ignored The options that are accepted but not offered.
 */
export function known(options, names, what, ignored = []) {
  if (typeof options !== "object" || !options) throw new TypeError(`${what}: the options must be an object`);
  const unknown = Object.keys(options).find((name) => !names.includes(name) && !ignored.includes(name));
  if (unknown) throw new TypeError(`${what}: there is no option ${unknown}. Use ${names.join(", ")}`);
  return options;
}

/** @param {unknown} duration A number of seconds, or a text such as `1h30m`. @param {string} what */
export function secondsOf(duration, what) {
  let seconds = typeof duration === "number" ? duration : NaN;
  if (typeof duration === "string" && /^(\s*\d+(\.\d+)?\s*[a-z]+)+\s*$/.test(duration)) {
    const parts = [...duration.matchAll(/([\d.]+)\s*([a-z]+)/g)];
    /** @param {string} unit */
    const size = (unit) => UNITS.find(([pattern]) => pattern.test(unit))?.[1] ?? NaN;
    seconds = parts.reduce((sum, [, count, unit]) => sum + Number(count) * size(unit), 0);
  }
  if (Number.isNaN(seconds)) {
    throw new TypeError(`${what}: ${duration} is not a duration. Use seconds, or a text such as "500ms", "1h30m" or "3d"`);
  }
  if (seconds > 3650 * DAY) throw new RangeError(`${what}: a duration is at most 3650 days`);
  return Math.max(seconds, 0);
}

/** @param {unknown} timeout @param {string} what @returns {number | undefined} Whole seconds. */
export function timeoutOf(timeout, what) {
  if (timeout === undefined) return undefined;
  const seconds = secondsOf(timeout, `${what}: timeout`);
  if (seconds < 1 || seconds > TIMEOUT_SECONDS_MAX) throw new RangeError(`${what}: timeout is "1s" to "15m"`);
  return Math.ceil(seconds);
}

/** @param {unknown} name @param {string} what */
export function nameOf(name, what) {
  if (typeof name === "string" && name && name.length <= CHARS_MAX.name && !/\p{Surrogate}/u.test(name)) return name;
  throw new TypeError(`${what}: the name must be a string of 1 to ${CHARS_MAX.name} characters`);
}

/** Returns the signals of a wait, and the name of its row. @param {unknown} given A signal, or a list of them. */
export function signalsOf(given) {
  const signals = Array.from(Array.isArray(given) ? given : [given], (name) => nameOf(name, "flow.waitFor"));
  if (!signals.length || signals.length > SIGNALS_MAX) throw new RangeError(`flow.waitFor: a list has 1 to ${SIGNALS_MAX} signals`);
  const name = signals.join(" or ");
  const fits = signals.length === 1 || encode(name).byteLength <= CHARS_MAX.name;
  // The limit is in bytes, of which a character has up to four.
  return { signals, name: fits ? name : `${[...name].slice(0, CHARS_MAX.name / 4 - 1).join("")}…` };
}

/** @param {unknown} result @param {string} [step] The step that has returned it. @returns {string} JSON text. */
export function resultOf(result, step = undefined, mayBeLarge = false) {
  const value = result instanceof Response ? { ok: result.ok, status: result.status } : result;
  const json = step ? store(value, "the result", `the result of the step "${step}"`) : toJson(value, "the result");
  if (json.length <= CHARS_MAX.result || (mayBeLarge && encode(json).byteLength <= CHARS_MAX.stepResult)) return json;
  throw new RangeError(`the result is too large: it may have 56 KiB of JSON${step ? ", or 1 MiB with the step's option large" : ""}`);
}

/** Returns a copy of an input, which later code cannot change. @param {unknown} input @param {string} what */
export function inputOf(input, what) {
  const json = store(input, `the input of ${what}`);
  if (json.length > CHARS_MAX.result) throw new RangeError(`the input of ${what} is too large: it may have 56 KiB of JSON`);
  return JSON.parse(json);
}
