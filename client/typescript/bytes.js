// Turns bytes into base64 in the client, where reading a `Blob` takes time.

/** @import { Binary } from "./json.js" */

/**
 * Runs a conversion to JSON, and gives it a function that encodes bytes. The result is a promise only if there are blobs,
 * so that any other value is copied before the caller can change it.
 * @param {(toBase64: (binary: Binary) => unknown) => any} convert
 * @returns {any}
 */
export function withBase64(convert) {
  /** @type {Map<Blob, string>} */
  const blobs = new Map();
  const converted = convert((binary) => {
    if (!("arrayBuffer" in binary)) return base64(binary);
    blobs.set(binary, "");
    return { toJSON: () => blobs.get(binary) };
  });
  if (!blobs.size) return converted;
  const reads = [...blobs.keys()].map(async (blob) => blobs.set(blob, base64(await blob.arrayBuffer())));
  return Promise.all(reads).then(() => JSON.parse(JSON.stringify(converted)));
}

/** @param {ArrayBufferView | ArrayBufferLike} binary */
function base64(binary) {
  // A view, such as Node's `Buffer`, may cover only a part of its buffer.
  const bytes = ArrayBuffer.isView(binary) ? new Uint8Array(binary.buffer, binary.byteOffset, binary.byteLength) : new Uint8Array(binary);
  // A function takes a limited number of arguments. Pieces whose size divides by three need no padding.
  const step = 3 * 4096;
  let text = "";
  for (let at = 0; at < bytes.length; at += step) text += btoa(String.fromCharCode(...bytes.subarray(at, at + step)));
  return text;
}
