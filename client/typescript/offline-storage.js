// Keeps the rows and the queued writes of `commons-client/tanstack` in IndexedDB. Every key begins with its owner, which
// names an account and a user.
//
// Pages of later releases must be able to read the writes, so their fields keep their meaning.

/**
 * @import { Fields } from "./positions.js"
 * @typedef {{ record: Fields, version: number }} Versioned
 * @typedef {{ version: number, tableId: string }} Position Where a watch continues.
 * @typedef {{ id: string, name: string, type: string, size: number }} FileValue
 * @typedef {{ detail: string, code: number, reason: string, outcome: string, source: string, failed_at?: object | undefined }} Failure
 */

/**
 * @typedef {object} Write One edit of one record.
 * @property {number} number Its place in the queue.
 * @property {string} owner
 * @property {"waiting" | "refused" | "sent"} state
 * @property {"create" | "update" | "delete"} op
 * @property {string} table
 * @property {string} collection The collection in which it was made. Only that one shows a new record.
 * @property {string} id
 * @property {Fields} base The record as its author saw it.
 * @property {number} seen The version of `base`, or 0 if the record had not been stored yet.
 * @property {string[]} [unwritten] The fields that had their new values already.
 * @property {Fields} changes The new values. A field that is removed is `undefined`.
 * @property {string} release The release of the page, or an empty string.
 * @property {Record<string, Blob>} blobs The content of each new file, by the id that stands for it.
 * @property {Record<string, { key: string, at: number, file?: FileValue }>} uploads The upload of each of those.
 * @property {Attempt | undefined} [attempt] The request that may have reached a node.
 * @property {{ error: Failure, current: Versioned | undefined }} [refusal]
 * @property {{ at: number, from: number | undefined, version: number }} [result] It has changed the version `from`, and every
 *   record with at least `version` has the change.
 */

/** @typedef {{ key: string, at: number, from: number, endpoint: string, request: Fields }} Attempt */

/** @type {<T>(request: IDBRequest<T>) => Promise<T>} */
const resultOf = (request) => new Promise((resolve, reject) => {
  request.onsuccess = () => resolve(request.result);
  request.onerror = () => reject(request.error);
});

/** The keys that begin with these parts. An array sorts after every string. @param {string[]} prefix */
const under = (...prefix) => IDBKeyRange.bound(prefix, [...prefix, []]);

export class OfflineStorage {
  #database;

  constructor() {
    const request = indexedDB.open("commons.offline", 1);
    request.onupgradeneeded = () => {
      request.result.createObjectStore("rows");
      request.result.createObjectStore("positions");
      request.result.createObjectStore("writes", { keyPath: "number", autoIncrement: true }).createIndex("owner", "owner");
    };
    this.#database = resultOf(request);
  }

  /**
   * Returns the result of `work` once its transaction has committed. Writes exist nowhere else, so they wait for the disk.
   * @template T
   * @param {string[]} names @param {IDBTransactionMode} mode @param {(...stores: IDBObjectStore[]) => Promise<T>} work
   */
  async #transact(names, mode, work) {
    const transaction = (await this.#database).transaction(names, mode, { durability: names.includes("writes") ? "strict" : "relaxed" });
    const committed = new Promise((resolve, reject) => {
      transaction.oncomplete = resolve;
      transaction.onabort = () => reject(transaction.error);
    });
    const [result] = await Promise.all([work(...names.map((name) => transaction.objectStore(name))), committed]);
    return result;
  }

  /** @param {string} owner @returns {Promise<Write[]>} */
  writes(owner) {
    return this.#transact(["writes"], "readonly", (writes) => resultOf(writes.index("owner").getAll(owner)));
  }

  /** @param {number[]} numbers @returns {Promise<(Write | undefined)[]>} */
  writesAt(numbers) {
    return this.#transact(["writes"], "readonly", (writes) => Promise.all(numbers.map((number) => resultOf(writes.get(number)))));
  }

  /** Returns the numbers of the new writes. @param {Omit<Write, "number">[]} added */
  addWrites(added) {
    return this.#transact(["writes"], "readwrite", (writes) => Promise.all(added.map((write) => resultOf(writes.add(write)).then(Number))));
  }

  /**
   * Replaces those writes that still exist, or deletes one if `change` returns nothing.
   * @param {number[]} numbers @param {(write: Write) => Write | undefined} change
   */
  changeWrites(numbers, change) {
    return this.#transact(["writes"], "readwrite", async (writes) => {
      for (const old of await Promise.all(numbers.map((number) => resultOf(writes.get(number))))) {
        const write = old && change(old);
        if (write) writes.put(write);
        else if (old) writes.delete(old.number);
      }
    });
  }

  /**
   * @param {string} owner @param {string} collection
   * @returns {Promise<{ position: Position | undefined, rows: (Versioned & { id: string })[] }>}
   */
  rows(owner, collection) {
    return this.#transact(["positions", "rows"], "readonly", async (positions, rows) => {
      const [position, all] = await Promise.all([resultOf(positions.get([owner, collection])), resultOf(rows.getAll(under(owner, collection)))]);
      return { position, rows: all };
    });
  }

  /**
   * Stores rows together with their position. `choose` decides by the stored position which rows those are.
   * @param {string} owner @param {string} collection
   * @param {(stored: Position | undefined) => { position: Position, rows: Map<string, Versioned | undefined>, isWhole: boolean } | undefined} choose
   */
  saveRows(owner, collection, choose) {
    return this.#transact(["positions", "rows"], "readwrite", async (positions, rows) => {
      const chosen = choose(await resultOf(positions.get([owner, collection])));
      if (!chosen) return;
      if (chosen.isWhole) rows.delete(under(owner, collection));
      for (const [id, row] of chosen.rows) {
        if (row) rows.put({ ...row, id }, [owner, collection, id]);
        else rows.delete([owner, collection, id]);
      }
      positions.put(chosen.position, [owner, collection]);
    });
  }

  /**
   * Deletes the rows and the sent writes of an account's users. Their unsent writes stay until they sign in again.
   * @param {string} account @param {string | undefined} spared The owner who is signed in.
   * @param {string} release That owner loses only the rows of other releases.
   */
  forgetUsers(account, spared, release) {
    const isForgotten = (/** @type {string} */ owner) => owner.startsWith(`${account}/`) && owner !== spared;
    return this.#transact(["positions", "rows", "writes"], "readwrite", async (positions, rows, writes) => {
      for (const [owner, collection] of /** @type {[string, string][]} */ (await resultOf(positions.getAllKeys()))) {
        const isOutdated = owner === spared && !collection.startsWith(`${release} `);
        if (isForgotten(owner) || isOutdated) for (const store of [positions, rows]) store.delete(under(owner, collection));
      }
      for (const { owner, state, number } of await resultOf(writes.getAll())) {
        if (isForgotten(owner) && state === "sent") writes.delete(number);
      }
    });
  }
}
