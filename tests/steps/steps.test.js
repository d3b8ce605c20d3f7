// The entry of `commons test`. It fails with the faults, and logs the outcomes for `run.py` to count.

/* global selection */

import { judgeGenerated } from "./generated.js";
import { judgeNamed } from "./named.js";

/** @param {any} verdict */
function describe({ fault, case: { body, ...options }, ending }) {
  return `${fault}: ${JSON.stringify(options)}\n  ${body.trim()}\n  ${JSON.stringify(ending)}`;
}

/** @param {any} t */
export default async (t) => {
  const verdicts = await (selection.seeds ? judgeGenerated : judgeNamed)(t, selection);
  for (const { case: one, fault, ending, remarks = [] } of verdicts) {
    const outcome = fault ? "went wrong" : ending.status === "failed" ? "failed with a remedy" : "ended correctly";
    console.log(`OUTCOME ${JSON.stringify([one.retry ?? "resume", outcome, ...remarks])}`);
  }
  const faults = verdicts.filter(({ fault }) => fault).map(describe);
  t.ok(faults.length === 0, `${faults.length} cases went wrong\n${faults.join("\n")}`);
};
