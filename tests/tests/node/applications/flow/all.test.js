/** These tests count attempts, which faults would add to. */
const test = (body) => (t) => t.withoutFaults(() => body(t));

/** Starts a run and lets it reach its first wait. Each method of the result lets three hours pass. */
async function start(t, id, name = "cases", input = null) {
  const { workflow } = t.owner;
  await workflow.start({ name, id, input });
  await t.advance("10m");
  const status = async () => {
    await t.advance("3h");
    const run = await workflow.status({ name, id });
    return { ...run, shown: [run.status, ...run.steps.map((step) => `${step.name} ${step.status}`)].join(", ") };
  };
  return {
    status,
    cancel: (undo) => workflow.cancel({ name, id, undo }).then(status),
    retry: (options) => workflow.retry({ name, id, ...options }).then(status),
    async signal(...signals) {
      for (const signal of signals) await workflow.signal({ name, id, signal, value: signal.toUpperCase() });
      return status();
    },
  };
}

const includes = (t, text, part) => t.ok(String(text).includes(part), `expected ${part} in: ${text}`);

export const onlyDeclaredCleanupRuns = test(async (t) => {
  const expected = {
    billing: "failed, bill 1 completed, 30d cancelled, bill 2 cancelled",
    retryingRefund: "cancelled, refund completed, mail cancelled",
    waitsAgain: "cancelled, a cancelled, pause completed, b timed_out, refund completed",
    protectedWait: "cancelled, a timed_out, ship cancelled",
    branches: "cancelled, a cancelled, b cancelled, refund completed",
    unmarkedBranch: "failed, a cancelled, b cancelled, refund cancelled",
    parent: "cancelled, child cancelled, undo completed",
  };
  for (const [id, shown] of Object.entries(expected)) t.equal((await (await start(t, id)).cancel(true)).shown, shown, id);
  includes(t, (await (await start(t, "crowded")).cancel(true)).shown, "held 16 cancelled, refund completed");
});

export const anUnmarkedStepWaitsForADecision = test(async (t) => {
  const decisions = [
    ["allow", (run) => run.retry({ allow: ["refund"] }), "completed"],
    ["skip", (run) => run.retry({ skip: ["refund"] }), "cancelled"],
    ["cancel", (run) => run.cancel(false), "cancelled"],
  ];
  for (const [id, decide, status] of decisions) {
    const run = await start(t, id, "cases", "unmarked");
    includes(t, (await run.cancel(true)).error, 'the step "refund" was requested after the cancellation');
    await t.rejects(run.retry({ allow: ["refund", "misspelt"] }), "bad_field");
    await t.rejects(run.retry({ allow: ["refund"], skip: ["refund"] }), "bad_field");
    t.equal((await run.retry({ force: true })).shown, "failed, a cancelled, refund cancelled");
    t.equal((await decide(run)).shown, `cancelled, a cancelled, refund ${status}`, id);
  }
});

export const anInterruptedStepWaitsForADecision = test(async (t) => {
  const decisions = [
    ["allow", (run) => run.retry({ allow: ["refund"] }), "refund completed, mail cancelled"],
    ["skip", (run) => run.retry({ skip: ["refund"] }), "refund cancelled"],
    ["cancel", (run) => run.cancel(false), "refund cancelled"],
  ];
  for (const [id, decide, steps] of decisions) {
    const run = await start(t, id, "cases", "unmarkedRetry");
    includes(t, (await run.cancel(true)).error, 'the step "refund" was interrupted by the cancellation');
    t.equal((await run.retry({ force: true })).status, "failed");
    t.equal((await decide(run)).shown, `cancelled, optional failed, ${steps}`, id);
  }
});

export const anUnmarkedSleepDoesNotHideARefund = test(async (t) => {
  const run = await start(t, "unmarkedSleep");
  includes(t, (await run.cancel(true)).error, 'the sleep "1m" was requested after the cancellation');
  t.equal((await run.retry({ allow: ["1m"] })).shown, "cancelled, a cancelled, 1m completed, refund completed");
});

export const failedCleanupOfAnotherBranchFailsTheRun = test(async (t) => {
  const run = await start(t, "failingBranch");
  includes(t, (await run.cancel(true)).error, '"refund" failed during the cancellation');
  t.equal((await run.retry()).shown, "cancelled, a cancelled, b cancelled, refund completed");
});

export const aFailedRunUndoesAtItsRetry = test(async (t) => {
  const run = await start(t, "failsAfterCharging");
  const { status, cancelling } = await run.cancel(true);
  t.equal([status, cancelling], ["failed", true]);
  t.equal((await run.retry()).shown, "cancelled, charge completed, ship cancelled, refund completed");
});

export const onlyATimerWithAnEffectFailsItsStep = test(async (t) => {
  const { status, warnings } = await (await start(t, "timeouts")).status();
  t.equal([status, warnings], ["completed", []]);
  for (const id of ["timer", "timerChain", "lateResult"]) includes(t, (await (await start(t, id)).status()).error, "timers");
  const { runs } = await t.owner.workflow.list({ name: "cases" });
  t.ok(runs.every((run) => run.id !== "never"), "the call of a lost timer must not be made");
});

export const aWaitStaysOpen = test(async (t) => {
  const both = [{ signal: "a", value: "A" }, { signal: "b", value: "B" }];
  for (const [id, expected] of Object.entries({ flag: true, awaitedLate: "A", twoAtOnce: both, early: [...both, null] })) {
    const { result, warnings } = await (await start(t, id)).signal("a", "b");
    t.equal([result, warnings], [expected, id === "awaitedLate" ? ['the run ended without using these signals: "b"'] : []], id);
  }
});

export const aSecondWaitForAnOpenSignalFails = test(async (t) => {
  const open = 'the signal "a" still has an open wait';
  for (const [id, error] of Object.entries({ raceInLoop: open, losingFunction: open, emptyList: "1 to 16 signals" })) {
    includes(t, (await (await start(t, id)).status()).error, error);
  }
});

export const aSignalForALostWaitIsNotSwallowed = test(async (t) => {
  for (const id of ["lostBare", "lostThen", "lostFunction", "lostAll", "lostAny", "lostAtRestart"]) {
    includes(t, `${id}: ${(await (await start(t, id)).signal("a")).error}`, 'the signal "a" has gone to a wait that had lost a race');
  }
  for (const id of ["lostButAwaited", "lostButRacedAgain", "lostButShared"]) {
    t.equal((await (await start(t, id)).signal("a")).result, ["A", null], id);
  }
});

export const aListReplacesAWaitInAForcedUpgrade = test(async (t) => {
  const deploy = (signals) => t.owner.workflow.deploy({ source: `export const old = workflow((flow) => flow.waitFor(${signals}))` });
  await deploy('"a"');
  const run = await start(t, "1", "old");
  await deploy('["a", "b"]');
  await t.owner.workflow.upgrade({ name: "old", force: true });
  t.equal((await run.signal("wake", "a")).result, { signal: "a", value: "A" });
  includes(t, JSON.stringify(await t.owner.workflow.logs({ name: "old" })), "without using these signals");
});

export const unawaitedFailuresFailTheRun = test(async (t) => {
  const lost = 'nothing has awaited this failure: StepError: the step "mail" failed';
  const errors = { unawaited: lost, unawaitedFunction: lost, unawaitedAtRestart: lost, insideStep: "await", timer: "timers" };
  for (const [id, error] of Object.entries(errors)) {
    const run = await start(t, id);
    includes(t, (await run.status()).error, error);
    t.equal((await run.retry()).status, "completed", id);
  }
  for (const id of ["handled", "lostRace"]) includes(t, (await (await start(t, id)).status()).shown, "completed, mail failed");
  includes(t, (await t.owner.workflow.status({ name: "cases", id: "lostRace" })).warnings, '"mail" has failed');
});

export const workThatIsLeftWaitsForADecision = test(async (t) => {
  const left = { chained: [], chainedChild: [], afterSleep: ["first"], afterWait: ["first"], afterLateSleep: ["first"] };
  for (const [id, pauses] of Object.entries(left)) {
    const run = await start(t, id);
    for (const name of [...pauses, "second"]) {
      includes(t, `${id}: ${(await run.status()).error}`, `"${name}". Await every branch`);
      await run.retry({ allow: [name] });
    }
    const { status, steps } = await run.status();
    t.equal([status, steps.at(-1).name, steps.at(-1).status], ["completed", "second", "completed"], id);
  }
  for (const id of ["afterChild", "chainedAtRestart"]) includes(t, (await (await start(t, id)).status()).error, "has work left");
  const run = await start(t, "skipped", "cases", "chained");
  t.equal((await run.retry()).status, "failed");
  t.equal((await run.retry({ skip: ["second"] })).shown, "completed, first completed, second cancelled");
  for (const id of ["lostReminder", "lostTimeout"]) t.equal((await (await start(t, id)).status()).result, 1, id);
});
