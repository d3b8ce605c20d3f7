// Builds the page's elements, and shows the errors of their actions.

/** @typedef {Record<string, any>} Row */

/** @type {(selector: string) => any} */
export const $ = (selector) => document.querySelector(selector);

/** @param {Error & { reason?: string }} error */
export function report(error) {
  if (error.name !== "AbortError" && error.reason !== "signed_out") $("#message").textContent = error.message;
}

/** @param {() => Promise<unknown>} action */
export function act(action) {
  $("#message").textContent = "";
  action().catch(report);
}

/** @type {(tag: string, properties: Row, ...children: any[]) => HTMLElement} */
export function element(tag, properties, ...children) {
  const made = Object.assign(document.createElement(tag), properties);
  made.append(...children.filter(Boolean));
  return made;
}

/**
 * A list closes up under the pointer, so the second click of a double click would act on the next entry.
 * @type {(text: string, subject: string, action: () => Promise<unknown>) => HTMLElement}
 */
export const button = (text, subject, action) =>
  element("button", { ariaLabel: `${text} ${subject}`, onclick: (/** @type {MouseEvent} */ click) => click.detail < 2 && act(action) }, text);

/** @type {<T>(list: string, rows: readonly T[], parts: (row: T) => any[]) => void} */
export const fill = (list, rows, parts) => $(list).replaceChildren(...rows.map((row) => element("li", {}, ...parts(row))));

export const span = (/** @type {string} */ text) => element("span", {}, text);
