// node workflows.mjs URL TOKEN: runs the workflow of review.ts.

import assert from "node:assert/strict";

const [url, token] = process.argv.slice(2);
const source = await (await fetch(`${url}/client.js`)).text();
const { Commons } = await import(`data:text/javascript,${encodeURIComponent(source)}`);
const commons = new Commons({ url, token });
const [accepted, rejected, cancelled] = ["accepted", "rejected", "cancelled"].map((id) => commons.workflow("review", `js-${id}`));
const soon = { signal: AbortSignal.timeout(60_000) };

assert.throws(() => commons.workflow("review"), TypeError);
await assert.rejects(accepted.result(soon), { code: 404, reason: "run_not_found" });
for (const run of [accepted, rejected, cancelled]) assert.equal(await run.start({ title: "Tea" }), true);
assert.equal(await accepted.start({ title: "Jam" }), false);
await assert.rejects(accepted.result({ signal: AbortSignal.timeout(100) }), { name: "TimeoutError" });
assert.equal((await accepted.status()).status, "running");
await Promise.all([accepted.signal("verdict"), rejected.signal("verdict", false), cancelled.cancel()]);
assert.deepEqual(await accepted.result(soon), { title: "TEA" });
await assert.rejects(rejected.result(soon), { name: "CommonsError", reason: "run_failed", message: /was rejected/ });
await assert.rejects(cancelled.result(soon), { reason: "run_cancelled" });
assert.ok((await commons.workflow.list({ status: "cancelled" })).runs.some(({ id }) => id === "js-cancelled"));
