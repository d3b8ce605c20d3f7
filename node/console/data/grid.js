// The grid that every data page is made of: a filter, one page of rows with their actions, and a pager.

import { h, href, prose } from "../lib/dom.js";
import { live } from "../lib/live.js";
import { button, field, form, input, table } from "../lib/widgets.js";

/** @typedef {Record<string, any>} Row An item of a reply. */
/** @typedef {Record<string, string>} Values The fields of a form. */
/** @typedef {[title: string, cell: (row: Row) => unknown, style?: string]} Column */
/** @typedef {[label: string, run: () => unknown]} Action */
/**
 * @typedef {object} Context What a page is given.
 * @property {AbortSignal} signal
 * @property {string[]} path
 * @property {{ account: string, scopes: string[] }} caller
 * @property {{ services: { name: string }[] }} catalogue
 */
/**
 * @typedef {object} Grid
 * @property {string} label
 * @property {(request: Row, signal: AbortSignal) => Promise<{ rows: Row[], cursor?: string, note?: string }>} load
 *   Reads a page. The request has `limit`, `cursor` and the filters that are not empty.
 * @property {Column[] | ((rows: Row[]) => Column[])} columns
 * @property {(row: Row) => string} key Identifies a row, and names it for screen readers.
 * @property {unknown} none Says how to make the first row.
 * @property {HTMLElement[]} [filters]
 * @property {(row: Row) => (Action | false)[]} [actions]
 * @property {number} [everyMs] How often the page is read again.
 */

const PAGE_ROWS = 25;
/** Reads count against the account's quotas and can be costly, so most grids are read again only on request. */
export const RARELY_MS = 3_600_000;
const CELL_CHARS_MAX = 200;
const UUID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/;

/**
 * @param {AbortSignal} signal
 * @param {Grid} options
 * @returns {HTMLElement & { refresh: () => void }}
 */
export function grid(signal, { label, load, columns, key, none, filters, actions, everyMs = RARELY_MS }) {
  /** @type {Values} */
  let filter = {};
  /** @type {string[]} The cursors that lead to the current page. */
  let trail = [];

  /** @param {string[]} to */
  function turn(to) {
    trail = to;
    view.refresh();
  }

  /** @param {Row} row */
  const buttons = (row) => actions?.(row).filter((action) => action !== false).map(([name, run]) =>
    h("button", { type: "button", onclick: run, "aria-label": `${name} ${key(row)}` }, name));

  const view = live(signal, everyMs, async (/** @type {AbortSignal} */ signal) => {
    const here = trail;
    const { rows, cursor, note } = await load({ ...filter, limit: PAGE_ROWS, cursor: here.at(-1) }, signal);
    const shown = [...(Array.isArray(columns) ? columns : columns(rows))];
    if (actions) shown.push(["Actions", buttons, "actions"]);
    const isPaged = here.length > 0 || Boolean(cursor);
    const nothing = isPaged ? "This page is empty." : Object.keys(filter).length > 0 ? "Nothing matches the filter." : none;
    const status = [note, isPaged && `Page ${here.length + 1}`].filter(Boolean).join(" · ");
    return [
      table({ label, rows, columns: shown, key, none: nothing }),
      h("div.row.pager",
        status && h("small.grow", status),
        here.length > 0 && button("Previous page", () => turn(here.slice(0, -1))),
        cursor && button("Next page", () => turn([...here, cursor])),
      ),
    ];
  });

  const apply = (/** @type {Values} */ values) => {
    filter = Object.fromEntries(Object.entries(values).filter(([, value]) => value));
    turn([]);
  };
  const bar = filters && form("row.filters", apply, filters, h("button", "Apply"));
  return Object.assign(h("div.grid", bar, view), { refresh: () => void view.refresh() });
}

/**
 * A text field of a grid's filter.
 * @param {string} label
 * @param {string} name The field of the request.
 * @param {string} [placeholder]
 */
export const filterField = (label, name, placeholder) => field(label, input({ name, placeholder }));

/**
 * The text of an empty grid, with a link to the form of the endpoint that makes the first row.
 * @param {string} text
 * @param {string} endpoint Such as `wallet.Create`.
 */
export function firstStep(text, endpoint) {
  return [prose(text), " ", h("a", { href: href("services", ...endpoint.split(".")) }, endpoint), "."];
}

/**
 * Any JSON value as one line of text. Pass an object to `h` only through this, or it is taken for attributes.
 * @param {unknown} value
 */
export function cell(value) {
  if (value === undefined || value === "") return h("span.muted", value === "" ? "empty" : "–");
  const text = (typeof value === "string" ? value : JSON.stringify(value)).slice(0, CELL_CHARS_MAX);
  if (typeof value !== "string") return h("code.cell", { title: text }, text);
  return h(UUID.test(text) ? "code.cell.uuid" : "span.cell", { title: text }, text);
}

/**
 * A link to a page of the console.
 * @param {string} text
 * @param {string[]} path
 */
export const link = (text, ...path) => h("a.cell", { href: href(...path) }, text);

/**
 * The title of a page that shows one item of a list.
 * @param {string} list The page of the list.
 * @param {string} title
 * @param {string} name
 * @param {unknown[]} actions
 */
export function itemHeading(list, title, name, ...actions) {
  const text = h("div", h("a", { href: href(list) }, title), h("h1", { tabindex: -1 }, name));
  return h("div.heading", text, h("div.row", actions));
}

/**
 * Links to the parts of a page.
 * @param {string} current
 * @param {[label: string, ...path: string[]][]} parts
 */
export function tabs(current, parts) {
  return h("nav.tabs", { "aria-label": "Parts of this page" }, parts.map(([label, ...path]) =>
    h("a", { href: href(...path), "aria-current": label === current && "page" }, label)));
}
