// node values.mjs URL TOKEN: every place where a value leaves users' code gets every kind of JavaScript value.
// The value must arrive as its JSON, or be refused with the name of its field. The project is `packages/values`.

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";
import { isDeepStrictEqual } from "node:util";
import { BYTES, CALLS, CONVERTED, KINDS, NOT_JSON, holding, mail, outcomeOf } from "../../tests/node/packages/values/kinds.mjs";

const [url, token] = process.argv.slice(2);
const source = await (await fetch(`${url}/client.js`)).text();
const { Commons, Refusal } = await import(`data:text/javascript,${encodeURIComponent(`${source}\n//# sourceURL=client.js`)}`);
const commons = new Commons({ url, token });
const [api, echo] = [commons.service("values-api"), commons.service("the-echo")];

/** What a place does with bytes and with the other values that need converting. `undefined` is a refusal. */
const asJson = (kind) => KINDS[kind][1];
const withoutBytes = (kind) => (kind in BYTES ? undefined : asJson(kind));
const withBuffers = (kind) => (kind === "buffer" ? { type: "Buffer", data: [1, 2, 255] } : withoutBytes(kind));
const withoutBigInts = (kind) => (kind === "bigint" ? undefined : withBuffers(kind));
const unchanged = (kind) => (kind in CONVERTED ? undefined : withoutBytes(kind));

async function first(stream) {
  for await (const item of await stream) return item;
}

/** Returns the body that the client would send for a call. */
async function sent(call) {
  let body;
  const note = async (_, init) => ((body = JSON.parse(init.body)), new Response("{}\n"));
  await call(new Commons({ url, fetch: note }));
  return body;
}

const inEndpoint = (way) => async (kind, id) => {
  const { arrived, refused } = await api.call({ way, id, kind });
  if (refused) throw new Error(refused);
  return arrived;
};

const dataOf = (call) => call.then(assert.fail, (error) => error.data ?? Promise.reject(error));

async function actorWrites(kind, id) {
  await commons.actor("Box", id).write({ id, kind });
  for (;;) {
    const [record] = (await commons.db.read({ table: "app/notes", id })).records;
    if (record) return { outer: record.outer };
    await sleep(20);
  }
}

async function runs(id, input) {
  await commons.workflow("pass", id).start(input);
  return commons.workflow("pass", id).result();
}

const PLACES = {
  ...Object.fromEntries(Object.keys(CALLS).map((way) => [`client ${way}`, [withoutBytes, (kind, id) => CALLS[way](commons, id, holding(kind))]])),
  ...Object.fromEntries(Object.keys(CALLS).map((way) => [`endpoint ${way}`, [withoutBytes, inEndpoint(way)]])),
  "client stream": [withoutBytes, async (kind) => (await sent((client) => first(client.db.watch({ params: holding(kind) })))).params],
  "client actor": [withoutBytes, async (kind) => (await sent((client) => client.actor("Box", "a").keep(holding(kind)))).args],
  "client workflow": [withoutBytes, async (kind) => (await sent((client) => client.workflow("pass", "a").start(holding(kind)))).input],
  "client installation": [asJson, (kind) => sent((client) => client.service("the-echo").reply(holding(kind)))],
  "worker reply": [asJson, (kind) => echo.reply({ kind })],
  "worker refusal": [asJson, (kind) => dataOf(echo.refuse({ kind }))],
  "endpoint reply": [asJson, (kind) => api.reply({ kind })],
  "endpoint refusal": [asJson, (kind) => dataOf(api.refuse({ kind }))],
  "endpoint item": [asJson, (kind) => first(api.items({ kind }))],
  "function json": [withBuffers, async (kind) => (await commons.function.call({ name: "respond", request: { kind } })).response],
  "function return": [withBuffers, async (kind) => (await commons.function.call({ name: "respond", request: { kind, returns: true } })).response],
  "actor result": [withoutBigInts, (kind, id) => commons.actor("Box", id).result(kind)],
  "actor state": [unchanged, (kind, id) => commons.actor("Box", id).keep(kind).then(() => commons.actor("Box", id).kept())],
  "actor event": [withoutBigInts, async (kind, id) => (await commons.actor("Box", id).announce(kind), (await first(commons.actor("Box", id).watch({ after: 0 }))).data)],
  "actor call": [withoutBytes, actorWrites],
  "workflow result": [withoutBigInts, (kind, id) => runs(id, { kind })],
  "workflow step": [unchanged, (kind, id) => runs(id, { kind, inStep: true })],
};

const stop = new AbortController();
const handlers = {
  Reply: ({ kind }) => holding(kind),
  Refuse: ({ kind }) => Promise.reject(new Refusal("declined", "no", { data: holding(kind) })),
};
console.error = () => {};
const serving = commons.serve("the-echo", handlers, { concurrency: 4, signal: stop.signal });

const faults = [];
for (const [place, [expectedOf, send]] of Object.entries(PLACES)) {
  const waiting = Object.keys(KINDS);
  const check = async () => {
    for (let kind; (kind = waiting.pop()); ) {
      const { arrived, refused } = await outcomeOf(() => send(kind, `${place}-${kind}`.replace(" ", "-")));
      const inner = kind in NOT_JSON ? undefined : expectedOf(kind);
      // A refusal keeps its reason if its data is not JSON. The log then names the field.
      const isNamed = place === "endpoint refusal" ? refused === "no" : /\binner\b/.test(refused);
      const isRight = inner === undefined ? isNamed : isDeepStrictEqual(arrived, { outer: [{ inner }] });
      if (!isRight) faults.push(`${place}, ${kind}: ${refused ?? JSON.stringify(arrived)}`);
    }
  };
  await Promise.all([check(), check(), check(), check()]);
}
stop.abort();
await serving;
assert.ok(!faults.length, faults.join("\n"));

// Bytes are accepted at any depth, in every field of bytes that the API has, and in no other field.
for (const kind in BYTES) {
  const to = `${kind.toLowerCase()}@example.com`;
  await mail(commons, to, kind);
  await api.mail({ to, kind });
  const { mails } = await commons.email.outbox({ to });
  assert.deepEqual(mails.map(({ attachments }) => attachments[0].content), ["AQL/", "AQL/"], kind);
}
const { paths, components } = await (await fetch(`${url}/openapi.json`)).json();

/** Yields a request for each field of bytes, with `value` in that field. */
function* requestsWith(schema, value, outer = []) {
  if (schema.$ref && !outer.includes(schema.$ref)) yield* requestsWith(components.schemas[schema.$ref.split("/").pop()], value, [...outer, schema.$ref]);
  if (schema.format === "byte") yield value;
  for (const option of schema.anyOf ?? schema.oneOf ?? []) yield* requestsWith(option, value, outer);
  if (schema.items) for (const item of requestsWith(schema.items, value, outer)) yield [item];
  for (const [name, field] of Object.entries(schema.properties ?? {})) for (const part of requestsWith(field, value, outer)) yield { [name]: part };
}

const bodies = [];
for (const [path, { post }] of Object.entries(paths).filter(([, { post }]) => post?.["x-commons-kind"])) {
  const [, , service, name] = path.split("/");
  const { schema } = post.requestBody.content["application/json"];
  for (const request of requestsWith(schema, BYTES.blob[0]())) {
    bodies.push(JSON.stringify(await sent((client) => client[service][name[0].toLowerCase() + name.slice(1)](request))));
  }
}
assert.ok(bodies.length > 10 && bodies.every((body) => body.includes('"AQL/"')), bodies.join("\n"));
await assert.rejects(commons.email.send({ text_body: BYTES.buffer[0]() }), /text_body .* takes no bytes/);
await assert.rejects(commons.db.search({ near: Float32Array.of(1) }), /near .* Array\.from/);

// A record that was read with `expand` can be saved. Outside a database, `_expand` is an ordinary field.
await commons.db.create({ table: "app/links", record: { id: "a", note: "client-create-text", n: 0 } });
const [link] = (await commons.db.read({ table: "app/links", expand: ["note"] })).records;
assert.ok(link._expand.note);
await commons.db.update({ table: "app/links", id: "a", record: { ...link, n: 1 } });
await commons.transaction("app", (tx) => tx.update("links", "a", { ...link, n: 2 }));
assert.deepEqual((await commons.db.get({ table: "app/links", id: "a" })).record, { id: "a", note: link.note, n: 2 });
await commons.db.create({ table: "loose", record: { id: "a", _expand: 1 } });
assert.equal((await commons.db.read({ table: "loose", id: "a" })).records[0]._expand, 1);
