// Runs a callback as a transaction of a database. Functions use this file too.
//
// The callback reads normally, and its writes are collected. One `db.Transact` then makes the writes, provided that
// every read still gives the same result. `types.d.ts` documents the methods.

import { isFileOfField } from "./files.js";
import { isPlainJson, toPlainJson } from "./json.js";

/**
 * @import { Upload } from "./files.js"
 * @typedef {Record<string, any>} DbFields
 * @typedef {(endpoint: "Read" | "Count" | "Transact", request: DbFields, options?: { uploads: Upload[] }) => Promise<DbFields>} DbCall
 */

const TRANSACTION_ATTEMPTS = 20;
const CONFLICT_PAUSE_MS_MAX = 500;

class Transaction {
  #call;
  #request;
  #isOver = false;

  /**
   * @param {DbCall} call
   * @param {string} database
   */
  constructor(call, database) {
    this.#call = call;
    this.#request = { database, checks: /** @type {DbFields[]} */ ([]), writes: /** @type {DbFields[]} */ ([]) };
  }

  /** @param {string} table @param {string} id */
  async get(table, id) {
    if (!id) throw new TypeError("id: must not be empty");
    const { records, versions } = await this.#read("Read", table, { id });
    this.#request.checks.push({ table, id, version: versions[0] ?? 0 });
    return records[0] ?? null;
  }

  /** @param {string} table @param {DbFields} [page] */
  async read(table, { query, params, orderBy, order, limit, offset, cursor, fields, ...others } = {}) {
    refuseOptions(others);
    const asked = snapshot({ query, params, orderBy, order, limit, offset, cursor });
    const reply = await this.#read("Read", table, { ...asked, fields });
    this.#request.checks.push({ table, ...asked, versions: [...reply.versions], more: reply.cursor !== "" });
    return reply;
  }

  /** @param {string} table @param {DbFields} [filter] */
  async count(table, { query, params, ...others } = {}) {
    refuseOptions(others);
    const asked = snapshot({ query, params });
    const { count } = await this.#read("Count", table, asked);
    this.#request.checks.push({ table, ...asked, count });
    return count;
  }

  /** @param {string} table @param {DbFields} record */
  create(table, record) {
    this.#write({ op: "create", table, record });
  }

  /** @param {string} table @param {string} id @param {DbFields} record @param {DbFields} [changes] */
  update(table, id, record, changes) {
    this.#write({ ...changes, op: "update", table, id, record });
  }

  /** @param {string} table @param {string | { on: string[] }} id @param {DbFields} record @param {DbFields} [changes] */
  upsert(table, id, record, changes) {
    const target = typeof id === "object" && id?.on ? { on: id.on } : { id };
    this.#write({ ...changes, op: "upsert", table, ...target, record });
  }

  /** @param {string} table @param {string} id @param {DbFields} [condition] */
  delete(table, id, condition) {
    this.#write({ ...condition, op: "delete", table, id });
  }

  /** @param {"Read" | "Count"} endpoint @param {string} table @param {DbFields} request */
  #read(endpoint, table, request) {
    if (this.#request.writes.length) throw new TypeError("a transaction must make all its reads before its writes");
    return this.#call(endpoint, { ...request, table: table.includes("/") ? table : `${this.#request.database}/${table}` });
  }

  /** @param {DbFields} write */
  #write(write) {
    if (this.#isOver) throw new TypeError("the transaction is over: await every step inside the callback");
    this.#request.writes.push(snapshot(write));
  }

  /**
   * Runs `callback`, and commits. Returns a function that gives its result, or `undefined` after a conflict.
   * @template T
   * @param {Transaction} tx
   * @param {(tx: Transaction) => T | Promise<T>} callback
   * @param {boolean} isLast Whether a conflict is thrown.
   * @param {Upload[]} uploads All attempts share this list, so that a file is uploaded once.
   */
  static async attempt(tx, callback, isLast, uploads) {
    /** @type {() => T} */
    let finish;
    try {
      const value = await callback(tx);
      finish = () => value;
    } catch (error) {
      // The error may come from reads that never held together, so they are still checked.
      tx.#request.writes = [];
      finish = () => {
        throw error;
      };
    }
    tx.#isOver = true;
    try {
      if (tx.#request.checks.length || tx.#request.writes.length) await tx.#call("Transact", tx.#request, { uploads });
    } catch (error) {
      if (isLast || /** @type {DbFields} */ (error)?.reason !== "conflict") throw error;
      return undefined;
    }
    return finish;
  }
}

/**
 * Copies a request, because it is sent later and the callback may change its objects meanwhile. Files stay as they are.
 * @param {DbFields} value
 * @returns {DbFields}
 */
function snapshot(value) {
  if (isPlainJson(value)) return JSON.parse(JSON.stringify(value));
  return toPlainJson(value, "the request", { bytes: (binary, path) => (isFileOfField(binary, path) ? binary : undefined) });
}

/** @param {DbFields} options */
function refuseOptions(options) {
  const [name] = Object.keys(options);
  if (name) throw new TypeError(`${name}: a read in a transaction has no such option`);
}

/**
 * @template T
 * @param {DbCall} call Each `Transact` must get a new request id, and keep it for its own retries.
 * @param {string} database
 * @param {(tx: Transaction) => T | Promise<T>} callback
 * @returns {Promise<T>}
 */
export async function runTransaction(call, database, callback) {
  /** @type {Upload[]} */
  const uploads = [];
  for (let attempt = 1; ; attempt++) {
    const finish = await Transaction.attempt(new Transaction(call, database), callback, attempt === TRANSACTION_ATTEMPTS, uploads);
    if (finish) return finish();
    const pauseMs = Math.random() * Math.min(5 * 2 ** attempt, CONFLICT_PAUSE_MS_MAX);
    await new Promise((resolve) => setTimeout(resolve, pauseMs));
  }
}
