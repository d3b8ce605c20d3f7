// Node's `Buffer`, from the package `buffer`. That lacks base64url, and converts text far more slowly than the engine.

import { decodeWithBom, encode } from "./encoding.js";
import { Buffer } from "./packages.js";

const { from, isEncoding, byteLength } = Buffer;
const { toString, write } = Buffer.prototype;

/** @type {(encoding: unknown) => string} */
const nameOf = (encoding) => (typeof encoding === "string" && encoding ? encoding.toLowerCase().replace("-", "") : "utf8");
/** @type {(argument: unknown) => unknown} */
const known = (argument) => (nameOf(argument) === "base64url" ? "base64" : argument);

/** @type {Map<string, (bytes: any) => string>} */
const PRINTERS = new Map([
  ["utf8", (/** @type {any} */ bytes) => decodeWithBom(bytes)],
  ["hex", (bytes) => bytes.toHex()],
  ["base64", (bytes) => bytes.toBase64()],
  ["base64url", (bytes) => bytes.toBase64({ alphabet: "base64url", omitPadding: true })],
]);

/**
 * Node stops at the first pair that is not hexadecimal, where the package would read half of it.
 * @param {string} text
 */
function validHex(text) {
  const invalidAt = text.search(/[^\da-f]/i);
  const length = invalidAt < 0 ? text.length : invalidAt;
  return text.slice(0, length - (length % 2));
}

/** @param {string} text */
function fromBase64(text) {
  try {
    return Reflect.get(Uint8Array, "fromBase64")(text.replaceAll("-", "+").replaceAll("_", "/")).buffer;
  } catch {
    // Node skips the characters that do not belong.
    return from(text, "base64");
  }
}

Object.assign(Buffer, {
  /** @type {(value: unknown, encoding?: unknown, length?: unknown) => Uint8Array} */
  from(value, encoding, length) {
    if (typeof value === "string" && nameOf(encoding) === "utf8") return from(encode(value));
    if (typeof value === "string" && nameOf(encoding).startsWith("base64")) return from(fromBase64(value));
    return from(value, known(encoding), length);
  },
  isEncoding: (/** @type {unknown} */ encoding) => isEncoding(known(encoding)),
  /** @type {(value: unknown, encoding?: unknown) => number} */
  byteLength: (value, encoding) =>
    typeof value === "string" && nameOf(encoding) === "utf8" ? encode(value).byteLength : byteLength(value, known(encoding)),
});

Object.assign(Buffer.prototype, {
  /** @type {(this: Uint8Array, encoding?: unknown, start?: number, end?: number) => string} */
  toString(encoding, start = 0, end = Infinity) {
    const print = PRINTERS.get(nameOf(encoding));
    return print ? print(this.subarray(Math.max(start, 0), Math.max(end, 0))) : toString.call(this, encoding, start, end);
  },
  /** @type {(text: string, ...rest: unknown[]) => number} */
  write(text, ...rest) {
    const isHex = typeof text === "string" && rest.some((argument) => nameOf(argument) === "hex");
    return write.call(this, isHex ? validHex(text) : text, ...rest.map(known));
  },
});

// The package accepts only a `Buffer` as the first argument of these methods. The view shares the array's memory.
for (const name of ["copy", "equals", "indexOf", "lastIndexOf"]) {
  const method = Buffer.prototype[name];
  Buffer.prototype[name] = function (/** @type {any} */ other, /** @type {unknown[]} */ ...rest) {
    const isPlain = other instanceof Uint8Array && !Buffer.isBuffer(other);
    return method.call(this, isPlain ? from(other.buffer, other.byteOffset, other.byteLength) : other, ...rest);
  };
}

// Node has these in both spellings.
for (const name of Object.keys(Buffer.prototype).filter((name) => name.includes("UInt"))) {
  Buffer.prototype[name.replace("UInt", "Uint")] ??= Buffer.prototype[name];
}

export { Buffer };
