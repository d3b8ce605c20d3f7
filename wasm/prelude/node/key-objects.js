// The keys of `node:crypto`. They wrap those of `crypto.subtle`, and add PEM and the older DER formats.

import { ELLIPTIC } from "../curves.js";
import { BIT_STRING, INTEGER, OCTET_STRING, SEQUENCE, elements, read, wrap, write } from "../der.js";
import { CryptoKey, areEqual, fromInteger, stateOf, toBase64Url, toInteger } from "../keys.js";
import { RSA } from "../rsa.js";
import { INTERNAL, checkInternal, isBytes, unsupported } from "../webidl.js";
import { bytesOf, output, refuse } from "./support.js";

/** @typedef {import("../keys.js").Bytes} Bytes */
/** @typedef {import("../keys.js").Key} Key */
/** @typedef {import("../keys.js").Params} Params */

/** @type {Record<string, any>} */
export const ALGORITHMS = { ...RSA, ...ELLIPTIC };
const EC = "06072a8648ce3d0201";
/** The tag of a certificate's version, and of the curve in an ECPrivateKey. */
const FIRST_OPTIONAL = 0xa0;

/**
 * The kinds of keys, with their names in Node, their parameters for `crypto.subtle` and their AlgorithmIdentifiers.
 * @type {Params[]}
 */
const KINDS = [
  { type: "rsa", name: "RSASSA-PKCS1-v1_5", hash: "SHA-256", identifier: "06092a864886f70d0101010500" },
  { type: "ec", curve: "prime256v1", name: "ECDSA", namedCurve: "P-256", identifier: `${EC}06082a8648ce3d030107` },
  { type: "ec", curve: "secp384r1", name: "ECDSA", namedCurve: "P-384", identifier: `${EC}06052b81040022` },
  { type: "ec", curve: "secp521r1", name: "ECDSA", namedCurve: "P-521", identifier: `${EC}06052b81040023` },
  { type: "ed25519", name: "Ed25519", identifier: "06032b6570" },
  { type: "x25519", name: "X25519", identifier: "06032b656e" },
];

/** The PEM label of each format, by the type of the key. @type {Record<string, Record<string, string>>} */
const LABELS = {
  public: { spki: "PUBLIC KEY", pkcs1: "RSA PUBLIC KEY" },
  private: { pkcs8: "PRIVATE KEY", pkcs1: "RSA PRIVATE KEY", sec1: "EC PRIVATE KEY" },
};
const PEM = /-----BEGIN ([A-Z0-9 ]*(?:KEY|CERTIFICATE))-----([^]*?)-----END \1-----/g;

/** @type {(fits: (kind: Params) => boolean) => Params} */
const findKind = (fits) =>
  KINDS.find(fits) ?? unsupported("this kind of key is not supported, only RSA, P-256, P-384, P-521, Ed25519 and X25519");

/** @type {(type: string, curve?: string) => Params} */
export const kindNamed = (type, curve) =>
  findKind((kind) => kind.type === type && (type !== "ec" || kind.curve === curve || kind.namedCurve === curve));

/** @type {(key: Key) => Params} */
export const kindOf = ({ algorithm: { name, namedCurve, modulusLength } }) =>
  kindNamed(modulusLength ? "rsa" : namedCurve ? "ec" : name.toLowerCase(), namedCurve);

/** @type {(label: string, der: Bytes) => Key} */
function fromDer(label, der) {
  const [content] = read(der, SEQUENCE);
  switch (label) {
    case "PUBLIC KEY":
    case "PRIVATE KEY": {
      const isPublic = label === "PUBLIC KEY";
      const identifier = output(isPublic ? read(content, SEQUENCE)[0] : read(content, INTEGER, SEQUENCE)[1], "hex");
      const kind = findKind((known) => known.identifier === identifier);
      return ALGORITHMS[kind.name].importKey(kind, isPublic ? "spki" : "pkcs8", der);
    }
    case "RSA PUBLIC KEY":
    case "RSA PRIVATE KEY": {
      const isPublic = elements(content).length === 2;
      return fromDer(isPublic ? "PUBLIC KEY" : "PRIVATE KEY", wrap(isPublic ? "spki" : "pkcs8", KINDS[0].identifier, der));
    }
    case "EC PRIVATE KEY":
      return fromDer("PRIVATE KEY", wrap("pkcs8", EC + output(read(content, INTEGER, OCTET_STRING, FIRST_OPTIONAL)[2], "hex"), der));
    case "CERTIFICATE": {
      // The key follows the serial number, the signature's algorithm, the issuer, the validity and the subject.
      const fields = elements(read(content, SEQUENCE)[0]).filter(({ tag }) => tag !== FIRST_OPTIONAL);
      return fromDer("PUBLIC KEY", write(SEQUENCE, fields[5]?.content ?? []));
    }
    default:
      return unsupported(`a key with the label ${label} is not supported`);
  }
}

/** @type {(key: Key, format: string) => Bytes} */
function toDer(key, format) {
  const kind = kindOf(key);
  if (!LABELS[key.type][format] || (format === "pkcs1" && kind.type !== "rsa") || (format === "sec1" && kind.type !== "ec")) {
    refuse("ERR_INVALID_ARG_VALUE", `a ${key.type} ${kind.type} key cannot be exported with the type ${format}`, TypeError);
  }
  const der = ALGORITHMS[kind.name].exportKey(key, key.type === "public" ? "spki" : "pkcs8");
  if (format === "spki" || format === "pkcs8") return der;
  const [content] = read(der, SEQUENCE);
  if (key.type === "public") return read(content, SEQUENCE, BIT_STRING)[1].slice(1);
  const inner = read(content, INTEGER, SEQUENCE, OCTET_STRING)[2];
  if (format === "pkcs1") return inner;
  const [version, secret, point] = elements(read(inner, SEQUENCE)[0]).map((field) => write(field.tag, field.content));
  return write(SEQUENCE, version, secret, write(FIRST_OPTIONAL, bytesOf(kind.identifier.slice(EC.length), "hex")), point);
}

/** @type {(input: any, wanted: string) => Key} */
function parse(input, wanted) {
  if (input instanceof KeyObject) return contentOf(input);
  if (input instanceof CryptoKey) return stateOf(input);
  const { key, format = "pem", type, encoding } = typeof input === "string" || isBytes(input) ? { key: input } : (input ?? {});
  if (key instanceof KeyObject || key instanceof CryptoKey) return parse(key, wanted);
  if (format === "jwk") {
    const kind = kindNamed(String(key.kty === "OKP" ? key.crv : key.kty).toLowerCase(), key.crv);
    return ALGORITHMS[kind.name].importKey(kind, "jwk", { ...key, alg: undefined });
  }
  if (format === "der") return fromDer(LABELS.public[type] ?? LABELS.private[type], bytesOf(key, encoding));
  const blocks = [...output(bytesOf(key, encoding), "utf8").matchAll(PEM)];
  const block = blocks.find(([, label]) => label.includes("PRIVATE") === (wanted === "private")) ?? blocks[0];
  if (!block) refuse("ERR_OSSL_UNSUPPORTED", "the key is not in PEM format");
  if (/ENCRYPTED\s/.test(block[0])) unsupported("a key with a passphrase is not supported");
  return fromDer(block[1], bytesOf(block[2], "base64"));
}

/**
 * Returns the public or private key for an argument in any of Node's forms.
 * @type {(input: unknown, type: "public" | "private") => Key}
 */
export function keyOf(input, type) {
  const key = parse(input, type);
  if (key.type === type) return key;
  if (key.type !== "private") refuse("ERR_CRYPTO_INVALID_KEY_OBJECT_TYPE", `expected a ${type} key, but got a ${key.type} one`, TypeError);
  return { type, algorithm: key.algorithm, material: key.algorithm.modulusLength ? key.material.slice(0, 2) : { point: key.material.point } };
}

/** @type {(input: unknown, encoding?: string) => Bytes} */
export function secretOf(input, encoding) {
  if (!(input instanceof KeyObject || input instanceof CryptoKey)) return bytesOf(input, encoding);
  const { type, material } = parse(input, "secret");
  return type === "secret" ? material : refuse("ERR_CRYPTO_INVALID_KEY_OBJECT_TYPE", `expected a secret key, but got a ${type} one`, TypeError);
}

/** @type {(key: KeyObject) => Key} */
let contentOf;

export class KeyObject {
  #key;

  static {
    contentOf = (key) => key.#key;
  }

  /** @param {unknown} token @param {Key} key */
  constructor(token, key) {
    checkInternal(token);
    this.#key = key;
  }

  /** @param {CryptoKey} key */
  static from(key) {
    return new KeyObject(INTERNAL, stateOf(key));
  }

  get [Symbol.toStringTag]() {
    return "KeyObject";
  }

  get type() {
    return this.#key.type;
  }

  get symmetricKeySize() {
    return this.type === "secret" ? this.#key.material.length : undefined;
  }

  get asymmetricKeyType() {
    return this.type === "secret" ? undefined : kindOf(this.#key).type;
  }

  get asymmetricKeyDetails() {
    if (this.type === "secret") return undefined;
    const { modulusLength, publicExponent, namedCurve } = this.#key.algorithm;
    if (modulusLength) return { modulusLength, publicExponent: toInteger(publicExponent) };
    return namedCurve ? { namedCurve: kindOf(this.#key).curve } : {};
  }

  /** @param {Params} options */
  export({ format, type, cipher, passphrase } = {}) {
    const key = this.#key;
    if (cipher || passphrase) unsupported("a key with a passphrase is not supported");
    if (key.type === "secret") return format === "jwk" ? { kty: "oct", k: toBase64Url(key.material) } : output(key.material);
    if (format === "der") return output(toDer(key, type));
    if (format === "pem") {
      const [label, lines] = [LABELS[key.type][type], output(toDer(key, type), "base64").replace(/.{1,64}/g, "$&\n")];
      return `-----BEGIN ${label}-----\n${lines}-----END ${label}-----\n`;
    }
    if (format !== "jwk") refuse("ERR_INVALID_ARG_VALUE", "format must be pem, der or jwk", TypeError);
    const jwk = ALGORITHMS[kindOf(key).name].exportKey(key, "jwk");
    delete jwk.alg;
    return jwk;
  }

  /** @param {KeyObject} other */
  equals(other) {
    const options = { format: "der", type: this.type === "public" ? "spki" : "pkcs8" };
    return this.type === other.type && areEqual(this.export(options), other.export(options));
  }
}

/** @param {unknown} input */
export const createPublicKey = (input) => new KeyObject(INTERNAL, keyOf(input, "public"));
/** @param {unknown} input */
export const createPrivateKey = (input) => new KeyObject(INTERNAL, keyOf(input, "private"));

/** @param {unknown} input @param {string} [encoding] */
export function createSecretKey(input, encoding) {
  const material = bytesOf(input, encoding);
  // Packages take whatever `createPublicKey` refuses for a secret. If that were a public key of a kind that only Node
  // supports, anybody could sign with it.
  if (output(material, "utf8").includes("-----BEGIN ")) keyOf(material, "public");
  return new KeyObject(INTERNAL, { type: "secret", algorithm: {}, material });
}

/** @param {string} type @param {Params} options */
export function generateKeyPairSync(type, options = {}) {
  const { namedCurve, modulusLength, publicExponent = 65537, publicKeyEncoding, privateKeyEncoding } = options;
  const kind = kindNamed(type, namedCurve);
  const keys = ALGORITHMS[kind.name].generateKey({ ...kind, modulusLength, publicExponent: fromInteger(publicExponent) });
  const [publicKey, privateKey] = [publicKeyEncoding, privateKeyEncoding].map((encoding, n) => {
    const key = new KeyObject(INTERNAL, keys[n]);
    return encoding ? key.export(encoding) : key;
  });
  return { publicKey, privateKey };
}
