// `Headers`. As on other servers, no name is forbidden, and a value may have any Unicode text.

import { expose, iterable, pairsOf, usv } from "./webidl.js";

export const TOKEN = /^[\w!#$%&'*+.^`|~-]+$/;

/** @param {unknown} name */
function headerName(name) {
  const text = `${name}`;
  if (!TOKEN.test(text)) throw new TypeError(`"${text}" is not a valid header name`);
  return text.toLowerCase();
}

/** @param {string} name @param {unknown} value */
function headerValue(name, value) {
  let text = usv(value);
  if (text.trim() !== text) text = text.replace(/^[ \t\r\n]+|(?<![ \t\r\n])[ \t\r\n]+$/g, "");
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

export class Headers {
  /** @type {Map<string, string[]>} */
  #values = new Map();
  /** @type {[string, string][] | undefined} */
  #sorted;
  #isFrozen = false;

  static {
    pairsOfHeaders = (headers) => (headers.#sorted ??= headers.#sort());
    freeze = (headers) => void (headers.#isFrozen = true);
    iterable(this, pairsOfHeaders);
  }

  /** @param {unknown} init */
  constructor(init = undefined) {
    if (init) for (const [name, value] of pairsOf(init)) this.#append(name, value);
  }

  #sort() {
    /** @type {[string, string][]} */
    const pairs = [];
    for (const name of [...this.#values.keys()].sort()) {
      const values = this.#values.get(name) ?? [];
      for (const value of name === "set-cookie" ? values : [values.join(separator(name))]) pairs.push([name, value]);
    }
    return pairs;
  }

  /** Returns the values for a change. */
  #edit() {
    if (this.#isFrozen) throw new TypeError("these headers are immutable");
    this.#sorted = undefined;
    return this.#values;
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
