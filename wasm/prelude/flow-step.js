// Runs one attempt of a workflow's step, once the replay has reached it.

import { hasReads } from "./bodies.js";
import { failureOf, textOf } from "./failures.js";
import { resultOf } from "./flow-options.js";
import { hasCalls, hasRequests, unhandled } from "./host.js";

/** @typedef {{ name: string, key: string, attempt: number, once: boolean }} Attempt */

/**
 * @param {{ work: Function, large: boolean }} step @param {Attempt} attempt
 * @param {(isDue: () => boolean) => Promise<void>} idle Waits until all promise callbacks have run and `isDue` holds.
 * @returns {Promise<string>} The attempt's report, as JSON text.
 */
export async function runStep({ work, large }, { name, key, attempt }, idle) {
  let hasReturned = false;
  let outcome, thrown;
  try {
    const result = await work({ key, attempt });
    hasReturned = true;
    outcome = `"result":${resultOf(result, name, large)}`;
  } catch (error) {
    const described = failureOf(error, hasReturned);
    [outcome, thrown] = [`"error":${JSON.stringify(described.failure)}`, JSON.stringify(described.thrown)];
  }
  // A call that the step has not awaited may still fail.
  await idle(() => !hasCalls() && !(hasReads() && hasRequests()));
  const [unawaited] = [...unhandled.values()].slice(0, 1).map(textOf);
  return `{${outcome},"details":${JSON.stringify({ thrown, unawaited })}}`;
}
