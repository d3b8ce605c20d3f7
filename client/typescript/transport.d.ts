export interface Options {
  /** A node's HTTP address, or those of several. Default: the node that served this module, or else `http://localhost:8080`. */
  url?: string | string[];
  /** Not needed on the machine of a node in dev mode. */
  token?: string | undefined;
  /**
   * How long a call may take, all of its tries together; for a stream, until it is live. It also ends a called function.
   * Default: 30,000, after which a function goes on to its own `timeout`.
   */
  timeoutMs?: number;
  /** Used instead of the global `fetch`, for streams too unless `WebSocket` is given. */
  fetch?: typeof fetch;
  /** Used instead of the global `WebSocket`, which Node has from version 22. */
  WebSocket?: new (url: string) => unknown;
  /** Where the user's session is kept. Default: `localStorage` in a page. With `null` it is kept only in memory. */
  storage?: {
    getItem(key: string): string | null;
    setItem(key: string, value: string): void;
    removeItem(key: string): void;
    readonly length?: number;
    key?(index: number): string | null;
  } | null;
  /** For a page whose server keeps the session: returns that server's response with an access token, or the token, or `null` for a visitor. */
  accessToken?: () => Promise<Response | string | null>;
  /** The release of a page, which `commons push` sets. A table that has been converted since refuses its writes. */
  release?: string;
  /** Called for each warning in a reply of `db`, such as one about a misspelt field in a query. Default: `console.warn`, once for each. */
  onWarning?: (warning: string, endpoint: string) => void;
}

export interface CallOptions {
  /** Calls with the same key count once within 24 hours. Default: a random one for each call that may write. */
  idempotencyKey?: string | undefined;
  /** Instead of the client's. Each part of an upload has this much time too. */
  timeoutMs?: number | undefined;
  /** Stops waiting, and rejects with the signal's reason. The call may run all the same. */
  signal?: AbortSignal | undefined;
  /** Called while a write of `db` uploads its files, with the bytes of all of them. */
  onProgress?: (progress: { loaded: number; total: number }) => void;
}

/** A failed call. */
export class CommonsError extends Error {
  private constructor();
  /** The HTTP status; 0 when no node answered. */
  readonly code: number;
  /** A stable word, such as `insufficient_credit`; `no_answer` when no node answered. */
  readonly reason: string;
  /** Did the call happen? After `unknown`, call again with `idempotencyKey`. */
  readonly outcome: "not_run" | "ran" | "unknown";
  /** Who says so. */
  readonly source: "service" | "cluster" | "client";
  /** The likely cause and its remedy, if the node gave one. The wording may change. */
  readonly hint: string | undefined;
  /** The index of the refused write or check, the rule that refused it, and the bad fields of a record, if the node named them. */
  readonly failedAt?: { write?: number; check?: number; rule?: string; fields?: { field: string; keyword: string; problem: string }[] };
  /** The object that a package's endpoint has added to its refusal. */
  readonly data?: Record<string, unknown>;
  /** When trying again may help; 0 if the node did not say. */
  readonly retryAfterMs: number;
  /** The key that the call was sent with. */
  readonly idempotencyKey: string | undefined;
  /** The id under which `commons requests` finds the last try. It is absent unless a node sent the error. */
  readonly traceId?: string;
}

// The rest is used only inside the package.

/** The session as whose user a call is made. */
export interface Credentials {
  readonly accessToken: string | undefined;
  /** Gets the access token before a try, if the session does so on demand. */
  load?(): Promise<void>;
  /** The time until the access token should be replaced. */
  readonly dueInMs: number;
  /** Tries to replace the access token. It never rejects. */
  renew(): Promise<void>;
}

export type TransportOptions = CallOptions & { session?: Credentials | undefined; isPaid?: boolean; release?: string };

/** One try of a call. `signal` aborts when its time is over. */
export interface Attempt {
  url: string;
  token: string | undefined;
  headers: Headers;
  signal: AbortSignal;
  withinMs: number;
}

export class Transport {
  constructor(options?: Options);
  /** The node that the next call tries first. */
  readonly url: string;
  readonly token: string | undefined;
  /** The release of the page, or an empty string. */
  readonly release: string;
  read(path: string, request: unknown, options?: TransportOptions): Promise<any>;
  write(path: string, request: unknown, options?: TransportOptions): Promise<any>;
  /** Makes one try to open a stream over HTTP. */
  stream(path: string, body: string, attempt: Attempt, signal?: AbortSignal): Promise<AsyncGenerator<any, void>>;
  /** Sends one request to a signed link, which needs no token. */
  visit(path: string, init: RequestInit, attempt: Attempt): Promise<Response>;
  /** Returns the error of a response that is not `ok`. */
  errorOf(response: Response, address: string): Promise<Error>;
  reportWarnings(reply: object, endpoint: string): void;
  retry<T>(options: TransportOptions, run: (attempt: Attempt) => Promise<T>): Promise<T>;
}

export const IS_STREAM: object;
export function asCommonsError(cause: unknown): CommonsError;
export function nodeError(object: object, traceId?: string): CommonsError;
export function mayPass(error: CommonsError): boolean;
export function encode(request: unknown): string;
export function anySignal<Last extends AbortSignal | undefined>(first: AbortSignal | undefined, last: Last): AbortSignal | Last;
export function randomKey(): string;
export function wait(ms: number, signal?: AbortSignal, until?: Promise<void>): Promise<void>;
