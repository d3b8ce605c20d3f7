// `node:events`, from the package `events`.

import { EventEmitter as Emitter } from "bundle:events";
import { unsupported } from "../webidl.js";
import { missingFrom } from "./support.js";

const onceWithoutSignal = Emitter.once;

/** The package would ignore the option. */
const EventEmitter = new Proxy(Emitter, {
  construct: (target, args, subclass) =>
    args[0]?.captureRejections ? unsupported("captureRejections is not supported") : Reflect.construct(target, args, subclass),
});
Emitter.prototype.constructor = EventEmitter;

export { EventEmitter, EventEmitter as default };
export const { defaultMaxListeners, listenerCount } = EventEmitter;
export const { EventEmitterAsyncResource, addAbortListener, getEventListeners, getMaxListeners, on, setMaxListeners } =
  missingFrom("events");

/** @type {(emitter: unknown, name: unknown, options?: { signal?: AbortSignal }) => Promise<unknown[]>} */
export function once(emitter, name, { signal } = {}) {
  return new Promise((resolve, reject) => {
    const abort = () =>
      reject(Object.assign(new Error("The operation was aborted", { cause: signal?.reason }), { name: "AbortError", code: "ABORT_ERR" }));
    if (signal?.aborted) return abort();
    signal?.addEventListener("abort", abort);
    onceWithoutSignal(emitter, name).then(resolve, reject).finally(() => signal?.removeEventListener("abort", abort));
  });
}
