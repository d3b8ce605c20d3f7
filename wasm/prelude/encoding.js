// `TextEncoder` and `TextDecoder`. The host has the encodings.

import { host } from "./host.js";
import { concat, dictionary, expose, usv, viewOf } from "./webidl.js";

/**
 * Converts any value, even a symbol, to text without lone surrogates.
 * @type {(value: unknown) => string}
 */
export const wellFormed = (value) => /** @type {any} */ (String(value)).toWellFormed();

/**
 * Returns a copy of the bytes of a buffer or a view.
 * @type {(source: unknown) => ArrayBuffer}
 */
export const bufferOf = (source) => viewOf(source).slice().buffer;

/** @type {(text: string) => ArrayBuffer} */
export const encode = (text) => host("encode", "", usv(text));
/** @type {(bytes: ArrayBuffer) => string} */
export const decode = (bytes) => host("decode", '["utf-8",false,false]', bytes);
/** @type {(bytes: Uint8Array) => string} */
export const decodeWithBom = (bytes) => host("decode", '["utf-8",false,true]', bufferOf(bytes));

export class TextEncoder {
  get encoding() {
    return "utf-8";
  }

  encode(text = "") {
    return new Uint8Array(encode(text));
  }

  /** @param {string} text @param {Uint8Array} destination */
  encodeInto(text, destination) {
    if (!(destination instanceof Uint8Array)) throw new TypeError("the destination must be a Uint8Array");
    const bytes = new Uint8Array(encode(`${text}`.slice(0, destination.length)));
    let written = Math.min(bytes.length, destination.length);
    while ((bytes[written] & 0xc0) === 0x80) written--;
    const fitting = bytes.subarray(0, written);
    if (written) destination.set(fitting);
    return { read: decodeWithBom(fitting).length, written };
  }
}

/**
 * Returns how many of the bytes can be decoded without knowing those that follow.
 * @param {string} encoding @param {Uint8Array} bytes
 */
function completeLength(encoding, bytes) {
  let end = bytes.length;
  if (encoding === "utf-8") {
    let lead = end - 1;
    while (lead > end - 3 && (bytes[lead] & 0xc0) === 0x80) lead--;
    const [first, second] = [bytes[lead], bytes[lead + 1]];
    const length = first > 0xf4 ? 1 : first >= 0xf0 ? 4 : first >= 0xe0 ? 3 : first >= 0xc2 ? 2 : 1;
    const isLow = second < (first === 0xe0 ? 0xa0 : first === 0xf0 ? 0x90 : 0x80);
    const isHigh = second > (first === 0xed ? 0x9f : first === 0xf4 ? 0x8f : 0xbf);
    return lead + length > end && !isLow && !isHigh ? lead : end;
  }
  if (encoding.startsWith("utf-16")) {
    end -= end % 2;
    return (bytes[end - (encoding === "utf-16le" ? 1 : 2)] & 0xfc) === 0xd8 ? end - 2 : end;
  }
  // This encoding has modes that last, so it is decoded when the input ends.
  if (encoding === "iso-2022-jp") return 0;
  // In the other encodings with several bytes for a character, a byte below "0" always stands alone.
  if (/^(gb|big5|euc|shift)/.test(encoding)) while (end > 0 && bytes[end - 1] >= 0x30) end--;
  return end;
}

const NOTHING = new Uint8Array(0);

export class TextDecoder {
  #encoding;
  #fatal;
  #ignoreBOM;
  /** The start of a character whose end has not arrived. */
  #rest = NOTHING;
  #hasStarted = false;

  /** @param {unknown} label @param {unknown} options */
  constructor(label = "utf-8", options = undefined) {
    const { fatal, ignoreBOM } = dictionary(options);
    this.#encoding = /** @type {string} */ (host("encoding", "", usv(label)) ?? "replacement");
    if (this.#encoding === "replacement") throw new RangeError(`the encoding ${label} is not supported`);
    this.#fatal = Boolean(fatal);
    this.#ignoreBOM = Boolean(ignoreBOM);
  }

  get encoding() {
    return this.#encoding;
  }

  get fatal() {
    return this.#fatal;
  }

  get ignoreBOM() {
    return this.#ignoreBOM;
  }

  /** @type {(source?: unknown, options?: unknown) => string} */
  decode(source = NOTHING, options = undefined) {
    const goesOn = Boolean(dictionary(options).stream);
    const bytes = concat([this.#rest, viewOf(source)]);
    const end = goesOn ? completeLength(this.#encoding, bytes) : bytes.length;
    const settings = JSON.stringify([this.#encoding, this.#fatal, this.#ignoreBOM || this.#hasStarted]);
    const text = host("decode", settings, end === bytes.length ? bytes.buffer : bytes.buffer.slice(0, end));
    this.#rest = bytes.slice(end);
    this.#hasStarted = goesOn && (this.#hasStarted || end > 0);
    if (text === undefined) throw new TypeError(`the data is not valid ${this.#encoding}`);
    return text;
  }
}

expose(TextEncoder, TextDecoder);

/**
 * Sets an own property, also if its name is `__proto__`.
 * @type {(object: object, key: string, value: unknown) => void}
 */
export const define = (object, key, value) =>
  void Object.defineProperty(object, key, { value, writable: true, enumerable: true, configurable: true });
