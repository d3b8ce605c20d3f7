// Tests `useLiveQuery` in Chromium, with the real React and a real node. `typescript.js` serves and runs this module.

import { Commons, CommonsError } from "commons-client";
import { useLiveQuery } from "/node_modules/commons-client/react.js";
import { React, createRoot, flushSync } from "react";

const { StrictMode, Suspense, createElement, useState } = React;

/** The time for which a write waits for a list. The tests end that wait themselves, so that a slow machine cannot. */
const CATCH_UP_MS = 1000;
const catchUpTimers = [];
const realSetTimeout = globalThis.setTimeout.bind(globalThis);
const fakeSetTimeout = (callback, ms) => (ms === CATCH_UP_MS ? void catchUpTimers.push(callback) : realSetTimeout(callback, ms));
const sleep = (ms) => new Promise((resolve) => realSetTimeout(resolve, ms));

function equal(got, want) {
  if (JSON.stringify(got) !== JSON.stringify(want)) throw new Error(`got ${JSON.stringify(got)}, want ${JSON.stringify(want)}`);
}

async function until(condition) {
  for (const deadline = performance.now() + 30_000; !condition(); await sleep(5)) {
    if (performance.now() > deadline) throw new Error(`this never became true: ${condition}`);
  }
}

/** Returns a client whose streams the test controls through `network`. */
function connect(options) {
  const network = { sockets: [], opened: [], held: [], holds: () => false, isDown: false, release };
  function release() {
    network.holds = () => false;
    for (const deliver of network.held.splice(0)) deliver();
  }
  class Socket extends WebSocket {
    constructor(url) {
      super(url);
      network.sockets.push(this);
    }
    send(text) {
      const frame = JSON.parse(text);
      if (frame.open) network.opened.push(frame.id);
      if (network.isDown) this.close();
      else super.send(text);
    }
    set onmessage(listener) {
      this.receive = (frame) => listener({ data: JSON.stringify(frame) });
      this.addEventListener("message", ({ data }) => {
        const frame = JSON.parse(data);
        if (frame.item && network.holds(frame)) network.held.push(() => this.receive(frame));
        else this.receive(frame);
      });
    }
  }
  // While the network is down, the client must not fall back to streams over HTTP.
  const refusing = (url, init) => (network.isDown && url.endsWith("WatchPage") ? Promise.reject(new TypeError("down")) : fetch(url, init));
  return [new Commons({ ...options, storage: null, WebSocket: Socket, fetch: refusing }), network];
}

const roots = [];

/** Renders a component whose request is `requestOf(state)`. The result has its last committed page, and all earlier ones. */
function mount(client, requestOf, { options, Wrapper = StrictMode, afterHook } = {}) {
  const view = { pages: [], ids: () => view.page.records.map(({ id }) => id).join() };
  function List() {
    const [state, setState] = useState(0);
    const page = useLiveQuery(client, requestOf(state), options);
    React.useLayoutEffect(() => {
      Object.assign(view, { page, setState });
      view.pages.push(page);
    });
    afterHook?.(state);
    return null;
  }
  const root = createRoot(document.createElement("div"));
  roots.push(root);
  flushSync(() => root.render(createElement(Wrapper, null, createElement(List))));
  return view;
}

const numbered = (n) => ({ table: "numbers", query: "n != $n", params: { n } });

async function aRequestThatChangesOnEveryRenderIsAnError(options) {
  for (const [Wrapper, keepPrevious] of [[StrictMode, false], [React.Fragment, true]]) {
    const [client, network] = connect(options);
    const upcoming = () => ({ table: "numbers", query: "starts > $time", params: { time: new Date().toISOString() } });
    const view = mount(client, (isFixed) => (isFixed ? numbered(0) : upcoming()), { Wrapper, options: { keepPrevious } });
    await until(() => view.page.error);
    const { error, loading, connected } = view.page;
    equal([error instanceof CommonsError, error.reason, loading, connected], [true, "unstable_request", false, false]);
    equal([error.message.includes("$now"), error.message.includes("useMemo")], [true, true]);
    await sleep(200);
    equal([view.page.error === error, network.opened.length <= 4], [true, true]);
    view.setState(1);
    await until(() => !view.page.error && !view.page.loading);
  }
}

async function aRequestThatChangesOnceByItselfLoads(options) {
  const [client] = connect(options);
  let minute = 0;
  const view = mount(client, () => numbered(minute));
  minute++;
  await until(() => !view.page.loading);
  equal(view.page.error, null);
}

async function typingIsNoErrorEvenIfEveryPageComesTooLate(options) {
  for (const suspends of [false, true]) {
    const [client, network] = connect(options);
    let suspension;
    const afterHook = () => {
      if (suspension) throw suspension;
    };
    const view = mount(client, numbered, { Wrapper: Suspense, afterHook });
    for (let key = 1; key <= 5; key++) {
      network.holds = () => true;
      await until(() => network.held.length);
      let resume;
      if (suspends) suspension = new Promise((resolve) => (resume = resolve));
      flushSync(() => suspends && view.setState(key));
      view.setState(key);
      for (const deliver of network.held.splice(0)) deliver();
      await sleep(20);
      suspension = undefined;
      resume?.();
      await until(() => network.opened.length > key);
    }
    network.release();
    await until(() => !view.page.loading);
    equal(view.pages.filter(({ error }) => error), []);
  }
}

async function connectedFollowsTheStream(options) {
  const [client, network] = connect(options);
  await client.db.create({ table: "outage", record: { id: "a" } });
  const view = mount(client, () => ({ table: "outage", orderBy: "id" }));
  equal([view.page.connected, mount(client, () => null).page.connected], [false, false]);
  await until(() => view.page.connected);

  const error = { code: 401, detail: "expired", reason: "access_token_expired", outcome: "not_run", source: "cluster" };
  const { page } = view;
  network.holds = () => true;
  network.sockets[0].receive({ id: network.opened[0], error });
  await until(() => network.held.length);
  network.release();
  await sleep(20);
  equal(view.page === page, true);

  network.isDown = true;
  network.sockets.at(-1).close();
  await until(() => !view.page.connected);
  // This would never return if it waited for the list.
  await client.db.create({ table: "outage", record: { id: "b" } });
  equal([view.ids(), view.page.connected, view.page.loading], ["a", false, false]);
  network.isDown = false;
  await until(() => view.page.connected);
  equal([view.ids(), view.pages.filter(({ error }) => error)], ["a,b", []]);
}

async function aListHasAWriteWhenItsCallReturns(options) {
  const [client, network] = connect(options);
  await client.db.setSchema({ database: "to-do", tables: { tasks: {}, other: {} } });
  const table = "to_do/tasks";
  const view = mount(client, () => ({ table: "To-Do/tasks", query: "done == false", orderBy: "id" }));
  await until(() => view.page.connected);
  // Only the first page of each stream arrives, as if the node were slow to notice changes.
  const answered = new Set(network.opened);
  network.holds = ({ id }) => answered.has(id) || !answered.add(id);
  const create = (id) => client.db.create({ table, record: { id, done: false } });
  const writes = [
    [() => create("b"), "b"],
    [() => client.db.batch({ table, writes: [{ record: { id: "a", done: false } }] }), "a,b"],
    [() => client.db.update({ table, id: "a", record: { done: true } }), "b"],
    [() => client.transaction("to-do", (tx) => tx.create("tasks", { id: "c", done: false })), "b,c"],
    [() => client.db.transact({ database: "to-do", writes: [{ op: "delete", table, id: "b" }] }), "c"],
    [() => Promise.all([..."defg"].map(create)), "c,d,e,f,g"],
    [() => client.db.delete({ table, id: "c" }), "d,e,f,g"],
    [() => client.db.deleteWhere({ table, query: 'id == "d"' }), "e,f,g"],
    [() => client.db.truncate({ table }), ""],
  ];
  for (const [write, ids] of writes) {
    await write();
    equal([view.ids(), view.page.connected], [ids, true]);
  }

  // Late pages of earlier streams, and writes that do not change the list, cause no render.
  const [renders, opened] = [view.pages.length, network.opened.length];
  network.release();
  await client.db.create({ table: "to-do/other", record: { done: false } });
  await client.db.read({ table });
  await client.db.create({ table, record: { done: true } });
  equal([view.pages.length, network.opened.length, network.sockets.length], [renders, opened + 1, 1]);
}

async function aSlowStreamDelaysOneWriteAndIsNotConnected(options) {
  const [client, network] = connect(options);
  const create = (id, given) => client.db.create({ table: "slow", record: { id } }, given);
  await create("a");
  const view = mount(client, () => ({ table: "slow", orderBy: "id" }));
  await until(() => view.page.connected);
  const stop = new AbortController();
  for (const [id, endWait] of [["b", () => catchUpTimers.pop()()], ["d", () => stop.abort()]]) {
    const [before, opened] = [view.ids(), network.opened.length];
    network.holds = () => true;
    const creating = create(id, { signal: stop.signal });
    await until(() => network.opened.length > opened && network.held.length);
    endWait();
    equal([(await creating).id, view.ids(), view.page.connected], [id, before, false]);
    // The page that is on its way was read before this write, so it must not count as connected.
    await create(`${id}2`);
    const renders = view.pages.length;
    network.release();
    await until(() => view.page.connected);
    equal(view.pages.slice(renders).find(({ connected }) => connected).records.at(-1).id, `${id}2`);
  }
}

async function aWriteThatTheReadRuleHidesIsNotShown(options) {
  const [admin] = connect(options);
  await admin.db.setSchema({ database: "site", tables: { moderated: { rules: { read: "approved == true", create: "approved == false" } } } });
  await admin.db.create({ table: "site/moderated", record: { id: "a", approved: true } });
  const { secret } = await admin.account.createPublishableToken({ scopes: ["user", "db"] });
  const [client] = connect({ ...options, token: secret });
  await client.auth.signUp({ email: "live@example.com", password: "correct horse battery" });
  const view = mount(client, () => ({ table: "site/moderated" }));
  await until(() => view.page.connected);
  await client.db.create({ table: "site/moderated", record: { id: "b", approved: false } });
  equal([view.ids(), view.page.connected], ["a", true]);
}

async function aPageHasItsTotalAndItsLinks(options) {
  const [client] = connect(options);
  await client.db.setSchema({ database: "album", tables: { notes: { files: { text: {} }, history: { keep: "1d" } } } });
  const table = "album/notes";
  const create = (id) => client.db.create({ table, record: { id, text: new Blob([id]) } });
  await create("a");
  const view = mount(client, () => ({ table, orderBy: "id", limit: 1, links: ["text"], total: true }));
  await until(() => view.page.connected);
  equal([view.page.total, await (await fetch(view.page.records[0].text.url)).text()], [1, "a"]);
  await create("b");
  equal([view.ids(), view.page.total], ["a", 2]);
  await client.db.delete({ table, id: "a" });
  await client.db.undelete({ table, id: "a" });
  equal([view.ids(), view.page.total], ["a", 2]);
}

const TESTS = [
  aRequestThatChangesOnEveryRenderIsAnError,
  aRequestThatChangesOnceByItselfLoads,
  typingIsNoErrorEvenIfEveryPageComesTooLate,
  connectedFollowsTheStream,
  aListHasAWriteWhenItsCallReturns,
  aSlowStreamDelaysOneWriteAndIsNotConnected,
  aWriteThatTheReadRuleHidesIsNotShown,
  aPageHasItsTotalAndItsLinks,
];

export async function run(url, token) {
  globalThis.setTimeout = fakeSetTimeout;
  const failures = [];
  for (const test of TESTS) {
    const late = sleep(60_000).then(() => Promise.reject(new Error("it did not end")));
    await Promise.race([test({ url, token }), late]).catch((error) => failures.push(`${test.name}: ${error.stack}`));
    for (const root of roots.splice(0)) root.unmount();
  }
  globalThis.setTimeout = realSetTimeout;
  if (failures.length) throw new Error(failures.join("\n"));
}
