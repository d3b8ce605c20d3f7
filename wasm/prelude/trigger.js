// Passes the change of a record, or a scheduled time, to a declared trigger.
//
// It also tells the `function` service what kind of exception has ended the handling of an event, so that a trigger retries it
// as a step would. The host gets only the text of an exception, so one that has a status becomes a response.

import { asUser } from "./as-user.js";
import { failureOf } from "./failures.js";
import { Response, newResponse } from "./fetch.js";

/** @param {() => [string, string][]} headers @param {string} kind */
const isTrigger = (headers, kind) => headers()?.some(([name, value]) => name === "commons-trigger" && value === kind);
/** @param {() => [string, string][]} headers */
const isEvent = (headers) => isTrigger(headers, "event");

/** The call of an endpoint is a list instead. @param {string} body @param {() => [string, string][]} headers */
export const isChange = (body, headers) => body[0] === "{" && isEvent(headers);
/** @param {string} body @param {() => [string, string][]} headers */
export const isScheduled = (body, headers) => body[0] === "{" && isTrigger(headers, "schedule");

/** @param {any} exports @param {string} body @param {Record<string, string>} env */
export async function answerChange(exports, body, { COMMONS_ENDPOINTS: name, COMMONS_TRIGGER_OPS: ops }) {
  if (!ops) throw new TypeError("this function serves endpoints, so it cannot have a topic");
  const change = JSON.parse(body);
  return ops.split(",").includes(change.op) ? runTrigger(exports, name, change) : newResponse(null, {});
}

/** @param {any} exports @param {string} name @param {object} input */
export async function runTrigger(exports, name, input) {
  const result = await exports[name](input, { user: null, asUser });
  // These would count as a success, although the work has failed or has not begun.
  if (result instanceof Error || (result instanceof Response && !result.ok) || /Generator/.test(result?.[Symbol.toStringTag])) {
    throw new TypeError(`the trigger ${name} must do its work or throw, but returned an error, a failed response or a generator`);
  }
  return newResponse(null, {});
}

/**
 * @param {unknown} error @param {boolean} hasSucceeded Whether the handler has done its work, which a retry would repeat.
 * @param {() => [string, string][]} headers The headers of the request.
 * @returns {Response | undefined} The response that stands for the exception, if one is needed.
 */
export function rejectionOfEvent(error, hasSucceeded, headers) {
  if (!isEvent(headers)) return undefined;
  const { message, code, is_final } = failureOf(error, hasSucceeded).failure;
  const status = code >= 400 ? code : 500;
  if (!is_final && status >= 500) return undefined;
  return new Response(message, { status, headers: is_final ? { "commons-final": "true" } : {} });
}
