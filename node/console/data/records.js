// The records of a table. Every change names the version that was shown, so it never overwrites a newer record.

import { call } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { plural } from "../lib/format.js";
import { field, select } from "../lib/widgets.js";
import { ask, askToDelete, jsonField } from "./dialogs.js";
import { callExact, isSame, own, parseObject } from "./exact.js";
import { cell, filterField, grid } from "./grid.js";

/** @import { Column, Row } from "./grid.js" */

const COLUMNS_MAX = 12;
const CHANGED = "The record has changed or was deleted since it was shown, so nothing was done. Cancel to see it as it is now.";

/**
 * @param {AbortSignal} signal
 * @param {string} table
 */
export function recordGrid(signal, table) {
  const records = grid(signal, {
    label: "Records",
    filters: [
      h("div.main", filterField("Query", "query", "age >= 18 and city == 'London'")),
      filterField("Sort by", "orderBy", "Time of creation"),
      field("Order", select([["", "Ascending"], ["desc", "Descending"]], { name: "order" })),
    ],
    async load(request, signal) {
      const [page, all] = await Promise.all([
        callExact("db/Read", { ...request, table }, signal),
        call("db/Count", { table }, signal),
      ]);
      /** @type {Row[]} */
      const found = page.records;
      const rows = found.map((record, at) => ({ record, version: page.versions[at] }));
      return { rows, cursor: page.cursor, note: `${plural(all.count, "record")} in the table` };
    },
    columns: (rows) => fieldColumns(rows.map((row) => row.record), (row) => row.record),
    key: ({ record }) => (typeof record._id === "string" ? record._id : record.id),
    actions: (row) => [["Edit", () => edit(table, row, records.refresh)], ["Delete", () => remove(table, row, records.refresh)]],
    none: "This table has no records. Add one with “New record”, or call `db.Create`.",
  });
  return records;
}

/**
 * Returns a column for each top-level field of the objects, starting with the id.
 * @param {Row[]} objects
 * @param {(row: Row) => Row} objectOf
 * @returns {Column[]}
 */
export function fieldColumns(objects, objectOf) {
  const all = new Set(objects.flatMap(Object.keys));
  const names = [...new Set([...["_id", "id"].filter((name) => all.has(name)), ...all])];
  /** @type {Column[]} */
  const columns = names.slice(0, COLUMNS_MAX).map((name) => [name.trim() || '""', (row) => cell(own(objectOf(row), name))]);
  const more = names.length - COLUMNS_MAX;
  return more > 0 ? [...columns, [`${more} more`, () => "…"]] : columns;
}

/**
 * @param {string} table
 * @param {() => void} changed
 */
export function newRecord(table, changed) {
  const content = jsonField("Record", "record", {}, "A JSON object. Without the field `id`, it gets a new UUID.");
  ask(`New record in ${table}`, "Create", content, ({ record }) =>
    call("db/Create", { table, record: parseObject("The record", record) }).then(changed));
}

/**
 * @param {string} table
 * @param {Row} row
 * @param {() => void} changed
 */
function edit(table, row, changed) {
  const idField = Object.hasOwn(row.record, "_id") ? "" : "id";
  const before = Object.fromEntries(Object.entries(row.record).filter(([name]) => !idField || name !== idField));
  const content = jsonField("Record", "record", before, `Version ${row.version}. Only the fields that you change are written.`);
  ask(`Edit ${title(row)}`, "Save", content, async (values) => {
    const after = parseObject("The record", values.record);
    const set = Object.entries(after).filter(([name, value]) => !isSame(value, own(before, name)));
    const unset = Object.keys(before).filter((name) => !Object.hasOwn(after, name));
    if (set.length + unset.length > 0) await write("Update", table, row, { record: Object.fromEntries(set), unset }).finally(changed);
  });
}

/**
 * @param {string} table
 * @param {Row} row
 * @param {() => void} changed
 */
function remove(table, row, changed) {
  askToDelete(title(row), `The record is deleted from ${table}.`, () => write("Delete", table, row, {}).finally(changed));
}

/** @param {Row} row */
const title = ({ record }) => `the record ${typeof record._id === "string" ? record._id : record.id}`;

/**
 * @param {string} endpoint
 * @param {string} table
 * @param {Row} row
 * @param {Row} fields
 */
async function write(endpoint, table, row, fields) {
  const request = { table, id: await idOf(table, row), if_version: row.version, ...fields };
  await call(`db/${endpoint}`, request).catch((error) => {
    throw error.body?.reason === "other_version" ? new Error(CHANGED) : error;
  });
}

/**
 * Returns a record's id. It is in `_id` if the data has a different `id`, but `_id` can also be ordinary data.
 * @param {string} table
 * @param {Row} row
 */
async function idOf(table, { record, version }) {
  if (typeof record._id !== "string") return record.id;
  for (const id of [record._id, record.id].filter((id) => id && typeof id === "string")) {
    const { records, versions } = await callExact("db/Read", { table, id });
    if (versions[0] === version && isSame(records[0], record)) return id;
  }
  throw new Error(CHANGED);
}
