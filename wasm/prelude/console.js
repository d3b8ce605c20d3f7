// `console`, which writes to the function's log.

import { wellFormed } from "./encoding.js";
import { elapsed, host } from "./host.js";

const DEPTH_MAX = 4;
const ITEMS_MAX = 100;
const FRAMES_MAX = 10;

/**
 * Returns an exception's message with the frames of the script, but not those of the prelude.
 * @param {unknown} error
 * @returns {string}
 */
export function describe(error) {
  if (!(error instanceof Error)) return typeof error === "string" ? error : inspect(error);
  const frames = String(error.stack ?? "").replace(`: ${error.message}`, "").split("\n").filter((line) => /\bfunction\.[jt]s:/.test(line));
  return [String(error), ...frames.slice(0, FRAMES_MAX)].join("\n");
}

/**
 * Formats a value on one line.
 * @param {any} value
 * @param {unknown[]} parents
 * @returns {string}
 */
function inspect(value, parents = []) {
  if (typeof value === "string") return JSON.stringify(value);
  if (typeof value === "bigint") return `${value}n`;
  if (typeof value === "function") return `[Function: ${value.name || "anonymous"}]`;
  if (typeof value !== "object" || value === null || value instanceof RegExp) return String(value);
  if (value instanceof Error) return describe(value);
  if (parents.includes(value)) return "[Circular]";
  if (parents.length > DEPTH_MAX) return "[Object]";
  /** @param {unknown} inner */
  const show = (inner) => inspect(inner, [...parents, value]);
  if (typeof value.toJSON === "function") return show(value.toJSON());
  const name = value.constructor?.name ?? "Object";
  const isList = Symbol.iterator in value;
  const all = isList ? Array.from(value) : fieldNames(value);
  const items = all.slice(0, ITEMS_MAX).map((item) => (isList ? show(item) : `${item}: ${show(value[item])}`));
  if (all.length > ITEMS_MAX) items.push(`... ${all.length - ITEMS_MAX} more`);
  const inside = items.length ? ` ${items.join(", ")} ` : "";
  return (["Object", "Array"].includes(name) ? "" : `${name} `) + (isList ? `[${inside}]` : `{${inside}}`);
}

/**
 * Returns the names of an object's own fields, or of the attributes of an object of the platform. Reading `body` would
 * make a stream.
 * @param {any} value
 */
function fieldNames(value) {
  const isMessage = value instanceof Request || value instanceof Response;
  const names = isMessage ? [] : Object.keys(value);
  if (names.length || !(Symbol.toStringTag in value)) return names;
  for (const name in value) if (name !== "body" && typeof value[name] !== "function") names.push(name);
  return names;
}

/** @param {unknown[]} args */
function format([first, ...rest]) {
  if (typeof first === "string" && rest.length) {
    first = first.replace(/%[sdifoOjc%]/g, (mark) => {
      if (mark === "%%") return "%";
      if (!rest.length) return mark;
      const value = rest.shift();
      if (mark === "%c") return "";
      if (mark === "%i") return String(Math.trunc(Number(value)));
      return "df".includes(mark[1]) ? String(Number(value)) : describe(value);
    });
  }
  return [first, ...rest].map(describe).join(" ");
}

let indent = "";
/** @type {Map<string, number>} */
const counts = new Map();
/** @type {Map<string, number>} */
const starts = new Map();

/** @type {(level: string) => (...args: unknown[]) => void} */
const writer = (level) => (...args) => host("log", `"${level}"`, args.length ? indent + wellFormed(format(args)) : "");
const [debug, info, warn, error] = ["debug", "info", "warn", "error"].map(writer);

/** @param {unknown[]} args */
function group(...args) {
  if (args.length) info(...args);
  indent += "  ";
}

/** @param {unknown} label @param {unknown[]} args */
function timeLog(label = "default", ...args) {
  const start = starts.get(`${label}`);
  if (start === undefined) warn(`there is no timer ${label}`);
  else info("%s: %sms", `${label}`, (elapsed() - start).toFixed(3), ...args);
}

export const console = {
  log: info,
  dir: (/** @type {unknown} */ value) => info(value),
  dirxml: info,
  table: info,
  trace: debug,
  debug,
  info,
  warn,
  error,
  /** @type {(holds: unknown, ...args: unknown[]) => void} */
  assert: (holds, ...args) => (holds ? undefined : error("Assertion failed:", ...args)),
  clear() {},
  count(label = "default") {
    counts.set(`${label}`, (counts.get(`${label}`) ?? 0) + 1);
    info(`${label}: ${counts.get(`${label}`)}`);
  },
  countReset: (label = "default") => void counts.delete(`${label}`),
  group,
  groupCollapsed: group,
  groupEnd: () => void (indent = indent.slice(2)),
  time: (label = "default") => void (starts.has(`${label}`) || starts.set(`${label}`, elapsed())),
  timeLog,
  timeEnd(label = "default") {
    timeLog(label);
    starts.delete(`${label}`);
  },
  timeStamp() {},
};
