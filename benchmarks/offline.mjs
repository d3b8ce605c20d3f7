// Times `commons-client/tanstack` in Chromium with 1,000 and with 10,000 rows, and prints the size of its bundle.
//
//     NODE_PATH=tests/clients/browser/node_modules node benchmarks/offline.mjs NODE_URL TOKEN EMPTY_FOLDER BINARY
//
// It needs a new node, and `npm ci` in `tests/clients/browser`. Each figure is the median of its runs, without a connection.
// A start leaves out loading the script, and ends when the collection has all rows.

import { createRequire } from "node:module";
import { gzipSync } from "node:zlib";

// These are test files, which have no types.
const loadHelper = createRequire(import.meta.url);
const { address, token, folder, more: [binary], withPage } = loadHelper("../tests/clients/browser/chromium.js");
const { prepare } = loadHelper("../tests/clients/browser/offline/device.js");

const [STARTS, EDITS, BATCH] = [9, 41, 100];
const median = (/** @type {number[]} */ times) => Number(times.sort((one, other) => one - other)[times.length >> 1].toFixed(1));

/** Runs in the page. @param {number} number */
async function timeEdit(number) {
  const { items } = /** @type {any} */ (globalThis);
  const began = performance.now();
  const edit = items.update(String(number), (/** @type {{ b: string }} */ item) => void (item.b = "edited"));
  const shown = performance.now() - began;
  await edit.isPersisted.promise;
  return { shown, stored: performance.now() - began };
}

/** Runs in the page. */
async function timeStart() {
  const { items, startedAt } = /** @type {any} */ (globalThis);
  await items.preload();
  return { ms: performance.now() - startedAt, rows: items.size };
}

/** @param {any} site @param {unknown} browser @param {number} rows */
async function measure(site, browser, rows) {
  const database = `rows${rows}`;
  await site.setSchema(database);
  for (let first = 0; first < rows; first += BATCH) {
    const writes = Array.from({ length: BATCH }, (_, at) => ({ record: { id: String(first + at), a: crypto.randomUUID().repeat(5), b: "new" } }));
    await site.call("db/Batch", { table: `${database}/items`, writes });
  }
  const { tab, proxy, load, close } = await site.device(browser, database, "ann");
  await tab.waitForFunction(`items.size === ${rows}`);
  // A read of the rows waits until they have been stored.
  await tab.evaluate(`store.collection({ table: "${database}/items", query: "id == ''" }).preload()`);
  proxy.cut();
  const starts = [];
  const edits = [];
  for (let run = 0; run < STARTS; run++) {
    await load(tab);
    const start = await tab.evaluate(timeStart);
    if (start.rows !== rows) throw new Error(`the device has ${start.rows} of ${rows} rows`);
    starts.push(start.ms);
  }
  for (let run = 0; run < EDITS; run++) edits.push(await tab.evaluate(timeEdit, run));
  await close();
  return { rows, start_ms: median(starts), edit_shown_ms: median(edits.map(({ shown }) => shown)), edit_stored_ms: median(edits.map(({ stored }) => stored)) };
}

withPage(async (/** @type {any} */ page) => {
  const site = await prepare({ address, token, folder, binary });
  for (const rows of [1000, 10_000]) console.log(JSON.stringify(await measure(site, page.context().browser(), rows)));
  const client = 'export { Commons } from "./index.js";';
  const kilobytes = (/** @type {string} */ more) => Math.round(gzipSync(site.bundle(client + more)).length / 1000);
  const [tanstack, offline] = ['export { createCollection } from "@tanstack/db";', 'export { offline } from "./tanstack.js";'];
  console.log(JSON.stringify({ client_kb: kilobytes(""), with_tanstack_db_kb: kilobytes(tanstack), with_offline_kb: kilobytes(offline) }));
});
