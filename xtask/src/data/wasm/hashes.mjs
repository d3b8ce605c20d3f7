// The entry point of `wasm/data/hashes.bundle`.
// @ts-nocheck The packages are installed only while the bundle is built.

export { hmac } from "@noble/hashes/hmac.js";
export { md5 } from "@noble/hashes/legacy.js";
