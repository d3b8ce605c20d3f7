// Prepares OpenAPI documents for `generate.js`. It adds two keywords to their schemas: `typescript` is the type to
// write for a schema, and `generic` marks a named schema or a reference that takes the type parameter `T`.

import { BYTES_FIELDS } from "./requests.js";

/**
 * @typedef {object} Schema
 * @property {string} [$ref]
 * @property {string | string[]} [type]
 * @property {string} [format]
 * @property {Record<string, Schema>} [properties]
 * @property {Schema} [items]
 * @property {string} [typescript]
 * @property {boolean} [generic]
 * @typedef {Record<string, Schema>} Schemas
 * @typedef {{ requestBody: { content: Record<string, { schema: Schema }> } }} Operation
 * @typedef {{ tags: { name: string }[], paths: Record<string, { post: Operation }>, components: { schemas: Schemas } }} Description
 */

/**
 * The fields that hold the application's own objects: the schemas, the field, and its type. The first match counts.
 * @type {[RegExp, string, string][]}
 */
const OWN_OBJECTS = [
  [/^db\.Create.*Request$/, "record", 'T | Omit<T, "id">'],
  [/^db\.(.*Request|Write)$/, "record", "Partial<T>"],
  // An export has the records of several tables.
  [/^db\.(?!ExportedRecord)/, "record", "T"],
  [/^db\./, "records", "T"],
  [/^db\.RecordChange$/, "old", "Partial<T>"],
  [/^db\.RecordChange$/, "new", "Partial<T>"],
  [/^(event|mq)\./, "message", "T"],
];

const BYTES_TYPE = "string | Blob | ArrayBufferLike | ArrayBufferView";

/** @param {Schema} reference */
const nameOf = (reference) => reference.$ref?.split("/").pop() ?? "";

/**
 * Merges the documents into the first one, and marks its schemas.
 * @param {Description[]} documents
 */
export function refine([document, ...more]) {
  const { schemas } = document.components;
  for (const { tags, paths, components } of more) {
    document.tags.push(...tags);
    Object.assign(document.paths, paths);
    Object.assign(schemas, components.schemas);
  }
  // The description leaves this field out, because only a call with `any_status` gets it.
  Object.assign(schemas["function.CallResponse"]?.properties ?? {}, { status: { type: "integer", format: "int32" } });
  // Likewise, a count has this field only if there are warnings.
  Object.assign(schemas["db.CountResponse"]?.properties ?? {}, { warnings: { type: "array", items: { type: "string" } } });
  // The description has free-form JSON here.
  Object.assign(schemas["db.SearchRequest"]?.properties?.near ?? {}, { typescript: "string | number[]" });
  Object.assign(schemas["db.StoreFileResponse"]?.properties?.file ?? {}, { typescript: 'import("./tables.js").StoredFile' });
  for (const [address, { post }] of Object.entries(document.paths)) {
    for (const path of BYTES_FIELDS[address.split("/").slice(2).join(".").toLowerCase()] ?? []) {
      const field = fieldAt(post.requestBody.content["application/json"].schema, path, schemas);
      // `bytesFields` covers a request's own fields of bytes.
      if (field && (field.format !== "byte" || path.includes("."))) field.typescript = BYTES_TYPE;
    }
  }
  for (const [name, schema] of Object.entries(schemas)) {
    for (const [pattern, field, typescript] of OWN_OBJECTS) {
      const property = pattern.test(name) ? schema.properties?.[field] : undefined;
      const object = property?.items ?? property;
      const types = [object?.type].flat();
      if (!object || object.typescript || object.properties || !types.includes("object")) continue;
      object.typescript = types.includes("null") ? `${typescript} | null` : typescript;
      schema.generic = true;
    }
  }
  // A schema that refers to a generic one is generic too.
  for (let changed = true; changed; ) {
    const users = Object.values(schemas).filter((schema) => markReferences(schema, schemas) && !schema.generic);
    for (const schema of users) schema.generic = true;
    changed = users.length > 0;
  }
  markReferences(document.paths, schemas);
  return document;
}

/**
 * Returns the schema at a path such as `attachments.*.content`.
 * @param {Schema} schema @param {string} path @param {Schemas} schemas
 */
function fieldAt(schema, path, schemas) {
  /** @type {Schema | undefined} */
  let part = schema;
  for (const key of path.split(".")) {
    if (part?.$ref) part = schemas[nameOf(part)];
    part = key === "*" ? part?.items : part?.properties?.[key];
  }
  return part;
}

/**
 * Marks the references to generic schemas within `value`, and returns whether there are any.
 * @param {unknown} value
 * @param {Schemas} schemas
 * @returns {boolean}
 */
function markReferences(value, schemas) {
  if (typeof value !== "object" || value === null) return false;
  const schema = /** @type {Schema} */ (value);
  if (typeof schema.$ref === "string") return (schema.generic = schemas[nameOf(schema)]?.generic ?? false);
  return Object.values(value).filter((part) => markReferences(part, schemas)).length > 0;
}

/**
 * Returns the names of a request's fields of bytes.
 * @param {Schema} request
 * @param {Schemas} schemas
 */
export function bytesFields(request, schemas) {
  const fields = Object.entries(schemas[nameOf(request)].properties ?? {});
  return fields.filter(([, field]) => field.format === "byte").map(([name]) => name);
}

/**
 * If an endpoint pages with a cursor, returns the schema of its reply's first list, or `{}` if it has no list.
 * @param {Schema} request
 * @param {Schema} reply
 * @param {Schemas} schemas
 * @returns {Schema | undefined}
 */
export function pagedItem(request, reply, schemas) {
  const [given, returned] = [request, reply].map((reference) => schemas[nameOf(reference)]?.properties);
  if (!given?.cursor || !returned?.cursor) return undefined;
  return Object.values(returned).find((field) => field.type === "array") ?? {};
}
