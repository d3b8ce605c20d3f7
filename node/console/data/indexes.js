// The indexes of a table, and the fields in which `db.Search` looks.

import { call } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { badge, button, card, dialog, field, input } from "../lib/widgets.js";
import { ask, attempt, textarea } from "./dialogs.js";
import { grid } from "./grid.js";

/** @import { Table } from "./definition.js" */
/** @import { Row } from "./grid.js" */

/** The name of the search index is this word, followed by its fields as a JSON array, and by its language if it has one. */
const SEARCH = /^search(\[.*\])(?: in (\w+))?$/s;
const FIELDS_HELP = "Up to four, one on each line, such as `status`, `created desc`, `lower(email)` or `items(tags)`. "
  + "Put those that queries compare with `==` first, and those that they sort by last.";

/** @param {string} text */
const lines = (text) => text.split("\n").map((line) => line.trim()).filter(Boolean);

/**
 * @param {Row | undefined} index
 * @returns {string[] | undefined}
 */
const searched = (index) => JSON.parse(index?.field.match(SEARCH)?.[1] ?? "null") ?? undefined;

/**
 * @param {AbortSignal} signal
 * @param {Table} table
 */
export function indexCards(signal, { name: table }) {
  /** @type {(signal?: AbortSignal) => Promise<Row[]>} */
  const read = async (signal) => (await call("db/DescribeTable", { table }, signal)).indexes;
  const list = grid(signal, {
    label: "Indexes",
    // Indexes are built in the background.
    everyMs: 3000,
    load: async (_, signal) => ({ rows: await read(signal) }),
    columns: [
      ["Fields", (row) => h("code", searched(row)?.join(", ") ?? row.field), "wrap"],
      ["State", state, "wrap"],
      ["Kind", (row) => (searched(row) ? "Search" : row.unique ? "Unique" : "Ordinary")],
    ],
    key: (row) => row.field,
    actions: (row) => [["Drop", () => drop(row)]],
    none: "This table has no indexes, so a query reads all its records unless it asks for an `id`.",
  });

  function create() {
    const content = [
      field("Fields", textarea("fields", 3, ""), FIELDS_HELP),
      field("Unique", input({ name: "unique", type: "checkbox" }), "Two records cannot have the same values, once the index is ready."),
    ];
    ask("New index", "Create", content, ({ fields, unique }) =>
      call("db/CreateIndex", { table, fields: lines(fields), unique: Boolean(unique) }).then(list.refresh));
  }

  /** @param {Row} index */
  function drop(index) {
    const effect = searched(index) ? "This table can no longer be searched."
      : `Queries that used it read more records.${index.unique ? " Duplicates are no longer refused." : ""}`;
    const submit = () =>
      (searched(index) ? call("db/ConfigureSearch", { table, fields: [] }) : call("db/DropIndex", { table, field: index.field })).then(list.refresh);
    dialog({ title: `Drop the index ${index.field}?`, action: "Drop", danger: true, content: h("p", effect), submit });
  }

  async function editSearch() {
    const index = (await read()).find(searched);
    const help = "The fields in which `db.Search` looks for words, one on each line and the most important first.";
    const language = input({ name: "language", value: index?.field.match(SEARCH)?.[2] ?? "" });
    const content = [
      field("Fields", textarea("fields", 3, searched(index)?.join("\n") ?? ""), help),
      field("Language", language, "With a language, such as `english`, a word also finds its other forms."),
    ];
    ask("Search fields", "Save", content, ({ fields, language }) =>
      call("db/ConfigureSearch", { table, fields: lines(fields), language: fields.trim() ? language : "" }).then(list.refresh));
  }

  return card("Indexes", list, button("Search fields", attempt(editSearch)), button("New index", create));
}

/** @param {Row} index */
function state({ ready, failure }) {
  if (failure) return [badge("Failed", "bad"), h("small", failure)];
  return ready ? badge("Ready", "good") : badge("Building", "info");
}
