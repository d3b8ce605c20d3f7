// The DER encoding of keys: SubjectPublicKeyInfo (`spki`) and PrivateKeyInfo (`pkcs8`).

import { areEqual, checkData, fail, fromHex, fromInteger } from "./keys.js";
import { concat } from "./webidl.js";

/** @typedef {import("./keys.js").Bytes} Bytes */

export const [INTEGER, BIT_STRING, OCTET_STRING, SEQUENCE] = [2, 3, 4, 0x30];

/** @type {(tag: number, ...parts: ArrayLike<number>[]) => Bytes} */
export function write(tag, ...parts) {
  const content = concat(parts);
  const length = fromInteger(content.length);
  return concat([content.length < 0x80 ? [tag] : [tag, 0x80 | length.length], length, content]);
}

/**
 * Returns the tag and the content of each element.
 * @param {Bytes} bytes
 */
export function elements(bytes) {
  const found = [];
  for (let at = 0; at < bytes.length;) {
    const [tag, first] = [bytes[at], bytes[at + 1]];
    const start = at + 2 + (first > 0x80 ? first - 0x80 : 0);
    at = start + (first > 0x80 ? bytes.subarray(at + 2, start).reduce((sum, byte) => sum * 256 + byte, 0) : first);
    checkData(at <= bytes.length, "the key is not valid DER");
    found.push({ tag, content: bytes.slice(start, at) });
  }
  return found;
}

/**
 * Returns the contents of the first elements, which must have these tags.
 * @type {(bytes: Bytes, ...tags: number[]) => Bytes[]}
 */
export function read(bytes, ...tags) {
  const found = elements(bytes);
  return tags.map((tag, n) => (found[n]?.tag === tag ? found[n].content : fail("DataError", "the key has another format")));
}

/**
 * Wraps a key in `spki` or `pkcs8`. `identifier` is the content of its AlgorithmIdentifier, in hexadecimal.
 * @type {(format: string, identifier: string, key: Bytes) => Bytes}
 */
export function wrap(format, identifier, key) {
  const algorithm = write(SEQUENCE, fromHex(identifier));
  if (format === "spki") return write(SEQUENCE, algorithm, write(BIT_STRING, [0], key));
  return write(SEQUENCE, write(INTEGER, [0]), algorithm, write(OCTET_STRING, key));
}

/** @type {(format: string, identifier: string, bytes: Bytes) => Bytes} */
export function unwrap(format, identifier, bytes) {
  const [info] = read(bytes, SEQUENCE);
  const tags = format === "spki" ? [SEQUENCE, BIT_STRING] : [INTEGER, SEQUENCE, OCTET_STRING];
  const [algorithm, key] = read(info, ...tags).slice(-2);
  checkData(areEqual(algorithm, fromHex(identifier)), "the key is for another algorithm or curve");
  return format === "spki" ? key.slice(1) : key;
}

/**
 * Returns whether `format` is the DER format of the key's type. It throws if it is that of the other type.
 * @type {(key: import("./keys.js").Key, format: string) => boolean}
 */
export function isDerOf(key, format) {
  if (format === (key.type === "public" ? "pkcs8" : "spki")) {
    fail("InvalidAccessError", `a ${key.type} key cannot be exported as ${format}`);
  }
  return format === "spki" || format === "pkcs8";
}
