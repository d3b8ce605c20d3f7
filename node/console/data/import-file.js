// Reads the records of a CSV, JSON or JSON lines file, and gives their fields the names and types of a table's schema.

import { parseAs, typeOf } from "./exact.js";

/** @import { Field } from "./definition.js" */
/** @import { Row } from "./grid.js" */
/** @typedef {{ place: string, record?: Row, problem?: string }} Item A record of the file, or why it cannot be read. */
/** @typedef {{ line: number, cells: string[] }} Line */

const PLAIN_NUMBER = /^-?(0|[1-9]\d{0,14})(\.\d+)?$/;
const DECIMAL_COMMA = /^-?(0|[1-9]\d*),\d+$/;
/** A spreadsheet saves a long number like this, without its last digits. */
export const ROUNDED = /^\d([.,]\d+)?E\+\d\d$/;

/**
 * @param {Uint8Array} bytes
 * @param {Field[]} fields
 * @returns {Item[]}
 */
export function readItems(bytes, fields) {
  const text = decode(bytes);
  const items = /^\s*[[{]/.test(text) ? jsonItems(text, fields) : csvItems(text, fields);
  if (items.length === 0) throw new Error("The file has no records.");
  return items;
}

/** @param {Uint8Array} bytes */
function decode(bytes) {
  const [first, second] = bytes;
  const encoding = first === 0xff && second === 0xfe ? "utf-16le" : first === 0xfe && second === 0xff ? "utf-16be" : "utf-8";
  if (encoding === "utf-8" && bytes.subarray(0, 4096).includes(0)) {
    throw new Error("This is not a text file. Save a workbook as .xlsx or “CSV UTF-8” first.");
  }
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    throw new Error("The file is not in UTF-8, so its letters would be guessed. Save it as “CSV UTF-8”.");
  }
}

/**
 * Returns the field that a column's title names, in any letter case and with or without spaces and underscores.
 * @param {string} title
 * @param {Field[]} fields
 */
export function fieldOf(title, fields) {
  const folded = (/** @type {string} */ name) => name.toLowerCase().replace(/[\s_-]/g, "");
  const known = [...fields, { name: "id", type: "string", schema: {} }];
  const found = known.find(({ name }) => name === title) ?? known.find(({ name }) => folded(name) === folded(title));
  const values = /** @type {Row | undefined} */ (found?.schema)?.enum;
  return { name: found?.name ?? title, type: found?.type || (values?.every((/** @type {unknown} */ one) => typeof one === "string") ? "string" : "") };
}

/**
 * @param {string} place
 * @param {() => [string, unknown][]} entries
 * @returns {Item}
 */
export function item(place, entries) {
  try {
    const all = entries();
    const record = Object.fromEntries(all);
    if (Object.keys(record).length < all.length) throw new Error("Two of its fields differ only in their spelling.");
    return { place, record };
  } catch (error) {
    return { place, problem: /** @type {Error} */ (error).message };
  }
}

/**
 * @param {string} text
 * @param {Field[]} fields
 */
function jsonItems(text, fields) {
  /** @type {(value: any) => [string, unknown][]} */
  const entries = (value) => {
    if (typeOf(value) !== "object") throw new Error("It is not a JSON object.");
    return Object.entries(value).map(([title, part]) => {
      const { name } = fieldOf(title, fields);
      return [name, name === "id" && typeOf(part) === "number" ? JSON.stringify(part) : part];
    });
  };
  if (text.trimStart().startsWith("[")) {
    /** @type {unknown[]} */
    const values = parseAs("array", "The file", text);
    return values.map((value, at) => item(`Item ${at + 1}`, () => entries(value)));
  }
  if (/^\s*\{\s*\n/.test(text)) throw new Error("A JSON file must be an array of records, or have one record on each line.");
  return text.split("\n").flatMap((line, at) => (line.trim() ? item(`Line ${at + 1}`, () => entries(parseAs("object", "It", line))) : []));
}

/**
 * @param {string} text
 * @param {Field[]} fields
 */
function csvItems(text, fields) {
  const head = text.trimStart().replace(/"[^"]*"/g, "").split(/[\r\n]/, 1)[0];
  const declared = head.match(/^sep=(.)$/i)?.[1];
  const separator = declared ?? [",", ";", "\t"].sort((one, other) => head.split(other).length - head.split(one).length)[0];
  const [header, ...lines] = splitCsv(text, separator).filter(({ cells }) => cells.some((cell) => cell.trim())).slice(declared ? 1 : 0);
  const allowsComma = separator !== ",";
  const columns = (header?.cells ?? []).map((title, at) => {
    const { name, type } = fieldOf(title.trim(), fields);
    return { name, type: type || guessType(lines.map(({ cells }) => cells[at]?.trim()).filter(Boolean), allowsComma) };
  });
  checkDistinct(columns);
  return lines.map(({ line, cells }) => item(`Line ${line}`, () => cells.flatMap((cell, at) => {
    const { name, type } = columns[at] ?? {};
    if (!cell.trim() && (type !== "string" || !cell || !name)) return [];
    if (!name) throw new Error(`Column ${at + 1} has a value, but no title.`);
    return [[name, convert(name, type, cell, separator)]];
  })));
}

/** @param {{ name: string }[]} columns */
export function checkDistinct(columns) {
  const twice = columns.find(({ name }, at) => name && columns.findIndex((other) => other.name === name) < at);
  if (twice) throw new Error(`The file has two columns for the field ${twice.name}.`);
}

/**
 * Returns the type of a column that the schema does not describe. `007` is no plain number, so it stays text.
 * @param {string[]} cells
 * @param {boolean} allowsComma
 */
function guessType(cells, allowsComma) {
  if (cells.every((cell) => PLAIN_NUMBER.test(cell) || (allowsComma && DECIMAL_COMMA.test(cell)))) return "number";
  if (cells.every((cell) => /^(true|false)$/i.test(cell))) return "boolean";
  return cells.every((cell) => /^[[{]/.test(cell) && item("", () => [["", parseAs("json", "", cell)]]).record) ? "json" : "string";
}

/**
 * @param {string} name
 * @param {string} type
 * @param {string} cell
 * @param {string} separator
 */
export function convert(name, type, cell, separator) {
  const text = cell.trim();
  if (type !== "number" && ROUNDED.test(text)) throw new Error(`${name} was rounded to ${text} by a spreadsheet. Format the column as text.`);
  // An export puts an apostrophe before text that a spreadsheet would take for a formula.
  if (type === "string") return cell.replace(/^'(?=[-=+@＝＋－＠\t\r'])/, "");
  if (type !== "number" && type !== "integer") return parseAs(type, name, text);
  if ((separator === ";" ? /^-?[1-9]\d{0,2}\.\d{3}$/ : /^-?[1-9]\d{0,2},\d{3}$/).test(text)) {
    throw new Error(`${name} is ${text}, which may or may not have a thousands separator. Save the numbers without one.`);
  }
  return parseAs(type, name, separator !== "," && DECIMAL_COMMA.test(text) ? text.replace(",", ".") : text);
}

/**
 * Splits CSV as RFC 4180 describes it, with any kind of line break.
 * @param {string} text
 * @param {string} separator
 * @returns {Line[]}
 */
function splitCsv(text, separator) {
  /** @type {Line[]} */
  const lines = [{ line: 1, cells: [] }];
  for (let [at, line] = [0, 1]; at < text.length;) {
    const { cells } = lines[lines.length - 1];
    let [start, quoted] = [at, ""];
    while (text[start] === " ") start++;
    if (text[start] === '"') {
      let end = text.indexOf('"', start + 1);
      while (end >= 0 && text[end + 1] === '"') end = text.indexOf('"', end + 2);
      if (end < 0) throw new Error(`Line ${line} opens a quote that is never closed.`);
      quoted = text.slice(start + 1, end).replaceAll('""', '"');
      line += quoted.match(/\r\n?|\n/g)?.length ?? 0;
      at = end + 1;
    }
    const isQuoted = at > start;
    for (start = at; at < text.length && text[at] !== separator && text[at] !== "\r" && text[at] !== "\n";) at++;
    if (isQuoted && text.slice(start, at).trim()) throw new Error(`Line ${line} has text after a closing quote. Write a quote within text twice.`);
    cells.push(isQuoted ? quoted : text.slice(start, at).trim());
    if (text[at] !== separator) lines.push({ line: ++line, cells: [] });
    at += text.startsWith("\r\n", at) ? 2 : 1;
  }
  return lines;
}
