// Runs the named cases, and compares their endings with the expected ones.

import { NAMED } from "./cases.js";
import { World } from "./world.js";

/** Returns the first part of an ending that is not as expected. @param {any} ending @param {import("./cases.js").Expected} expected */
function differenceOf(ending, { error, warning = "", order = {}, ...lists }) {
  const status = error === undefined ? "completed" : "failed";
  if (ending.status && ending.status !== status) return `it has not ${status}`;
  if (error && !ending.error.includes(error)) return `its error lacks "${error}"`;
  if (!String(ending.warnings).includes(warning)) return `its warnings lack "${warning}"`;
  const actual = { ...ending, ...ending.order };
  for (const [part, value] of Object.entries({ payments: [], ...order, ...lists })) {
    if (JSON.stringify(actual[part]) !== JSON.stringify(value)) return `${part} should be ${JSON.stringify(value)}`;
  }
}

/** @param {any} t @param {{ only: string }} selection */
export async function judgeNamed(t, { only }) {
  const world = new World(t);
  const all = Object.entries(NAMED).map(([name, one]) => ({ name, down: { ship: 1 }, ...one }));
  const cases = all.filter((one) => one.name.includes(only));
  const runs = (await world.run(cases)).map((id, index) => ({ id, ...cases[index] }));
  const verdicts = [];
  const judge = async ({ id, name, body, retry }, expected) => {
    const ending = { ...(await world.ending(id)), logged: await world.logged(id) };
    verdicts.push({ case: { name, body, retry }, ending, fault: differenceOf(ending, expected) });
  };
  for (const run of runs) await judge(run, run.expected);
  await t.advance("3d");
  for (const run of runs.filter(({ later }, index) => later && !verdicts[index].fault)) {
    const [options, expected] = run.later;
    await t.owner.workflow.retry({ name: "step", id: run.id, ...options });
    await t.advance("20m");
    await judge(run, expected);
  }
  return verdicts;
}
