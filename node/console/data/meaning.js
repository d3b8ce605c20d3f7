// Search by meaning, for a table whose vectors the database makes from a text field.

import { plural } from "../lib/format.js";
import { describe } from "./definition.js";
import { callExact } from "./exact.js";
import { rowsOf } from "./records.js";

/** @import { Table } from "./definition.js" */
/** @import { Column, Row } from "./grid.js" */

/** @type {Column} */
export const SCORE = ["Score", (row) => row.score.toFixed(3), "number"];

/**
 * Reads the records that are nearest to `request.near`, best first. There is only one page.
 * @param {Table} table
 * @param {Row} request
 * @param {AbortSignal} signal
 * @returns {Promise<{ rows: Row[], cursor: string, warnings: string[] }>}
 */
export async function nearestRows(table, { near, query, params, limit, orderBy, order }, signal) {
  const page = await callExact("db/Search", { table: table.name, near, query, params, limit }, signal);
  // `callExact` keeps a score such as 1.0 as raw JSON.
  const rows = rowsOf(table, page).map((row, at) => ({ ...row, score: Number(JSON.stringify(page.scores[at])) }));
  const unsorted = orderBy || order ? ["A search by meaning shows the nearest records first, and ignores “Sort by” and “Order”."] : [];
  return { rows, cursor: "", warnings: [...unsorted, ...(page.warnings ?? [])] };
}

/**
 * Reports the records that cannot be found by meaning yet, and why.
 * @param {Table} table
 * @param {AbortSignal} signal
 * @returns {Promise<{ note: string, warnings: string[] }>}
 */
export async function vectorProgress(table, signal) {
  const { described } = await describe(table.name, signal);
  const state = described?.states.find((/** @type {Row} */ state) => state.name === table.short);
  const { waiting = 0, refused = 0, paused, refusal } = state?.vectors ?? {};
  const warnings = [];
  if (paused) warnings.push(`Embedding is paused: ${paused}`);
  if (Number(refused) > 0) warnings.push(`The model refused the text of ${plural(refused, "record")}: ${refusal}`);
  return { note: Number(waiting) > 0 ? `${plural(waiting, "record")} waiting for a vector` : "", warnings };
}
