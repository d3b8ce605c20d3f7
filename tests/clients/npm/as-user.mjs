// node as-user.mjs URL TOKEN: whose rights `asUser` has, in a project, a package, a retry and after a sign-out.

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { cached, member, owner, page } from "./helpdesk.mjs";

const table = "desk/tickets";
const [ann, bob] = [await member(), await member()];
const api = (client) => client.service("desk-api");
await owner.db.create({ table, id: "anns", record: { owner: ann.auth.user.id } });
await owner.db.create({ table, id: "shared", record: { owner: "all" } });

const get = (service, id) => ({ service, endpoint: "Get", body: { table, id } });
const create = (service) => ({ service, endpoint: "Create", body: { table, record: { owner: ann.auth.user.id } } });
const inbox = (client) => client.service("the-inbox");
for (const [what, method, request, reason] of [
  ["a user's record", api(ann).look, get("db", "anns"), undefined],
  ["another user's record", api(bob).look, get("db", "anns"), "not_found"],
  ["a visitor", api(page()).look, get("db", "shared"), undefined],
  ["an ordinary token", api(owner).look, get("db", "shared"), "no_user"],
  ["a write in an endpoint that reads", api(ann).look, create("db"), "insufficient_scope"],
  ["a service outside the code's scopes", api(ann).look, { service: "image", endpoint: "List" }, "insufficient_scope"],
  ["a package's data", api(ann).relay, get("the-inbox.db", "anns"), "closed_to_end_users"],
  ["another endpoint, for a visitor", api(page()).relay, { service: "desk-api", endpoint: "Show", body: { id: "shared" } }, undefined],
  ["an endpoint that is closed", api(ann).relay, { service: "desk-api", endpoint: "Undeclared" }, "closed_to_end_users"],
  ["a package with a grant", inbox(ann).relay, get("host.db", "anns"), undefined],
  ["a package under the host's rules", inbox(bob).relay, get("host.db", "anns"), "not_found"],
  ["a package without a grant", inbox(ann).relay, create("host.db"), "not_granted"],
  ["a package's own tables", inbox(ann).relay, get("db", "anns"), "not_allowed"],
  ["a package at the host's code", inbox(ann).relay, { service: "host.desk-api", endpoint: "Look", body: get("db", "anns") }, "insufficient_scope"],
]) {
  const result = await method(request);
  assert.equal(result.reason, reason, `${what}: ${JSON.stringify(result)}`);
}
await assert.rejects(api(bob).show({ id: "anns" }), { code: 404, reason: "not_found" });
await assert.rejects(api(owner).show({ id: "anns" }), { code: 500, message: /asUser needs a call from an end user/ });
await assert.rejects(async () => (await api(ann).votes()).next(), { code: 403, reason: "not_allowed" });

// The third vote is over the limit even if a day has just ended.
const voteThrice = async () => [await api(ann).vote(), await api(ann).vote(), await api(ann).vote()];
await assert.rejects(voteThrice, ({ code, reason, retryAfterMs }) => code === 429 && reason === "limit_reached" && retryAfterMs > 0);
await api(bob).vote();

// After a short limit, a retry under the same key finishes the call without repeating the first write.
for (let knocks = 1, wasLimited = false; !wasLimited; knocks++) {
  const knock = () => api(ann).knock({}, { idempotencyKey: `knock-${knocks}` });
  const reply = await knock().catch(async ({ code, retryAfterMs }) => {
    assert.equal(code, 429);
    wasLimited = true;
    await sleep(retryAfterMs + 50);
    return knock();
  });
  assert.deepEqual(reply, { knocks });
}

assert.deepEqual(await api(ann).addTask({ record: { title: "one", salary: 91_234 } }), { record: { title: "one" } });
for (const asAccount of [false, true]) {
  for (const [record, code, reason, field] of [
    [{ title: "too long" }, 400, "invalid_record", "title"],
    [{ title: "one" }, 409, "not_unique", "title"],
    [{ ticket: "missing" }, 400, "missing_reference", "ticket"],
  ]) {
    const error = await api(ann).addTask({ record, asAccount }).catch((error) => error);
    assert.deepEqual([error.code, error.reason, error.failedAt?.fields[0].field], [code, reason, field], error.message);
    assert.ok(error.message.startsWith(`${field}: `), error.message);
  }
}
await assert.rejects(api(ann).addTask({ record: { id: 5 } }), { code: 500, reason: "function_failed" });

const annsId = ann.auth.user.id;
await owner.search.index({ index: "notes", id: "one", data: { author: annsId, text: "jam" } });
await owner.search.setRules({ index: "notes", read: "author == $user" });
for (const client of [ann, bob]) {
  const relay = (service, endpoint, body) => api(client).relay({ service, endpoint, body });
  const room = (method) => relay("actor", "Call", { class: "Room", key: "hall", method });
  assert.equal((await room("who")).reply.result, client.auth.user.id);
  assert.equal((await room("close")).reason, "not_allowed");
  assert.equal((await relay("search", "Search", { index: "notes", query: "text == 'jam'" })).reply.records.length, client === ann ? 1 : 0);
  assert.equal((await relay("image", "Link", { name: `private/${annsId}/missing.png` })).code, client === ann ? 404 : 403);
}

// Two users choose the same key. Each retry keeps its user's write, and its new read gets the rights of the present.
const resume = (client) => api(client).resume({}, { idempotencyKey: "same" });
for (const client of [ann, bob]) await assert.rejects(resume(client), { code: 500 });
await owner.db.update({ table, id: "shared", record: { owner: bob.auth.user.id } });
await owner.cache.set({ key: "ready", value: "yes" });
for (const [client, reason] of [[ann, "not_found"], [bob, undefined], [ann, "not_found"]]) {
  const { id, shared } = await resume(client);
  const { records } = await client.db.read({ table, query: "text == 'resumed'" });
  assert.deepEqual([records.map((record) => record.id), shared.reason], [[id], reason]);
}

const waiting = api(bob).wait();
await cached("waiting");
await owner.user.logoutAll({ user_id: bob.auth.user.id });
assert.deepEqual(await waiting, { code: 401 });
