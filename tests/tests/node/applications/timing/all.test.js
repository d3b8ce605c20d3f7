const results = {
  lostInTime: "yes",
  lostTooLate: null,
  allAgain: ["yes"],
  failedInTime: "yes",
  failedTooLate: null,
  failedRace: "slept",
  handlersInAll: ["yes"],
  handlerOfLostWait: "opened",
  hoursWaited: 2,
};

export async function aSignalAfterTwoHours(t) {
  const [{ workflow }, name, ids] = [t.owner, "waits", Object.keys(results)];
  for (const id of ids) await workflow(name, id).start();
  await t.advance("2h");
  for (const id of ids) await workflow(name, id).signal("a", "yes");
  await t.advance("1h");
  for (const id of ids.filter((id) => id.startsWith("failed"))) await workflow.retry({ name, id });
  await t.advance("6h");
  for (const id of ids) {
    const { status, result, warnings } = await workflow.status({ name, id });
    const unused = results[id] === null ? ['the run ended without using these signals: "a"'] : [];
    t.equal([status, result, warnings], ["completed", results[id], unused], id);
  }
}

export async function aStepReadsTheRealClock(t) {
  const run = t.owner.workflow("waits", "takenClock");
  await run.start();
  await t.advance("3h");
  t.equal(await run.result(), true);
}

export async function theRealClockOutsideAStepGetsAWarning(t) {
  await t.owner.workflow.deploy({ source: "export const inside = workflow(() => performance.now())" });
  await t.owner.workflow("inside", "1").start();
  const { warnings } = await t.owner.workflow.status({ name: "inside", id: "1" });
  t.ok(warnings[0]?.includes("Each replay gets other values"), String(warnings));
}

export async function theRealClockCannotRepeatAStepUnderAnotherName(t) {
  const body = "await flow.sleep(`pause ${realNow()}`, 60); await flow.step('pay', () => 1)";
  await t.owner.workflow.deploy({ source: `const realNow = Date.now; export const drifting = workflow(async (flow) => { ${body} })` });
  await t.owner.workflow("drifting", "1").start();
  await t.advance("1h");
  const { error } = await t.owner.workflow.status({ name: "drifting", id: "1" });
  t.ok(error.includes('a replay does not reach the sleep "pause'), error);
}

export async function timersFireInOrder(t) {
  const bell = t.owner.actor("Bell", "1");
  await bell.set();
  await t.advance("1h");
  t.equal(await bell.read(), [...Array(12).keys()]);
}
