// The body of a `Request` or `Response`.
//
// A body is *whole* if all its content is known, and then gets a stream only if the script asks for one. Unlike in the
// standard, a body that was read whole can be read, cloned and sent again, because released scripts may do that.
// In release 0.1.1, `body` was a `Uint8Array`, so its stream has the members of one too.

import { Blob, bytesOf, streamOf } from "./blob.js";
import { structuredClone } from "./clone.js";
import { bufferOf, decode, decodeWithBom, encode } from "./encoding.js";
import { FormData, encodeMultipart, parseMultipart } from "./form.js";
import { Headers, TOKEN } from "./headers.js";
import { streams } from "./packages.js";
import { URLSearchParams, parseQuery } from "./url.js";
import { bodyContents, concat, isBytes, usv, viewOf } from "./webidl.js";

/** The content of a stream is kept for another read only up to this size. */
const KEPT_BYTES_MAX = 1 << 20;

/**
 * The bodies that made a stream of their whole content.
 * @type {WeakMap<ReadableStream, Body>}
 */
const owners = new WeakMap();
/**
 * The streams that were given to the prelude to read or send.
 * @type {WeakSet<ReadableStream>}
 */
const handedOver = new WeakSet();

/** @type {(stream: any) => boolean} */
const isDisturbed = (stream) => stream._disturbed;
/** @type {(stream: ReadableStream) => boolean} */
const isUntouched = (stream) => !stream.locked && !isDisturbed(stream);
/** @type {(content: string | ArrayBuffer) => ArrayBuffer} */
const copyOf = (content) => (typeof content === "string" ? encode(content) : content.slice(0));
/** @type {(stream: ReadableStream) => boolean} */
const isUsedAgain = (stream) => stream.locked && handedOver.has(stream) && bodyContents.has(stream);
/** @type {(key: string | symbol) => boolean} */
const isIndex = (key) => typeof key === "string" && /^\d+$/.test(key);

const NO_BYTES = new Uint8Array(0);

/**
 * The prototype of a body's stream. Packages probe a body to learn its type, so `in` sees only the members of a stream,
 * and a method needs the bytes only when it is called.
 */
const STREAM_WITH_BYTES = new Proxy(Object.create(streams.ReadableStream.prototype), {
  get(target, key, stream) {
    const content = key in target ? undefined : bodyContents.get(stream);
    if (!content || !(key in NO_BYTES || isIndex(key))) return Reflect.get(target, key, stream);
    if (key === "length" || key === "byteLength") return content.length ?? viewOf(stream).length;
    const member = Reflect.get(NO_BYTES, key);
    if (typeof member !== "function") return Reflect.get(viewOf(stream), key);
    return (/** @type {unknown[]} */ ...args) => member.apply(viewOf(stream), args);
  },
  set: (target, key, value, stream) =>
    isIndex(key) ? Reflect.set(viewOf(stream), key, value) : Reflect.set(target, key, value, stream),
});

/**
 * Lets a body's stream be used as bytes, which does not consume it.
 * @param {ReadableStream} stream
 * @param {() => Uint8Array} read Returns a copy of the whole content.
 * @param {number} [length] The length, if it is known before the content has arrived.
 * @returns {ReadableStream}
 */
export function withBytes(stream, read, length) {
  bodyContents.set(stream, { read, length });
  return Object.setPrototypeOf(stream, STREAM_WITH_BYTES);
}

export class Body {
  /** Whether the content was read whole, or has moved to another request. */
  #isTaken = false;
  #whole;
  #stream;

  /** @param {string | ArrayBuffer | undefined} whole @param {ReadableStream} [stream] */
  constructor(whole, stream) {
    this.#whole = whole;
    this.#stream = stream;
  }

  /** The first text of a call gets a body that is part of the snapshot. @type {Body | undefined} */
  static #spare = new Body("");

  /** @param {string} text */
  static ofText(text) {
    const body = Body.#spare ?? new Body(text);
    Body.#spare = undefined;
    body.#whole = text;
    return body;
  }

  /**
   * Returns the body for a constructor's argument, and the content type that it implies.
   * @param {any} init
   * @returns {[Body, string?]}
   */
  static from(init) {
    if (typeof init === "object") {
      if (isBytes(init)) return [new Body(bufferOf(init))];
      if (init instanceof streams.ReadableStream) return [Body.#around(init)];
      if (init instanceof Blob) return [new Body(bytesOf(init).buffer), init.type];
      if (init instanceof URLSearchParams) return [new Body(`${init}`), "application/x-www-form-urlencoded;charset=UTF-8"];
      if (init instanceof FormData) {
        const [bytes, type] = encodeMultipart(init);
        return [new Body(bytes), type];
      }
      if (init[Symbol.asyncIterator]) return [new Body(undefined, streams.ReadableStream.from(init))];
    }
    return [Body.ofText(usv(init)), "text/plain;charset=UTF-8"];
  }

  /** @param {ReadableStream} stream */
  static #around(stream) {
    // The script may have changed the bytes that it was given.
    if (bodyContents.get(stream)?.bytes || isUsedAgain(stream)) return new Body(bufferOf(stream));
    const owner = owners.get(stream);
    if (owner && owner.#isTaken) return new Body(owner.#whole);
    if (!isUntouched(stream)) throw new TypeError("the stream is locked or has already been read");
    return new Body(owner && owner.#whole, stream);
  }

  get isUsed() {
    return this.#isTaken || (this.#stream !== undefined && isDisturbed(this.#stream));
  }

  get stream() {
    if (!this.#stream) {
      const bytes = () => new Uint8Array(copyOf(this.#whole ?? ""));
      this.#stream = withBytes(streamOf(bytes), bytes);
      owners.set(this.#stream, this);
      if (this.#isTaken) this.#stream.getReader().cancel();
    }
    return this.#stream;
  }

  /** Returns the whole content if it is known and the script has not begun to read it as a stream, or else the stream. */
  get content() {
    if (this.#stream && isUsedAgain(this.#stream)) return (this.#whole ??= bufferOf(this.#stream));
    if (this.#stream && isUntouched(this.#stream)) handedOver.add(this.#stream);
    const isWhole = this.#whole !== undefined && (this.#isTaken || !this.#stream || isUntouched(this.#stream));
    return isWhole ? /** @type {string | ArrayBuffer} */ (this.#whole) : this.stream;
  }

  #usable() {
    const content = this.content;
    if (content === this.#stream && (this.#isTaken || !isUntouched(this.stream))) {
      throw new TypeError("the body is locked or has already been read");
    }
    return content;
  }

  /** Marks the body as used, and returns its content. */
  take() {
    const content = this.#usable();
    if (content !== this.#stream && !this.#stream?.locked) this.#stream?.getReader().cancel();
    this.#isTaken = true;
    return content;
  }

  /** Returns a body that takes over the content. */
  move() {
    const content = this.take();
    return content instanceof streams.ReadableStream ? new Body(undefined, content) : new Body(content);
  }

  clone() {
    if (this.#usable() !== this.#stream) return new Body(this.#whole);
    const content = bodyContents.get(this.stream);
    /** @type {(branch: ReadableStream) => ReadableStream} */
    const withSameBytes = (branch) => (content ? withBytes(branch, content.read, content.length) : branch);
    const [own, other] = this.stream.tee();
    this.#stream = withSameBytes(own);
    const reader = other.getReader();
    /** @type {UnderlyingDefaultSource} */
    const copies = {
      async pull(controller) {
        const { done, value } = await reader.read();
        if (done) controller.close();
        else controller.enqueue(structuredClone(value));
      },
      cancel: (reason) => reader.cancel(reason),
    };
    return new Body(undefined, withSameBytes(new streams.ReadableStream(copies, { highWaterMark: 0 })));
  }

  /**
   * Returns all the content, as text or as a buffer that the caller may keep.
   * @returns {Promise<string | ArrayBuffer>}
   */
  async read() {
    const content = this.take();
    if (!(content instanceof streams.ReadableStream)) return content.slice(0);
    const [reader, chunks] = [content.getReader(), /** @type {Uint8Array[]} */ ([])];
    for (let next; !(next = await reader.read()).done;) {
      if (!(next.value instanceof Uint8Array)) throw new TypeError("the chunks of a body must be Uint8Arrays");
      chunks.push(next.value);
    }
    const { buffer } = concat(chunks);
    if (buffer.byteLength <= KEPT_BYTES_MAX) {
      this.#whole = buffer.slice(0);
      owners.set(content, this);
    }
    return buffer;
  }
}

/**
 * Returns the last valid media type of a `Content-Type` header in its normal form, or else "".
 * @param {string | null} header
 */
function mediaType(header) {
  const types = (header?.match(/(?:"(?:\\.|[^"\\])*"|[^,])+/g) ?? []).map((type) => type.trim().replace(/\s*;\s*/g, ";"));
  const essences = types.map((type) => type.split(";")[0].split("/"));
  const isValid = essences.map((parts) => parts.length === 2 && parts.every((part) => TOKEN.test(part)));
  return types[isValid.lastIndexOf(true)] ?? "";
}

/**
 * The members that `Request` and `Response` share.
 * @typedef {{ body: Body | null, headers: import("./headers.js").Headers, coding?: string }} Fields `coding` is the
 *   compression of a fetched body that the host could not undo.
 */
export class Message {
  #fields;

  /** @param {Fields} fields */
  constructor(fields) {
    this.#fields = fields;
  }

  get headers() {
    return this.#fields.headers;
  }

  set headers(headers) {
    this.#fields.headers = new Headers(headers);
  }

  get body() {
    return this.#fields.body?.stream ?? null;
  }

  get bodyUsed() {
    return this.#fields.body?.isUsed ?? false;
  }

  async #buffer() {
    const content = (await this.#fields.body?.read()) ?? "";
    return typeof content === "string" ? encode(content) : content;
  }

  #checkDecoded() {
    const { coding } = this.#fields;
    if (coding) throw new TypeError(`the response has the Content-Encoding ${coding}, which is not supported`);
  }

  async #text() {
    this.#checkDecoded();
    const content = (await this.#fields.body?.read()) ?? "";
    if (typeof content !== "string") return decode(content);
    return content.startsWith("\ufeff") ? content.slice(1) : content;
  }

  async arrayBuffer() {
    return this.#buffer();
  }

  async bytes() {
    return new Uint8Array(await this.#buffer());
  }

  async text() {
    return this.#text();
  }

  async json() {
    return JSON.parse(await this.#text());
  }

  async blob() {
    return new Blob([await this.#buffer()], { type: mediaType(this.#fields.headers.get("content-type")) });
  }

  async formData() {
    this.#checkDecoded();
    const bytes = new Uint8Array(await this.#buffer());
    const type = mediaType(this.#fields.headers.get("content-type"));
    if (/^multipart\/form-data(;|$)/i.test(type)) return parseMultipart(bytes, type);
    if (!/^application\/x-www-form-urlencoded(;|$)/i.test(type)) {
      throw new TypeError(`a form must be multipart/form-data or application/x-www-form-urlencoded, but is "${type}"`);
    }
    const form = new FormData();
    for (const [name, value] of parseQuery(decodeWithBom(bytes))) form.append(name, value);
    return form;
  }
}
