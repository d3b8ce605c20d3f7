// `Blob` and `File`.

import { decode, encode } from "./encoding.js";
import { streams } from "./packages.js";
import { concat, dictionary, expose, isBytes, need, oneOf, sequence, usv, viewOf } from "./webidl.js";

/**
 * Returns the bytes of a blob, which the caller must not change.
 * @type {(blob: Blob) => Uint8Array<ArrayBuffer>}
 */
export let bytesOf;

/**
 * Returns a stream of the bytes that `take` returns at the first read.
 * @param {() => Uint8Array<ArrayBuffer>} take
 * @returns {ReadableStream}
 */
export const streamOf = (take) =>
  new streams.ReadableStream({
    type: "bytes",
    pull(controller) {
      const bytes = take();
      if (bytes.length) controller.enqueue(bytes);
      controller.close();
      controller.byobRequest?.respond(0);
    },
  });

/** @type {(value: number) => number} */
const roundToEven = (value) => (Math.abs(value % 1) === 0.5 ? 2 * Math.round(value / 2) : Math.round(value));

export class Blob {
  #bytes;
  #type;

  static {
    bytesOf = (blob) => blob.#bytes;
  }

  /** @param {unknown} parts @param {unknown} options */
  constructor(parts = [], options = undefined) {
    const chunks = sequence(parts).map((part) => {
      if (part instanceof Blob) return part.#bytes;
      return isBytes(part) ? viewOf(part) : usv(part);
    });
    const isNative = oneOf(dictionary(options).endings ?? "transparent", ["transparent", "native"], "endings") === "native";
    const { type = "" } = dictionary(options);
    /** @type {(text: string) => Uint8Array} */
    const encoded = (text) => new Uint8Array(encode(isNative ? text.replace(/\r\n?/g, "\n") : text));
    this.#bytes = concat(chunks.map((chunk) => (typeof chunk === "string" ? encoded(chunk) : chunk)));
    const text = `${type}`;
    this.#type = /^[ -~]*$/.test(text) ? text.toLowerCase() : "";
  }

  get size() {
    return this.#bytes.length;
  }

  get type() {
    return this.#type;
  }

  /** @param {unknown} start @param {unknown} end @param {unknown} type */
  slice(start = 0, end = Infinity, type = "") {
    return new Blob([this.#bytes.subarray(roundToEven(Number(start)), roundToEven(Number(end)))], { type });
  }

  stream() {
    return streamOf(() => this.#bytes.slice());
  }

  async text() {
    return decode(this.#bytes.buffer);
  }

  async arrayBuffer() {
    return this.#bytes.buffer.slice(0);
  }

  async bytes() {
    return this.#bytes.slice();
  }
}

export class File extends Blob {
  #name;
  #lastModified;

  /** @param {unknown} parts @param {unknown} name @param {unknown} options */
  constructor(parts, name, options = undefined) {
    need(arguments, 2);
    super(sequence(parts), options);
    const { lastModified = Date.now() } = dictionary(options);
    this.#name = usv(name);
    this.#lastModified = Math.trunc(Number(lastModified)) || 0;
  }

  get name() {
    return this.#name;
  }

  get lastModified() {
    return this.#lastModified;
  }
}

expose(Blob, File);
