// `fetch` with `Headers`, `Request` and `Response`. Bodies are held whole, and there are no streams.

import { bufferOf, decode, encode, wellFormed } from "./encoding.js";
import { request } from "./host.js";
import { URL, URLSearchParams, pairsOf } from "./url.js";

/** @param {unknown} name */
function headerName(name) {
  if (!/^[\w!#$%&'*+.^`|~-]+$/.test(String(name))) throw new TypeError(`"${name}" is not a valid header name`);
  return String(name).toLowerCase();
}

export class Headers {
  /** @type {Map<string, string[]>} */
  #values = new Map();

  /** @param {unknown} [init] */
  constructor(init) {
    if (init) for (const [name, value] of pairsOf(init)) this.append(name, value);
  }

  /** @param {unknown} name @param {unknown} value */
  append(name, value) {
    const [key, text] = [headerName(name), wellFormed(value).trim()];
    if (/[\r\n]/.test(text) || text.includes("\0")) throw new TypeError(`the header ${key} has a line break or NUL`);
    this.#values.set(key, [...(this.#values.get(key) ?? []), text]);
  }

  /** @param {unknown} name @param {unknown} value */
  set(name, value) {
    this.delete(name);
    this.append(name, value);
  }

  /** @param {unknown} name */
  delete(name) {
    this.#values.delete(headerName(name));
  }

  /** @param {unknown} name */
  get(name) {
    return this.#values.get(headerName(name))?.join(", ") ?? null;
  }

  /** @param {unknown} name */
  has(name) {
    return this.#values.has(headerName(name));
  }

  getSetCookie() {
    return [...(this.#values.get("set-cookie") ?? [])];
  }

  /** @param {(value: string, name: string, headers: Headers) => void} callback */
  forEach(callback) {
    for (const [name, value] of this) callback(value, name, this);
  }

  entries() {
    /** @type {[string, string][]} */
    const pairs = [];
    for (const [name, values] of [...this.#values].sort(([a], [b]) => (a < b ? -1 : 1))) {
      for (const value of name === "set-cookie" ? values : [values.join(", ")]) pairs.push([name, value]);
    }
    return pairs.values();
  }

  keys() {
    return [...this].map(([name]) => name).values();
  }

  values() {
    return [...this].map(([, value]) => value).values();
  }

  [Symbol.iterator]() {
    return this.entries();
  }
}

/**
 * Returns the content of a request or response as the host takes it.
 * @type {(message: Body) => string | ArrayBuffer}
 */
export let contentOf;

class Body {
  /** @type {string | ArrayBuffer | null} */
  #content = null;
  bodyUsed = false;

  static {
    contentOf = (message) => message.#content ?? "";
  }

  /** @param {unknown} content @param {unknown} headers */
  constructor(content, headers) {
    this.headers = new Headers(headers);
    if (content === undefined || content === null) return;
    if (content instanceof ArrayBuffer || ArrayBuffer.isView(content)) {
      this.#content = bufferOf(content);
      return;
    }
    this.#content = wellFormed(content);
    const type = content instanceof URLSearchParams ? "application/x-www-form-urlencoded" : "text/plain";
    if (!this.headers.has("content-type")) this.headers.set("content-type", `${type};charset=UTF-8`);
  }

  /** The bytes instead of a stream, so that `new Response(other.body, other)` works. */
  get body() {
    return this.#content === null ? null : new Uint8Array(this.#buffer());
  }

  #buffer() {
    const content = contentOf(this);
    return typeof content === "string" ? encode(content) : content.slice(0);
  }

  async arrayBuffer() {
    this.bodyUsed = true;
    return this.#buffer();
  }

  async bytes() {
    return new Uint8Array(await this.arrayBuffer());
  }

  async text() {
    this.bodyUsed = true;
    const content = contentOf(this);
    return typeof content === "string" ? content : decode(content);
  }

  async json() {
    return JSON.parse(await this.text());
  }
}

/** @typedef {import("./events.js").AbortSignal} Signal */
/** @typedef {{ method?: string, headers?: unknown, body?: unknown, signal?: Signal }} Init */

export class Request extends Body {
  /** @param {unknown} input @param {Init} init */
  constructor(input, init = {}) {
    /** @type {Init & { url?: string }} */
    const base = input instanceof Request ? input : {};
    super(init.body ?? base.body, init.headers ?? base.headers);
    /** @type {string} */
    this.url = base.url ?? String(new URL(input));
    /** @type {string} */
    this.method = String(init.method ?? base.method ?? "GET").toUpperCase();
    /** @type {Init["signal"]} */
    this.signal = init.signal ?? base.signal;
  }

  clone() {
    return new Request(this);
  }
}

export class Response extends Body {
  url = "";

  /** @param {unknown} [body] @param {{ status?: number, statusText?: string, headers?: unknown }} init */
  constructor(body, init = {}) {
    super(body, init.headers);
    this.status = Math.trunc(init.status ?? 200);
    this.statusText = init.statusText ?? "";
    if (!(this.status >= 200 && this.status <= 599)) throw new RangeError("a status must be from 200 to 599");
  }

  /** @param {unknown} value @param {{ status?: number, headers?: unknown }} init */
  static json(value, init = {}) {
    const headers = new Headers(init.headers);
    if (!headers.has("content-type")) headers.set("content-type", "application/json");
    return new Response(JSON.stringify(value), { ...init, headers });
  }

  /** @param {unknown} url */
  static redirect(url, status = 302) {
    return new Response(null, { status, headers: { location: String(url) } });
  }

  get ok() {
    return this.status < 300;
  }

  clone() {
    return Object.assign(new Response(this.body, this), { url: this.url });
  }
}

/** @param {unknown} input @param {Init} [init] */
export async function fetch(input, init) {
  const sent = new Request(input, init);
  const { method, url, headers, signal } = sent;
  signal?.throwIfAborted();
  /** @type {import("./host.js").Reply} */
  const reply = await new Promise((resolve, reject) => {
    signal?.addEventListener("abort", () => reject(signal.reason));
    request("fetch", [method, url.split("#")[0], [...headers]], contentOf(sent)).then(resolve);
  });
  if (reply.error) throw new TypeError(`fetch failed: ${reply.error.detail}`, { cause: reply.error });
  return Object.assign(new Response(reply.body, reply), { url });
}
