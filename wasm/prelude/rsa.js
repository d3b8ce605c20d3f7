// RSA in `crypto.subtle`: the forms of its keys, and the search for primes. The host does the rest.

import { INTEGER, SEQUENCE, isDerOf, read, unwrap, wrap, write } from "./der.js";
import { HASHES, attempt, checkData, checkJwk, checkOperation, fromInteger } from "./keys.js";
import { jwkBytes, primitive, randomBytes, toBase64Url, toInteger } from "./keys.js";
import { unsupported } from "./webidl.js";

/** @typedef {import("./keys.js").Algorithm} Algorithm */
/** @typedef {import("./keys.js").Bytes} Bytes */
/** @typedef {import("./keys.js").Params} Params */
/** @typedef {import("./keys.js").Key} Key Its material is a list of the numbers in `FIELDS`. */

/** The numbers of a private key, in the order of PKCS #1. A public key has the first two. */
const FIELDS = ["n", "e", "d", "p", "q", "dp", "dq", "qi"];
const RSA_ENCRYPTION = "06092a864886f70d0101010500";

/** @type {(params: Params, numbers: bigint[]) => Key} */
function keyOf({ name, hash }, numbers) {
  const [n, e, d, p, q, dp, dq, qi] = numbers;
  const modulusLength = n.toString(2).length;
  if (modulusLength < 1024 || modulusLength > 8192) unsupported("an RSA key must have 1024 to 8192 bits");
  checkData(n % 2n && e % 2n && e > 1n && e < 1n << 32n, "the RSA key is not valid");
  const isConsistent = () => p > 1n && q > 1n && p * q === n && (qi * q) % p === 1n && d < n;
  checkData(d === undefined || (isConsistent() && d % (p - 1n) === dp && d % (q - 1n) === dq), "the RSA key is not valid");
  const algorithm = { name, modulusLength, publicExponent: fromInteger(e), hash };
  return { type: d === undefined ? "public" : "private", algorithm, material: numbers };
}

/** @type {(key: Key) => Bytes} */
function pkcs1({ type, material }) {
  const integers = (type === "public" ? material : [0n, ...material]).map((/** @type {bigint} */ number) => {
    const bytes = fromInteger(number);
    return write(INTEGER, bytes[0] & 0x80 ? [0] : [], bytes);
  });
  return write(SEQUENCE, ...integers);
}

/** @type {(a: bigint, modulus: bigint) => bigint} */
function inverse(a, modulus) {
  let [r, nextR, t, nextT] = [modulus, a % modulus, 0n, 1n];
  while (nextR) [r, nextR, t, nextT] = [nextR, r % nextR, nextT, t - (r / nextR) * nextT];
  return r === 1n ? (t + modulus) % modulus : 0n;
}

/** @type {(bits: number, e: bigint) => bigint} */
function randomPrime(bits, e) {
  const small = [3n];
  for (let n = 5n; n < 1000n; n += 2n) if (small.every((prime) => n % prime)) small.push(n);
  for (;;) {
    // With the two highest bits set, the product of two primes has all the bits of both.
    const candidate = BigInt.asUintN(bits, toInteger(randomBytes(Math.ceil(bits / 8)))) | (3n << BigInt(bits - 2)) | 1n;
    if (!small.every((prime) => candidate % prime) || !inverse(candidate - 1n, e)) continue;
    if (primitive("prime", "", [fromInteger(candidate)])[0]) return candidate;
  }
}

/** @type {(params: Params) => Key[]} */
function generateKey(params) {
  const [bits, e] = [params.modulusLength, toInteger(params.publicExponent)];
  checkOperation(e % 2n && e > 1n && e < 1n << 32n, "publicExponent must be odd, such as 65537");
  checkOperation(bits >= 1024 && bits <= 4096, "modulusLength must be from 1024 to 4096");
  const [p, q] = [randomPrime(bits - (bits >> 1), e), randomPrime(bits >> 1, e)].sort((a, b) => (a < b ? 1 : -1));
  const d = inverse(e, (p - 1n) * (q - 1n));
  const numbers = [p * q, e, d, p, q, d % (p - 1n), d % (q - 1n), inverse(q, p)];
  return [keyOf(params, numbers.slice(0, 2)), keyOf(params, numbers)];
}

/**
 * Applies a key with a padding. `extra` is the signature to verify, or OAEP's label.
 * @type {(padding: string, key: Key, data: Bytes, extra?: Bytes, saltLength?: number) => Bytes}
 */
function apply(padding, { algorithm, material }, data, extra = new Uint8Array(0), saltLength = 0) {
  const numbers = material.slice(0, 5).map((/** @type {bigint} */ number) => fromInteger(number));
  return primitive(padding, algorithm.hash, [data, extra, ...numbers], saltLength);
}

/**
 * @param {(hash: string) => string} alg The name of the algorithm in a JSON Web Key.
 * @param {Record<string, string>} params @param {Algorithm["usages"]} usages
 * @returns {Algorithm}
 */
const rsa = (alg, params, usages) => ({
  params: { generateKey: "modulusLength publicExponent hash", importKey: "hash", ...params },
  usages,
  generateKey,
  importKey(given, format, data) {
    if (format === "raw") unsupported("an RSA key cannot have the format raw");
    if (format === "jwk") {
      checkJwk(data, "RSA", [alg(given.hash)]);
      return keyOf(
        given,
        FIELDS.slice(0, data.d === undefined ? 2 : 8).map((name) => toInteger(jwkBytes(data, name))),
      );
    }
    const [content] = read(unwrap(format, RSA_ENCRYPTION, data), SEQUENCE);
    const numbers = read(content, ...Array(format === "spki" ? 2 : 9).fill(INTEGER)).map(toInteger);
    return keyOf(given, numbers.slice(-FIELDS.length));
  },
  exportKey(key, format) {
    if (isDerOf(key, format)) return wrap(format, RSA_ENCRYPTION, pkcs1(key));
    const fields = FIELDS.slice(0, key.material.length).map((name, n) => [name, toBase64Url(fromInteger(key.material[n]))]);
    return format === "jwk" ? { kty: "RSA", alg: alg(key.algorithm.hash), ...Object.fromEntries(fields) } : undefined;
  },
});

/** @type {(prefix: string, params: string, padding: string) => Algorithm} */
function signatures(prefix, params, padding) {
  /** @type {(hash: string) => string} */
  const alg = (hash) => prefix + hash.slice(4);
  /**
   * Returns whether the scheme is one of JOSE's, for which the host has faster code.
   * @type {(params: Params, key: Key) => boolean}
   */
  const isUsual = ({ saltLength }, { algorithm: { hash, modulusLength } }) =>
    modulusLength >= 2048 && (saltLength ?? HASHES[hash]) === HASHES[hash];
  return {
    ...rsa(alg, { sign: params, verify: params }, { public: ["verify"], private: ["sign"] }),
    sign(given, key, data) {
      const signature = isUsual(given, key) && attempt("sign", alg(key.algorithm.hash), [pkcs1(key), new Uint8Array(0), data]);
      return signature || apply(padding, key, data, undefined, given.saltLength);
    },
    verify(given, key, data, signature) {
      const verdict = isUsual(given, key) && attempt("verify", alg(key.algorithm.hash), [pkcs1(key), data, signature]);
      return (verdict || apply(padding, key, data, signature, given.saltLength))[0] === 1;
    },
  };
}

/** @type {(params: Params, key: Key, data: Bytes) => Bytes} */
const oaep = ({ label }, key, data) => apply("rsa-oaep", key, data, label);

/** @type {Record<string, Algorithm>} */
export const RSA = {
  "RSASSA-PKCS1-v1_5": signatures("RS", "", "rsa-pkcs1"),
  "RSA-PSS": signatures("PS", "saltLength", "rsa-pss"),
  "RSA-OAEP": {
    ...rsa(
      (hash) => (hash === "SHA-1" ? "RSA-OAEP" : `RSA-OAEP-${hash.slice(4)}`),
      { encrypt: "label?", decrypt: "label?" },
      { public: ["encrypt", "wrapKey"], private: ["decrypt", "unwrapKey"] },
    ),
    encrypt: oaep,
    decrypt: oaep,
  },
};
