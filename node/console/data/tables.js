// The tables of `db`.

import { call } from "../lib/api.js";
import { h, href } from "../lib/dom.js";
import { count } from "../lib/format.js";
import { button, field, heading, input } from "../lib/widgets.js";
import { ask, askToDeleteAll, attempt } from "./dialogs.js";
import { filterField, grid, itemHeading, link } from "./grid.js";
import { newRecord, recordGrid } from "./records.js";
import { editTableRules, tableAccess } from "./rules.js";

/** @import { Context, Grid } from "./grid.js" */

/** @param {Context} context */
export function tables({ signal, path: [name] }) {
  if (name) return one(signal, name);
  const create = () => ask("New table", "Create", field("Name", input({ name: "table", required: true })), async ({ table }) => {
    await call("db/ConfigureTable", { table });
    location.assign(href("tables", table));
  });
  return [
    heading("Tables", "The JSON records that `db` stores.", button("New table", create, "primary")),
    h("div.card", grid(signal, { ...TABLES, filters: [filterField("Name contains", "text")] })),
  ];
}

/** @type {Grid} */
export const TABLES = {
  label: "Tables",
  async load({ text = "", cursor, limit }, signal) {
    /** @type {{ tables: string[] }} */
    const { tables } = await call("db/ListTables", {}, signal);
    const names = tables.filter((name) => name.includes(text) && name > (cursor ?? ""));
    const rows = await Promise.all(names.slice(0, limit).map(async (table) => {
      const [size, rules] = await Promise.all([
        call("db/Count", { table }, signal),
        // The table may have been dropped a moment ago, or the token may not be allowed to read rules.
        call("db/ReadRules", { table }, signal).catch(() => null),
      ]);
      return { table, count: size.count, rules };
    }));
    return { rows, cursor: names.length > limit ? names[limit - 1] : "" };
  },
  columns: [
    ["Table", (row) => link(row.table, "tables", row.table)],
    ["End users", (row) => (row.rules ? tableAccess(row.rules) : "–")],
    ["Records", (row) => count(row.count), "number"],
  ],
  key: (row) => row.table,
  none: "There are no tables yet. The first `db.Create` makes one, and so does “New table” on the page Tables.",
};

/**
 * @param {AbortSignal} signal
 * @param {string} table
 */
function one(signal, table) {
  const records = recordGrid(signal, table);
  const drop = () => askToDeleteAll(table, "The table is deleted with all its records, indexes and rules.", async () => {
    await call("db/DropTable", { table });
    location.assign(href("tables"));
  });
  return [
    itemHeading("tables", "Tables", table,
      button("Delete table", drop),
      button("Rules", attempt(() => editTableRules(table))),
      button("New record", () => newRecord(table, records.refresh), "primary"),
    ),
    h("div.card", records),
  ];
}
