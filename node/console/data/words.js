// Turns the words of a search into a query. The words travel as parameters, so they cannot change it.

import { fieldsOf, resolved } from "./definition.js";
import { own, parseAs, typeOf } from "./exact.js";
import { UUID } from "./grid.js";

/** @import { Table } from "./definition.js" */
/** @import { Row } from "./grid.js" */

/** @typedef {{ path: string, type: string, depth: number, schema: Row }} Leaf A text or a number in records. The type of a UUID is `id`. */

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
 * Returns whether an object with this schema may have a field of this name.
 * @param {Row} schema
 * @param {string} name
 */
function admits({ properties, required = [], additionalProperties, patternProperties }, name) {
  const isOpen = patternProperties || (additionalProperties ?? !properties);
  return Boolean(isOpen) || Object.hasOwn(properties ?? {}, name) || required.includes(name);
}

/**
 * Returns the texts and numbers in a value. It leaves out those that contradict the schema, because `db` refuses a query of them.
 * @param {any} value
 * @param {string[]} path
 * @param {Row | undefined} written The value's schema, whose `$ref` is not resolved yet.
 * @param {Row} root
 * @returns {Leaf[]}
 */
function leaves(value, path, written, root) {
  const [type, schema] = [typeOf(value), resolved(written, root)];
  const allowed = [schema.type ?? type].flat().map((name) => name.replace("integer", "number"));
  if (path.length > DEPTH_MAX || !allowed.includes(type)) return [];
  if (type === "object") {
    const names = Object.keys(value).filter((name) => name && admits(schema, name));
    return names.flatMap((name) => leaves(value[name], [...path, quoted(name)], own(schema.properties ?? {}, name), root));
  }
  if (type === "array") return ["object", "string"].includes(typeOf(value[0])) ? leavesOfItem(value[0], path, schema.items, root) : [];
  return [{ path: path.join("."), type: type === "string" && UUID.test(value) ? "id" : type, depth: path.length, schema }];
}

/** @type {typeof leaves} A list of UUIDs is searched as text, because `==` would compare the whole list. */
const leavesOfItem = (item, ...rest) => leaves(typeof item === "string" ? "" : item, ...rest);

/**
 * Returns the fields in which a search looks: those of the schema first, and then the others from the top down.
 * @param {Table} table
 * @param {Row[]} sample
 * @returns {Leaf[]}
 */
function searchedFields(table, sample) {
  const root = table.definition?.schema ?? {};
  const fields = fieldsOf(table);
  const declared = fields.filter(({ name }) => name !== "id").map(({ name, type, target, schema }) =>
    ({ path: quoted(name), type: target ? "id" : type.replace("integer", "number"), depth: 1, schema }));
  const top = resolved(root, root);
  const whole = { ...top, required: ["id", ...fields.map(({ name }) => name)] };
  const found = sample.flatMap((record) => leaves(record, [], whole, root)).sort((one, other) => one.depth - other.depth);
  const all = [{ path: "id", type: "id", depth: 1, schema: {} }, ...declared, ...found];
  return [...new Map(all.map((leaf) => [`${leaf.type} ${leaf.path}`, leaf])).values()];
}

/**
 * Returns a query for the records that have each word in some field, and the fields that did not fit into it.
 * @param {string[][]} words Each word, followed by the texts that may stand for it.
 * @param {Table} table
 * @param {Row[]} sample Records that show which fields there are besides those of the schema.
 */
export function wordQuery(words, table, sample) {
  /** @type {Row} */
  const params = {};
  /** @type {(name: string, value: unknown) => string} */
  const param = (name, value) => {
    params[name] = value;
    return `$${name}`;
  };
  /** @type {(leaf: Leaf, text: string, key: string) => string[]} */
  const compare = ({ path, type, schema }, text, key) => {
    if (type === "number") {
      const isAllowed = NUMBER.test(text) && (schema.enum ?? [schema.const ?? Number(text)]).includes(Number(text));
      return isAllowed ? [`${path} == ${param(`n${key}`, parseAs("number", "The word", text))}`] : [];
    }
    // A short word would be part of many random ids by chance. With `lower`, an integer id is compared as text too.
    if (type === "id" && text.length < 8) return [`lower(${path}) == ${param(`w${key}`, text)}`];
    if (type === "id") return [`${path} startswith ${param(`w${key}`, text)}`];
    return type === "string" ? [`lower(${path}) contains ${param(`w${key}`, text)}`] : [];
  };
  /** @param {string[][]} tests */
  const join = (tests) => tests.map((any) => `(${any.join(" or ")})`).join(" and ");
  /** @type {string[][]} */
  let tests = words.map(() => []);
  const skipped = [];
  for (const leaf of searchedFields(table, sample)) {
    const more = words.map((texts, at) => [...tests[at], ...texts.flatMap((text, which) => compare(leaf, text, `${at}${which}`))]);
    if (more.flat().length <= COMPARISONS_MAX && new Blob([join(more)]).size <= BYTES_MAX) tests = more;
    else skipped.push(leaf.path);
  }
  // `db` refuses a parameter that only a skipped field would have used.
  const used = Object.entries(params).filter(([name]) => tests.flat().some((test) => test.endsWith(`$${name}`)));
  return { query: join(tests), params: Object.fromEntries(used), skipped };
}
