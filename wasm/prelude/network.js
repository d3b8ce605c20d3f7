// `fetch`, and `commons.call` and `commons.stream`, which reach the catalogue.

import { storeWhole } from "../../client/typescript/files.js";
import { WHOLE_BYTES_MAX, Writer, isWhole, readable } from "./bodies.js";
import { dataResponse } from "./data-url.js";
import { decode, encode, wellFormed } from "./encoding.js";
import { AbortSignal as Signals } from "./events.js";
import { Request, contentOf, headersOf, receivedResponse } from "./fetch.js";
import { Permits, endTurn, host, inTurn, pending, send, takeTurn } from "./host.js";
import { requestOf } from "./json.js";

/** The host allows this many fetches and streams to be open. */
const openStreams = new Permits(16);
/** The streams that are open, oldest first. @type {Set<HostStream>} */
const holders = new Set();
const REDIRECTS = [301, 302, 303, 307, 308];
const WITHOUT_BODY = [204, 205, 304];
/** The number 0 is the visitor's. */
let lastStream = 0;
const WARNINGS_MAX = 100;
/** The warnings that this instance has logged. @type {Set<string>} */
const logged = new Set();

/** @typedef {import("./host.js").Reply} Reply */
/** @typedef {Pick<AbortSignal, "throwIfAborted" | "addEventListener" | "removeEventListener" | "reason">} Signal */

/** A fetch or a stream of the catalogue. It is open until the host has no more to read, or until it is closed. */
class HostStream {
  id = ++lastStream;
  /** @type {Writer | undefined} */
  writer;
  /** The length that the response declares. @type {number | undefined} */
  length;
  /** @type {import("./bodies.js").Source["release"]} */
  release;
  /** @type {"waiting" | "open" | "closed"} */
  #state = "waiting";
  #signal;
  #failure;
  /** @type {(reason: unknown) => void} */
  #reject = () => {};
  #onAbort = () => this.abort(this.#signal?.reason);

  /** @param {Signal | undefined} signal @param {(error: import("./host.js").HostError) => Error} failure */
  constructor(signal, failure) {
    signal?.throwIfAborted();
    signal?.addEventListener("abort", this.#onAbort);
    this.#signal = signal;
    this.#failure = failure;
  }

  /**
   * Waits for its turn, and returns the reply to the request that `begin` sends.
   * @param {() => Promise<Reply>} begin
   * @returns {Promise<Reply>}
   */
  open(begin) {
    const start = async () => {
      if (this.#state === "closed") {
        openStreams.give();
        throw this.#signal?.reason;
      }
      this.#state = "open";
      holders.add(this);
      return this.#note(await begin());
    };
    const turn = openStreams.take();
    /** @type {Promise<Reply>} */
    const opened = new Promise((resolve, reject) => {
      this.#reject = reject;
      (turn ? turn.then(() => inTurn(start)) : inTurn(start)).then(resolve, reject);
    });
    return turn ? pending(opened) : opened;
  }

  /** @param {(reply: Reply) => void} [onReply] */
  async read(onReply) {
    this.check();
    return this.#note(await send("read", [this.id], "", onReply));
  }

  check() {
    this.#signal?.throwIfAborted();
  }

  /** @param {unknown} reason */
  abort(reason) {
    this.#reject(reason);
    this.close(reason);
  }

  /** @param {unknown} [reason] */
  close(reason) {
    if (this.#state === "open") send("close", [this.id]).then(() => openStreams.give());
    this.#end(reason);
  }

  /** @param {Reply} reply */
  #note(reply) {
    if (!reply.hasMore && this.#state === "open") {
      openStreams.give();
      this.#end();
    }
    this.check();
    if (reply.error) throw this.#failure(reply.error);
    return reply;
  }

  /** @param {unknown} [reason] */
  #end(reason) {
    this.#state = "closed";
    holders.delete(this);
    this.#signal?.removeEventListener("abort", this.#onAbort);
    this.writer?.stop(reason);
  }
}

/** If a fetch waits for a stream, this frees that of the oldest unread response, so that the call cannot deadlock. */
export function freeStream() {
  if (openStreams.hasQueue) [...holders].some((holder) => holder.release?.());
}

/**
 * Returns a request's body as the host takes it. One that is too long to be passed whole becomes a stream.
 * @param {any} sent @param {[string, string][]} headers
 * @returns {string | ArrayBuffer | import("./bodies.js").Reader}
 */
function bodyOf(sent, headers) {
  const content = contentOf(sent);
  if (!isWhole(content)) return content.getReader();
  if (typeof content === "string" && content.length * 3 <= WHOLE_BYTES_MAX) return content;
  const bytes = typeof content === "string" ? encode(content) : content;
  if (bytes.byteLength <= WHOLE_BYTES_MAX) return bytes;
  headers.unshift(["content-length", String(bytes.byteLength)]);
  return new ReadableStream({ start: (controller) => void (controller.enqueue(bytes), controller.close()) }).getReader();
}

/** @param {any} input @param {any} [init] */
export async function fetch(input, init = undefined) {
  const sent = new Request(input, init);
  const { method, redirect } = /** @type {any} */ (sent);
  const [url, headers] = [sent.url.split("#")[0], [...headersOf(sent)]];
  sent.signal.throwIfAborted();
  if (url.startsWith("data:")) return dataResponse(url);
  const stream = new HostStream(sent.signal, (cause) => new TypeError(`fetch failed: ${cause.detail}`, { cause }));
  const body = bodyOf(sent, headers);
  const reply = await stream.open(() => {
    const head = [stream.id, method, url, headers, redirect === "follow", !isWhole(body)];
    if (isWhole(body)) return send("fetch", head, body);
    const replied = send("fetch", head);
    stream.writer = new Writer(stream.id, body);
    stream.writer.run().catch((cause) => stream.abort(new TypeError(`fetch failed: ${cause}`, { cause })));
    return replied;
  });
  const { status } = reply;
  const isRefused = redirect === "error" && REDIRECTS.includes(status);
  const hasBody = !isRefused && method !== "HEAD" && !WITHOUT_BODY.includes(status);
  if (!hasBody) stream.close();
  if (isRefused) throw new TypeError(`fetch failed: ${url} redirects, and the option redirect is "error"`);
  stream.length = Number(reply.headers.find(([name]) => name === "content-length")?.[1]) || undefined;
  const content = !hasBody ? null : reply.hasMore ? readable(reply.body, stream, true) : reply.body;
  return receivedResponse({ status, headers: reply.headers, url: reply.url ?? url, redirected: Boolean(reply.url) }, content);
}

/** The error of `commons.call` and `commons.stream`, with the fields of the API's errors. */
export class CommonsError extends Error {
  name = "CommonsError";
}

/**
 * Returns a function that completes an error. The error is made now, while the stack still has the script's frames.
 * @param {string} service @param {string} endpoint
 */
export function failureOf(service, endpoint) {
  const error = new Error();
  return (/** @type {import("./host.js").HostError} */ fields) => asCommonsError(error, `${service}.${endpoint}`, fields);
}

/**
 * Turns a plain error, which is faster to make, into the error of a call that has failed.
 * @param {Error} error @param {string} called @param {import("./host.js").HostError} fields
 */
function asCommonsError(error, called, fields) {
  Object.setPrototypeOf(error, CommonsError.prototype).name = "CommonsError";
  return Object.assign(error, fields, { message: `${called}: ${fields.detail}` }, fields.failed_at && { failedAt: fields.failed_at });
}

/**
 * Parses a reply or an item of a stream, and logs the warnings of `db` in it.
 * @param {string} service @param {string} endpoint @param {Reply} reply
 */
function parseReply(service, endpoint, reply) {
  const parsed = JSON.parse(decode(reply.body));
  if (service !== "db" || !parsed.warnings?.length) return parsed;
  for (const warning of parsed.warnings) {
    if (logged.has(warning) || logged.size >= WARNINGS_MAX) continue;
    logged.add(warning);
    host("log", '"warn"', `db.${endpoint}: ${warning}`);
  }
  return parsed;
}

/** The errors of `asUser` that say that the user's session has ended. @type {WeakSet<object>} */
export const signOuts = new WeakSet();

/** Adds an error to `signOuts` if it is one, and returns it. @param {any} error @param {string} prefix */
function classified(error, prefix) {
  const isRefusal = error.outcome === "ran" && error.source === "service";
  if (prefix && error.code === 401 && !isRefusal && error.reason !== "sign_in_required") signOuts.add(error);
  return error;
}

/** Returns a function that makes calls. @param {string} prefix Tells the host as whom, unless that is the account. */
export function callWith(prefix) {
  /**
   * @param {string} service @param {string} endpoint @param {unknown} body
   * @param {{ key?: string | undefined, uploads?: import("../../client/typescript/files.js").Upload[] }} options
   * @returns {Promise<any>}
   */
  return async function call(service, endpoint, body = {}, options = {}) {
    // The error is made now, while the stack still has the script's frames.
    const error = new Error();
    const uploads = options.uploads ?? [];
    const request = requestOf(service, endpoint, body, uploads);
    if (uploads.length) await storeWhole(uploads, options.key, (file, key) => call(service, "StoreFile", file, { key }));
    const json = JSON.stringify(request);
    const head = [prefix + wellFormed(service), wellFormed(endpoint), wellFormed(options.key ?? "")];
    const turn = takeTurn();
    if (turn) await turn;
    let reply;
    try {
      reply = await send("call", head, json);
    } finally {
      endTurn();
    }
    if (!reply.error) return parseReply(service, endpoint, reply);
    throw classified(asCommonsError(error, `${service}.${endpoint}`, reply.error), prefix);
  };
}

/** @type {Signal | undefined} */
let closesStreams;
/** Lets a signal close all streams of the catalogue that are opened from now on. @param {Signal} signal */
export const closeStreamsOn = (signal) => void (closesStreams = signal);

/** Works like `callWith`, for streams. @param {string} prefix */
export function streamWith(prefix) {
  /**
   * Opens a stream of the catalogue. The promise resolves to its items once it is live, and can also be iterated itself.
   * @param {string} service @param {string} endpoint @param {unknown} body @param {{ signal?: Signal }} options
   */
  return function stream(service, endpoint, body = {}, options = {}) {
    const opening = (async () => {
      const json = JSON.stringify(requestOf(service, endpoint, body));
      /** @type {any[]} */
      const signals = [options.signal, closesStreams].filter(Boolean);
      const signal = signals.length > 1 ? Signals.any(signals) : signals[0];
      const failure = failureOf(service, endpoint);
      const opened = new HostStream(signal, (fields) => classified(failure(fields), prefix));
      await opened.open(() => send("open", [opened.id, prefix + wellFormed(service), wellFormed(endpoint)], json));
      /** @param {ReadableStreamDefaultController<unknown>} controller */
      const pull = async (controller) => {
        const reply = await opened.read();
        if (reply.hasMore) controller.enqueue(parseReply(service, endpoint, reply));
        else controller.close();
      };
      // Nothing is read ahead, because an item counts as consumed when the next one is asked for.
      return new ReadableStream({ pull, cancel: () => opened.close() }, { highWaterMark: 0 });
    })();
    return Object.assign(opening, {
      async *[Symbol.asyncIterator]() {
        yield* /** @type {any} */ (await opening);
      },
    });
  };
}

export const call = callWith("");
export const stream = streamWith("");
