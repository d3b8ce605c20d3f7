// The entry point of `wasm/data/util.bundle`.
// @ts-nocheck The packages are installed only while the bundle is built.

export { default as formatting } from "node-inspect-extracted";
export { default as util } from "util";
