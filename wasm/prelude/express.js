// The `req` and `res` arguments of a handler in the style of Express.

import { toPlainJson } from "../../client/typescript/json.js";
import { Blob } from "./blob.js";
import { decode, define } from "./encoding.js";
import { newResponse } from "./fetch.js";
import { Headers, copyHeaders, setDefaultType } from "./headers.js";
import { WITH_BUFFERS } from "./json.js";
import { parseQuery } from "./url.js";

/** @typedef {{ method: string, url: string }} Head */

/**
 * Returns the fields of a query or form. A repeated field is an array.
 * @param {string} text
 */
function fields(text) {
  /** @type {Record<string, string | string[]>} */
  const all = {};
  if (!text) return all;
  for (const [name, value] of parseQuery(text.replace(/^\?/, ""))) {
    define(all, name, Object.hasOwn(all, name) ? [all[name], value].flat() : value);
  }
  return all;
}

/** @param {string} type @param {ArrayBuffer} bytes */
function parseBody(type, bytes) {
  if (type.endsWith("ndjson")) return decode(bytes);
  if (type.endsWith("json")) return JSON.parse(decode(bytes));
  if (type === "application/x-www-form-urlencoded") {
    // `curl -d` declares a form whatever it sends.
    const text = decode(bytes);
    return text.trimStart().startsWith("{") ? JSON.parse(text) : fields(text);
  }
  // As in the API, an object needs no content type.
  if (!type && new Uint8Array(bytes)[0] === "{".charCodeAt(0)) return JSON.parse(decode(bytes));
  return type.startsWith("text/") ? decode(bytes) : new Uint8Array(bytes);
}

/**
 * Returns `req`. It throws a `SyntaxError` if the body is broken JSON.
 * @param {Head} head @param {[string, string][]} pairs @param {ArrayBuffer} bytes
 */
export function makeRequest(head, pairs, bytes) {
  /** @type {Record<string, string>} */
  const headers = {};
  pairs.forEach(({ 0: name, 1: value }) => {
    if (name in headers) define(headers, name, Object.hasOwn(headers, name) ? `${headers[name]}, ${value}` : value);
    else headers[name] = value;
  });
  const url = head.url.slice(head.url.indexOf("/", "https://".length));
  const path = url.split("?", 1)[0];
  /** @param {string} name */
  const get = (name) => headers[name.toLowerCase()];
  const body = bytes.byteLength ? parseBody((headers["content-type"] ?? "").split(";")[0].trim().toLowerCase(), bytes) : {};
  const rawBody = new Uint8Array(bytes);
  return { method: head.method, url, path, query: fields(url.slice(path.length + 1)), headers, get, header: get, body, rawBody };
}

/** @type {Record<string, string>} */
const TYPES = { json: "application/json", html: "text/html", text: "text/plain" };

/** The class of `res`. */
export class ServerResponse {
  statusCode = 200;
  headersSent = false;
  #headers = new Headers();
  #respond;

  /** @param {(response: import("./fetch.js").Sent) => void} respond */
  constructor(respond) {
    this.#respond = respond;
  }

  /** @param {number} code */
  status(code) {
    this.statusCode = code;
    return this;
  }

  /** @param {string | object} name @param {unknown} [value] */
  set(name, value) {
    if (typeof name === "string" && typeof value === "string") {
      this.#headers.set(name, value);
      return this;
    }
    for (const [key, values] of typeof name === "string" ? [[name, value]] : Object.entries(name)) {
      this.#headers.delete(key);
      for (const one of [values].flat()) this.#headers.append(key, one);
    }
    return this;
  }

  /** @param {string} name @param {unknown} value */
  setHeader(name, value) {
    return this.set(name, value);
  }

  /** @param {string} name */
  get(name) {
    return this.#headers.get(name) ?? undefined;
  }

  /** @param {string} type */
  type(type) {
    return this.set("content-type", TYPES[type] ?? type);
  }

  /** @param {number} code @param {object} headers */
  writeHead(code, headers = {}) {
    return this.status(code).set(headers);
  }

  /** @param {unknown} [body] */
  end(body) {
    if (this.headersSent) throw new Error("the response has already been sent");
    this.#respond(newResponse(body, { status: this.statusCode }, copyHeaders(this.#headers)));
    this.headersSent = true;
    return this;
  }

  /** @param {unknown} value */
  json(value) {
    setDefaultType(this.#headers, TYPES.json);
    return this.end(JSON.stringify(toPlainJson(value, "the response", WITH_BUFFERS)));
  }

  /** @param {unknown} [body] */
  send(body) {
    const isBytes = body instanceof ArrayBuffer || ArrayBuffer.isView(body) || body instanceof ReadableStream || body instanceof Blob;
    return isBytes || body === undefined || typeof body === "string" ? this.end(body) : this.json(body);
  }

  /** @param {number} code */
  sendStatus(code) {
    return this.status(code).end();
  }

  /** @param {[string] | [number, string]} args */
  redirect(...args) {
    return this.writeHead(args.length === 2 ? args[0] : 302, { location: args.at(-1) }).end();
  }
}
