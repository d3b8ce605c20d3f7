// Passes a call of a package's endpoint to the export of the same name. The `package` service validates both sides.

import { Refusal, refusalExtras } from "./actor.js";
import { asUser } from "./as-user.js";
import { encode, wellFormed } from "./encoding.js";
import { Response, newResponse } from "./fetch.js";
import { host } from "./host.js";
import { sendItems } from "./items.js";
import { innerRefusals, jsonOf, reachedLimits } from "./network.js";

export const ENDPOINTS_ENTRYPOINT = "commons:endpoints";
const DETAIL_CHARS_MAX = 1000;
const DATA_BYTES_MAX = 4096;

/** Fails a deploy unless every endpoint has a handler. @param {any} exports @param {string} names */
export function checkEndpoints(exports, names = "") {
  const missing = names.split(",").filter((name) => name && typeof exports?.[name] !== "function");
  if (missing.length) host("invalid", "", `main must export a function for each endpoint, but lacks ${missing.join(", ")}`);
  return newResponse(null, {});
}

/** Responds with the handler's reply, or with the status 400 and its refusal. @param {any} exports @param {string} body */
export async function answerEndpoint(exports, body) {
  if (body[0] !== "[") throw new TypeError("this function serves a package: call its endpoints instead");
  // `caller` is `false` for a visitor, and `null` for an ordinary token.
  const [name, request, caller, isStream] = JSON.parse(body);
  const user = caller || null;
  if (typeof exports?.[name] !== "function") throw new TypeError(`main does not export ${name}`);
  try {
    if (!isStream) return newResponse(print(name, "return", (await exports[name](request, { user, asUser })) ?? {}), {});
    await sendItems(name, (signal) => exports[name](request, { user, asUser, signal }), (item) => print(name, "yield", item ?? null));
    return newResponse("{}", {});
  } catch (/** @type {any} */ error) {
    if (error instanceof Refusal) return refuse(error.reason, error.message, refusalExtras.get(error));
    // Its text was not written for end users, and may quote what the code has sent.
    if (!innerRefusals.has(error)) throw error;
    const retryAfterMs = error.reason === "limit_reached" ? error.retry_after_ms : undefined;
    return refuse(error.reason, caller === null ? error.detail : error.reason, { retryAfterMs }, reachedLimits.has(error));
  }
}

/** Returns the JSON of a reply or an item. @param {string} name @param {"return" | "yield"} verb @param {any} value */
function print(name, verb, value) {
  // JSON would turn these into an empty object.
  if (value instanceof Response || value instanceof Error || value instanceof Map || value instanceof Set) {
    throw new TypeError(`${name} must ${verb} a plain object, but ${verb}ed a ${value.constructor.name}`);
  }
  if (value?.[Symbol.asyncIterator]) {
    throw new TypeError(`${name} ${verb}ed a stream, which needs ${verb === "yield" ? "yield*" : "stream = true"}`);
  }
  return jsonOf(value);
}

/**
 * A bad option does not fail the call, because the refusal matters more than its options.
 * @param {string} reason @param {string} detail @param {{ retryAfterMs?: number, data?: object }} [extras]
 * @param {boolean} [isLimit] Whether the status is 429, whatever the endpoint declares.
 */
function refuse(reason, detail, { retryAfterMs, data } = {}, isLimit = false) {
  /** @param {string} why */
  const leaveOut = (why) => void host("log", '"warn"', `an option of the refusal ${reason} is left out: ${why}`);
  if (retryAfterMs !== undefined && !Number.isFinite(retryAfterMs)) retryAfterMs = leaveOut("retryAfterMs must be a number");
  if (data !== undefined && !isSmallObject(data)) data = leaveOut(`data must be a JSON object of at most ${DATA_BYTES_MAX} bytes`);
  return newResponse(jsonOf([reason, wellFormed(detail.slice(0, DETAIL_CHARS_MAX)), { retryAfterMs, data, isLimit }]), { status: 400 });
}

/** @param {unknown} value */
function isSmallObject(value) {
  try {
    const json = jsonOf(value);
    // JSON escapes a lone surrogate, which the node could not read.
    return json[0] === "{" && encode(json).byteLength <= DATA_BYTES_MAX && !/\\ud[89a-f]/.test(json.replaceAll("\\\\", ""));
  } catch {
    return false;
  }
}
