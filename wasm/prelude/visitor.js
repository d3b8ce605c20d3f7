// The request's body and the response, as they travel from and to the caller. Only the visitor of a public URL can
// stream them. For any other caller, a streamed response is read to its end first.

import { Writer, collect, isWhole, readable } from "./bodies.js";
import { contentOf, headersOf } from "./fetch.js";
import { host, send, watch } from "./host.js";

/** The number of the visitor's stream. */
const VISITOR = 0;

/**
 * @typedef {object} Visitor
 * @property {boolean} has_more Whether the request's body is streamed.
 * @property {boolean} is_early Whether a whole response leaves before the invocation has ended.
 */

/**
 * Returns the streamed body of the request.
 * @param {ArrayBuffer} start @param {[string, string][]} headers
 */
export function requestBody(start, headers) {
  const read = async (/** @type {(reply: import("./host.js").Reply) => void} */ onReply) => {
    const reply = await send("read", [VISITOR], "", onReply);
    if (reply.error) throw new TypeError(`the request's body cannot be read: ${reply.error.detail}`);
    return reply;
  };
  // The host answers 413 for a body that is too long to be passed whole.
  const refuse = (/** @type {ArrayBuffer} */ received) => host("read_rest", "", received);
  const length = Number(headers.find(([name]) => name === "content-length")?.[1]) || undefined;
  return readable(start, { read, refuse, length, close() {}, check() {} }, false);
}

const hasLeft = () => new DOMException("The visitor has left", "AbortError");
/** @type {Promise<DOMException> | undefined} */
let watching;
/** Resolves when the visitor has left, to the reason with which signals abort. */
export const departure = () => (watching ??= new Promise((resolve) => watch(VISITOR, () => resolve(hasLeft()))));

/** A response on its way to the caller. */
export class Delivery {
  isStreamed = false;
  /** Whether the whole body has been produced. */
  isDone = false;
  /** Whether the visitor has stopped reading it. */
  hasLeft = false;
  #status = 200;
  /** @type {[string, string][]} */
  #headers = [];
  /** @type {string | ArrayBuffer} */
  #whole = "";
  #isEarly = false;

  /**
   * @param {import("./fetch.js").Sent} response @param {Visitor | null} visitor
   * @param {(error: unknown) => void} fail @param {(reason: unknown) => void} onLeft
   */
  begin(response, visitor, fail, onLeft) {
    const content = contentOf(response);
    this.#status = response.status;
    this.#headers = headersOf(response);
    if (isWhole(content)) {
      this.#whole = content;
      this.isDone = true;
      this.#isEarly = visitor?.is_early ?? false;
    } else {
      this.isStreamed = true;
      (visitor ? this.#stream(content, onLeft) : this.#collect(content)).then(() => (this.isDone = true), fail);
    }
    return this;
  }

  /** Takes the place of `begin` for an answer to one of the node's services. @param {string} text */
  ofText(text) {
    this.#whole = text;
    this.isDone = true;
    return this;
  }

  /** Sends a whole response now, if it need not wait for the end of the invocation. */
  sendEarly() {
    if (!this.#isEarly) return;
    send("respond", [VISITOR, this.#status, this.#headers, false], this.#whole);
    this.#isEarly = false;
  }

  /** Ends the invocation. The host ignores the response if it has left already. */
  respond() {
    const headers = this.#headers;
    let lines = "" + this.#status;
    // No header has a line break.
    for (let at = 0; at < headers.length; at++) lines += "\n" + headers[at][0] + "\n" + headers[at][1];
    host("respond", lines, this.#whole);
  }

  /** @param {ReadableStream} body */
  async #collect(body) {
    this.#whole = await collect(body.getReader());
  }

  /** @param {ReadableStream} body @param {(reason: unknown) => void} onLeft */
  async #stream(body, onLeft) {
    const writer = new Writer(VISITOR, body.getReader());
    const leave = () => {
      if (this.isDone) return;
      const reason = hasLeft();
      this.hasLeft = true;
      writer.stop(reason);
      onLeft(reason);
    };
    const { error } = await send("respond", [VISITOR, this.#status, this.#headers, true]);
    if (error) return leave();
    departure().then(leave);
    await writer.run();
  }
}
