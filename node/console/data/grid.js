// The grid that every data page is made of: a filter, one page of rows with their actions, and a pager.

import { chosenAccount } from "../lib/account.js";
import { h, href, prose } from "../lib/dom.js";
import { count } from "../lib/format.js";
import { live } from "../lib/live.js";
import { form } from "../lib/forms.js";
import { button, field, input, notice, table } from "../lib/widgets.js";
import { selection } from "./selection.js";

/** @typedef {Record<string, any>} Row An item of a reply. */
/** @typedef {Record<string, string>} Values The fields of a form. */
/** @typedef {[title: unknown, cell: (row: Row) => unknown, style?: string, header?: object]} Column */
/** @typedef {[label: string, run: () => unknown]} Action */
/**
 * @typedef {object} Context What a page is given.
 * @property {AbortSignal} signal
 * @property {string[]} path
 * @property {{ account: string, scopes: string[] }} caller
 * @property {{ services: { name: string }[] }} catalogue
 * @property {(page: string) => boolean} isOffered Whether the token may read what a page shows.
 */
/**
 * @typedef {object} Grid
 * @property {string} label
 * @property {(request: Row, signal: AbortSignal) => Promise<{ rows: Row[], cursor?: string, total?: number, note?: string, warnings?: string[] }>} load
 *   Reads a page. The request has `limit`, `cursor` and the filters that are not empty. `total` counts the matches on all pages.
 * @property {Column[] | ((rows: Row[]) => Column[])} columns
 * @property {(row: Row) => string} key Identifies a row, and names it for screen readers.
 * @property {unknown} none Says how to make the first row.
 * @property {(HTMLElement | "")[]} [filters]
 * @property {string} [apply] The label of the filters' button.
 * @property {(row: Row) => (Action | false)[]} [actions]
 * @property {(rows: Row[]) => Action[]} [bulk] The actions for the rows that are selected.
 * @property {() => unknown} [below] What to show under the rows.
 * @property {number} [everyMs] How often the page is read again.
 */

const PAGE_SIZES = [25, 100, 500];
/** Reads count against the account's quotas and can be costly, so most grids are read again only on request. */
export const RARELY_MS = 3_600_000;
const CELL_CHARS_MAX = 200;
export const UUID = /^[\da-f]{8}(-[\da-f]{4}){3}-[\da-f]{12}$/;

/**
 * @param {AbortSignal} signal
 * @param {Grid} options
 * @returns {HTMLElement & { refresh: () => void }}
 */
export function grid(signal, { label, load, columns, key, none, filters, apply = "Apply", actions, bulk, below, everyMs = RARELY_MS }) {
  const bar = filters && form("row.filters", () => turn([], readFilter()), filters, h("button", apply));
  /** @returns {Row} */
  const readFilter = () => Object.fromEntries([...new FormData(bar ?? undefined)].filter(([, value]) => value));
  // The browser keeps the state of a history entry through a reload.
  const stateKey = `${chosenAccount()} ${label}`;
  const kept = history.state?.[stateKey];
  for (const control of (kept && bar?.elements) ?? []) if (control.name) control.value = kept.filter[control.name] ?? "";
  let [filter, limit] = [readFilter(), kept?.limit ?? PAGE_SIZES[0]];
  /** The filter whose rows are shown. @type {Row | undefined} */
  let shownFilter;
  /** @type {string[]} The cursors that lead to the current page. */
  let trail = [];
  const selected = bulk && selection(bulk, key, (cursor) => load({ ...filter, limit: PAGE_SIZES.at(-1), cursor }, signal));

  /** @param {string[]} to */
  function turn(to, wanted = filter) {
    if (wanted !== filter) selected?.clear();
    [trail, filter] = [to, wanted];
    history.replaceState({ ...history.state, [stateKey]: { filter, limit } }, "");
    view.refresh();
    if (element.getBoundingClientRect().top < 0) element.scrollIntoView();
  }

  /** @param {number} size */
  function sizeButton(size) {
    const onclick = () => {
      limit = size;
      turn([]);
    };
    return h("button", { type: "button", onclick, "aria-pressed": String(size === limit), "aria-label": `${size} rows on a page` }, size);
  }

  /** @param {Row} row */
  const buttons = (row) => actions?.(row).filter((action) => action !== false).map(([name, run]) =>
    h("button", { type: "button", onclick: run, "aria-label": `${name} ${key(row)}` }, name));

  const view = live(signal, everyMs, async (/** @type {AbortSignal} */ signal) => {
    const [here, wanted] = [trail, filter];
    const { rows, cursor, total, note, warnings = [] } = await load({ ...filter, limit, cursor: here.at(-1) }, signal).catch((error) => {
      // The rows of an earlier query must not be taken for those of this one.
      if (wanted === filter && wanted !== shownFilter) {
        view.forget();
        selected?.clear();
      }
      throw error;
    });
    signal.throwIfAborted();
    if (wanted !== shownFilter) selected?.clear();
    shownFilter = wanted;
    const shown = Array.isArray(columns) ? [...columns] : rows.length > 0 ? columns(rows) : [];
    if (selected) shown.unshift(selected.column(rows, total));
    if (actions) shown.push(["Actions", buttons, "actions"]);
    const isPaged = here.length > 0 || Boolean(cursor);
    const nothing = isPaged ? "This page is empty." : Object.keys(filter).length > 0 ? "Nothing matches the filter." : none;
    const matches = total !== undefined && Object.keys(filter).length > 0 && `${count(total)} ${total === 1 ? "matches" : "match"}`;
    const status = [matches, note, isPaged && `Page ${here.length + 1}`].filter(Boolean).join(" · ");
    return [
      warnings.map((warning) => notice("warn", warning, undefined)),
      table({ label, rows, columns: shown, key, none: nothing }),
      below?.(),
      h("div.row.pager",
        status && h("small.grow", status),
        (isPaged || rows.length > PAGE_SIZES[0]) && h("div.row.sizes", { role: "group", "aria-label": "Rows on a page" }, PAGE_SIZES.map(sizeButton)),
        here.length > 0 && button("Previous page", () => turn(here.slice(0, -1))),
        cursor && button("Next page", () => turn([...here, cursor])),
      ),
    ];
  });

  /** A write has changed the selected rows, so they are no longer as they were seen. */
  const refresh = () => {
    selected?.clear();
    view.refresh();
  };
  const element = h("div.grid", bar, view, selected?.bar);
  return Object.assign(element, { refresh });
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
