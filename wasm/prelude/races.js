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
  /** Whether it is the result of `race`, `any`, `all` or `allSettled`, or was derived from one. */
  isCombined = false;
  /** Whether it is the result of `then`, `catch` or `finally`. */
  isDerived = false;
  /** The calls of those functions that it is a member of. @type {{ isRace: boolean, isOver: boolean, result: Uses }[]} */
  groups = [];
  /** The promises that `then`, `catch` and `finally` have made of it. @type {Uses[]} */
  derived = [];

  /** @returns {boolean} */
  hasRaced() {
    return this.groups.some((group) => group.isRace) || this.derived.some((uses) => uses.hasRaced());
  }

  /** @returns {boolean} Whether it is awaited by itself, or with `all` or `allSettled`. */
  isRequired() {
    return this.isAwaited || this.groups.some((group) => !group.isRace);
  }

  /** @returns {boolean} False if the promise was used only in races that are over. A further use makes it true again. */
  isWanted() {
    /** @type {Set<Uses>} */
    const reached = new Set([this]);
    for (const { isAwaited, isCombined, isDerived, groups, derived } of reached) {
      const open = groups.filter((group) => !group.isOver);
      if (isAwaited || groups.length + derived.length === 0) return true;
      // A handler in or after a combination may have effects, as an async function may, so it goes on.
      if ((isDerived && open.length) || (isCombined && derived.length)) return true;
      for (const uses of [...derived, ...open.map((group) => group.result)]) reached.add(uses);
    }
    return false;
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
  if (!isOwnUse) promise[USES].derived.push(Object.assign(follow(derived), { isDerived: true, isCombined: promise[USES].isCombined }));
  return derived;
}

/** Begins to record the uses of a promise. @param {Promise<unknown>} promise */
export function follow(promise) {
  const uses = new Uses();
  Object.defineProperty(Object.setPrototypeOf(promise, followed), USES, { value: uses });
  return uses;
}

/** @type {(value: unknown) => boolean} */
const isPlain = (value) => Object.isExtensible(value) && Object.getPrototypeOf(value) === Promise.prototype;

/** Follows a member of a race that `flow` has not made. @param {any} member */
function followOwn(member) {
  if (!isPlain(member) && !member?.[USES]?.isCombined) return;
  const uses = member[USES] ?? follow(member);
  const note = () => void (uses.isWanted() || lateLosers.push(uses));
  unnoticed(() => then.call(member, note, note));
}

/**
 * Makes the functions that combine promises record their members. Returns a function that undoes this.
 * @param {() => void} onEnd It is called at the end of each race.
 */
export function followRaces(onEnd) {
  const real = { race: Promise.race, any: Promise.any, all: Promise.all, allSettled: Promise.allSettled };
  /** @param {Function} method @param {boolean} isRace @returns {(this: unknown, promises: any) => unknown} */
  const recording = (method, isRace) =>
    function (promises) {
      if (!promises?.[Symbol.iterator]) return method.call(this, promises);
      /** @type {any[]} */
      let members;
      try {
        members = [...promises];
      } catch (error) {
        return Promise.reject(error);
      }
      if (isRace) members.forEach(followOwn);
      const result = unnoticed(() => method.call(this, members));
      const end = () => {
        group.isOver = true;
        onEnd();
      };
      if (isRace) then.call(result, end, end);
      const group = { isRace, isOver: false, result: isPlain(result) ? follow(result) : new Uses() };
      group.result.isCombined = true;
      for (const member of members) member?.[USES]?.groups.push(group);
      return result;
    };
  for (const [name, method] of Object.entries(real)) Reflect.set(Promise, name, recording(method, !name.startsWith("all")));
  return () => void Object.assign(Promise, real);
}
