/* global commons, workflow */

const CLEANUP = { cancellable: false };
const work = () => 1;
const ignore = () => {};
const fail = () => Promise.reject(new Error("down"));
const pause = () => new Promise((resolve) => setTimeout(resolve, 5000));
const flaky = ({ attempt }) => attempt > 1 || fail();

/** Waits for a signal that never comes, and cleans up when that throws. */
const saga = (flow, signal, cleanup) => flow.waitFor(signal).finally(cleanup);

/** Lets a promise lose a race at once, and returns an hour later. */
const lose = (flow, promise) => Promise.race([promise, flow.sleep(1)]).then(() => flow.sleep("1h"));
const replaced = (flow, promise) => lose(flow, promise).then(() => flow.waitFor("a", { timeout: 1 }));

const kinds = {
  async billing(flow) {
    for (let month = 1; ; month++) await flow.step(`bill ${month}`, work).then(() => flow.sleep("30d")).catch(ignore);
  },
  async retryingRefund(flow) {
    await flow.step("refund", flaky, { backoff: "1h", ...CLEANUP });
    await flow.step("mail", work);
  },
  async unmarkedRetry(flow) {
    await flow.step("optional", fail, { retries: 0 }).catch(ignore);
    await flow.step("refund", flaky, { backoff: "1h" });
    await flow.step("mail", work);
  },
  unmarked: (flow) => saga(flow, "a", () => flow.step("refund", work)),
  unmarkedSleep: (flow) => saga(flow, "a", () => flow.sleep("1m").then(() => flow.step("refund", work, CLEANUP))),
  waitsAgain: (flow) =>
    saga(flow, "a", async () => {
      await flow.sleep("pause", "1h", CLEANUP);
      await flow.waitFor("b", { timeout: "10m", ...CLEANUP });
      await flow.step("refund", work, CLEANUP);
    }),
  async protectedWait(flow) {
    await flow.waitFor("a", { timeout: "1h", ...CLEANUP });
    await flow.step("ship", work);
  },
  branches: (flow) => Promise.all([flow.waitFor("a"), saga(flow, "b", () => flow.step("refund", flaky, CLEANUP))]),
  unmarkedBranch: (flow) => Promise.all([flow.waitFor("a"), saga(flow, "b", () => flow.step("refund", work))]),
  failingBranch: (flow) => Promise.all([flow.waitFor("a"), saga(flow, "b", () => flow.step("refund", flaky, { retries: 0, ...CLEANUP }))]),
  parent: (flow) => flow.child("child", "cases", "branches").finally(() => flow.child("undo", "cases", "nothing", CLEANUP)),
  crowded: (flow) =>
    saga(flow, "a", () => {
      const held = Array.from({ length: 17 }, (_, index) => flow.step(`held ${index}`, work));
      return Promise.all([...held, flow.step("refund", flaky, CLEANUP)]);
    }),
  nothing: ignore,
  async failsAfterCharging(flow) {
    await flow.step("charge", work);
    await flow.step("ship", flaky, { retries: 0 }).catch(async (error) => {
      if (error.reason === "run_cancelled") await flow.step("refund", work, CLEANUP);
      throw error;
    });
  },

  async flag(flow) {
    let isStopped = false;
    await Promise.race([flow.waitFor("a").then(() => (isStopped = true)), flow.sleep(1)]);
    await flow.waitFor("b");
    return isStopped;
  },
  async awaitedLate(flow) {
    const wait = flow.waitFor("a", { timeout: "1h" }).then((value) => value ?? "expired");
    await Promise.race([wait, flow.sleep(1)]);
    await flow.sleep("2h");
    return wait;
  },
  twoAtOnce: (flow) => Promise.all([flow.waitFor(["a", "b"]), flow.waitFor(["a", "b"])]),
  async early(flow) {
    await flow.sleep("1h");
    const next = () => flow.waitFor(["b", "a", "é".repeat(64)], { timeout: "1m" });
    return [await next(), await next(), await next()];
  },
  async raceInLoop(flow) {
    for (;;) await Promise.race([flow.waitFor("a"), flow.sleep(1)]);
  },
  async losingFunction(flow) {
    await new Promise((resolve) => [(async () => flow.waitFor("a"))(), flow.sleep(1)].forEach((one) => one.then(resolve)));
    await (async () => flow.waitFor(["b", "a"]))().catch(ignore);
  },
  lostBare: (flow) => replaced(flow, flow.waitFor("a")),
  lostThen: (flow) => replaced(flow, flow.waitFor("a").then(String)),
  lostFunction: (flow) => replaced(flow, (async () => await flow.waitFor(["a", "b"]))()),
  lostAll: (flow) => replaced(flow, Promise.all([flow.waitFor("a"), flow.waitFor("b")])),
  lostAny: (flow) => replaced(flow, Promise.any([flow.waitFor("a"), flow.waitFor("b")])),
  lostAtRestart: (flow) => lose(flow, flow.waitFor("a")).then(() => flow.restart("nothing")),
  async lostButAwaited(flow) {
    const wait = (async () => await flow.waitFor("a"))();
    await lose(flow, wait);
    return [await wait, await flow.waitFor("a", { timeout: 1 })];
  },
  async lostButRacedAgain(flow) {
    const wait = flow.waitFor("a");
    await lose(flow, wait);
    return [await Promise.race([wait, flow.sleep(1)]), await flow.waitFor("a", { timeout: 1 })];
  },
  async lostButShared(flow) {
    const wait = flow.waitFor("a");
    const [first] = await Promise.all([wait, lose(flow, wait)]);
    return [first, await flow.waitFor("a", { timeout: 1 })];
  },
  emptyList: (flow) => flow.waitFor([]),

  unawaited: (flow) => void flow.step("mail", flaky),
  unawaitedFunction: (flow) => [1].forEach(async () => flow.step("mail", flaky)),
  unawaitedAtRestart(flow) {
    flow.step("mail", flaky);
    return flow.restart("nothing");
  },
  insideStep: (flow) => flow.step("mail", (attempt) => void flaky(attempt)),
  timer: (flow) => flow.step("mail", ({ attempt }) => attempt > 1 || void pause().then(() => commons.workflow.start({ name: "cases", id: "never" }))),
  timerChain: (flow) => flow.step("mail", ({ attempt }) => attempt > 1 || void pause().then(pause)),
  lateResult: (flow) =>
    flow.step("mail", ({ attempt }) => {
      const results = [];
      if (attempt === 1) pause().then(() => results.push(1));
      return results;
    }),
  async timeouts(flow) {
    await flow.step("race", () => Promise.race([work(), pause().then(fail)]));
    await flow.step("signal", () => void AbortSignal.timeout(5000));
    await flow.step("controller", () => {
      const controller = new AbortController();
      setTimeout(() => controller.abort(), 5000);
    });
  },
  handled: (flow) => void flow.step("mail", fail).catch(ignore),
  lostRace: (flow) => Promise.race([flow.step("mail", fail, { backoff: "1h" }), flow.sleep("1m")]),
  chained: (flow) => void flow.step("first", work).then(() => flow.step("second", flaky)),
  chainedChild: (flow) => void flow.step("first", work).then(() => flow.child("second", "cases", "nothing")),
  afterSleep: (flow) => void flow.sleep("first", "1h").then(() => flow.step("second", work)),
  afterWait: (flow) => void flow.waitFor("first", { timeout: "1h" }).then(() => flow.step("second", work)),
  afterChild: (flow) => void flow.child("first", "cases", "nothing").then(() => flow.step("second", work)),
  afterLateSleep: (flow) => void flow.step("charge", work).then(() => flow.sleep("first", "1h")).then(() => flow.step("second", work)),
  chainedAtRestart(flow) {
    kinds.chained(flow);
    return flow.restart("nothing");
  },
  lostReminder: (flow) => Promise.race([flow.step("work", work), flow.sleep("1h").then(() => flow.step("remind", work))]),
  lostTimeout: (flow) => flow.step("work", work).then((result) => Promise.race([result, flow.sleep("1h")])),
};

export const cases = workflow((flow, kind) => kinds[kind ?? flow.id](flow));
