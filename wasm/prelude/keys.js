// `CryptoKey`, and what the algorithms of `crypto.subtle` share: the host's primitives, errors and JSON Web Keys.

import { host } from "./host.js";
import { INTERNAL, checkInternal, concat, expose } from "./webidl.js";

/** @typedef {Uint8Array<ArrayBuffer>} Bytes */
/** @typedef {Record<string, any>} Params An algorithm's `name` and parameters, after they have been checked. */
/** @typedef {{ type: string, algorithm: Params, material: any }} Key */
/** @typedef {Key & { extractable: boolean, usages: string[] }} KeyState */

/**
 * An algorithm. `params` names the parameters of each of its operations, with `?` after an optional one.
 * @typedef {object} Algorithm
 * @property {Record<string, string>} params
 * @property {Record<string, string[]>} usages What each type of key may be used for.
 * @property {(params: Params) => Key[]} [generateKey] Returns a secret key, or a public and a private one.
 * @property {(params: Params, format: string, data: any) => Key} importKey
 * @property {(key: Key, format: string) => Bytes | Params | undefined} [exportKey]
 * @property {(params: Params, key: Key, data: Bytes) => Bytes} [sign]
 * @property {(params: Params, key: Key, data: Bytes, signature: Bytes) => boolean} [verify]
 * @property {(params: Params, key: Key, data: Bytes) => Bytes} [encrypt]
 * @property {(params: Params, key: Key, data: Bytes) => Bytes} [decrypt]
 * @property {(params: Params, key: Key, bits: number | null) => Bytes} [deriveBits]
 * @property {(params: Params) => number | null} [keyLength] The number of bits that `deriveKey` needs for a key.
 */

/** The host's limit for the inputs of one primitive. */
const INPUT_BYTES_MAX = 32 << 20;

/** The size of each hash in bytes. */
export const HASHES = /** @type {Record<string, number>} */ ({ "SHA-1": 20, "SHA-256": 32, "SHA-384": 48, "SHA-512": 64 });

/** @type {(name: string, message: string) => never} */
export const fail = (name, message) => {
  throw new DOMException(message, name);
};

/** @type {(holds: unknown, message: string) => void} */
export const checkData = (holds, message) => void (holds || fail("DataError", message));
/** @type {(holds: unknown, message: string) => void} */
export const checkOperation = (holds, message) => void (holds || fail("OperationError", message));

/**
 * Runs a primitive of the host, which returns nothing if it refuses the inputs.
 * @type {(name: string, variant: string, inputs: Uint8Array[], count?: number) => Bytes | undefined}
 */
export function attempt(name, variant, inputs, count = 0) {
  const lengths = inputs.map((input) => input.length);
  checkOperation(lengths.reduce((a, b) => a + b) <= INPUT_BYTES_MAX, "crypto.subtle takes at most 32 MiB at once");
  const head = JSON.stringify([name, variant, count, lengths]);
  const result = host(/^(sign|rsa)/.test(name) ? "sign" : "crypto", head, concat(inputs).buffer);
  return result && new Uint8Array(result);
}

/** @type {(name: string, variant: string, inputs: Uint8Array[], count?: number) => Bytes} */
export const primitive = (name, variant, inputs, count) =>
  attempt(name, variant, inputs, count) ?? fail("OperationError", "the operation failed for these inputs");

/** @type {(hash: string, ...parts: ArrayLike<number>[]) => Bytes} */
export const digest = (hash, ...parts) => primitive("digest", hash, [concat(parts)]);

/** @type {(length: number) => Bytes} */
export const randomBytes = (length) => new Uint8Array(host("random", String(length)));

/**
 * Compares every byte, so that the time does not reveal where they differ.
 * @type {(a: Uint8Array, b: Uint8Array) => boolean}
 */
export const areEqual = (a, b) => a.reduce((difference, byte, n) => difference | (byte ^ b[n]), a.length ^ b.length) === 0;

/** @type {(a: Uint8Array, b: Uint8Array) => Bytes} */
export const xor = (a, b) => a.map((byte, n) => byte ^ b[n]);

/** @type {(hex: string) => Bytes} */
export const fromHex = (hex) => Reflect.get(Uint8Array, "fromHex")(hex);
/** @type {(bytes: any) => bigint} */
export const toInteger = (bytes) => BigInt(`0x0${bytes.toHex()}`);

/**
 * Returns a number in big-endian bytes, at least `length` of them.
 * @param {bigint | number} number
 */
export function fromInteger(number, length = 1) {
  const hex = number.toString(16);
  return fromHex(hex.padStart(Math.max(2 * length, hex.length + (hex.length % 2)), "0"));
}

/**
 * Returns the first `bits` bits, or all if that is null.
 * @type {(bytes: Bytes, bits: number | null) => Bytes}
 */
export function firstBits(bytes, bits) {
  if (bits === null) return bytes;
  checkOperation(bits <= bytes.length * 8, `there are only ${bytes.length * 8} bits`);
  const first = bytes.slice(0, Math.ceil(bits / 8));
  if (bits % 8) first[first.length - 1] &= 0xff00 >> (bits % 8);
  return first;
}

/** @type {(bytes: any) => string} */
export const toBase64Url = (bytes) => bytes.toBase64({ alphabet: "base64url", omitPadding: true });

/** @type {(jwk: Params, name: string) => Bytes} */
export function jwkBytes(jwk, name) {
  try {
    return Reflect.get(Uint8Array, "fromBase64")(jwk[name].replaceAll("-", "+").replaceAll("_", "/"));
  } catch {
    return fail("DataError", `the key's "${name}" is missing or is not base64url`);
  }
}

/**
 * Checks the type of a JSON Web Key, and its algorithm if it names one and `algs` lists those that fit.
 * @param {Params} jwk @param {string} kty @param {string[]} [algs]
 */
export function checkJwk(jwk, kty, algs) {
  checkData(jwk.kty === kty, `the key's "kty" must be ${kty}`);
  checkData(!algs || jwk.alg === undefined || algs.includes(jwk.alg), `the key's "alg" must be ${algs?.[0]}`);
}

/** @type {(key: unknown) => KeyState} */
export let stateOf;

export class CryptoKey {
  #state;
  /** The script gets copies, so that it cannot change what the key does. */
  #shown;

  static {
    stateOf = (key) => {
      if (!(key instanceof CryptoKey)) throw new TypeError("expected a CryptoKey");
      return key.#state;
    };
  }

  /** @param {unknown} token @param {KeyState} state */
  constructor(token, state) {
    checkInternal(token);
    const algorithm = { ...state.algorithm };
    if (algorithm.hash) algorithm.hash = { name: algorithm.hash };
    if (algorithm.publicExponent) algorithm.publicExponent = algorithm.publicExponent.slice();
    this.#state = state;
    this.#shown = { algorithm, usages: [...state.usages] };
  }

  get type() {
    return this.#state.type;
  }

  get extractable() {
    return this.#state.extractable;
  }

  get algorithm() {
    return this.#shown.algorithm;
  }

  get usages() {
    return this.#shown.usages;
  }
}

expose(CryptoKey);

/** @type {(key: CryptoKey) => CryptoKey} */
export const cloneKey = (key) => new CryptoKey(INTERNAL, stateOf(key));
