// Compares workflows with the same code on ordinary promises, in one test for each operation.

import { runBatch } from "./batch.js";
import { casesOf, operations } from "./cases.js";

/* global selection */

const BATCH_CASES = 100;

/** @type {(one: import("./cases.js").Case) => string} */
const titleOf = ({ program, order }) => `${program}: ${order.join(" ")}`;

/** @param {string} name @returns {(t: any) => Promise<void>} */
const check = (name) => async (t) => {
  const rows = selection.exceptions.filter((row) => row.operation === name);
  const excepted = new Set(rows.flatMap(({ carrier, orders }) => orders.map((order) => `${carrier}: ${order}`)));
  const operation = operations[name];
  const isSampled = (one, index) => index % operation.every === 0 || operation.always?.test(titleOf(one)) || excepted.has(titleOf(one));
  const isWanted = (title) => new RegExp(selection.only).test(title);
  const cases = casesOf(operation).filter((one, index) => isWanted(titleOf(one)) && (selection.full || isSampled(one, index)));
  const problems = [];
  while (cases.length) {
    for (const difference of await runBatch(t, operation, cases.splice(0, BATCH_CASES))) {
      const title = titleOf(difference);
      if (!excepted.delete(title)) problems.push(`${title}\n  workflow: ${difference.actual}\n  promises: ${difference.expected}`);
      const warning = rows.find(({ carrier }) => carrier === difference.program)?.warning ?? "";
      if (!difference.warnings.includes(warning)) problems.push(`${title}\n  lacks the warning "${warning}"`);
    }
  }
  for (const title of [...excepted].filter(isWanted)) problems.push(`${title}\n  no longer differs: remove it from the exceptions`);
  t.ok(problems.length === 0, `${problems.length} cases failed\n${problems.join("\n")}`);
};

export const nothing = check("nothing");
export const checkpoints = check("checkpoints");
export const cancel = check("cancel");
export const undo = check("undo");
export const addSteps = check("addSteps");
export const removeSteps = check("removeSteps");
export const removeParallelSteps = check("removeParallelSteps");
export const pinned = check("pinned");
export const failedStep = check("failedStep");
export const badDeploy = check("badDeploy");
