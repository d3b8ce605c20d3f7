// What the deployed code and the oracle share: a body is source text that calls a few functions.

/**
 * @typedef {object} Case
 * @property {string} body The statements of an async function.
 * @property {Record<string, number>} down How many times the server fails each of these requests.
 * @property {boolean} [breaks] Whether it fails by breaking the connection. Otherwise it answers 503.
 * @property {boolean} [isEdited] Whether somebody makes `EDIT` after the first attempt.
 * @property {"resume" | "afresh"} [retry] The step's option.
 * @property {boolean} [hasKeys] Whether payments have a `key`.
 * @property {boolean} [isTrigger] Whether the body handles an event instead of being a step.
 */

/** The record of a case before its first attempt. */
export const ORDER = { address: "old", isWanted: true, isLocked: false, status: "new", note: "none", count: 0 };
/** No generated body assigns these fields, except by saving a copy of the record. */
export const EDIT = { address: "new", isWanted: false };

const AsyncFunction = (async () => {}).constructor;

/** @param {string} body @param {Record<string, unknown>} scope The variables that the body can use. */
export function execute(body, scope) {
  return new AsyncFunction(...Object.keys(scope), body)(...Object.values(scope));
}
