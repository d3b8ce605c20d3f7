// The cluster's settings. A secret can be replaced or removed, and the node never sends it to the page.

import { call } from "../lib/api.js";
import { fill, h, prose } from "../lib/dom.js";
import { live } from "../lib/live.js";
import { badge, button, card, dialog, field, heading, input, notice, select, table } from "../lib/widgets.js";

/**
 * @typedef {object} Setting
 * @property {string} key
 * @property {string} description
 * @property {string} kind
 * @property {string[]} choices
 * @property {boolean} secret
 * @property {boolean} is_set
 * @property {string | null} value
 * @property {string | null} default_value
 * @property {string[]} services
 */
/** @typedef {{ service: string, status: string, detail: string }} Check */

/** @type {Record<string, [string, string]>} */
const STATUS = { ok: ["Works", "good"], not_configured: ["Not configured", ""], failed: ["Failed", "bad"] };

/** @param {{ signal: AbortSignal }} context */
export function settings({ signal }) {
  const search = input({ type: "search", placeholder: "A service or a key, such as email", oninput: () => list.refresh() });
  const columns = [
    ["Setting", (/** @type {Setting} */ row) => [h("div", h("code", row.key)), h("small.muted", prose(row.description))], "wrap"],
    ["Value", shownValue, "wrap"],
    ["Actions", (/** @type {Setting} */ row) => actions(row, list.refresh), "actions"],
  ];
  const list = live(signal, 10_000, async (/** @type {AbortSignal} */ signal) => {
    /** @type {{ settings: Setting[] }} */
    const { settings: all } = await call("_/Settings", {}, signal);
    const wanted = search.value.trim().toLowerCase();
    const matching = all.filter((row) => `${row.key} ${row.description}`.toLowerCase().includes(wanted) || row.services.includes(wanted));
    const rows = [...matching.filter((row) => row.is_set), ...matching.filter((row) => !row.is_set)];
    return table({ label: "Settings", rows, columns, key: (/** @type {Setting} */ row) => row.key, none: "No setting matches." });
  });
  return [
    heading("Settings", "A change reaches every node within a second. `commons config` does the same from a shell."),
    providers(signal),
    field("Find a setting", search, ""),
    card("All settings", list),
  ];
}

/** @param {Setting} row */
function shownValue(row) {
  if (row.secret && row.is_set) return badge("Set, hidden", "info");
  if (!row.value) return h("span.muted", "Not set");
  const lines = row.value.split("\n").length;
  return [h("code", lines > 1 ? `${lines} lines` : row.value), " ", !row.is_set && badge("Default")];
}

/**
 * @param {Setting} row
 * @param {() => void} changed
 */
function actions(row, changed) {
  const edit = () => dialog({
    title: `Set ${row.key}`, action: "Save", danger: false,
    content: field("Value", control(row), row.description),
    submit: (/** @type {{ value: string }} */ { value }) => call("_/SetSetting", { key: row.key, value }).then(changed),
  });
  const unset = () => dialog({
    title: `Unset ${row.key}?`, action: "Unset", danger: true,
    content: h("p", row.default_value ? `The default, ${row.default_value}, applies again.` : "The setting then has no value."),
    submit: () => call("_/UnsetSetting", { key: row.key }).then(changed),
  });
  return h("div.row", button("Set", edit), row.is_set && button("Unset", unset));
}

/** @param {Setting} row */
function control({ choices, kind, secret, value }) {
  const attributes = { name: "value", required: true };
  if (choices.length > 0) return select(choices.map((choice) => [choice, choice]), { ...attributes, value });
  // Certificates and private keys have several lines, which a one-line field would join.
  if (kind === "text") return h(secret ? "textarea.secret" : "textarea", { ...attributes, rows: 3, spellcheck: "false", autocomplete: "off" }, value ?? "");
  return input({ ...attributes, type: secret ? "password" : "text", value: value ?? "" });
}

/** @param {AbortSignal} signal */
function providers(signal) {
  const results = h("div", { "aria-live": "polite" }, h("p.empty", "A check sends one harmless request to each provider."));
  const columns = [
    ["Service", (/** @type {Check} */ row) => h("code", row.service)],
    ["Status", (/** @type {Check} */ row) => badge(...STATUS[row.status])],
    ["Detail", (/** @type {Check} */ row) => prose(row.detail), "wrap"],
  ];
  const check = async () => {
    fill(results, h("p.empty", "Checking…"));
    const shown = await call("_/CheckProviders", {}, signal).then(
      ({ checks }) => table({ label: "Provider checks", rows: checks, columns, none: "No service has a provider.", key: undefined }),
      (error) => notice("bad", error.message, error.body?.hint),
    );
    fill(results, shown);
  };
  return card("Providers", results, button("Check providers", check));
}
