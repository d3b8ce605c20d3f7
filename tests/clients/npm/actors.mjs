// node actors.mjs URL TOKEN: calls the actor of counter.ts, and watches it while the stream breaks.

import assert from "node:assert/strict";

const [url, token] = process.argv.slice(2);
const source = await (await fetch(`${url}/client.js`)).text();
const { Commons } = await import(`data:text/javascript,${encodeURIComponent(source)}`);
const watchdog = setTimeout(() => assert.fail("an update is missing"), 60_000);

let cut = () => {};
/** Lets `cut` break the stream that was opened last. */
function breakableFetch(address, init) {
  const broken = new AbortController();
  if (address.endsWith("/Watch")) cut = () => broken.abort(new Error("cut"));
  return fetch(address, { ...init, signal: AbortSignal.any([init.signal, broken.signal]) });
}

const commons = new Commons({ url, token });
const counter = await commons.actor("Counter", "javascript");
const flaky = new Commons({ url, token, fetch: breakableFetch }).actor("Counter", "javascript");
const next = async (watcher, ...fields) => {
  const { value } = await watcher.next();
  return fields.map((field) => value[field]);
};

assert.equal(await counter.add(1, { idempotencyKey: "one" }), 1);
assert.equal(await counter.call("add", 1, { idempotencyKey: "one" }), 1);
await assert.rejects(counter.add(-2), { code: 400, reason: "too_low", outcome: "ran" });
await assert.rejects(counter.subtract(), { code: 404, reason: "method_not_found" });
assert.equal((await commons.actor.inspect({ class: "Counter", key: "javascript" })).state.count, 1);

// The stream breaks before its first event, and again after one.
const events = await flaky.watch();
for (const amount of [2, 3]) {
  cut();
  await counter.send("add", amount);
  await counter.add(10 * amount);
  assert.deepEqual([await next(events, "name", "data"), await next(events, "data")], [["added", amount], [10 * amount]]);
}
events.close();
assert.ok((await events.next()).done);
for await (const { data } of counter.watch({ after: 0 })) {
  assert.equal(data, 1);
  break;
}

const ada = await flaky.watch({ presence: true, data: "Ada" });
const bob = await counter.watch({ presence: true, data: "Bob" });
assert.deepEqual([await next(ada, "type", "data"), await next(bob, "type", "data")], [["join", "Bob"], ["join", "Ada"]]);
cut();
assert.deepEqual([await next(ada, "type"), ada.peers.size, await next(ada, "type", "data")], [["leave"], 0, ["join", "Bob"]]);
await ada.signal("cursor", { x: 1 });
for await (const { type, peer, name, data } of bob) {
  if (type !== "signal") continue;
  assert.deepEqual([bob.peers.get(peer).data, name, data], ["Ada", "cursor", { x: 1 }]);
  break;
}
assert.deepEqual([await next(ada, "type"), ada.peers.size], [["leave"], 0]);
ada.close();
clearTimeout(watchdog);
