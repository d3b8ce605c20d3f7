// RSA in `crypto.subtle`.
//
// The host has the signature schemes of JOSE for keys of 2048 bits and more. For everything else it has the modular power
// and the test for primes, and the paddings here follow RFC 8017, whose sections the comments name.

import { INTEGER, OCTET_STRING, SEQUENCE, isDerOf, read, unwrap, wrap, write } from "./der.js";
import { HASHES, areEqual, attempt, checkData, checkJwk, checkOperation, digest, fromHex, fromInteger } from "./keys.js";
import { jwkBytes, primitive, randomBytes, toBase64Url, toInteger, xor } from "./keys.js";
import { concat, unsupported } from "./webidl.js";

/** @typedef {import("./keys.js").Algorithm} Algorithm */
/** @typedef {import("./keys.js").Bytes} Bytes */
/** @typedef {import("./keys.js").Params} Params */
/** @typedef {import("./keys.js").Key} Key Its material is a list of the numbers in `FIELDS`. */

/** The numbers of a private key, in the order of PKCS #1. A public key has the first two. */
const FIELDS = ["n", "e", "d", "p", "q", "dp", "dq", "qi"];
const RSA_ENCRYPTION = "06092a864886f70d0101010500";

/** @type {Record<string, string>} */
const HASH_IDENTIFIERS = {
  "SHA-1": "06052b0e03021a0500",
  "SHA-256": "06096086480165030402010500",
  "SHA-384": "06096086480165030402020500",
  "SHA-512": "06096086480165030402030500",
};

/** @type {(params: Params, numbers: bigint[]) => Key} */
function keyOf({ name, hash }, numbers) {
  const [n, e, d, p, q, dp, dq, qi] = numbers;
  const modulusLength = n.toString(2).length;
  if (modulusLength < 512 || modulusLength > 8192) unsupported("an RSA key must have 512 to 8192 bits");
  checkData(n % 2n && e % 2n && e > 1n && e < n, "the RSA key is not valid");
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
  checkOperation(bits >= 512 && bits <= 4096, "modulusLength must be from 512 to 4096");
  const [p, q] = [randomPrime(bits - (bits >> 1), e), randomPrime(bits >> 1, e)].sort((a, b) => (a < b ? 1 : -1));
  const d = inverse(e, (p - 1n) * (q - 1n));
  const numbers = [p * q, e, d, p, q, d % (p - 1n), d % (q - 1n), inverse(q, p)];
  return [keyOf(params, numbers.slice(0, 2)), keyOf(params, numbers)];
}

/** @type {(key: Key) => number} */
const sizeOf = (key) => Math.ceil(key.algorithm.modulusLength / 8);

/**
 * Applies the key to a block, and returns nothing if that is no number below the modulus.
 * @type {(key: Key, block: Bytes) => Bytes | undefined}
 */
function apply(key, block) {
  const [n, e, d] = key.material;
  if (block.length !== sizeOf(key) || toInteger(block) >= n) return undefined;
  return primitive("power", "", [block, d ? fromInteger(d, sizeOf(key)) : fromInteger(e), fromInteger(n)]);
}

/**
 * Masks bytes with MGF1 (B.2.1).
 * @type {(hash: string, seed: Uint8Array, bytes: Uint8Array) => Bytes}
 */
function mask(hash, seed, bytes) {
  const length = Math.ceil(bytes.length / HASHES[hash]);
  return xor(bytes, concat(Array.from({ length }, (_, n) => digest(hash, seed, fromInteger(n, 4)))));
}

/**
 * The padding of PKCS #1 v1.5 (9.2), or nothing if the key is too short for it.
 * @type {(params: Params, key: Key, data: Bytes) => Bytes | undefined}
 */
function padPkcs1(_, key, data) {
  const { hash } = key.algorithm;
  const info = write(SEQUENCE, write(SEQUENCE, fromHex(HASH_IDENTIFIERS[hash])), write(OCTET_STRING, digest(hash, data)));
  const filler = sizeOf(key) - info.length - 3;
  return filler < 8 ? undefined : concat([[0, 1], new Uint8Array(filler).fill(0xff), [0], info]);
}

/**
 * The padding of PSS (9.1.1), or nothing if the key is too short for it. Given a signed block, it uses the salt in that.
 * @type {(params: Params, key: Key, data: Bytes, signed?: Bytes) => Bytes | undefined}
 */
function padPss({ saltLength }, key, data, signed) {
  const { hash, modulusLength } = key.algorithm;
  const length = Math.ceil((modulusLength - 1) / 8);
  const filler = length - HASHES[hash] - saltLength - 2;
  if (filler < 0) return undefined;
  const unmasked = signed && mask(hash, signed.slice(-HASHES[hash] - 1, -1), signed.slice(-length, -HASHES[hash] - 1));
  const salt = unmasked?.slice(filler + 1) ?? randomBytes(saltLength);
  const seed = digest(hash, new Uint8Array(8), digest(hash, data), salt);
  const masked = mask(hash, seed, concat([new Uint8Array(filler), [1], salt]));
  masked[0] &= 0xff >> (8 * length - modulusLength + 1);
  return concat([new Uint8Array(sizeOf(key) - length), masked, seed, [0xbc]]);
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
      return keyOf(given, FIELDS.slice(0, data.d === undefined ? 2 : 8).map((name) => toInteger(jwkBytes(data, name))));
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

/** @type {(prefix: string, params: string, pad: typeof padPss) => Algorithm} */
function signatures(prefix, params, pad) {
  /** @type {(hash: string) => string} */
  const alg = (hash) => prefix + hash.slice(4);
  /** @type {(params: Params, key: Key) => boolean} */
  const isUsual = ({ saltLength }, { algorithm: { hash, modulusLength }, material: [, e] }) =>
    modulusLength >= 2048 && e < 1n << 32n && (saltLength ?? HASHES[hash]) === HASHES[hash];
  return {
    ...rsa(alg, { sign: params, verify: params }, { public: ["verify"], private: ["sign"] }),
    sign(given, key, data) {
      const inputs = [pkcs1(key), new Uint8Array(0), data];
      const signature = isUsual(given, key) ? attempt("sign", alg(key.algorithm.hash), inputs) : undefined;
      const block = signature ?? pad(given, key, data);
      checkOperation(block, "the key is too short for this hash and salt");
      return signature ?? /** @type {Bytes} */ (apply(key, /** @type {Bytes} */ (block)));
    },
    verify(given, key, data, signature) {
      const verdict = isUsual(given, key) && attempt("verify", alg(key.algorithm.hash), [pkcs1(key), data, signature]);
      if (verdict) return verdict[0] === 1;
      // Comparing whole blocks leaves no part of the padding unchecked.
      const signed = apply(key, signature);
      const expected = signed && pad(given, key, data, signed);
      return Boolean(signed && expected && areEqual(signed, expected));
    },
  };
}

/** @type {Algorithm} */
const OAEP = {
  ...rsa(
    (hash) => (hash === "SHA-1" ? "RSA-OAEP" : `RSA-OAEP-${hash.slice(4)}`),
    { encrypt: "label?", decrypt: "label?" },
    { public: ["encrypt", "wrapKey"], private: ["decrypt", "unwrapKey"] },
  ),
  // 7.1.1
  encrypt({ label = [] }, key, data) {
    const { hash } = key.algorithm;
    const [filler, seed] = [sizeOf(key) - data.length - 2 * HASHES[hash] - 2, randomBytes(HASHES[hash])];
    checkOperation(filler >= 0, "the data is too long for this key");
    const masked = mask(hash, seed, concat([digest(hash, label), new Uint8Array(filler), [1], data]));
    return /** @type {Bytes} */ (apply(key, concat([[0], mask(hash, masked, seed), masked])));
  },
  // 7.1.2. All checks of the padding are made without a branch, so that an attacker cannot tell which one failed.
  decrypt({ label = [] }, key, data) {
    const [{ hash }, size] = [key.algorithm, HASHES[key.algorithm.hash]];
    const block = apply(key, data) ?? new Uint8Array(0);
    checkOperation(block.length >= 2 * size + 2, "the operation failed for these inputs");
    const masked = block.subarray(1 + size);
    const plain = mask(hash, mask(hash, masked, block.subarray(1, 1 + size)), masked);
    let [wrong, isFiller, start] = [block[0] | Number(!areEqual(plain.subarray(0, size), digest(hash, label))), 1, size + 1];
    for (const byte of plain.subarray(size)) {
      wrong |= isFiller * (byte >> 1);
      isFiller &= (byte - 1) >>> 31;
      start += isFiller;
    }
    checkOperation((wrong | isFiller) === 0, "the operation failed for these inputs");
    return plain.slice(start);
  },
};

/** @type {Record<string, Algorithm>} */
export const RSA = {
  "RSASSA-PKCS1-v1_5": signatures("RS", "", padPkcs1),
  "RSA-PSS": signatures("PS", "saltLength", padPss),
  "RSA-OAEP": OAEP,
};
