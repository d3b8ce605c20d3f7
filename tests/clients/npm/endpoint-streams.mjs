// node endpoint-streams.mjs URL TOKEN: endpoints with `stream`, over the shared WebSocket and over HTTP.

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { cached, member, owner, page, token, url } from "./helpdesk.mjs";

const table = "desk/tickets";

/** Returns the numbers of a stream, and then the reason of its error. */
async function read(opening) {
  const seen = [];
  try {
    for await (const { n } of await opening) seen.push(n);
  } catch (error) {
    assert.doesNotMatch(error.message, /secret/);
    if (error.reason === "enough") assert.deepEqual([error.code, error.message, error.data], [409, "that is all", { n: seen.length }]);
    seen.push(error.reason);
  }
  return seen;
}

async function checkTransport(name, options) {
  const client = await member(options);
  const api = client.service("desk-api");
  for (const [request, expected] of [
    [{ to: 3, key: name }, [1, 2, 3]],
    [{ to: 0 }, []],
    [{ to: "many" }, ["bad_field"]],
    [{ to: 0, end: "refuse" }, ["enough"]],
    [{ to: 2, end: "refuse" }, [1, 2, "enough"]],
    [{ to: 1, end: "throw" }, [1, "function_failed"]],
    [{ to: 1, end: "misfit" }, [1, "function_failed"]],
  ]) assert.deepEqual(await read(api.count(request)), expected, `${name}: ${JSON.stringify(request)}`);
  assert.equal(await cached(`${name} began`), "1");
  const items = [];
  for await (const item of await api.count({ to: 1 })) items.push(item);
  assert.deepEqual(items, [{ n: 1, padding: "" }]);

  const { traceId } = await api.count({ to: 0, end: "refuse" }).then((items) => items.next()).catch((error) => error);
  assert.ok((await owner.account.readTrace({ id: traceId })).spans.length, name);

  // The generator stays near a reader that has stopped, and ends when that reader leaves.
  const flood = await api.count({ to: 1000, bytes: 100_000, key: `${name} flood` });
  await flood.next();
  await sleep(2000);
  await flood.return();
  assert.ok(Number(await cached(`${name} flood ended`)) < (name === "socket" ? 30 : 500));

  // A handler that waits for another stream ends too.
  await (await api.watch({ key: `${name} idle` })).return();
  assert.equal(await cached(`${name} idle`), "aborted: true");

  const user = client.auth.user.id;
  const live = await api.watch({ key: `${name} live` });
  for (const one of ["another", user]) await owner.db.create({ table, record: { owner: one, text: `${name} live` } });
  assert.equal((await live.next()).value.owner, user);
  await owner.user.logoutAll({ user_id: user });
  await assert.rejects(live.next(), { code: 401, outcome: "unknown" });
  await cached(`${name} live`);
}

await Promise.all([checkTransport("socket", { WebSocket }), checkTransport("http", { fetch })]);
const log = JSON.stringify(await owner.function.logs({ name: "commons-api-desk-api" }));
assert.match(log, /a secret/);
assert.doesNotMatch(log, /Unauthorized/, "a sign-out is no failure of the handler");

// The connection breaks after the handler has begun, and before the client has heard of that.
class Breaking extends WebSocket {
  set onmessage(_) {
    super.onmessage = () => this.close();
  }
}
async function breaking(...request) {
  const response = await fetch(...request);
  if (response.status === 200) throw new Error(`lost ${await response.text()}`);
  return response;
}
for (const [key, options] of Object.entries({ "broken socket": { WebSocket: Breaking }, "broken http": { fetch: breaking } })) {
  await assert.rejects(page(options).service("desk-api").count({ to: 1, key }), { reason: "no_answer", outcome: "unknown" });
  assert.equal(await cached(`${key} began`), "1");
}

assert.deepEqual(await (await member()).service("desk-api").collect(), { items: ["Hello", "", "is_stream"] });
assert.equal((await owner.cache.get({ key: "retriable began" })).value, "");
const api = owner.service("desk-api");
assert.deepEqual(await read(api.passOn()), [1, 2]);
const first = async (opening) => (await opening).next();
await assert.rejects(first(api.plain()), /must be an async generator/);
await assert.rejects(first(api.count({ to: 0, end: "misfit" })), /does not fit its schema/);
await assert.rejects(api.undeclared(), /stream = true/);
await assert.rejects(api.count({ to: 1 }, { idempotencyKey: "a" }), TypeError);
const headers = { authorization: `Bearer ${token}`, "idempotency-key": "a" };
const { reason, outcome } = await (await fetch(`${url}/v1/desk-api/Count?to=1`, { headers })).json();
assert.deepEqual([reason, outcome], ["is_stream", "not_run"]);
