// Matches what a workflow's function asks for with the rows of its run, and decides which result it gets next.
//
// An entry gets the row of its name, and results come in the order in which they finished. The *place* of a replay is
// the order of its last result, and each row records the place at which it was asked for.

/** @typedef {"step" | "sleep" | "signal" | "child"} Kind */
/**
 * @typedef {object} Row A stored step, sleep or wait.
 * @property {Kind} kind
 * @property {string} name
 * @property {string} status
 * @property {number} position How many rows the run had before this one.
 * @property {number} after The place at which it was asked for.
 * @property {number} order It is 0 until the row has finished.
 * @property {number} time
 * @property {boolean} is_protected Whether it goes on during a cancellation.
 * @property {number | null} draws How many random numbers the function had used when it first got the result.
 * @property {unknown} result
 * @property {import("./failures.js").Failure | null} error
 * @property {string} thrown What the step threw, as JSON text.
 */
/**
 * @typedef {object} Entry A step, sleep or wait that the function has asked for.
 * @property {Kind} kind
 * @property {string} name
 * @property {{ signal?: string, any_of?: string[], is_protected?: boolean }} fields What the service needs to begin it.
 * @property {(row: Partial<Row>) => void} settle
 * @property {number} [after]
 * @property {Row} [row]
 */
/**
 * @typedef {object} Differences How a replay differs from the run's history. Rows are named by their positions.
 * @property {number[]} unasked The rows that the function has not asked for.
 * @property {number[]} misplaced The rows that it has asked for at another place than before.
 */

/** @type {(one: { kind: Kind, name: string }) => string} */
export const keyOf = ({ kind, name }) => `${kind}/${name}`;
/** @type {(entry: Entry) => number} */
const orderOf = (entry) => entry.row?.order ?? 0;

export class History {
  place = 0;
  /** The entries whose results the function has not got. @type {Map<string, Entry>} */
  open = new Map();
  /** The keys of all entries. @type {Set<string>} */
  asked = new Set();
  /** The rows that the function has not asked for. @type {Map<string, Row>} */
  #unasked = new Map();
  /** The positions of the rows that it has asked for at another place than before. @type {number[]} */
  #misplaced = [];
  /** @type {Map<string, number>} */
  #counts = new Map();
  /** The open entries that have finished. @type {Entry[]} */
  #ready = [];
  #isSorted = true;

  /** Tells apart the sleeps or waits that have one name. @param {Kind} kind @param {string} name */
  numbered(kind, name) {
    let count = this.#counts.get(`${kind}/${name}`) ?? 1;
    const numbered = () => (count === 1 ? name : `${name} #${count}`);
    while (this.asked.has(`${kind}/${numbered()}`)) count++;
    if (count > 1) this.#counts.set(`${kind}/${name}`, count);
    return numbered();
  }

  /** Takes note of a row that is new or has changed. @param {Row} row */
  update(row) {
    const key = keyOf(row);
    const entry = this.open.get(key);
    if (entry) {
      const hadFinished = orderOf(entry) > 0;
      entry.row = row;
      if (!hadFinished) this.#queue(entry);
    } else if (!this.asked.has(key)) {
      this.#unasked.set(key, row);
    }
  }

  /** Returns whether the run has a row that the function has yet to ask for. @param {string} key */
  isStored(key) {
    return this.#unasked.has(key);
  }

  /** @param {Entry} entry */
  ask(entry) {
    const key = keyOf(entry);
    const row = this.#unasked.get(key);
    Object.assign(entry, { row, after: this.place });
    if (row && row.after !== this.place) this.#misplaced.push(row.position);
    this.#unasked.delete(key);
    this.asked.add(key);
    this.open.set(key, entry);
    this.#queue(entry);
  }

  /** Returns the entry whose result comes next, if any. Call it when all promise callbacks have run. */
  next() {
    if (!this.#isSorted) this.#ready.sort((a, b) => orderOf(b) - orderOf(a));
    this.#isSorted = true;
    const entry = this.#ready.pop();
    if (!entry) return undefined;
    this.open.delete(keyOf(entry));
    this.place = Math.max(this.place, orderOf(entry));
    return entry;
  }

  /** @returns {Differences} */
  differences() {
    return { unasked: [...this.#unasked.values()].map((row) => row.position), misplaced: this.#misplaced };
  }

  /** Lets the function get an entry's result in its turn, if it has one. @param {Entry} entry */
  #queue(entry) {
    if (!orderOf(entry)) return;
    this.#ready.push(entry);
    this.#isSorted = false;
  }
}
