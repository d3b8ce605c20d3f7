// `node:buffer`.

import { Buffer } from "../buffer.js";
import { host } from "../host.js";
import { viewOf } from "../webidl.js";
import { missingFrom } from "./support.js";

export { Blob, File } from "../blob.js";
export { Buffer };
export const { atob, btoa } = globalThis;
export const [kMaxLength, kStringMaxLength, INSPECT_MAX_BYTES] = [2 ** 31 - 1, 2 ** 30 - 1, 50];
export const constants = { MAX_LENGTH: kMaxLength, MAX_STRING_LENGTH: kStringMaxLength };
export const { resolveObjectURL, transcode } = missingFrom("buffer");

/** @param {number} size */
export function SlowBuffer(size) {
  return Buffer.alloc(size);
}

/** @param {unknown} bytes */
export const isAscii = (bytes) => viewOf(bytes).every((byte) => byte < 0x80);
/** @param {unknown} bytes */
export const isUtf8 = (bytes) => host("decode", '["utf-8",true,true]', viewOf(bytes).slice().buffer) !== undefined;
