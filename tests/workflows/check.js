// Selects and runs the cases of one operation, and applies the table of exceptions.

import { runBatch } from "./batch.js";
import { casesOf, operations } from "./cases.js";

/* global selection */

const BATCH_CASES = 100;

/** @type {(one: import("./cases.js").Case) => string} */
const titleOf = ({ program, order }) => `${program}: ${order.join(" ")}`;

/** @type {(rows: { carrier: string, orders: string[] }[]) => Set<string>} */
const titlesOf = (rows) => new Set(rows.flatMap(({ carrier, orders }) => orders.map((order) => `${carrier}: ${order}`)));

/** @param {string} name @returns {(t: any) => Promise<void>} */
export const check = (name) => async (t) => {
  const listed = selection.exceptions.filter((row) => row.operation === name);
  // Under the edition, the cases of a row whose way out it is still run, and must not differ.
  const rows = listed.filter((row) => selection.edition === 2026 || row.way_out !== "edition");
  const required = titlesOf(listed);
  const excepted = titlesOf(rows);
  const operation = operations[selection.edition][name];
  const isSampled = (one, index) => index % operation.every === 0 || operation.always?.test(titleOf(one)) || required.has(titleOf(one));
  const isWanted = (title) => new RegExp(selection.only).test(title);
  const cases = casesOf(operation).filter((one, index) => isWanted(titleOf(one)) && (selection.full || isSampled(one, index)));
  const problems = [];
  while (cases.length) {
    for (const difference of await runBatch(t, operation, cases.splice(0, BATCH_CASES))) {
      const title = titleOf(difference);
      if (!excepted.delete(title)) problems.push(`${title}\n  workflow: ${difference.actual}\n  expected: ${difference.expected}`);
      const warning = rows.find(({ carrier }) => carrier === difference.program)?.warning ?? "";
      if (!difference.warnings.includes(warning)) problems.push(`${title}\n  lacks the warning "${warning}"`);
    }
  }
  for (const title of [...excepted].filter(isWanted)) problems.push(`${title}\n  no longer differs: remove it from the exceptions`);
  t.ok(problems.length === 0, `${problems.length} cases failed\n${problems.join("\n")}`);
};
