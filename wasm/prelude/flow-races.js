// Finds the signals that a workflow's function has received but not seen, because their waits had lost a race.
//
// `await` and `then` read the `constructor` of a promise, so a getter shows that the code uses one. That adds no callback
// to a chain of promises, so the callbacks of a stored run keep their order.

/** @typedef {{ signal?: string, isUsedLater: boolean }} Wait `signal` is the name of the signal that it has received. */
/**
 * @typedef {object} Watched What is known about a promise.
 * @property {Set<Wait>} waits The waits whose results it is known to carry.
 * @property {Wait} [own] The wait that has returned this very promise.
 * @property {number} since How many results the function had got when the promise was first watched.
 * @property {boolean} isUsed Whether it has won a race, or anything but a race has used it since it was first watched.
 */

export class Races {
  /** @type {WeakMap<object, Watched>} */
  #watched = new WeakMap();
  /** The promises that have lost a race and are unused. @type {Set<Watched>} */
  #losers = new Set();
  /** How many results the function has got. */
  #results = 0;
  /** The wait whose signal is the latest of those results. @type {Wait | undefined} */
  #latest;
  #isRacing = false;
  #real = { all: Promise.all, allSettled: Promise.allSettled, any: Promise.any, race: Promise.race };

  /** Follows the combinators of `Promise` until `release` is called. */
  constructor() {
    const races = this;
    for (const [name, real] of Object.entries(this.#real)) {
      /** @this {PromiseConstructor} @param {Iterable<unknown>} items */
      const combinator = function (items) {
        /** @param {Iterable<unknown>} members @returns {Promise<unknown>} */
        const combine = (members) => Reflect.apply(real, this, [members]);
        if (typeof items?.[Symbol.iterator] !== "function") return combine(items);
        return name.startsWith("all") ? races.#join(combine, [...items]) : races.#race(combine, [...items], name === "any");
      };
      Reflect.set(Promise, name, combinator);
    }
  }

  release() {
    Object.assign(Promise, this.#real);
  }

  /**
   * Follows the promise of a wait.
   * @param {Promise<unknown>} promise @returns {(signal: string) => void} Must be called when it gets a signal.
   */
  addWait(promise) {
    /** @type {Wait} */
    const wait = { isUsedLater: false };
    Object.assign(this.#watch(promise), { own: wait, waits: new Set([wait]) });
    return (signal) => {
      wait.signal = signal;
      this.#latest = wait;
    };
  }

  /** Must be called before the function gets a result. */
  nextResult() {
    this.#results++;
    this.#latest = undefined;
  }

  /** Returns the signals of the waits that have lost a race and have not been awaited since. */
  unseenSignals() {
    const waits = [...this.#losers].flatMap((loser) => [...loser.waits]);
    return waits.flatMap(({ signal, isUsedLater }) => (signal && !isUsedLater ? [signal] : []));
  }

  /** Returns one of those signals that no handler can have seen either. */
  droppedSignal() {
    return [...this.#losers].find(({ own }) => own?.signal)?.own?.signal;
  }

  /** @param {Promise<unknown>} promise */
  #watch(promise) {
    const known = this.#watched.get(promise);
    if (known) return known;
    /** @type {Watched} */
    const watched = { waits: new Set(), since: this.#results, isUsed: false };
    const { constructor } = promise;
    const get = () => {
      if (!this.#isRacing) this.#use(watched, this.#results);
      return constructor;
    };
    Reflect.defineProperty(promise, "constructor", { get, configurable: true });
    this.#watched.set(promise, watched);
    return watched;
  }

  /** @param {Watched} watched @param {number} results How many results the function had got when the use began. */
  #use(watched, results) {
    watched.isUsed = true;
    this.#losers.delete(watched);
    if (results > watched.since) for (const wait of watched.waits) wait.isUsedLater = true;
  }

  /** @param {(members: unknown[]) => Promise<unknown>} combine @param {any[]} members */
  #join(combine, members) {
    const joined = combine(members);
    const waits = members.flatMap((member) => [...(this.#watched.get(member)?.waits ?? [])]);
    if (waits.length) this.#watch(joined).waits = new Set(waits);
    return joined;
  }

  /** @param {(members: unknown[]) => Promise<unknown>} combine @param {unknown[]} members @param {boolean} ignoresFailures */
  #race(combine, members, ignoresFailures) {
    const promises = members.filter((member) => member instanceof Promise);
    const all = promises.map((promise) => this.#watch(promise));
    const begunAt = this.#results;
    /** @type {number | undefined} */
    let decidedAt;
    /** @param {Watched} watched */
    const settle = (watched) => {
      if (decidedAt === undefined) {
        decidedAt = this.#results;
        this.#use(watched, begunAt);
        for (const other of all) if (!other.isUsed) this.#losers.add(other);
      } else if (decidedAt < this.#results && this.#latest) {
        // The signal has settled the loser, however many functions lie between them.
        watched.waits.add(this.#latest);
      }
    };
    this.#isRacing = true;
    try {
      const winner = combine(members);
      promises.forEach((promise, at) => promise.then(() => settle(all[at]), () => ignoresFailures || settle(all[at])));
      return winner;
    } finally {
      this.#isRacing = false;
    }
  }
}
