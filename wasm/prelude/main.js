// Defines the globals, and passes an invocation to the script's handler.
//
// The host calls `load` for the top level, after which it may take a snapshot, and then `start`. It then runs all promise
// callbacks and calls `step`, until `step` has responded. An invocation ends when its response is complete, the promises
// of the handler and of `waitUntil` have settled, and no host call is in flight. Timers with work to do fail it. A
// visitor who leaves only aborts the request's signal and cancels the response's stream.

import "./builtins.js";
import "./warm-up.js";
import { ACTOR_ENTRYPOINT, answerActorRequest, prepareActors } from "./actor.js";
import { hasReads } from "./bodies.js";
import { newClient } from "./client.js";
import { console, describe } from "./console.js";
import { decode, wellFormed } from "./encoding.js";
import { ENDPOINTS_ENTRYPOINT, answerEndpoint, checkEndpoints } from "./endpoints.js";
import { ServerResponse, makeRequest } from "./express.js";
import { Response, abortRequest, prepareRequest } from "./fetch.js";
import { rejectionIsHandled } from "./globals.js";
import { advance, clearTimeout, hasCalls, hasRequests, hasScriptTimeouts, hasScriptTimers, hasTimers, host } from "./host.js";
import { endIdleWait, fireTimersWithoutCalls, reportTimers, scriptTimers, unhandled } from "./host.js";
import { CommonsError, call, fetch, freeStream, stream } from "./network.js";
import { require } from "./require.js";
import { TEST_ENTRYPOINT, TEST_HANGS, runTest } from "./test.js";
import { answerChange, isChange, isScheduled, rejectionOfEvent, runTrigger } from "./trigger.js";
import { Delivery, departure, requestBody } from "./visitor.js";
import { WORKFLOW_ENTRYPOINT, answerWorkflowRequest, resumeReplay } from "./workflow.js";

export { deliver, resume } from "./host.js";
export { describe };

/** @typedef {import("./express.js").Head} Head */
/** @typedef {import("./visitor.js").Visitor} Visitor */

/** The bits of the character with which the head of an invocation begins. `head_of` in the host sets them. */
const [HAS_REQUEST, HAS_VISITOR, HAS_MORE, IS_EARLY, HAS_ENV, IS_TESTED] = [1, 2, 4, 8, 16, 32];
/** A call of this name tells the host to empty the journal if the attempt fails. */
const RETRY_AFRESH = "commons:afresh";

// Making an object is slow in the engine, so those that every call needs are part of the snapshot.
/** @type {Head} */
const head = { method: "", url: "" };
const NO_BODY = new ArrayBuffer(0);
const context = { waitUntil };
const blankVisitor = { has_more: false, is_early: false };
const blankDelivery = new Delivery();

/** @type {Record<string, string> | undefined} */
let env;
/** @type {() => Record<string, string>} */
const environment = () => (env ??= JSON.parse(host("env")));
/** @type {() => [string, string][]} */
const requestHeaders = () => JSON.parse(host("headers"));
const receivedRequest = prepareRequest(requestHeaders);

/** @type {Promise<{ exports: any }>} */
let exported;
/** The value of `exported`, once it has one. @type {{ exports: any } | undefined} */
let loaded;
/** @type {Visitor | null} */
let visitor = null;
/** @type {import("./fetch.js").Request | undefined} */
let received;
/** @type {import("./fetch.js").Sent | undefined} */
let response;
/** @type {Delivery | undefined} */
let delivery;
/** A response that ends the invocation at once, as an exception does. @type {Response | undefined} */
let rejection;
/** Ends the invocation once the promise callbacks have run. @type {(() => void) | undefined} */
let lastStep;
let isHandling = true;
/** Whether the host must be asked, before the first wait, to report that the visitor has left. */
let needsWatch = false;
let reportsTimers = false;
/** Whether a function, an app or a package is answering a request. Actors and steps check their unfinished work themselves. */
let isCall = false;
/** Whether the script is a test file of `commons test`. */
let isTestFile = false;
/** How many promises of `waitUntil` have not settled. */
let extensions = 0;

const commons = newClient(call, stream);

const process = {
  get env() {
    return environment();
  },
};

Object.assign(globalThis, { commons, CommonsError, process, fetch });
Object.assign(globalThis, { ...scriptTimers, clearTimeout, clearInterval: clearTimeout });

/** @param {unknown} error */
function fail(error) {
  if (reportsTimers) reportTimers("the call", "it failed");
  if (extensions > 0) console.warn(`the call failed before ${extensions} of its waitUntil promises had settled, whose work is dropped`);
  host("threw", "", wellFormed(describe(error)));
}

/**
 * Fails the invocation now or, if a trigger must learn the kind of the error, in the next `step`.
 * @param {unknown} error @param {boolean} hasSucceeded Whether the handler has done its work.
 */
function reject(error, hasSucceeded) {
  rejection = visitor ? undefined : rejectionOfEvent(error, hasSucceeded, requestHeaders);
  if (!rejection) fail(error);
}

/**
 * Keeps the invocation open until a promise has settled.
 * @param {unknown} promise
 */
function waitUntil(promise) {
  extensions++;
  Promise.resolve(promise).catch(console.error).finally(() => extensions--);
}

/**
 * Returns the object with a `fetch` method, or the function, that handles requests.
 * @param {any} exports @param {string} entrypoint
 */
function findHandler(exports, entrypoint) {
  const isExported = typeof exports?.[entrypoint] === "function" && Object.keys(exports).includes(entrypoint);
  if (isExported) return entrypoint === "fetch" ? exports : exports[entrypoint];
  const main = exports?.default ?? exports;
  if (typeof main?.fetch === "function" || typeof main === "function") return main;
  const names = Object.keys(exports ?? {}).filter((name) => typeof exports[name] === "function");
  if (names.length === 1) return exports[names[0]];
  const found = names.length ? `it exports ${names.join(", ")}` : "it exports no function";
  return host("invalid", "", `the script needs the export ${entrypoint} or a default export with fetch, but ${found}`);
}

/** @param {any} evaluated The function of a CommonJS script, or the promise of a module's exports. @param {string} entrypoint */
export function load(evaluated, entrypoint) {
  exported = (async () => {
    const module = { exports: {} };
    if (typeof evaluated === "function") evaluated.call(module.exports, module.exports, module, require);
    else module.exports = await evaluated;
    if (entrypoint === ACTOR_ENTRYPOINT) prepareActors(module.exports);
    return (loaded = module);
  })();
}

/** @param {unknown} reason */
const abortUnlessDone = (reason) => received && !delivery?.isDone && abortRequest(received, reason);

/** @type {(text: string | null) => void} */
const answer = (text) => void (delivery = blankDelivery.ofText(wellFormed(text ?? "")));

/** Refuses the deploy of a workflow whose top level would give each replay other values. */
function checkTopLevel() {
  if (!host("is_unrepeatable")) return;
  throw new Error(
    "the script's top level uses the time, random values or a timer, so each replay would see other values. " +
      "Move that code into the workflow. If it is a library's, load that inside a step with import()",
  );
}

/**
 * Refuses a misspelt option. An export of this name that is no string, such as a function, is the script's own.
 * @param {{ retry?: unknown } | undefined} owner
 */
function checkRetry(owner) {
  if (typeof owner?.retry !== "string" || ["resume", "afresh"].includes(owner.retry)) return;
  throw new TypeError(`the export retry is "resume" or "afresh", not ${JSON.stringify(owner.retry)}`);
}

/** @param {string} entrypoint @param {number} flags @param {ArrayBuffer} body */
async function invoke(entrypoint, flags, body) {
  try {
    const module = loaded ?? (await exported);
    if (entrypoint === WORKFLOW_ENTRYPOINT && !body.byteLength) checkTopLevel();
    if (entrypoint === WORKFLOW_ENTRYPOINT) return answer(await answerWorkflowRequest(module.exports, decode(body)));
    if (entrypoint === ACTOR_ENTRYPOINT) return answer(await answerActorRequest(module.exports, decode(body), environment()));
    if (isTestFile) return answer(await runTest(module.exports, decode(body)));
    isCall = (flags & HAS_REQUEST) !== 0;
    if (entrypoint === ENDPOINTS_ENTRYPOINT) {
      if (!(flags & HAS_REQUEST)) checkRetry(module.exports);
      if (!(flags & HAS_REQUEST)) return void (response = checkEndpoints(module.exports, environment().COMMONS_ENDPOINTS));
      if (module.exports?.retry === "afresh") await call(RETRY_AFRESH, "");
      const text = decode(body);
      if (isChange(text, requestHeaders)) return void (response = await answerChange(module.exports, text, environment()));
      if (isScheduled(text, requestHeaders)) return void (response = await runTrigger(module.exports, environment().COMMONS_ENDPOINTS, JSON.parse(text)));
      return void (response = await answerEndpoint(module.exports, text));
    }
    const handler = findHandler(module.exports, entrypoint);
    if (!(flags & HAS_REQUEST)) {
      [module.exports, handler].forEach(checkRetry);
      return answer(null);
    }
    if (module.exports.retry === "afresh" || handler.retry === "afresh") await call(RETRY_AFRESH, "");
    if (typeof handler.fetch !== "function") return await invokePlain(handler, body);
    const content = visitor?.has_more ? requestBody(body, requestHeaders()) : body.byteLength ? body : null;
    received = receivedRequest(head, content);
    needsWatch = visitor !== null;
    const returned = await handler.fetch(received, environment(), context);
    if (!(returned instanceof Response)) throw new TypeError("the fetch handler must return a Response");
    response = returned;
  } catch (error) {
    // The callbacks that are already due may begin writes, so they run first.
    await undefined;
    reject(error, false);
  } finally {
    isHandling = false;
  }
}

/** Calls a handler that takes `req` and `res`. @param {Function} handler @param {ArrayBuffer} body */
async function invokePlain(handler, body) {
  if (visitor?.has_more) body = host("read_rest", "", body);
  const res = new ServerResponse((sent) => (response = sent));
  let req;
  try {
    req = makeRequest(head, requestHeaders(), body);
  } catch (error) {
    return void res.status(400).json({ error: `the body is not valid JSON: ${error}` });
  }
  const returned = await handler(req, res);
  if (res.headersSent || returned === res) return;
  if (returned instanceof Response) response = returned;
  // A handler that takes `res` may still use it in a callback, and may have returned the id of its timer.
  else if (handler.length < 2 || (returned !== undefined && !hasTimers() && !hasCalls())) res.send(returned);
}

/** @param {string} lines The flags, the method, the URL and the entrypoint. @param {ArrayBuffer} body */
export function start(lines, body = NO_BODY) {
  const flags = lines.charCodeAt(0);
  const methodEnd = lines.indexOf("\n", 1);
  const urlEnd = lines.indexOf("\n", methodEnd + 1);
  const entrypoint = lines.slice(urlEnd + 1);
  head.method = lines.slice(1, methodEnd);
  head.url = lines.slice(methodEnd + 1, urlEnd);
  if (flags & HAS_VISITOR) {
    visitor = blankVisitor;
    visitor.has_more = (flags & HAS_MORE) !== 0;
    visitor.is_early = (flags & IS_EARLY) !== 0;
  }
  if (!(flags & HAS_ENV)) env ??= {};
  reportsTimers = entrypoint !== TEST_ENTRYPOINT;
  isTestFile = (flags & IS_TESTED) !== 0 && entrypoint === TEST_ENTRYPOINT;
  invoke(entrypoint, flags, body);
}

/**
 * Records a rejected promise that has no handler, or forgets it if no reason is passed.
 * @param {unknown} promise @param {unknown[]} reason
 */
export function rejected(promise, ...reason) {
  if (reason.length) unhandled.set(promise, reason[0]);
  else unhandled.delete(promise);
}

/** @returns {void} */
export function step() {
  if (rejection) return new Delivery().begin(rejection, null, fail, abortUnlessDone).respond();
  if (lastStep) return lastStep();
  if (resumeReplay() || endIdleWait()) return;
  if (response && !delivery) {
    delivery = blankDelivery.begin(response, visitor, fail, abortUnlessDone);
    // The promise callbacks of a stream must run before the next wait.
    if (delivery.isStreamed) return;
  }
  // The code that fed a cancelled stream may be waiting for a timer, with more work to do afterwards.
  const isAwaited = isHandling || hasReads() || (delivery?.hasLeft ? hasScriptTimeouts() : !delivery?.isDone);
  if (delivery && !isAwaited && extensions === 0 && !hasCalls()) return finish(delivery);
  if (needsWatch) departure().then(abortUnlessDone);
  needsWatch = false;
  delivery?.sendEarly();
  freeStream();
  // A stream that never ends stays open until its visitor leaves.
  const isOpen = visitor && delivery?.isStreamed && !delivery.isDone && !delivery.hasLeft;
  if (hasRequests() || hasTimers() || isOpen) return advance();
  if (delivery?.isDone || delivery?.hasLeft) return finish(delivery);
  if (isTestFile && !unhandled.size) return finish(blankDelivery.ofText(TEST_HANGS));
  const why = delivery ? "the body of the response never ends" : "the handler ended without a response";
  fail(unhandled.size ? [...unhandled.values()][0] : why);
}

/** @param {unknown} reason @param {unknown} promise */
function reportRejection(reason, promise) {
  if (!rejectionIsHandled(promise, reason)) console.error("Unhandled rejection:", reason);
}

/**
 * Responds, unless work has failed unnoticed or would never be done. A timer without an effect, such as that of a timeout
 * which was not cleared, must not fail the call, because its caller would then repeat or undo work that has succeeded.
 * @param {Delivery} finished
 */
function finishWithoutLosses(finished) {
  const hasSucceeded = (response?.status ?? 200) < 400;
  const refuse = (/** @type {string} */ why) => {
    reject(new Error(why), hasSucceeded);
    if (rejection) step();
  };
  for (const [promise, reason] of unhandled) {
    if (!rejectionIsHandled(promise, reason)) return refuse(`a promise was rejected, so await or catch it: ${describe(reason)}`);
  }
  if (!hasScriptTimers()) return finished.respond();
  const timersHadWork = fireTimersWithoutCalls();
  lastStep = () => {
    if (timersHadWork() || hasReads()) refuse("the call ended before its timers, whose work would be lost: await them, or clear them");
    else finished.respond();
  };
}

/** @param {Delivery} finished */
function finish(finished) {
  // A visitor who leaves interrupts correct code too.
  if ((unhandled.size || hasTimers()) && isCall && !finished.hasLeft) return finishWithoutLosses(finished);
  if (unhandled.size) unhandled.forEach(reportRejection);
  if (reportsTimers) reportTimers("the call", "await them, or clear them");
  finished.respond();
}
