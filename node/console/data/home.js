// The first page: what the account's application has stored.

import { call, get } from "../lib/api.js";
import { h, href } from "../lib/dom.js";
import { capital, count } from "../lib/format.js";
import { icon } from "../lib/icons.js";
import { live } from "../lib/live.js";
import { badge, card, empty, heading } from "../lib/widgets.js";
import { grid, RARELY_MS } from "./grid.js";
import { thumbnail } from "./pictures.js";
import { listTables, TABLES } from "./tables.js";
import { TOPICS } from "./topics.js";

/** @import { Context, Grid, Row } from "./grid.js" */

/** These lists have no count, so the first page is counted. */
const COUNTED_MAX = 100;
const PREVIEW_ROWS = 5;
const PREVIEW_PICTURES = 12;

/** @type {Record<string, [service: string, endpoint: string, field: string]>} The list behind each data page. */
const LISTS = {
  tables: ["db", "ListTables", "tables"],
  users: ["user", "List", "users"],
  files: ["space", "List", "objects"],
  pictures: ["image", "List", "images"],
  search: ["search", "ListIndexes", "indexes"],
  wallets: ["wallet", "List", "accounts"],
  topics: ["event", "Topics", "topics"],
  cron: ["cron", "Jobs", "jobs"],
};
/** @type {Record<string, [service: string, endpoint: string]>} The lists behind pages that this one does not count. */
const OTHER_LISTS = {
  sql: ["db", "Sql"], actors: ["actor", "Classes"], workflows: ["workflow", "Workflows"], outbox: ["user", "Outbox"], releases: ["secret", "Get"],
};
/** @type {Record<string, string>} */
const LABELS = { search: "Search indexes", cron: "Cron jobs" };

/**
 * Returns false for a data page whose service the node lacks, or whose list the token may not read.
 * @param {string} page
 * @param {Pick<Context, "caller" | "catalogue">} context
 */
export function isUseful(page, { caller, catalogue }) {
  if (page === "calls") return caller.scopes.some((scope) => /^(admin|account(:(\*|read|RecentCalls))?)$/.test(scope));
  const [service, endpoint] = LISTS[page] ?? OTHER_LISTS[page] ?? [];
  if (!service) return true;
  const allows = (/** @type {string} */ scope) => {
    const [of, verb = "*"] = scope.split(":");
    return ["admin", "*", service].includes(of) && ["*", "read", endpoint].includes(verb);
  };
  return catalogue.services.some(({ name }) => name === service) && caller.scopes.some(allows);
}

/** @param {Context} context */
export function home(context) {
  const { signal, caller } = context;
  const pages = Object.keys(LISTS).filter((page) => isUseful(page, context));
  const summary = live(signal, RARELY_MS, async (/** @type {AbortSignal} */ signal) => {
    const lists = await Promise.all(pages.map((page) => firstPage(page, signal)));
    return h("div.stats.totals", lists.map(tile));
  });
  return [
    heading("Home", `The data of the account \`${caller.account}\`.`,
      caller.scopes.includes("admin") && health(signal),
      h("a.button.primary", { href: href("services") }, "Try a service"),
    ),
    pages.length > 0 ? summary : h("div.card", empty("This token has no scope that lists data, such as `db:read`.")),
    h("div.columns.even", pages.includes("tables") && preview(signal, TABLES), pages.includes("topics") && preview(signal, TOPICS)),
    pages.includes("pictures") && gallery(signal),
  ];
}

/**
 * @param {string} page
 * @param {AbortSignal} signal
 */
async function firstPage(page, signal) {
  const [service, endpoint, field] = LISTS[page];
  const request = { limit: COUNTED_MAX, ...(service === "event" && { include_empty: true }) };
  const reply = await (service === "db" ? listTables(request, signal) : call(`${service}/${endpoint}`, request, signal));
  return { page, total: `${count(reply[field].length)}${reply.cursor ? "+" : ""}` };
}

/** @param {{ page: string, total: string }} list */
function tile({ page, total }) {
  const label = h("span.row.muted", icon(page), LABELS[page] ?? capital(page));
  return h("a.card.stat", { href: href(page) }, label, h("strong", total));
}

/**
 * @param {AbortSignal} signal
 * @param {Grid} list
 */
function preview(signal, list) {
  const rows = grid(signal, {
    ...list,
    load: async (_, signal) => ({ rows: (await list.load({ limit: PREVIEW_ROWS }, signal)).rows }),
  });
  return card(list.label, rows, seeAll(list.label.toLowerCase()));
}

/** @param {string} page */
const seeAll = (page) => h("a", { href: href(page) }, `All ${page}`);

/** @param {AbortSignal} signal */
function gallery(signal) {
  return live(signal, RARELY_MS, async (/** @type {AbortSignal} */ signal) => {
    /** @type {{ images: Row[] }} */
    const { images } = await call("image/List", { limit: PREVIEW_PICTURES }, signal);
    return images.length > 0 && card("Pictures", h("div.gallery", images.map(thumbnail)), seeAll("pictures"));
  });
}

/** @param {AbortSignal} signal */
function health(signal) {
  return live(signal, 5000, async (/** @type {AbortSignal} */ signal) => {
    /** @type {{ nodes: Row[], cut_off: boolean }} */
    const { nodes, cut_off: isCutOff } = await get("/status", signal);
    const up = nodes.filter((node) => node.state === "alive").length;
    const state = isCutOff ? badge("No quorum", "bad") : badge(`${up} of ${nodes.length} up`, up < nodes.length ? "bad" : "good");
    return h("a.button", { href: href("overview") }, "Nodes", state);
  });
}
