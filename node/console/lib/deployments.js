// What the pages of functions and apps share: their lists, logs, versions and forms.

import { call } from "./api.js";
import { fill, h, href } from "./dom.js";
import { bytes, moment } from "./format.js";
import { live, paged } from "./live.js";
import { form, saveUnlessChanged } from "./forms.js";
import { badge, button, card, choice, codeBlock, dialog, empty, failure, field, notice, table } from "./widgets.js";

/**
 * @typedef {object} Deployment A function or an app.
 * @property {string} name
 * @property {string} status
 * @property {number} version
 * @property {string} url
 * @property {string} error
 * @property {string} updated
 * @property {string} source
 * @property {string} repo
 * @property {string[]} scopes
 * @property {Record<string, string>} env_vars
 */
/** @typedef {"function" | "app"} Kind */
/** @typedef {Record<string, string>} Values */
/** @typedef {{ signal: AbortSignal, path: string[] }} Context */
/** @typedef {{ version: number, created: string, bytes: string, current: boolean }} Version */

/** @type {Record<string, string>} */
const TONES = { Deployed: "good", Running: "good", DeploymentError: "bad" };
const SCOPES_HELP = "What the code may call, such as `db, wallet:Debit`. Anybody who knows the URL can make it run.";

/** @param {Deployment} row */
const status = (row) => badge(row.status, TONES[row.status] ?? "info");
/** @param {Deployment} row */
const address = (row) => (row.url ? h("a", { href: row.url, target: "_blank", rel: "noreferrer" }, row.url) : h("span.muted", "Private"));

/**
 * @param {AbortSignal} signal
 * @param {Kind} kind
 * @param {string} items The field of the reply that holds the list.
 */
export function list(signal, kind, items) {
  const columns = [
    ["Name", (/** @type {Deployment} */ row) => h("a", { href: href(`${kind}s`, row.name) }, row.name)],
    ["Status", status],
    ["Version", (/** @type {Deployment} */ row) => row.version || "–"],
    ["URL", address, "wrap"],
    ["Updated", (/** @type {Deployment} */ row) => moment(row.updated)],
  ];
  const render = (/** @type {Record<string, Deployment[]>} */ reply) =>
    table({ label: `Your ${kind}s`, rows: reply[items], columns, none: `There are no ${kind}s yet.`, key: undefined });
  return card(`Your ${kind}s`, paged(signal, `${kind}/List`, {}, render));
}

/**
 * Shows the status, which changes while a deployment runs.
 * @param {AbortSignal} signal
 * @param {(signal: AbortSignal) => Promise<Deployment>} read
 */
export function state(signal, read) {
  return live(signal, 2000, async (/** @type {AbortSignal} */ signal) => {
    const row = await read(signal);
    const inUse = row.version > 0 ? `Version ${row.version} is in use.` : "No version is in use.";
    return [h("div.row", status(row), h("span", inUse), row.version > 0 && address(row)), row.error && notice("bad", row.error, "")];
  });
}

/**
 * @param {AbortSignal} signal
 * @param {Kind} kind
 * @param {string} name
 */
export function logs(signal, kind, name) {
  let type = "Runtime";
  const lines = live(signal, 2000, async (/** @type {AbortSignal} */ signal) => {
    const { logs } = await call(`${kind}/Logs`, { name, logs_type: type }, signal);
    return logs ? codeBlock(logs) : empty("The log is empty.");
  });
  const choose = (/** @type {string} */ chosen) => {
    type = chosen;
    lines.refresh();
  };
  return card("Log", lines, choice("Type of log", ["Runtime", "Build"], type, choose));
}

/**
 * @param {AbortSignal} signal
 * @param {Kind} kind
 * @param {string} name
 */
export function versions(signal, kind, name) {
  const use = (/** @type {Version} */ { version }) => dialog({
    title: `Use version ${version}?`, action: "Switch", danger: false,
    content: h("p", "Its code, environment and scopes apply at once."),
    submit: () => call(`${kind}/Rollback`, { name, version }).then(reload),
  });
  const columns = [
    ["Version", (/** @type {Version} */ row) => row.version],
    ["Deployed", (/** @type {Version} */ row) => moment(row.created)],
    ["Size", (/** @type {Version} */ row) => bytes(row.bytes)],
    ["Actions", (/** @type {Version} */ row) => (row.current ? badge("In use", "good") : button("Use", () => use(row))), "actions"],
  ];
  return card("Versions", live(signal, 2000, async (/** @type {AbortSignal} */ signal) => {
    const { versions: rows } = await call(`${kind}/Versions`, { name }, signal);
    return table({ label: "Versions", rows, columns, none: "No version has been deployed.", key: (/** @type {Version} */ row) => row.version });
  }));
}

/**
 * @param {Kind} kind
 * @param {string} name
 */
export function deleteButton(kind, name) {
  return button("Delete", () => dialog({
    title: `Delete ${name}?`, action: "Delete", danger: true,
    content: h("p", "Its versions and logs are deleted too, and its URL stops answering."),
    submit: () => call(`${kind}/Delete`, { name }).then(() => location.assign(href(`${kind}s`))),
  }));
}

/**
 * A form that shows the result or the error of `submit` below its button, and keeps what was typed.
 * @param {string} action
 * @param {(values: Values, changed: Values) => Promise<unknown>} submit
 * @param {unknown[]} fields
 */
export function actionForm(action, submit, ...fields) {
  const [result, confirm] = [h("div", { "aria-live": "polite" }), h("button.primary", action)];
  /** @type {(values: Values, changed: Values) => Promise<boolean>} */
  const send = async (values, changed) => {
    confirm.disabled = true;
    const [done] = await Promise.allSettled([submit(values, changed)]);
    fill(result, done.status === "fulfilled" ? done.value : failure(done.reason));
    confirm.disabled = false;
    return done.status === "fulfilled";
  };
  return form("stack.deployment", send, fields, h("div.row", confirm), result);
}

/**
 * @param {string} name
 * @param {number} rows
 * @param {string} text
 */
export const editor = (name, rows, text) => h("textarea", { name, rows, spellcheck: "false", autocomplete: "off" }, text);

/** @param {Deployment} [old] */
export function settingsFields(old) {
  // A value with line breaks does not fit this form, so it is not shown and stays as it is.
  const lines = Object.entries(old?.env_vars ?? {}).filter(([, value]) => isOneLine(value)).map((pair) => pair.join("="));
  return [
    field("Environment", editor("env", 3, lines.join("\n")), "One `NAME=value` on each line. The value `secret:KEY` stands for that secret."),
    field("Scopes", editor("scopes", 1, old?.scopes.join(", ") ?? ""), SCOPES_HELP),
  ];
}

/**
 * Converts the values of `settingsFields` to the fields of a request.
 * @param {Values} values
 */
export function settingsOf({ env = "", scopes = "" }) {
  const typed = env.split(/\r?\n/).filter((line) => line.trim()).map((line, index) => {
    const at = line.indexOf("=");
    if (at < 0) throw new Error(`Variable ${index + 1} of the environment is not NAME=value.`);
    return [line.slice(0, at).trim(), line.slice(at + 1)];
  });
  const named = scopes.split(/[\s,]+/).filter(Boolean);
  return { env_vars: Object.fromEntries(typed), scopes: named.length > 0 ? named : ["none"] };
}

/**
 * Returns a function that deploys what the user has changed in a form, unless somebody else has changed the same since.
 * @param {Deployment} stored What the form shows.
 * @param {() => Promise<Deployment>} read
 * @param {(request: object) => Promise<unknown>} update
 * @returns {(changed: Values, code: object) => Promise<void>} `code` has the fields of the request that replace the code.
 */
export function updater(stored, read, update) {
  let shown = stored;
  return async (changed, code) => {
    const typed = settingsOf(changed);
    const removed = Object.entries(shown.env_vars).filter(([name, value]) => isOneLine(value) && !Object.hasOwn(typed.env_vars, name));
    const variables = [...removed.map(([name]) => [name, ""]), ...Object.entries(typed.env_vars).filter(([name, value]) => value !== shown.env_vars[name])];
    const env_vars = Object.fromEntries("env" in changed ? variables : []);
    const settings = { ...code, ...("scopes" in changed && { scopes: typed.scopes }) };
    await saveUnlessChanged(shown, {
      write: ({ version }) => update({ ...settings, env_vars, if_version: version }),
      read,
      changedParts: (item) => [
        Object.keys(settings).map((name) => Reflect.get(item, name)),
        Object.keys(env_vars).map((name) => item.env_vars[name] ?? ""),
      ],
      wanted: [Object.values(settings), Object.values(env_vars)],
    });
    const kept = Object.entries({ ...shown.env_vars, ...env_vars }).filter(([, value]) => value);
    // The form still lacks what others have changed, so its version stays that of the rest of its values.
    shown = { ...shown, ...settings, env_vars: Object.fromEntries(kept) };
    if (shown.scopes[0] === "none") shown.scopes = [];
  };
}

/** Shows the current page again, with what is stored now. */
export const reload = () => void dispatchEvent(new Event("hashchange"));

/** @param {string} value */
const isOneLine = (value) => !/[\r\n]/.test(value);
