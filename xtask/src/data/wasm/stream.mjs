// The entry point of `wasm/data/stream.bundle`.
// @ts-nocheck The packages are installed only while the bundle is built.

export { Stream } from "readable-stream";
