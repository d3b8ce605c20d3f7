// All work that has failed and waits for somebody to act. Each row leads to the page on which to retry it.

import { call } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { moment } from "../lib/format.js";
import { live } from "../lib/live.js";
import { card, heading, table } from "../lib/widgets.js";
import { link, RARELY_MS } from "./grid.js";

/** @import { Column, Context, Row } from "./grid.js" */
/** @typedef {{ of: string, path: string[], id: string, time: string, error?: string }} Item */

const SHOWN_MAX = 100;

/** @type {[title: string, page: string, list: (signal: AbortSignal) => AsyncIterable<Item>][]} */
const KINDS = [
  ["Failed runs", "workflows", runs],
  ["Dead letters of triggers, webhooks and groups", "topics", events],
  ["Dead letters of actors", "actors", actors],
  ["Parked messages of all accounts", "parked", parked],
];

/** @type {Column[]} */
const COLUMNS = [
  ["Of", (row) => link(row.of, ...row.path)],
  ["Id", (row) => h("code", row.id), "wrap"],
  ["Failed", (row) => moment(row.time)],
  ["Error", (row) => row.error?.split("\n")[0], "wrap"],
];

/** @param {Context} context */
export function failed({ signal, isOffered }) {
  const cards = KINDS.filter(([, page]) => isOffered(page)).map(([title, , list]) =>
    card(title, live(signal, RARELY_MS, (/** @type {AbortSignal} */ signal) => firstItems(title, list(signal)))));
  return [heading("Failed work", "What has failed and waits for you. `commons failed` lists the same."), ...cards];
}

/** @param {string} label @param {AsyncIterable<Item>} items */
async function firstItems(label, items) {
  const rows = [];
  for await (const item of items) if (rows.push(item) > SHOWN_MAX) break;
  const key = (/** @type {Item} */ row) => `${row.of} ${row.id}`;
  const shown = table({ label, rows: rows.slice(0, SHOWN_MAX), columns: COLUMNS, key, none: "There are none." });
  return [shown, rows.length > SHOWN_MAX && h("p.muted", `These are the first ${SHOWN_MAX}.`)];
}

/**
 * Yields the list `field` of every page.
 * @param {string} endpoint @param {object} request @param {string} field @param {AbortSignal} signal
 * @returns {AsyncGenerator<Row>}
 */
async function* read(endpoint, request, field, signal) {
  let cursor = "";
  do {
    const page = await call(endpoint, { ...request, cursor }, signal);
    yield* page[field];
    cursor = page.cursor;
  } while (cursor);
}

/** @param {AbortSignal} signal */
async function* runs(signal) {
  for await (const { name, id, updated, error } of read("workflow/List", { status: "failed" }, "runs", signal)) {
    yield { of: name, path: ["workflows", name, id], id, time: updated, error };
  }
}

/** @param {AbortSignal} signal */
async function* events(signal) {
  for await (const { name: topic } of read("event/Topics", { include_empty: true }, "topics", signal)) {
    for await (const { group, id, failed_at: time, detail } of read("event/DeadLetters", { topic }, "dead_letters", signal)) {
      yield { of: `group ${group} of ${topic}`, path: ["topics", topic], id, time, error: detail };
    }
  }
}

/** @param {AbortSignal} signal */
async function* actors(signal) {
  for await (const { class: name, key } of read("actor/List", { dead_letters: true }, "actors", signal)) {
    for await (const { id, time, error } of read("actor/DeadLetters", { class: name, key }, "dead_letters", signal)) {
      yield { of: `${name} ${key}`, path: ["actors", name, key], id, time, error: error.detail };
    }
  }
}

/** @param {AbortSignal} signal */
async function* parked(signal) {
  for await (const { to, account, id, at, why } of read("_/Parked", {}, "messages", signal)) {
    yield { of: `${to} in account ${account}`, path: ["parked"], id, time: at, error: why?.detail };
  }
}
