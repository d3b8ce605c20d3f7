// Turns the words of a search into a query. The words travel as parameters, so they cannot change it.

import { parseAs, typeOf } from "./exact.js";
import { UUID } from "./grid.js";

/** @import { Field } from "./definition.js" */
/** @import { Row } from "./grid.js" */

/** The limits of a query in `db`. */
const [COMPARISONS_MAX, BYTES_MAX] = [64, 4096];
const WORDS_MAX = 8;
const DEPTH_MAX = 3;
const OPERATOR = /[=<>]|\b(exists|any)\s*\(|\sin\s*[[$]|\s(contains|startswith)\s*(["'`$\d-]|true|false)/i;
const NUMBER = /^-?(0|[1-9]\d*)(\.\d+)?$/;

/**
 * Returns the words and quoted phrases of a search. A query has none.
 * @param {string} text
 */
export function wordsOf(text) {
  if (OPERATOR.test(text.replace(/"[^"]*"/g, '""'))) return [];
  const words = [...text.matchAll(/"([^"]+)"|\S+/g)].map(([word, phrase]) => phrase ?? word);
  if (words.length > WORDS_MAX) throw new Error(`A search has at most ${WORDS_MAX} words. Put a phrase in double quotes.`);
  return words;
}

/**
 * Returns a field's name as a query writes it.
 * @param {string} name
 */
export const quoted = (name) => (/^(?!(not|and|or|null|true|false)$)[a-z_]\w*$/i.test(name) ? name : `\`${name.replaceAll("`", "``")}\``);

/**
 * Returns the path, type and depth of each text and number in a value. The type of a UUID is `id`.
 * @param {any} value
 * @param {string[]} path
 * @returns {[string, string, number][]}
 */
function leaves(value, path) {
  const type = typeOf(value);
  if (path.length > DEPTH_MAX) return [];
  if (type === "object") return Object.entries(value).flatMap(([name, inner]) => (name ? leaves(inner, [...path, quoted(name)]) : []));
  if (type === "array" && typeOf(value[0]) === "object") return leaves(value[0], path);
  if (type === "string" && UUID.test(value)) return [[path.join("."), "id", path.length]];
  return [[path.join("."), type === "array" && typeof value[0] === "string" ? "string" : type, path.length]];
}

/**
 * Returns a query for the records that have each word in some field, and the fields that did not fit into it.
 * @param {string[][]} words Each word, followed by the texts that may stand for it.
 * @param {Field[]} fields Those of the schema.
 * @param {Row[]} sample Records that show which other fields there are.
 */
export function wordQuery(words, fields, sample) {
  const declared = fields.map(({ name, type, target }) => [quoted(name), target ? "id" : type.replace("integer", "number")]);
  const found = sample.flatMap((record) => leaves(record, [])).sort((one, other) => one[2] - other[2]);
  /** @type {Row} */
  const params = {};
  /** @type {(name: string, value: unknown) => string} */
  const param = (name, value) => {
    params[name] = value;
    return `$${name}`;
  };
  /** @type {(path: unknown, type: unknown, text: string, key: string) => string[]} */
  const compare = (path, type, text, key) => {
    if (type === "number" && NUMBER.test(text)) return [`${path} == ${param(`n${key}`, parseAs("number", "The word", text))}`];
    // A short word would be part of many random ids by chance.
    if (type === "id") return [`${path} ${text.length < 8 ? "==" : "startswith"} ${param(`w${key}`, text)}`];
    return type === "string" ? [`lower(${path}) contains ${param(`w${key}`, text)}`] : [];
  };
  /** @param {string[][]} tests */
  const join = (tests) => tests.map((any) => `(${any.join(" or ")})`).join(" and ");
  /** @type {string[][]} */
  let tests = words.map(() => []);
  const skipped = [];
  for (const [path, type] of new Map([["id", "id"], ...declared, ...found].map((leaf) => [`${leaf[1]} ${leaf[0]}`, leaf])).values()) {
    const more = words.map((texts, at) => [...tests[at], ...texts.flatMap((text, which) => compare(path, type, text, `${at}${which}`))]);
    if (more.flat().length <= COMPARISONS_MAX && new Blob([join(more)]).size <= BYTES_MAX) tests = more;
    else skipped.push(path);
  }
  return { query: join(tests), params, skipped };
}
