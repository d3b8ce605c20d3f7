// Carries many streams over one WebSocket to `/v1/_/streams`. `docs/clients.md` describes the frames.

import { asCommonsError, nodeError } from "./transport.js";

/**
 * @import { Attempt } from "./transport.js"
 * @typedef {{ id?: unknown, live?: true, time?: string, item?: object, end?: true, error?: object, trace_id?: string }} Frame
 */

/** A node sends a frame at least every 15 seconds, so a connection that is silent for this long is dead. */
const SILENCE_MS_MAX = 40_000;

/** The frames of one stream that have arrived and are not read yet. The node bounds their number. */
class Inbox {
  /** @type {Frame[]} */
  frames = [];
  /**
   * It is thrown once the frames are read.
   * @type {Error | undefined}
   */
  error;
  wake = () => {};

  /** @param {AbortSignal | undefined} signal */
  async next(signal) {
    for (;;) {
      signal?.throwIfAborted();
      const frame = this.frames.shift();
      if (frame) return frame;
      if (this.error) throw this.error;
      await new Promise((resolve) => {
        this.wake = () => resolve(undefined);
        signal?.addEventListener("abort", this.wake);
      });
      signal?.removeEventListener("abort", this.wake);
    }
  }
}

/** A connection to one node. It closes when its last stream does, and is not used again. */
export class SharedSocket {
  isClosed = false;
  /** Whether the node has answered in this protocol. A proxy may block WebSockets. */
  hasAnswered = false;
  /** Whether a frame may have reached the node. */
  hasSent = false;
  #socket;
  /** @type {Map<unknown, Inbox>} */
  #inboxes = new Map();
  /**
   * The frames that wait for the handshake.
   * @type {string[] | undefined}
   */
  #unsent = [];
  #lastId = 0;
  /** @type {ReturnType<typeof setTimeout> | undefined} */
  #watchdog;

  /**
   * @param {new (url: string) => unknown} Socket
   * @param {string} url
   */
  constructor(Socket, url) {
    this.#socket = /** @type {WebSocket} */ (new Socket(`${url.replace(/^http/, "ws")}/v1/_/streams`));
    this.#socket.onopen = () => {
      this.hasSent = true;
      for (const text of this.#unsent ?? []) this.#socket.send(text);
      this.#unsent = undefined;
    };
    this.#socket.onmessage = ({ data }) => this.#receive(data);
    this.#socket.onclose = this.#socket.onerror = () => this.#close(`the connection to ${url} was lost`);
  }

  /**
   * Opens a stream, and returns once it is live.
   * @param {string} endpoint For example `db/Watch`.
   * @param {string} body
   * @param {Attempt} attempt
   * @param {{ signal: AbortSignal | undefined, isRedelivered: boolean }} options `isRedelivered` says that the node
   *   delivers an item again unless it learns that the item was taken.
   */
  async open(endpoint, body, { token, signal: opening, withinMs }, { signal, isRedelivered }) {
    const [id, inbox] = [++this.#lastId, new Inbox()];
    this.#inboxes.set(id, inbox);
    const head = JSON.stringify({ id, open: endpoint, token: token || undefined, timeout_ms: withinMs });
    this.#send(`${head.slice(0, -1)},"request":${body}}`);
    const release = () => {
      signal?.removeEventListener("abort", release);
      this.#release(id);
    };
    signal?.addEventListener("abort", release);
    try {
      const { time } = await inbox.next(opening);
      return { time, release, items: this.#items(id, inbox, signal, isRedelivered) };
    } catch (error) {
      release();
      throw error;
    }
  }

  /**
   * @param {number} id
   * @param {Inbox} inbox
   * @param {AbortSignal | undefined} signal
   * @param {boolean} isRedelivered
   */
  async *#items(id, inbox, signal, isRedelivered) {
    for (let frame = await inbox.next(signal); frame.item; frame = await inbox.next(signal)) {
      // By now another consumer may have this item.
      if (isRedelivered && inbox.error) throw inbox.error;
      this.#send(JSON.stringify({ id, took: 1 }));
      yield frame.item;
    }
  }

  /** @param {string} text */
  #send(text) {
    if (this.#unsent) this.#unsent.push(text);
    else if (!this.isClosed) this.#socket.send(text);
  }

  /** @param {string} text */
  #receive(text) {
    if (this.isClosed) return;
    clearTimeout(this.#watchdog);
    this.#watchdog = setTimeout(() => this.#close("the node has fallen silent"), SILENCE_MS_MAX);
    /** @type {Frame} */
    const frame = JSON.parse(text);
    const inbox = this.#inboxes.get(frame.id);
    if (!inbox) return;
    this.hasAnswered = true;
    if (frame.error) inbox.error = nodeError(frame.error, frame.trace_id);
    else inbox.frames.push(frame);
    inbox.wake();
    if (frame.error || frame.end) this.#release(frame.id);
  }

  /** @param {unknown} id */
  #release(id) {
    if (!this.#inboxes.delete(id)) return;
    this.#send(JSON.stringify({ id, close: true }));
    if (!this.#inboxes.size) this.#close("no stream is left");
  }

  /** @param {string} why */
  #close(why) {
    if (this.isClosed) return;
    this.isClosed = true;
    clearTimeout(this.#watchdog);
    this.#socket.close();
    for (const inbox of this.#inboxes.values()) {
      inbox.error = asCommonsError(new Error(why));
      inbox.wake();
    }
    this.#inboxes.clear();
  }
}
