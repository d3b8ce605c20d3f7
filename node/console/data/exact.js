// JSON whose numbers keep their digits. A JavaScript number would change 9007199254740993, and turn 1.0 into 1.

import { send } from "../lib/api.js";

/** @import { Row } from "./grid.js" */

/** @type {((text: string) => object) | undefined} Older browsers lack it. */
const rawJSON = /** @type {any} */ (JSON).rawJSON;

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
  JSON.stringify(value, (_, part) => {
    if (Number.isInteger(part) && !Number.isSafeInteger(part) && !rawJSON) {
      throw new Error("This browser would round a large integer. Use a newer browser to save it.");
    }
    return part;
  });
  return value;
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
