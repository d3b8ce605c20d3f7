// Saves rows as a file, and exports the records of a table.

import { h } from "../lib/dom.js";
import { count, plural } from "../lib/format.js";
import { field, select } from "../lib/widgets.js";
import { ask } from "./dialogs.js";
import { own, typeOf } from "./exact.js";
import { download } from "./transfer.js";

/** @import { Row } from "./grid.js" */

/** The file is built in the browser's memory. */
const [RECORDS_MAX, CHARS_MAX] = [100_000, 100_000_000];
/** A spreadsheet could take such a text for a formula. `commons db export` guards the same texts with an apostrophe. */
const FORMULA = /^([\t\r]|\s*[=+\-@＝＋－＠'])/;

/** @param {unknown} value */
function csvCell(value) {
  if (value == null) return "";
  const text = typeof value === "string" ? value : JSON.stringify(value);
  return ["number", "boolean"].includes(typeOf(value)) ? text : `"${FORMULA.test(text) ? "'" : ""}${text.replaceAll('"', '""')}"`;
}

/** @param {{ columns: string[], rows: unknown[][] }} table */
export function asCsv({ columns, rows }) {
  // Excel needs the byte order mark to read UTF-8, and readers would skip an empty line.
  return `\uFEFF${[columns, ...rows].map((row) => `${row.map(csvCell).join(",") || '""'}\r\n`).join("")}`;
}

/**
 * @param {string} name
 * @param {string} text
 */
export function save(name, text) {
  const url = URL.createObjectURL(new Blob([text], { type: "application/octet-stream" }));
  download(url, name);
  setTimeout(() => URL.revokeObjectURL(url), 60_000);
}

/**
 * Asks for a format, and saves all the pages of `read`, or nothing.
 * @param {string} table
 * @param {string[]} shown The names of the grid's columns.
 * @param {(cursor: string) => Promise<{ rows: Row[], cursor: string }>} read
 */
export function exportDialog(table, shown, read) {
  const status = h("small", { role: "status" }, "The file has every record that matches the search or query, in the order of the grid.");
  const content = [
    field("Format", select([["csv", "CSV"], ["jsonl", "JSON lines"]], { name: "format" }), ""),
    field("Fields", select([["", "All fields"], ["yes", "The columns that are shown"]], { name: "onlyShown" }), ""),
    status,
  ];
  ask(`Export ${table}`, "Export", content, async ({ format, onlyShown }) => {
    /** @type {Row[]} */
    const records = [];
    let [cursor, chars] = ["", 0];
    do {
      const page = await read(cursor);
      // Closing the dialog cancels the export.
      if (!status.isConnected) return;
      records.push(...page.rows.map(({ record }) => (onlyShown ? Object.fromEntries(shown.map((name) => [name, own(record, name)])) : record)));
      [cursor, chars] = [page.cursor, chars + JSON.stringify(page.rows).length];
      if (records.length > RECORDS_MAX || chars > CHARS_MAX) {
        throw new Error(`The console exports up to ${count(RECORDS_MAX)} records and 100 MB. Use \`commons db export\` for more.`);
      }
      status.textContent = `${plural(records.length, "record")} read…`;
    } while (cursor);
    const columns = [...new Set([...shown, ...records.flatMap(Object.keys)])];
    save(`${table}.${format}`, format === "csv"
      ? asCsv({ columns, rows: records.map((record) => columns.map((name) => own(record, name))) })
      : records.map((record) => `${JSON.stringify(record)}\n`).join(""));
  });
}
