// Tells the `function` service what kind of exception has ended the handling of an event, so that a trigger retries it
// as a step would. The host gets only the text of an exception, so one that has a status becomes a response.

import { rules } from "./edition.js";
import { failureOf } from "./failures.js";
import { Response } from "./fetch.js";

/**
 * @param {unknown} error @param {boolean} hasSucceeded Whether the handler has done its work, which a retry would repeat.
 * @param {() => [string, string][]} headers The headers of the request.
 * @returns {Response | undefined} The response that stands for the exception, if one is needed.
 */
export function rejectionOfEvent(error, hasSucceeded, headers) {
  const isEvent = () => headers()?.some(([name, value]) => name === "commons-trigger" && value === "event");
  if (!rules().outlastsOutages || !isEvent()) return undefined;
  const { message, code, is_final } = failureOf(error, hasSucceeded).failure;
  const status = code >= 400 ? code : 500;
  if (!is_final && status >= 500) return undefined;
  return new Response(message, { status, headers: is_final ? { "commons-final": "true" } : {} });
}
