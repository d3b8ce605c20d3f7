// `TextEncoder`, `TextDecoder` and `structuredClone`.

import { host } from "./host.js";

/**
 * Converts a value to text without lone surrogates.
 * @param {unknown} value
 * @returns {string}
 */
export const wellFormed = (value) => /** @type {any} */ (String(value)).toWellFormed();

/**
 * Returns a copy of the bytes of a buffer or a view.
 * @param {unknown} source
 * @returns {ArrayBuffer}
 */
export function bufferOf(source) {
  if (source instanceof ArrayBuffer) return source.slice(0);
  if (!ArrayBuffer.isView(source)) throw new TypeError("expected an ArrayBuffer, a typed array or a DataView");
  return new Uint8Array(source.buffer, source.byteOffset, source.byteLength).slice().buffer;
}

/** @type {(text: string) => ArrayBuffer} */
export const encode = (text) => host("encode", "", wellFormed(text));
/** @type {(bytes: ArrayBuffer) => string} */
export const decode = (bytes) => host("decode", '["utf-8",false,false]', bytes);

export class TextEncoder {
  encoding = "utf-8";

  encode(text = "") {
    return new Uint8Array(encode(text));
  }
}

export class TextDecoder {
  /** @param {{ fatal?: boolean, ignoreBOM?: boolean }} options */
  constructor(label = "utf-8", options = {}) {
    /** @type {string} */
    this.encoding = host("encoding", "", String(label));
    if (!this.encoding) throw new RangeError(`the encoding ${label} is not supported`);
    this.fatal = Boolean(options.fatal);
    this.ignoreBOM = Boolean(options.ignoreBOM);
  }

  /**
   * @param {unknown} source
   * @param {{ stream?: boolean }} options
   * @returns {string}
   */
  decode(source = new ArrayBuffer(0), options = {}) {
    if (options.stream) throw new TypeError("decoding in pieces is not supported");
    const text = host("decode", JSON.stringify([this.encoding, this.fatal, this.ignoreBOM]), bufferOf(source));
    if (text === undefined) throw new TypeError(`the data is not valid ${this.encoding}`);
    return text;
  }
}

/** @param {unknown} original */
export function structuredClone(original) {
  const seen = new Map();
  /** @type {(value: any) => any} */
  const clone = (value) => {
    if (["function", "symbol"].includes(typeof value)) {
      throw new DOMException(`a ${typeof value} cannot be cloned`, "DataCloneError");
    }
    if (typeof value !== "object" || value === null) return value;
    if (seen.has(value)) return seen.get(value);
    if (value instanceof ArrayBuffer) return value.slice(0);
    if (ArrayBuffer.isView(value)) return Reflect.construct(value.constructor, [bufferOf(value)]);
    if (value instanceof Date || value instanceof RegExp) return Reflect.construct(value.constructor, [value]);
    if (value instanceof Error) return Object.assign(new Error(value.message), { name: value.name });
    /** @type {any} */
    const copy = value instanceof Map ? new Map() : value instanceof Set ? new Set() : Array.isArray(value) ? [] : {};
    seen.set(value, copy);
    if (value instanceof Map) for (const [key, item] of value) copy.set(clone(key), clone(item));
    else if (value instanceof Set) for (const item of value) copy.add(clone(item));
    else for (const key of Object.keys(value)) define(copy, key, clone(value[key]));
    return copy;
  };
  return clone(original);
}

/**
 * Sets an own property, also if its name is `__proto__`.
 * @type {(object: object, key: string, value: unknown) => void}
 */
export const define = (object, key, value) =>
  void Object.defineProperty(object, key, { value, writable: true, enumerable: true, configurable: true });
