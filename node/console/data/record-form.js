// The editor of one record: a form that is made from the table's schema, or the record's JSON.
//
// A field whose control has not been changed keeps its stored value exactly, even if the control cannot show it.

import { fill, h, href, uniqueId } from "../lib/dom.js";
import { choice, field, input, notice, select } from "../lib/widgets.js";
import { titleOf } from "./columns.js";
import { fieldsOf } from "./definition.js";
import { jsonField, textarea } from "./dialogs.js";
import { callExact, isSame, own, parseAs, parseObject, typeOf } from "./exact.js";

/** @import { Field, Table } from "./definition.js" */
/** @import { Row } from "./grid.js" */
/** @typedef {{ element: HTMLElement, read: () => Row }} Editor */

const LINE_CHARS_MAX = 80;
const SUGGESTIONS_MAX = 100;
/** @type {Record<string, string>} */
const STAMPS = {
  creator: "The id of the user who created the record.",
  created_at: "Set by `db` when the record is created.",
  updated_at: "Set by `db` at every change.",
};

/**
 * @param {Table} table
 * @param {Row} record
 * @param {boolean} isNew
 * @returns {Editor}
 */
export function recordEditor(table, record, isNew) {
  const [body, problem] = [h("div"), h("div")];
  const open = (/** @type {string} */ view, /** @type {Row} */ value) => {
    const opened = view === "Form" ? formView(table, value, isNew) : jsonView(value);
    fill(body, opened.element);
    return { view, ...opened };
  };
  let current = open(fieldsOf(table).length > 0 ? "Form" : "JSON", record);
  const views = choice("View", ["Form", "JSON"], current.view, (/** @type {string} */ view) => {
    try {
      current = open(view, current.read());
      fill(problem);
    } catch (error) {
      fill(problem, notice("bad", /** @type {Error} */ (error).message, undefined));
      views.querySelectorAll("input")[current.view === "Form" ? 0 : 1].checked = true;
    }
  });
  return { element: h("div.stack.record", h("div.row", views), problem, body), read: () => current.read() };
}

/**
 * @param {Row} record
 * @returns {Editor}
 */
function jsonView(record) {
  const element = jsonField("Record", "record", record);
  return { element, read: () => parseObject("The record", element.querySelector("textarea").value) };
}

/**
 * @param {Table} table
 * @param {Row} record
 * @param {boolean} isNew
 * @returns {Editor}
 */
function formView(table, record, isNew) {
  const known = fieldsOf(table).filter(({ name, isFile }) => !isFile && (isNew || name !== "id"));
  const others = [...new Set([...Object.keys(record), ...(isNew ? ["id"] : [])])]
    .filter((name) => !known.some((field) => field.name === name))
    .map((name) => ({ name, schema: {}, type: "", isRequired: false }));
  const controls = [...known, ...others].map((field) => fieldEditor(field, own(record, field.name), isNew));
  const read = () => {
    const values = { ...record, ...Object.fromEntries(controls.map((control) => [control.name, control.read()])) };
    return Object.fromEntries(Object.entries(values).filter(([, value]) => value !== undefined));
  };
  const note = h("small", "To add a field that is not listed, choose JSON.");
  return { element: h("div.fields.pairs", controls.map((control) => control.element), note), read };
}

/**
 * @param {Field} described
 * @param {unknown} value
 * @param {boolean} isNew
 */
function fieldEditor(described, value, isNew) {
  const { name, schema, isRequired, target, setter = "" } = described;
  const wanted = described.type || typeOf(value ?? schema.default ?? "");
  // A stored value of another type is edited as JSON, so that it is seen for what it is.
  const type = value == null || typeOf(value) === wanted.replace("integer", "number") ? wanted : "json";
  const options = schema.enum ?? (type === "boolean" ? [true, false] : undefined);
  const hasDefault = isNew && schema.default !== undefined;
  const blank = hasDefault ? `Default: ${shown(schema.default)}` : value === null ? "null" : "";
  const control = options ? optionControl(options, value, blank || "Not set") : (timeControl(schema, value) ?? textControl(type, schema, value, blank));
  const before = control.value;

  function read() {
    if (control.value === before) return value;
    if (control.value !== "" && control.type === "datetime-local") return new Date(`${control.value}Z`).toISOString();
    if (control.value !== "") return parseAs(options ? "json" : type, name, control.value);
    if (isNew || !isRequired) return undefined;
    return [schema.type].flat().includes("null") ? null : type === "string" && !target ? "" : undefined;
  }

  const note = [options || target ? "" : control.type === "datetime-local" ? "UTC" : wanted, isRequired && "required"].filter(Boolean).join(", ");
  const help = schema.description ?? own(STAMPS, setter) ?? (isNew && name === "id" ? "Leave it empty to get a new UUID." : "");
  const element = field([name.trim() || '""', note && [" ", h("small", note)]], control, help);
  if (target && !options) element.append(...reference(target, control));
  return { name, element, read };
}

/** @param {unknown} value */
const shown = (value) => (typeof value === "string" ? value : JSON.stringify(value));

/**
 * @param {unknown[]} options
 * @param {unknown} value
 * @param {string} blank
 */
function optionControl(options, value, blank) {
  const all = value == null || options.some((option) => isSame(option, value)) ? options : [...options, value];
  return select([["", blank], ...all.map((option) => [JSON.stringify(option), shown(option)])], { value: JSON.stringify(value) });
}

/**
 * Returns the browser's control for a date or a time, unless the field has another format or a value that it cannot show.
 * @param {Row} schema
 * @param {unknown} value
 */
function timeControl({ format }, value) {
  const time = typeof value === "string" ? Date.parse(value) : NaN;
  if (!["date", "date-time"].includes(format) || (value != null && Number.isNaN(time))) return undefined;
  const text = value == null ? "" : new Date(time).toISOString();
  return input(format === "date" ? { type: "date", value: text.slice(0, 10) } : { type: "datetime-local", step: "any", value: text.slice(0, 19) });
}

/**
 * @param {string} type
 * @param {Row} schema
 * @param {unknown} value
 * @param {string} placeholder
 */
function textControl(type, schema, value, placeholder) {
  const text = value == null ? "" : type === "string" ? String(value) : JSON.stringify(value, null, 2);
  const isLong = /[\r\n]/.test(text) || text.length > LINE_CHARS_MAX || schema.maxLength > 4 * LINE_CHARS_MAX;
  if (["string", "number", "integer"].includes(type) && !isLong) return input({ value: text, placeholder });
  return Object.assign(textarea("", Math.min(10, text.split("\n").length + 1), text), { placeholder });
}

/**
 * Returns a link to the record whose id is in `control`, and suggestions from the first records of its table.
 * @param {string} target
 * @param {HTMLInputElement} control
 */
function reference(target, control) {
  const [line, suggestions] = [h("small"), h("datalist", { id: uniqueId() })];
  /** @type {Map<string, string | undefined>} */
  const titles = new Map();
  const show = () => {
    const id = control.value;
    fill(line, id ? h("a", { href: href("tables", target, "records", id) }, `Open ${titles.get(id) ?? id} in ${target}`) : `An id in ${target}.`);
  };
  // The form works without titles, so a failure to read them is not shown.
  const learn = (/** @type {Row} */ request) => callExact("db/Read", { table: target, ...request }).then(({ records }) => {
    for (const record of records) titles.set(record.id, titleOf(record)?.slice(0, LINE_CHARS_MAX));
    fill(suggestions, Array.from(titles, ([id, title]) => h("option", { value: id }, title)));
    show();
  }, () => {});
  control.setAttribute("list", suggestions.id);
  control.addEventListener("input", show);
  control.addEventListener("focus", () => learn({ limit: SUGGESTIONS_MAX }), { once: true });
  if (control.value) learn({ id: control.value });
  show();
  return [line, suggestions];
}
