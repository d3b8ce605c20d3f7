// Prepares the request of a call for JSON, in the client and in deployed code.

import { noteUpload } from "./files.js";
import { keepUndefined } from "./ids.js";
import { isPlainJson, toPlainJson } from "./json.js";

/** @import { Binary, JsonPath } from "./json.js" */

/** The built-in services. A test looks for every service here. */
export const SERVICES = `account actor address ai analytics answer app avatar bitcoin cache carbon chat comments contact cron crypto
  currency db dns email emoji ethereum evchargers event file forex function geocoding gifs github google
  helloworld holidays id image ip joke lists location memegen minecraft movie mq news nft notes otp package password
  ping place postcode prayer price qr quran routing rss search secret sentiment sms space spam stock stream
  sunnah thumbnail time translate tunnel twitter url user vehicle wallet weather wordle workflow youtube`.split(/\s+/);

/**
 * The fields of the built-in services that take bytes, as base64. `*` stands for each item of a list. A test looks for every
 * field of bytes here.
 * @type {Record<string, string[] | undefined>}
 */
export const BYTES_FIELDS = {
  "ai.chat": ["images.*"],
  "ai.stream": ["images.*"],
  "app.upload": ["content"],
  "db.readworkbook": ["content"],
  "db.storefile": ["content"],
  "email.send": ["attachments.*.content"],
  "file.upload": ["content"],
  "function.deploy": ["source"],
  "function.upload": ["content"],
  "image.convert": ["file", "base64"],
  "image.detect": ["file", "base64"],
  "image.resize": ["file", "base64"],
  "image.upload": ["file", "base64"],
  "memegen.generate": ["image"],
  "nft.create": ["image", "data"],
  "qr.generate": ["logo"],
  "space.create": ["object"],
  "space.update": ["object"],
};

/**
 * Returns a request as ordinary JSON, or throws a `TypeError` that names the field for which JSON has no form.
 * @param {string} service @param {string} endpoint @param {any} request
 * @param {(binary: Binary) => unknown} toBase64
 * @param {import("./files.js").Upload[]} [uploads] Receives the files for records, which must be stored before the request is sent.
 */
export function plainRequest(service, endpoint, request, toBase64, uploads) {
  if (isReady(request)) return request;
  const inner = String(service).split(".").pop()?.toLowerCase() ?? "";
  const name = `${inner}.${endpoint}`.toLowerCase();
  /** @type {(binary: Binary, path: JsonPath) => unknown} */
  const bytes = (binary, path) => {
    const field = path.map((key) => (typeof key === "number" ? "*" : key)).join(".");
    const isFile = name === "file.save" && field === "file.content" && request.file.encoding === "base64";
    // Only the node knows the fields of other services, and it checks them.
    const takesBytes = SERVICES.includes(inner) ? isFile || BYTES_FIELDS[name]?.includes(field) : field !== "";
    return takesBytes ? toBase64(binary) : uploads && noteUpload(uploads, name, request, binary, path);
  };
  return toPlainJson(withoutExpansions(name, keepUndefined(service, endpoint, request)), "the request", { bytes });
}

/**
 * Returns whether a request can be sent as it is, whatever its endpoint.
 * @param {any} request
 */
function isReady(request) {
  if (!request || request.writes || request.record?._expand) return false;
  return isPlainJson(request) && !Object.values(request).includes(undefined);
}

/**
 * Leaves out the `_expand` that a read has added to a record, so that the record can be saved. Outside a database it is an
 * ordinary field.
 * @param {string} name @param {any} request
 */
function withoutExpansions(name, request) {
  if (!name.startsWith("db.") || !(request?.database || /\//.test(request?.table))) return request;
  /** @param {any} write */
  const strip = (write) => (write?.record?._expand ? { ...write, record: { ...write.record, _expand: undefined } } : write);
  return Array.isArray(request.writes) ? { ...request, writes: request.writes.map(strip) } : strip(request);
}
