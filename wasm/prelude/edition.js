// Turns an edition into named rules. No other module of the prelude compares editions.

import { edition } from "./host.js";

/** @param {boolean} since2027 */
const rulesWith = (since2027) => ({
  /** A run executes one version of its code, so a replay need not look for changes. */
  pinsRuns: since2027,
  /** After a cancellation, everything throws that is not marked with `cancellable: false`. */
  cancellationPersists: since2027,
  /** A wait is open until its signal or timeout, whatever happens to its promise. */
  waitsStayOpen: since2027,
  /** Steps are retried for hours by default. */
  outlastsOutages: since2027,
  /** A value or work that would be lost is an error, instead of a line in the log. */
  refusesLosses: since2027,
  /** Actors have `this.clear()`. Released classes may look that name up, and expect to find nothing. */
  hasClearMethod: since2027,
  /** `setImmediate` is a global. Released scripts may use a promise in its absence, for which a call waits. */
  hasImmediates: since2027,
});

const RULES_2026 = rulesWith(false);
const RULES_2027 = rulesWith(true);

/** @typedef {typeof RULES_2026} Rules */

/** @type {Rules | undefined} */
let current;

/** @param {unknown} year */
const rulesOf = (year) => (Number(year) >= 2027 ? RULES_2027 : RULES_2026);

/**
 * Returns the rules of this invocation. They are those of the code's edition, unless a run has set its own.
 * @returns {Rules}
 */
export const rules = () => (current ??= rulesOf(edition()));

/**
 * Applies the edition with which a workflow's run started, whatever the edition of its code is now.
 * @param {number | undefined} year
 */
export function useEditionOfRun(year) {
  current = rulesOf(year);
}
