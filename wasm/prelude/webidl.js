// The conversions and conventions of Web IDL, which all interfaces of the web platform share.

/** The first argument of constructors that only the prelude may call. */
export const INTERNAL = Symbol("internal");

/** @param {unknown} token */
export function checkInternal(token) {
  if (token !== INTERNAL) throw new TypeError("Illegal constructor");
}

/** @type {(value: unknown) => boolean} */
export const isObject = (value) => (typeof value === "object" && value !== null) || typeof value === "function";

/**
 * Converts a value to text without lone surrogates.
 * @type {(value: unknown) => string}
 */
export const usv = (value) => /** @type {any} */ (`${value}`).toWellFormed();

/** @param {{ length: number }} given @param {number} count */
export function need(given, count) {
  if (given.length < count) throw new TypeError(`expected at least ${count} arguments, but got ${given.length}`);
}

/** @type {(value: unknown) => Record<string, any>} */
export function dictionary(value) {
  if (value === undefined || value === null) return {};
  if (!isObject(value)) throw new TypeError("the options must be an object");
  return value;
}

/** @type {(value: any) => any[]} */
export function sequence(value) {
  if (!isObject(value)) throw new TypeError("expected an array or another iterable object");
  return [...value];
}

/** @type {(value: unknown, allowed: string[], what: string) => string} */
export function oneOf(value, allowed, what) {
  const text = `${value}`;
  if (!allowed.includes(text)) throw new TypeError(`${what} must be one of ${allowed.join(", ")}, but is "${text}"`);
  return text;
}

/**
 * Returns the pairs of an iterable, or the entries of an object.
 * @type {(init: any) => [unknown, unknown][]}
 */
export function pairsOf(init) {
  if (!isObject(init)) throw new TypeError("expected an object or a list of pairs");
  if (init[Symbol.iterator] === undefined) {
    const keys = Reflect.ownKeys(init);
    return keys.flatMap((key) => (Reflect.getOwnPropertyDescriptor(init, key)?.enumerable ? [[key, init[key]]] : []));
  }
  return [...init].map((item) => {
    const pair = sequence(item);
    if (pair.length !== 2) throw new TypeError("each pair must have a name and a value");
    return [pair[0], pair[1]];
  });
}

/**
 * The content of the streams that stand for a whole body. Released scripts may pass a `body` where bytes are expected.
 * @type {WeakMap<object, () => Uint8Array>}
 */
export const wholeBodies = new WeakMap();

/**
 * Returns a view of the bytes of a buffer or of another view, without copying them.
 * @type {(source: any) => Uint8Array}
 */
export function viewOf(source) {
  source = wholeBodies.get(source)?.() ?? source;
  if (!isBytes(source)) throw new TypeError("expected an ArrayBuffer, a typed array or a DataView");
  if ((source.buffer ?? source).detached) return new Uint8Array(0);
  return source.buffer ? new Uint8Array(source.buffer, source.byteOffset, source.byteLength) : new Uint8Array(source);
}

/** @type {(value: unknown) => boolean} */
export const isBytes = (value) => value instanceof ArrayBuffer || ArrayBuffer.isView(value) || value instanceof SharedArrayBuffer;

/** @type {(parts: ArrayLike<number>[]) => Uint8Array<ArrayBuffer>} */
export function concat(parts) {
  const all = new Uint8Array(parts.reduce((length, part) => length + part.length, 0));
  parts.reduce((at, part) => (all.set(part, at), at + part.length), 0);
  return all;
}

/**
 * Gives classes their tags, and makes their members enumerable.
 * @param {Function[]} classes
 */
export function expose(...classes) {
  for (const { name, prototype } of classes) {
    for (const key of Object.getOwnPropertyNames(prototype)) {
      if (key !== "constructor") Object.defineProperty(prototype, key, { enumerable: true });
    }
    Object.defineProperty(prototype, Symbol.toStringTag, { value: name, configurable: true });
  }
}

/**
 * Adds a read-only attribute to a class for each name, whose value is that field of `fieldsOf(this)`.
 * @param {Function} type @param {string[]} names @param {(self: any) => any} fieldsOf
 */
export function attributes(type, names, fieldsOf) {
  for (const name of names) {
    Object.defineProperty(type.prototype, name, {
      get() {
        return fieldsOf(this)[name];
      },
      enumerable: true,
      configurable: true,
    });
  }
}

/**
 * Lets scripts assign these attributes, as released scripts may.
 * @param {Function} type @param {string[]} names @param {(self: any) => any} fieldsOf
 */
export function assignable(type, names, fieldsOf) {
  for (const name of names) {
    Object.defineProperty(type.prototype, name, {
      set(value) {
        fieldsOf(this)[name] = value;
      },
    });
  }
}

/**
 * Adds `entries`, `keys`, `values`, `forEach` and iteration to a class. They see changes that are made meanwhile.
 * @param {Function} type @param {(self: any) => [string, any][]} pairs
 */
export function iterable(type, pairs) {
  class PairIterator {
    #self;
    #pick;
    #index = 0;

    /** @param {unknown} self @param {(pair: [string, unknown]) => unknown} pick */
    constructor(self, pick) {
      this.#self = self;
      this.#pick = pick;
    }

    next() {
      const pair = pairs(this.#self)[this.#index];
      if (!pair) return { value: undefined, done: true };
      this.#index++;
      return { value: this.#pick(pair), done: false };
    }
  }
  Object.defineProperty(PairIterator, "name", { value: `${type.name} Iterator` });
  Object.setPrototypeOf(PairIterator.prototype, Reflect.get(globalThis, "Iterator").prototype);
  expose(PairIterator);
  Object.assign(type.prototype, {
    entries() {
      return new PairIterator(this, ([name, value]) => [name, value]);
    },
    keys() {
      return new PairIterator(this, (pair) => pair[0]);
    },
    values() {
      return new PairIterator(this, (pair) => pair[1]);
    },
    /** @param {Function} callback @param {unknown} [self] */
    forEach(callback, self = undefined) {
      if (typeof callback !== "function") throw new TypeError("the callback must be a function");
      for (let n = 0, pair; (pair = pairs(this)[n]); n++) callback.call(self, pair[1], pair[0], this);
    },
  });
  const iterator = { value: type.prototype.entries, writable: true, configurable: true };
  Object.defineProperty(type.prototype, Symbol.iterator, iterator);
}

/**
 * Returns the pairs with `pair` in place of the first that has its name, and without the others that have it.
 * @template T
 * @param {[string, T][]} pairs @param {[string, T]} pair
 */
export function withPair(pairs, pair) {
  const first = pairs.findIndex(([name]) => name === pair[0]);
  const others = pairs.filter(([name]) => name !== pair[0]);
  others.splice(first < 0 ? others.length : first, 0, pair);
  return others;
}

/** @type {(message: string) => never} */
export const unsupported = (message) => {
  throw new DOMException(message, "NotSupportedError");
};
