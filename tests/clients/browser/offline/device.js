// A browser profile behind its own proxy, whose tabs have `client`, `store`, `items` and `notes` as globals.
/* global client, store, items, notes */

const { execFileSync } = require("node:child_process");
const { join } = require("node:path");
const { buildSync } = require("esbuild");
const { startProxy } = require("./proxy.js");

const PASSWORD = "correct horse battery";
const SIGNED_IN = "$user != ''";
const OWN = "owner == $user";
/** Every user shares the items, and has their own notes. */
const TABLES = {
  items: {
    schema: { properties: { b: { type: "string", maxLength: 20 } }, additionalProperties: true },
    files: { files: { max: 100 } },
    history: { keep: "30d" },
    rules: { read: SIGNED_IN, create: SIGNED_IN, update: SIGNED_IN, delete: SIGNED_IN },
  },
  notes: { fields: { owner: "creator" }, rules: { read: OWN, create: OWN } },
};

const PAGE = `
  import { Commons } from "./index.js";
  import { offline } from "./tanstack.js";
  const now = Date.now;
  Date.now = () => now() + Number(localStorage.clock ?? 0);
  globalThis.start = (token, database, release) => {
    Object.assign(globalThis, { errors: [], startedAt: performance.now() });
    globalThis.client = new Commons({ url: location.origin, token, release });
    globalThis.store = offline(client, { onRefused: (refusal) => globalThis.onRefused?.(refusal), onError: (error) => errors.push(error.message) });
    [globalThis.items, globalThis.notes] = ["items", "notes"].map((table) => store.collection({ table: database + "/" + table }));
  };`;

async function prepare({ address, token, folder, binary }) {
  const call = async (endpoint, request) => {
    const response = await fetch(`${address}/v1/${endpoint}`, { method: "POST", body: JSON.stringify(request), headers: { Authorization: `Bearer ${token}` } });
    if (!response.ok) throw new Error(`${endpoint}: ${await response.text()}`);
    return response.json();
  };
  const resolveDir = join(folder, "commons-client");
  execFileSync(binary, ["client", "javascript", resolveDir]);
  const bundle = (contents) => buildSync({ stdin: { contents, resolveDir }, nodePaths: [process.env.NODE_PATH], bundle: true, format: "esm", minify: true, write: false }).outputFiles[0].text;
  const script = bundle(PAGE);
  const { secret } = await call("account/CreatePublishableToken", { scopes: ["user", "db"] });
  for (const id of ["ann", "bob"]) await call("user/Create", { id, username: id, email: `${id}@example.com`, password: PASSWORD });

  /** The page itself loads without a connection, as it would from a service worker. */
  function servePage({ url }, response) {
    if (url === "/") response.end('<!doctype html><link rel="icon" href="data:,"><script type="module" src="/page.js"></script>');
    else if (url === "/page.js") response.writeHead(200, { "Content-Type": "text/javascript" }).end(script);
    return ["/", "/page.js"].includes(url);
  }

  async function device(browser, database, user) {
    const [context, proxy, tabs, errors] = [await browser.newContext(), await startProxy(address, servePage), [], []];
    const load = async (tab, release) => {
      errors.push(...(await tab.evaluate(() => globalThis.errors ?? [])));
      await tab.goto(proxy.url);
      await tab.evaluate((args) => globalThis.start(...args), [secret, database, release]);
    };
    const open = async () => {
      const tab = await context.newPage();
      tab.setDefaultTimeout(60_000);
      tabs.push(tab.on("pageerror", (error) => errors.push(error.stack)));
      await load(tab);
      return tab;
    };
    const signIn = async (name) => {
      await tabs[0].evaluate((request) => client.auth.signIn(request), { email: `${name}@example.com`, password: PASSWORD });
      for (const tab of tabs) await tab.waitForFunction((name) => client.auth.user?.id === name, name);
    };
    /** The device's clock moves on, and the node forgets the request ids. */
    const passTwoDays = async () => {
      await tabs[0].evaluate(() => (localStorage.clock = Number(localStorage.clock ?? 0) + 2 * 86_400_000));
      for (const tab of tabs) await tab.waitForFunction((day) => localStorage.clock / (2 * 86_400_000) > day, proxy.day);
      proxy.day++;
    };
    const close = async () => {
      for (const tab of tabs) errors.push(...(await tab.evaluate(() => globalThis.errors)));
      await context.close();
      if (errors.length) throw new Error(`errors in the page:\n${errors.join("\n")}`);
    };
    const tab = await open();
    await signIn(user);
    return { proxy, tab, tabs, load, open, signIn, passTwoDays, close };
  }

  return { call, device, bundle, setSchema: (database, more) => call("db/SetSchema", { database, tables: { ...TABLES, items: { ...TABLES.items, ...more } } }) };
}

const sent = (tab) => tab.waitForFunction(() => store.pending === 0);
const shown = (tab) => tab.evaluate(() => JSON.parse(JSON.stringify({ items: items.toArray, notes: notes.toArray })));

module.exports = { prepare, sent, shown };
