// Tests the client that a node serves at /client.js, from a page of another origin. The page reaches the node through a
// proxy that can cut every connection. The functions that are passed to `page.evaluate` run in the page.
/* global Commons, admin, cut, take, publishable, user */

const assert = require("node:assert/strict");
const { createHash } = require("node:crypto");
const { once } = require("node:events");
const http = require("node:http");
const net = require("node:net");
const { address, token, withPage } = require("./chromium.js");

const connections = new Set();
const proxy = net.createServer((client) => {
  const node = net.connect(new URL(address).port, "127.0.0.1");
  for (const [from, to] of [[client, node], [node, client]]) {
    connections.add(from.on("error", () => {}).on("close", () => to.destroy()).unref());
    from.pipe(to);
  }
});
const pages = http.createServer((_, response) => response.end('<!doctype html><link rel="icon" href="data:,">'));

async function listen(server) {
  await once(server.listen(0, "127.0.0.1").unref(), "listening");
  return `http://127.0.0.1:${server.address().port}`;
}

/** Imports the client into the page, and makes `admin` and `user` there. */
function prepare(page, viaProxy, publishable) {
  return page.evaluate(async ([viaProxy, url, token, known]) => {
    const { Commons } = await import(`${viaProxy}/client.js`);
    const admin = new Commons({ url, token, storage: null });
    const publishable = known ?? (await admin.account.createPublishableToken({ scopes: ["user", "db"] })).secret;
    const take = async (stream, count) => {
      const items = [];
      while (items.length < count) items.push((await stream.next()).value);
      return items;
    };
    Object.assign(globalThis, { Commons, admin, take, publishable, user: new Commons({ token: publishable }) });
    return publishable;
  }, [viaProxy, address, token, publishable]);
}

async function pagesAndBlobs(page) {
  const seen = await page.evaluate(async () => {
    for (const n of [1, 2, 3, 4, 5]) await admin.db.create({ table: "paged", record: { n } });
    const request = { table: "paged", orderBy: "n", limit: 2, offset: 1 };
    const items = await Array.fromAsync(admin.db.read.items(request), ({ n }) => n);
    const sizes = await Array.fromAsync(admin.db.read.pages({ ...request, offset: 0 }), (one) => one.records.length);
    const bytes = crypto.getRandomValues(new Uint8Array(50_000));
    await admin.space.create({ name: "blob", object: new Blob([bytes]) });
    const { object } = await admin.space.read({ name: "blob" });
    return { items, sizes, isSame: atob(object.data) === String.fromCharCode(...bytes) };
  });
  assert.deepEqual(seen, { items: [2, 3, 4, 5], sizes: [2, 2, 1], isSame: true });
}

async function streamsShareOneSocketAndResume(page) {
  let sockets = 0;
  page.on("websocket", () => sockets++);
  await page.evaluate(async (token) => {
    const [commons, stop] = [new Commons({ token }), new AbortController()];
    const open = (topic) => commons.event.consume({ topic }, { signal: stop.signal });
    Object.assign(globalThis, { stop, streams: await Promise.all([..."abcdefghij"].map(open)) });
  }, token);
  assert.equal(sockets, 1);
  const seen = await page.evaluate(async () => {
    const publish = (topic, n) => admin.event.publish({ topic, message: { n } });
    // Stream `a` breaks between two items, and the others before their first.
    await publish("a", 0);
    await take(globalThis.streams[0], 1);
    await cut();
    for (const n of [1, 2]) await Promise.all([..."abcdefghij"].map((topic) => publish(topic, n)));
    const items = await Promise.all(globalThis.streams.map((stream) => take(stream, 2)));
    globalThis.stop.abort();
    return items.map((events) => events.map(({ message }) => message.n).join());
  });
  assert.deepEqual([seen, sockets], [Array(10).fill("1,2"), 2]);
}

async function otherStreamsResume(page) {
  const seen = await page.evaluate(async (token) => {
    const commons = new Commons({ token });
    const many = await Array.fromAsync(await commons.helloworld.stream({ messages: 600 }));

    // A group gets again what has reached the browser but not the application.
    const request = { topic: "jobs", group: "workers" };
    const first = await commons.event.consume(request);
    for (const n of [1, 2, 3]) await admin.event.publish({ topic: "jobs", message: { n } });
    await take(first, 1);
    await first.return();
    const second = await commons.event.consume(request);
    const jobs = (await take(second, 2)).map(({ message }) => message.n).sort();
    await second.return();

    const text = "0123456789".repeat(300_000);
    const headers = { Authorization: `Bearer ${token}` };
    await fetch(`${admin.node}/v1/file/p/big`, { method: "PUT", body: text, headers });
    const download = await commons.file.download({ project: "p", path: "big", from: 3 });
    const once = await commons.event.consume({ topic: "quiet" }, { resume: false });
    const { promise: gap, resolve: onGap } = Promise.withResolvers();
    const messages = await commons.mq.subscribe({ topic: "news" }, { onGap });
    const pieces = await take(download, 1);
    await cut();
    pieces.push(...(await Array.fromAsync(download)));
    const next = messages.next();
    await gap;
    await admin.mq.publish({ topic: "news", message: { n: 7 } });
    const news = (await next).value.message.n;
    await messages.return();
    const isWhole = pieces.map(({ content }) => atob(content)).join("") === text.slice(3);
    return { many: many.length, jobs, isWhole, news, broken: await once.next().catch((error) => error.reason) };
  }, token);
  assert.deepEqual(seen, { many: 600, jobs: [2, 3], isWhole: true, news: 7, broken: "no_answer" });
}

async function streamsUseHttpWhereWebSocketsAreBlocked(page) {
  const greetings = await page.evaluate(async (token) => {
    const Blocked = class extends WebSocket {
      constructor() {
        super(location.origin.replace("http", "ws"));
      }
    };
    return Array.fromAsync(await new Commons({ token, WebSocket: Blocked }).helloworld.stream({ name: "Ada" }));
  }, token);
  assert.deepEqual(greetings, [{ message: "Hello Ada" }]);
}

async function anExpiredTokenIsRenewedOnce(page) {
  const seen = await page.evaluate(async () => {
    const expired = { code: 401, detail: "", reason: "access_token_expired", outcome: "not_run", source: "cluster" };
    // The stored session has a token that the node refuses, and the refusal is turned into an expiry.
    const stored = { ...JSON.parse(Object.values(localStorage)[0]), access_token: "cmn_old" };
    const calls = [];
    const commons = new Commons({
      token: publishable,
      storage: { getItem: () => JSON.stringify(stored), setItem() {}, removeItem() {} },
      fetch: async (url, init) => {
        const [bearer, key] = ["Authorization", "Idempotency-Key"].map((name) => init.headers.get(name));
        calls.push({ endpoint: url.split("/").pop(), isPublishable: bearer.endsWith(publishable), key });
        return bearer.endsWith("cmn_old") ? Response.json(expired, { status: 401 }) : fetch(url, init);
      },
    });
    const create = () => commons.db.create({ table: "app/mine", record: { owner: stored.user.id } });
    await Promise.all([create(), create()]);
    const creates = calls.filter(({ endpoint }) => endpoint === "Create");
    const renewals = calls.filter(({ endpoint }) => endpoint === "Refresh").map(({ isPublishable }) => isPublishable);
    return { creates: creates.length, keys: new Set(creates.map(({ key }) => key)).size, renewals };
  });
  assert.deepEqual(seen, { creates: 4, keys: 2, renewals: [true] });
}

async function sessions(page, viaProxy, known) {
  await page.evaluate(async () => {
    await admin.db.setSchema({ database: "app", tables: { mine: { rules: { read: "owner == $user", create: "owner == $user" } } } });
    await user.auth.signUp({ email: "ada@example.com", password: "correct horse battery" });
  });
  await anExpiredTokenIsRenewedOnce(page);

  await page.clock.install();
  await page.reload();
  await prepare(page, viaProxy, known);
  assert.equal(await page.evaluate(() => user.auth.user.email), "ada@example.com");
  await Promise.all([page.waitForResponse(/user\/Refresh/), page.clock.fastForward("14:00")]);

  const seen = await page.evaluate(async () => {
    const { id } = user.auth.user;
    let socket;
    const Observed = function (url) {
      return (socket = new WebSocket(url));
    };
    const commons = new Commons({ token: publishable, WebSocket: Observed });
    const changes = await commons.db.watch({ table: "app/mine", existing: true });
    const ops = await take(changes, 4);
    // The node ends a stream in this way when its access token expires.
    const error = { code: 401, detail: "", reason: "access_token_expired", outcome: "not_run", source: "cluster" };
    socket.dispatchEvent(new MessageEvent("message", { data: JSON.stringify({ id: 1, error }) }));
    await admin.db.create({ table: "app/mine", record: { owner: "somebody else" } });
    await admin.db.create({ table: "app/mine", record: { owner: id, n: 1 } });
    let change;
    do [change] = await take(changes, 1);
    while (change.op === "sync");

    // The session is ended elsewhere, and only the stream can tell the client.
    const signedOut = new Promise((resolve) => commons.auth.onChange(resolve));
    await admin.user.logoutAll({ user_id: id });
    const code = await Array.fromAsync(changes).catch((error) => error.code);
    return { ops: ops.map(({ op }) => op), n: change.record.n, code, now: await signedOut, kept: localStorage.length };
  });
  assert.deepEqual(seen, { ops: ["truncate", "create", "create", "sync"], n: 1, code: 401, now: null, kept: 0 });

  await page.reload();
  await prepare(page, viaProxy, known);
  const afterSignOut = await page.evaluate(async () => {
    // A frame gets storage events as another tab does.
    const frame = document.body.appendChild(document.createElement("iframe")).contentWindow;
    const other = new (await frame.eval(`import("${user.node}/client.js")`)).Commons({ token: publishable });
    const told = new Promise((resolve) => other.auth.onChange(resolve));
    await user.auth.signIn({ email: "ada@example.com", password: "correct horse battery" });
    const { email } = await told;
    const { session_id } = JSON.parse(Object.values(localStorage)[0]);
    const changes = await user.db.watch({ table: "app/mine", existing: true });
    await user.auth.signOut();
    const failure = (promise) => promise.catch((error) => error.reason);
    return [email, await failure(changes.next()), await failure(user.user.refresh({ session_id }))];
  });
  assert.deepEqual(afterSignOut, ["ada@example.com", "signed_out", "session_ended"]);
}

/** The node's two endpoints are replaced here. `tests/peers` has the test with a real provider. */
async function providerRedirect(page, viaProxy, known) {
  const [home, requests] = [page.url(), []];
  await page.route(/Oidc$/, (route) => {
    requests.push(route.request().postDataJSON());
    const signedIn = { user: { id: "7" }, access_token: "cmn_x", expires: "9999999999", session_id: "s" };
    const json = requests.length === 1 ? { url: `${home}?code=c&state=s&tab=2` } : signedIn;
    return route.fulfill({ json, headers: { "Access-Control-Allow-Origin": "*" } });
  });
  await page.evaluate(() => void user.auth.signInWith("example"));
  await page.waitForURL(/code=c/);
  await prepare(page, viaProxy, known);
  assert.deepEqual(await page.evaluate(() => user.auth.finishSignIn()), { id: "7" });
  const [start, finish] = requests;
  assert.equal(start.code_challenge, createHash("sha256").update(finish.code_verifier).digest("base64url"));
  assert.deepEqual([start.redirect_url, finish.code, finish.state, page.url()], [home, "c", "s", `${home}?tab=2`]);

  await page.goto(`${home}?code=foreign&state=foreign`);
  await prepare(page, viaProxy, known);
  assert.deepEqual([await page.evaluate(() => user.auth.finishSignIn()), requests.length], [null, 2]);
}

withPage(async (page, refusals) => {
  const viaProxy = await listen(proxy);
  refusals.push(/^WebSocket connection/, /^401 .*user\/Refresh/, /ERR_(CONNECTION_RESET|EMPTY_RESPONSE)/);
  await page.exposeFunction("cut", () => connections.forEach((connection) => connection.destroy()));
  await page.goto(await listen(pages));
  const known = await prepare(page, viaProxy);
  await pagesAndBlobs(page);
  await streamsShareOneSocketAndResume(page);
  await otherStreamsResume(page);
  await streamsUseHttpWhereWebSocketsAreBlocked(page);
  await sessions(page, viaProxy, known);
  await providerRedirect(page, viaProxy, known);
});
