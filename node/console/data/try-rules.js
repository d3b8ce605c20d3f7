// The rules of a table, and what they would let a given user do. The rules are tried as they are typed, saved or not.

import { call } from "../lib/api.js";
import { fill, h, prose } from "../lib/dom.js";
import { capital } from "../lib/format.js";
import { form } from "../lib/forms.js";
import { badge, card, empty, field, input, notice, select } from "../lib/widgets.js";
import { jsonField, textarea } from "./dialogs.js";
import { parseObject } from "./exact.js";
import { filterField, grid } from "./grid.js";
import { readRows, recordColumns, shownId } from "./records.js";
import { checkUnchanged, CONDITION_HELP, OPERATIONS } from "./rules.js";

/** @import { Table } from "./definition.js" */
/** @import { Column, Row, Values } from "./grid.js" */

/** A request holds 1 MiB, and a record up to 256 KiB. */
const REQUEST_CHARS_MAX = 250_000;
const LIMITS = "An update must also pass its rule after the change. Protected fields, the schema and references can still refuse a write.";
const STANDALONE = "End users cannot reach a standalone table. The tables of a database have rules: choose “New table” and a name such as `shop/orders`.";

/** @param {boolean} isAllowed */
const verdict = (isAllowed) => (isAllowed ? badge("Allowed", "good") : badge("Refused", "bad"));

/** @param {Row} error */
const failure = (error) => notice("bad", error.message, error.body?.hint);

/**
 * @param {AbortSignal} signal
 * @param {Table} table
 * @param {string} [user] The id of the user to begin with.
 */
export async function ruleCards(signal, table, user) {
  if (!table.database) return h("div.card", empty(STANDALONE));
  const read = () => call("db/ReadRules", { table: table.name });
  let stored = await read();
  const areas = OPERATIONS.map((operation) => textarea(operation, 2, stored[operation]));
  /** @returns {Values} */
  const typed = () => Object.fromEntries(areas.map((area) => [area.name, area.value.trim()]));
  const outcome = h("div.stack");
  async function save() {
    await checkUnchanged(stored, read);
    const { warnings } = await call("db/SetRules", { table: table.name, ...typed() });
    stored = await read();
    return [notice("good", "The rules are saved.", undefined), warnings.map((/** @type {string} */ text) => notice("warn", text, undefined))];
  }
  const lookups = Object.keys(table.described?.lookups ?? {}).map((name) => `\`$${name}\``);
  const editor = form("stack.padded", async () => fill(outcome, await save().catch(failure)),
    h("p.muted", prose(CONDITION_HELP + (lookups.length > 0 ? ` The lookups are ${lookups.join(", ")}.` : ""))),
    h("div.fields.pairs", areas.map((area) => field(capital(area.name), area, ""))),
    outcome,
    h("div.row", h("button.primary", "Save")),
  );
  editor.addEventListener("input", () => fill(outcome));
  return [card("Rules", editor), ...trialCards(signal, table, typed, user)];
}

/**
 * @param {AbortSignal} signal
 * @param {Table} table
 * @param {() => Values} typed
 * @param {string | undefined} first
 */
function trialCards(signal, table, typed, first) {
  const who = input({ name: "user", value: first, placeholder: "Empty is a visitor who is not signed in" });
  const proof = select([["", "Proved, if it is verified"], ["yes", "Proved"], ["no", "Not proved"]], { name: "proof" });
  const caller = (/** @type {AbortSignal} */ signal) => identify(who.value.trim(), proof.value, signal);
  const list = grid(signal, {
    label: "What the user may do",
    filters: [h("div.main", field("User's email or id", who, "")), field("Address", proof, ""), filterField("Query", "query")],
    apply: "Try",
    async load({ query, limit, cursor: after }, signal) {
      const [{ rows, cursor, warnings }, { note, ...user }] = await Promise.all([readRows(table, { query, limit, cursor: after }, signal), caller(signal)]);
      const records = rows.map((row) => row.record);
      const [read, update, remove] = await Promise.all(["read", "update", "delete"].map((operation) =>
        tryRule({ table: table.name, rule: typed()[operation], ...user }, operation, records, signal)));
      const tried = rows.map((row, at) => ({ ...row, read: read.allowed[at], update: update.allowed[at], delete: remove.allowed[at] }));
      return { rows: tried, cursor, note, warnings: [...warnings, ...read.warnings, ...update.warnings, ...remove.warnings] };
    },
    columns(rows) {
      const [title, ...rest] = recordColumns(table, rows);
      /** @type {Column[]} */
      const verdicts = ["read", "update", "delete"].map((operation) => [capital(operation), (row) => verdict(row[operation])]);
      return [title, ...verdicts, ...rest];
    },
    key: shownId,
    none: "This table has no records to try the rules on.",
  });

  const outcome = h("div.row", { role: "status" });
  const tryCreate = async (/** @type {Values} */ { record }) => {
    const { note, ...user } = await caller(signal);
    const request = { table: table.name, rule: typed().create, is_new: true, ...user };
    const { allowed, warnings } = await tryRule(request, "create", [parseObject("The record", record)], signal);
    return [verdict(allowed[0]), h("small", note), warnings.map((text) => notice("warn", text, undefined))];
  };
  const creation = form("stack.padded", async (/** @type {Values} */ values) => fill(outcome, await tryCreate(values).catch(failure)),
    jsonField("New record", "record", {}, "It gets its defaults and the fields that `db` sets. Nothing is written."),
    h("div.row", h("button", "Try to create"), outcome),
  );
  return [card("Try the rules as a user", list), card("Try a new record as that user", creation), h("p.muted", LIMITS)];
}

/**
 * Returns the id and the proved address with which the rules see a user.
 * @param {string} who
 * @param {string} proof
 * @param {AbortSignal} signal
 */
async function identify(who, proof, signal) {
  if (!who) return { user: "", email: "", note: "As a visitor who is not signed in" };
  const isAddress = who.includes("@");
  const { account } = await call("user/Read", isAddress ? { email: who } : { id: who }, signal).catch((error) => {
    // An id can be tried even if no user has it, or if the token may not read users.
    if (isAddress || ![403, 404].includes(error.code)) throw error;
    return { account: { id: who, email: "" } };
  });
  const email = (proof ? proof === "yes" : account.verified) ? account.email : "";
  return { user: account.id, email, note: `As ${account.email || account.id}, ${email ? "with" : "without"} a proved address` };
}

/**
 * @param {Row} request
 * @param {string} operation
 * @param {Row[]} records
 * @param {AbortSignal} signal
 * @returns {Promise<{ allowed: boolean[], warnings: string[] }>}
 */
async function tryRule(request, operation, records, signal) {
  if (records.length === 0) return { allowed: [], warnings: [] };
  const named = (/** @type {string} */ text) => text.replace(/^rule\b/, `The ${operation} rule`);
  const groups = JSON.stringify(records).length > REQUEST_CHARS_MAX ? records.map((record) => [record]) : [records];
  const replies = await Promise.all(groups.map((records) => call("db/TryRule", { ...request, records }, signal))).catch((error) => {
    error.message = named(error.message);
    throw error;
  });
  return { allowed: replies.flatMap((reply) => reply.allowed), warnings: (replies[0].warnings ?? []).map(named) };
}
