// The encoder for every value that leaves users' code, in the client and in deployed code.
//
// `JSON.stringify` silently turns a `Set` or a `File` into `{}`, and `NaN` into null. This encoder converts a value if JSON has
// a form for it, and otherwise throws a `TypeError` that names the field.

/**
 * @typedef {(string | number)[]} JsonPath The keys that lead to a part of a value.
 * @typedef {Blob | ArrayBufferView | ArrayBufferLike} Binary
 * @typedef {object} JsonRules
 * @property {(binary: Binary, path: JsonPath) => unknown} [bytes] Returns what stands for bytes, or nothing to refuse them.
 * @property {(part: any, path: JsonPath) => void} [inspect] Sees each part before it is converted, and may throw.
 */

/** A value that is nested more deeply may be circular. */
const PLAIN_DEPTH_MAX = 16;
/** How many errors within errors are kept. */
const CAUSES_MAX = 4;
/** @type {Record<string, string | undefined>} */
const REMEDIES = {
  Map: "Use Object.fromEntries",
  ...Object.fromEntries(["Set", "FileList", "Float32Array", "Float64Array"].map((kind) => [kind, "Use Array.from"])),
};
const BYTES_REMEDY = "This field takes no bytes: upload them as a file, or convert them to text";

/**
 * Returns the name of a built-in type, such as `Map`, or else `Object`. Unlike `instanceof`, it works across frames and realms.
 * @param {unknown} value
 */
export const kindOf = (value) => Object.prototype.toString.call(value).slice("[object ".length, -1);

/** @param {unknown} value @returns {value is Binary} */
const isBinary = (value) => ArrayBuffer.isView(value) || ["Blob", "File", "ArrayBuffer", "SharedArrayBuffer"].includes(kindOf(value));

/**
 * Returns whether a value is ordinary JSON, which needs none of the much slower checks.
 * @param {any} value
 */
export function isPlainJson(value, levels = PLAIN_DEPTH_MAX) {
  const type = typeof value;
  if (type === "number") return value - value === 0;
  if (type !== "object") return type === "string" || type === "boolean" || type === "undefined";
  if (value === null) return true;
  const isList = Array.isArray(value);
  if (levels === 0 || Object.getPrototypeOf(value) !== (isList ? Array.prototype : Object.prototype)) return false;
  if ("toJSON" in value || Symbol.toStringTag in value || (!isList && (Symbol.iterator in value || Symbol.asyncIterator in value))) return false;
  const parts = isList ? value : Object.values(value);
  for (let at = 0; at < parts.length; at++) if (!isPlainJson(parts[at], levels - 1)) return false;
  return true;
}

/**
 * Returns a value that `JSON.stringify` writes without loss. That is the value itself if it is ordinary JSON.
 * @param {unknown} value @param {string} what What an error calls the value. @param {JsonRules} [rules]
 * @returns {any}
 */
export function toPlainJson(value, what, rules = {}) {
  return !rules.inspect && isPlainJson(value) ? value : new JsonConversion(what, rules, 0).convert(value);
}

/** One walk through a value. */
class JsonConversion {
  #what;
  #rules;
  #errorDepth;
  /** @type {JsonPath} */
  #path = [];
  /** The objects that contain the current part. @type {Set<object>} */
  #containers = new Set();

  /** @param {string} what @param {JsonRules} rules @param {number} errorDepth The number of errors around the value. */
  constructor(what, rules, errorDepth) {
    this.#what = what;
    this.#rules = rules;
    this.#errorDepth = errorDepth;
  }

  /** @param {any} part @returns {unknown} */
  convert(part, mayUseToJson = true) {
    this.#rules.inspect?.(part, this.#path);
    const type = typeof part;
    if (type === "number" && !Number.isFinite(part)) this.#refuse(String(part));
    if (type === "bigint") return String(part);
    if (type !== "object" && type !== "function" && type !== "symbol") return part;
    if (part === null) return null;
    const kind = kindOf(part);
    if (isBinary(part)) return this.#rules.bytes?.(part, this.#path) ?? this.#refuse(`of the type ${kind}`, REMEDIES[kind] ?? BYTES_REMEDY);
    if (kind === "Date" && Number.isNaN(part.getTime())) this.#refuse("an invalid Date");
    if (mayUseToJson && typeof part.toJSON === "function") return this.convert(part.toJSON(String(this.#path.at(-1) ?? "")), false);
    if (type !== "object") this.#refuse(`a ${type}`);
    if (part instanceof Error || kind === "Error") return this.#fieldsOfError(part);
    if (["Number", "String", "Boolean", "BigInt"].includes(kind)) return this.convert(part.valueOf());
    if (kind === "Promise") this.#refuse("a promise that was not awaited");
    if (!Array.isArray(part)) this.#checkObject(part, kind);
    return this.#convertParts(part);
  }

  /** Refuses an object whose content is not in its own fields. @param {object} object @param {string} kind */
  #checkObject(object, kind) {
    if (kind !== "Object" && kind !== "Module") this.#refuse(`of the type ${kind}`, REMEDIES[kind]);
    if (Symbol.asyncIterator in object) this.#refuse("a stream");
    if (Object.keys(object).length || !hidesContent(object)) return;
    this.#refuse(`an instance of ${object.constructor?.name || "a class"} without fields of its own`, "Give it a toJSON method");
  }

  /** @param {any} container */
  #convertParts(container) {
    if (this.#containers.has(container)) this.#refuse("a circular reference");
    this.#containers.add(container);
    /** @param {string | number} key */
    const convertAt = (key) => {
      this.#path.push(key);
      const part = container[key];
      const converted = typeof part === "function" && isInstance(container) ? void this.#rules.inspect?.(part, this.#path) : this.convert(part);
      this.#path.pop();
      return converted;
    };
    const copy = Array.isArray(container)
      ? Array.from(container.keys(), convertAt)
      : Object.fromEntries(Object.keys(container).filter((key) => !isToJsonMethod(container, key)).map((key) => [key, convertAt(key)]));
    this.#containers.delete(container);
    return copy;
  }

  /** Returns the name, the message, the cause and the other fields of an error, as far as they are JSON. @param {Error} error */
  #fieldsOfError(error) {
    /** @type {Record<string, unknown>} */
    const fields = { name: String(error.name), message: String(error.message) };
    for (const name of this.#errorDepth < CAUSES_MAX ? new Set([...Object.keys(error), "cause", "errors"]) : []) {
      try {
        const field = Reflect.get(error, name);
        if (field !== undefined && name !== "stack") fields[name] = new JsonConversion(name, {}, this.#errorDepth + 1).convert(field);
      } catch {
        // Libraries attach requests and sockets to their errors, which must not fail work that is done.
      }
    }
    return fields;
  }

  /** @param {string} problem @param {string} [remedy] @returns {never} */
  #refuse(problem, remedy) {
    throw notJson(this.#what, this.#path, remedy ? `${problem}. ${remedy}` : problem);
  }
}

/** @param {string} what @param {JsonPath} path @param {string} problem */
export function notJson(what, path, problem) {
  const field = path.map((key, at) => (typeof key === "number" ? `[${key}]` : at ? `.${key}` : key)).join("");
  return new TypeError(`${what} must be JSON, but ${field ? `its field ${field}` : "it"} is ${problem}`);
}

/** A function in a field of an instance is one of its methods, and no data. @param {object} object */
const isInstance = (object) => !Array.isArray(object) && Boolean(Object.getPrototypeOf(Object.getPrototypeOf(object) ?? Object.prototype));

/** A `toJSON` may return a copy of its object that still has the method. @type {(object: any, key: string) => boolean} */
const isToJsonMethod = (object, key) => key === "toJSON" && typeof object.toJSON === "function";

/**
 * Returns whether an object has items, getters, private fields or inherited fields, none of which JSON includes.
 * @param {object} object
 */
function hidesContent(object) {
  if (Symbol.iterator in object) return true;
  for (let prototype = Object.getPrototypeOf(object); prototype; prototype = Object.getPrototypeOf(prototype)) {
    const members = Object.entries(Object.getOwnPropertyDescriptors(prototype));
    if (members.some(([name, { get, value }]) => name !== "__proto__" && (get || typeof value !== "function"))) return true;
    if (String(prototype.constructor).includes("this.#")) return true;
  }
  return false;
}
