// Joins TanStack DB to a database, so that a page works without a connection. `tanstack.d.ts` documents it.
//
// TanStack DB holds back incoming rows while one of its transactions is open. A transaction therefore ends as soon as its
// edits are in the queue, and from then on the collection is given rows that include them.

import { createCollection } from "@tanstack/db";
import { Auth } from "./auth.js";
import { transports } from "./client.js";
import { fileName } from "./files.js";
import { toPlainJson } from "./json.js";
import { isFile, withValues } from "./offline-merge.js";
import { Queue } from "./offline-queue.js";
import { Rows } from "./offline-rows.js";
import { OfflineStorage } from "./offline-storage.js";
import { accountOf } from "./sessions.js";
import { anySignal, encode, nodeError, randomKey } from "./transport.js";

/**
 * @import { Collection, PendingMutation } from "@tanstack/db"
 * @import { Source, Sync } from "./offline-rows.js"
 * @import { Write } from "./offline-storage.js"
 * @import { Fields } from "./positions.js"
 * @import { OfflineOptions, Refusal } from "./tanstack.js"
 * @typedef {{ auth: Auth, db: Source["db"] }} OfflineClient
 */

/** The properties that TanStack DB and this module add to a row. */
const ADDED = ["$collectionId", "$hasPendingWrites", "$key", "$origin", "$synced", "_unsent", "_version"];
/** The id of a file that has not been uploaded begins with this. */
const UNSENT = "unsent:";
const OPS = /** @type {const} */ ({ insert: "create", update: "update", delete: "delete" });

/** @type {(row: Fields) => Fields} */
const ownFields = (row) => Object.fromEntries(Object.entries(row).filter(([name]) => !ADDED.includes(name)));

/** A field that is `undefined` stays, because it is to be removed. @type {(row: Fields) => Fields} */
const plainFields = (row) => ({ ...ownFields(row), ...toPlainJson(ownFields(row), "the row", { bytes: refuseBytes }) });

/** @type {(code: number, reason: string, detail: string) => Error} */
const notRun = (code, reason, detail) => nodeError({ detail, code, reason, outcome: "not_run", source: "client" });

/** @param {Fields} row */
function keyOf(row) {
  const id = row._id ?? row.id;
  if (id === undefined || id === null || id === "") throw new TypeError("id: a new row needs one, such as crypto.randomUUID()");
  return String(id);
}

/** @param {OfflineClient} client @param {OfflineOptions} [options] */
export const offline = (client, options = {}) => new OfflineStore(client, options);

class OfflineStore {
  #client;
  #transport;
  #options;
  #storage;
  #closed = new AbortController();
  /** The queue of the user who is signed in. @type {Queue | undefined} */
  #queue;
  /** @type {Map<string, Collection<Fields, string>>} */
  #collections = new Map();
  /** Each fills a running collection for the current user. @type {Set<() => void>} */
  #fillers = new Set();
  /** The attached files that no edit has used yet. @type {Map<string, Blob>} */
  #attached = new Map();
  /** @type {Set<() => void>} */
  #listeners = new Set();
  /** The refusals by their writes' numbers. @type {Map<number, Refusal>} */
  #refusals = new Map();
  /** The edits that are not in the queue yet. @type {Set<Promise<unknown>>} */
  #saving = new Set();
  pending = 0;
  /** @type {Refusal[]} */
  refused = [];

  /** @param {OfflineClient} client @param {OfflineOptions} options */
  constructor(client, options) {
    const transport = transports.get(client);
    if (!transport || !(client.auth instanceof Auth)) throw new TypeError("offline needs a client of this package that keeps its own session");
    if (!globalThis.navigator?.locks) throw new Error("offline needs a page that is served over HTTPS or from localhost");
    this.#client = client;
    this.#transport = transport;
    this.#options = options;
    this.#storage = new OfflineStorage();
    this.#closed.signal.addEventListener("abort", client.auth.onChange(() => this.#follow()));
    this.#follow();
  }

  get error() {
    return this.#current?.error ?? null;
  }

  /** A session's signal aborts at once, whereas `onChange` reports its end a moment later. */
  get #current() {
    return this.#queue?.signal.aborted ? undefined : this.#queue;
  }

  /** Starts to serve whoever is signed in now. */
  #follow() {
    const { session } = this.#client.auth;
    if (this.#current || this.#closed.signal.aborted) return;
    const account = accountOf(session?.accessToken) ?? this.#queue?.owner.split("/")[0] ?? accountOf(this.#transport.token) ?? "";
    const owner = session && `${account}/${session.stored.user.id}`;
    this.#storage.forgetUsers(account, owner, this.#transport.release).catch((error) => this.#report(error));
    if (session && owner) {
      const signal = anySignal(session.signal, this.#closed.signal);
      this.#queue = new Queue(this.#storage, owner, { transport: this.#transport, session, signal });
      this.#queue.listeners.add(() => this.#update());
      signal.addEventListener("abort", () => {
        this.#attached.clear();
        this.#update();
      });
    }
    for (const fill of this.#fillers) fill();
  }

  /** @param {Error} error */
  #report(error) {
    (this.#options.onError ?? console.error)(error);
  }

  #update() {
    const queue = this.#current;
    const [all, known] = [queue?.all ?? [], this.#refusals];
    this.pending = all.filter(({ state }) => state === "waiting").length;
    this.#refusals = new Map();
    for (const write of all) {
      if (queue && write.state === "refused") this.#refusals.set(write.number, known.get(write.number) ?? this.#announce(queue, write));
    }
    const refused = [...this.#refusals.values()];
    if (refused.length !== this.refused.length || refused.some((one, at) => one !== this.refused[at])) this.refused = refused;
    for (const listener of this.#listeners) queueMicrotask(listener);
  }

  /** @param {Queue} queue @param {Write} write @returns {Refusal} */
  #announce(queue, { number, op, table, id, base, changes, refusal }) {
    const current = refusal?.current;
    /** Another tab may have dealt with it. @param {(write: Write) => Write | undefined} change */
    const resolve = (change) => queue.change([number], (write) => (write.state === "refused" ? change(write) : write));
    /** The user has now seen the current record. @type {(write: Write) => Partial<Write>} */
    const rebased = (write) => (current ? { op: op === "create" ? "update" : op, base: overwritten(write, current.record), seen: current.version } : {});
    const made = {
      write: { op, table, id, record: withValues(base, changes), fields: Object.keys(changes) },
      error: nodeError({ ...refusal?.error }),
      current: current?.record ?? null,
      discard: () => resolve(() => undefined),
      /** Values that this page has chosen have the form of its release. @param {Fields} [values] */
      retry: async (values) => {
        const corrected = values && { changes: { ...changes, ...plainFields(values) }, release: this.#transport.release };
        await resolve((write) => ({ ...write, ...corrected, ...rebased({ ...write, ...corrected }), state: "waiting" }));
      },
    };
    queueMicrotask(() => queue.signal.aborted || this.#options.onRefused?.(made));
    if (!this.#options.onRefused && !this.#listeners.size) console.warn(`commons: an edit of ${table} was refused, and waits in store.refused: ${made.error.message}`);
    return made;
  }

  subscribe = (/** @type {() => void} */ listener) => {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  };

  /** @param {{ table: string, query?: string, params?: Fields }} request */
  collection({ table: name, query, params, ...others }) {
    if (!/^[^/]+\/[^/]+$/.test(name)) throw new TypeError("table: must be a table of a database, such as shop/orders");
    if (Object.keys(others).length) throw new TypeError(`${Object.keys(others)[0]}: a collection takes only table, query and params`);
    const table = name.toLowerCase().replaceAll("-", "_");
    const key = encode({ table, query, params });
    const collection = this.#collections.get(key) ?? this.#create(JSON.parse(key), key);
    this.#collections.set(key, collection);
    return collection;
  }

  /** @param {Source["request"]} request @param {string} key @returns {Collection<Fields, string>} */
  #create(request, key) {
    /** @type {Source} */
    const source = {
      storage: this.#storage,
      db: this.#client.db,
      request,
      collection: key,
      release: this.#transport.release,
      onError: (error) => this.#report(error),
    };
    /** @type {Rows | undefined} */
    let rows;
    /** @param {Sync} sync */
    const start = (sync) => {
      const stopped = new AbortController();
      const fill = () => {
        const queue = this.#current;
        if (!queue) return sync.markReady();
        rows = new Rows(source, queue, sync, anySignal(queue.signal, stopped.signal));
        queue.signal.addEventListener("abort", () => empty(sync), { signal: stopped.signal });
      };
      this.#fillers.add(fill);
      fill();
      return () => {
        this.#fillers.delete(fill);
        stopped.abort();
      };
    };
    /** @param {{ transaction: { mutations: PendingMutation<Fields>[] } }} edit */
    const save = async ({ transaction }) => void (await Promise.all([this.#save(source, transaction.mutations), rows?.loaded]));
    // A collection that no component shows must still be kept current, for the time without a connection.
    return createCollection({ getKey: keyOf, startSync: true, gcTime: 0, sync: { sync: start, rowUpdateMode: "full" }, onInsert: save, onUpdate: save, onDelete: save });
  }

  /** @param {Source} source @param {PendingMutation<Fields>[]} mutations */
  async #save(source, mutations) {
    try {
      const queue = this.#current;
      if (!queue) throw notRun(401, "sign_in_required", "an edit needs a user who is signed in");
      const writes = mutations.map((mutation) => this.#writeOf(source, mutation));
      const saving = queue.add(writes);
      this.#saving.add(saving);
      await saving.finally(() => this.#saving.delete(saving));
      for (const { blobs } of writes) for (const id of Object.keys(blobs)) this.#attached.delete(id);
    } catch (error) {
      // TanStack DB takes the edit back without a word.
      this.#report(/** @type {Error} */ (error));
      throw error;
    }
  }

  /** @param {Source} source @param {PendingMutation<Fields>} mutation @returns {Omit<Write, "number" | "owner">} */
  #writeOf({ request: { table }, collection, release }, { type, key, original, changes: given }) {
    const changes = type === "delete" ? {} : plainFields(given);
    const files = Object.values(changes).flat().filter(isFile);
    const base = toPlainJson(ownFields(original), "the row");
    const known = Object.values(base).flat().map((file) => file?.id);
    const added = files.filter(({ id }) => id.startsWith(UNSENT) && !known.includes(id));
    const blobs = Object.fromEntries(added.map((file) => [file.id, this.blob(file)]).filter(([, blob]) => blob));
    const { _version: seen = 0 } = /** @type {Fields} */ (original);
    return { state: "waiting", op: OPS[type], table, collection, id: String(key), base, seen, changes, release, blobs, uploads: {} };
  }

  /** @param {Blob} blob */
  attach(blob) {
    const id = UNSENT + randomKey();
    this.#attached.set(id, blob);
    return { id, name: fileName(blob, "file"), type: blob.type, size: blob.size };
  }

  /** @param {{ id: string }} file */
  blob({ id }) {
    const ofWrite = (/** @type {Write} */ { blobs, uploads }) => blobs[Object.keys(uploads).find((own) => uploads[own].file?.id === id) ?? id];
    return this.#attached.get(id) ?? this.#current?.all.map(ofWrite).find(Boolean);
  }

  async signOut({ discard = false } = {}) {
    const queue = this.#current;
    await Promise.allSettled(this.#saving);
    await queue?.reload();
    const unsent = queue?.all.filter(({ state }) => state !== "sent") ?? [];
    if (unsent.length && !discard) throw notRun(409, "unsent_edits", `signing out would discard unsent edits (${unsent.length})`);
    await queue?.change(unsent.map(({ number }) => number), () => undefined);
    // The session ends on this device at once. Without a connection, the node lets it expire.
    this.#client.auth.signOut().catch(() => {});
    if (queue) await this.#storage.forgetUsers(queue.owner.split("/")[0], undefined, "");
  }

  close() {
    this.#closed.abort();
  }
}

/**
 * Returns the base on which a write replaces the current values. A list of files keeps its own, because it is merged.
 * @param {Write} write @param {Fields} current
 */
function overwritten({ op, base, changes }, current) {
  const isOfFiles = (/** @type {string} */ name) => Array.isArray(changes[name]) && [...changes[name], ...[base[name] ?? []].flat()].some(isFile);
  return op === "delete" ? current : { ...current, ...Object.fromEntries(Object.keys(changes).filter(isOfFiles).map((name) => [name, base[name]])) };
}

/** @param {unknown} _ @param {(string | number)[]} path @returns {never} */
function refuseBytes(_, path) {
  throw new TypeError(`${path.join(".")}: put store.attach(file) into a row, and not the file itself`);
}

/** @param {Sync} sync */
function empty({ begin, truncate, commit }) {
  begin();
  truncate();
  void commit();
}
