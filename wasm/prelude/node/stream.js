// `node:stream`, from the package `readable-stream`, which is Node's own code.

import { Stream } from "bundle:stream";
import { missingFrom } from "./support.js";

export { Stream, Stream as default };
export const { Readable, Writable, Duplex, Transform, PassThrough, addAbortSignal, compose, finished, pipeline } = Stream;
export const { isDisturbed, isErrored, isReadable, promises } = Stream;
export const { duplexPair } = missingFrom("stream");

// The package has only a getter for it, and `register` assigns each export.
Object.defineProperty(Stream, "promises", { value: promises, writable: true });

const { fromWeb, toWeb } = missingFrom("stream");
for (const type of [Readable, Writable, Duplex]) Object.assign(type, { fromWeb, toWeb });
