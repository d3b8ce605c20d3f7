// What a database's schema says about a table and its fields, and how a change to it is saved.

import { call } from "../lib/api.js";
import { saveUnlessChanged } from "../lib/forms.js";
import { callExact, own } from "./exact.js";

/** @import { Row } from "./grid.js" */

/**
 * @typedef {object} Table
 * @property {string} name Such as `shop/orders`.
 * @property {string} database It is empty for a standalone table.
 * @property {string} short The name within the database.
 * @property {Row} [definition] Its part of the schema. A standalone table has none, nor has one that the schema leaves out.
 * @property {Row} [described] The reply of `db.DescribeDatabase`.
 */
/**
 * @typedef {object} Field
 * @property {string} name
 * @property {Row} schema Its JSON Schema.
 * @property {string} type The one type other than null that the schema allows, or empty.
 * @property {boolean} isRequired
 * @property {boolean} [isFile] Whether it is a file field.
 * @property {string} [target] The table to which it refers.
 * @property {string} [setter] Its entry in `fields`.
 */

/** @param {string} name */
export const normalized = (name) => name.toLowerCase().replaceAll("-", "_");

/**
 * @param {string} name
 * @param {AbortSignal} [signal]
 * @returns {Promise<Table>}
 */
export async function describe(name, signal) {
  if (!name.includes("/")) return { name, database: "", short: name };
  const [database, short] = normalized(name).split("/");
  const described = await callExact("db/DescribeDatabase", { database }, signal);
  return { name, database, short, described, definition: own(described.tables, short) };
}

/**
 * Reads an entry of `references`, which is a text such as `teams cascade`, or an object.
 * @param {string | Row} reference
 * @returns {{ table: string, onDelete: string }}
 */
export function parseReference(reference) {
  const [table, onDelete] = typeof reference === "string" ? reference.trim().split(/\s+/) : [reference.table, reference.on_delete];
  return { table: normalized(table), onDelete: onDelete ?? "restrict" };
}

/**
 * Returns the fields that a table's definition names, in the order of its JSON Schema.
 * @param {Table} table
 * @returns {Field[]}
 */
export function fieldsOf({ database, definition = {} }) {
  const { references = {}, fields = {}, files = {} } = definition;
  const { properties = {}, required = [] } = resolved(definition.schema, definition.schema);
  const names = new Set([...Object.keys(properties), ...required, ...Object.keys(references), ...Object.keys(fields), ...Object.keys(files)]);
  return [...names].map((name) => {
    const [schema, reference] = [resolved(own(properties, name), definition.schema), own(references, name)];
    const types = [schema.type ?? []].flat().filter((type) => type !== "null");
    const type = reference ? "string" : types.length === 1 ? types[0] : "";
    const target = reference && `${database}/${parseReference(reference).table}`;
    return { name, schema, type, isRequired: required.includes(name), isFile: Object.hasOwn(files, name), target, setter: own(fields, name)?.trim() };
  });
}

/**
 * Follows `$ref`. The node accepts only local pointers without cycles.
 * @param {any} schema
 * @param {Row} root
 * @returns {Row}
 */
export function resolved(schema, root) {
  if (typeof schema !== "object" || !schema) return {};
  const { $ref, ...rest } = schema;
  if (typeof $ref !== "string") return schema;
  const steps = decodeURIComponent($ref).split("/").slice(1).map((step) => step.replaceAll("~1", "/").replaceAll("~0", "~"));
  return { ...resolved(steps.reduce((part, step) => part?.[step], root), root), ...rest };
}

/**
 * Returns the fields of other tables that refer to this one.
 * @param {Table} table
 */
export function referrers({ database, short, described }) {
  return Object.entries(described?.tables ?? {}).flatMap(([name, { references = {} }]) =>
    Object.keys(references).filter((field) => parseReference(references[field]).table === short)
      .map((field) => ({ table: `${database}/${name}`, label: `${name}.${field}`, field, onDelete: parseReference(references[field]).onDelete })));
}

/**
 * Replaces the table's definition or the database's lookups, unless somebody else has changed that part, and returns the warnings.
 * @param {Table} shown
 * @param {{ definition?: Row, lookups?: Row }} change
 * @returns {Promise<string[]>}
 */
export async function saveSchema(shown, { definition, lookups }) {
  const { database, short } = shown;
  const schemaOf = (/** @type {Table} */ { described }) => ({ lookups: described?.lookups, tables: described?.tables });
  const reply = await saveUnlessChanged(schemaOf(shown), {
    write: (old) => call("db/SetSchema", { database, lookups: lookups ?? old.lookups, tables: { ...old.tables, ...(definition && { [short]: definition }) }, if_schema: old }),
    read: () => describe(shown.name).then(schemaOf),
    changedParts: (old) => (definition ? own(old.tables, short) : old.lookups),
    wanted: definition ?? lookups,
  });
  return reply?.warnings ?? [];
}
