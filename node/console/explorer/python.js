// Writes a request as a program for the Python client. The names follow `client/python/generate.py`.

/** @typedef {{ name: string, type: string, fields?: Field[] }} Field */

const KEYWORDS = new Set(
  `and as assert async await break class continue def del elif else except finally for from global if import in is
  lambda nonlocal not or pass raise return try while with yield`.split(/\s+/),
);

/** @param {string} name */
const identifier = (name) => (KEYWORDS.has(name) ? `${name}_` : name);
/** @param {string} name */
const snakeCase = (name) => name.replace(/(?<=[a-z0-9])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])/g, "_").toLowerCase();

/**
 * Puts each item on a line of its own, unless all of them fit on a short one.
 * @param {string} open
 * @param {string[]} items
 * @param {string} close
 */
function enclose(open, items, close) {
  const line = items.join(", ");
  if (line.length <= 40 && !line.includes("\n")) return open + line + close;
  return `${open}\n${items.map((item) => `${item.replaceAll(/^/gm, "    ")},\n`).join("")}${close}`;
}

/**
 * Returns a JSON string, which Python reads the same way. Unicode's line separators are escaped, so that `enclose`
 * does not indent after them.
 * @param {string} text
 */
const quote = (text) => JSON.stringify(text).replaceAll("\u2028", "\\u2028").replaceAll("\u2029", "\\u2029");

/**
 * @param {unknown} value
 * @param {Field | undefined} field The description of the value, or of the list or map that contains it.
 * @returns {string}
 */
function literal(value, field) {
  if (value === null) return "None";
  if (typeof value === "boolean") return value ? "True" : "False";
  if (typeof value === "string") {
    if (field?.type.endsWith("base64 string")) return `b64decode(${quote(value)})`;
    return field?.type.endsWith("integer") && /^[+-]?\d+$/.test(value) ? String(BigInt(value)) : quote(value);
  }
  if (Array.isArray(value)) return enclose("[", value.map((item) => literal(item, field)), "]");
  // The editor keeps a large integer as raw JSON, which is an object that prints as digits.
  if (!JSON.stringify(value).startsWith("{")) return JSON.stringify(value);
  /** @param {string} key */
  const inner = (key) => (field?.type.startsWith("map of") ? field : field?.fields?.find(({ name }) => name === key));
  const entries = Object.entries(Object(value)).map(([key, item]) => `${quote(key)}: ${literal(item, inner(key))}`);
  return enclose("{", entries, "}");
}

/**
 * @param {string} origin
 * @param {{ name: string }} service
 * @param {{ name: string, kind: string, fields: Field[], installed?: boolean }} endpoint
 * @param {Record<string, unknown>} body
 * @param {boolean} needsToken
 */
export function python(origin, service, endpoint, body, needsToken) {
  const fields = Object.entries(body).map(([key, value]) => {
    const field = endpoint.fields.find(({ name }) => name === key || name === snakeCase(key));
    // A key that names no field is the user's text, and must not become code.
    return field ? `${identifier(field.name)}=${literal(value, field)}` : `**{${quote(key)}: ${literal(value, field)}}`;
  });
  const method = identifier(snakeCase(endpoint.name));
  // A package's fields can have any names, so they are passed as a dictionary.
  const call = endpoint.installed
    ? `commons.service(${quote(service.name)}).${method}(${literal(body, undefined)})`
    : enclose(`commons.${identifier(service.name)}.${method}(`, fields, ")");
  const options = [quote(origin), ...(needsToken ? ['token=os.environ["COMMONS_TOKEN"]'] : [])];
  return [
    ...(needsToken ? ["import os"] : []),
    ...(call.includes("b64decode(") ? ["from base64 import b64decode"] : []),
    "from commons_client import Commons\n",
    enclose("commons = Commons(", options, ")"),
    endpoint.kind === "stream" ? `for item in ${call}:\n    print(item)` : `reply = ${call}\nprint(reply)`,
  ].join("\n");
}
