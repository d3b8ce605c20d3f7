// `URL` and `URLSearchParams`. The host parses URLs.

import { decode, wellFormed } from "./encoding.js";
import { host } from "./host.js";

/** @param {string} text */
const unescapeForm = (text) =>
  text.replaceAll("+", " ").replace(/(%[0-9a-f]{2})+/gi, (run) => {
    return decode(Uint8Array.from(run.slice(1).split("%"), (hex) => parseInt(hex, 16)).buffer);
  });

/** @param {string} text */
const escapeForm = (text) =>
  encodeURIComponent(text)
    .replace(/[!'()~]/g, (letter) => `%${letter.charCodeAt(0).toString(16).toUpperCase()}`)
    .replaceAll("%20", "+");

/** @type {(query: string) => [string, string][]} */
const parseQuery = (query) =>
  query.replace(/^\?/, "").split("&").filter(Boolean).map((pair) => {
    const [name, ...value] = pair.split("=");
    return [unescapeForm(name), unescapeForm(value.join("="))];
  });

/**
 * Returns the pairs of an iterable, or the entries of an object.
 * @type {(init: any) => any[][]}
 */
export const pairsOf = (init) =>
  Symbol.iterator in init ? Array.from(init, (pair) => [...pair]) : Object.entries(init);

/** @type {(params: URLSearchParams, query: string, onChange: (query: string) => void) => void} */
let attach;

export class URLSearchParams {
  /** @type {[string, string][]} */
  #pairs;
  /** @type {((query: string) => void) | undefined} */
  #onChange;

  static {
    attach = (params, query, onChange) => {
      params.#pairs = parseQuery(query);
      params.#onChange = onChange;
    };
  }

  /** @param {unknown} init */
  constructor(init = "") {
    this.#pairs =
      typeof init === "object" && init !== null
        ? pairsOf(init).map(([name, value]) => [wellFormed(name), wellFormed(value)])
        : parseQuery(wellFormed(init));
  }

  /** @param {[string, string][]} pairs */
  #replace(pairs) {
    this.#pairs = pairs;
    this.#onChange?.(this.toString());
  }

  get size() {
    return this.#pairs.length;
  }

  /** @param {unknown} name @param {unknown} value */
  append(name, value) {
    this.#replace([...this.#pairs, [wellFormed(name), wellFormed(value)]]);
  }

  /** @param {unknown} name @param {unknown} [value] */
  delete(name, value) {
    const isAny = value === undefined;
    this.#replace(this.#pairs.filter(([key, old]) => !(key === String(name) && (isAny || old === String(value)))));
  }

  /** @param {unknown} name */
  getAll(name) {
    return this.#pairs.filter(([key]) => key === String(name)).map(([, value]) => value);
  }

  /** @param {unknown} name */
  get(name) {
    return this.getAll(name)[0] ?? null;
  }

  /** @param {unknown} name @param {unknown} [value] */
  has(name, value) {
    return this.getAll(name).some((one) => value === undefined || one === String(value));
  }

  /** @param {unknown} name @param {unknown} value */
  set(name, value) {
    const first = this.#pairs.findIndex(([key]) => key === String(name));
    const others = this.#pairs.filter(([key]) => key !== String(name));
    others.splice(first < 0 ? others.length : first, 0, [wellFormed(name), wellFormed(value)]);
    this.#replace(others);
  }

  sort() {
    this.#replace([...this.#pairs].sort(([a], [b]) => Number(a > b) - Number(a < b)));
  }

  /** @param {(value: string, name: string, params: URLSearchParams) => void} callback */
  forEach(callback) {
    for (const [name, value] of this) callback(value, name, this);
  }

  entries() {
    return this.#pairs.map(([name, value]) => [name, value]).values();
  }

  keys() {
    return this.#pairs.map(([name]) => name).values();
  }

  values() {
    return this.#pairs.map(([, value]) => value).values();
  }

  [Symbol.iterator]() {
    return this.entries();
  }

  toString() {
    return this.#pairs.map((pair) => pair.map(escapeForm).join("=")).join("&");
  }
}

/** @type {(input: unknown, base?: unknown, part?: string, value?: unknown) => Record<string, string>} */
function parse(input, base, part = "", value = "") {
  const head = [wellFormed(input), base === undefined ? null : wellFormed(base), part, wellFormed(value)];
  const parts = host("url", JSON.stringify(head));
  if (parts === undefined) throw new TypeError(`Invalid URL: ${input}`);
  return JSON.parse(parts);
}

export class URL {
  #parts;
  /** @type {URLSearchParams | undefined} */
  #params;

  static {
    for (const part of "href origin protocol username password host hostname port pathname search hash".split(" ")) {
      /** @type {(this: URL) => string} */
      const get = function () {
        return this.#parts[part];
      };
      /** @type {(this: URL, value: unknown) => void} */
      const set = function (value) {
        this.#parts = part === "href" ? parse(value) : parse(this, undefined, part, value);
        if (this.#params) this.#attach(this.#params);
      };
      Object.defineProperty(this.prototype, part, { get, set, enumerable: true, configurable: true });
    }
  }

  /** @param {unknown} input @param {unknown} [base] */
  constructor(input, base) {
    this.#parts = parse(input, base);
  }

  /** @param {unknown} input @param {unknown} [base] */
  static parse(input, base) {
    try {
      return new URL(input, base);
    } catch {
      return null;
    }
  }

  /** @param {unknown} input @param {unknown} [base] */
  static canParse(input, base) {
    return URL.parse(input, base) !== null;
  }

  /** @param {URLSearchParams} params */
  #attach(params) {
    attach(params, this.#parts.search, (query) => (this.#parts = parse(this, undefined, "search", query)));
    return params;
  }

  get searchParams() {
    return (this.#params ??= this.#attach(new URLSearchParams()));
  }

  toString() {
    return this.#parts.href;
  }

  toJSON() {
    return this.#parts.href;
  }
}
