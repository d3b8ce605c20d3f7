// Installed packages, as their callers and their own code see them. The output of `commons types` lists their endpoints.

import type { HostNeeds, Installations, Services, UntypedDb } from "./index.js";
import type { ServerClient } from "./server.js";
import type { Json } from "./types.js";

/** The second argument of a package's endpoint. */
export interface EndpointContext {
  /** The host's end user who is calling, or `null` for any other caller. */
  readonly user: { id: string; email: string; verified: boolean; proved_email?: string } | null;
  /** Like `commons`, but under the rules for the user or visitor who is calling. For any other caller, its calls fail. */
  readonly asUser: ServerClient;
}

/** The function behind a package's endpoint. It need not return anything if its reply has no required field. */
export type EndpointHandler<Request, Response> = (request: Request, context: EndpointContext) => Reply<Response> | Promise<Reply<Response>>;
type Reply<Response> = Record<never, never> extends Response ? Response | void : Response;

/** The async generator behind an endpoint with `stream`. The signal aborts when the reader has left. */
export type StreamHandler<Request, Item> = (
  request: Request,
  context: EndpointContext & { readonly signal: AbortSignal },
) => AsyncIterable<Item> | Promise<AsyncIterable<Item>>;

type ChangeOp = "create" | "update" | "delete";

/** What a declared trigger gets. In a deletion, `record` and `old` are both the deleted record. */
export type RecordChange<Row, Op extends ChangeOp = ChangeOp> = {
  database: string;
  table: string;
  id: string;
  version: number;
  /** The id of the end user who made the change, or the empty string. */
  user: string;
  /** The id of the signed-in user on whose behalf an endpoint or a server made the change, if there is one. */
  on_behalf_of?: string;
  record: Row;
} & (Op extends "create" ? { op: Op; old?: undefined } : { op: Op; old: Row });

/** The function behind an endpoint with `on`. It has no user, so the calls of `asUser` fail. */
export type TriggerHandler<Row, Op extends ChangeOp = ChangeOp> = (change: RecordChange<Row, Op>, context: EndpointContext) => unknown;

/** The function behind an endpoint with `schedule`. `time` is when the call was due. */
export type ScheduleHandler = (call: { time: string }, context: EndpointContext) => unknown;

type Call<Request, Options, Result> = Record<never, never> extends Request
  ? (request?: Request, options?: Options) => Result
  : (request: Request, options?: Options) => Result;
type ItemOf<List> = List extends readonly (infer Item)[] ? Item : never;

interface Paging<Request, Options, Page, Item> {
  /** Yields every page. */
  pages: Call<Request, Options, AsyncGenerator<Page, void>>;
  /** Yields the items of every page. */
  items: Call<Request, Options, AsyncGenerator<Item, void>>;
}

type Method<Endpoint, Options> = Endpoint extends { request: infer Request; response: infer Response }
  ? Call<Request, Options, Promise<Response>> &
    ("cursor" extends keyof Request & keyof Response ? Paging<Request, Options, Response, ItemOf<Response[keyof Response]>> : unknown)
  : never;
type MethodOrStream<Endpoint, ForCall, ForStream> = Endpoint extends { request: infer Request; response: infer Item; stream: true }
  ? Call<Request, ForStream, Promise<AsyncGenerator<Item, void>>>
  : Method<Endpoint, ForCall>;
type UntypedMethod<Options> = Call<object, Options, Promise<Json>> & Paging<object, Options, Json, Json>;

/** The services of which an installation has its own copy. */
type Inner = "db" | "cache" | "space" | "search" | "wallet" | "secret" | "event" | "function" | "actor" | "workflow";
/** The project's tables are not those of an installation or of a host. */
type BuiltIn<ForCall, ForStream> = Omit<Services<ForCall, ForStream>, "db"> & { db: UntypedDb<ForCall, ForStream> };
type Only<Service, Names> = Pick<Service, Names & keyof Service>;
type Allowed<Name> = Name extends keyof HostNeeds ? (HostNeeds[Name] & string) | Implied<Name, HostNeeds[Name]> : string;
/** A grant of `db:Read` also allows `db.Get`. */
type Implied<Name, Needed> = Name extends "host.db" ? ("read" extends Needed ? "get" : never) : never;

type ServiceOf<Name, ForCall, ForStream> = Name extends keyof Installations
  ? { readonly [Endpoint in keyof Installations[Name]]: MethodOrStream<Installations[Name][Endpoint], ForCall, ForStream> }
  : Name extends `${string}.host.${infer Service extends keyof Services}` ? BuiltIn<ForCall, ForStream>[Service]
  : Name extends `${string}.${infer Service extends keyof Services}`
    ? Only<BuiltIn<ForCall, ForStream>[Service], Allowed<Name>>
    : Readonly<Record<Allowed<Name>, UntypedMethod<ForCall>>>;

type ServiceName = [keyof Installations] extends [never] ? string : keyof Installations | `${keyof Installations}.${Inner | `host.${string}`}` | keyof HostNeeds;

/** Once the project has installations, a name is checked unless it is computed. */
export type ServiceFactory<ForCall, ForStream> = <Name extends string>(
  name: string extends Name ? Name : Name extends ServiceName ? Name : ServiceName,
) => ServiceOf<Name, ForCall, ForStream>;
