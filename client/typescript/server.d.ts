// The global `commons` of functions, apps, steps, migrations and tests. The output of `commons types` declares it.

import type { Services } from "./index.js";
import type { ServiceFactory } from "./installations.js";
import type { DatabaseName, IfDeclared, TypedTransaction } from "./tables.js";
import type { CommonsError } from "./transport.js";
import type { Declared, Json, Transaction } from "./types.js";

export interface ServerCallOptions {
  /** Names a write within this invocation, so that a retry finds it even if the calls before it differ. */
  key?: string;
}

export interface ServerStreamOptions {
  /** Closes the stream. */
  signal?: AbortSignal;
}

/** A failed call. */
export interface ServerError extends Error, Pick<CommonsError, "code" | "reason" | "outcome" | "failedAt" | "data"> {
  readonly detail: string;
}

/** A read with a type argument takes any table, and returns that type. */
interface ReadsOfGivenType {
  get<T extends object = never>(table: [T] extends [never] ? never : string, id: string): Promise<Declared<T> | null>;
  read<T extends object = never>(
    table: [T] extends [never] ? never : string,
    page?: Parameters<Transaction["read"]>[1],
  ): Promise<{ records: Declared<T>[]; versions: string[]; cursor: string }>;
}

type TransactionOf<Database extends string> = Database extends DatabaseName ? TypedTransaction<Database> & ReadsOfGivenType : Transaction;
/** A database's name is checked unless it is computed. */
type Checked<Database extends string> = Record<never, never> extends Record<Database, 0> ? Database : IfDeclared<DatabaseName, string>;

export type ServerClient = Services<ServerCallOptions, ServerStreamOptions> & {
  /** Returns the methods of an installed package or, in a package, those of `host.SERVICE`. */
  readonly service: ServiceFactory<ServerCallOptions, ServerStreamOptions>;
  /** Calls an endpoint without checking its name or types. */
  call<Reply = Json>(service: string, endpoint: string, request?: object, options?: ServerCallOptions): Promise<Reply>;
  /** Opens a stream without checking its name or types. */
  stream<Item = Json>(
    service: string,
    endpoint: string,
    request?: object,
    options?: ServerStreamOptions,
  ): Promise<ReadableStream<Item> & AsyncIterable<Item>> & AsyncIterable<Item>;
  /** Runs `callback` as one transaction of a database, and runs it again if what it read has changed. */
  transaction<R, Database extends string = string>(
    database: Database extends Checked<Database> ? Database : DatabaseName,
    callback: (tx: TransactionOf<Database>) => R | Promise<R>,
  ): Promise<R>;
};
