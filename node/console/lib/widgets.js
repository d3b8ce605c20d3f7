// The parts that pages are made of. A tone is "good", "warn", "bad", "info", or "" for neutral.

import { fill, h, prose, uniqueId } from "./dom.js";
import { capital } from "./format.js";
import { form } from "./forms.js";

export const badge = (text, tone = "") => h(`span.badge.${tone}`, text);
export const empty = (text) => h("p.empty", typeof text === "string" ? prose(text) : text);
export const button = (label, onclick, style = "") => h(`button.${style}`, { type: "button", onclick }, label);

export function heading(title, lead, ...actions) {
  return h("div.heading", h("div", h("h1", { tabindex: -1 }, title), h("p.muted", prose(lead))), h("div.row", actions));
}

export function card(title, content, ...actions) {
  return h("section.card", h("header", h("h2", title), h("div.row", actions)), content);
}

export function stat(label, value, note, tone = "") {
  return h(`div.card.stat.${tone}`, h("span.muted", label), h("strong", value), h("span.note", note));
}

export function notice(tone, text, advice) {
  const role = tone === "bad" ? "alert" : "status";
  return h(`div.notice.${tone}`, { role }, h("strong", prose(text)), advice && h("span", prose(capital(advice))));
}

/** `columns` are `[title, row => cell, class, header's attributes]`; `none` is said when there are no rows; `key` names rows that have buttons. */
export function table({ label, rows, columns, none, key }) {
  if (!rows.length) return empty(none);
  const head = columns.map(([title, , style = "", header]) => h(`th.${style}`, { scope: "col", ...header }, title));
  const line = (row) => h("tr", { "data-key": key?.(row) }, columns.map(([, cell, style = ""]) => h(`td.${style}`, [cell(row)])));
  const frame = { tabindex: 0, role: "group", "aria-label": label };
  return h("div.scroll", frame, h("table", h("thead", h("tr", head)), h("tbody", rows.map(line))));
}

/** A control with its label and, optionally, a line of help. */
export function field(label, control, help) {
  control.id = uniqueId();
  if (help) control.setAttribute("aria-describedby", `${control.id}-help`);
  return h("div.field", h("label", { for: control.id }, label), control, help && h("small", { id: `${control.id}-help` }, prose(help)));
}

export const input = (attributes) => h("input", { autocomplete: "off", autocapitalize: "off", spellcheck: "false", ...attributes });

/**
 * `options` are `[value, label]`.
 * @param {unknown[][]} options
 * @param {Record<string, unknown>} settings
 */
export function select(options, { value, ...attributes } = {}) {
  return h("select", attributes, options.map(([own, label]) => h("option", { value: own, selected: own === value }, label)));
}

/** One choice of a few, side by side. They are radio buttons, so the arrow keys work. */
export function choice(label, options, chosen, onchange) {
  const name = uniqueId();
  const radio = (option) => h("input", { type: "radio", name, checked: option === chosen, onchange: () => onchange(option) });
  return h("div.choice", { role: "radiogroup", "aria-label": label }, options.map((option) => h("label", radio(option), option)));
}

const JSON_TOKEN = /("(?:[^"\\]|\\.)*":?|-?\d[\d.e+-]*|true|false|null)/;
const COLOURED_CHARS_MAX = 50_000;

/** A value as coloured JSON. */
export function json(value, indent = 2) {
  const text = JSON.stringify(value, null, indent);
  if (text.length > COLOURED_CHARS_MAX) return text;
  const kind = (token) => (token.endsWith(":") ? "key" : token.startsWith('"') ? "string" : "literal");
  return text.split(JSON_TOKEN).map((part, index) => (index % 2 ? h(`span.${kind(part)}`, part) : part));
}

export const codeBlock = (content) => h("pre", { tabindex: 0 }, content);

export function copyButton(source) {
  const copy = button("Copy", async () => {
    try {
      await navigator.clipboard.writeText(source.textContent);
      fill(copy, "Copied");
    } catch {
      // Pages on plain HTTP have no clipboard, unless they are on localhost.
      getSelection().selectAllChildren(source);
      fill(copy, document.execCommand("copy") ? "Copied" : "Selected");
    }
    setTimeout(() => fill(copy, "Copy"), 1500);
  });
  copy.setAttribute("aria-live", "polite");
  return copy;
}

const PROBLEMS_SHOWN_MAX = 100;

/** Shows why a form's action has failed, with each item that was not done. */
export function failure({ message, body, left = [] }) {
  const advice = body?.outcome === "unknown" && "The change may still have taken effect. You can send it again unchanged.";
  const columns = [["Item", (row) => row.item, "wrap"], ["Why it was not done", (row) => row.problem, "wrap"]];
  return [
    notice("bad", message, [body?.hint, advice].filter(Boolean).join(" ")),
    left.length > 0 && table({ label: "What was not done", rows: left.slice(0, PROBLEMS_SHOWN_MAX), columns }),
    left.length > PROBLEMS_SHOWN_MAX && h("small", `These are the first ${PROBLEMS_SHOWN_MAX}.`),
  ];
}

/** A modal dialog. `submit(values, changed)` closes it by resolving; what it throws is shown. Without `submit` it only informs. */
export function dialog({ title, content, action, danger, submit }) {
  const [problem, id] = [h("div"), uniqueId()];
  const confirm = submit && h(`button.primary.${danger ? "danger" : ""}`, action);
  const send = async (values, changed) => {
    confirm.disabled = true;
    try {
      await submit(values, changed);
      element.close();
    } catch (error) {
      fill(problem, failure(error));
      confirm.disabled = false;
      confirm.focus();
    }
    return false;
  };
  const buttons = h("div.row.end", button(submit ? "Cancel" : "Done", () => element.close()), confirm);
  const body = form("stack", send, h("h2", { id }, title), content, problem, buttons);
  const element = h("dialog", { "aria-labelledby": id, onclose: () => element.remove() }, body);
  document.body.append(element);
  element.showModal();
}
