// The editors of the rules that say what end users may do.

import { call } from "../lib/api.js";
import { h, prose } from "../lib/dom.js";
import { badge, button, field, input, select } from "../lib/widgets.js";
import { ask, showWarnings, textarea } from "./dialogs.js";
import { isSame } from "./exact.js";

/** @import { Row } from "./grid.js" */

export const OPERATIONS = ["read", "create", "update", "delete"];
const WHO = [["", "Nobody"], ["owner", "The owner"], ["users", "Signed-in users"], ["anybody", "Anybody"]];
export const CONDITION_HELP = "A rule is a query that a record must match, such as `owner == $user`, where `$user` is the "
  + "id of the signed-in user. An empty rule allows nobody, and `true` allows everybody.";
const PREFIX_HELP = "A rule covers the names that begin with its prefix, such as `private/$user/`. The owner is the user "
  + "whose id stands in the place of `$user`. Names without a rule are closed to end users.";

/**
 * Summarises the rules of a table.
 * @param {Row} rules
 */
export function tableAccess(rules) {
  const open = OPERATIONS.filter((name) => rules[name]?.trim() === "true");
  if (open.some((name) => name !== "read")) return badge("Anybody writes", "warn");
  if (open.length > 0) return badge("Anybody reads", "info");
  return OPERATIONS.some((name) => rules[name]) ? badge("By rule", "good") : badge("Closed");
}

/** @param {string} index */
export async function editIndexRules(index) {
  const read = () => call("search/ReadRules", { index });
  const rules = await read();
  ask(`Rules of ${index}`, "Save", field("Read", textarea("read", 2, rules.read), CONDITION_HELP), async (values) => {
    await checkUnchanged(rules, read);
    const { warnings = [] } = await call("search/SetRules", { index, read: values.read.trim() });
    showWarnings("The rules were saved with warnings", warnings);
  });
}

/**
 * @param {string} service
 * @param {string} noun
 */
export async function editPrefixRules(service, noun) {
  const read = () => call(`${service}/ReadRules`);
  const stored = await read();
  const list = h("div.stack.rules", stored.rules.map(ruleFields));
  const add = () => list.appendChild(ruleFields({ prefix: "", max_bytes: 0 })).querySelector("input").focus();
  const content = [h("p.muted", prose(PREFIX_HELP)), list, h("div.row", button("Add a rule", add))];
  ask(`Rules for ${noun}`, "Save", content, async () => {
    await checkUnchanged(stored, read);
    const rules = Array.from(list.children, (/** @type {HTMLFieldSetElement} */ rule) =>
      Object.fromEntries(Array.from(rule.querySelectorAll("input, select"), valueOf)));
    await call(`${service}/SetRules`, { rules });
  });
}

/** @param {Element} control */
function valueOf(control) {
  const { name, value, type } = /** @type {HTMLInputElement} */ (control);
  return [name, type === "number" ? value || "0" : value];
}

/**
 * A stored value that is not among the usual choices, such as `members` or a lookup, is offered too, so that saving keeps it.
 * @param {string} name
 * @param {string} [value]
 */
const who = (name, value = "") => select(WHO.some(([usual]) => usual === value) ? WHO : [...WHO, [value, value]], { name, value });

/** @param {Row} rule */
function ruleFields({ prefix, read, write, max_bytes: maxBytes }) {
  const fields = h("fieldset", { "aria-label": "Rule" },
    field("Prefix", input({ name: "prefix", value: prefix, placeholder: "Empty covers all names" })),
    field("Read", who("read", read)),
    field("Write", who("write", write)),
    field("Bytes per file", input({ name: "max_bytes", type: "number", min: 0, value: Number(maxBytes) || null, placeholder: "10 MiB" })),
    button("Remove", () => fields.remove()),
  );
  return fields;
}

/**
 * Saving replaces all rules, so an editor that has stayed open could undo somebody else's change.
 * @param {Row} shown
 * @param {() => Promise<Row>} read
 */
export async function checkUnchanged(shown, read) {
  if (!isSame(shown, await read())) throw new Error("The rules have changed since they were shown. Reload the page to see them.");
}
