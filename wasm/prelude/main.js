// Defines the globals, and passes an invocation to the script's handler.
//
// The host calls `start` once. It then runs all promise callbacks and calls `step`, until `step` has responded. An
// invocation ends when it has a response, the handler's promise has settled and no host call is in flight. Timers that
// are still set are dropped.

import { runTransaction } from "../../client/typescript/transaction.js";
import { ACTOR_ENTRYPOINT, answerActorRequest } from "./actor.js";
import { console, describe } from "./console.js";
import { decode, wellFormed } from "./encoding.js";
import { ServerResponse, makeRequest } from "./express.js";
import { Response, contentOf, fetch, headersOf, receivedRequest } from "./fetch.js";
import { rejectionIsHandled } from "./globals.js";
import { advance, clearTimeout, hasCalls, hasTimers, host, request, setInterval, setTimeout } from "./host.js";

export { describe };

/** @typedef {import("./express.js").Head} Head */
/** @typedef {{ request: Head | null, entrypoint: string, env: Record<string, string> }} Invocation */

/** @type {Invocation | undefined} */
let loaded;
/** @type {() => Invocation} */
const invocation = () => (loaded ??= JSON.parse(host("invocation")));

/** @type {Response | undefined} */
let response;
/** How many promises the invocation still waits for. */
let pending = 0;
/** @type {Map<unknown, unknown>} */
const unhandled = new Map();

/** The error of `commons.call`, with the fields of the API's errors. */
class CommonsError extends Error {
  name = "CommonsError";
}

const commons = {
  /** @param {string} service @param {string} endpoint @param {unknown} body @param {{ key?: string }} options */
  async call(service, endpoint, body = {}, options = {}) {
    // The error is made here, where the stack still has the script's frames.
    const error = new CommonsError();
    const json = JSON.stringify(body, (_, value) => (typeof value === "bigint" ? String(value) : value));
    const reply = await request("call", [service, endpoint, options.key ?? ""].map(wellFormed), json);
    if (!reply.error) return JSON.parse(decode(reply.body));
    throw Object.assign(error, reply.error, { message: `${service}.${endpoint}: ${reply.error.detail}` });
  },
  /** @param {string} database @param {(tx: object) => unknown} callback @returns {Promise<unknown>} */
  transaction: (database, callback) => runTransaction((name, body) => commons.call("db", name, body), database, callback),
};

const process = {
  get env() {
    return invocation().env;
  },
};

Object.assign(globalThis, { commons, CommonsError, process, fetch });
Object.assign(globalThis, { setTimeout, setInterval, clearTimeout, clearInterval: clearTimeout });

/** @param {unknown} error */
const fail = (error) => host("threw", "", wellFormed(describe(error)));

/**
 * Keeps the invocation open until a promise has settled.
 * @param {unknown} promise @param {(error: unknown) => void} onError
 */
function waitUntil(promise, onError) {
  pending++;
  Promise.resolve(promise).catch(onError).finally(() => pending--);
}

/** @param {string} name */
function require(name) {
  const why = "a function is one file without Node's modules, so bundle its dependencies";
  throw new Error(`cannot require "${name}": ${why}`);
}

/**
 * Returns the object with a `fetch` method, or the function, that handles requests.
 * @param {any} exports @param {string} entrypoint
 */
function findHandler(exports, entrypoint) {
  const names = Object.keys(exports ?? {}).filter((name) => typeof exports[name] === "function");
  if (names.includes(entrypoint)) return entrypoint === "fetch" ? exports : exports[entrypoint];
  const main = exports?.default ?? exports;
  if (typeof main?.fetch === "function" || typeof main === "function") return main;
  if (names.length === 1) return exports[names[0]];
  const found = names.length ? `it exports ${names.join(", ")}` : "it exports no function";
  return host("invalid", "", `the script needs the export ${entrypoint} or a default export with fetch, but ${found}`);
}

/** @param {any} evaluated The function of a CommonJS script, or the promise of a module's exports. */
async function invoke(evaluated) {
  const module = { exports: {} };
  if (typeof evaluated === "function") evaluated.call(module.exports, module.exports, module, require);
  else module.exports = await evaluated;
  const { request: head, entrypoint, env } = invocation();
  if (entrypoint === ACTOR_ENTRYPOINT) {
    return void (response = new Response(await answerActorRequest(module.exports, decode(host("body")), env)));
  }
  const handler = findHandler(module.exports, entrypoint);
  if (!head) return void (response = new Response());
  /** @type {ArrayBuffer} */
  const body = host("body");
  if (typeof handler.fetch === "function") {
    const context = { waitUntil: (/** @type {unknown} */ promise) => waitUntil(promise, console.error) };
    const received = receivedRequest(head, body.byteLength ? body : null);
    response = await handler.fetch(received, env, context);
    if (!(response instanceof Response)) throw new TypeError("the fetch handler must return a Response");
    return;
  }
  const res = new ServerResponse((sent) => (response = sent));
  let req;
  try {
    req = makeRequest(head, body);
  } catch (error) {
    return void res.status(400).json({ error: `the body is not valid JSON: ${error}` });
  }
  const returned = await handler(req, res);
  if (res.headersSent || returned === res) return;
  if (returned instanceof Response) response = returned;
  // A handler that takes `res` may still use it in a callback, and may have returned the id of its timer.
  else if (handler.length < 2 || (returned !== undefined && !hasTimers() && !hasCalls())) res.send(returned);
}

/** @param {unknown} evaluated */
export function start(evaluated) {
  waitUntil(invoke(evaluated), fail);
}

/**
 * Records a rejected promise that has no handler, or forgets it if no reason is passed.
 * @param {unknown} promise @param {unknown[]} reason
 */
export function rejected(promise, ...reason) {
  if (reason.length) unhandled.set(promise, reason[0]);
  else unhandled.delete(promise);
}

export function step() {
  const isFinished = response && pending === 0 && !hasCalls();
  if (!isFinished && (hasCalls() || hasTimers())) return advance();
  if (!response) return fail(unhandled.size ? [...unhandled.values()][0] : "the handler ended without a response");
  for (const [promise, reason] of unhandled) {
    if (!rejectionIsHandled(promise, reason)) console.error("Unhandled rejection:", reason);
  }
  const content = contentOf(response);
  if (!(content instanceof ReadableStream)) return host("respond", JSON.stringify([response.status, headersOf(response)]), content);
  const streamed = response;
  response = undefined;
  waitUntil(streamed.arrayBuffer().then((bytes) => (response = new Response(bytes, streamed))), fail);
}
