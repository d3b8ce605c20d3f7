// The hashes and key derivations of `node:crypto`. The host computes them, but for MD5, which is from `@noble/hashes`.

import * as noble from "bundle:hashes";
import { HASHES, primitive } from "../keys.js";
import { SYMMETRIC } from "../symmetric.js";
import { concat, unsupported } from "../webidl.js";
import { secretOf } from "./key-objects.js";
import { NotAStream, bytesOf, inRange, output, refuse } from "./support.js";

/** @typedef {import("../keys.js").Bytes} Bytes */

/**
 * Returns the name that `crypto.subtle` has for a hash.
 * @param {unknown} name
 */
export function hashName(name) {
  const known = String(name).toUpperCase().replace(/^(RSA-)?SHA-?(\d+)(WITHRSAENCRYPTION)?$/, "SHA-$2");
  return known in HASHES ? known : unsupported(`the hash ${name} is not supported here`);
}

/** @param {unknown} name */
const isMd5 = (name) => String(name).toLowerCase() === "md5";

/** Collects a message, because the host takes it whole. */
export class Collector extends NotAStream {
  /** @type {Bytes[] | undefined} */
  #parts = [];

  #unfinished() {
    return this.#parts ?? refuse("ERR_CRYPTO_HASH_FINALIZED", "Digest already called");
  }

  /** @param {unknown} data @param {string} [encoding] */
  update(data, encoding) {
    this.#unfinished().push(bytesOf(data, encoding));
    return this;
  }

  /** @param {Collector} collector */
  static peek(collector) {
    return concat(collector.#unfinished());
  }

  /** @param {Collector} collector */
  static finish(collector) {
    const message = Collector.peek(collector);
    collector.#parts = undefined;
    return message;
  }
}

export class Hash extends Collector {
  #name;

  /** @param {unknown} name */
  constructor(name) {
    super();
    this.#name = isMd5(name) ? "md5" : hashName(name);
  }

  copy() {
    return new Hash(this.#name).update(Collector.peek(this));
  }

  /** @param {string} [encoding] */
  digest(encoding) {
    const message = Collector.finish(this);
    return output(isMd5(this.#name) ? noble.md5(message) : primitive("digest", this.#name, [message]), encoding);
  }
}

export class Hmac extends Collector {
  #name;
  #key;

  /** @param {unknown} name @param {unknown} key @param {{ encoding?: string }} [options] */
  constructor(name, key, options) {
    super();
    this.#name = isMd5(name) ? "md5" : hashName(name);
    this.#key = secretOf(key, options?.encoding);
  }

  /** @param {string} [encoding] */
  digest(encoding) {
    const inputs = [this.#key, Collector.finish(this)];
    return output(isMd5(this.#name) ? noble.hmac(noble.md5, ...inputs) : primitive("hmac", this.#name, inputs), encoding);
  }
}

/** @type {(password: unknown, salt: unknown, iterations: number, length: number, hash: unknown) => Uint8Array} */
export function pbkdf2Sync(password, salt, iterations, length, hash) {
  const params = { hash: hashName(hash), salt: bytesOf(salt), iterations: inRange("iterations", iterations, 1) };
  const key = { type: "secret", algorithm: {}, material: bytesOf(password) };
  return output(/** @type {Bytes} */ (SYMMETRIC.PBKDF2.deriveBits?.(params, key, 8 * inRange("keylen", length, 0))));
}

/** @type {(hash: unknown, key: unknown, salt: unknown, info: unknown, length: number) => ArrayBuffer} */
export const hkdfSync = (hash, key, salt, info, length) =>
  primitive("hkdf", hashName(hash), [secretOf(key), bytesOf(salt), bytesOf(info)], inRange("keylen", length, 0)).buffer;
