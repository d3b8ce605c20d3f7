// Passes a call of a package's endpoint to the export of the same name. The `package` service validates both sides.

import { Refusal } from "./actor.js";
import { wellFormed } from "./encoding.js";
import { Response, newResponse } from "./fetch.js";
import { host } from "./host.js";
import { jsonOf } from "./network.js";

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
  const [name, request, user] = JSON.parse(body);
  if (typeof exports?.[name] !== "function") throw new TypeError(`main does not export ${name}`);
  try {
    const reply = (await exports[name](request, { user })) ?? {};
    // JSON would turn these into an empty object.
    if (reply instanceof Response || reply instanceof Error || reply instanceof Map || reply instanceof Set) {
      throw new TypeError(`${name} must return a plain object, but returned a ${reply.constructor.name}`);
    }
    return newResponse(jsonOf(reply), {});
  } catch (error) {
    if (!(error instanceof Refusal)) throw error;
    const detail = wellFormed(error.message.slice(0, DETAIL_CHARS_MAX));
    return newResponse(JSON.stringify([error.reason, detail]), { status: 400 });
  }
}
