// Passes a call of a package's endpoint to the export of the same name. The `package` service validates both sides.

import { Refusal, refusalExtras } from "./actor.js";
import { asUser } from "./as-user.js";
import { wellFormed } from "./encoding.js";
import { Response, newResponse } from "./fetch.js";
import { host } from "./host.js";
import { sendItems } from "./items.js";
import { jsonOf } from "./json.js";
import { CommonsError } from "./network.js";
import { checkedOptions } from "./refusal-options.js";

export const ENDPOINTS_ENTRYPOINT = "commons:endpoints";
const DETAIL_CHARS_MAX = 1000;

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
  const [name, request, caller, isStream, reasons] = JSON.parse(body);
  const user = caller || null;
  if (typeof exports?.[name] !== "function") throw new TypeError(`main does not export ${name}`);
  try {
    if (!isStream) return newResponse(print(name, "return", (await exports[name](request, { user, asUser })) ?? {}), {});
    await sendItems(name, (signal) => exports[name](request, { user, asUser, signal }), (item) => print(name, "yield", item ?? null));
    return newResponse("{}", {});
  } catch (/** @type {any} */ error) {
    if (error instanceof Refusal) return refuse(error.reason, error.message, refusalExtras.get(error));
    if (error instanceof CommonsError) return passOn(error, reasons, caller !== null);
    throw error;
  }
}

/**
 * Responds with the error of a call that the handler has not caught, if it is listed or temporary. Throws any other.
 * @param {any} error @param {string[]} reasons Those that the endpoint lists. @param {boolean} isForUser
 */
function passOn(error, reasons, isForUser) {
  const { code, reason, source, outcome, detail = error.message, retry_after_ms: retryAfterMs } = error;
  const isListed = reasons.includes(reason);
  const extras = { retryAfterMs, data: isListed ? error.data : undefined };
  // An actor may give its own refusal any status.
  const isOfActor = isListed && error.id === "actor.call" && source === "service" && outcome === "ran";
  const isTemporary = (code === 429 && !isOfActor) || code === 503 || (code === 504 && source === "cluster");
  // The host reports a migration itself, and hides the detail of the others from end users.
  if (isTemporary && reason !== "migrating") return refuse(reason, error.message, extras, { temporaryStatus: code, source });
  if (!(code >= 400 && code < 500) || outcome === "unknown") throw error;
  if (!isListed) throw Object.assign(error, { message: `${error.message} (the endpoint's errors do not list ${reason})` });
  // The detail was not written for end users, and may quote what the code has sent. The problem of a field never does.
  const fields = error.failed_at?.fields ?? [];
  const forUser = fields[0]?.field ? `${fields[0].field}: ${fields[0].problem}` : reason;
  return refuse(reason, isForUser ? forUser : detail, extras, { fields });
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
 * @param {string} reason @param {string} detail @param {{ retryAfterMs?: number, data?: object }} [extras]
 * @param {{ fields?: object[], temporaryStatus?: number, source?: string }} [passed] The parts of an error that is passed on.
 */
function refuse(reason, detail, extras, passed) {
  const options = { ...checkedOptions(reason, extras), ...passed };
  return newResponse(jsonOf([reason, wellFormed(detail.slice(0, DETAIL_CHARS_MAX)), options]), { status: 400 });
}
