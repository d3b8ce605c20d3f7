// Finds the files that a write puts into records. Deployed code and tests use this file too.
//
// Each file is stored before the write is sent, and the write then has only its id. The request id of an upload is
// derived from that of the write, so a retry gets the same ids and repeats the same write.

import { kindOf } from "./json.js";

/**
 * @import { Binary, JsonPath } from "./json.js"
 * @typedef {object} Upload
 * @property {Blob} blob
 * @property {{ table: string, field: string, name: string }} target What `db.StoreFile` and `db.BeginUpload` need to know.
 * @property {{ id: string }} value What the write has in the file's place. The id is empty until the file is stored.
 */

/** The JSON of a call in deployed code has at most 12 MiB, and bytes take a third more there. */
const WHOLE_BYTES_MAX = 8 << 20;

/**
 * Returns whether a part of one write is a file that may belong to a file field: the value of a field, or an item of its list.
 * @param {Binary} binary @param {JsonPath} path
 * @returns {binary is Blob}
 */
export function isFileOfField(binary, [part, field, index = 0, ...deeper]) {
  const isOfField = (part === "record" || part === "add") && typeof field === "string" && typeof index === "number" && !deeper.length;
  return isOfField && ["Blob", "File"].includes(kindOf(binary));
}

/**
 * If a part of a request is a file for a database's record, adds it to `uploads` and returns what stands for it. Only
 * the node knows which fields hold files, and it refuses an upload for any other.
 * @param {Upload[]} uploads @param {string} endpoint Such as `db.create`.
 * @param {any} request @param {Binary} blob @param {JsonPath} path
 */
export function noteUpload(uploads, endpoint, request, blob, path) {
  const hasWrites = (endpoint === "db.batch" || endpoint === "db.transact") && path[0] === "writes";
  if (!hasWrites && endpoint !== "db.create" && endpoint !== "db.update") return undefined;
  const inWrite = hasWrites ? path.slice(2) : path;
  const named = String((hasWrites && request.writes[path[1]]?.table) || request.table);
  const table = request.database && !named.includes("/") ? `${request.database}/${named}` : named;
  if (!table.includes("/") || !isFileOfField(blob, inWrite)) return undefined;
  const field = String(inWrite[1]);
  const known = uploads.find(({ blob: other, target }) => other === blob && target.table === table && target.field === field);
  if (known) return known.value;
  const value = { id: "" };
  uploads.push({ blob, target: { table, field, name: fileName(blob, field) }, value });
  return value;
}

/**
 * Names a `Blob` after its field. The node takes the type of a text file from its extension.
 * @param {Blob & { name?: string }} blob @param {string} field
 */
export function fileName({ name, type }, field) {
  const [, subtype] = /^\w+\/(\w+)(;|$)/.exec(type) ?? [];
  return name || (subtype ? `${field}.${subtype === "plain" ? "txt" : subtype}` : field);
}

/**
 * Stores those files that have no id yet, one after another.
 * @param {Upload[]} uploads
 * @param {string | undefined} key The key of the write, if it has one.
 * @param {(upload: Upload, key: string | undefined) => Promise<{ file: { id: string } }>} store
 */
export async function storeUploads(uploads, key, store) {
  for (const [number, upload] of uploads.entries()) {
    upload.value.id ||= (await store(upload, key && `${key}:file:${number}`)).file.id;
  }
}

/**
 * Works like `storeUploads` for code that cannot reach the node's links, and so sends each file in one `db.StoreFile`.
 * @param {Upload[]} uploads @param {string | undefined} key
 * @param {(request: object, key: string | undefined) => Promise<{ file: { id: string } }>} storeFile
 */
export function storeWhole(uploads, key, storeFile) {
  for (const { blob, target } of uploads) {
    if (blob.size <= WHOLE_BYTES_MAX) continue;
    throw new RangeError(`${target.field}: ${target.name} has ${blob.size} bytes, but deployed code and tests can store at most 8 MiB`);
  }
  return storeUploads(uploads, key, ({ blob, target }, key) => storeFile({ ...target, content: blob }, key));
}
