// The writes of one user, which all tabs share. Whichever tab has the lock sends the waiting ones in their order.
//
// A write that has been sent stays for a while, so that it is shown until the watches have reported it.

import { advance } from "./offline-delivery.js";
import { asCommonsError, wait } from "./transport.js";

/**
 * @import { Session } from "./auth.js"
 * @import { OfflineStorage, Write } from "./offline-storage.js"
 * @import { CommonsError, Transport } from "./transport.js"
 */

const RETRY_MS_MIN = 500;
const RETRY_MS_MAX = 5000;
const SENT_KEPT_MAX = 100;
const SENT_KEPT_MS = 86_400_000;

export class Queue {
  #storage;
  #sender;
  #name;
  #channel;
  /** @type {Map<number, Write>} */
  #writes = new Map();
  /** Ends the sender's wait for a write. */
  #wake = () => {};
  /** Each is called with the writes that have been added, changed or removed. @type {Set<(writes: Write[]) => void>} */
  listeners = new Set();
  /** Why the waiting writes could not be sent at the last try. @type {CommonsError | null} */
  error = null;

  /**
   * @param {OfflineStorage} storage @param {string} owner
   * @param {{ transport: Transport, session: Session, signal: AbortSignal }} sender The queue stops when `signal` aborts.
   */
  constructor(storage, owner, sender) {
    this.#storage = storage;
    this.#sender = sender;
    this.#name = `commons.offline.${owner}`;
    this.owner = owner;
    this.signal = sender.signal;
    this.#channel = new BroadcastChannel(this.#name);
    this.#channel.onmessage = ({ data }) => this.#reread(data);
    this.signal.addEventListener("abort", () => {
      this.#channel.onmessage = null;
      this.#wake();
    });
    /** Resolves once the stored writes are known. */
    this.loaded = this.reload();
    void this.#keepSending();
  }

  /** The writes in their order. */
  get all() {
    return [...this.#writes.values()].sort((one, other) => one.number - other.number);
  }

  /** @param {Omit<Write, "number" | "owner">[]} writes */
  async add(writes) {
    await this.#announce(await this.#storage.addWrites(writes.map((write) => ({ ...write, owner: this.owner }))));
  }

  /** @param {number[]} numbers @param {(write: Write) => Write | undefined} change */
  async change(numbers, change) {
    await this.#storage.changeWrites(numbers, change);
    await this.#announce(numbers);
  }

  async reload() {
    const known = [...this.#writes.keys()];
    const stored = await this.#storage.writes(this.owner);
    this.#replace(known, stored);
  }

  /** @param {number[]} numbers */
  #announce(numbers) {
    this.#channel.postMessage(numbers);
    return this.#reread(numbers);
  }

  /** @param {number[]} numbers */
  async #reread(numbers) {
    this.#replace(numbers, (await this.#storage.writesAt(numbers)).filter((write) => write !== undefined));
  }

  /** @param {number[]} numbers @param {Write[]} stored */
  #replace(numbers, stored) {
    const old = numbers.flatMap((number) => this.#writes.get(number) ?? []);
    for (const number of numbers) this.#writes.delete(number);
    for (const write of stored) this.#writes.set(write.number, write);
    this.#notify([...old, ...stored]);
    this.#wake();
  }

  /** @param {Write[]} writes */
  #notify(writes) {
    if (!this.signal.aborted) for (const listener of [...this.listeners]) listener(writes);
  }

  /** @param {CommonsError | null} error */
  #setError(error) {
    if (error === this.error) return;
    this.error = error;
    this.#notify([]);
  }

  #next() {
    return this.all.find(({ state }) => state === "waiting");
  }

  async #keepSending() {
    for (let pause = RETRY_MS_MIN; !this.signal.aborted; ) {
      try {
        await navigator.locks.request(this.#name, { signal: this.signal }, () => this.#sendAll());
        pause = RETRY_MS_MIN;
        this.#setError(null);
        while (!this.#next() && !this.signal.aborted) await new Promise((resolve) => (this.#wake = () => resolve(undefined)));
      } catch (cause) {
        if (this.signal.aborted) return;
        this.#setError(asCommonsError(cause));
        await wait(Math.max(this.error?.retryAfterMs ?? 0, pause), this.signal);
        pause = Math.min(2 * pause, RETRY_MS_MAX);
      }
    }
  }

  /**
   * An edit of a record whose creation was refused becomes part of that creation, which is then tried again. Any record that has its id is somebody else's.
   * @param {Write} edit @param {Write[]} ofRecord
   */
  async #joinRefusedCreation(edit, ofRecord) {
    const creation = ofRecord.find(({ op, state, refusal, number }) => op === "create" && state === "refused" && refusal?.error.outcome === "not_run" && number < edit.number);
    if (!creation || edit.op === "create" || edit.seen !== 0) return false;
    const joined = { changes: { ...creation.changes, ...edit.changes }, blobs: { ...creation.blobs, ...edit.blobs } };
    await this.change([creation.number, edit.number], (stored) => (stored.op === "create" && edit.op === "update" ? { ...stored, ...joined, state: "waiting" } : undefined));
    return true;
  }

  async #sendAll() {
    // The messages of the tab that had the lock may not have arrived yet.
    await this.reload();
    for (let write = this.#next(); write; write = this.#next()) {
      this.signal.throwIfAborted();
      const { table, id } = write;
      const ofRecord = this.all.filter((one) => one.table === table && one.id === id);
      if (await this.#joinRefusedCreation(write, ofRecord)) continue;
      const step = await advance({ ...this.#sender, ofRecord }, write);
      await this.change([write.number], (stored) => ({ ...stored, ...step }));
    }
    // A refused write may be tried again, and then needs the earlier writes of its record.
    const needed = new Set(this.all.filter(({ result }) => !result).map(({ id }) => id));
    const sent = this.all.filter(({ result, id }) => result && !needed.has(id)).reverse();
    const old = sent.filter(({ result }, at) => at >= SENT_KEPT_MAX || Date.now() - Number(result?.at) > SENT_KEPT_MS);
    if (old.length) await this.change(old.map(({ number }) => number), () => undefined);
  }
}
