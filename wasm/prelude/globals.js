// Defines the globals of the web platform: WinterTC's Minimum Common API without WebAssembly, `Intl` and `Buffer`.

import { Blob, File } from "./blob.js";
import { Buffer } from "./buffer.js";
import { structuredClone } from "./clone.js";
import { console } from "./console.js";
import { Crypto, crypto, random } from "./crypto.js";
import { TextDecoder, TextEncoder } from "./encoding.js";
import { AbortController, AbortSignal, CustomEvent, ErrorEvent, Event, EventTarget, MessageEvent } from "./events.js";
import { PromiseRejectionEvent, eventHandler, fire, globalTarget, reportError } from "./events.js";
import { Headers, Request, Response } from "./fetch.js";
import { FormData } from "./form.js";
import { elapsed } from "./host.js";
import { Intl } from "./intl.js";
import { CryptoKey } from "./keys.js";
import { MessageChannel, MessagePort } from "./messages.js";
import { URLPattern, streams } from "./packages.js";
import { SubtleCrypto } from "./subtle.js";
import * as transforms from "./transforms.js";
import { URL, URLSearchParams } from "./url.js";
import { INTERNAL, checkInternal, expose } from "./webidl.js";

/** @type {number | undefined} */
let timeOrigin;

class Performance extends EventTarget {
  /** @param {unknown} token */
  constructor(token = undefined) {
    checkInternal(token);
    super();
  }

  get timeOrigin() {
    return (timeOrigin ??= Date.now() - elapsed());
  }

  now() {
    return elapsed();
  }

  toJSON() {
    return { timeOrigin: this.timeOrigin };
  }
}

expose(Performance);

const globals = {
  ...{ ...streams, ...transforms, Blob, File, FormData, Buffer, TextDecoder, TextEncoder, structuredClone },
  ...{ Headers, Request, Response, URL, URLPattern, URLSearchParams, Crypto, CryptoKey, SubtleCrypto, crypto },
  ...{ Event, EventTarget, CustomEvent, ErrorEvent, MessageEvent, PromiseRejectionEvent, reportError },
  ...{ AbortController, AbortSignal, MessageChannel, MessagePort, Performance, Intl, console, self: globalThis },
  performance: new Performance(INTERNAL),
  navigator: { userAgent: "Commons" },
  addEventListener: globalTarget.addEventListener.bind(globalTarget),
  removeEventListener: globalTarget.removeEventListener.bind(globalTarget),
  dispatchEvent: globalTarget.dispatchEvent.bind(globalTarget),
};

Object.assign(globalThis, globals);
for (const type of ["error", "unhandledrejection", "rejectionhandled"]) eventHandler(globalThis, type);
Math.random = random;

/**
 * Fires `unhandledrejection`, and returns whether a listener prevented the default.
 * @type {(promise: unknown, reason: unknown) => boolean}
 */
export const rejectionIsHandled = (promise, reason) =>
  !fire(globalTarget, new PromiseRejectionEvent("unhandledrejection", { cancelable: true, promise, reason }));
