import type { Collection, NonSingleResult, UtilsRecord } from "@tanstack/db";
import type { Commons } from "./index.js";
import type { IfDeclared, NewRow, Row, StoredFile, TableName } from "./tables.js";
import type { CommonsError } from "./transport.js";

type Fields = { [key: string]: unknown };

/** A row of a collection. */
export type OfflineRow<T> = T & {
  /** Whether the row has an edit that has not been sent yet. */
  readonly _unsent?: boolean;
};

/** A collection of TanStack DB whose rows are `T`, and whose new rows are `New`. */
export type OfflineCollection<T extends object, New extends object = T> = Collection<OfflineRow<T>, string, UtilsRecord, never, New & { id: string }> & NonSingleResult;

/** An edit that was not applied. It is kept, also through a reload, until `discard` or `retry` is called. */
export interface Refusal {
  /** `record` is the user's version of the record, and `fields` are those that they have changed. */
  readonly write: { op: "create" | "update" | "delete"; table: string; id: string; record: Fields; fields: string[] };
  /** Its `reason` is `conflict`, `unknown_outcome`, or that of the database's refusal. */
  readonly error: CommonsError;
  /** The stored version at the time of the refusal, or `null` if there is none that the user may read. */
  readonly current: Fields | null;
  /** Gives the edit up. */
  discard(): Promise<void>;
  /**
   * Sends the edit again, with `values` in place of its own for those fields. It replaces the values of `current`, but none that
   * were written after those. After `outdated_release`, pass the values in their converted form.
   */
  retry(values?: Fields): Promise<void>;
}

export interface OfflineOptions {
  /** Called once for each entry of `refused`, in every tab, and again after a reload. */
  onRefused?: (refusal: Refusal) => void;
  /** Called if an edit cannot be queued, rows cannot be stored, or a node refuses a collection. Default: `console.error`. */
  onError?: (error: Error) => void;
}

interface Filter {
  query?: string;
  params?: Fields;
}

export interface OfflineStore {
  /** Returns the records of a table that match `query` and that the user may read. Equal requests get the same collection. */
  readonly collection: IfDeclared<
    <Name extends TableName>(request: { table: Name } & Filter) => OfflineCollection<Row<Name>, StoredFiles<NewRow<Name>>>,
    <T extends object = Fields>(request: { table: string } & Filter) => OfflineCollection<T>
  >;
  /** The number of edits that wait to be sent. */
  readonly pending: number;
  /** The edits that were not applied. The list stays the same object until it changes. */
  readonly refused: readonly Refusal[];
  /** Why the waiting edits could not be sent at this tab's last try. */
  readonly error: CommonsError | null;
  /** Calls `listener` when one of those three may have changed, and returns a function that stops this. */
  readonly subscribe: (listener: () => void) => () => void;
  /** Returns what stands for a file in a file field. The edit that uses it keeps the file on the device until it is uploaded. */
  attach(file: Blob): StoredFile;
  /** Returns the content of a file that has not been sent yet. */
  blob(file: { id: string }): Blob | undefined;
  /** Signs the user out, and deletes their data from the device. It throws `unsent_edits` if there are any, unless `discard` is set. */
  signOut(options?: { discard?: boolean }): Promise<void>;
  /** Empties the collections and stops sending. What the device has stored stays. */
  close(): void;
}

type Attached<Value> = Value extends Blob ? never : Value extends (infer Item)[] ? Attached<Item>[] : Value;
type StoredFiles<Fields> = { [Name in keyof Fields]: Attached<Fields[Name]> };

/** Returns a store that keeps the rows and the edits of whoever is signed in on this device. Make one for each page. */
export function offline(client: Commons, options?: OfflineOptions): OfflineStore;
