// The entry point of `wasm/data/packages.bundle`. `wasm/prelude/packages.d.ts` declares its exports.
// @ts-nocheck The packages are installed only while the bundle is built.

export * as streams from "web-streams-polyfill";
export { URLPattern } from "urlpattern-polyfill/urlpattern";
export { Buffer } from "buffer";
export { Deflate, Inflate } from "pako";
export { p256, p384, p521 } from "@noble/curves/nist.js";
export { x25519 } from "@noble/curves/ed25519.js";
export * as cardinals from "make-plural/cardinals";
export * as ordinals from "make-plural/ordinals";
