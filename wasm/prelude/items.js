// Runs the handler of an endpoint with `stream`. Its generator is asked for an item once the host has taken the one before.

import { AbortController } from "./events.js";
import { send } from "./host.js";
import { closeStreamsOn } from "./network.js";

/** The number of the reader's stream. */
const READER = 0;

/**
 * Returns when the generator has ended. If the reader leaves, it ends at its next `yield`, or when it waits for a stream.
 * @param {string} name @param {(signal: unknown) => any} begin @param {(item: unknown) => string} print
 */
export async function sendItems(name, begin, print) {
  const controller = new AbortController();
  const { signal } = controller;
  const leave = () => controller.abort(new DOMException("The reader has left", "AbortError"));
  if ((await send("respond", [READER, 200, [], true])).error) return;
  send("watch", [READER]).then(leave);
  closeStreamsOn(signal);
  try {
    const items = await begin(signal);
    if (typeof items?.[Symbol.asyncIterator] !== "function") throw new TypeError(`${name} has stream = true, so it must be an async generator`);
    for await (const item of items) {
      const { error } = await send("write", [READER], print(item));
      if (error?.reason === "function_failed") throw new TypeError(`${name}: ${error.detail}`);
      if (error) return leave();
    }
  } catch (error) {
    if (!signal.aborted || error !== signal.reason) throw error;
  }
}
