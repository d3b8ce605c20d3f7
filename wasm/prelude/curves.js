// Elliptic curves in `crypto.subtle`. The host signs and verifies with ES256, ES384 and Ed25519, and the package
// `@noble/curves` does the rest.

import { BIT_STRING, INTEGER, OCTET_STRING, SEQUENCE, elements, isDerOf, read, unwrap, wrap, write } from "./der.js";
import { areEqual, attempt, checkData, checkJwk, digest, fail, firstBits, fromInteger, jwkBytes } from "./keys.js";
import { primitive, randomBytes, stateOf, toBase64Url, toInteger } from "./keys.js";
import { p256, p384, p521, x25519 } from "./packages.js";
import { concat, unsupported } from "./webidl.js";

/** @typedef {import("./keys.js").Algorithm} Algorithm */
/** @typedef {import("./keys.js").Bytes} Bytes */
/** @typedef {import("./keys.js").Params} Params */
/** @typedef {import("./keys.js").Key} Key Its material has the public `point`, and in a private key the `secret`. */

const EC_PUBLIC_KEY = "06072a8648ce3d0201";
/** The tag of the public key in an ECPrivateKey. */
const PUBLIC_KEY = 0xa1;

const CURVES = new Map([
  ["P-256", { math: p256, size: 32, alg: "ES256", hash: "SHA-256", identifier: `${EC_PUBLIC_KEY}06082a8648ce3d030107` }],
  ["P-384", { math: p384, size: 48, alg: "ES384", hash: "SHA-384", identifier: `${EC_PUBLIC_KEY}06052b81040022` }],
  ["P-521", { math: p521, size: 66, alg: "ES512", hash: "SHA-512", identifier: `${EC_PUBLIC_KEY}06052b81040023` }],
]);

// A large table of multiples would be computed again in every call, for one or two uses.
for (const { math } of CURVES.values()) math.Point.BASE.precompute(1);

/** @type {(params: Params) => NonNullable<ReturnType<typeof CURVES.get>>} */
const curveOf = ({ namedCurve }) => CURVES.get(namedCurve) ?? unsupported(`the curve ${namedCurve} is not supported`);

/** @type {(algorithm: Params, point: Bytes, secret?: Bytes) => Key} */
const keyOf = (algorithm, point, secret) => ({ type: secret ? "private" : "public", algorithm, material: { point, secret } });

/**
 * Runs the package's code, and turns its exception into one with this name.
 * @type {<T>(name: string, work: () => T) => T}
 */
function orFail(name, work) {
  try {
    return work();
  } catch (error) {
    return fail(name, `the key is not valid: ${/** @type {Error} */ (error).message}`);
  }
}

/**
 * Returns a key after checking that its point is on the curve and belongs to its secret.
 * @type {(params: Params, point?: Bytes, secret?: Bytes) => Key}
 */
function nistKey({ name, namedCurve }, given, secret) {
  const { math, alg } = curveOf({ namedCurve });
  const point = orFail("DataError", () =>
    given ? math.Point.fromBytes(given).toBytes(false) : math.getPublicKey(secret, false),
  );
  // The host refuses to sign with a pair that does not match, and finds that out much sooner than the package.
  if (given && secret && !attempt("sign", alg, [secret, point, secret])) {
    checkData(
      areEqual(
        point,
        orFail("DataError", () => math.getPublicKey(secret, false)),
      ),
      "the key's parts do not match",
    );
  }
  return keyOf({ name, namedCurve }, point, secret);
}

/** @type {(params: Record<string, string>, usages: Algorithm["usages"]) => Algorithm} */
const nist = (params, usages) => ({
  params: { generateKey: "namedCurve", importKey: "namedCurve", ...params },
  usages,
  generateKey(given) {
    const key = nistKey(given, undefined, curveOf(given).math.utils.randomSecretKey());
    return [keyOf(key.algorithm, key.material.point), key];
  },
  importKey(given, format, data) {
    const { size, alg, identifier } = curveOf(given);
    if (format === "raw") return nistKey(given, data);
    if (format === "spki") return nistKey(given, unwrap(format, identifier, data));
    if (format === "pkcs8") {
      const [content] = read(unwrap(format, identifier, data), SEQUENCE);
      const secret = fromInteger(toInteger(read(content, INTEGER, OCTET_STRING)[1]), size);
      const point = elements(content).find(({ tag }) => tag === PUBLIC_KEY);
      return nistKey(given, point && read(point.content, BIT_STRING)[0].slice(1), secret);
    }
    checkJwk(data, "EC", given.name === "ECDSA" ? [alg] : undefined);
    checkData(data.crv === given.namedCurve, `the key's "crv" must be ${given.namedCurve}`);
    const [x, y, secret] = (data.d === undefined ? ["x", "y"] : ["x", "y", "d"]).map((name) => jwkBytes(data, name));
    checkData(
      [x, y, secret ?? x].every(({ length }) => length === size),
      `the key's numbers must have ${size} bytes`,
    );
    return nistKey(given, concat([[4], x, y]), secret);
  },
  exportKey(key, format) {
    const [{ size, identifier }, { point, secret }] = [curveOf(key.algorithm), key.material];
    if (isDerOf(key, format)) {
      const wrapped = write(PUBLIC_KEY, write(BIT_STRING, [0], point));
      return wrap(
        format,
        identifier,
        secret ? write(SEQUENCE, write(INTEGER, [1]), write(OCTET_STRING, secret), wrapped) : point,
      );
    }
    if (format === "raw") return rawPoint(key);
    const [x, y] = [point.slice(1, 1 + size), point.slice(1 + size)].map(toBase64Url);
    return { kty: "EC", crv: key.algorithm.namedCurve, x, y, ...(secret && { d: toBase64Url(secret) }) };
  },
});

/** @type {(key: Key) => Bytes} */
const rawPoint = ({ material }) =>
  material.secret ? fail("InvalidAccessError", "a private key cannot be exported as raw") : material.point.slice();

/**
 * An algorithm with the 32-byte keys of RFC 8410, which JSON Web Keys call octet key pairs.
 * @param {string} identifier @param {(secret: Bytes) => Bytes} pointOf
 * @param {Record<string, string>} params @param {Algorithm["usages"]} usages
 * @returns {Algorithm}
 */
function octetPairs(identifier, pointOf, params, usages) {
  /** @type {(name: string, point?: Bytes, secret?: Bytes) => Key} */
  const checked = (name, point, secret) => {
    checkData(
      [point, secret].every((bytes) => !bytes || bytes.length === 32),
      "the key must have 32 bytes",
    );
    const right = /** @type {Bytes} */ (secret ? pointOf(secret) : point);
    checkData(!point || areEqual(point, right), "the key's parts do not match");
    return keyOf({ name }, right, secret);
  };
  return {
    params: { generateKey: "", importKey: "", ...params },
    usages,
    generateKey({ name }) {
      const key = checked(name, undefined, randomBytes(32));
      return [keyOf({ name }, key.material.point), key];
    },
    importKey({ name }, format, data) {
      if (format === "pkcs8") return checked(name, undefined, read(unwrap(format, identifier, data), OCTET_STRING)[0]);
      if (format !== "jwk") return checked(name, format === "raw" ? data : unwrap(format, identifier, data));
      checkJwk(data, "OKP", name === "Ed25519" ? [name, "EdDSA"] : undefined);
      checkData(data.crv === name, `the key's "crv" must be ${name}`);
      return checked(name, jwkBytes(data, "x"), data.d === undefined ? undefined : jwkBytes(data, "d"));
    },
    exportKey(key, format) {
      const [{ name }, { point, secret }] = [key.algorithm, key.material];
      if (isDerOf(key, format)) return wrap(format, identifier, secret ? write(OCTET_STRING, secret) : point);
      if (format === "raw") return rawPoint(key);
      const optional = { ...(name === "Ed25519" && { alg: name }), ...(secret && { d: toBase64Url(secret) }) };
      return { kty: "OKP", crv: name, x: toBase64Url(point), ...optional };
    },
  };
}

/** @type {(share: (key: Key, point: Bytes) => Bytes) => Algorithm["deriveBits"]} */
const agreement = (share) => (params, key, bits) => {
  const { type, algorithm, material } = stateOf(params.public);
  if (type !== "public" || algorithm.name !== key.algorithm.name || algorithm.namedCurve !== key.algorithm.namedCurve) {
    fail("InvalidAccessError", "public must be a public key of the same algorithm and curve");
  }
  return firstBits(
    orFail("OperationError", () => share(key, material.point)),
    bits,
  );
};

const FIELD = 2n ** 255n - 19n;
/** The y coordinates of the points on Edwards25519 whose order divides 8, up to their sign. */
const SMALL_ORDER = [0n, 1n, 0x05fc536d880238b13933c6d305acdfd5f098eff289f4c345b027b2c28f95e826n];

/**
 * With such a key, one signature can be valid for many messages.
 * @param {Bytes} point
 */
function hasSmallOrder(point) {
  const y = BigInt.asUintN(255, toInteger(point.slice().reverse())) % FIELD;
  return SMALL_ORDER.includes(y) || SMALL_ORDER.includes(FIELD - y);
}

const SIGNING = { public: ["verify"], private: ["sign"] };
const AGREEING = { public: [], private: ["deriveKey", "deriveBits"] };
/** The package's options for ECDSA as in Web Crypto. */
const PLAIN = { prehash: false, lowS: false };

/** @type {Record<string, Algorithm>} */
export const ELLIPTIC = {
  ECDSA: {
    ...nist({ sign: "hash", verify: "hash" }, SIGNING),
    sign(params, { algorithm, material: { point, secret } }, data) {
      const { math, alg, hash } = curveOf(algorithm);
      const signature = params.hash === hash && attempt("sign", alg, [secret, point, data]);
      return signature || math.sign(digest(params.hash, data), secret, PLAIN);
    },
    verify(params, { algorithm, material: { point } }, data, signature) {
      const { math, alg, hash, size } = curveOf(algorithm);
      const verdict = params.hash === hash && attempt("verify", alg, [point, data, signature]);
      if (verdict) return verdict[0] === 1;
      return signature.length === 2 * size && math.verify(signature, digest(params.hash, data), point, PLAIN);
    },
  },
  ECDH: {
    ...nist({ deriveBits: "public" }, AGREEING),
    deriveBits: agreement((key, point) => curveOf(key.algorithm).math.getSharedSecret(key.material.secret, point).slice(1)),
  },
  Ed25519: {
    ...octetPairs("06032b6570", (secret) => primitive("ed25519", "", [secret]), { sign: "", verify: "" }, SIGNING),
    sign: (_, { material }, data) => primitive("sign", "Ed25519", [material.secret, material.point, data]),
    verify(_, { material: { point } }, data, signature) {
      const isValid = primitive("verify", "Ed25519", [point, data, signature])[0] === 1;
      return isValid && !hasSmallOrder(point) && !hasSmallOrder(signature.slice(0, 32));
    },
  },
  X25519: {
    ...octetPairs("06032b656e", (secret) => x25519.scalarMult(secret, x25519.GuBytes), { deriveBits: "public" }, AGREEING),
    deriveBits: agreement((key, point) => x25519.scalarMult(key.material.secret, point)),
  },
};
