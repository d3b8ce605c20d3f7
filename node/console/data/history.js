// The history of a table or of one record, from which a deletion can be undone.

import { call } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { capital, moment } from "../lib/format.js";
import { card, empty, field, input, select } from "../lib/widgets.js";
import { ask, showJson } from "./dialogs.js";
import { callExact } from "./exact.js";
import { cell, grid, link } from "./grid.js";

/** @import { Table } from "./definition.js" */

const KINDS = [["", "All changes"], ["create", "Creations"], ["update", "Updates"], ["delete", "Deletions"], ["undelete", "Undone deletions"]];
const NO_HISTORY = 'This table keeps no history. Add `"history": {"keep": "30d"}` to its definition in the tab Schema.';

/**
 * @param {AbortSignal} signal
 * @param {Table} table
 * @param {string | undefined} id The record to begin with.
 */
export function historyCard(signal, { name: table, definition }, id) {
  if (!definition?.history) return h("div.card", empty(NO_HISTORY));
  /** @param {string} id */
  const undo = (id) => ask(`Bring back the record ${id}?`, "Bring back",
    h("p", "The record returns as it was at its last deletion, with what that deletion has removed from tables that have a history."),
    () => call("db/Undelete", { table, id }).then(changes.refresh));
  const changes = grid(signal, {
    label: "Changes",
    filters: [field("Record's id", input({ name: "id", value: id }), ""), field("Show", select(KINDS, { name: "op" }), "")],
    load: (request, signal) => callExact("db/History", { ...request, table }, signal).then(({ changes: rows, cursor }) => ({ rows, cursor })),
    columns: [
      ["When", (row) => moment(row.at)],
      ["Change", (row) => capital(row.op)],
      ["Record", (row) => cell(row.id)],
      ["By", (row) => (row.user ? link(row.user, "users", "id", row.user) : capital(row.via))],
      ["Fields", (row) => cell(row.op === "update" ? Object.keys({ ...row.old, ...row.new }).join(", ") : undefined)],
    ],
    key: (row) => `${row.id} at version ${row.version}`,
    actions: (row) => [["View", () => showJson("Change", row)], row.op === "delete" && ["Undo", () => undo(row.id)]],
    none: "No record has changed since the history was declared.",
  });
  return card("Changes, newest first", changes);
}
