// Selects and runs the cases of one operation.

import { runBatch } from "./batch.js";
import { casesOf, operations } from "./cases.js";

/* global selection */

const BATCH_CASES = 100;

/** @type {(one: import("./cases.js").Case) => string} */
const titleOf = ({ program, order }) => `${program}: ${order.join(" ")}`;

/** @param {string} name @returns {(t: any) => Promise<void>} */
export const check = (name) => async (t) => {
  const operation = operations[name];
  const isSampled = (one, index) => index % operation.every === 0 || operation.always?.test(titleOf(one));
  const isWanted = (title) => new RegExp(selection.only).test(title);
  const cases = casesOf(operation).filter((one, index) => isWanted(titleOf(one)) && (selection.full || isSampled(one, index)));
  const problems = [];
  while (cases.length) {
    for (const difference of await runBatch(t, operation, cases.splice(0, BATCH_CASES))) {
      problems.push(`${titleOf(difference)}\n  workflow: ${difference.actual}\n  expected: ${difference.expected}`);
    }
  }
  t.ok(problems.length === 0, `${problems.length} cases failed\n${problems.join("\n")}`);
};
