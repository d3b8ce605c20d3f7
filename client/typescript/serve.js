// Serves the endpoints of an installation, through `package.Serve` and `package.Reply`.

import { withBase64 } from "./bytes.js";
import { toPlainJson } from "./json.js";
import { CommonsError, encode, mayPass, wait } from "./transport.js";

/**
 * @import { Fields } from "./positions.js"
 * @import { Transport } from "./transport.js"
 * @typedef {Record<string, (request: Fields, call: { id: string, user: Fields | null, signal: AbortSignal }) => unknown>} WorkerHandlers
 * @typedef {{ concurrency?: number, signal?: AbortSignal }} ServeOptions
 */

const SERVE_PAUSE_MS = 250;
/** A node sends a worker an item every five seconds. */
const SERVE_SILENCE_MS = 15_000;
const SERVE_TIMEOUT_MS = 6000;
const CRASH_CHARS_MAX = 1000;

/** An error that the endpoint declares. For anything else that a handler throws, the caller gets 500. */
export class Refusal extends Error {
  /**
   * @param {string} reason
   * @param {string} [message]
   * @param {{ retryAfterMs?: number, data?: object }} [options]
   */
  constructor(reason, message = reason, { retryAfterMs = 0, data } = {}) {
    super(message);
    this.name = "Refusal";
    this.reason = reason;
    this.retryAfterMs = retryAfterMs;
    this.data = data;
  }
}

/** @type {(value: unknown, what: string) => Promise<unknown>} */
const plainReply = async (value, what) => withBase64((bytes) => toPlainJson(value, what, { bytes }));

/** @param {unknown} error */
const workerMayRetry = (error) =>
  error instanceof CommonsError && (mayPass(error) || error.code >= 500 || [408, 429].includes(error.code) || error.reason === "account_suspended");

/**
 * Answers calls until `signal` aborts, and then finishes those that it has taken.
 * @param {Transport} transport
 * @param {string} name
 * @param {WorkerHandlers} handlers
 * @param {ServeOptions} [options]
 */
export async function serveEndpoints(transport, name, handlers, { concurrency = 1, signal } = {}) {
  if (Object.values(handlers).some((handler) => typeof handler !== "function")) {
    throw new TypeError("handlers: must map the names of endpoints to functions");
  }
  const body = encode({ name, endpoints: Object.keys(handlers), concurrency });
  /** @type {Set<Promise<unknown>>} */
  const running = new Set();
  try {
    while (!signal?.aborted) {
      await new Registration(transport, handlers).run(body, running, signal).catch((error) => {
        if (!workerMayRetry(error)) throw error;
        console.warn(`commons: the worker reconnects: ${error.message}`);
      });
      if (!signal?.aborted) await wait(SERVE_PAUSE_MS, signal);
    }
  } finally {
    await Promise.all(running);
  }
}

/** One stream of calls. */
class Registration {
  #transport;
  #handlers;
  #open = new AbortController();
  #disconnect = () => this.#open.abort();

  /**
   * @param {Transport} transport
   * @param {WorkerHandlers} handlers
   */
  constructor(transport, handlers) {
    this.#transport = transport;
    this.#handlers = handlers;
  }

  /**
   * Returns when the stream ends. After a drain, the node ends it once every call is answered.
   * @param {string} body
   * @param {Set<Promise<unknown>>} running
   * @param {AbortSignal | undefined} stop
   */
  async run(body, running, stop) {
    const { signal } = this.#open;
    let ownTicket = "";
    const drain = () => (ownTicket ? this.#reply({ ticket: ownTicket, drain: true }).catch(this.#disconnect) : this.#disconnect());
    stop?.addEventListener("abort", drain);
    let silence = setTimeout(this.#disconnect, SERVE_SILENCE_MS);
    try {
      const options = { signal, timeoutMs: SERVE_TIMEOUT_MS };
      const items = await this.#transport.retry(options, (attempt) => this.#transport.stream("/v1/package/Serve", body, attempt, signal));
      for await (const item of items) {
        clearTimeout(silence);
        silence = setTimeout(this.#disconnect, SERVE_SILENCE_MS);
        ownTicket ||= item.ticket;
        if (!item.endpoint) continue;
        // A call without an answer would keep its slot for as long as the stream lasts.
        const serving = this.#serve(item).catch(this.#disconnect);
        running.add(serving);
        void serving.then(() => running.delete(serving));
      }
    } catch (error) {
      if (!signal.aborted) throw error;
    } finally {
      clearTimeout(silence);
      stop?.removeEventListener("abort", drain);
      this.#disconnect();
    }
  }

  /** @param {Fields} item */
  async #serve(item) {
    try {
      await this.#reply({ ticket: item.ticket, ...(await this.#runHandler(item)) });
    } catch (error) {
      console.error(`commons: ${item.endpoint} failed:`, error);
      await this.#reply({ ticket: item.ticket, crash: [...String(error)].slice(0, CRASH_CHARS_MAX).join("") || "Error" });
    }
  }

  /** @param {Fields} item */
  async #runHandler({ endpoint, request, id, user = null, time_ms }) {
    try {
      const response = (await this.#handlers[endpoint](request, { id, user, signal: AbortSignal.timeout(time_ms) })) ?? {};
      // JSON would turn a Map, an Error or a Response into an empty object.
      const kind = Object.prototype.toString.call(response);
      if (kind !== "[object Object]") throw new TypeError(`${endpoint} must return a plain object, but returned ${kind}`);
      return { response: await plainReply(response, `the reply of ${endpoint}`) };
    } catch (error) {
      if (!(error instanceof Refusal)) throw error;
      const data = await plainReply(error.data, `the data of the refusal ${error.reason}`);
      return { error: { reason: error.reason, detail: error.message, retry_after_ms: Math.ceil(error.retryAfterMs) || 0, data } };
    }
  }

  /**
   * Repeats an answer until a node takes or refuses it, or until the stream has ended.
   * @param {Fields} answer
   */
  async #reply(answer) {
    while (!this.#open.signal.aborted) {
      try {
        return await this.#transport.read("/v1/package/Reply", answer, { timeoutMs: SERVE_TIMEOUT_MS });
      } catch (error) {
        if (!workerMayRetry(error)) throw error;
      }
      await wait(SERVE_PAUSE_MS, undefined);
    }
  }
}
