// Runs one attempt of a workflow's step, once the replay has reached it.

import { hasReads } from "./bodies.js";
import { rules } from "./edition.js";
import { failureOf, textOf } from "./failures.js";
import { resultOf } from "./flow-options.js";
import { cancelLostTimers, hasCalls, hasRequests, unhandled } from "./host.js";

/** @typedef {{ name: string, key: string, attempt: number, once: boolean }} Attempt */

/** @returns {Error | undefined} The error for work that has failed unnoticed, or that would never be done. */
function findLostWork() {
  const [cause] = unhandled.values();
  if (unhandled.size) return new Error(`the step did not await this failure: ${textOf(cause)}`, { cause });
  return cancelLostTimers("the step", "await them, or clear them");
}

/**
 * @param {{ work: Function, large: boolean }} step @param {Attempt} attempt
 * @param {(isDue: () => boolean) => Promise<void>} idle Waits until all promise callbacks have run and `isDue` holds.
 * @returns {Promise<string>} The attempt's report, as JSON text.
 */
export async function runStep({ work, large }, { name, key, attempt }, idle) {
  let hasReturned = false;
  let json, described;
  try {
    const result = await work({ key, attempt });
    hasReturned = true;
    json = resultOf(result, name, large);
  } catch (error) {
    described = failureOf(error, hasReturned);
  }
  // A call that the step has not awaited may still fail.
  await idle(() => !hasCalls() && !(hasReads() && hasRequests()));
  const lost = !described && rules().refusesLosses && findLostWork();
  if (lost) described = failureOf(lost, true);
  const [unawaited] = [...unhandled.values()].slice(0, 1).map(textOf);
  const outcome = described ? `"error":${JSON.stringify(described.failure)}` : `"result":${json}`;
  return `{${outcome},"details":${JSON.stringify({ thrown: JSON.stringify(described?.thrown), unawaited })}}`;
}
