// The ciphers of `node:crypto`: AES in the modes CBC, CTR and GCM.

import { TextDecoder } from "../encoding.js";
import { areEqual, fromInteger, primitive, toInteger } from "../keys.js";
import { SYMMETRIC } from "../symmetric.js";
import { concat, unsupported } from "../webidl.js";
import { secretOf } from "./key-objects.js";
import { NotAStream, bytesOf, output, refuse } from "./support.js";

/** @typedef {import("../keys.js").Bytes} Bytes */
/** @typedef {import("../keys.js").Key} Key */
/** @typedef {{ isEncrypting: boolean, pads: boolean, associated: Bytes[], tagBytes?: number, tag?: Bytes }} State */
/** @typedef {(key: Key, iv: Bytes, state: State) => { update: (data: Bytes) => Bytes, final: () => Bytes }} Mode */

const BLOCK = 16;
const TAG_BYTES = [4, 8, 12, 13, 14, 15, 16];
const NOTHING = new Uint8Array(0);
/** @type {Record<string, any>} */
const { "AES-CBC": CBC, "AES-CTR": CTR, "AES-GCM": GCM } = SYMMETRIC;

/**
 * Returns a function that applies the next bytes of a key stream, in which the last `length` bits of the block count.
 * @type {(key: Key, first: Bytes, length: number) => (data: Bytes) => Bytes}
 */
function keyStream(key, first, length) {
  let position = 0;
  return (data) => {
    const [start, skipped] = [toInteger(first), position % BLOCK];
    const block = start - BigInt.asUintN(length, start) + BigInt.asUintN(length, start + BigInt((position - skipped) / BLOCK));
    position += data.length;
    return CTR.encrypt({ counter: fromInteger(block, BLOCK), length }, key, concat([new Uint8Array(skipped), data])).slice(skipped);
  };
}

/** @type {Record<string, Mode>} */
const MODES = {
  cbc(key, iv, state) {
    const direction = state.isEncrypting ? "encrypt" : "decrypt";
    let rest = NOTHING;
    return {
      update(data) {
        const all = concat([rest, data]);
        // The last block of a ciphertext holds the padding.
        const end = Math.max(all.length - (all.length % BLOCK || (state.pads && !state.isEncrypting ? BLOCK : 0)), 0);
        const result = primitive("aes", direction, [key.material, iv, all.subarray(0, end)]);
        if (end) iv = (state.isEncrypting ? result : all).slice(end - BLOCK, end);
        rest = all.slice(end);
        return result;
      },
      final() {
        if (!state.pads) return rest.length ? refuse("ERR_OSSL_WRONG_FINAL_BLOCK_LENGTH", "wrong final block length") : NOTHING;
        try {
          return CBC[direction]({ iv }, key, rest);
        } catch {
          return refuse("ERR_OSSL_BAD_DECRYPT", "bad decrypt");
        }
      },
    };
  },
  ctr: (key, iv) => ({ update: keyStream(key, iv, 128), final: () => NOTHING }),
  gcm(key, iv, state) {
    // The host has GCM only for whole messages. A block of zeros yields the encryption of the first counter.
    const zeros = new Uint8Array(BLOCK);
    const apply = keyStream(key, primitive("aes", "decrypt", [key.material, zeros, GCM.encrypt({ iv }, key, zeros).slice(0, BLOCK)]), 32);
    /** @type {Bytes[]} */
    const plain = [];
    return {
      update(data) {
        const result = apply(data);
        plain.push(state.isEncrypting ? data : result);
        return result;
      },
      final() {
        const tag = GCM.encrypt({ iv, additionalData: concat(state.associated) }, key, concat(plain)).slice(-BLOCK);
        if (state.isEncrypting) state.tag = tag.slice(0, state.tagBytes);
        else if (!state.tag || !areEqual(tag.slice(0, state.tag.length), state.tag)) throw new Error("Unsupported state or unable to authenticate data");
        return NOTHING;
      },
    };
  },
};

export const getCiphers = () => [128, 192, 256].flatMap((bits) => Object.keys(MODES).map((mode) => `aes-${bits}-${mode}`));

/** @type {(bytes: number, allowed?: number[]) => void} */
function checkTagLength(bytes, allowed = TAG_BYTES) {
  if (!allowed.includes(bytes)) refuse("ERR_CRYPTO_INVALID_AUTH_TAG", `Invalid authentication tag length: ${bytes}`, TypeError);
}

class Cipher extends NotAStream {
  /** @type {State} */
  #state;
  #mode;
  #isGcm;
  #isFinished = false;
  #decoder = new TextDecoder("utf-8", { ignoreBOM: true });
  /** The bytes that do not fill a unit of the output's encoding yet. */
  #unwritten = NOTHING;

  /** @param {string} name @param {unknown} key @param {unknown} iv @param {{ authTagLength?: number, encoding?: string }} [options] */
  constructor(name, key, iv, options) {
    super();
    const [, bits, mode = "cbc"] = /^aes-?(128|192|256)(?:-(cbc|ctr|gcm))?$/.exec(name.toLowerCase()) ?? unsupported(`the cipher ${name} is not supported`);
    const [material, nonce, tagBytes] = [secretOf(key, options?.encoding), bytesOf(iv), options?.authTagLength];
    this.#isGcm = mode === "gcm";
    if (material.length * 8 !== Number(bits)) refuse("ERR_CRYPTO_INVALID_KEYLEN", "Invalid key length", RangeError);
    if (this.#isGcm ? !nonce.length : nonce.length !== BLOCK) refuse("ERR_CRYPTO_INVALID_IV", "Invalid initialization vector", TypeError);
    if (tagBytes !== undefined) checkTagLength(tagBytes);
    this.#state = { isEncrypting: this instanceof Cipheriv, pads: true, associated: [], tagBytes };
    this.#mode = MODES[mode]({ type: "secret", algorithm: { length: Number(bits) }, material }, nonce, this.#state);
  }

  /** @param {string} operation @param {boolean} isAllowed */
  #check(operation, isAllowed) {
    if (!isAllowed) refuse("ERR_CRYPTO_INVALID_STATE", `Invalid state for operation ${operation}`);
  }

  /** @param {Bytes} bytes @param {string} [encoding] */
  #output(bytes, encoding) {
    if (/^utf-?8$/i.test(`${encoding}`)) return this.#decoder.decode(bytes, { stream: !this.#isFinished });
    const unit = /^base64/i.test(`${encoding}`) ? 3 : /^(utf-?16|ucs)/i.test(`${encoding}`) ? 2 : 1;
    const all = concat([this.#unwritten, bytes]);
    const end = all.length - (this.#isFinished ? 0 : all.length % unit);
    this.#unwritten = all.slice(end);
    return output(all.subarray(0, end), encoding);
  }

  /** @param {unknown} data @param {string} [inputEncoding] @param {string} [encoding] */
  update(data, inputEncoding, encoding) {
    this.#check("update", !this.#isFinished);
    return this.#output(this.#mode.update(bytesOf(data, inputEncoding)), encoding);
  }

  /** @param {string} [encoding] */
  final(encoding) {
    this.#check("final", !this.#isFinished);
    this.#isFinished = true;
    return this.#output(this.#mode.final(), encoding);
  }

  /** @param {unknown} pads */
  setAutoPadding(pads) {
    this.#state.pads = Boolean(pads);
    return this;
  }

  /** @param {unknown} data @param {{ encoding?: string }} [options] */
  setAAD(data, options) {
    this.#check("setAAD", this.#isGcm && !this.#isFinished);
    this.#state.associated.push(bytesOf(data, options?.encoding));
    return this;
  }

  getAuthTag() {
    this.#check("getAuthTag", this.#isGcm && this.#isFinished && this.#state.isEncrypting);
    return output(this.#state.tag ?? NOTHING);
  }

  /** @param {unknown} data @param {string} [encoding] */
  setAuthTag(data, encoding) {
    this.#check("setAuthTag", this.#isGcm && !this.#isFinished && !this.#state.isEncrypting);
    const tag = bytesOf(data, encoding);
    checkTagLength(tag.length, this.#state.tagBytes ? [this.#state.tagBytes] : TAG_BYTES);
    this.#state.tag = tag;
    return this;
  }
}

export class Cipheriv extends Cipher {}
export class Decipheriv extends Cipher {}
