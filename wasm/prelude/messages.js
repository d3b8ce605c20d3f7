// `MessageChannel`. Both ports stay in the one instance, so a transferred port is the same object.

import { structuredClone } from "./clone.js";
import { EventTarget, MessageEvent, eventHandler, fire } from "./events.js";
import { setTimeout } from "./host.js";
import { INTERNAL, attributes, checkInternal, expose, need } from "./webidl.js";

/** @type {(a: MessagePort, b: MessagePort) => void} */
let entangle;

export class MessagePort extends EventTarget {
  /** @type {MessagePort | undefined} */
  #other;
  /** @type {import("./events.js").Event[]} */
  #inbox = [];
  #isStarted = false;

  static {
    entangle = (a, b) => void ([a.#other, b.#other] = [b, a]);
    eventHandler(this.prototype, "message", (port) => port.start());
    eventHandler(this.prototype, "messageerror");
  }

  /** @param {unknown} token */
  constructor(token = undefined) {
    checkInternal(token);
    super();
  }

  /** @param {unknown} message @param {any} options */
  postMessage(message, options = undefined) {
    need(arguments, 1);
    const transfer = [...(options?.[Symbol.iterator] ? options : (options?.transfer ?? []))];
    const ports = Object.freeze(transfer.filter((item) => item instanceof MessagePort));
    const event = new MessageEvent("message", { data: structuredClone(message, { transfer }), ports });
    if (!this.#other) return;
    this.#other.#inbox.push(event);
    if (this.#other.#isStarted) this.#other.start();
  }

  start() {
    this.#isStarted = true;
    for (const event of this.#inbox.splice(0)) setTimeout(() => fire(this, event));
  }

  close() {
    if (this.#other) this.#other.#other = undefined;
    this.#other = undefined;
  }
}

export class MessageChannel {
  #ports = { port1: new MessagePort(INTERNAL), port2: new MessagePort(INTERNAL) };

  static {
    attributes(this, ["port1", "port2"], (self) => self.#ports);
  }

  constructor() {
    entangle(this.#ports.port1, this.#ports.port2);
  }
}

expose(MessagePort, MessageChannel);
