// The editor for read-only SQL, with the tables and columns beside it.

import { call, parseExact, send } from "../lib/api.js";
import { fill, h, href } from "../lib/dom.js";
import { form } from "../lib/forms.js";
import { card, empty, field, heading, input, notice, select } from "../lib/widgets.js";
import { textarea } from "./dialogs.js";
import { parseObject } from "./exact.js";
import { resultCards } from "./sql-result.js";

/** @import { Context, Values } from "./grid.js" */

/** This stands for the standalone tables in the page's address. No database can have this name. */
const STANDALONE = "*";
const TIMEOUT_MS = 60_000;
const OPEN_TABLES_MAX = 3;
const COLUMNS = `SELECT t.name, c.name, lower(c.type) FROM sqlite_schema t, pragma_table_info(t.name) c
  WHERE t.name NOT GLOB 'sqlite_*' ORDER BY t.name, c.cid`;

/** @type {Map<string, string>} The text of the editor, by account and database, so that it survives a visit to another page. */
const drafts = new Map();

/** @param {any} error */
const problem = (error) => notice("bad", error.message, error.body?.hint);

/** @param {Context} context */
export function sql(context) {
  const page = h("div.stack", h("p.empty", { "aria-busy": "true" }, "Loading…"));
  workspace(context).catch(problem).then((content) => fill(page, content));
  return [heading("SQL", "Query your tables in the dialect of SQLite. Queries only read, and rules do not apply."), page];
}

/** @param {AbortSignal} signal */
async function listDatabases(signal) {
  /** @type {string[]} */
  const names = [];
  let cursor = "";
  do {
    const page = await call("db/ListDatabases", { limit: 1000, cursor }, signal);
    names.push(...page.databases);
    cursor = page.cursor;
  } while (cursor);
  return names;
}

/** @param {Context} context */
async function workspace({ signal, path, caller }) {
  const databases = await listDatabases(signal);
  const chosen = path[0] || databases[0] || STANDALONE;
  const [database, draft] = [chosen === STANDALONE ? "" : chosen, `${caller.account}/${chosen}`];
  /** @type {{ rows: string[][] }} */
  const { rows: columns } = await call("db/Sql", { database, sql: COLUMNS }, signal);
  const example = columns.length > 0 ? `SELECT * FROM "${columns[0][0]}" LIMIT 100` : "SELECT date()";
  const [editor, status, results] = [textarea("sql", 8, drafts.get(draft) ?? example), h("small", { role: "status" }), h("div.stack")];
  editor.oninput = () => drafts.set(draft, editor.value);
  editor.onkeydown = (/** @type {KeyboardEvent} */ event) => {
    if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) editor.form.requestSubmit();
  };

  let running = new AbortController();
  signal.addEventListener("abort", () => running.abort());
  const run = async (/** @type {Values} */ { sql, params }) => {
    running.abort();
    running = new AbortController();
    const [{ signal }, began] = [running, performance.now()];
    fill(status, "Running…");
    fill(results);
    try {
      const body = { database, sql, params: parseObject("The text of the parameters", params.trim() || "{}") };
      const response = await send("/v1/db/Sql", { body, signal, headers: { "Commons-Timeout-Ms": TIMEOUT_MS } });
      fill(results, resultCards(parseExact(await response.text())));
      fill(status, `Finished in ${((performance.now() - began) / 1000).toFixed(2)} s`);
    } catch (error) {
      if (signal.aborted) return;
      fill(results, problem(error));
      fill(status);
    }
  };

  const chooser = select([...databases.map((name) => [name, name]), [STANDALONE, "Standalone tables"]], { value: chosen });
  chooser.onchange = () => location.assign(href("sql", chooser.value));
  // A query changes nothing, and the next one replaces it while it runs.
  const query = form("card.stack", (values) => void run(values),
    field("Query", editor, "Press Ctrl+Enter to run it."),
    field("Parameters", input({ name: "params", placeholder: '{"year": 2026}' }), "A JSON object with the value of each `$name`."),
    h("div.row", h("button.primary", "Run"), status),
  );
  return h("div.sql", h("div.stack", query, results), card("Schema", h("div.stack.schema", field("Database", chooser), schema(columns))));
}

/** @param {string[][]} columns The table, name and type of each column. */
function schema(columns) {
  const tables = [...new Set(columns.map(([table]) => table))];
  if (tables.length === 0) return empty("There are no tables here.");
  return tables.map((table) => h("details", { open: tables.length <= OPEN_TABLES_MAX },
    h("summary", table),
    h("ul", columns.filter(([of]) => of === table).map(([, name, type]) => h("li", h("code", name), h("small", type || "any")))),
  ));
}
