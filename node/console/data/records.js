// The records of a table. Every change names the version that was shown, so it never overwrites a newer record.

import { call } from "../lib/api.js";
import { h, href } from "../lib/dom.js";
import { capital, plural } from "../lib/format.js";
import { requireDone } from "../lib/forms.js";
import { field, input } from "../lib/widgets.js";
import { fieldColumns, titleOf } from "./columns.js";
import { fieldsOf, referrers } from "./definition.js";
import { ask, askToDelete } from "./dialogs.js";
import { callExact, isSame, own, parseAs } from "./exact.js";
import { cell, link } from "./grid.js";
import { recordEditor } from "./record-form.js";
import { onThisNode } from "./transfer.js";

/** @import { Field, Table } from "./definition.js" */
/** @import { Column, Row } from "./grid.js" */

const EXPANDED_MAX = 8;
const FILES_SHOWN_MAX = 3;
/** The most writes of one commit. */
const BATCH_MAX = 100;
const CHANGED = "The record has changed or was deleted since it was shown, so nothing was done. Cancel to see it as it is now.";

/** @param {Row} row */
export const shownId = ({ record }) => (typeof record._id === "string" ? record._id : record.id);

/**
 * Reads a page of records, each with its version and the records to which it refers.
 * @param {Table} table
 * @param {Row} request
 * @param {AbortSignal} [signal]
 * @returns {Promise<{ rows: Row[], cursor: string, warnings: string[] }>}
 */
export async function readRows(table, request, signal) {
  const expand = request.expand ?? fieldsOf(table).filter(({ target }) => target).map(({ name }) => name).slice(0, EXPANDED_MAX);
  const links = request.links ?? Object.keys(table.definition?.files ?? {});
  const read = (/** @type {Row} */ more) => callExact("db/Read", { ...request, ...(links.length > 0 && { links }), table: table.name, ...more }, signal);
  const page = await read(expand.length > 0 ? { expand } : {}).catch((error) => {
    if (error.body?.reason !== "expansion_too_large") throw error;
    return read({});
  });
  return { rows: rowsOf(table, page), cursor: page.cursor, warnings: page.warnings ?? [] };
}

/**
 * @param {Table} table
 * @param {Row} page The reply of `db.Read` or `db.Search`.
 * @returns {Row[]}
 */
export function rowsOf(table, page) {
  return page.records.map((/** @type {Row} */ found, /** @type {number} */ at) => {
    const { _expand: related = {}, ...record } = found;
    // A renamed field is shown and edited only under its current name.
    const renamed = table.definition?.renamed;
    if (renamed) for (const name of ["_renamed", ...Object.keys(renamed)]) delete record[name];
    // In a standalone table, `_expand` is an ordinary field.
    return { record: table.database ? record : found, related, version: page.versions[at] };
  });
}

/**
 * @param {Table} table
 * @param {Row[]} rows
 * @returns {Column[]}
 */
export function recordColumns(table, rows) {
  const fields = fieldsOf(table);
  return fieldColumns(rows, (row) => row.record, fields, (row, name) => recordCell(fields, row, name));
}

/**
 * Shows a reference as a link, and any other value with `show`.
 * @param {Field[]} fields
 * @param {Row} row
 * @param {string} name
 * @returns {HTMLElement}
 */
export function recordCell(fields, { record, related }, name, show = cell) {
  const [value, target] = [own(record, name), fields.find((field) => field.name === name)?.target];
  if (fields.find((field) => field.name === name)?.isFile && value) return fileCell([value].flat());
  if (!target || !value || typeof value !== "string") return show(value);
  return link(titleOf(own(related, name) ?? {}) ?? value, "tables", target, "records", value);
}

/** Links to the first files of a file field, with thumbnails of its pictures. @param {Row[]} files */
function fileCell(files) {
  const one = (/** @type {Row} */ file) => {
    if (typeof file?.url !== "string") return cell(file?.name ?? file);
    const url = onThisNode(file.url);
    const isPicture = /^image\/(gif|jpeg|png|webp)$/.test(file.type);
    const label = isPicture ? h("img.thumbnail", { loading: "lazy", alt: file.name, src: `${url}&w=160&h=160&fit=cover` }) : cell(file.name);
    return h("a", { href: url, download: file.name }, label);
  };
  return h("div.row.files", files.slice(0, FILES_SHOWN_MAX).map(one), files.length > FILES_SHOWN_MAX && h("small", `+${files.length - FILES_SHOWN_MAX}`));
}

/**
 * @param {Table} table
 * @param {() => void} changed
 */
export function newRecord(table, changed) {
  const { element, read } = recordEditor(table, {}, true);
  ask(`New record in ${table.name}`, "Create", element, () => call("db/Create", { table: table.name, record: read() }).then(changed));
}

/**
 * @param {Table} table
 * @param {Row} row
 * @param {() => void} changed
 */
export function edit(table, row, changed) {
  const idField = Object.hasOwn(row.record, "_id") ? "" : "id";
  const before = Object.fromEntries(Object.entries(row.record).filter(([name]) => !idField || name !== idField));
  const { element, read } = recordEditor(table, before, false);
  const links = referrers(table).map(({ table, label, field }) => [" ", h("a", { href: href("tables", table, "where", field, shownId(row)) }, label)]);
  const content = [
    h("p.muted", "Id ", h("code", shownId(row)), `, version ${row.version}. Only the fields that you change are written.`),
    element,
    table.definition?.history && h("p.muted.links", h("a", { href: href("tables", table.name, "history", shownId(row)) }, "History of this record")),
    links.length > 0 && h("p.muted.links", "Records that refer to it:", links),
  ];
  ask(`Edit ${title(row)}`, "Save", content, async () => {
    const after = read();
    const set = Object.entries(after).filter(([name, value]) => !isSame(value, own(before, name)));
    const unset = Object.keys(before).filter((name) => !Object.hasOwn(after, name));
    if (set.length + unset.length > 0) await write("Update", table, row, { record: Object.fromEntries(set), unset }).finally(changed);
  });
}

/**
 * Returns a sentence about what the deletion of a record does to other tables, if it does anything.
 * @param {Table} table
 */
function cascades(table) {
  const labels = referrers(table).filter(({ onDelete }) => onDelete === "cascade").map(({ label }) => label);
  return labels.length > 0 ? ` Records that depend on a deleted one through ${labels.join(", ")} are deleted too.` : "";
}

/**
 * @param {Table} table
 * @param {Row} row
 * @param {() => void} changed
 */
export function remove(table, row, changed) {
  askToDelete(title(row), `The record is deleted from ${table.name}.${cascades(table)}`, () => write("Delete", table, row, {}).finally(changed));
}

/**
 * @param {Table} table
 * @param {Row[]} rows
 * @param {() => void} changed
 */
export function removeAll(table, rows, changed) {
  askToDelete(plural(rows.length, "record"), `The selected records are deleted from ${table.name}.${cascades(table)}`, () =>
    writeAll(table, rows, { op: "delete" }).finally(changed));
}

/**
 * @param {Table} table
 * @param {Row[]} rows
 * @param {() => void} changed
 */
export function setField(table, rows, changed) {
  const content = [
    field("Field", input({ name: "name", required: true }), ""),
    field("Value", input({ name: "value" }), 'JSON, such as `true`, `3` or `"done"`. An empty value removes the field.'),
  ];
  ask(`Set a field of ${plural(rows.length, "record")}`, "Save", content, ({ name, value }) => {
    const change = value.trim() ? { record: { [name.trim()]: parseAs("json", "The value", value) } } : { unset: [name.trim()] };
    return writeAll(table, rows, { op: "update", ...change }).finally(changed);
  });
}

/** @param {Row} row */
const title = (row) => titleOf(row.record)?.slice(0, 80) ?? `the record ${shownId(row)}`;

/**
 * @param {string} endpoint
 * @param {Table} table
 * @param {Row} row
 * @param {Row} fields
 */
async function write(endpoint, table, row, fields) {
  const request = { table: table.name, id: await idOf(table, row), if_version: row.version, ...fields };
  await call(`db/${endpoint}`, request).catch((error) => {
    throw error.body?.reason === "other_version" ? new Error(CHANGED) : error;
  });
}

/**
 * Makes the same write to all rows. Rows that fit into one commit are written together or not at all. Of more, those that
 * are refused are reported.
 * @param {Table} table
 * @param {Row[]} rows
 * @param {Row} fields
 * @returns {Promise<void>}
 */
async function writeAll(table, rows, fields) {
  if (rows.length <= BATCH_MAX) return writeTogether(table, rows, fields);
  /** A cascade, or an earlier try, may have deleted the record. @type {(row: Row, error: Error) => Promise<string | undefined>} */
  const problemOf = async (row, { message }) =>
    (fields.op === "delete" && (await call("db/Read", { table: table.name, id: shownId(row) })).records.length === 0 ? undefined : message);
  const results = [];
  for (let first = 0; first < rows.length; first += BATCH_MAX) {
    const batch = rows.slice(first, first + BATCH_MAX);
    const isDone = await writeTogether(table, batch, fields).then(() => true, refusalAsFalse);
    const { op, ...change } = fields;
    for (const row of batch) {
      const problem = isDone ? undefined : await write(capital(op), table, row, change).then(() => undefined, (error) => problemOf(row, error));
      results.push({ item: title(row), problem });
    }
  }
  requireDone(results);
}

/** After a lost answer, the batch must be sent again as it was. @param {Row} error */
function refusalAsFalse(error) {
  if (error.body?.outcome === "unknown") throw error;
  return false;
}

/** @type {typeof writeAll} */
async function writeTogether(table, rows, fields) {
  const seen = await Promise.all(rows.map(async (row) => ({ id: await idOf(table, row), version: row.version })));
  // One deletion can remove a later record by cascade, so a database checks all versions before the first write.
  const sent = table.database
    ? call("db/Transact", {
      database: table.database,
      checks: seen.map((check) => ({ ...check, table: table.name })),
      writes: seen.map(({ id }) => ({ id, table: table.name, ...fields })),
    })
    : call("db/Batch", { table: table.name, writes: seen.map(({ id, version }) => ({ id, if_version: version, ...fields })) });
  await sent.catch((error) => {
    const at = error.body?.failed_at?.write ?? error.body?.failed_at?.check;
    const why = ["other_version", "conflict"].includes(error.body?.reason) ? CHANGED : error.message.replace(`writes[${at}]: `, "");
    error.message = at === undefined ? why : `${title(rows[at])}: ${why}`;
    throw error;
  });
}

/**
 * Returns a record's id. It is in `_id` if the data has a different `id`, but `_id` can also be ordinary data.
 * @param {Table} table
 * @param {Row} row
 */
async function idOf(table, { record, version }) {
  if (typeof record._id !== "string") return record.id;
  for (const id of [record._id, record.id].filter((id) => id && typeof id === "string")) {
    const { records, versions } = await callExact("db/Read", { table: table.name, id, links: Object.keys(table.definition?.files ?? {}) });
    if (versions[0] === version && isSame(records[0], record)) return id;
  }
  throw new Error(CHANGED);
}
