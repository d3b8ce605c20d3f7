// The tables of `db`, both standalone and in databases.

import { call } from "../lib/api.js";
import { h, href } from "../lib/dom.js";
import { count } from "../lib/format.js";
import { live } from "../lib/live.js";
import { button, field, heading, input, notice } from "../lib/widgets.js";
import { describe, normalized, saveSchema } from "./definition.js";
import { ask, askToDeleteAll } from "./dialogs.js";
import { filterField, grid, itemHeading, link, RARELY_MS, tabs } from "./grid.js";
import { historyCard } from "./history.js";
import { importDialog } from "./import.js";
import { indexCards } from "./indexes.js";
import { recordGrid } from "./record-grid.js";
import { edit, newRecord, readRows } from "./records.js";
import { tableAccess } from "./rules.js";
import { schemaCards } from "./schema.js";
import { ruleCards } from "./try-rules.js";

/** @import { Table } from "./definition.js" */
/** @import { Context, Grid, Row } from "./grid.js" */

/** An account can have a database for each tenant, so one page of the list looks into only so many. */
const DATABASES_MAX = 25;
const BESIDE_MAX = 100;

/** @param {Context} context */
export async function tables(context) {
  const { signal, path: [name, part, ...rest] } = context;
  if (name) return one(context, await describe(name, signal), part, rest);
  const help = "A name such as `shop/orders` puts the table into the database `shop`, where it can have a schema, references and rules for end users.";
  const create = () => ask("New table", "Create", field("Name", input({ name: "table", required: true }), help), async ({ table }) => {
    await createTable(table.trim());
    location.assign(href("tables", table.trim()));
  });
  return [
    heading("Tables", "The JSON records that `db` stores.", button("New table", create, "primary")),
    h("div.card", grid(signal, { ...TABLES, filters: [filterField("Name contains", "text")] })),
  ];
}

/** @param {string} name */
async function createTable(name) {
  if (!name.includes("/")) return call("db/ConfigureTable", { table: name });
  const [database, short, ...more] = normalized(name).split("/");
  if (more.length > 0) throw new Error("A name has at most one slash, after the name of the database.");
  const table = await describe(name).catch((error) => {
    if (error.body?.reason !== "no_database") throw error;
  });
  if (!table) return call("db/SetSchema", { database, tables: { [short]: {} } });
  if (table.definition) throw new Error(`The table ${name} exists already.`);
  return saveSchema(table, { definition: {} });
}

/**
 * Returns the names of all databases. There are none for a token that may list only tables.
 * @param {AbortSignal} signal
 * @returns {Promise<string[]>}
 */
async function databaseNames(signal, after = "") {
  const { databases = [], cursor } = await call("db/ListDatabases", { limit: 1000, cursor: after }, signal).catch((error) => {
    if (error.body?.reason !== "insufficient_scope") throw error;
    return {};
  });
  return cursor ? databases.concat(await databaseNames(signal, cursor)) : databases;
}

/**
 * Returns a page of the tables whose names contain `text`. Those of a database come with their size and rules.
 * @param {Row} request
 * @param {AbortSignal} signal
 * @returns {Promise<{ tables: Row[], cursor: string }>}
 */
export async function listTables({ text = "", cursor: after = "", limit }, signal) {
  const [{ tables: standalone }, databases] = await Promise.all([call("db/ListTables", {}, signal), databaseNames(signal)]);
  const wanted = normalized(text.trim());
  const entries = [...standalone, ...databases.map((name) => `${name}/`)].sort();
  /** @type {Row[]} */
  const found = [];
  let opened = 0;
  for (const entry of entries.filter((entry) => entry > after || (entry.endsWith("/") && after.startsWith(entry)))) {
    if (entry.endsWith("/") && ++opened > DATABASES_MAX) return { tables: found, cursor: entry };
    const tables = entry.endsWith("/") ? await tablesOf(entry, signal) : [{ table: entry }];
    found.push(...tables.filter(({ table }) => table > after && table.includes(wanted)));
    if (found.length > limit) return { tables: found.slice(0, limit), cursor: found[limit - 1].table };
  }
  return { tables: found, cursor: "" };
}

/**
 * @param {string} prefix The name of a database, and a slash.
 * @param {AbortSignal} signal
 * @returns {Promise<Row[]>}
 */
async function tablesOf(prefix, signal) {
  const { described: { states = [], tables = {} } = {} } = await describe(prefix, signal).catch((error) => {
    if (!["no_database", "restoring"].includes(error.body?.reason)) throw error;
    return { described: undefined };
  });
  return states.map((/** @type {Row} */ { name, count }) => ({ table: prefix + name, count, rules: tables[name]?.rules ?? {} }));
}

/** @type {Grid} */
export const TABLES = {
  label: "Tables",
  async load(request, signal) {
    const { tables, cursor } = await listTables(request, signal);
    const withCount = async (/** @type {Row} */ { table }) => ({ table, count: (await call("db/Count", { table }, signal)).count });
    const rows = await Promise.all(tables.map((row) => (row.rules ? row : withCount(row))));
    return { rows, cursor };
  },
  columns: [
    ["Table", (row) => link(row.table, "tables", row.table)],
    ["End users", (row) => tableAccess(row.rules ?? {})],
    ["Records", (row) => count(row.count), "number"],
  ],
  key: (row) => row.table,
  none: "There are no tables yet. The first `db.Create` makes one, and so does “New table” on the page Tables.",
};

/**
 * Links to the other tables, beside the one that is shown.
 * @param {AbortSignal} signal
 * @param {string} current
 */
const tableLinks = (signal, current) => h("nav.card", { "aria-label": "Tables" }, live(signal, RARELY_MS, async (/** @type {AbortSignal} */ signal) => {
  const { tables, cursor } = await listTables({ limit: BESIDE_MAX }, signal);
  const links = tables.map(({ table }) => h("a", { href: href("tables", table), title: table, "aria-current": table === normalized(current) && "true" }, table));
  return h("div", links, cursor && h("a", { href: href("tables") }, "More tables…"));
}));

/**
 * @param {Context} context
 * @param {Table} table
 * @param {string | undefined} part
 * @param {string[]} rest The rest of the page's path.
 */
async function one(context, table, part, rest) {
  const [{ signal }, { name }] = [context, table];
  const drop = () => askToDeleteAll(name, "The table is deleted with all its records, indexes and rules.", async () => {
    await call("db/DropTable", { table: name });
    location.assign(href("tables"));
  });
  const closed = table.described?.states.find((/** @type {Row} */ state) => state.name === table.short)?.closed;
  /** @type {(current: string, content: unknown, ...actions: unknown[]) => unknown[]} */
  const page = (current, content, ...actions) => [
    itemHeading("tables", "Tables", name, button("Delete table", drop), actions),
    closed ? notice("warn", "This table is closed to writes.", closed) : [],
    tabs(current, ["Records", "Schema", "Indexes", "Rules", ...(table.database ? ["History"] : [])].map((label) => [label, "tables", name, label.toLowerCase()])),
    content,
  ];
  if (part === "schema") return page("Schema", schemaCards(signal, table));
  if (part === "indexes") return page("Indexes", indexCards(signal, table));
  if (part === "history") return page("History", historyCard(signal, table, rest[0]));
  if (part === "rules") return page("Rules", await ruleCards(signal, table, rest[0]));

  const records = recordGrid(context, table, part === "where" ? rest : []);
  const id = part === "records" && rest[0];
  const [row] = id ? (await readRows(table, { id }, signal)).rows : [];
  // The page takes the focus when it is shown, so the record opens after that.
  if (row) setTimeout(() => signal.aborted || edit(table, row, records.refresh));
  const content = h("div.beside", context.isOffered("tables") && tableLinks(signal, name), h("div.card.grow", records));
  return page("Records", [id && !row && notice("warn", `There is no record with the id ${id}.`, undefined), content],
    records.tools,
    button("Import", () => importDialog(table, records.refresh)),
    button("New record", () => newRecord(table, records.refresh), "primary"),
  );
}
