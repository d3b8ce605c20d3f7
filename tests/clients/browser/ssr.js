// Tests `commons-client/server`, and the client of a page that gets its access tokens from such a server. The node trusts
// 127.0.0.1 as a proxy. The argument after the usual ones is the `commons` binary.

const assert = require("node:assert/strict");
const { execFileSync } = require("node:child_process");
const { join } = require("node:path");
const { address: url, token, folder, more: [binary] } = require("./chromium.js");

const [table, password] = ["app/notes", "correct horse battery"];
const texts = async (client) => (await client.db.read({ table, orderBy: "text" })).records.map(({ text }) => text);

async function main() {
  execFileSync(binary, ["client", "javascript", join(folder, "commons-client")]);
  const { Commons } = await import(join(folder, "commons-client/index.js"));
  const { forRequest } = await import(join(folder, "commons-client/ssr.js"));
  const admin = new Commons({ url, token });
  const settings = { url, token: (await admin.account.createPublishableToken({ scopes: ["user", "db"] })).secret };
  await admin.user.setSignInOptions({ options: { sliding_sessions: true } });
  await admin.db.setSchema({ database: "app", tables: { notes: { rules: { read: "owner == $user or text == 'public'", create: "true" } } } });
  await admin.db.create({ table, record: { text: "public" } });
  const request = (Cookie = "", headers = {}, more = {}) => forRequest({ ...settings, ...more }, { headers: new Headers({ Host: "shop.example", Cookie, ...headers }) });
  const cookieOf = (client) => client.respond(Response.redirect("https://shop.example/")).headers.get("Set-Cookie")?.split(";")[0];
  const due = (cookie) => cookie.replace(/~\d+~/, "~0~");
  const signUp = async (name) => {
    const client = request();
    const { id } = await client.auth.signUp({ email: `${name}@example.com`, password });
    await client.db.create({ table, record: { owner: id, text: name } });
    return client;
  };

  assert.throws(() => request("", {}, { token }), /publishable/);
  for (const headers of [{ Origin: "https://evil.example" }, { Origin: "null" }, { Origin: "https://a.shop.example", "Sec-Fetch-Site": "same-site" }]) {
    assert.throws(() => request("", headers), { reason: "foreign_origin" });
  }
  for (const visitor of [request("", { Origin: "https://shop.example" }), request("__Host-commons-local-session=junk", { "Sec-Fetch-Site": "cross-site" })]) {
    assert.deepEqual([await visitor.auth.verifiedUser(), await texts(visitor), visitor.cookies], [null, ["public"], []]);
  }

  const { headers } = (await signUp("ann")).respond(new Response("", { headers: { "Cache-Control": "public" } }));
  assert.match(headers.get("Set-Cookie"), /^__Host-.*; Path=\/; HttpOnly; SameSite=Lax; Secure$/);
  assert.equal(headers.get("Cache-Control"), "private, no-store");
  let cookie = headers.get("Set-Cookie").split(";")[0];
  assert.deepEqual([await texts(request(cookie)), cookieOf(request(cookie))], [["ann", "public"], undefined]);

  // Only one of the parallel responses reaches the browser. Each request sends only the id with which it came.
  for (let round = 0; round < 4; round++) {
    const sentIds = [];
    const spy = (address, init) => (address.endsWith("/Refresh") && sentIds.push(JSON.parse(init.body).session_id), fetch(address, init));
    const clients = Array.from({ length: 4 }, () => request(due(cookie), {}, { fetch: spy }));
    const users = await Promise.all(clients.flatMap((client) => [client.auth.verifiedUser(), client.auth.verifiedUser()]));
    assert.deepEqual([[...new Set(users.map(({ email }) => email))], sentIds], [["ann@example.com"], Array(4).fill(cookie.split(/[=~]/)[1])]);
    cookie = cookieOf(clients[round]);
  }

  // A server with another token does not send an id that has just been issued.
  const other = request(cookie, {}, { token: (await admin.account.createPublishableToken({ scopes: ["user", "db"] })).secret });
  assert.deepEqual([await texts(other), other.cookies], [["ann", "public"], []]);

  // An outage signs nobody out.
  const cutOff = request(due(cookie), {}, { fetch: () => Promise.reject(new Error("no route")), timeoutMs: 100 });
  await assert.rejects(cutOff.auth.verifiedUser(), { reason: "no_answer" });
  assert.deepEqual(cutOff.cookies, []);

  // A page never calls as a visitor because its server is slow, nor as the next user.
  const failures = ["<h1>Bad gateway</h1>", "", new Response(null, { status: 500 })];
  const page = new Commons({ ...settings, accessToken: async () => failures.pop() ?? new Response(await request(cookie).auth.accessToken()) });
  assert.deepEqual(await texts(page), ["ann", "public"]);
  await signUp("bob");
  const [next, ended] = [request(cookie), cookie];
  await next.auth.signIn({ email: "bob@example.com", password });
  cookie = cookieOf(next);
  while (await texts(page).then(() => true, ({ code }) => assert.equal(code, 401)));
  await assert.rejects(texts(page), { reason: "signed_out" });
  assert.equal(await request(ended).auth.verifiedUser(), null);
  const late = request(due(ended));
  assert.deepEqual([await late.auth.verifiedUser(), late.cookies.map(({ maxAge }) => maxAge)], [null, [0]]);

  // Each visitor has their own limit of sign-ins.
  const limit = JSON.stringify({ key: "end_users.sign_ins_per_minute", value: "1" });
  assert.ok((await fetch(`${url}/v1/_/SetSetting`, { method: "POST", body: limit, headers: { Authorization: `Bearer ${token}` } })).ok);
  const signIn = (address) => forRequest(settings, { headers: new Headers(), address }).auth.signIn({ email: "ann@example.com", password }).then(() => 200, ({ code }) => code);
  const codes = [];
  while (codes.length < 20 && codes.at(-1) !== 429) codes.push(await signIn("192.0.2.1"));
  assert.deepEqual([codes.at(-1), await signIn("192.0.2.2")], [429, 200]);
}

main().catch((error) => {
  console.error(error);
  process.exitCode = 1;
});
