// The checkboxes of a grid, and the bar with the actions for the selected rows.
//
// A row stays selected through the pages of one query, in the form in which it was seen. An action therefore never applies
// to a version or to a query that the user has not seen.

import { fill, h } from "../lib/dom.js";
import { count } from "../lib/format.js";
import { button } from "../lib/widgets.js";
import { attempt } from "./dialogs.js";

/** @import { Action, Column, Row } from "./grid.js" */

/** The rows are held in the browser's memory. */
const SELECTED_MAX = 10_000;

/**
 * @param {(rows: Row[]) => Action[]} actions
 * @param {(row: Row) => string} key
 * @param {(cursor: string | undefined) => Promise<{ rows: Row[], cursor?: string }>} readMatching Reads a large page of the query.
 */
export function selection(actions, key, readMatching) {
  const bar = h("div.row.selection");
  /** It is replaced when the selection is cleared. @type {Map<string, Row>} */
  let chosen = new Map();
  /** @type {{ rows: Row[], total: number | undefined }} */
  let page = { rows: [], total: undefined };

  function show() {
    /** @type {HTMLInputElement[]} */
    const [all, ...boxes] = bar.parentElement?.querySelectorAll(".select input") ?? [];
    const here = page.rows.map((row) => chosen.has(key(row)));
    boxes.forEach((box, at) => (box.checked = here[at]));
    if (all) Object.assign(all, { checked: !here.includes(false), indeterminate: here.includes(true) && here.includes(false) });
    fill(bar, chosen.size > 0 && [
      h("strong.grow", { role: "status" }, `${count(chosen.size)} selected`),
      Number(page.total) > Math.max(chosen.size, page.rows.length) && button(`Select all ${count(page.total)} that match`, attempt(selectMatching)),
      button("Clear", clear),
      actions([...chosen.values()]).map(([label, run]) => button(label, run)),
    ]);
  }

  /** @param {Row[]} rows @param {boolean} isSelected */
  function select(rows, isSelected) {
    for (const row of rows) {
      if (isSelected) chosen.set(key(row), row);
      else chosen.delete(key(row));
    }
    show();
  }

  async function selectMatching() {
    const own = chosen;
    /** @type {Row[]} */
    const rows = [];
    let cursor;
    do {
      if (Math.max(rows.length, Number(page.total)) > SELECTED_MAX) {
        throw new Error(`The console selects up to ${count(SELECTED_MAX)} rows. Narrow the query, or use the command line.`);
      }
      const more = await readMatching(cursor);
      if (own !== chosen) return;
      rows.push(...more.rows);
      ({ cursor } = more);
    } while (cursor);
    select(rows.filter((row) => !chosen.has(key(row))), true);
  }

  function clear() {
    chosen = new Map();
    show();
  }

  /** @type {(rows: Row[], total: number | undefined) => Column} */
  function column(rows, total) {
    page = { rows, total };
    // The checkboxes are in the document only after the grid has rendered.
    setTimeout(show);
    /** @type {(label: string, own: Row[]) => unknown} */
    const box = (label, own) =>
      h("label", h("input", { type: "checkbox", onclick: (/** @type {any} */ { target }) => select(own, target.checked) }), h("span.unseen", label));
    return [box("Select all on this page", rows), (row) => box(`Select ${key(row)}`, [row]), "select"];
  }

  return { bar, column, clear };
}
