// Chooses and orders the columns of a grid of JSON objects, so that the first ones tell a reader which object a row is.

import { h } from "../lib/dom.js";
import { empty, field, input } from "../lib/widgets.js";
import { ask, tell } from "./dialogs.js";
import { own } from "./exact.js";
import { cell, UUID } from "./grid.js";

/** @import { Column, Row } from "./grid.js" */

const COLUMNS_MAX = 12;
const TITLES = ["title", "name", "label", "subject", "email", "username", "text", "body", "message"];
const TIME = /^\d{4}-\d\d-\d\d[T ]\d\d:\d\d/;

/** @param {unknown} value */
const isText = (value) => typeof value === "string" && value !== "" && !UUID.test(value) && !TIME.test(value);

/**
 * Returns the text by which a person would name a record, if it has one.
 * @param {Row} record
 * @returns {string | undefined}
 */
export function titleOf(record) {
  const names = Object.keys(record);
  return TITLES.flatMap((title) => names.filter((name) => name.toLowerCase() === title)).map((name) => record[name]).find(isText);
}

/**
 * Returns the position of a column's kind: a title, a readable id, plain values, references, times, nested values,
 * UUIDs, and last a column without values.
 * @param {string} name
 * @param {unknown[]} values
 * @param {boolean} isReference
 */
function rank(name, values, isReference) {
  const title = TITLES.indexOf(name.toLowerCase());
  /** @param {RegExp} pattern */
  const allMatch = (pattern) => values.every((value) => typeof value === "string" && pattern.test(value));
  if (values.length === 0) return 7;
  if (isReference) return 3;
  if (allMatch(UUID)) return 6;
  if (title >= 0 && values.some(isText)) return title / TITLES.length;
  if (name === "id" || name === "_id") return 1;
  if (allMatch(TIME)) return 4;
  return values.some((value) => [Object, Array].includes(/** @type {any} */ (value).constructor)) ? 5 : 2;
}

/**
 * Returns the names of the objects' top-level fields, the most telling first.
 * @param {Row[]} objects
 * @param {{ name: string, target?: string }[]} fields
 */
export function rankedFields(objects, fields) {
  return [...new Set([...fields.map(({ name }) => name), ...objects.flatMap(Object.keys)])].map((name) => {
    const values = objects.map((object) => own(object, name)).filter((value) => value != null && value !== "");
    return { name, rank: rank(name, values, fields.some((field) => field.name === name && field.target)) };
  }).sort((one, other) => one.rank - other.rank).map(({ name }) => name);
}

/**
 * Returns a column for each top-level field of the rows' objects, the most telling first.
 * @param {Row[]} rows
 * @param {(row: Row) => Row} objectOf
 * @param {{ name: string, target?: string }[]} [fields] The fields of the schema, whose order decides among equals.
 * @param {(row: Row, name: string) => unknown} [show]
 * @returns {Column[]}
 */
export function fieldColumns(rows, objectOf, fields = [], show = (row, name) => cell(own(objectOf(row), name))) {
  const ranked = rankedFields(rows.map(objectOf), fields);
  /** @type {Column[]} */
  const columns = ranked.slice(0, COLUMNS_MAX).map((name) => [name.trim() || '""', (row) => show(row, name)]);
  const more = ranked.length - COLUMNS_MAX;
  return more > 0 ? [...columns, [`${more} more`, () => "…"]] : columns;
}

/**
 * The columns of a table that the user has chosen, which the browser remembers. A column keeps its place when another
 * page or order is shown.
 * @param {string} table Its account and name.
 */
export function columnChoice(table) {
  const key = `commons.columns.${table}`;
  /** @type {Map<string, boolean>} */
  const chosen = new Map(JSON.parse(localStorage.getItem(key) ?? "[]"));
  /** @type {string[]} */
  let names = [];
  const shown = () => names.filter((name, at) => chosen.get(name) ?? at < COLUMNS_MAX);

  /** @param {() => void} changed */
  function edit(changed) {
    if (names.length === 0) return tell("Columns", empty("The columns appear with the first record."));
    const boxes = names.map((name) => ({ name, box: input({ type: "checkbox", checked: shown().includes(name) }) }));
    ask("Columns", "Show", h("div.fields", boxes.map(({ name, box }) => field(name.trim() || '""', box, ""))), () => {
      if (!boxes.some(({ box }) => box.checked)) throw new Error("Choose at least one column.");
      for (const { name, box } of boxes) chosen.set(name, box.checked);
      localStorage.setItem(key, JSON.stringify([...chosen]));
      changed();
    });
  }

  const add = (/** @type {string[]} */ found) => void (names = [...new Set([...names, ...found])]);
  return { add, shown, hidden: () => names.length - shown().length, edit };
}
