// The host function, and the event loop that waits on it for timers and for the replies of host calls.

/** @type {(operation: string, json?: string, data?: string | ArrayBuffer) => any} */
export const host = Reflect.get(globalThis, "host");
Reflect.deleteProperty(globalThis, "host");

/** The host allows this many calls in flight. */
const IN_FLIGHT_MAX = 8;

/** @typedef {{ id: string, code: number, detail: string, reason: string, outcome: string }} HostError */
/** @typedef {{ status: number, headers: [string, string][], body: ArrayBuffer, error?: HostError }} Reply */

/** @type {Map<number, (reply: Reply) => void>} */
const waiting = new Map();
/** @type {(() => void)[]} */
const queued = [];
/** @type {Map<number, { due: number, run: () => void }>} */
const timers = new Map();
let lastId = 0;

/** Returns the milliseconds since the call started. */
export const elapsed = () => Number(host("elapsed"));

/**
 * Makes a host call. Calls start in the order in which they are made.
 * @param {string} operation
 * @param {string[] | [string, string, [string, string][]]} head
 * @param {string | ArrayBuffer} data
 * @returns {Promise<Reply>}
 */
export function request(operation, head, data) {
  return new Promise((resolve) => {
    const begin = () => {
      waiting.set(++lastId, resolve);
      host(operation, JSON.stringify([lastId, ...head]), data);
    };
    if (waiting.size < IN_FLIGHT_MAX) begin();
    else queued.push(begin);
  });
}

/**
 * @param {boolean} repeats
 * @returns {(callback: Function, ms?: number, ...args: unknown[]) => number}
 */
const timer = (repeats) => (callback, ms = 0, ...args) => {
  if (typeof callback !== "function") throw new TypeError("a timer's callback must be a function");
  const id = ++lastId;
  const set = () => void timers.set(id, { due: elapsed() + Math.max(Number(ms) || 0, 0), run });
  const run = () => {
    if (repeats) set();
    else timers.delete(id);
    callback(...args);
  };
  set();
  return id;
};

export const setTimeout = timer(false);
export const setInterval = timer(true);
/** @param {number} id */
export const clearTimeout = (id) => void timers.delete(id);

export const hasCalls = () => waiting.size > 0;
export const hasTimers = () => timers.size > 0;

/** Waits for the next reply or timer, and runs its callback. */
export function advance() {
  let next;
  for (const one of timers.values()) if (!next || one.due < next.due) next = one;
  const text = host("wait", JSON.stringify(next ? Math.max(next.due - elapsed(), 0) : null));
  if (text === undefined) return next?.run();
  const reply = JSON.parse(text);
  const resolve = waiting.get(reply.ticket);
  waiting.delete(reply.ticket);
  resolve?.({ ...reply, body: host("body") });
  queued.shift()?.();
}
