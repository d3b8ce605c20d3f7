// Corrects the places where QuickJS's own objects silently differ from those of Node and browsers.

const { exec } = RegExp.prototype;
const { parse } = Date;

/** A date of three numbers whose month or day is zero, which QuickJS reads as another date. */
const ZERO_FIELD = /^\s*(\d{4}[-/](00?(?!\d)|\d\d?[-/]00?(?!\d))|(00?\/\d\d?|\d\d?\/00?)\/\d{4})/;
const LOWER_CASE_ISO = /^[+-]?\d{4,6}-\d\d-\d\d[Tt][\d:.+-]+[Zz]?$/;

/** @param {unknown} value */
function parseDate(value) {
  const text = `${value}`;
  if (exec.call(ZERO_FIELD, text)) return NaN;
  const time = parse(text);
  return Number.isNaN(time) && exec.call(LOWER_CASE_ISO, text) ? parse(text.toUpperCase()) : time;
}

Date.parse = parseDate;
Date.prototype.constructor = new Proxy(Date, {
  construct: (target, args, subclass) =>
    Reflect.construct(target, args.length === 1 && typeof args[0] === "string" ? [parseDate(args[0])] : args, subclass),
});
Reflect.set(globalThis, "Date", Date.prototype.constructor);

/**
 * Puts an error's name and message before the frames that QuickJS has recorded.
 * @param {object} error @param {unknown} frames
 */
function withHeading(error, frames) {
  // Anything else is the result of the script's `Error.prepareStackTrace`.
  if (typeof frames !== "string" || (frames && !frames.startsWith("    at "))) return frames;
  try {
    return `${Error.prototype.toString.call(error)}\n${frames}`.trimEnd();
  } catch {
    // A getter of a subclass may need fields that its constructor has not set yet.
    return `Error\n${frames}`.trimEnd();
  }
}

const framesOf = /** @type {() => unknown} */ (Object.getOwnPropertyDescriptor(Error.prototype, "stack")?.get);
Object.defineProperty(Error.prototype, "stack", {
  get() {
    return withHeading(this, framesOf.call(this));
  },
});

const captureFrames = Reflect.get(Error, "captureStackTrace");

/** @param {object} error @param {Function} [above] */
function captureStackTrace(error, above = captureStackTrace) {
  captureFrames(error, above);
  Reflect.set(error, "stack", withHeading(error, Reflect.get(error, "stack")));
}

Reflect.set(Error, "captureStackTrace", captureStackTrace);
globalThis.DOMException = DOMException.prototype.constructor = new Proxy(DOMException, {
  construct: function construct(target, args, subclass) {
    const error = Reflect.construct(target, args, subclass);
    captureStackTrace(error, construct);
    return error;
  },
});

/** @typedef {{ groups: string[], input: string, index: number }} Match */
/** The last successful match, if matches are recorded. @type {Match | undefined} */
let last;

/**
 * Records each match for `RegExp.$1` and the like. This slows all regular expressions down, so the host calls it only
 * for a script whose text names such a property.
 */
export function recordMatches() {
  last = { groups: [""], input: "", index: 0 };
  RegExp.prototype.exec = function (/** @type {string} */ text) {
    const match = exec.call(this, text);
    if (match) last = { groups: match.slice(), input: match.input, index: match.index };
    return match;
  };
}

/** @param {string[]} names @param {(match: Match) => string | undefined} read */
function defineMatchProperty(names, read) {
  for (const name of names) {
    const get = () => {
      if (!last) throw new TypeError(`RegExp.${name} is not supported through another name for RegExp`);
      return read(last) ?? "";
    };
    Object.defineProperty(RegExp, name, { get, set() {}, configurable: true });
  }
}

for (let n = 1; n <= 9; n++) defineMatchProperty([`$${n}`], ({ groups }) => groups[n]);
defineMatchProperty(["input", "$_"], ({ input }) => input);
defineMatchProperty(["lastMatch", "$&"], ({ groups }) => groups[0]);
defineMatchProperty(["lastParen", "$+"], ({ groups }) => groups.slice(1).at(-1));
defineMatchProperty(["leftContext", "$`"], ({ input, index }) => input.slice(0, index));
defineMatchProperty(["rightContext", "$'"], ({ groups, input, index }) => input.slice(index + groups[0].length));
