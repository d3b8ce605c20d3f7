// `Request` and `Response`.
//
// Released scripts may rely on what the standard refuses, so these are allowed: a body with GET or with a status such as
// 204, a stream without `duplex`, any URL and status in `Response.redirect`, changes to the headers that `fetch` returns,
// assignments to attributes, and invalid options, which are ignored.

import { Body, Message } from "./body.js";
import { AbortController, AbortSignal } from "./events.js";
import { Headers, TOKEN, fillHeaders, freeze, pairsOfHeaders, receivedHeaders, setDefaultType } from "./headers.js";
import { URL } from "./url.js";
import { INTERNAL, assignable, attributes, dictionary, expose, need, ownAttributes, usv } from "./webidl.js";

export { Headers };

/** @typedef {import("./body.js").Fields & Record<string, any>} Fields */
/** @typedef {ArrayBuffer | ReadableStream | null} Received */
/** @typedef {Response | Fields} Sent A response that no script sees is only its fields. */

/** @type {(message: Request | Sent) => Fields} */
const fieldsOf = (message) =>
  message instanceof Response ? responseFields(message) : message instanceof Request ? requestFields(message) : message;
/** @type {(request: Request) => Fields} */
let requestFields;
/** @type {(response: Response) => Fields} */
let responseFields;
/** The first response of a call, which is part of the snapshot because making one is slow. @type {Response | undefined} */
let spare;
/** The fields of `spare`, until they are used. @type {Fields | undefined} */
let spareFields;

/** The options of a request that have fixed values, with the default first. Only `redirect` has an effect. */
const CHOICES = {
  cache: ["default", "no-store", "reload", "no-cache", "force-cache", "only-if-cached"],
  credentials: ["same-origin", "omit", "include"],
  duplex: ["half"],
  mode: ["cors", "no-cors", "same-origin"],
  priority: ["auto", "high", "low"],
  redirect: ["follow", "error", "manual"],
  referrerPolicy: [
    ...["", "no-referrer", "no-referrer-when-downgrade", "same-origin", "origin", "strict-origin"],
    ...["origin-when-cross-origin", "strict-origin-when-cross-origin", "unsafe-url"],
  ],
};

/** The prototype of each request's fields. */
const DEFAULTS = {
  ...Object.fromEntries(Object.entries(CHOICES).map(([name, values]) => [name, values[0]])),
  ...{ method: "GET", body: null, destination: "", referrer: "about:client", integrity: "", keepalive: false },
  ...{ isReloadNavigation: false, isHistoryNavigation: false },
};

/**
 * There is no base for a relative URL, unless the script defines `location`.
 * @type {(url: unknown) => string}
 */
const resolve = (url) => `${new URL(url, globalThis.location?.href)}`;

/** @param {Fields} fields @param {unknown} init */
function setBody(fields, init) {
  const { 0: body, 1: type } = Body.from(init);
  fields.body = body;
  if (type && typeof init === "string") setDefaultType(fields.headers, type);
  else if (type && !fields.headers.has("content-type")) fields.headers.set("content-type", type);
}

/**
 * Returns the signal, or one that follows it if it comes from a package's own `AbortController`.
 * @type {(signal: any) => AbortSignal | undefined}
 */
function nativeSignal(signal) {
  if (!signal || signal instanceof AbortSignal) return signal;
  if (typeof signal.addEventListener !== "function") throw new TypeError("signal must be an AbortSignal");
  if (signal.aborted) return AbortSignal.abort(signal.reason);
  const controller = new AbortController();
  signal.addEventListener("abort", () => controller.abort(signal.reason));
  return controller.signal;
}

/** @type {(input: unknown, init: Record<string, any>) => Fields} */
function newRequest(input, init) {
  const base = input instanceof Request ? requestFields(input) : undefined;
  const fields = Object.assign(Object.create(DEFAULTS), base ?? { url: resolve(input) });
  for (const [name, values] of Object.entries(CHOICES)) {
    if (values.includes(init[name])) fields[name] = init[name];
  }
  fields.method = `${init.method ?? fields.method}`.toUpperCase();
  if (!TOKEN.test(fields.method) || fields.method === "CONNECT") {
    throw new TypeError(`"${fields.method}" is not a method that a request can have`);
  }
  if (init.referrer === "") fields.referrer = "";
  else if (init.referrer && URL.canParse(init.referrer, globalThis.location?.href)) fields.referrer = resolve(init.referrer);
  if (init.integrity !== undefined) fields.integrity = `${init.integrity}`;
  if (init.keepalive !== undefined) fields.keepalive = Boolean(init.keepalive);
  fields.follows = nativeSignal(init.signal === undefined ? base && (base.signal ?? followed(base)) : init.signal);
  fields.signal = fields.controller = undefined;
  fields.headers = new Headers(init.headers ?? base?.headers);
  if (init.body !== undefined && init.body !== null) setBody(fields, init.body);
  else fields.body = base?.body?.move() ?? null;
  return fields;
}

/**
 * Returns the signal that a request's own signal follows. That of a received request is made when it is first needed.
 * @type {(fields: Fields) => AbortSignal | undefined}
 */
const followed = (fields) => (fields.isReceived ? (fields.controller ??= new AbortController()).signal : fields.follows);

export class Request extends Message {
  /** @type {Fields} */
  #fields;

  static {
    requestFields = (request) => request.#fields;
    const names = Object.keys(DEFAULTS).filter((name) => name !== "body" && name !== "priority");
    attributes(this, names, requestFields);
    assignable(this, [...names, "url", "signal"], requestFields);
  }

  /** @param {unknown} input @param {any} init */
  constructor(input, init = undefined) {
    need(arguments, 1);
    const fields = input === INTERNAL ? init : Object.assign(newRequest(input, dictionary(init)), { isReceived: false });
    super(fields);
    this.#fields = fields;
    ownAttributes(this, ["bodyUsed", "headers", "url", "method", "signal"]);
  }

  /** @returns {string} */
  get url() {
    return this.#fields.url;
  }

  /** @returns {AbortSignal} */
  get signal() {
    const source = followed(this.#fields);
    return (this.#fields.signal ??= AbortSignal.any(source ? [source] : []));
  }

  clone() {
    const own = { ...copyOf(this.#fields), follows: followed(this.#fields), signal: undefined, isReceived: false };
    return new Request(INTERNAL, Object.assign(Object.create(DEFAULTS), own));
  }
}

/** @type {(fields: Fields) => Fields} */
const copyOf = (fields) => ({ ...fields, body: fields.body?.clone() ?? null, headers: new Headers(fields.headers) });

/** @type {(status: number) => boolean} */
const hasNoBody = (status) => status === 204 || status === 205 || status === 304;

/** @type {(body: unknown, init: Record<string, any>, ownHeaders?: Headers) => Fields} */
export function newResponse(body, init, ownHeaders) {
  const status = init.status === undefined || init.status === null ? 200 : Math.trunc(init.status);
  if (!(status >= 200 && status <= 599)) throw new RangeError("a status must be from 200 to 599");
  const fields = spareFields ?? { status, statusText: "", headers: ownHeaders ?? new Headers(), body: null, type: "default", url: "", redirected: false };
  spareFields = undefined;
  const { statusText, headers } = init;
  fields.status = status;
  if (statusText !== undefined) fields.statusText = `${statusText ?? ""}`;
  if (ownHeaders) fields.headers = ownHeaders;
  else if (headers) fillHeaders(fields.headers, headers);
  if (body !== undefined && body !== null && !hasNoBody(status)) setBody(fields, body);
  return fields;
}

export class Response extends Message {
  /** @type {Fields} */ // @ts-expect-error The constructor either sets it or returns the spare response.
  #fields;

  static {
    responseFields = (response) => response.#fields;
    attributes(this, ["type", "url", "redirected", "statusText"], responseFields);
    assignable(this, ["type", "url", "redirected", "status", "statusText"], responseFields);
  }

  /** @param {unknown} body @param {any} init */
  constructor(body = null, init = undefined) {
    const fields = body === INTERNAL ? init : newResponse(body, dictionary(init));
    if (spare && spare.#fields === fields && new.target === Response) return spare;
    super(fields);
    this.#fields = fields;
    ownAttributes(this, ["bodyUsed", "headers", "url", "status", "statusText"]);
  }

  /** @param {unknown} value @param {unknown} init */
  static json(value, init = undefined) {
    const fields = newResponse(null, dictionary(init));
    const json = JSON.stringify(value) ?? "";
    setDefaultType(fields.headers, "application/json");
    if (!hasNoBody(fields.status)) fields.body = Body.ofText(json);
    return new Response(INTERNAL, fields);
  }

  /** @param {unknown} url */
  static redirect(url, status = 302) {
    const location = `${URL.parse(url) ?? usv(url)}`;
    return new Response(null, { status, headers: { location } });
  }

  static error() {
    const fields = Object.assign(newResponse(null, {}), { type: "error", status: 0 });
    freeze(fields.headers);
    return new Response(INTERNAL, fields);
  }

  /** @returns {number} */
  get status() {
    return this.#fields.status;
  }

  get ok() {
    return this.#fields.status >= 200 && this.#fields.status < 300;
  }

  clone() {
    return new Response(INTERNAL, copyOf(this.#fields));
  }
}

expose(Message, Request, Response);
spare = new Response();
spareFields = fieldsOf(spare);

/**
 * Returns the content of a request or response if it is whole, and otherwise its stream.
 * @type {(message: Request | Sent) => string | ArrayBuffer | ReadableStream}
 */
export const contentOf = (message) => fieldsOf(message).body?.content ?? "";

/**
 * Returns the headers of a request or response as the host takes them.
 * @type {(message: Request | Sent) => [string, string][]}
 */
export const headersOf = (message) => pairsOfHeaders(fieldsOf(message).headers);

/** @type {(content: Received) => Body | null} */
const receivedBody = (content) => content && (content instanceof ArrayBuffer ? new Body(content) : new Body(undefined, content));

/**
 * Makes a call's request before the snapshot is taken, and returns the function that completes it.
 * @type {(headers: () => [string, string][]) => (head: { method: string, url: string }, content: Received) => Request}
 */
export function prepareRequest(headers) {
  /** @type {Fields} */
  const fields = { __proto__: DEFAULTS, method: "", url: "", headers: receivedHeaders(headers), body: null, isReceived: true };
  const request = new Request(INTERNAL, fields);
  return (head, content) => {
    fields.method = head.method;
    fields.url = head.url;
    fields.body = receivedBody(content);
    return request;
  };
}

/**
 * @param {{ status: number, headers: [string, string][], url: string, redirected?: boolean }} head
 * @param {Received} content
 */
export function receivedResponse({ status, headers, url, redirected = false }, content) {
  const body = hasNoBody(status) ? null : receivedBody(content);
  const coding = body && headers.find(([name, value]) => name === "content-encoding" && /\b(br|zstd|gzip|deflate|compress)\b/i.test(value))?.[1];
  const fields = Object.assign(newResponse(null, {}, receivedHeaders(() => headers)), { status, body, type: "basic", url, redirected, coding });
  return new Response(INTERNAL, fields);
}

/**
 * Aborts the signal of a request that `prepareRequest` made.
 * @type {(request: Request, reason?: unknown) => void}
 */
export const abortRequest = (request, reason) => (requestFields(request).controller ??= new AbortController()).abort(reason);
