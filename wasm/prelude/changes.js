// Notices when new code would observe another past than the one that its run has acted on.
//
// A *reading* is a use of the clock or of `Math.random`, or the end of a race. Each row records how many readings came
// between the previous result and its own. Code that makes more has either got new ones, or has lost a step that stood
// before some of them. Which it is shows only later, so the service records the removed rows and replays again. The
// surplus readings then get the time of the removed row. What cannot be repaired like this fails the run.

import { keyOf } from "./exact-history.js";
import { hasEffects } from "./history.js";

/** @typedef {import("./history.js").Row} Row */
/** @typedef {import("./history.js").Entry} Entry */
/** @typedef {"time" | "draw" | "winner"} Reading */

/** @type {(row: Row, place: number) => boolean} */
const wasOpenAt = (row, place) => row.has_begun && !row.is_added && row.after <= place && (!row.order || row.order > place);

/** @type {(removed: Row, what: string) => Error} */
const without = ({ name }, what) =>
  new Error(`without "${name}", ${what}. Roll back, or keep "${name}" and only empty its work, and then retry the run`);

export class Changes {
  /** How many readings the function has made at this place. */
  readings = 0;
  /** The first added entry that has made two branches swap their random numbers. @type {Entry | undefined} */
  #swapper;
  #history;
  #removed;
  /** The rows that the run had when the replay began. */
  #rows;
  /** Those that have counted their readings, in their order. */
  #counted;
  /** The place of the history, or that of a removed row that the readings have passed. */
  #place = 0;
  /** The counted row that follows the place. @type {Row | undefined} */
  #next;
  /** The unasked rows that may have stood before a reading, with its place and that of the history. @type {Map<Row, number[]>} */
  #suspects = new Map();
  /** The unasked rows whose removal would change a reading in a way that cannot be repaired. @type {Set<Row>} */
  #needed = new Set();
  /** The unasked rows whose removal may have let this branch get ahead of another's result. @type {Set<Row>} */
  #shortcuts = new Set();
  /** The places at which the function has made a reading. @type {Set<number>} */
  #readAt = new Set();
  /** Paths sort entries and draws in the order that they would have if added entries took no time. */
  #path = "";
  #ticks = 0;
  /** @type {WeakMap<Entry, string>} */
  #paths = new WeakMap();
  /** The added entries during which later code has drawn a number. @type {Set<Entry>} */
  #overtaken = new Set();
  /** The overtaken entry whose branch is running. @type {Entry | undefined} */
  #late;

  /** @param {import("./history.js").History} history @param {Row[]} rows @param {number[]} removed Their orders. */
  constructor(history, rows, removed) {
    this.#history = history;
    this.#removed = new Set(removed);
    this.#rows = rows.map((row) => ({ ...row, result: null })).sort((a, b) => a.position - b.position);
    this.#counted = this.#rows.filter((row) => typeof row.readings === "number").sort((a, b) => a.order - b.order);
    this.#moveTo(0);
  }

  /** @param {Entry} entry */
  noteAsked(entry) {
    this.#paths.set(entry, this.#nextPath());
    if (this.#late) this.#overtaken.add(entry);
  }

  /** @param {Entry} entry The entry whose result the function is about to get. */
  noteResult(entry) {
    this.#path = (entry.isAdded && this.#paths.get(entry)) || "";
    this.#late = this.#overtaken.delete(entry) && entry.isAdded ? entry : undefined;
    if (entry.isAdded) return;
    this.#overtaken.clear();
    this.#shortcuts.clear();
    this.#moveTo(this.#history.place);
  }

  /** Counts a reading, and returns the removed row that it used to follow, if any. @param {Reading} reading */
  noteReading(reading) {
    let passed;
    while (this.readings === this.#next?.readings) {
      const open = this.#rows.filter((row) => wasOpenAt(row, this.#place));
      const unasked = open.filter((row) => this.#isUnasked(row));
      const [row] = unasked.filter(({ order }) => this.#removed.has(order)).sort((a, b) => b.after - a.after || a.order - b.order);
      // Beside other branches, the time of a removed row does not restore the order in which they ran.
      for (const one of row && open.length === 1 ? [] : unasked) {
        if (!this.#suspects.has(one)) this.#suspects.set(one, [this.#place, this.#history.place]);
      }
      // If several branches have run at this place, the surplus reading need not be the one that has moved.
      const isShared = this.readings > 0 && open.filter(({ after }) => after === this.#place).length > 1;
      for (const one of unasked) {
        if (isShared) this.#needed.add(one);
        if (one !== this.#next) this.#shortcuts.add(one);
      }
      if (!row) break;
      this.#moveTo((passed = row).order);
    }
    this.#readAt.add(this.#place);
    const isSurplus = ++this.readings > (this.#next?.readings ?? Infinity);
    if (reading === "winner") for (const row of this.#shortcuts) this.#needed.add(row);
    if (reading === "draw" && !isSurplus) this.#noteDraw();
    return passed;
  }

  /** Returns the orders of the rows that were removed, if the function has asked for all that it ever will. */
  newlyRemoved() {
    const rows = [...this.#suspects.keys()].filter((row) => typeof row.readings === "number" && this.#isUnasked(row));
    return rows.map((row) => row.order).filter((order) => !this.#removed.has(order));
  }

  /** Returns the error for a run that would now take another way, under the same condition. @param {Entry[]} fresh */
  divergence(fresh) {
    for (const [removed, [place, placeOfHistory]] of this.#suspects) {
      const entry = this.#isUnasked(removed) && fresh.find(({ after = 0 }) => after >= placeOfHistory);
      if (!entry) continue;
      const from = Math.max(place + 1, entry.after ?? 0);
      const done = this.#rows.find((row) => row.after >= from && row.has_begun && hasEffects(row) && this.#isUnasked(row));
      if (done) return without(removed, `this run would begin "${entry.name}" although it chose "${done.name}"`);
    }
    return undefined;
  }

  /** Returns the error for a run whose branches would now run in another order, under the same condition. */
  disorder() {
    const removed = [...this.#needed].find((row) => this.#isUnasked(row));
    return removed && without(removed, "parallel branches of this run may see other times, random numbers or winners than before");
  }

  /**
   * Warns of the removals whose effect the counts cannot show. Unfinished rows and those of release 0.1.2 have no count, and a
   * reading that was removed with its row hides the surplus.
   */
  doubts() {
    const gone = this.#rows.filter((row) => this.#isUnasked(row) && !this.#removed.has(row.order));
    /** @param {Row} row */
    const mayPrecedeReading = (row) => typeof row.readings !== "number" || this.#countedAfter(row.order)?.readings !== 0;
    const doubtful = gone.find((row) => mayPrecedeReading(row) && [...this.#readAt].some((place) => wasOpenAt(row, place)));
    return doubtful ? [`without "${doubtful.name}", this run may have seen an earlier time, other random numbers or another winner`] : [];
  }

  /** Returns the error for a run whose branches have swapped their random numbers. */
  swap() {
    if (!this.#swapper) return undefined;
    const what = `the added step "${this.#swapper.name}" makes parallel branches swap the random numbers that this run has used`;
    return new Error(`${what}. Roll back, or move it after its branch's calls of Math.random, and then retry the run`);
  }

  /** Returns whether a verdict depends on what the function does after its added entries. @param {Entry[]} fresh */
  isUndecided(fresh) {
    return !this.#swapper && (this.#overtaken.size > 0 || this.newlyRemoved().length > 0 || Boolean(this.divergence(fresh) ?? this.disorder()));
  }

  #noteDraw() {
    this.#swapper ??= this.#late;
    for (const entry of this.#history.mayBeAdded) {
      if (entry.uses?.isRequired() && (this.#paths.get(entry) ?? "") < this.#nextPath()) this.#overtaken.add(entry);
    }
  }

  #nextPath() {
    return this.#path + String(++this.#ticks).padStart(10, "0");
  }

  /** @param {Row} row */
  #isUnasked(row) {
    return !this.#history.asked.has(keyOf(row));
  }

  /** @param {number} place */
  #moveTo(place) {
    [this.#place, this.#next, this.readings] = [place, this.#countedAfter(place), 0];
  }

  /** @param {number} place @returns {Row | undefined} */
  #countedAfter(place) {
    let [low, high] = [0, this.#counted.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (this.#counted[middle].order > place) high = middle;
      else low = middle + 1;
    }
    return this.#counted[low];
  }
}
