// The entry point of `wasm/data/path.bundle`.
// @ts-nocheck The packages are installed only while the bundle is built.

export { default as path } from "path-browserify";
