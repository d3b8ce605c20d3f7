// `crypto` with random values, digests and HMAC, and `Math.random`.

import { bufferOf } from "./encoding.js";
import { host } from "./host.js";

/** @type {(length: number) => ArrayBuffer} */
const randomBytes = (length) => host("random", String(length));
/** @type {(algorithm: any) => string} */
const nameOf = (algorithm) => String(algorithm?.name ?? algorithm).toUpperCase();
/** @type {WeakMap<object, number[]>} */
const secrets = new WeakMap();

/** @type {(what: string) => never} */
const unsupported = (what) => {
  throw new DOMException(`${what} is not supported: crypto.subtle has SHA-1, SHA-2 and HMAC`, "NotSupportedError");
};

/** @type {(algorithm: unknown, key: any, data: unknown) => ArrayBuffer} */
function hmac(algorithm, key, data) {
  if (nameOf(algorithm) !== "HMAC") unsupported(nameOf(algorithm));
  if (!secrets.has(key)) throw new TypeError("the key must come from importKey");
  const hash = key.algorithm.hash.name;
  return host("hmac", JSON.stringify([hash, secrets.get(key)]), bufferOf(data)) ?? unsupported(hash);
}

const subtle = {
  /** @type {(algorithm: unknown, data: unknown) => Promise<ArrayBuffer>} */
  digest: async (algorithm, data) =>
    host("digest", JSON.stringify(nameOf(algorithm)), bufferOf(data)) ?? unsupported(nameOf(algorithm)),

  /** @type {(format: string, data: unknown, algorithm: any, extractable: boolean, usages: any) => Promise<any>} */
  importKey: async (format, data, algorithm, extractable, usages) => {
    if (format !== "raw" || nameOf(algorithm) !== "HMAC") unsupported(`a ${format} key for ${nameOf(algorithm)}`);
    const hash = { name: nameOf(algorithm.hash) };
    const key = { type: "secret", algorithm: { name: "HMAC", hash }, extractable, usages };
    secrets.set(key, [...new Uint8Array(bufferOf(data))]);
    return key;
  },

  /** @type {(algorithm: unknown, key: object, data: unknown) => Promise<ArrayBuffer>} */
  sign: async (algorithm, key, data) => hmac(algorithm, key, data),

  /** @type {(algorithm: unknown, key: object, signature: unknown, data: unknown) => Promise<boolean>} */
  verify: async (algorithm, key, signature, data) => {
    const [right, given] = [new Uint8Array(hmac(algorithm, key, data)), new Uint8Array(bufferOf(signature))];
    // Every byte is compared, so that the time does not reveal where they differ.
    return right.reduce((difference, byte, n) => difference | (byte ^ given[n]), right.length ^ given.length) === 0;
  },
};

export const crypto = {
  subtle,

  /** @param {ArrayBufferView} array */
  getRandomValues(array) {
    if (!ArrayBuffer.isView(array)) throw new TypeError("expected a typed array");
    if (array.byteLength > 65536) throw new DOMException("at most 65536 bytes at once", "QuotaExceededError");
    new Uint8Array(array.buffer, array.byteOffset, array.byteLength).set(new Uint8Array(randomBytes(array.byteLength)));
    return array;
  },

  randomUUID() {
    const bytes = new Uint8Array(randomBytes(16));
    bytes[6] = (bytes[6] & 0x0f) | 0x40;
    bytes[8] = (bytes[8] & 0x3f) | 0x80;
    const hex = Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");
    return hex.replace(/(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");
  },
};

let pool = new Uint32Array(0);
let used = 0;

/** Replaces `Math.random`, whose seed is part of the snapshot and would be the same in every call. */
export function random() {
  if (used === pool.length) [pool, used] = [new Uint32Array(randomBytes(1024)), 0];
  return ((pool[used++] >>> 11) * 2 ** 32 + pool[used++]) / 2 ** 53;
}
