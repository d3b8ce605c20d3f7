// `node:crypto`, on the primitives of `crypto.subtle`.

import { crypto } from "../crypto.js";
import { areEqual, randomBytes as hostRandomBytes, toInteger } from "../keys.js";
import { viewOf } from "../webidl.js";
import { ECDH, Sign, Verify, signSync, verifySync } from "./asymmetric.js";
import { Cipheriv, Decipheriv } from "./ciphers.js";
import { Hash, Hmac, hkdfSync, pbkdf2Sync } from "./hashes.js";
import { generateKeyPairSync } from "./key-objects.js";
import { inRange, missingFrom, output, refuse, withCallback } from "./support.js";

export { constants, privateDecrypt, publicEncrypt } from "./asymmetric.js";
export { getCiphers } from "./ciphers.js";
export { KeyObject, createPrivateKey, createPublicKey, createSecretKey } from "./key-objects.js";
export { Cipheriv, Decipheriv, ECDH, Hash, Hmac, Sign, Verify, generateKeyPairSync, hkdfSync, pbkdf2Sync, crypto as webcrypto };

const missing = missingFrom("crypto");
export const { Certificate, X509Certificate, checkPrime, checkPrimeSync, generatePrime, generatePrimeSync } = missing;
export const { DiffieHellman, createDiffieHellman, createDiffieHellmanGroup, diffieHellman, getDiffieHellman } = missing;
export const { generateKey, generateKeySync, getCipherInfo, privateEncrypt, publicDecrypt, scrypt, scryptSync } = missing;

/** The host's limit for one request of random bytes. */
const RANDOM_BYTES_MAX = 65536;
/** `randomInt` draws numbers below this one. */
const RANDOM_INT_END = 2 ** 48;

/** @type {(type: new (...args: any[]) => object) => (...args: unknown[]) => object} */
const factory = (type) => (...args) => new type(...args);

export const [createHash, createHmac, createSign, createVerify] = [Hash, Hmac, Sign, Verify].map(factory);
export const [createCipheriv, createDecipheriv, createECDH] = [Cipheriv, Decipheriv, ECDH].map(factory);
export const [sign, verify, hkdf, pbkdf2, randomFill] = [signSync, verifySync, hkdfSync, pbkdf2Sync, randomFillSync].map(withCallback);
export const { subtle, getRandomValues, randomUUID } = crypto;
export const getCurves = () => ["prime256v1", "secp384r1", "secp521r1"];
export const getHashes = () => ["md5", "sha1", "sha256", "sha384", "sha512"];
export const getFips = () => 0;

/** @param {unknown} name @param {unknown} data */
export const hash = (name, data, encoding = "hex") => new Hash(name).update(data).digest(encoding);

/** @type {(type: string, options?: object) => Promise<{ publicKey: unknown, privateKey: unknown }>} */
const generatePair = async (type, options) => generateKeyPairSync(type, options);

/** @param {string} type @param {any[]} rest */
export function generateKeyPair(type, ...rest) {
  const callback = rest.pop();
  generatePair(type, rest[0]).then(({ publicKey, privateKey }) => callback(null, publicKey, privateKey), callback);
}
Reflect.set(generateKeyPair, Symbol.for("nodejs.util.promisify.custom"), generatePair);

/** @param {any} buffer @param {number} offset @param {number} [size] */
export function randomFillSync(buffer, offset = 0, size = undefined) {
  const [bytes, unit] = [viewOf(buffer), buffer.BYTES_PER_ELEMENT ?? 1];
  const start = inRange("offset", offset * unit, 0, bytes.length);
  const end = size === undefined ? bytes.length : start + inRange("size", size * unit, 0, bytes.length - start);
  for (let at = start; at < end; at += RANDOM_BYTES_MAX) bytes.set(hostRandomBytes(Math.min(end - at, RANDOM_BYTES_MAX)), at);
  return buffer;
}

export const randomBytes = withCallback((size) => output(randomFillSync(new Uint8Array(inRange("size", Math.floor(size), 0)))));

export const randomInt = withCallback((first, second) => {
  const [min, max] = second === undefined ? [0, first] : [first, second];
  inRange("min", min, Number.MIN_SAFE_INTEGER, Number.MAX_SAFE_INTEGER);
  const range = inRange("max", max, min + 1, Math.min(min + RANDOM_INT_END - 1, Number.MAX_SAFE_INTEGER)) - min;
  for (;;) {
    // The highest numbers are drawn again, because they would favour the low results.
    const drawn = Number(toInteger(hostRandomBytes(6)));
    if (drawn < RANDOM_INT_END - (RANDOM_INT_END % range)) return min + (drawn % range);
  }
});

/** @param {unknown} a @param {unknown} b */
export function timingSafeEqual(a, b) {
  if (viewOf(a).length === viewOf(b).length) return areEqual(viewOf(a), viewOf(b));
  return refuse("ERR_CRYPTO_TIMING_SAFE_EQUAL_LENGTH", "Input buffers must have the same byte length", RangeError);
}
