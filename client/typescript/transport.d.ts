export interface Options {
  /** A node's HTTP address, or those of several. Default: `http://localhost:8080`. */
  url?: string | string[];
  /** Not needed on the machine of a node in dev mode. */
  token?: string | undefined;
  /** How long a call may take, all of its tries together; for a stream, until it is live. Default: 30,000. */
  timeoutMs?: number;
  /** Used instead of the global `fetch`. */
  fetch?: typeof fetch;
}

export interface CallOptions {
  /** Calls with the same key count once within 24 hours. Default: a random one for each call that may write. */
  idempotencyKey?: string | undefined;
  /** Instead of the client's. */
  timeoutMs?: number;
  /** Stops waiting, and rejects with the signal's reason. The call may run all the same. */
  signal?: AbortSignal;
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
  /** When trying again may help; 0 if the node did not say. */
  readonly retryAfterMs: number;
  /** The key that the call was sent with. */
  readonly idempotencyKey: string | undefined;
}
