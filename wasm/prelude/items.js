// Runs the handler of an endpoint with `stream`. Its generator is asked for an item once the host has taken the one before.

import { AbortController } from "./events.js";
import { clearTimeout, send, setTimeout } from "./host.js";
import { closeStreamsOn, signOuts } from "./network.js";

/** The number of the reader's stream. */
const READER = 0;
/** How long to wait for the reader's node to notice a sign-out too. It normally does so within two seconds. */
const SIGN_OUT_WAIT_MS = 10_000;

/**
 * Returns when the generator has ended. If the reader leaves, it ends at its next `yield`, or when it waits for a stream.
 * @param {string} name @param {(signal: unknown) => any} begin @param {(item: unknown) => string} print
 */
export async function sendItems(name, begin, print) {
  const controller = new AbortController();
  const { signal } = controller;
  const leave = () => controller.abort(new DOMException("The reader has left", "AbortError"));
  if ((await send("respond", [READER, 200, [], true])).error) return;
  const departure = send("watch", [READER]).then(leave);
  closeStreamsOn(signal);
  try {
    const items = await begin(signal);
    if (typeof items?.[Symbol.asyncIterator] !== "function") throw new TypeError(`${name} has stream = true, so it must be an async generator`);
    for await (const item of items) {
      const { error } = await send("write", [READER], print(item));
      if (error?.reason === "function_failed") throw new TypeError(`${name}: ${error.detail}`);
      if (error) return leave();
    }
  } catch (/** @type {any} */ error) {
    // The reader gets its 401 from its own node. To return before that would tell it that the items are complete.
    if (signOuts.has(error)) await waitAtMost(departure, SIGN_OUT_WAIT_MS);
    const isExpected = signal.aborted && (error === signal.reason || signOuts.has(error));
    if (!isExpected) throw error;
  }
}

/** @param {Promise<unknown>} promise @param {number} ms */
function waitAtMost(promise, ms) {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, ms);
    promise.then(() => resolve(clearTimeout(timer)));
  });
}
