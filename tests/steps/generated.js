// Fails each request of each generated body in turn, and has the oracle judge the endings.

import { generate } from "./generate.js";
import { executeOnce, faultOf, hasRepeats } from "./oracle.js";
import { World } from "./world.js";

const BATCH_CASES = 40;
/** The oracle tries every subset of a case's failures. */
const OUTAGE_REQUESTS = 3;

/** Returns the cases of a body in which its first attempt throws. @param {number} seed */
async function casesOf(seed) {
  const body = generate(seed);
  const { requests } = await executeOnce(body, () => false);
  const cases = [];
  for (const first of requests.keys()) {
    const single = await executeOnce(body, (_, index) => index === first);
    const outage = await executeOnce(body, (_, index) => index >= first && index < first + OUTAGE_REQUESTS);
    const variant = seed + first;
    const downs = single.threw ? [{ [requests[first]]: variant % 4 === 0 ? 2 : 1 }] : [];
    if (outage.threw && outage.failed.length > 1) downs.push(Object.fromEntries(outage.failed.map((name) => [name, 1])));
    for (const isEdited of body.includes("read()") ? [false, true] : [false]) {
      cases.push(...downs.map((down) => ({ seed, body, down, isEdited, breaks: variant % 3 === 0 })));
    }
  }
  return cases;
}

/** Names what has happened although no rule can prevent it. @param {import("./body.js").Case} one @param {{ accepted: string[] }} ending */
function remarksOn({ isEdited, down }, { accepted }) {
  const remarks = hasRepeats(accepted) ? ["repeated an accepted POST"] : [];
  if (isEdited && Object.keys(down).some((name) => accepted.includes(`${name} old`))) remarks.push("sent a POST after an outdated read");
  return remarks;
}

/**
 * Returns a verdict for each case of these bodies, or in a sample for one case of each.
 * @param {any} t @param {{ seeds: number[], retries: ("resume" | "afresh")[], isSample: boolean }} selection
 */
export async function judgeGenerated(t, { seeds, retries, isSample }) {
  const world = new World(t);
  const withOptions = (one) => retries.map((retry) => (retry === "afresh" ? { ...one, retry, hasKeys: one.seed % 4 !== 0 } : one));
  const select = (all) => all.filter(({ seed }, index) => !isSample || index === (seed >> 1) % all.length);
  const cases = (await Promise.all(seeds.map(casesOf))).flatMap(select).flatMap(withOptions);
  const verdicts = [];
  while (cases.length) {
    const batch = cases.splice(0, BATCH_CASES);
    for (const [index, id] of (await world.run(batch)).entries()) {
      const ending = await world.ending(id);
      const one = batch[index];
      verdicts.push({ case: one, ending, fault: await faultOf(one, ending), remarks: remarksOn(one, ending) });
    }
  }
  return verdicts;
}
