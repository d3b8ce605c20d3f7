// Runs one attempt of a workflow's step, once the replay has reached it.

import { hasReads } from "./bodies.js";
import { failureOf, textOf } from "./failures.js";
import { resultOf } from "./flow-options.js";
import { fireTimersWithoutCalls, hasCalls, hasRequests, hasScriptTimers, unhandled } from "./host.js";

/** The service fails the run for an error with this reason, and withholds it from the code, whose `catch` could pay again. */
const FAILED_AFTER_RETURN = "failed_after_return";

/** @typedef {{ name: string, key: string, attempt: number, once: boolean }} Attempt */

/**
 * Throws if work has failed unnoticed, or would never be done. A timer without an effect, such as that of a timeout which
 * was not cleared, must not fail the step, because that would fail a run whose work has succeeded.
 * @param {() => string} result Returns the step's result as JSON text. @param {() => Promise<void>} settle
 */
async function checkForLostWork(result, settle) {
  const [cause] = unhandled.values();
  if (unhandled.size) throw new Error(`the step did not await this failure: ${textOf(cause)}`, { cause });
  if (!hasScriptTimers()) return;
  const before = result();
  const timersHadWork = fireTimersWithoutCalls();
  await settle();
  unhandled.clear();
  if (timersHadWork() || result() !== before) {
    throw new Error("the step ended before its timers, whose work would be lost: await them, or clear them");
  }
}

/**
 * @param {{ work: Function, large: boolean }} step @param {Attempt} attempt
 * @param {(isDue: () => boolean) => Promise<void>} idle Waits until all promise callbacks have run and `isDue` holds.
 * @returns {Promise<string>} The attempt's report, as JSON text.
 */
export async function runStep({ work, large }, { name, key, attempt }, idle) {
  // A call that the step has not awaited may still fail.
  const settle = () => idle(() => !hasCalls() && !(hasReads() && hasRequests()));
  let hasReturned = false;
  let json, described;
  try {
    const result = await work({ key, attempt });
    hasReturned = true;
    json = resultOf(result, name, large);
    await settle();
    await checkForLostWork(() => resultOf(result, name, large), settle);
  } catch (error) {
    described = failureOf(error, hasReturned);
    if (hasReturned) described.failure.reason = FAILED_AFTER_RETURN;
    await settle();
  }
  const [unawaited] = [...unhandled.values()].slice(0, 1).map(textOf);
  const outcome = described ? `"error":${JSON.stringify(described.failure)}` : `"result":${json}`;
  return `{${outcome},"details":${JSON.stringify({ thrown: JSON.stringify(described?.thrown), unawaited })}}`;
}
