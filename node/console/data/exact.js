// JSON whose numbers keep their digits. A JavaScript number would change 9007199254740993, and turn 1.0 into 1.

import { send } from "../lib/api.js";

/** @import { Row } from "./grid.js" */

/** @type {((text: string) => object) | undefined} Older browsers lack it. */
const rawJSON = /** @type {any} */ (JSON).rawJSON;

const EXPECTED = {
  boolean: "true or false",
  integer: "a whole number",
  number: "a number such as 1.5",
  array: "a JSON array",
  object: "a JSON object",
  json: "JSON, with text in double quotes",
};

/** @param {string} text */
function parse(text) {
  /** @type {(key: string, value: unknown, context?: { source: string }) => unknown} */
  const keep = (_, value, context) =>
    (typeof value === "number" && rawJSON && context && String(value) !== context.source ? rawJSON(context.source) : value);
  return JSON.parse(text, keep);
}

/**
 * Like `call`, for replies that hold users' JSON.
 * @param {string} endpoint
 * @param {Row} body
 * @param {AbortSignal} [signal]
 */
export const callExact = async (endpoint, body, signal) => parse(await (await send(`/v1/${endpoint}`, { body, signal })).text());

/**
 * Parses a JSON object that the user has typed.
 * @param {string} label
 * @param {string} text
 * @returns {Row}
 */
export function parseObject(label, text) {
  let value;
  try {
    value = parse(text);
  } catch (error) {
    throw new Error(`${label} is not valid JSON: ${/** @type {Error} */ (error).message}`, { cause: error });
  }
  if (!text.trimStart().startsWith("{")) throw new Error(`${label} must be a JSON object.`);
  return checked(value);
}

/**
 * Refuses a value that this browser cannot send unchanged.
 * @param {any} value
 */
function checked(value) {
  JSON.stringify(value, (_, part) => {
    if (Number.isInteger(part) && !Number.isSafeInteger(part) && !rawJSON) {
      throw new Error("This browser would round a large integer. Use a newer browser to save it.");
    }
    return part;
  });
  return value;
}

/**
 * Returns the JSON type of a value. An integer is a `number`.
 * @param {unknown} value
 */
export function typeOf(value) {
  const plain = value && typeof value === "object" && !Object.getPrototypeOf(value) ? 0 : value;
  return plain === null ? "null" : Array.isArray(plain) ? "array" : typeof plain;
}

/**
 * Converts text to a value of a JSON Schema type, or with `json` to any value. The error names `label`.
 * @param {string} type
 * @param {string} label
 * @param {string} text
 */
export function parseAs(type, label, text) {
  if (type === "string") return text;
  let [source, value] = [text.trim(), undefined];
  if (type === "boolean") source = source.toLowerCase().replace(/^(1|yes|t)$/, "true").replace(/^(0|no|f)$/, "false");
  if (type === "number" || type === "integer") source = source.replace(/^\+/, "").replace(/^(-?)0+(?=\d)/, "$1").replace(/^(-?)\./, "$10.");
  try {
    value = parse(source);
  } catch {
    // The error below says what is expected.
  }
  if (value !== undefined && (type === "json" || typeOf(value) === type.replace("integer", "number"))) return checked(value);
  throw new Error(`${label} must be ${own(EXPECTED, type) ?? `of the type ${type}`}, but is ${JSON.stringify(text.slice(0, 40))}.`);
}

/**
 * @param {unknown} one
 * @param {unknown} other
 */
export const isSame = (one, other) => JSON.stringify(one) === JSON.stringify(other);

/**
 * Returns a field of a user's JSON, which may be named like a method of every object.
 * @param {Row} object
 * @param {string} name
 */
export const own = (object, name) => (Object.hasOwn(object, name) ? object[name] : undefined);

/**
 * Formats a 64-bit integer, which the API sends as a string.
 * @param {string} value
 */
export const integer = (value) => BigInt(value).toLocaleString("en");
