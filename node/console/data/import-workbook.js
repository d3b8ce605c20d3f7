// Turns the rows that `db.ReadWorkbook` returns into records.

import { ROUNDED, checkDistinct, convert, fieldOf, item } from "./import-file.js";

/** @import { Field } from "./definition.js" */
/** @import { Item } from "./import-file.js" */
/** @typedef {null | string | number | boolean | { problem: string }} Cell */
/** @typedef {{ number: number, cells: Cell[] }} SheetRow */

/** A text like this is a fraction in one country, and over a thousand in another. */
const AMBIGUOUS_NUMBER = /^-?[1-9]\d{0,2}[.,]\d{3}$/;

/**
 * The header is the first row with two values, if there is one.
 * @param {SheetRow[]} rows
 * @param {Field[]} fields
 * @returns {Item[]}
 */
export function workbookItems(rows, fields) {
  const start = Math.max(rows.findIndex(({ cells }) => cells.filter((cell) => cell !== null).length > 1), 0);
  if (start === rows.length - 1) throw new Error("The sheet has no records.");
  const columns = rows[start].cells.map((title) => fieldOf(String(title ?? "").trim(), fields));
  checkDistinct(columns);
  const above = rows.slice(0, start).map(({ number }) => ({ place: `Row ${number}`, problem: "It is above the header." }));
  const items = rows.slice(start + 1).map(({ number, cells }) => item(`Row ${number}`, () => cells.flatMap((cell, at) => {
    if (cell === null) return [];
    const { name, type } = columns[at] ?? {};
    if (!name) throw new Error(`Column ${at + 1} has a value, but no title.`);
    return [[name, valueOf(name, type, cell)]];
  })));
  return [...above, ...items];
}

/**
 * @param {string} name
 * @param {string} type The field's type, or empty if the schema gives it none.
 * @param {NonNullable<Cell>} cell
 */
function valueOf(name, type, cell) {
  if (typeof cell === "object") throw new Error(`${name} ${cell.problem}.`);
  const text = String(cell);
  if (["", "string"].includes(type) && !ROUNDED.test(text)) return type ? text : cell;
  if (typeof cell === "string" && AMBIGUOUS_NUMBER.test(cell.trim())) {
    throw new Error(`${name} is the text ${cell}, which may or may not have a thousands separator. Enter it as a number.`);
  }
  return convert(name, type, text, ",");
}
