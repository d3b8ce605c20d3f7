// node workers.mjs URL TOKEN: workers share waiting jobs, keep a job that outlasts `ack_wait`, and report a failure.

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";

const [url, token] = process.argv.slice(2);
const source = await (await fetch(`${url}/client.js`)).text();
const { Commons } = await import(`data:text/javascript,${encodeURIComponent(source)}`);
const commons = new Commons({ url, token });
const queue = { topic: "javascript", group: "workers" };
await commons.event.configureGroup({ ...queue, backoff_ms: 1 });
await commons.event.publishBatch({ topic: queue.topic, events: [0, 1, 2, 3, 4, 5].map((n) => ({ message: { n } })) });

const [seen, stop] = [[], new AbortController()];
let release;
const together = new Promise((resolve) => (release = resolve));
const watchdog = setTimeout(() => assert.fail(`only these jobs ran: ${seen}`), 60_000);

async function handle({ message: { n }, attempt, request_id }) {
  assert.match(request_id, /^event-/);
  seen.push(`${n}.${attempt}`);
  // The first three jobs pass only if each has a worker of its own.
  if (seen.length === 3) release();
  await together;
  if (n === 3) await sleep(4000);
  if (n === 4 && attempt === 1) throw "é".repeat(2000);
  if (seen.length === 7) stop.abort();
}

await Promise.all([1, 2, 3].map(() => commons.work({ ...queue, ack_wait: 3 }, handle, { signal: stop.signal })));
clearTimeout(watchdog);
assert.deepEqual(seen.sort(), ["0.1", "1.1", "2.1", "3.1", "4.1", "4.2", "5.1"]);
assert.equal((await commons.event.groups({ topic: queue.topic })).groups[0].lag, "0");

// A lost reply is retried, except that of a language model.
let sent = 0;
const lossy = new Commons({ url, token, fetch: (...call) => (++sent === 1 ? Promise.reject(new Error("lost")) : fetch(...call)) });
await assert.rejects(lossy.ai.chat({ prompt: "" }), { reason: "no_answer", outcome: "unknown" });
sent = 0;
await lossy.event.topics();
assert.equal(sent, 2);
