// The grid of a table's records, with its search, its sorting, its choice of columns and its export.

import { call } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { plural } from "../lib/format.js";
import { button, field, input, select } from "../lib/widgets.js";
import { addressBook } from "./addresses.js";
import { columnChoice, rankedFields } from "./columns.js";
import { fieldsOf } from "./definition.js";
import { tell } from "./dialogs.js";
import { exportDialog } from "./export.js";
import { cell, grid } from "./grid.js";
import { nearestRows, SCORE, vectorProgress } from "./meaning.js";
import { edit, readRows, recordCell, remove, removeAll, setField, shownId } from "./records.js";
import { quoted, wordQuery, wordsOf } from "./words.js";

/** @import { Table } from "./definition.js" */
/** @import { Column, Context, Row } from "./grid.js" */

/** A search looks in the fields of the schema, and in those of this many of the oldest and of the newest records. */
const SAMPLE_RECORDS = 100;

/**
 * @param {Context} context
 * @param {Table} table
 * @param {string[]} referring A field and an id, to begin with the records that have this id in this field.
 */
export function recordGrid(context, table, [name, id]) {
  const [fields, users, choice] = [fieldsOf(table), addressBook(context), columnChoice(`${context.caller.account}/${table.name}`)];
  const search = input({ name: "query", value: name && `${quoted(name)} == $id`, placeholder: "Words, or age >= 18 and city == 'London'" });
  const embedded = table.definition?.vector?.from;
  const meaning = embedded ? input({ name: "near", placeholder: `A question about “${embedded}”` }) : undefined;
  const orderBy = input({ name: "orderBy", placeholder: "Time of creation" });
  const order = select([["", "Ascending"], ["desc", "Descending"]], { name: "order" });
  /** @type {Row} The request of the page that is shown. */
  let shown = {};
  /** Whether that request is of the last query, which may have been refused. */
  let isCurrent = false;
  /** @type {number | undefined} */
  let matches;
  /** @type {string[]} */
  let userFields = [];
  /** @type {string[]} */
  let cautions = [];

  /** @type {(text: string, signal: AbortSignal) => Promise<Row>} */
  async function queryFor(text, signal) {
    const words = wordsOf(text);
    cautions = [];
    if (words.length === 0) return { query: text, params: name && /\$id\b/.test(text) ? { id } : undefined };
    const ends = await Promise.all(["asc", "desc"].map((order) => readRows(table, { order, limit: SAMPLE_RECORDS, expand: [], links: [] }, signal)));
    const texts = await Promise.all(words.map(async (word) => [word, ...(await users.idsOf(word))]));
    const { skipped, ...query } = wordQuery(texts, table, ends.flatMap(({ rows }) => rows.map(({ record }) => record)));
    if (skipped.length > 0) cautions = [`The search leaves out ${plural(skipped.length, "field")}, such as ${skipped[0]}. Use fewer words, or a query.`];
    return query;
  }

  /** @type {(request: Row, signal: AbortSignal) => ReturnType<typeof readRows>} */
  const read = (request, signal) => (request.near ? nearestRows : readRows)(table, request, signal);

  /** @type {(name: string, at: number) => Column} */
  function column(name, at) {
    const direction = shown.orderBy === quoted(name) && (shown.order ? "descending" : "ascending");
    const sort = () => {
      [orderBy.value, order.value] = direction === "descending" ? ["", ""] : [quoted(name), direction ? "desc" : ""];
      orderBy.form.requestSubmit();
    };
    const content = (/** @type {Row} */ row) => {
      const value = recordCell(fields, row, name, userFields.includes(name) ? users.show : cell);
      // A phone shows only the first columns, so the first one opens the record, unless it is a link already.
      return at > 0 || value.matches("a, :has(a)") ? value : button(value, () => edit(table, row, records.refresh), "opener");
    };
    if (shown.near) return [name.trim() || '""', content];
    return [button(name.trim() || '""', sort, "sort"), content, "", { "aria-sort": direction }];
  }

  const records = grid(context.signal, {
    label: "Records",
    filters: [
      meaning ? h("div.main", field("Search by meaning", meaning, "")) : "",
      h("div.main", field("Search or query", search, "")),
      field("Sort by", orderBy, ""),
      field("Order", order, ""),
    ],
    async load({ query = "", near = "", ...rest }, signal) {
      isCurrent &&= Boolean(rest.cursor);
      // A cursor continues the query that it came from.
      /** @type {Row} */
      const request = rest.cursor ? { ...shown, ...rest } : { ...rest, near: near.trim() || undefined, ...(await queryFor(query.trim(), signal)) };
      const [page, all] = await Promise.all([read(request, signal), call("db/Count", { table: table.name }, signal)]);
      const { query: condition, params } = request;
      const counted = rest.cursor ? { count: matches } : condition ? await call("db/Count", { table: table.name, query: condition, params }, signal) : all;
      // A search can notice a new model and start a rebuild, so the progress is read after it.
      const progress = meaning && (await vectorProgress(table, signal));
      const objects = page.rows.map(({ record }) => record);
      const withUsers = await users.loadFields(objects, fields);
      if (!signal.aborted) [shown, userFields, matches, isCurrent] = [request, withUsers, Number(counted.count), true];
      if (objects.length > 0) choice.add(rankedFields(objects, [...fields, ...withUsers.map((name) => ({ name, target: "users" }))]));
      const notes = [
        `${plural(all.count, "record")} in the table`,
        progress?.note,
        name && `$id is ${id}`,
        choice.hidden() > 0 && plural(choice.hidden(), "hidden column"),
      ];
      return { ...page, total: request.near ? undefined : matches, warnings: [...cautions, ...page.warnings, ...(progress?.warnings ?? [])], note: notes.filter(Boolean).join(" · ") };
    },
    columns: () => [...(shown.near ? [SCORE] : []), ...choice.shown().map(column)],
    key: shownId,
    actions: (row) => [["Edit", () => edit(table, row, records.refresh)], ["Delete", () => remove(table, row, records.refresh)]],
    bulk: (rows) => [
      ["Set a field", () => setField(table, rows, records.refresh)],
      ["Delete selected", () => removeAll(table, rows, records.refresh)],
    ],
    none: "This table has no records. Add one with “New record” or “Import”, or call `db.Create`.",
  });

  const exportAll = (/** @type {Row} */ request) =>
    exportDialog(table.name, choice.shown(), (cursor) => read(request.near ? request : { ...request, cursor, limit: 1000, expand: [], links: [] }, context.signal));
  const exportShown = () => (isCurrent ? exportAll(shown) : tell("There is nothing to export", h("p", "The query has been refused, or has not been answered yet.")));
  return Object.assign(records, { tools: [button("Columns", () => choice.edit(records.refresh)), button("Export", exportShown)] });
}
