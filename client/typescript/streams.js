// Opens streams, over the shared WebSocket where possible, and reopens those that break.

import { positionOf } from "./positions.js";
import { SharedSocket } from "./socket.js";
import { CommonsError, anySignal, encode, mayPass, wait } from "./transport.js";

/**
 * @import { Attempt, Options, Transport } from "./transport.js"
 * @import { Session } from "./auth.js"
 * @import { Fields } from "./positions.js"
 * @import { StreamOptions } from "./types.js"
 * @typedef {StreamOptions & { session: Session | undefined }} OpenOptions
 * @typedef {{ items: AsyncGenerator<Fields, void>, time?: string | undefined, release?: () => void, signal?: AbortSignal }} Opened
 *   `signal` is that of the HTTP request, which must be kept for as long as the stream is open.
 */

/** A frame holds 64 KiB, and a character takes up to three bytes. A longer request goes over HTTP. */
const SHARED_REQUEST_LENGTH_MAX = 20_000;
const REOPEN_PAUSE_MS_MIN = 100;
const REOPEN_PAUSE_MS_MAX = 5000;

/** @param {CommonsError} error */
export const isTemporary = (error) => mayPass(error) || ["access_token_expired", "request_too_slow"].includes(error.reason);

export class Streams {
  #transport;
  #Socket;
  #hasOtherNodes;
  /** @type {SharedSocket | undefined} */
  #shared;

  /**
   * @param {Transport} transport
   * @param {Options} options
   */
  constructor(transport, { url, fetch, WebSocket = fetch ? undefined : globalThis.WebSocket }) {
    this.#transport = transport;
    this.#Socket = WebSocket;
    this.#hasOtherNodes = Array.isArray(url) && url.length > 1;
  }

  /**
   * Returns the items of a stream once it is live.
   * @param {string} endpoint For example `db/Watch`.
   * @param {Fields} request
   * @param {OpenOptions} given
   */
  async open(endpoint, request, given) {
    const options = { ...given, signal: anySignal(given.signal, given.session?.signal) };
    const items = this.#follow(endpoint, { ...request }, options);
    // A generator that has started runs its `finally` block even if the caller closes it without reading.
    await items.next();
    return items;
  }

  /**
   * Yields nothing once the stream is live, and then its items.
   * @param {string} endpoint
   * @param {Fields} request
   * @param {OpenOptions} options
   */
  async *#follow(endpoint, request, options) {
    const position = options.resume === false ? undefined : positionOf(withoutInstallation(endpoint), request);
    /** @type {Opened | undefined} */
    let stream = await this.#connect(endpoint, request, options);
    position?.opened?.(stream.time);
    const releaseSession = options.session?.hold(options.signal);
    try {
      yield;
      for (let pause = REOPEN_PAUSE_MS_MIN; ; pause = Math.min(2 * pause, REOPEN_PAUSE_MS_MAX)) {
        const began = performance.now();
        let wasLive = false;
        try {
          if (!stream && position) {
            const next = position.next();
            if (!next) return;
            stream = await this.#connect(endpoint, next.request, options);
            position.opened?.(stream.time);
            if (next.hasGap) options.onGap?.();
          }
          wasLive = true;
          for await (const item of stream?.items ?? []) {
            position?.record(item);
            this.#transport.reportWarnings(item, endpoint);
            yield item;
          }
          return;
        } catch (error) {
          options.signal?.throwIfAborted();
          if (!position || !(error instanceof CommonsError) || !isTemporary(error)) throw error;
          stream?.release?.();
          stream = undefined;
          if (wasLive && performance.now() - began > REOPEN_PAUSE_MS_MAX) pause = REOPEN_PAUSE_MS_MIN;
          await wait(Math.max(error.retryAfterMs, pause * (0.5 + Math.random() / 2)), options.signal);
        }
      }
    } catch (error) {
      // The stream may be the first to notice that the session has ended.
      if (error instanceof CommonsError && error.code === 401) void options.session?.renew();
      throw error;
    } finally {
      releaseSession?.();
      stream?.release?.();
    }
  }

  /**
   * @param {string} endpoint
   * @param {Fields} request
   * @param {OpenOptions} options
   * @returns {Promise<Opened>}
   */
  #connect(endpoint, request, options) {
    const { signal } = options;
    const body = encode(request);
    const isRedelivered = withoutInstallation(endpoint) === "event/Consume" && Boolean(request.group);
    return this.#transport.retry(isDeclared(endpoint) ? { ...options, isPaid: true } : options, async (attempt) => {
      attempt.signal.throwIfAborted();
      const shared = body.length <= SHARED_REQUEST_LENGTH_MAX ? this.#socketFor(attempt) : undefined;
      try {
        if (shared) return await shared.open(endpoint, body, attempt, { signal, isRedelivered });
      } catch (error) {
        const mayHaveRun = shared?.hasSent && isDeclared(endpoint);
        if (shared?.hasAnswered || mayHaveRun || attempt.signal.aborted) {
          // The node hangs or is cut off from its cluster, so the next try must not be tied to it.
          const isFailing = error instanceof CommonsError ? error.code >= 503 : !signal?.aborted;
          if (isFailing && shared === this.#shared && this.#hasOtherNodes) this.#shared = undefined;
          throw error;
        }
      }
      // There is no socket, or it never worked.
      const released = new AbortController();
      const closable = { ...attempt, signal: anySignal(attempt.signal, released.signal) };
      const items = await this.#transport.stream(`/v1/${endpoint}`, body, closable, signal);
      return { items, release: () => released.abort(), signal: closable.signal };
    });
  }

  /** @param {Attempt} attempt */
  #socketFor({ url }) {
    if (this.#Socket && (!this.#shared || this.#shared.isClosed)) this.#shared = new SharedSocket(this.#Socket, url);
    return this.#shared;
  }
}

/**
 * Returns whether a project or a package declares the stream. Opening it runs a handler, which must not happen twice.
 * @param {string} endpoint
 */
const isDeclared = (endpoint) => /^\w*-[\w-]*\//.test(endpoint);

/**
 * Turns `meeting-rooms.db/Watch` into `db/Watch`.
 * @param {string} endpoint
 */
const withoutInstallation = (endpoint) => endpoint.slice(endpoint.indexOf(".") + 1);
