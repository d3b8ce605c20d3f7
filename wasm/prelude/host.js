// The host function, and the event loop that waits on it for timers and for the replies of host calls.

/** @type {(operation: string, json?: string, data?: string | ArrayBuffer) => any} */
export let host = Reflect.get(globalThis, "host");
Reflect.deleteProperty(globalThis, "host");

/** Lets a workflow's replay filter what reaches the host. @param {typeof host} replacement */
export const replaceHost = (replacement) => void (host = replacement);

/** The host allows this many calls in flight. */
const IN_FLIGHT_MAX = 8;

/** @typedef {{ id: string, code: number, detail: string, reason: string, outcome: string, source?: string, failed_at?: object }} HostError */
/**
 * @typedef {object} Reply The reply to a call of the catalogue has only `body` or `error`.
 * @property {number} status
 * @property {[string, string][]} headers
 * @property {ArrayBuffer} body
 * @property {string | null} url The final URL of a fetch that was redirected.
 * @property {boolean} hasMore Whether the stream has more to read.
 * @property {HostError} [error]
 */

/** Limits how many things happen at once. Those that have to wait start in order. */
export class Permits {
  #free;
  /** @type {(() => void)[]} */
  #queued = [];

  /** @param {number} count */
  constructor(count) {
    this.#free = count;
  }

  /**
   * Takes a permit. Returns a promise only if the caller has to wait for it.
   * @returns {Promise<void> | undefined}
   */
  take() {
    if (this.#free === 0) return new Promise((resolve) => this.#queued.push(resolve));
    this.#free--;
  }

  get hasQueue() {
    return this.#queued.length > 0;
  }

  give() {
    const next = this.#queued.shift();
    if (next) next();
    else this.#free++;
  }
}

/** @type {Map<number, (reply: Reply) => void>} */
const waiting = new Map();
const inFlight = new Permits(IN_FLIGHT_MAX);
/** How many calls are in flight or queued. */
let calls = 0;
/** If this is set, no call is made any more, and each is reported here. @type {(() => void) | undefined} */
let onBlockedCall;
/** @type {Map<number, { due: number, run: () => void, repeats: boolean, isOfScript: boolean }>} */
const timers = new Map();
/** The rejected promises that have no handler, with their reasons. @type {Map<unknown, unknown>} */
export const unhandled = new Map();
let lastId = 0;
let wasTimerLast = false;
/** The timer that ends the current wait, unless a reply comes first. @type {{ due: number, run: () => void } | undefined} */
let nextTimer;
/** Resolves the promise of `afterJobs`. @type {(() => void) | undefined} */
let onIdle;
/** How many requests only wait for something that may never happen. */
let watches = 0;
/** How often the script has waited. The host records and replays random values separately between any two waits. */
export let waits = 0;

/** Returns the milliseconds since the call started. */
export const elapsed = () => Number(host("elapsed"));

/**
 * Sends a request to the host at once. The invocation does not wait for its reply.
 * @param {string} operation @param {unknown[]} head @param {string | ArrayBuffer} data
 * @param {(reply: Reply) => void} [onReply] Gets the reply before any promise callback runs.
 * @returns {Promise<Reply>}
 */
export function send(operation, head, data = "", onReply = undefined) {
  return new Promise((resolve) => {
    waiting.set(++lastId, onReply ? (reply) => (onReply(reply), resolve(reply)) : resolve);
    host("request", `[${lastId},{"${operation}":${JSON.stringify(head)}}]`, data);
  });
}

/**
 * Calls `onLeft` when the other end of a stream has left. This alone does not keep a script running.
 * @param {number} stream @param {() => void} onLeft
 */
export function watch(stream, onLeft) {
  watches++;
  waiting.set(++lastId, () => (watches--, onLeft()));
  host("request", `[${lastId},{"watch":[${stream}]}]`);
}

/**
 * Runs a call when it is its turn. Calls start in the order in which they are made, and the invocation waits for them.
 * @template T
 * @param {() => Promise<T>} begin
 */
export async function inTurn(begin) {
  const turn = takeTurn();
  if (turn) await turn;
  try {
    return await begin();
  } finally {
    endTurn();
  }
}

/**
 * The first half of `inTurn`. Returns a promise only if the call has to wait for it.
 * @returns {Promise<unknown> | undefined}
 */
export function takeTurn() {
  if (onBlockedCall) return new Promise(onBlockedCall);
  calls++;
  return inFlight.take();
}

export function endTurn() {
  calls--;
  inFlight.give();
}

/**
 * Makes the invocation wait for a call that cannot be queued yet.
 * @template T
 * @param {Promise<T>} call
 */
export function pending(call) {
  if (onBlockedCall) return new Promise(onBlockedCall).then(() => call);
  calls++;
  return call.finally(() => calls--);
}

/**
 * @param {boolean} repeats @param {boolean} isOfScript Whether the script sets the timer, and not the prelude.
 * @returns {(callback: Function, ms?: number, ...args: unknown[]) => number}
 */
const timer = (repeats, isOfScript) => (callback, ms = 0, ...args) => {
  if (typeof callback !== "function") throw new TypeError("a timer's callback must be a function");
  const id = ++lastId;
  const set = () => void timers.set(id, { due: elapsed() + Math.max(Number(ms) || 0, 0), run, repeats, isOfScript });
  const run = () => {
    if (repeats) set();
    else timers.delete(id);
    callback(...args);
  };
  set();
  return id;
};

export const setTimeout = timer(false, false);
export const scriptTimers = { setTimeout: timer(false, true), setInterval: timer(true, true) };
/** @param {number} id */
export const clearTimeout = (id) => void timers.delete(id);

export const hasCalls = () => calls > 0;
export const hasRequests = () => waiting.size > watches;
export const hasTimers = () => timers.size > 0;
export const hasScriptTimers = () => [...timers.values()].some((one) => one.isOfScript);
export const hasScriptTimeouts = () => [...timers.values()].some((one) => one.isOfScript && !one.repeats);

/**
 * Logs that the script's timers can have no effect any more. Each timer is reported once.
 * @param {string} what The work that has ended. @param {string} advice
 */
export function reportTimers(what, advice) {
  if (timers.size === 0) return;
  const unfinished = [...timers.values()].filter((one) => one.isOfScript);
  for (const one of unfinished) one.isOfScript = false;
  if (unfinished.length) host("log", '"warn"', `${what} ended before ${unfinished.length} of its timers, whose work is dropped: ${advice}`);
}

/**
 * Cancels the timers that the script has left set, and returns an error about them if there were any.
 * @param {string} what The work that has ended. @param {string} advice
 */
export function cancelLostTimers(what, advice) {
  const lost = [...timers].filter(([, one]) => one.isOfScript);
  for (const [id] of lost) timers.delete(id);
  return lost.length ? new Error(`${what} ended before ${lost.length} of its timers, whose work would be lost: ${advice}`) : undefined;
}

/**
 * Runs the script's timers at once, to see what they would do. This instance can never call or log again.
 * @returns {() => boolean} Tells, once their promise callbacks have run, whether they attempted a call or left a timer set.
 */
export function fireTimersWithoutCalls() {
  let hasCalled = false;
  const real = host;
  host = (operation, ...args) => (operation === "log" ? undefined : real(operation, ...args));
  onBlockedCall = () => void (hasCalled = true);
  for (const [id, one] of [...timers].sort(([, a], [, b]) => a.due - b.due)) {
    try {
      if (one.isOfScript && timers.has(id)) one.run();
    } catch {
      // An error has no effect outside the instance.
    }
  }
  return () => hasCalled || hasScriptTimers();
}

/**
 * Resolves after all promise callbacks and the timers that are due, like a timer of 0 ms.
 * @returns {Promise<void>}
 */
export function afterJobs() {
  return new Promise((resolve) => (onIdle || timers.size || waiting.size ? setTimeout(resolve) : (onIdle = resolve)));
}

/** Resolves the promise of `afterJobs`, and returns whether there was one. */
export function endIdleWait() {
  if (!onIdle) return false;
  onIdle();
  onIdle = undefined;
  return true;
}

/** Runs a timer that is due, or else asks the host to wait once `step` has returned, and then to call `resume`. */
export function advance() {
  nextTimer = undefined;
  if (timers.size) for (const one of timers.values()) if (!nextTimer || one.due < nextTimer.due) nextTimer = one;
  const ms = nextTimer ? Math.max(nextTimer.due - elapsed(), 0) : null;
  // Timers and replies take turns, so that a busy stream does not hold up a timeout.
  if (ms === 0 && !wasTimerLast) resume();
  else host("wait", ms === Infinity ? "null" : `${ms}`);
}

/** Runs the callback of a reply, or without one, that of the next timer. @param {string} [head] @param {ArrayBuffer} [body] */
export function resume(head, body) {
  wasTimerLast = head === undefined;
  if (head !== undefined) return deliver(head, body);
  waits++;
  nextTimer?.run();
}

/** Blocks until the host has passed the next reply to `deliver`. No timer or promise callback runs meanwhile. */
export const receive = () => void host("receive");

/** @param {string} head @param {ArrayBuffer} [body] */
export function deliver(head, body) {
  waits++;
  const reply = JSON.parse(head);
  const resolve = waiting.get(reply.ticket);
  waiting.delete(reply.ticket);
  reply.body = body;
  resolve?.(reply);
}
