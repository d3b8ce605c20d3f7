// Pushes a project with rate limits, and calls it through every node. The nodes trust this program as their proxy.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { setTimeout } from "node:timers/promises";
import { promisify } from "node:util";

const [binary, folder, ...urls] = process.argv.slice(2);
const source = await (await fetch(`${urls[0]}/client.js`)).text();
const { Commons } = await import(`data:text/javascript,${encodeURIComponent(source)}`);
const owner = { token: process.env.COMMONS_TOKEN };

const PROJECT = `name = "desk"

[databases.desk.tables.tickets]
rules = { create = "true", update = "true", delete = "true" }
limits.create = ["3/h per user", "4/h per address"]

[functions.contact]
file = "handler.js"
end_users = true
limit = ["2/h per address", "7/d"]

[functions.guess]
file = "handler.js"
limit = "1/h per address"

[apps.site]
folder = "site"
limit = "2/h per user"

[services.desk-prices]

[api]
name = "desk-api"
main = "api.js"
scopes = ["db"]

[endpoints]
Ask = { visitors = true, limit = "2/h per user", request.properties.text.type = "string" }
Look = { end_users = true, reads = true, limit = "2/h per address" }
Talk = { end_users = true, stream = true, limit = "2/h per user" }
Open = { end_users = true }
`;
const HANDLER = "export default { fetch: (request) => new Response(crypto.randomUUID(), { status: request.url.endsWith('/fail') ? 403 : 200 }) };";
const FILES = {
  "commons.toml": PROJECT,
  "handler.js": HANDLER,
  "services/desk-prices/commons.toml": 'name = "prices"\nservice.workers = true\nendpoints.Quote.limit = "2/h"',
  "site/app.toml": 'module = "main.js"\nstatic = "public"',
  "site/main.js": HANDLER,
  "site/public/a.txt": "static",
  "api.js": `
    export const Ask = ({ text }) => { if (text === "fail") throw new Error("failed"); return { id: crypto.randomUUID() }; };
    export const Look = () => ({});
    export async function* Talk() { yield {}; }
    export const Open = (_, { asUser }) => asUser.db.create({ table: "desk/tickets", record: { n: 1 } }).catch(({ reason }) => ({ reason }));`,
  "tests/limits.test.js": `export default async (t) => {
    const ann = t.as(await t.createUser("ann"));
    for (const [most, act] of [[2, () => ann.service("desk-api").ask({})], [3, () => ann.db.create({ table: "desk/tickets", record: { n: 1 } })]]) {
      for (let done = 0; done < most; done++) await act();
      await t.rejects(act(), "limit_reached");
      await t.advance("1h");
      await act();
    }
  };`,
};

/** @typedef {{ token?: string, ip?: number, key?: string }} Caller */

/** @param {Record<string, string>} files */
function write(files) {
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(path.dirname(path.join(folder, name)), { recursive: true });
    writeFileSync(path.join(folder, name), text);
  }
}

/** @type {(...args: string[]) => Promise<string>} */
const commons = async (...args) => (await promisify(execFile)(binary, args, { cwd: folder })).stdout;

let sent = 0;

/**
 * Sends a request to the next node, and checks the form of a 429.
 * @param {string} target
 * @param {Caller} caller
 * @param {object} [body]
 */
async function send(target, { token, ip = 1, key }, body) {
  const headers = { "X-Forwarded-For": `192.0.2.${ip}`, ...(token && { Authorization: `Bearer ${token}` }), ...(key && { "Idempotency-Key": key }) };
  const response = await fetch(urls[sent++ % urls.length] + target, { method: body ? "POST" : "GET", headers, body: JSON.stringify(body) });
  const text = await response.text();
  if (response.status === 429) {
    assert.match(text, /"reason":"limit_reached","outcome":"not_run"/);
    assert.ok(Number(response.headers.get("Retry-After")) > 1800);
  }
  return { status: response.status, text };
}

/** @type {(...request: Parameters<typeof send>) => Promise<any>} */
const call = async (...request) => JSON.parse((await send(...request)).text);

/**
 * Repeats a request once for each expected status.
 * @param {number[]} statuses
 * @param {Parameters<typeof send>} request
 */
async function expect(statuses, ...request) {
  for (const [at, expected] of statuses.entries()) {
    const { status, text } = await send(...request);
    assert.equal(status, expected, `request ${at} to ${request[0]} got ${status} ${text}`);
  }
}

async function functionsAndApps() {
  const all = await Promise.all(Array.from({ length: 20 }, () => send("/fn/contact", {})));
  assert.deepEqual(all.map(({ status }) => status).filter((status) => status !== 429), [200, 200]);
  await expect([429], "/v1/function/Call", ann, { name: "contact" });
  await expect([200, 200, 429], "/v1/function/Call", { ...ann, ip: 2 }, { name: "contact" });
  await expect([200, 200, 200, 429], "/v1/function/Call", owner, { name: "contact" });
  await expect([429], "/fn/contact", { ip: 3 });

  await expect([403, 403, 403, 403, 429], "/fn/guess/fail", { key: crypto.randomUUID() }, {});
  await expect([200, 200, 200, 200, 200], "/fn/guess", { ip: 2, key: crypto.randomUUID() }, {});
  for (const caller of [{}, { ip: 2 }, ann]) await expect([200, 200, 429], "/apps/site/api", caller);
  await expect([429], "/apps/site/api", { ...ann, ip: 3 });
  await expect([200], "/apps/site/a.txt", {});
}

async function endpoints() {
  const ask = "/v1/desk-api/Ask";
  await expect([400, 400, 400], ask, ann, { text: [] });
  await expect([500, 500, 500, 500], ask, { ...ann, key: "a" }, { text: "fail" });
  await expect([500], ask, { ...ann, key: "b" }, { text: "fail" });
  await expect([429], ask, { ...ann, key: "a" }, { text: "fail" });
  await expect([429], ask, { ...ann, key: "b" }, { text: "another request" });
  await expect([200, 200, 200], ask, owner, {});

  const key = crypto.randomUUID();
  const first = await call(ask, { ...visitor, key }, {});
  assert.deepEqual(await call(ask, { ...visitor, key, ip: 2 }, {}), first);
  await expect([200, 429], ask, visitor, {});
  await expect([200, 200, 429], ask, { ...visitor, ip: 2 }, {});
  for (const ip of [1, 2]) await expect([200, 200, 429], "/v1/desk-api/Look", { ...ann, key, ip }, {});
  await expect([200, 200, 429], "/v1/desk-api/Talk", ann, {});

  // This client has time to wait for the next period, but must not.
  const patient = new Commons({ url: urls[0], ...ann, timeoutMs: 7_200_000 });
  await assert.rejects(patient.service("desk-api").ask({}), (error) => error.reason === "limit_reached" && error.retryAfterMs > 1_800_000);
}

async function workers() {
  await Promise.all(["a", "b"].map((key) => expect([503], "/v1/desk-prices/Quote", { ...owner, key }, {})));
  const stop = new AbortController();
  const serving = new Commons({ url: urls[0], ...owner }).serve("desk-prices", { Quote: () => ({}) }, { signal: stop.signal });
  while ((await call("/v1/package/Workers", owner, { name: "desk-prices" })).workers.length === 0) await setTimeout(50);
  await expect([200, 200, 200], "/v1/desk-prices/Quote", { ...owner, key: "a" }, {});
  await expect([200, 429], "/v1/desk-prices/Quote", owner, {});
  stop.abort();
  await serving;
}

async function tables() {
  const table = "desk/tickets";
  /** @type {(op: string, ids: string) => object} */
  const batch = (op, ids) => ({ table, writes: [...ids].map((id) => ({ op, id, record: { n: 1 } })) });
  await expect([429], "/v1/db/Batch", ann, batch("create", "abcd"));
  for (const ip of [1, 2]) await expect([200], "/v1/db/Batch", { ...ann, ip, key: "k" }, batch("create", "ab"));
  await expect([409], "/v1/db/Batch", ann, batch("create", "ca"));
  await expect([200, 200], "/v1/db/Batch", ann, batch("upsert", "abc"));
  await expect([200], "/v1/db/Delete", ann, { table, id: "a" });
  await expect([429], "/v1/db/Transact", { ...ann, ip: 2 }, { database: "desk", writes: [{ op: "create", table: "tickets", record: { n: 1 } }] });
  await expect([200, 429], "/v1/db/Create", visitor, { table, record: { n: 1 } });
  assert.equal((await call("/v1/desk-api/Open", bob, {})).reason, "limit_reached");
  assert.ok((await call("/v1/desk-api/Open", { ...bob, ip: 2 }, {})).id);
  await expect([200], "/v1/db/Batch", owner, batch("create", "vwxyz"));
  assert.equal(Number((await call("/v1/db/Count", owner, { table })).count), 9);
}

async function releases() {
  await commons("pull", "pulled");
  assert.deepEqual(readFileSync(path.join(folder, "pulled/commons.toml"), "utf8").match(/\d\/[hd][a-z ]*/g)?.sort(), PROJECT.match(/\d\/[hd][a-z ]*/g)?.sort());
  assert.doesNotMatch(await commons("push"), /update/);

  /** @type {(status: number, key: string) => Promise<unknown>} */
  const expectAll = (status, key) => Promise.all([
    expect([status], "/fn/contact", {}),
    expect([status], "/apps/site/api", {}),
    expect([status], "/v1/db/Create", { ...ann, key }, { table: "desk/tickets", record: { n: 1 } }),
  ]);
  await expectAll(429, "refused-at-first");
  write({ "commons.toml": PROJECT.replace(/^limit.*/gm, "") });
  await commons("push");
  await expectAll(200, "refused-at-first");
  await commons("rollback");
  await expectAll(429, "new");

  write({ "commons.toml": PROJECT.replaceAll("/h", "/week") });
  const { stderr } = await commons("push").catch((error) => error);
  for (const place of ["tickets", "contact", "guess", "site", "Ask"]) assert.match(stderr, new RegExp(`${place}.*limit.*the period must be`));
}

write(FILES);
await commons("test", "--seeds", "2");
await commons("push");
const visitor = { token: (await call("/v1/account/CreatePublishableToken", owner, { scopes: ["user", "db", "function", "desk-api"] })).secret };
/** @type {(name: string) => Promise<Caller>} */
const signUp = async (name) => ({ token: (await call("/v1/user/SignUp", visitor, { email: `${name}@example.com`, password: "correct horse battery" })).access_token });
const [ann, bob] = [await signUp("ann"), await signUp("bob")];
for (const part of [functionsAndApps, endpoints, workers, tables, releases]) await part();
