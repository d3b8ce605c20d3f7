import type { Commons, DbWatchPageRequest } from "./index.js";
import type { ForTable, IfDeclared, Path, Selected, TableName } from "./tables.js";
import type { CommonsError } from "./transport.js";
import type { Auth } from "./types.js";

/** Returns the user who is signed in, and renders again when that changes, also through another tab. */
export function useSession(client: Commons): Pick<Auth, "user" | "signIn" | "signUp"> & { signOut(): Promise<void> };

export interface LivePage<T> {
  /** Components with the same request share this list, so copy it before you sort it. */
  readonly records: readonly T[];
  /** The version of each record, which `if_version` takes. */
  readonly versions: readonly string[];
  /** It is empty unless more records follow. */
  readonly cursor: string;
  /** The number of records on all pages, if the request has `total`. */
  readonly total: number | undefined;
  /** Whether the first page for this request and user has yet to arrive. */
  readonly loading: boolean;
  /**
   * Whether the page is being kept current. It is false while the page loads, has an error or reconnects, and while it
   * lacks a write to its table that `client.db` or `client.transaction` has returned from.
   */
  readonly connected: boolean;
  /** Why the page cannot be read. The hook keeps trying. A request that changes on every render gets `unstable_request`. */
  readonly error: CommonsError | null;
}

export interface LiveQueryOptions<T = object> {
  /** The reply of `db.read` to the first request, which a server has rendered. It is shown until the live page arrives. */
  initial?: { records: readonly T[]; versions?: readonly string[]; cursor?: string; total?: number | undefined } | undefined;
  /** Keeps the records of the previous request while a changed one loads. Those of another user are never kept. */
  keepPrevious?: boolean;
}

/** Keeps a page of `db.read` current. Requests are compared by value, and without one nothing is read. */
export const useLiveQuery: IfDeclared<
  <Name extends TableName, Chosen extends Path<Name> = never>(
    client: Commons,
    request: (ForTable<DbWatchPageRequest, Name> & { fields?: Chosen[] }) | null | undefined | false,
    options?: LiveQueryOptions,
  ) => LivePage<Selected<Name, Chosen>>,
  <T extends object = { [key: string]: unknown }>(
    client: Commons,
    request: DbWatchPageRequest | null | undefined | false,
    options?: LiveQueryOptions,
  ) => LivePage<T>
>;
