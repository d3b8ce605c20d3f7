// A form made from a request's JSON Schema. It checks only what it needs to build JSON: limits are the node's to enforce.
//
// An editor is `{ element, read }`. `read()` gives undefined for a field that was left empty, and throws on what is no value.

import { parseExact } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { field, input, select } from "../lib/widgets.js";
import { meaning } from "./reference.js";

const ZERO_TIME = "1970-01-01T00:00:00Z";
/** Strings that may be longer get several lines. */
const ONE_LINE_MAX = 4096;

/** One control for each field, filled from `request`. */
export const formEditor = (endpoint, request) => objectEditor({ ...endpoint.request, installed: endpoint.installed }, endpoint.request, endpoint.fields, request);

/** The whole request as text. */
export function jsonEditor(request) {
  const element = textarea(JSON.stringify(request, null, 2), { rows: 14 });
  const read = () => {
    const value = parse("The request", element.value);
    if (!value || typeof value !== "object" || Array.isArray(value)) throw new Error("The request must be a JSON object.");
    return value;
  };
  return { element: field("Request as JSON", element), read };
}

function objectEditor(root, schema, fields, values) {
  const editors = fields.map((one) => [one.name, fieldEditor(root, resolve(root, schema.properties[one.name]), one, values?.[one.name])]);
  return {
    element: h("div.fields", editors.length ? editors.map(([, { element }]) => element) : h("p.muted", "This endpoint has no request fields.")),
    read: () => Object.fromEntries(editors.map(([name, { read }]) => [name, read()]).filter(([, value]) => value !== undefined)),
  };
}

/** Follows references and unwraps "this or null". */
function resolve(root, schema) {
  const { $ref, anyOf, ...own } = schema;
  if ($ref) return resolve(root, { ...(root.$defs?.[$ref.split("/").pop()] ?? root), ...own });
  if (anyOf && !own.type) return { ...resolve(root, anyOf.find((part) => part.type !== "null")), nullable: true };
  const types = [own.type].flat();
  const words = own.enum ?? own.oneOf?.flatMap((part) => part.enum ?? part.const ?? []);
  // To a package, `false` and 0 differ from a missing field.
  return { ...own, words, type: types.find((type) => type !== "null"), nullable: root.installed || types.includes("null") };
}

function fieldEditor(root, schema, described, value) {
  if (schema.properties && described.fields) {
    const inner = objectEditor(root, schema, described.fields, value);
    const read = () => (Object.keys(inner.read()).length ? inner.read() : undefined);
    return { element: h("fieldset", h("legend", described.name), inner.element), read };
  }
  const { element, read, extra } = control(schema, described.name, isUnsaid(schema, value) ? undefined : value);
  // A control's name hides the form's own member of that name, such as `querySelector`.
  if (!root.installed) element.name = described.name;
  const labelled = field([described.name, " ", h("small", described.type)], element, meaning(described));
  if (extra) element.after(extra);
  return { element: labelled, read };
}

/** Leaving the field out would mean the same. */
function isUnsaid(schema, value) {
  if (value == null) return true;
  if (schema.nullable) return false;
  const zeros = "default" in schema ? [schema.default] : ["", 0, false, [], {}, ZERO_TIME];
  return zeros.some((zero) => JSON.stringify(zero) === JSON.stringify(value));
}

function control(schema, name, value) {
  const editor = (element, convert = String) => ({ element, read: () => (element.value === "" ? undefined : convert(element.value)) });
  const text = typeof value === "string" ? value : JSON.stringify(value);
  const oneOf = (words) => select([["", "(default)"], ...words.map((word) => [word, word])], { value: text });
  if (schema.words?.some((word) => typeof word !== "string")) return editor(oneOf(schema.words.map((word) => JSON.stringify(word))), JSON.parse);
  if (schema.words?.length) return editor(oneOf(schema.words));
  if (schema.type === "boolean") {
    if (schema.nullable || schema.default) return editor(oneOf(["true", "false"]), JSON.parse);
    const element = input({ type: "checkbox", checked: text === "true" });
    return { element, read: () => element.checked || undefined };
  }
  if (schema.type === "integer" || schema.type === "number") return editor(input({ value: text }), (typed) => number(name, typed.trim()));
  if (schema.type !== "string") {
    const placeholder = { array: "[ … ]", object: "{ … }" }[schema.type] ?? "JSON";
    return editor(textarea(JSON.stringify(value, null, 2), { placeholder }), (typed) => parse(name, typed));
  }
  if (schema.format === "byte" || name === "base64") return withFilePicker(name, editor(input({ value: text, placeholder: "base64" })));
  if ((schema["x-max-bytes"] ?? schema.maxLength) > ONE_LINE_MAX || text?.includes("\n")) return editor(textarea(text));
  return editor(input({ value: text, placeholder: schema.format === "date-time" && "2030-01-31T09:00:00Z" }));
}

function textarea(text = "", attributes = {}) {
  return h("textarea", { rows: Math.min(10, text.split("\n").length), spellcheck: "false", ...attributes }, text);
}

function withFilePicker(name, editor) {
  const onchange = ({ target }) => {
    const reader = new FileReader();
    reader.onload = () => {
      editor.element.value = reader.result.split(",").pop();
      editor.element.dispatchEvent(new Event("input", { bubbles: true }));
    };
    if (target.files.length) reader.readAsDataURL(target.files[0]);
  };
  return { ...editor, extra: h("input", { type: "file", "aria-label": `Read ${name} from a file`, onchange }) };
}

/** Integers that JavaScript would round go as strings, which the API takes too. */
function number(name, text) {
  if (!text || !Number.isFinite(Number(text))) throw new Error(`${name} must be a number.`);
  return /^[+-]?\d+$/.test(text) && !Number.isSafeInteger(Number(text)) ? text : Number(text);
}

function parse(name, text) {
  try {
    return parseExact(text);
  } catch (error) {
    throw new Error(`${name} must be JSON: ${error.message}`);
  }
}
