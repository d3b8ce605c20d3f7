// The dialogs and form fields that the data pages share.

import { h } from "../lib/dom.js";
import { codeBlock, dialog, field, input, json, notice } from "../lib/widgets.js";

/** @import { Row, Values } from "./grid.js" */

/**
 * @param {string} title
 * @param {string} action
 * @param {unknown} content
 * @param {(values: Values) => unknown} submit
 */
export const ask = (title, action, content, submit) => dialog({ title, action, content, submit, danger: false });

/**
 * @param {string} title
 * @param {unknown} content
 */
export const tell = (title, content) => dialog({ title, content, action: "", danger: false, submit: undefined });

/**
 * @param {string} title
 * @param {unknown} value
 */
export const showJson = (title, value) => tell(title, codeBlock(json(value)));

/**
 * @param {string} title
 * @param {string[]} warnings
 */
export function showWarnings(title, warnings) {
  if (warnings.length > 0) tell(title, warnings.map((warning) => notice("warn", warning, undefined)));
}

/**
 * Asks before something is deleted.
 * @param {string} name
 * @param {string} effect
 * @param {() => unknown} submit
 */
export function askToDelete(name, effect, submit) {
  const content = h("p", `${effect} This cannot be undone.`);
  dialog({ title: `Delete ${name}?`, action: "Delete", danger: true, content, submit });
}

/**
 * Like `askToDelete`, for something that holds many items. The user must type its name.
 * @param {string} name
 * @param {string} effect
 * @param {() => unknown} remove
 */
export function askToDeleteAll(name, effect, remove) {
  const content = [
    h("p", `${effect} This cannot be undone.`),
    field(`Type ${name} to confirm`, input({ name: "typed", required: true })),
  ];
  const submit = (/** @type {Values} */ { typed }) => {
    if (typed !== name) throw new Error("The name does not match.");
    return remove();
  };
  dialog({ title: `Delete ${name}?`, action: "Delete", danger: true, content, submit });
}

/**
 * Returns a click handler that runs `work` and shows its error. Clicks are ignored while it runs.
 * @param {() => Promise<unknown>} work
 */
export function attempt(work) {
  let isRunning = false;
  return async () => {
    if (isRunning) return;
    isRunning = true;
    await work().catch((error) => tell("That did not work", notice("bad", error.message, error.body?.hint)));
    isRunning = false;
  };
}

/**
 * @param {string} name
 * @param {number} rows
 * @param {string} text
 */
export const textarea = (name, rows, text) => h("textarea", { name, rows, spellcheck: "false" }, text);

/**
 * @param {string} label
 * @param {string} name
 * @param {Row} value
 * @param {string} [help]
 */
export function jsonField(label, name, value, help) {
  const text = JSON.stringify(value, null, 2);
  return field(label, textarea(name, Math.min(16, text.split("\n").length + 3), text), help);
}
