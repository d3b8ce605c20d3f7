// `FormData`, and its encoding as `multipart/form-data`.

import { Blob, File, bytesOf } from "./blob.js";
import { crypto } from "./crypto.js";
import { decodeWithBom, encode } from "./encoding.js";
import { expose, iterable, need, usv, withPair } from "./webidl.js";

/** @typedef {[string, string | File]} Entry */

/** @type {(form: FormData) => Entry[]} */
let entriesOf;

/** @type {(args: unknown[]) => Entry} */
function entry(args) {
  need(args, 2);
  const [name, value, filename] = args;
  if (!(value instanceof Blob)) {
    if (filename !== undefined) throw new TypeError("only a Blob can have a file name");
    return [usv(name), usv(value)];
  }
  if (value instanceof File && filename === undefined) return [usv(name), value];
  return [usv(name), new File([value], filename === undefined ? "blob" : filename, value)];
}

export class FormData {
  /** @type {Entry[]} */
  #entries = [];

  static {
    entriesOf = (form) => form.#entries;
    iterable(this, entriesOf);
  }

  /** @param {unknown} element */
  constructor(element = undefined) {
    if (element !== undefined) throw new TypeError("FormData takes no arguments, because there are no HTML forms");
  }

  /** @param {unknown[]} args */
  append(...args) {
    this.#entries.push(entry(args));
  }

  /** @param {unknown[]} args */
  set(...args) {
    this.#entries = withPair(this.#entries, entry(args));
  }

  /** @param {unknown} name */
  delete(name) {
    this.#entries = this.#entries.filter(([key]) => key !== usv(name));
  }

  /** @param {unknown} name */
  getAll(name) {
    const wanted = usv(name);
    return this.#entries.filter(([key]) => key === wanted).map(([, value]) => value);
  }

  /** @param {unknown} name */
  get(name) {
    return this.getAll(name)[0] ?? null;
  }

  /** @param {unknown} name */
  has(name) {
    return this.getAll(name).length > 0;
  }
}

expose(FormData);

/** @type {(text: string) => string} */
const withCrlf = (text) => text.replace(/\r\n?|\n/g, "\r\n");
/** @type {(name: string) => string} */
const quote = (name) => `"${name.replace(/[\r\n"]/g, encodeURIComponent)}"`;

/**
 * Returns the body of a form and its content type.
 * @type {(form: FormData) => [ArrayBuffer, string]}
 */
export function encodeMultipart(form) {
  const boundary = `----form-${crypto.randomUUID()}`;
  const parts = entriesOf(form).flatMap(([name, value]) => {
    const head = `--${boundary}\r\nContent-Disposition: form-data; name=${quote(withCrlf(name))}`;
    if (typeof value === "string") return [`${head}\r\n\r\n${withCrlf(value)}\r\n`];
    const type = value.type || "application/octet-stream";
    return [`${head}; filename=${quote(value.name)}\r\nContent-Type: ${type}\r\n\r\n`, value, "\r\n"];
  });
  return [bytesOf(new Blob([...parts, `--${boundary}--\r\n`])).buffer, `multipart/form-data; boundary=${boundary}`];
}

/**
 * Returns the parameters of a header, such as `name` in `form-data; name="a"`.
 * @type {(header: string) => Map<string, string>}
 */
function parameters(header) {
  const found = [...header.matchAll(/;\s*([^\s=;]+)\s*=\s*(?:"((?:\\"(?!\s*(?:;|$))|[^"])*)"|([^;\s]*))/g)];
  return new Map(found.reverse().map(([, key, quoted, bare]) => [key.toLowerCase(), quoted?.replaceAll('\\"', '"') ?? bare]));
}

/** @type {(bytes: Uint8Array, wanted: Uint8Array, from: number) => number} */
function find(bytes, wanted, from) {
  for (let at = bytes.indexOf(wanted[0], from); at >= 0; at = bytes.indexOf(wanted[0], at + 1)) {
    let n = 1;
    while (n < wanted.length && bytes[at + n] === wanted[n]) n++;
    if (n === wanted.length) return at;
  }
  return -1;
}

/** @type {(why: string) => never} */
const malformed = (why) => {
  throw new TypeError(`the body is not valid multipart/form-data: ${why}`);
};

/** @type {(part: Uint8Array) => Entry} */
function parsePart(part) {
  const end = find(part, Uint8Array.of(13, 10, 13, 10), 0);
  if (end < 0) malformed("the headers of a part do not end");
  const head = decodeWithBom(part.subarray(0, end));
  if (!/^[ \t]*\r\n/.test(head)) malformed("a boundary is not on a line of its own");
  const fields = parameters(/^content-disposition:\s*form-data\s*(;.*)/im.exec(head)?.[1] ?? "");
  const [name, plain] = ["name", "filename"].map((key) => fields.get(key)?.replace(/%0A|%0D|%22/gi, decodeURIComponent));
  if (name === undefined) malformed("a part has no name");
  const extended = /^utf-8'[^']*'(.*)/i.exec(fields.get("filename*") ?? "");
  const [filename, content] = [extended ? decodeURIComponent(extended[1]) : plain, part.subarray(end + 4)];
  if (filename === undefined) return [name, decodeWithBom(content)];
  return [name, new File([content], filename, { type: /^content-type:(.*)/im.exec(head)?.[1].trim() ?? "text/plain" })];
}

/** @param {Uint8Array} bytes @param {string} type */
export function parseMultipart(bytes, type) {
  const boundary = parameters(type).get("boundary") || malformed("the content type names no boundary");
  const [form, delimiter] = [new FormData(), new Uint8Array(encode(`\r\n--${boundary}`))];
  // The first boundary needs no line break before it.
  let at = find(bytes, delimiter.subarray(2), 0) - 2;
  if (at < -2) malformed("the boundary does not occur");
  for (at += delimiter.length; bytes[at] !== 0x2d || bytes[at + 1] !== 0x2d;) {
    const end = find(bytes, delimiter, at);
    if (end < 0) malformed("the last boundary is missing");
    entriesOf(form).push(parsePart(bytes.subarray(at, end)));
    at = end + delimiter.length;
  }
  return form;
}
