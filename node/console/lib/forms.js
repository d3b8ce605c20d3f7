// What every form shares: it is sent once at a time, knows what the user has changed, and reports work that was not done.

import { h } from "./dom.js";

/** @typedef {Record<string, any>} Values */
/** @typedef {{ item: string, problem?: string | undefined }} Result What has happened to one item. Without a problem, it was done. */

const CHANGED_MEANWHILE = "Somebody has changed this since it was shown, so nothing was saved. Reload the page to see it as it is now.";

/** Work of which some items were not done. A dialog stays open and lists them. */
export class Unfinished extends Error {
  /** @param {Result[]} results */
  constructor(results) {
    const left = results.filter(({ problem }) => problem);
    super(results.length > 1 ? `${left.length} of ${results.length} were not done.` : "This was not done.");
    this.left = left;
  }
}

/** Throws unless every item was done. @param {Result[]} results */
export function requireDone(results) {
  if (results.some(({ problem }) => problem)) throw new Unfinished(results);
}

/**
 * A form that is handled here and never sent by the browser. `submit` gets all values, and then those that differ from what
 * the form has last shown or saved. It returns `false` if it has saved nothing. Until then, the form cannot be sent again.
 * @param {string} style
 * @param {(values: Values, changed: Values) => unknown} submit
 * @param {unknown[]} children
 */
export function form(style, submit, ...children) {
  const element = h(`form.${style}`, children);
  const read = () => Object.fromEntries(new FormData(element));
  let [saved, isSending] = [read(), false];
  element.onsubmit = async (/** @type {Event} */ event) => {
    event.preventDefault();
    if (isSending) return;
    const values = read();
    isSending = true;
    try {
      const changed = Object.fromEntries(Object.entries(values).filter(([name, value]) => value !== saved[name]));
      if ((await submit(values, changed)) !== false) saved = values;
    } finally {
      isSending = false;
    }
  };
  return element;
}

/**
 * Makes a write that the node refuses with `other_version` if the item is no longer `shown`. That is repeated for the current
 * item as long as the parts that the user has changed are still as they were shown.
 * @template Item, Reply
 * @param {Item} shown
 * @param {{ write: (item: Item) => Promise<Reply>, read: () => Promise<Item>, changedParts: (item: Item) => unknown, wanted: unknown }} steps
 *   `wanted` is what those parts are after the write.
 * @returns {Promise<Reply | undefined>}
 */
export function saveUnlessChanged(shown, steps) {
  return steps.write(shown).catch(async (error) => {
    if (error.body?.reason !== "other_version") throw error;
    const current = await steps.read();
    const [before, after] = [shown, current].map((item) => JSON.stringify(steps.changedParts(item)));
    // The answer to an earlier try may have been lost.
    if (after !== before && after === JSON.stringify(steps.wanted)) return undefined;
    if (before !== after || JSON.stringify(shown) === JSON.stringify(current)) throw new Error(CHANGED_MEANWHILE);
    return saveUnlessChanged(current, steps);
  });
}

/**
 * Drops the second click of a double click on a button. By then the first may have finished, or another button may have moved under
 * the pointer. Turning pages changes nothing, and is often done that quickly.
 * @param {MouseEvent} click
 */
export function dropSecondClick(click) {
  if (click.detail < 2 || !(/** @type {Element} */ (click.target).closest("button:not(.pager *)"))) return;
  click.preventDefault();
  click.stopPropagation();
}
