// `Headers`. As on other servers, no name is forbidden, and a value may have any Unicode text.

import { expose, iterable, pairsOf, usv } from "./webidl.js";

export const TOKEN = /^[\w!#$%&'*+.^`|~-]+$/;

/** @param {unknown} name */
function headerName(name) {
  const text = `${name}`;
  if (!TOKEN.test(text)) throw new TypeError(`"${text}" is not a valid header name`);
  return text.toLowerCase();
}

/** @type {(text: string) => string} */
const trimmed = (text) => (text.trim() === text ? text : text.replace(/^[ \t\r\n]+|(?<![ \t\r\n])[ \t\r\n]+$/g, ""));

/** @param {string} name @param {unknown} value */
function headerValue(name, value) {
  const text = trimmed(usv(value));
  if (text.includes("\n") || text.includes("\r") || text.includes("\0")) {
    throw new TypeError(`the header ${name} has a line break or NUL`);
  }
  return text;
}

/** @param {string} name */
const separator = (name) => (name === "cookie" ? "; " : ", ");

/**
 * Returns the headers sorted by name, with the values of each name but `set-cookie` joined.
 * @type {(headers: Headers) => [string, string][]}
 */
export let pairsOfHeaders;
/** @type {(headers: Headers) => void} */
export let freeze;
/** @type {(headers: Headers, init: unknown) => void} */
export let fillHeaders;
/**
 * Returns headers that get their pairs from `read` when they are first used. The host has checked those pairs.
 * @type {(read: () => [string, string][]) => Headers}
 */
export let receivedHeaders;
/** @type {(headers: Headers) => Headers} */
export let copyHeaders;
/**
 * Sets a valid content type, unless the headers have one.
 * @type {(headers: Headers, type: string) => void}
 */
export let setDefaultType;

export class Headers {
  /** It is made on first use, from `#read` or `#sorted`. @type {Map<string, string[]> | undefined} */
  #map;
  /** @type {(() => [string, string][]) | undefined} */
  #read;
  /** @type {[string, string][] | undefined} */
  #sorted;
  #isFrozen = false;

  static {
    pairsOfHeaders = (headers) => (headers.#sorted ??= headers.#sort());
    fillHeaders = (headers, init) => pairsOf(init).forEach((pair) => headers.#append(pair[0], pair[1]));
    freeze = (headers) => void (headers.#isFrozen = true);
    receivedHeaders = (read) => {
      const headers = new Headers();
      headers.#read = read;
      return headers;
    };
    copyHeaders = (headers) => {
      const copy = new Headers();
      if (!headers.#isBlank) copy.#sorted = pairsOfHeaders(headers);
      return copy;
    };
    setDefaultType = (headers, type) => {
      if (headers.#isBlank) headers.#sorted = [["content-type", type]];
      else if (headers.#sorted?.[0]?.[0] !== "content-type" && !headers.#values.has("content-type")) {
        headers.#edit().set("content-type", [type]);
      }
    };
    iterable(this, pairsOfHeaders);
  }

  /** @param {unknown} init */
  constructor(init = undefined) {
    if (init) fillHeaders(this, init);
  }

  get #isBlank() {
    return !this.#map && !this.#read && !this.#sorted;
  }

  get #values() {
    if (this.#map) return this.#map;
    /** @type {Map<string, string[]>} */
    const map = new Map();
    (this.#read?.() ?? this.#sorted)?.forEach((pair) => {
      const name = pair[0].toLowerCase();
      const value = trimmed(pair[1]);
      if (!map.get(name)?.push(value)) map.set(name, [value]);
    });
    return (this.#map = map);
  }

  #sort() {
    /** @type {[string, string][]} */
    const pairs = [];
    this.#values.forEach((values, name) => {
      if (name === "set-cookie") values.forEach((value) => pairs.push([name, value]));
      else pairs.push([name, values.join(separator(name))]);
    });
    return pairs.sort((a, b) => (a[0] < b[0] ? -1 : a[0] > b[0] ? 1 : 0));
  }

  /** Returns the values for a change. */
  #edit() {
    if (this.#isFrozen) throw new TypeError("these headers are immutable");
    const values = this.#values;
    this.#sorted = undefined;
    return values;
  }

  /** @param {unknown} name @param {unknown} value */
  #append(name, value) {
    const key = headerName(name);
    const text = headerValue(key, value);
    if (!this.#edit().get(key)?.push(text)) this.#values.set(key, [text]);
  }

  /** @param {unknown} name @param {unknown} value */
  append(name, value) {
    this.#append(name, value);
  }

  /** @param {unknown} name @param {unknown} value */
  set(name, value) {
    const key = headerName(name);
    this.#edit().set(key, [headerValue(key, value)]);
  }

  /** @param {unknown} name */
  delete(name) {
    this.#edit().delete(headerName(name));
  }

  /** @param {unknown} name */
  get(name) {
    const key = headerName(name);
    return this.#values.get(key)?.join(separator(key)) ?? null;
  }

  /** @param {unknown} name */
  has(name) {
    return this.#values.has(headerName(name));
  }

  getSetCookie() {
    return [...(this.#values.get("set-cookie") ?? [])];
  }
}

expose(Headers);
