// The result of an SQL query: its table, its chart and its export.

import { fill, h } from "../lib/dom.js";
import { count, plural } from "../lib/format.js";
import { button, card, field, select, table } from "../lib/widgets.js";
import { asCsv, save } from "./export.js";
import { cell } from "./grid.js";

/** @typedef {{ columns: string[], rows: unknown[][] }} Result A large integer in it is raw JSON, which keeps its digits. */

const ROWS_SHOWN = 500;
const BARS_SHOWN = 50;

/** @param {unknown} value */
const asText = (value) => (typeof value === "string" ? value : JSON.stringify(value));

/** @param {Result} result */
export function resultCards(result) {
  const { columns, rows } = result;
  const numeric = [...columns.keys()].filter((at) => rows.some((row) => row[at] !== null) && rows.every((row) => typeof row[at] !== "string"));
  const shown = table({
    label: "Result",
    rows: rows.slice(0, ROWS_SHOWN),
    columns: columns.map((name, at) => [name || "(no name)", (/** @type {unknown[]} */ row) => cell(row[at]), numeric.includes(at) ? "number" : ""]),
    none: "The query found no rows.",
    key: undefined,
  });
  return [
    card(rows.length > ROWS_SHOWN ? `The first ${ROWS_SHOWN} of ${count(rows.length)} rows` : plural(rows.length, "row"), shown,
      button("Export CSV", () => save("result.csv", asCsv(result))),
      button("Export JSON", () => save("result.json", JSON.stringify(result))),
    ),
    numeric.length > 0 && rows.length > 1 && chartCard(result, numeric),
  ];
}

/**
 * @param {Result} result
 * @param {number[]} numeric The positions of the columns that hold numbers.
 */
function chartCard({ columns, rows }, numeric) {
  const plot = h("div.sql-bars");
  const draw = () => fill(plot, bars(rows.slice(0, BARS_SHOWN).map((row) => [row[labels.value], row[values.value]])));
  const labels = select([...columns.entries()], { onchange: draw });
  const values = select(numeric.map((at) => [at, columns[at]]), { value: numeric.at(-1), onchange: draw });
  draw();
  const title = rows.length > BARS_SHOWN ? `Chart of the first ${BARS_SHOWN} rows` : "Chart";
  return card(title, [h("div.row.filters", field("Labels", labels), field("Values", values)), plot]);
}

/**
 * Draws a horizontal bar for each point. A negative one extends to the left of zero.
 * @param {unknown[][]} points The label and the value of each bar.
 */
function bars(points) {
  const numbers = points.map(([, value]) => Number(asText(value ?? 0)));
  const low = Math.min(0, ...numbers);
  const span = Math.max(0, ...numbers) - low || 1;
  return points.map(([label, value], at) => {
    const shape = { x: (Math.min(0, numbers[at]) - low) / span, width: Math.abs(numbers[at]) / span, height: 1 };
    const bar = h(numbers[at] < 0 ? "rect.warn" : "rect.good", shape);
    return [cell(label), h("svg", { viewBox: "0 0 1 1", preserveAspectRatio: "none", "aria-hidden": "true" }, bar), h("small", asText(value))];
  });
}
