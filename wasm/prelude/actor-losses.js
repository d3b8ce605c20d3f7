// Finds what an actor's message has done in vain. The edition decides whether that fails the message or is logged.

import { rules } from "./edition.js";
import { cancelLostTimers, hasTimers, reportTimers } from "./host.js";
import { isRecord, notice, reportLoss } from "./stored.js";

/** @param {string} name */
const describeField = (name) => `this.${name} is changed, but every message gets a new instance. Keep it in this.state`;

/**
 * Only the class's source suggests that a private field changes, so that never fails a message.
 * @param {string} name
 */
export const noticePrivateField = (name) => notice(describeField(name));

/**
 * Reports the changes that the next message would not see.
 * @param {{ state?: unknown }} actor @param {string[]} fields Its changed instance fields.
 * @param {string[] | undefined} defaults The fields of the initial state, if that is merged into the stored one.
 */
export function reportLostChanges({ state }, fields, defaults) {
  const remedy = 'or declare "static mergeState = false"';
  if (fields.length) fields.map(describeField).forEach(reportLoss);
  if (!defaults) return;
  if (state === null || state === undefined) reportLoss(`the state was cleared, but the initial state comes back. Keep a value in it, ${remedy}`);
  if (!isRecord(state)) return;
  for (let at = 0; at < defaults.length; at++) {
    if (state[defaults[at]] !== undefined) continue;
    reportLoss(`the field ${defaults[at]} of the state was deleted, but its initial value comes back. Set it to null, ${remedy}`);
  }
}

/**
 * Deals with the timers that a method has left set.
 * @param {string} method @returns {Error | undefined} The error that must fail the message.
 */
export function endTimers(method) {
  if (!hasTimers()) return undefined;
  const [what, advice] = [`the method ${method}`, "await them, or use this.after"];
  if (rules().refusesLosses) return cancelLostTimers(what, advice);
  reportTimers(what, advice);
  return undefined;
}
