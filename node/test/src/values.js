// Compares and prints the values of a test's assertions.

const VALUE_CHARS_MAX = 300;

/** @type {(value: unknown) => string} */
const kindOf = (value) => Object.prototype.toString.call(value).slice("[object ".length, -1);

/**
 * Returns the data by which a value is compared. It throws for those whose content cannot be seen, which would all be equal.
 * @param {any} value
 */
function contentOf(value) {
  if (value instanceof Promise) throw new TypeError("the value is a promise: add await");
  if (value instanceof Set) return [...value].sort((a, b) => order(text(a), text(b)));
  if (value instanceof Map) return [...value].sort((a, b) => order(text(a[0]), text(b[0])));
  if (value instanceof Error) return { ...value, message: value.message };
  if (value instanceof ArrayBuffer) return [...new Uint8Array(value)];
  if (value instanceof Uint8Array) return [...value];
  if (typeof value !== "object" || value === null || ["Object", "Array"].includes(kindOf(value))) return value;
  if (typeof value.toJSON === "function") return value.toJSON();
  throw new TypeError(`values of the type ${kindOf(value)} cannot be compared`);
}

/** @type {(a: string, b: string) => number} */
const order = (a, b) => Number(a > b) - Number(a < b);

/** @param {unknown} value @returns {string} */
function text(value) {
  if (typeof value === "bigint") return `${value}n`;
  const content = contentOf(value);
  if (typeof content !== "object" || content === null) return typeof content === "string" ? JSON.stringify(content) : String(content);
  if (Array.isArray(content)) return `[${content.map(text).join(", ")}]`;
  return `{${Object.entries(content).map(([name, part]) => `${name}: ${text(part)}`).join(", ")}}`;
}

/** @param {unknown} value */
export function show(value) {
  const whole = text(value);
  return whole.length > VALUE_CHARS_MAX ? `${whole.slice(0, VALUE_CHARS_MAX)}…` : whole;
}

/**
 * Yields a line for each place at which two values differ. A field that is `undefined` equals a missing one.
 * @param {unknown} actual @param {unknown} expected @param {string} path
 * @returns {Generator<string>}
 */
export function* differences(actual, expected, path = "") {
  const [found, wanted] = [contentOf(actual), contentOf(expected)];
  const isSameKind = kindOf(actual) === kindOf(expected);
  const hasParts = typeof found === "object" && found !== null;
  if (isSameKind && hasParts && (!Array.isArray(found) || found.length === wanted.length)) {
    for (const name of new Set([...Object.keys(wanted), ...Object.keys(found)])) {
      yield* differences(found[name], wanted[name], Array.isArray(found) ? `${path}[${name}]` : path ? `${path}.${name}` : name);
    }
  } else if (!isSameKind || !(found === wanted || Object.is(found, wanted))) {
    const [is, should] = [show(actual), show(expected)];
    const kinds = is === should ? ` (the types are ${kindOf(expected)} and ${kindOf(actual)})` : "";
    yield `${path && `${path}: `}expected ${should}, but got ${is}${kinds}`;
  }
}
