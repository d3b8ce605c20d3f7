// The entry point of `wasm/data/events.bundle`.
// @ts-nocheck The packages are installed only while the bundle is built.

export { default as EventEmitter } from "events";
