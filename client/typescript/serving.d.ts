// The handlers of a worker, which serves the endpoints of an installation.

import type { Installations } from "./index.js";
import type { EndpointContext } from "./installations.js";
import type { Json } from "./types.js";

/** The second argument of a worker's handler. */
export interface Invocation extends Pick<EndpointContext, "user"> {
  /** The same in every attempt. A handler can run twice, so give each write an `idempotencyKey` such as `${id}.credit`. */
  readonly id: string;
  /** Aborts at the call's deadline. */
  readonly signal: AbortSignal;
}

/** An error that the endpoint declares. For anything else that a handler throws, the caller gets 500. */
export class Refusal extends Error {
  constructor(reason: string, message?: string, options?: { retryAfterMs?: number; data?: object });
  readonly reason: string;
}

type Reply<Response> = Record<never, never> extends Response ? Response | void : Response;
/** An endpoint that workers serve also has its declared `name`, and as `received` its request with the defaults filled in. */
type WorkerHandler<Endpoint> = Endpoint extends { received: infer Request; response: infer Response }
  ? (request: Request, call: Invocation) => Reply<Response> | Promise<Reply<Response>>
  : never;
type DeclaredName<Endpoint> = Endpoint extends { name: infer Name extends string } ? Name : never;

/** The handlers, under the declared names of their endpoints. */
export type WorkerHandlers<Name> = Name extends keyof Installations
  ? { [Endpoint in keyof Installations[Name] as DeclaredName<Installations[Name][Endpoint]>]?: WorkerHandler<Installations[Name][Endpoint]> }
  : Record<string, WorkerHandler<{ received: Json; response: object }>>;
