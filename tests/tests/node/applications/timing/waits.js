/* global workflow */

/** Lets a promise lose a race after an hour, and returns six hours later. */
async function lose(flow, promise) {
  await Promise.race([promise, flow.sleep("1h")]);
  await flow.sleep("6h");
}

const awaitedAgain = (make) => async (flow) => {
  const promise = make(flow);
  await lose(flow, promise);
  return promise;
};

/** Fails the run until it is retried after two hours, while a promise is open. */
const interrupted = (make) => async (flow) => {
  const [promise, from] = [make(flow), Date.now() + 7_200_000];
  await flow.step("check", () => Date.now() > from || Promise.reject(new Error("too early")), { retries: 0 });
  return promise;
};

const kinds = {
  lostInTime: awaitedAgain((flow) => flow.waitFor("a", { timeout: "5h" })),
  lostTooLate: awaitedAgain((flow) => flow.waitFor("a", { timeout: "90m" })),
  allAgain: awaitedAgain((flow) => Promise.all([flow.waitFor("a")])),
  failedInTime: interrupted((flow) => flow.waitFor("a", { timeout: "150m" })),
  failedTooLate: interrupted((flow) => flow.waitFor("a", { timeout: "1h" })),
  failedRace: interrupted((flow) => Promise.race([flow.waitFor("a"), flow.sleep("1h").then(() => "slept")])),
  async handlersInAll(flow) {
    const votes = [];
    await lose(flow, Promise.all(["a", "b"].map((name) => flow.waitFor(name).then((vote) => votes.push(vote)))));
    return votes;
  },
  async handlerOfLostWait(flow) {
    await new Promise((open) => lose(flow, flow.waitFor("a", { timeout: "5h" }).then(open)));
    return "opened";
  },
  async hoursWaited(flow) {
    const began = Date.now();
    await flow.waitFor("a");
    return Math.round((Date.now() - began) / 3_600_000);
  },
  async takenClock(flow) {
    const { now } = Date;
    const read = ({ attempt }) => (attempt > 1 ? Date.now() - now() < 1000 : Promise.reject(new Error("again")));
    return flow.step("read", read, { backoff: "1h" });
  },
};

export const waits = workflow((flow) => kinds[flow.id](flow));
