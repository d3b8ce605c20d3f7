// Fills one collection of TanStack DB for one user: first from the device, and then from `db.watch`.

import { deepEquals } from "@tanstack/db";
import { shownRow } from "./offline-merge.js";
import { isTemporary } from "./streams.js";
import { asCommonsError, wait } from "./transport.js";

/**
 * @import { SyncConfig } from "@tanstack/db"
 * @import { Queue } from "./offline-queue.js"
 * @import { OfflineStorage, Position, Versioned, Write } from "./offline-storage.js"
 * @import { Fields } from "./positions.js"
 * @import { StreamOptions } from "./types.js"
 * @typedef {Parameters<SyncConfig<Fields, string>["sync"]>[0]} Sync
 * @typedef {{ rows: Map<string, Versioned | undefined>, isWhole: boolean }} Changes With `isWhole`, they replace all rows.
 * @typedef {{ get(request: Fields, options: StreamOptions): Promise<Fields>, watch(request: Fields, options: StreamOptions): Promise<AsyncIterable<Fields>> }} Db
 * @typedef {object} Source
 * @property {OfflineStorage} storage
 * @property {Db} db Its calls are made as whoever is signed in, so none may begin after the signal has aborted.
 * @property {Fields & { table: string }} request
 * @property {string} collection Identifies the request.
 * @property {string} release
 * @property {(error: Error) => void} onError
 */

const RECONNECT_MS = 1000;
const REFUSED_PAUSE_MS = 30_000;
/** After this time without a connection, a collection that has never been loaded counts as ready. */
const OPEN_MS = 10_000;
/** How long a new record waits for the watch before a node is asked about it. */
const CONFIRM_MS = 1000;

/** @type {Position} */
const START = { version: 0, tableId: "" };

export class Rows {
  #source;
  #queue;
  #sync;
  #signal;
  /** A page cannot use the rows of an earlier release, because a migration has converted them since. */
  #key;
  /** @type {Map<string, Versioned>} */
  #stored = new Map();
  #position = START;
  /** What the collection has been given. @type {Map<string, Fields>} */
  #shown = new Map();
  #isConfirming = false;
  #isSaver = false;
  /** The changes that have arrived in this turn of the event loop. @type {(Changes & { position: Position }) | undefined} */
  #arrived;

  /** @param {Source} source @param {Queue} queue @param {Sync} sync @param {AbortSignal} signal Ends the work. */
  constructor(source, queue, sync, signal) {
    this.#source = source;
    this.#queue = queue;
    this.#sync = sync;
    this.#signal = signal;
    this.#key = `${source.release} ${source.collection}`;
    /** Resolves once the collection shows what the device has. */
    this.loaded = this.#load();
    this.loaded.then(() => Promise.all([this.#becomeSaver(), this.#follow()])).catch((error) => signal.aborted || sync.markError(error));
  }

  async #load() {
    const [{ position, rows }] = await Promise.all([this.#source.storage.rows(this.#queue.owner, this.#key), this.#queue.loaded]);
    if (this.#signal.aborted) return;
    this.#position = position ?? START;
    for (const { id, record, version } of rows) this.#stored.set(id, { record, version });
    const listener = (/** @type {Write[]} */ writes) => this.#show(writes.filter(({ table }) => table === this.#source.request.table).map(({ id }) => id));
    this.#queue.listeners.add(listener);
    this.#signal.addEventListener("abort", () => this.#queue.listeners.delete(listener));
    this.#show([...this.#stored.keys(), ...this.#writes().map(({ id }) => id)]);
    if (position || this.#shown.size) this.#sync.markReady();
  }

  #writes() {
    return this.#queue.all.filter(({ table }) => table === this.#source.request.table);
  }

  /** A watch says nothing of a new record that does not match its query, so this asks about each one that it has not reported. */
  async #confirmNewRecords() {
    const { collection, request, db } = this.#source;
    for (const write of this.#writes().filter((write) => write.collection === collection && this.#awaitsWatch(write))) {
      if (this.#signal.aborted) return;
      const error = await db.get({ ...request, id: write.id, fields: ["id"] }, { signal: this.#signal }).then(() => null, asCommonsError);
      if (error?.reason === "not_found") await this.#queue.change([write.number], (stored) => ({ ...stored, collection: "" }));
    }
  }

  /** @param {Write} write */
  #awaitsWatch({ op, id, result }) {
    return op === "create" && Number(result?.version) > this.#position.version && !this.#stored.has(id);
  }

  /** Gives the collection those of these rows that have changed. @param {string[]} ids */
  #show(ids) {
    if (!ids.length) return;
    const { begin, write, commit } = this.#sync;
    const watch = { collection: this.#source.collection, version: this.#position.version, release: this.#source.release };
    /** @type {Map<string, Write[]>} */
    const writes = new Map();
    for (const one of this.#writes()) writes.get(one.id)?.push(one) ?? writes.set(one.id, [one]);
    begin();
    for (const id of new Set(ids)) {
      const [old, value] = [this.#shown.get(id), shownRow(this.#stored.get(id), writes.get(id) ?? [], watch)];
      if (deepEquals(old, value)) continue;
      write(value ? { type: old ? "update" : "insert", value } : { type: "delete", key: id });
      if (value) this.#shown.set(id, value);
      else this.#shown.delete(id);
    }
    void commit();
    this.#confirmSoon();
  }

  #confirmSoon() {
    const isNeeded = () => !this.#signal.aborted && this.#writes().some((write) => write.collection === this.#source.collection && this.#awaitsWatch(write));
    if (this.#isConfirming || !isNeeded()) return;
    this.#isConfirming = true;
    void wait(CONFIRM_MS).then(() => this.#confirmNewRecords()).catch(this.#source.onError).finally(() => {
      this.#isConfirming = false;
      this.#confirmSoon();
    });
  }

  async #follow() {
    const signal = this.#signal;
    while (!signal.aborted) {
      const error = await this.#read(signal).then(() => null, asCommonsError);
      this.#applyArrived();
      if (signal.aborted) return;
      const isRefused = error && !isTemporary(error) && error.code < 500 && ![401, 408, 429].includes(error.code);
      if (isRefused) {
        // The user may no longer read these rows.
        this.#apply({ rows: new Map(), isWhole: true }, START);
        this.#source.onError(error);
      }
      this.#sync.markReady();
      await wait(isRefused ? REFUSED_PAUSE_MS : Math.max(error?.retryAfterMs ?? 0, RECONNECT_MS), signal);
    }
  }

  /** Follows one stream. A new set of all rows replaces the old one only when it is complete. @param {AbortSignal} signal */
  async #read(signal) {
    const request = { ...this.#source.request, existing: true, after: this.#position.version, table_id: this.#position.tableId };
    /** @type {Changes} */
    let changes = { rows: new Map(), isWhole: false };
    for await (const { op, id, record, record_version, version, table_id } of await this.#source.db.watch(request, { signal, resume: false, timeoutMs: OPEN_MS })) {
      if (op === "truncate") changes = { rows: new Map(), isWhole: true };
      else if (op !== "sync") changes.rows.set(id, op === "delete" ? undefined : { record, version: Number(record_version) });
      if (op !== "sync" && !Number(version)) continue;
      const position = { version: Number(version), tableId: table_id };
      if (!this.#arrived) setTimeout(() => this.#applyArrived());
      if (!this.#arrived || changes.isWhole) this.#arrived = { ...changes, position };
      else for (const [id, row] of changes.rows) this.#arrived.rows.set(id, row);
      this.#arrived.position = position;
      changes = { rows: new Map(), isWhole: false };
    }
  }

  #applyArrived() {
    const arrived = this.#arrived;
    this.#arrived = undefined;
    if (arrived) this.#apply(arrived, arrived.position);
  }

  /** @param {Changes} changes @param {Position} position */
  #apply({ rows, isWhole }, position) {
    if (this.#signal.aborted) return;
    const [from, replaced] = [this.#position, isWhole ? [...this.#stored.keys()] : []];
    if (isWhole) this.#stored.clear();
    for (const [id, row] of rows) {
      if (row) this.#stored.set(id, row);
      else this.#stored.delete(id);
    }
    this.#position = position;
    this.#show([...replaced, ...rows.keys(), ...this.#writes().filter(({ op }) => op === "create").map(({ id }) => id)]);
    this.#sync.markReady();
    if (this.#isSaver) this.#save(from, { rows, isWhole });
  }

  /** One tab stores the rows, because the watches of two tabs may report different steps on their way to the same result. */
  async #becomeSaver() {
    const loadedAt = this.#position;
    await navigator.locks.request(`commons.offline.${this.#queue.owner} ${this.#key}`, { signal: this.#signal }, async () => {
      this.#isSaver = true;
      if (this.#position !== loadedAt) this.#save(this.#position, { rows: new Map(), isWhole: false });
      if (!this.#signal.aborted) await new Promise((resolve) => this.#signal.addEventListener("abort", resolve));
    });
  }

  /** Stores the changes that have led to the present position, or all rows if the device does not have `from`. @param {Position} from @param {Changes} changes */
  #save(from, { rows, isWhole }) {
    const position = this.#position;
    this.#source.storage.saveRows(this.#queue.owner, this.#key, (saved) => {
      if (this.#signal.aborted) return undefined;
      if (!isWhole && deepEquals(saved, from)) return { position, rows, isWhole };
      return !isWhole && deepEquals(saved, this.#position) ? undefined : { position: this.#position, rows: this.#stored, isWhole: true };
    }).catch(this.#source.onError);
  }
}
