// Follows what a workflow's function does with the promises of `flow`, to tell which of them have lost a race.
//
// They stay native promises, because a subclass would take more turns to await and could change the winner of a race.

const then = Promise.prototype.then;
const USES = Symbol("uses");
/** Whether this module is using a promise, and not the function. */
let isOwnUse = false;
/** The promises of the function's own that have settled after losing a race, since the last result. @type {Uses[]} */
let lateLosers = [];

/** What the function has done with one promise. */
export class Uses {
  isAwaited = false;
  /** @type {{ isOver: boolean }[]} */
  races = [];
  /** The promises that `then`, `catch` and `finally` have made of it. @type {Uses[]} */
  derived = [];

  /** @returns {boolean} */
  hasRaced() {
    return this.races.length > 0 || this.derived.some((uses) => uses.hasRaced());
  }

  /** @returns {boolean} False if the promise was used only in races that are over. A further use makes it true again. */
  isWanted() {
    if (this.isAwaited || this.races.length + this.derived.length === 0) return true;
    return this.races.some((race) => !race.isOver) || this.derived.some((uses) => uses.isWanted());
  }
}

/**
 * Finds the signals that have only ended an async function after it lost a race, and that the workflow then waits for again.
 * Such a function must get its signal, because it may assign the value to a variable that other code reads.
 */
export class LostSignals {
  /** The signal that was the last result, until the function asks for something. @type {string | undefined} */
  #latest;
  /** @type {Map<string, Uses[]>} */
  #takers = new Map();
  /** @type {Map<string, Uses[]>} */
  #missed = new Map();

  /** @param {string | undefined} signal The name of the next result, if it is a signal. */
  noteResult(signal) {
    if (this.#latest && lateLosers.length) this.#takers.set(this.#latest, lateLosers);
    [this.#latest, lateLosers] = [signal, []];
  }

  /** @param {string} signal What the function asks for, if it is a signal. */
  noteAsked(signal = "") {
    const takers = this.#takers.get(signal);
    if (takers) this.#missed.set(signal, takers);
    this.#latest = undefined;
  }

  warnings() {
    const lost = [...this.#missed].filter(([, takers]) => !takers.some((uses) => uses.isWanted()));
    const advice = "Send it again only if that function has not used it, and race the promise of flow.waitFor itself";
    return lost.map(([signal]) => `the signal "${signal}" went to an async function that had lost a race. ${advice}`);
  }
}

/** @template T @param {() => T} use */
function unnoticed(use) {
  const before = isOwnUse;
  isOwnUse = true;
  try {
    return use();
  } finally {
    isOwnUse = before;
  }
}

/** @type {ThisType<any>} */
const followed = {
  __proto__: Promise.prototype,
  // This is the only property that `await` reads.
  get constructor() {
    if (!isOwnUse && this[USES]) this[USES].isAwaited = true;
    return Promise;
  },
  /** @param {any[]} handlers */
  then(...handlers) {
    return derive(this, then, handlers);
  },
  /** @param {any[]} handlers */
  finally(...handlers) {
    return derive(this, Promise.prototype.finally, handlers);
  },
};

/** @param {any} promise @param {Function} method @param {unknown[]} handlers */
function derive(promise, method, handlers) {
  const derived = unnoticed(() => method.apply(promise, handlers));
  if (!isOwnUse) promise[USES].derived.push(follow(derived));
  return derived;
}

/** Begins to record the uses of a promise. @param {Promise<unknown>} promise */
export function follow(promise) {
  const uses = new Uses();
  Object.defineProperty(Object.setPrototypeOf(promise, followed), USES, { value: uses });
  return uses;
}

/** Follows a member of a race that `flow` has not made. @param {any} member */
function followOwn(member) {
  if (!Object.isExtensible(member) || Object.getPrototypeOf(member) !== Promise.prototype) return;
  const note = () => void (uses.isWanted() || lateLosers.push(uses));
  then.call(member, note, note);
  const uses = follow(member);
}

/** Makes `Promise.race` and `Promise.any` record their races. Returns a function that undoes this. @param {() => void} onEnd */
export function followRaces(onEnd) {
  const real = { race: Promise.race, any: Promise.any };
  /** @param {Function} method @returns {(this: unknown, promises: any) => unknown} */
  const recording = (method) =>
    function (promises) {
      if (!promises?.[Symbol.iterator]) return method.call(this, promises);
      const [all, race] = [[...promises], { isOver: false }];
      all.forEach(followOwn);
      for (const promise of all) promise?.[USES]?.races.push(race);
      const result = unnoticed(() => method.call(this, all));
      const end = () => {
        race.isOver = true;
        onEnd();
      };
      then.call(result, end, end);
      return result;
    };
  Object.assign(Promise, { race: recording(real.race), any: recording(real.any) });
  return () => void Object.assign(Promise, real);
}
