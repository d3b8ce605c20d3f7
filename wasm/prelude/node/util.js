// `node:util`, from the packages `util` and `node-inspect-extracted`, which is Node's own formatting.

import { formatting, util } from "bundle:util";
import { CryptoKey } from "../keys.js";
import { missingFrom } from "./support.js";

export { TextDecoder, TextEncoder } from "../encoding.js";
export { usv as toUSVString } from "../webidl.js";
export default util;
export const { callbackify, debuglog, deprecate, inherits, isArray, types } = util;
export const { format, formatWithOptions, inspect, stripVTControlCharacters } = formatting;
export const { MIMEParams, MIMEType, aborted, getSystemErrorMap, getSystemErrorName } = missingFrom("util");
export const { isDeepStrictEqual, parseArgs, parseEnv, styleText } = missingFrom("util");

types.isCryptoKey = (/** @type {unknown} */ value) => value instanceof CryptoKey;
types.isKeyObject = (/** @type {any} */ value) => value?.[Symbol.toStringTag] === "KeyObject";

const promisifyCallback = util.promisify;
/** @type {(ms?: number, value?: unknown) => Promise<unknown>} */
const sleep = (ms, value) => new Promise((resolve) => setTimeout(resolve, ms, value));

/**
 * The package does not know the shared symbol for a custom form, nor the custom form of `setTimeout`.
 * @param {any} original
 */
export function promisify(original) {
  return original === setTimeout ? sleep : (original?.[promisify.custom] ?? promisifyCallback(original));
}
promisify.custom = Symbol.for("nodejs.util.promisify.custom");
