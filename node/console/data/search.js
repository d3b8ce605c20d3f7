// The indexes of `search` and their records.

import { call } from "../lib/api.js";
import { h, href } from "../lib/dom.js";
import { bytes, count } from "../lib/format.js";
import { button, heading } from "../lib/widgets.js";
import { fieldColumns } from "./columns.js";
import { askToDelete, askToDeleteAll, attempt, showJson } from "./dialogs.js";
import { callExact } from "./exact.js";
import { cell, filterField, firstStep, grid, itemHeading, link } from "./grid.js";
import { editIndexRules } from "./rules.js";

/** @import { Context } from "./grid.js" */

/** `search.Search` needs a query, and this one matches every record. */
const EVERY_RECORD = "id == null OR id != null";

/** @param {Context} context */
export function search({ signal, path: [index] }) {
  if (index) return one(signal, index);
  const list = grid(signal, {
    label: "Indexes",
    load: (request, signal) => call("search/ListIndexes", request, signal).then(({ indexes: rows, cursor }) => ({ rows, cursor })),
    columns: [
      ["Index", (row) => link(row.name, "search", row.name)],
      ["Records", (row) => count(row.count), "number"],
      ["Size", (row) => bytes(row.bytes), "number"],
    ],
    key: (row) => row.name,
    none: firstStep("There are no indexes yet. Add the first record with", "search.Index"),
  });
  return [heading("Search", "The full-text indexes of `search`."), h("div.card", list)];
}

/**
 * @param {AbortSignal} signal
 * @param {string} index
 */
function one(signal, index) {
  const list = grid(signal, {
    label: "Records",
    filters: [filterField("Words", "text"), h("div.main", filterField("Query", "query", "price < 100"))],
    async load(request, signal) {
      const query = request.query ?? (request.text ? "" : EVERY_RECORD);
      const { records: rows, cursor, total } = await callExact("search/Search", { ...request, query, index }, signal);
      return { rows, cursor, note: `${count(total)} found` };
    },
    columns: (rows) => [...fieldColumns(rows, (row) => row.data), ["Id", (row) => cell(row.id)]],
    key: (row) => row.id,
    actions: ({ id, data }) => [
      ["View", () => showJson(`The record ${id}`, data)],
      ["Delete", () => askToDelete(`the record ${id}`, `The record is deleted from ${index}.`, () =>
        call("search/Delete", { index, id }).then(list.refresh))],
    ],
    none: firstStep("This index has no records. Add one with", "search.Index"),
  });
  const drop = () => askToDeleteAll(index, "The index is deleted with all its records.", async () => {
    await call("search/DeleteIndex", { index });
    location.assign(href("search"));
  });
  return [
    itemHeading("search", "Search", index, button("Delete index", drop), button("Rules", attempt(() => editIndexRules(index)))),
    h("div.card", list),
  ];
}
