/* global commons */

const count = (key) => commons.call("cache", "Increment", { key, value: 1 });
const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));

const routes = {
  // It takes a timeout to mean that nothing was charged.
  "/pay": () =>
    fetch("https://bank.example/", { method: "POST", signal: AbortSignal.timeout(15_000) }).then(
      () => "paid",
      (error) => (error.name === "TimeoutError" ? "not charged" : "unknown"),
    ),
  // It takes any error to mean that nothing was written.
  "/count": () => count("orders").catch(() => sleep(6000).then(() => count("orders"))),
  // It does half of its work if its visitor leaves.
  async "/both"({ signal }) {
    await count("first");
    await sleep(1000);
    return signal.aborted || count("second");
  },
  "/long": () => sleep(120_000).then(() => "done"),
  // It keeps its running slot for the first second, because those pauses are too short to give it up.
  async "/wait"() {
    for (let n = 0; n < 125; n++) await sleep(8);
    return sleep(24_000).then(() => "done");
  },
};

export default { fetch: async (request) => Response.json(await routes[new URL(request.url).pathname](request)) };
