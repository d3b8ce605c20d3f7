// Matches what a workflow's function asks for with the rows of a run that keeps its version. An entry gets the row of
// its name, and results come in the order in which they finished. `history.js` defines the terms.

/** @typedef {import("./history.js").Kind} Kind */
/** @typedef {import("./history.js").Row} Row */
/** @typedef {import("./history.js").Entry} Entry */
/**
 * @typedef {object} Differences How a replay differs from the run's history. Rows are named by their positions.
 * @property {number[]} unasked The rows that the function has not asked for.
 * @property {number[]} misplaced The rows that it has asked for at another place than before.
 */

/** @type {(one: { kind: Kind, name: string }) => string} */
export const keyOf = ({ kind, name }) => `${kind}/${name}`;
/** @type {(entry: Entry) => number} */
export const orderOf = (entry) => entry.row?.order ?? 0;

/** What a function has asked for. */
export class Entries {
  /** The entries whose results the function has not got. @type {Map<string, Entry>} */
  open = new Map();
  /** The keys of all entries. @type {Set<string>} */
  asked = new Set();
  /** The rows that the function has not asked for. @type {Map<string, Row>} */
  unasked = new Map();
  /** The positions of the rows that it has asked for at another place than before. @type {Set<number>} */
  misplaced = new Set();
  /** Whether recorded results are held back until an added entry has finished. */
  isPaused = false;
  /** @type {Map<string, number>} */
  #counts = new Map();
  /** The open entries that have finished. @type {Entry[]} */
  #ready = [];
  #isSorted = true;

  /** @param {number} time When the run started. */
  constructor(time) {
    /** The time that the function sees. */
    this.now = time;
  }

  /** Tells apart the sleeps or waits that have one name. @param {Kind} kind @param {string} name */
  numbered(kind, name) {
    let count = this.#counts.get(`${kind}/${name}`) ?? 1;
    const numbered = () => (count === 1 ? name : `${name} #${count}`);
    while (this.asked.has(`${kind}/${numbered()}`)) count++;
    if (count > 1) this.#counts.set(`${kind}/${name}`, count);
    return numbered();
  }

  /** Lets the function get an entry's result in its turn, if it has one. @param {Entry} entry */
  queue(entry) {
    if (!orderOf(entry)) return;
    this.#ready.push(entry);
    this.#isSorted = false;
  }

  /** Takes the queued entry that finished first. */
  dequeue() {
    if (!this.#isSorted) this.#ready.sort((a, b) => orderOf(b) - orderOf(a));
    this.#isSorted = true;
    return this.#ready.pop();
  }

  /** @returns {Differences} */
  differences() {
    return { unasked: [...this.unasked.values()].map((row) => row.position), misplaced: [...this.misplaced] };
  }
}

export class ExactHistory extends Entries {
  place = 0;

  /** Takes note of a row that is new or has changed. @param {Row} row */
  update(row) {
    const key = keyOf(row);
    const entry = this.open.get(key);
    if (entry) {
      const hadFinished = orderOf(entry) > 0;
      entry.row = row;
      if (!hadFinished) this.queue(entry);
    } else if (!this.asked.has(key)) {
      this.unasked.set(key, row);
    }
  }

  /** @param {Entry} entry */
  ask(entry) {
    const key = keyOf(entry);
    const row = this.unasked.get(key);
    Object.assign(entry, { row, after: this.place });
    if (row && row.after !== this.place) this.misplaced.add(row.position);
    this.unasked.delete(key);
    this.asked.add(key);
    this.open.set(key, entry);
    this.queue(entry);
  }

  /** Matches a sleep that is named after its duration. @param {Entry} entry */
  askUnnamed(entry) {
    entry.name = this.numbered("sleep", entry.name);
    this.ask(entry);
  }

  /** Returns the entry whose result comes next, if any. Call it when all promise callbacks have run. */
  next() {
    const entry = this.dequeue();
    if (!entry?.row) return undefined;
    this.open.delete(keyOf(entry));
    this.place = Math.max(this.place, entry.row.order);
    this.now = Math.max(this.now, entry.row.time);
    return entry;
  }
}
