// Matches what a workflow's function asks for with the rows of its run, and decides which result it gets next.
//
// Results come in the order in which they finished. The *place* of a replay is the order of its last result, and each
// row records the place at which it was asked for. An entry is *added* if new code asks for it at a place that the run
// had already acted on. The replay pauses for it, and its result moves neither the place nor the clock, so the code
// after it sees what it saw before. Only runs of edition 2026 are matched like this.

import { Entries, keyOf, orderOf } from "./exact-history.js";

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
 * @property {boolean} has_begun
 * @property {boolean} is_added
 * @property {boolean} is_protected Whether it goes on during a cancellation.
 * @property {number | null} draws How many random numbers the function had used when it first got the result.
 * @property {number | null} readings See `changes.js`.
 * @property {boolean} is_pretended Whether the service has made the result up, to see how the function would go on.
 * @property {unknown} result
 * @property {import("./failures.js").Failure | null} error
 * @property {string} thrown What the step threw, as JSON text.
 */
/**
 * @typedef {object} Entry A step, sleep or wait that the function has asked for.
 * @property {Kind} kind
 * @property {string} name
 * @property {{ signal?: string, any_of?: string[], is_protected?: boolean }} fields What the service needs to begin it.
 * @property {import("./races.js").Uses} [uses] Only edition 2026 follows how a promise is used.
 * @property {(row: Row) => void} settle
 * @property {number} [after]
 * @property {Row} [row]
 * @property {boolean} [isAdded]
 * @property {boolean} [isGuess] Whether it is a sleep whose row has another duration or place.
 */

/** @type {(row: Row) => string} */
const withoutNumber = (row) => row.name.replace(/ #\d+$/, "");
/** @type {(row: Row) => boolean} */
const isUnnamedSleep = (row) => row.kind === "sleep" && /^(until|(\s*-?[\d.]+\s*[a-z]+)+\s*)$/.test(withoutNumber(row));
/** @type {(row: { kind: Kind }) => boolean} */
export const hasEffects = (row) => row.kind !== "sleep" && row.kind !== "signal";
/**
 * A replay always pauses for such an added entry. Any other may never end, or may be meant to lose a race.
 * @type {(entry: Entry) => boolean}
 */
const isPlainStep = (entry) => entry.kind === "step" && !entry.uses?.hasRaced();

export class History extends Entries {
  #place = 0;
  /** The time of the place. */
  #time;
  /** The unasked rows by their place. @type {Map<number, Map<string, Row>>} */
  #byPlace = new Map();
  /** The entries since the last result that have no row. @type {Entry[]} */
  #new = [];
  /** The unnamed sleeps that are matched once all else at this place has been asked for. @type {Entry[]} */
  #unmatched = [];
  /** The open added entries of this place. @type {Entry[]} */
  #added = [];
  /** Whether the function has asked for a row of a later place, which shows that code was removed here. */
  #hasSkipped = false;
  /** How many added sleeps and waits have ended at this place. */
  #addedWaits = 0;
  /** The last result if it was a guess, and the time before it. @type {{ row: Row, place: number, time: number } | undefined} */
  #guess;

  /** @param {number} time When the run started. */
  constructor(time) {
    super(time);
    this.#time = time;
  }

  get place() {
    return this.#place;
  }

  /** The open entries of this place that are added, or may turn out to be. */
  get mayBeAdded() {
    return this.unasked.size ? this.#added : [];
  }

  /** Gives each unfinished added entry an empty object as its result. */
  pretend() {
    for (const entry of this.#added.filter((entry) => !orderOf(entry))) {
      const { kind, name, row } = entry;
      entry.row = /** @type {Row} */ ({ ...row, kind, name, order: 1, time: this.now, result: {}, error: null });
    }
  }

  /** Takes note of a row that is new or has changed. @param {Row} row */
  update(row) {
    const key = keyOf(row);
    const entry = this.open.get(key);
    if (entry) {
      const hadFinished = orderOf(entry) > 0;
      entry.row = row;
      if (!hadFinished && !entry.isAdded) this.queue(entry);
    } else if (!this.asked.has(key)) {
      this.unasked.set(key, row);
      this.#byPlace.set(row.after, (this.#byPlace.get(row.after) ?? new Map()).set(key, row));
    }
  }

  /** Matches an entry by its name. @param {Entry} entry */
  ask(entry) {
    const key = keyOf(entry);
    const row = this.unasked.get(key);
    if (row && row.after === this.#guess?.place) this.#undoGuess();
    Object.assign(entry, { row, after: this.#place, isAdded: row?.is_added });
    this.asked.add(key);
    this.open.set(key, entry);
    if (!row || row.is_added) this.#added.push(entry);
    else this.queue(entry);
    if (!row) return void this.#new.push(entry);
    this.unasked.delete(key);
    this.#byPlace.get(row.after)?.delete(key);
    if (row.after !== this.#place) this.misplaced.add(row.position);
    this.#hasSkipped ||= row.after > this.#place;
  }

  /** Matches a sleep that is named after its duration, which a deploy may have changed. @param {Entry} entry */
  askUnnamed(entry) {
    const same = () => this.#here().find((row) => row.kind === "sleep" && withoutNumber(row) === entry.name);
    const guess = this.#guess;
    if (guess && guess.row.after === guess.place && withoutNumber(guess.row) === entry.name && !same()) this.#undoGuess();
    const name = this.numbered("sleep", entry.name);
    const named = this.unasked.get(`sleep/${name}`);
    const row = named && named.after <= this.#place ? named : same();
    if (!row && this.#here().some(isUnnamedSleep)) this.#unmatched.push(entry);
    else this.ask(Object.assign(entry, { name: row?.name ?? name, isGuess: Boolean(!row && named) }));
  }

  /** Returns the entry whose result comes next, if any. Call it when all promise callbacks have run. */
  next() {
    this.#findAdded();
    if (!this.#added.some(isPlainStep)) this.#matchSleeps();
    // Added steps end in the order of the code, so that parallel branches continue in their original order.
    const step = this.#added.find(isPlainStep);
    this.isPaused = Boolean(step) || this.#isBlocked();
    const entry = this.isPaused ? this.#nextAdded(step ? [step] : this.#added) : this.#nextInOrder();
    if (entry) this.open.delete(keyOf(entry));
    this.isPaused &&= !entry;
    return entry;
  }

  /** @param {Entry[]} candidates */
  #nextAdded(candidates) {
    const [entry] = candidates.filter(orderOf).sort((a, b) => orderOf(a) - orderOf(b));
    if (!entry?.row) return undefined;
    this.#added.splice(this.#added.indexOf(entry), 1);
    if (!hasEffects(entry.row) && entry.uses?.isWanted()) this.#addedWaits++;
    // New code that keeps waiting may be a loop that watches the clock, and would never end if that stood still.
    if (this.#addedWaits > 1) this.now = Math.max(this.now, entry.row.time);
    return entry;
  }

  #nextInOrder() {
    for (const entry of this.#added.splice(0)) this.queue(Object.assign(entry, { isAdded: false }));
    const entry = this.dequeue();
    if (!entry?.row) return undefined;
    this.#guess = entry.isGuess ? { row: entry.row, place: this.#place, time: this.#time } : undefined;
    this.#moveTo(Math.max(this.#place, entry.row.order), Math.max(this.#time, entry.row.time));
    return entry;
  }

  /** @param {number} place @param {number} time */
  #moveTo(place, time) {
    [this.#place, this.#time, this.now, this.#hasSkipped, this.#addedWaits] = [place, time, time, false, 0];
  }

  /** Returns the rows of a place that the function has not asked for, oldest first. */
  #here(place = this.#place) {
    return [...(this.#byPlace.get(place)?.values() ?? [])].sort((a, b) => a.position - b.position);
  }

  /** Decides which of the new entries are added. Their rows record it for later replays. */
  #findAdded() {
    if (!this.#new.length) return;
    const ahead = [...this.unasked.values()].filter((row) => row.has_begun && row.after >= this.#place);
    for (const entry of this.#new.splice(0)) entry.isAdded = isPlainStep(entry) ? ahead.length > 0 : ahead.some(hasEffects);
    this.#added = this.#added.filter((entry) => entry.isAdded);
  }

  /** Gives the remaining sleeps the remaining rows of this place, if those are all unnamed sleeps. */
  #matchSleeps() {
    for (const entry of this.#unmatched.splice(0)) {
      const rows = this.#here().filter((row) => !row.is_added);
      const row = rows.every(isUnnamedSleep) ? rows[0] : undefined;
      const name = row?.name ?? this.numbered("sleep", entry.name);
      this.ask(Object.assign(entry, { name, isGuess: this.unasked.has(`sleep/${name}`) }));
    }
    this.#findAdded();
  }

  /** Frees the row of the last sleep for its real owner, because that sleep has turned out to be new. */
  #undoGuess() {
    if (!this.#guess) return;
    const { row, place, time } = this.#guess;
    this.#guess = undefined;
    this.asked.delete(keyOf(row));
    this.misplaced.delete(row.position);
    this.update(row);
    this.#moveTo(place, time);
  }

  /** Returns whether added entries keep the function from something that it once did at this place. */
  #isBlocked() {
    const first = this.#added.find((entry) => entry.uses?.isWanted());
    if (!first || this.#hasSkipped) return false;
    /** @param {Row} row */
    const isOlder = (row) => !row.is_added && row.position < (first.row?.position ?? Infinity);
    return this.#here().some((row) => isOlder(row) && (hasEffects(row) || (row.order > 0 && this.#here(row.order).some(isOlder))));
  }
}
