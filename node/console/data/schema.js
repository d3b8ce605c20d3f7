// The editors of a table's schema: one field at a time in a form, or the whole definition as JSON.

import { h } from "../lib/dom.js";
import { count, plural } from "../lib/format.js";
import { badge, button, card, empty, field, input, notice, select, table as plainTable } from "../lib/widgets.js";
import { describe, fieldsOf, parseReference, saveSchema } from "./definition.js";
import { ask, jsonField, showWarnings, textarea } from "./dialogs.js";
import { own, parseAs, parseObject, typeOf } from "./exact.js";
import { cell, grid, link } from "./grid.js";

/** @import { Field, Table } from "./definition.js" */
/** @import { Row, Values } from "./grid.js" */
/** @typedef {(shown: Table, change: { definition?: Row, lookups?: Row }) => Promise<void>} Save */

const TYPES = ["string", "integer", "number", "boolean", "array", "object"];
/** These are texts with a `format`. */
const TIMES = [["date", "date"], ["date-time", "date and time"]];
const CLOSES_TABLE = "Once the schema names a field, writes and queries can name only the fields that it has.";
const EFFECTS = [["restrict", "Refuse the deletion"], ["cascade", "Delete this record too"], ["unset", "Remove the field"]];
const STANDALONE = "A standalone table has no schema. The tables of a database have one: choose “New table” and a name such as `shop/orders`.";
const SETTER_HELP = "`fixed`, `server`, `creator`, `created_at`, `updated_at` or a rule. If it is empty, whoever may write the record sets it.";
const DEFINITION_HELP = "It has the shape that `db.SetSchema` takes: `schema`, `references`, `fields`, `files`, `numbers`, `history`, `rules`, `limits`, `indexes`, `search`, `vector` and `topic`.";
const LOOKUP_HELP = 'The lists that rules can test with `in`, such as `"joined": "members.team where user == $user"`.';

/**
 * @param {AbortSignal} signal
 * @param {Table} table
 */
export function schemaCards(signal, table) {
  if (!table.database) return h("div.card", empty(STANDALONE));
  /** @type {Save} */
  const save = async (shown, change) => {
    showWarnings("The schema was saved with warnings", await saveSchema(shown, change));
    [fields, lookups].forEach((list) => list.refresh());
  };
  const fields = grid(signal, {
    label: "Fields",
    // Existing records are checked in the background.
    everyMs: 5000,
    load: async (_, signal) => ({ rows: fieldsOf((table = await describe(table.name, signal))) }),
    columns: [
      ["Field", (row) => [cell(row.name), row.isRequired && badge("Required")]],
      ["Type", (row) => (row.target ? link(row.target, "tables", row.target) : cell(row.schema.enum ?? row.schema.format ?? [row.schema.type ?? "any"].flat().join(" or ")))],
      ["Default", (row) => cell(row.schema.default)],
      ["Set by", (row) => cell(row.setter)],
    ],
    key: (row) => row.name,
    actions: (row) => [["Edit", () => editField(table, /** @type {Field} */ (row), save)], ["Remove", () => removeField(table, row.name, save)]],
    none: "The schema names no fields, so every record fits it.",
    below: () => misfits(table),
  });
  const lookups = grid(signal, {
    label: "Lookups",
    async load(_, signal) {
      const { described } = await describe(table.name, signal);
      return { rows: Object.entries(described?.lookups).map(([name, text]) => ({ name, text })) };
    },
    columns: [["Lookup", (row) => h("code", `$${row.name}`)], ["Values", (row) => h("code", row.text), "wrap"]],
    key: (row) => row.name,
    none: "This database has no lookups.",
  });
  /** @type {(title: string, part: string, value: Row, help: string) => void} */
  const editJson = (title, part, value, help) => {
    const shown = table;
    ask(title, "Save", jsonField("JSON", "json", value, help), ({ json }) => save(shown, { [part]: parseObject("The text", json) }));
  };
  return [
    card("Fields", fields,
      button("Edit as JSON", () => editJson(`Definition of ${table.name}`, "definition", table.definition ?? {}, DEFINITION_HELP)),
      button("Add a field", () => editField(table, undefined, save)),
    ),
    card(`Lookups of ${table.database}`, lookups,
      button("Edit lookups", () => editJson(`Lookups of ${table.database}`, "lookups", table.described?.lookups, LOOKUP_HELP))),
    h("p.muted", "If a project file describes this database, make the same change there, or the next push undoes it."),
  ];
}

/**
 * Reports the stored records that do not fit the schema.
 * @param {Table} table
 */
function misfits({ name, short, described }) {
  const state = described?.states.find((/** @type {Row} */ state) => state.name === short);
  if (!state) return notice("warn", "The database has no such table. Saving a field creates it.", undefined);
  if (!state.in_schema) return notice("warn", "The schema leaves this table out, so it is read-only.", "Saving a field adds it again.");
  if (Number(state.unchecked) > 0) return notice("info", `Checking about ${plural(state.unchecked, "more record")}.`, undefined);
  return Number(state.misfit_count) > 0 && [
    notice("warn", `Records that did not fit when the schema changed: ${count(state.misfit_count)}`, "They stay as they are."),
    plainTable({
      label: "Records that do not fit", rows: state.misfits, none: "", key: undefined,
      columns: [["Record", (/** @type {Row} */ row) => link(row.id, "tables", name, "records", row.id)], ["Problem", (/** @type {Row} */ row) => row.problem, "wrap"]],
    }),
  ];
}

/**
 * @param {Table} table
 * @param {Field | undefined} shown
 * @param {Save} save
 */
function editField(table, shown, save) {
  const { name = "", isRequired = false, setter = "" } = shown ?? {};
  const { schema, references = {} } = table.definition ?? {};
  const written = own(schema?.properties ?? {}, name) ?? (shown ? {} : { type: "string" });
  const reference = own(references, name) ?? "";
  const text = (/** @type {unknown} */ value) => (typeof value === "string" && shown?.type === "string" ? value : JSON.stringify(value) ?? "");
  const isTime = (/** @type {unknown} */ format) => TIMES.some(([name]) => name === format);
  const type = written.type === "string" && isTime(written.format) ? written.format : [written.type ?? []].flat().join(",");
  const before = { type, default: text(written.default), values: (written.enum ?? []).map(text).join("\n") };
  const types = [...new Set([...TYPES, before.type])].filter((type) => type && !isTime(type)).map((type) => [type, type.replaceAll(",", " or ")]);
  const tables = Object.keys(table.described?.tables).map((name) => [name, name]);
  const content = h("div.fields.pairs",
    field("Name", input({ name: "name", value: name, readonly: Boolean(shown), required: true }), ""),
    field("Type", select([...types, ...TIMES, ["", "Any"]], { name: "type", value: before.type }), ""),
    field("Default", input({ name: "default", value: before.default }), "It also reaches the stored records that lack the field."),
    field("Allowed values", textarea("values", 2, before.values), "One on each line. If there are none, all are allowed."),
    field("Refers to", select([["", "No table"], ...tables], { name: "target", value: parseReference(reference).table }), ""),
    field("If that record is deleted", select(EFFECTS, { name: "effect", value: parseReference(reference).onDelete }), ""),
    field("Set by", input({ name: "setter", value: setter }), SETTER_HELP),
    field("Required", input({ name: "required", type: "checkbox", checked: isRequired }), ""),
  );
  const closes = !schema?.properties && schema?.additionalProperties === undefined && notice("warn", CLOSES_TABLE, undefined);
  ask(shown ? `Edit the field ${name}` : "New field", "Save", [closes, content], (/** @type {Values} */ values) => {
    const named = shown ? name : values.name.trim();
    if (!shown && fieldsOf(table).some((field) => field.name === named)) throw new Error(`There is a field ${named} already.`);
    // Keywords that the form does not show, and those that were not changed, stay as they are written.
    const property = { ...written };
    const types = isTime(values.type) ? ["string"] : values.type.split(",").filter(Boolean);
    const type = types.find((type) => type !== "null") ?? "json";
    const lines = values.values.split(/\r?\n/).filter((line) => line.trim());
    const isRetyped = values.type !== before.type;
    // Text that was left as it was shown stands for the stored value, if the type allows that value.
    const kept = [written.default, ...(written.enum ?? [])].filter((value) =>
      value !== undefined && (types.length === 0 || types.some((type) => typeOf(value) === type.replace("integer", "number"))));
    const valueOf = (/** @type {string} */ label, /** @type {string} */ typed) => {
      const at = kept.findIndex((value) => text(value) === typed);
      return at < 0 ? parseAs(type, label, typed) : kept[at];
    };
    if (isRetyped) property.type = types.length > 1 ? types : types[0];
    if (isRetyped && (isTime(values.type) || isTime(written.format))) property.format = isTime(values.type) ? values.type : undefined;
    if (isRetyped || values.default !== before.default) property.default = values.default ? valueOf("The default", values.default) : undefined;
    if (isRetyped || lines.join("\n") !== before.values) {
      property.enum = lines.length > 0 ? lines.map((line) => valueOf("Each allowed value", line.trim())) : undefined;
    }
    const definition = withField(table.definition ?? {}, named, {
      property: written === false ? false : property,
      isRequired: Boolean(values.required),
      reference: values.target ? changedReference(reference, values.target, values.effect) : undefined,
      setter: values.setter.trim() || undefined,
    });
    return save(table, { definition });
  });
}

/**
 * Keeps the form of a reference, and thus the keys that the dialog does not show.
 * @param {string | Row} reference
 * @param {string} table
 * @param {string} onDelete
 */
const changedReference = (reference, table, onDelete) =>
  (typeof reference === "string" ? `${table} ${onDelete}` : { ...reference, table, on_delete: onDelete });

/**
 * @param {Table} table
 * @param {string} name
 * @param {Save} save
 */
function removeField(table, name, save) {
  const effect = h("p", "Records keep their values, but the field is no longer protected. Unless the schema allows other fields, writes and queries cannot name it.");
  ask(`Remove ${name} from the schema?`, "Remove", effect, () => save(table, { definition: withField(table.definition ?? {}, name, {}) }));
}

/**
 * Returns a definition in which a field has these parts. A part that is undefined is removed.
 * @param {Row} definition
 * @param {string} name
 * @param {{ property?: unknown, isRequired?: boolean, reference?: string | Row, setter?: string }} parts
 */
function withField(definition, name, { property, isRequired, reference, setter }) {
  /** @type {(entries: Row | undefined, value: unknown) => Row | undefined} */
  const put = (entries, value) => {
    const kept = Object.entries({ ...entries, [name]: value }).filter(([, value]) => value !== undefined);
    return kept.length > 0 ? Object.fromEntries(kept) : undefined;
  };
  const required = new Set(definition.schema?.required);
  required[isRequired ? "add" : "delete"](name);
  return {
    ...definition,
    schema: { ...definition.schema, required: required.size > 0 ? [...required] : undefined, properties: put(definition.schema?.properties, property) },
    references: put(definition.references, reference),
    fields: put(definition.fields, setter),
  };
}
