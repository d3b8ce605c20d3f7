// Calls over HTTP: one idempotency key, as many tries as the time allows, one answer. `transport.d.ts` documents the options.

import { toPlainJson } from "./json.js";

const FIRST_PAUSE_MS = 50;
const LONGEST_PAUSE_MS = 2000;
const DEFAULT_TIMEOUT_MS = 30_000;
/** The longest deadline of a call that runs a function. */
const FUNCTION_TIMEOUT_MS = 960_000;
/** A node looks for a worker for two seconds. A retry with less time would turn `no_worker` into an unknown outcome. */
const WORKER_SEARCH_MS = 3000;
const RENEWAL_WAIT_MS = 5000;
/** The paths of `function.Call`, and of the endpoints of installations, whose names have a hyphen. */
const RUNS_FUNCTION = /^\/v1\/([\w-]+\.)*(function\/Call$|\w*-[\w-]*\/)/;
const STILL_RUNNING_HINT = "The function may still be running. Set a longer `timeoutMs`, or call again with this error's `idempotencyKey`.";
const WARNINGS_MAX = 100;
/** In dev mode, a call without a Commons token runs as the operator. Every node refuses this token. */
const MISSING_TOKEN = "cmn_missing";
const MISSING_TOKEN_HINT = "Nobody is signed in, and the client's `token` is missing. Create the client with a publishable token.";

/** Takes the place of the reply if the endpoint of an installation turns out to be a stream. */
export const IS_STREAM = {};

/** Whether a token was meant to be there. Outside a page, an unset variable is the usual way to call `commons dev`. */
const lacksToken = (options) => [null, "null", "undefined"].includes(options.token) || (globalThis.document && "token" in options && !options.token);

export class CommonsError extends Error {
  name = "CommonsError";

  constructor({ detail, code, reason, outcome, source, hint, failed_at: failedAt, data, retry_after_ms: retryAfterMs = 0 }, options) {
    super(detail, options);
    Object.assign(this, { code, reason, outcome, source, hint, retryAfterMs }, failedAt && { failedAt }, data && { data });
  }
}

const isErrorObject = (value) => ["code", "detail", "reason", "outcome", "source"].every((field) => value?.[field] !== undefined);
export const mayPass = ({ source, code }) => source === "client" || (source === "cluster" && [429, 503, 504].includes(code));

export function asCommonsError(cause) {
  if (cause instanceof CommonsError) return cause;
  return new CommonsError({ detail: `no answer: ${cause.message}`, code: 0, reason: "no_answer", outcome: "unknown", source: "client" }, { cause });
}

/** Returns the error that a node sent as JSON, with the trace id that came beside it. */
export const nodeError = (object, traceId) => Object.assign(new CommonsError(object), traceId && { traceId });

/** Returns the error that a node sent in an HTTP response, with that response's trace id. */
const responseError = (object, response) => nodeError(object, response.headers?.get("Commons-Trace-Id"));

export const encode = (request) => JSON.stringify(toPlainJson(request ?? {}, "the request"));

/** Returns a listener that logs each distinct warning once. */
function warnOnce() {
  const logged = new Set();
  return (warning, endpoint) => {
    const message = `commons: ${endpoint} warns: ${warning}`;
    if (logged.has(message) || logged.size >= WARNINGS_MAX) return;
    logged.add(message);
    console.warn(message);
  };
}

/** Calls a listener. The call that it hears of may have run, so its error must neither fail nor repeat that call. */
function tellListener(listener, what, endpoint) {
  try {
    listener(what, endpoint);
  } catch (error) {
    console.error(error);
  }
}

export class Transport {
  #urls;
  #token;
  #timeoutMs;
  #fetch;
  #onWarning;
  #current = 0;

  constructor(options = {}) {
    const { url = "http://localhost:8080", token, timeoutMs, fetch = globalThis.fetch, onWarning } = options;
    this.#urls = [url].flat().map((one) => one.replace(/\/+$/, ""));
    if (!this.#urls.length || !this.#urls.every((one) => /^https?:\/\/./.test(one))) {
      throw new TypeError("url: must be one or more addresses that begin with http:// or https://");
    }
    // This throws if the token cannot be sent in a header.
    new Headers({ Authorization: `Bearer ${token}` });
    this.#token = lacksToken(options) ? MISSING_TOKEN : token;
    this.release = options.release ?? "";
    this.#timeoutMs = timeoutMs;
    this.#fetch = fetch.bind(globalThis);
    this.#onWarning = onWarning ?? warnOnce();
  }

  get url() {
    return this.#urls[this.#current];
  }

  get token() {
    return this.#token;
  }

  async read(path, request, options = {}) {
    const body = encode(request);
    const runsFunction = RUNS_FUNCTION.test(path);
    const reply = await this.retry({ ...options, runsFunction }, async (attempt) => {
      // If the endpoint is a stream, the node then runs nothing and answers 204.
      if (runsFunction) attempt.headers.set("Accept", "application/json; stream=no");
      const response = await this.#post(path, body, attempt);
      return runsFunction && response.status === 204 ? IS_STREAM : response.json();
    });
    this.reportWarnings(reply, path.slice("/v1/".length));
    return reply;
  }

  write(path, request, options = {}) {
    return this.read(path, request, { ...options, idempotencyKey: options.idempotencyKey ?? randomKey() });
  }

  async stream(path, body, attempt, signal) {
    const response = await this.#post(path, body, attempt);
    return items(response.body.getReader(), signal, response);
  }

  reportWarnings(reply, endpoint) {
    if (endpoint.startsWith("db/")) for (const warning of reply?.warnings ?? []) tellListener(this.#onWarning, warning, endpoint);
  }

  async retry({ idempotencyKey, signal, session, isForUser, isPaid, runsFunction, release = this.release, timeoutMs: givenMs = this.#timeoutMs }, run) {
    const timeoutMs = givenMs ?? DEFAULT_TIMEOUT_MS;
    const outlastsCall = runsFunction && timeoutMs !== givenMs;
    const headers = new Headers({ "Content-Type": "application/json" });
    if (release) headers.set("Commons-Release", encodeURIComponent(release));
    if (idempotencyKey !== undefined) headers.set("Idempotency-Key", idempotencyKey);
    const deadline = performance.now() + timeoutMs;
    // A node that hangs must leave time for another.
    const tryMs = this.#urls.length > 1 && !isPaid ? timeoutMs / 2 : timeoutMs;
    let known = "not_run";
    let renewed = false;
    // The access token may still work, so a renewal that hangs must leave time for the call.
    if (session?.dueInMs <= 0 && !signal?.aborted) await wait(Math.min(timeoutMs / 2, RENEWAL_WAIT_MS), signal, session.renew());
    for (let pause = FIRST_PAUSE_MS; ; pause = Math.min(2 * pause, LONGEST_PAUSE_MS)) {
      const node = this.#current;
      const leftMs = Math.max(1, Math.ceil(deadline - performance.now()));
      const withinMs = Math.max(1, Math.ceil(Math.min(tryMs, leftMs)));
      // A function outlasts a try, and the next try waits for it. Only a timeout that the program has set ends it.
      const functionMs = outlastsCall ? FUNCTION_TIMEOUT_MS : leftMs;
      headers.set("Commons-Timeout-Ms", runsFunction ? functionMs : withinMs);
      let token;
      try {
        if (session?.load) await loadWithin(session, withinMs, signal);
        token = session?.accessToken ?? (isForUser && !this.#token?.includes("cmn_") ? MISSING_TOKEN : this.#token);
        return await this.#once({ url: this.#urls[node], token, headers, signal, withinMs }, run);
      } catch (cause) {
        signal?.throwIfAborted();
        const error = asCommonsError(cause);
        const mayHaveRun = error.outcome !== "not_run";
        // "Not run" speaks of this try only: an earlier one may have.
        if (known !== "ran" && error.outcome !== "not_run") known = error.outcome;
        Object.assign(error, { outcome: known, idempotencyKey });
        if (token === MISSING_TOKEN && error.code === 401) error.hint = MISSING_TOKEN_HINT;
        if (outlastsCall && error.source === "client") error.hint = STILL_RUNNING_HINT;
        if (session && error.code === 401 && !renewed) {
          renewed = true;
          // The renewal also finds out whether the session has ended.
          if (token === session.accessToken) await wait(deadline - performance.now(), signal, session.renew());
          signal?.throwIfAborted();
          if (error.reason === "access_token_expired" && token !== session.accessToken) continue;
        }
        if (!mayPass(error) || error.reason === "signed_out") throw error;
        this.#current = (node + 1) % this.#urls.length;
        const waitMs = Math.max(error.retryAfterMs, pause * (0.5 + Math.random() / 2));
        const neededMs = outlastsCall && error.reason === "no_worker" ? WORKER_SEARCH_MS : 0;
        if (performance.now() + waitMs + neededMs >= deadline) throw error;
        if (isPaid && mayHaveRun && cause.cause?.code !== "ECONNREFUSED") throw error;
        await wait(waitMs, signal);
      }
    }
  }

  async #once(attempt, run) {
    const { url, signal, withinMs } = attempt;
    const late = new AbortController();
    const timer = setTimeout(() => late.abort(new Error(`${url} took more than ${withinMs} ms`)), withinMs);
    try {
      return await run({ ...attempt, signal: anySignal(signal, late.signal) });
    } finally {
      clearTimeout(timer);
    }
  }

  async #post(path, body, { url, token, headers, signal }) {
    if (token) headers.set("Authorization", `Bearer ${token}`);
    const response = await this.#fetch(url + path, { method: "POST", body, headers, signal });
    if (response.ok) return response;
    throw await this.errorOf(response, url + path);
  }

  visit(path, init, { url, signal }) {
    return this.#fetch(url + path, { ...init, signal });
  }

  async errorOf(response, address) {
    const error = await response.json().catch(() => null);
    return isErrorObject(error) ? responseError(error, response) : new Error(`HTTP ${response.status} from ${address}, but not from a node`);
  }
}

/** Waits for a session that gets its access token on demand. Without it, the call must not be sent. */
async function loadWithin(session, withinMs, signal) {
  let failure = new Error(`the access token took more than ${withinMs} ms`);
  await wait(withinMs, signal, session.load().then(() => (failure = undefined), (error) => (failure = error)));
  if (failure) throw nodeError({ ...asCommonsError(failure), detail: asCommonsError(failure).message, outcome: "not_run" });
}

/** One JSON object a line. Blank lines keep the connection alive; an error is the last line. */
async function* items(reader, signal, response) {
  const decoder = new TextDecoder();
  let rest = "";
  try {
    for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
      const lines = (rest + decoder.decode(chunk.value, { stream: true })).split("\n");
      rest = lines.pop();
      for (const line of lines.filter(Boolean)) {
        const item = JSON.parse(line);
        if (isErrorObject(item)) throw responseError(item, response);
        yield item;
      }
    }
    if (rest) throw new Error("the stream ended in the middle of an item");
  } catch (cause) {
    signal?.throwIfAborted();
    throw asCommonsError(cause);
  } finally {
    // Fails only if the stream broke, which has been thrown.
    reader.cancel().catch(() => {});
  }
}

/** The sources of each combined signal. Node 20 holds them only weakly, and collects an `AbortSignal.timeout` before it fires. */
const signalSources = new WeakMap();

/** Returns a signal that aborts when one of the given ones does. It works for as long as the caller keeps it. */
export function anySignal(...given) {
  const signals = given.filter(Boolean);
  if (signals.length < 2) return signals[0];
  const combined = AbortSignal.any(signals);
  signalSources.set(combined, signals);
  return combined;
}

/** Not `randomUUID`: pages on plain HTTP lack it. */
export function randomKey() {
  return Array.from(crypto.getRandomValues(new Uint8Array(16)), (byte) => byte.toString(16).padStart(2, "0")).join("");
}

/** Ends early when `signal` aborts or the promise `until` resolves. */
export function wait(ms, signal, until) {
  return new Promise((resolve) => {
    const end = () => {
      clearTimeout(timer);
      signal?.removeEventListener("abort", end);
      resolve();
    };
    const timer = setTimeout(end, ms);
    signal?.addEventListener("abort", end);
    until?.then(end);
  });
}
