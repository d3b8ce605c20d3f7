// The signatures, RSA encryption and ECDH of `node:crypto`.

import { INTEGER, SEQUENCE, elements, read, write } from "../der.js";
import { HASHES, areEqual, fromInteger, toInteger } from "../keys.js";
import { p256, p384, p521 } from "../packages.js";
import { concat, unsupported } from "../webidl.js";
import { Collector, hashName } from "./hashes.js";
import { ALGORITHMS, keyOf, kindNamed, kindOf } from "./key-objects.js";
import { bytesOf, inRange, output, refuse } from "./support.js";

/** @typedef {import("../keys.js").Bytes} Bytes */
/** @typedef {import("../keys.js").Key} Key */

export const constants = {
  ...{ RSA_PKCS1_PADDING: 1, RSA_NO_PADDING: 3, RSA_PKCS1_OAEP_PADDING: 4, RSA_PKCS1_PSS_PADDING: 6 },
  ...{ RSA_PSS_SALTLEN_DIGEST: -1, RSA_PSS_SALTLEN_MAX_SIGN: -2, RSA_PSS_SALTLEN_AUTO: -2 },
};

/** @type {(key: Key, hash: string) => Key} */
const withHash = (key, hash) => ({ ...key, algorithm: { ...key.algorithm, hash } });

/**
 * Returns the algorithm of `crypto.subtle` for a signature, with its parameters and its key.
 * @type {(name: unknown, key: Key, options: any) => [any, object, Key]}
 */
function schemeOf(name, key, { padding = constants.RSA_PKCS1_PADDING, saltLength = constants.RSA_PSS_SALTLEN_AUTO }) {
  const [kind, hash] = [kindOf(key), hashName(name ?? "sha256")];
  if (kind.type === "x25519" || (kind.type === "ed25519" && name)) unsupported(`a signature with ${kind.type} and ${name} is not supported`);
  if (kind.type !== "rsa" || padding === constants.RSA_PKCS1_PADDING) return [ALGORITHMS[kind.name], { hash }, withHash(key, hash)];
  if (padding !== constants.RSA_PKCS1_PSS_PADDING) unsupported(`the padding ${padding} is not supported for signatures`);
  if (saltLength === constants.RSA_PSS_SALTLEN_AUTO) {
    if (key.type === "public") unsupported("verifying RSA-PSS without a saltLength is not supported");
    saltLength = Math.ceil((key.algorithm.modulusLength - 1) / 8) - HASHES[hash] - 2;
  }
  if (saltLength === constants.RSA_PSS_SALTLEN_DIGEST) saltLength = HASHES[hash];
  return [ALGORITHMS["RSA-PSS"], { saltLength: inRange("saltLength", saltLength, 0) }, withHash(key, hash)];
}

/** @type {(key: Key, options: any) => boolean} */
const usesDer = (key, options) => Boolean(key.algorithm.namedCurve) && options.dsaEncoding !== "ieee-p1363";

/** @param {Bytes} pair The two numbers of an ECDSA signature, of equal length. */
function toDer(pair) {
  const numbers = [pair.slice(0, pair.length / 2), pair.slice(pair.length / 2)].map((half) => fromInteger(toInteger(half)));
  return write(SEQUENCE, ...numbers.map((bytes) => write(INTEGER, bytes[0] & 0x80 ? [0] : [], bytes)));
}

/**
 * Returns nothing unless the signature has its one valid encoding.
 * @param {Bytes} der @param {number} size
 */
function fromDer(der, size) {
  try {
    const pair = concat(elements(read(der, SEQUENCE)[0]).map(({ content }) => fromInteger(toInteger(content), size)));
    return areEqual(toDer(pair), der) ? pair : undefined;
  } catch {
    return undefined;
  }
}

/** @type {(hash: unknown, data: unknown, input: unknown) => Uint8Array} */
export function signSync(hash, data, input) {
  const [algorithm, params, key] = schemeOf(hash, keyOf(input, "private"), input);
  const signature = algorithm.sign(params, key, bytesOf(data));
  return output(usesDer(key, input) ? toDer(signature) : signature);
}

/** @type {(hash: unknown, data: unknown, input: unknown, signature: unknown) => boolean} */
export function verifySync(hash, data, input, signature) {
  const [algorithm, params, key] = schemeOf(hash, keyOf(input, "public"), input);
  const bytes = usesDer(key, input) ? fromDer(bytesOf(signature), key.material.point.length >> 1) : bytesOf(signature);
  return bytes !== undefined && algorithm.verify(params, key, bytesOf(data), bytes);
}

/** The message of a signature. Node's manual passes it with `write` and `end`. */
class SignedMessage extends Collector {
  /** @param {unknown} hash */
  constructor(hash) {
    super();
    this.hash = hashName(hash);
  }

  /** @param {unknown} data @param {string} [encoding] */
  write(data, encoding) {
    this.update(data, encoding);
    return true;
  }

  /** @param {unknown} [data] @param {string} [encoding] */
  end(data = "", encoding = undefined) {
    return this.update(data, encoding);
  }
}

export class Sign extends SignedMessage {
  /** @param {unknown} key @param {string} [encoding] */
  sign(key, encoding) {
    return output(signSync(this.hash, Collector.finish(this), key), encoding);
  }
}

export class Verify extends SignedMessage {
  /** @param {unknown} key @param {unknown} signature @param {string} [encoding] */
  verify(key, signature, encoding) {
    return verifySync(this.hash, Collector.finish(this), key, bytesOf(signature, encoding));
  }
}

/** @type {(type: "public" | "private", operation: string) => (input: any, data: unknown) => Uint8Array} */
const oaep = (type, operation) => (input, data) => {
  const [key, { padding = constants.RSA_PKCS1_OAEP_PADDING, oaepHash = "sha1", oaepLabel = "", encoding }] = [keyOf(input, type), input];
  if (kindOf(key).type !== "rsa" || padding !== constants.RSA_PKCS1_OAEP_PADDING) unsupported("encryption other than RSA-OAEP is not supported");
  const params = { label: bytesOf(oaepLabel, encoding) };
  return output(ALGORITHMS["RSA-OAEP"][operation](params, withHash(key, hashName(oaepHash)), bytesOf(data, encoding)));
};

export const publicEncrypt = oaep("public", "encrypt");
export const privateDecrypt = oaep("private", "decrypt");

export class ECDH {
  #math;
  /** @type {Bytes | undefined} */
  #secret;
  /** @type {any} */
  #point;

  /** @param {string} curve */
  constructor(curve) {
    this.#math = Reflect.get({ "P-256": p256, "P-384": p384, "P-521": p521 }, kindNamed("ec", curve).namedCurve);
  }

  #ownSecret() {
    return this.#secret ?? refuse("ERR_CRYPTO_INVALID_STATE", "call generateKeys or setPrivateKey first");
  }

  /** @param {string} [encoding] @param {string} [format] */
  generateKeys(encoding, format) {
    this.setPrivateKey(this.#math.utils.randomSecretKey());
    return this.getPublicKey(encoding, format);
  }

  /** @param {unknown} key @param {string} [encoding] */
  setPrivateKey(key, encoding) {
    const secret = fromInteger(toInteger(bytesOf(key, encoding)), this.#math.lengths.secretKey);
    [this.#secret, this.#point] = [secret, this.#math.Point.fromBytes(this.#math.getPublicKey(secret, false))];
    return this;
  }

  /** @param {string} [encoding] */
  getPrivateKey(encoding) {
    return output(this.#ownSecret(), encoding);
  }

  /** @param {string} [encoding] */
  getPublicKey(encoding, format = "uncompressed") {
    this.#ownSecret();
    if (format !== "compressed" && format !== "uncompressed") unsupported(`the format ${format} is not supported`);
    return output(this.#point.toBytes(format === "compressed"), encoding);
  }

  /** @param {unknown} other @param {string} [inputEncoding] @param {string} [encoding] */
  computeSecret(other, inputEncoding, encoding) {
    return output(this.#math.getSharedSecret(this.#ownSecret(), bytesOf(other, inputEncoding)).slice(1), encoding);
  }
}
