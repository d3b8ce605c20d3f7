// `AbortController` and `AbortSignal`.

import { setTimeout } from "./host.js";

/** @typedef {(event: { type: string, target: AbortSignal }) => void} Listener */

/** @type {(signal: AbortSignal, reason: unknown) => void} */
let abort;

export class AbortSignal {
  aborted = false;
  /** @type {unknown} */
  reason = undefined;
  /** @type {Listener | null} */
  onabort = null;
  /** @type {Set<Listener>} */
  #listeners = new Set();

  static {
    abort = (signal, reason = new DOMException("This operation was aborted", "AbortError")) => {
      if (signal.aborted) return;
      Object.assign(signal, { aborted: true, reason });
      for (const listener of [signal.onabort, ...signal.#listeners]) listener?.({ type: "abort", target: signal });
    };
  }

  /** @param {number} ms */
  static timeout(ms) {
    const signal = new AbortSignal();
    setTimeout(() => abort(signal, new DOMException("The operation timed out", "TimeoutError")), ms);
    return signal;
  }

  /** @type {(type: string, listener: Listener) => void} */
  addEventListener = (type, listener) => void (type === "abort" && this.#listeners.add(listener));
  /** @type {(type: string, listener: Listener) => void} */
  removeEventListener = (_, listener) => void this.#listeners.delete(listener);

  throwIfAborted() {
    if (this.aborted) throw this.reason;
  }
}

export class AbortController {
  signal = new AbortSignal();

  /** @param {unknown} [reason] */
  abort(reason) {
    abort(this.signal, reason);
  }
}
