// What Node's modules share: errors, the conversion of arguments, and the exports that are not supported.

import { Buffer } from "../buffer.js";
import { isBytes, unsupported, viewOf } from "../webidl.js";

/** @type {(code: string, message: string, type?: new (message: string) => Error) => never} */
export const refuse = (code, message, type = Error) => {
  throw Object.assign(new type(message), { code });
};

/**
 * Returns an object in which every name is a function that throws. A package can then import what it does not use.
 * @type {(module: string) => Record<string, () => never>}
 */
export const missingFrom = (module) =>
  new Proxy({}, {
    get: (_, name) =>
      function () {
        return unsupported(`${String(name)} of node:${module} is not supported`);
      },
  });

/**
 * Returns a copy of the bytes of a text or a buffer.
 * @type {(data: unknown, encoding?: string) => import("../keys.js").Bytes}
 */
export function bytesOf(data, encoding) {
  if (typeof data === "string") return new Uint8Array(Buffer.from(data, encoding));
  if (!isBytes(data)) refuse("ERR_INVALID_ARG_TYPE", `expected a string or bytes, but got ${typeof data}`, TypeError);
  return viewOf(data).slice();
}

/**
 * Returns bytes as text in an encoding, or else as a new `Buffer`.
 * @type {(bytes: Uint8Array, encoding?: string) => any}
 */
export function output(bytes, encoding) {
  const buffer = Buffer.from(new Uint8Array(bytes).buffer);
  return encoding && encoding !== "buffer" ? buffer.toString(encoding) : buffer;
}

/** @type {(name: string, value: number, min: number, max?: number) => number} */
export function inRange(name, value, min, max = 2 ** 31 - 1) {
  if (Number.isInteger(value) && value >= min && value <= max) return value;
  return refuse("ERR_OUT_OF_RANGE", `${name} must be an integer from ${min} to ${max}, but is ${value}`, RangeError);
}

/**
 * Returns a function that passes the result of `work` to its last argument if that is a callback, and else returns it.
 * @type {(work: (...args: any[]) => unknown) => (...args: any[]) => any}
 */
export const withCallback = (work) => (...args) => {
  if (typeof args.at(-1) !== "function") return work(...args);
  const callback = args.pop();
  new Promise((resolve) => resolve(work(...args))).then((result) => callback(null, result), callback);
};

/** The base of the classes that are also streams in Node. */
export class NotAStream {
  pipe() {
    unsupported(`${this.constructor.name} is not supported as a stream: use its method update`);
  }

  static {
    for (const name of ["on", "once", "read", "write", "end"]) Reflect.set(this.prototype, name, this.prototype.pipe);
  }
}
