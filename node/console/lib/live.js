// Parts of a page that keep themselves up to date.

import { call } from "./api.js";
import { h, patch } from "./dom.js";
import { clock } from "./format.js";
import { button, notice } from "./widgets.js";

/** Longer than the node's own deadline, whose error says more. */
const TIMEOUT_MS = 12_000;

/**
 * An element that shows what `render(signal)` resolves to, again `everyMs` after each answer, until `page` is aborted.
 * A hidden tab asks nothing. After a failure the last content stays, marked as old. `element.refresh()` asks at once.
 */
export function live(page, everyMs, render) {
  const [problem, content] = [h("div"), h("div.stack", h("p.empty", "Loading…"))];
  const element = h("div.stack.live", { "aria-busy": "true" }, problem, content);
  let timer, request, shownAt;

  async function refresh() {
    clearTimeout(timer);
    request?.abort();
    if (page.aborted || document.hidden) return;
    const { signal } = (request = new AbortController());
    const [result] = await Promise.allSettled([render(AbortSignal.any([page, signal, AbortSignal.timeout(TIMEOUT_MS)]))]);
    if (page.aborted || signal.aborted) return;
    show(result);
    const isFinal = [400, 401, 403, 404].includes(result.reason?.code);
    if (!isFinal) timer = setTimeout(refresh, result.reason ? 2000 : everyMs);
  }

  function show({ value, reason: error }) {
    element.removeAttribute("aria-busy");
    content.classList.toggle("stale", Boolean(error));
    patch(problem, error && notice("bad", error.message, [error.body?.hint, shownAt && `Showing data from ${clock(shownAt)}.`].filter(Boolean).join(" ")));
    if (!error) shownAt = new Date();
    if (!error || !shownAt) patch(content, value);
    if (error && !error.body) console.error(error);
  }

  document.addEventListener("visibilitychange", refresh, { signal: page });
  refresh();
  /** Removes the content, which would otherwise stay after a failure. */
  const forget = () => {
    shownAt = undefined;
    patch(content);
  };
  return Object.assign(element, { refresh, forget });
}

/** A live list of an endpoint that answers with a `cursor`, and the buttons to turn its pages. */
export function paged(page, endpoint, request, render) {
  let trail = [];
  const turn = (label, to) =>
    button(label, () => {
      trail = to;
      element.refresh();
    });
  const element = live(page, 5000, async (signal) => {
    const reply = await call(endpoint, { limit: 50, ...request, cursor: trail.at(-1) }, signal);
    const previous = trail.length > 0 && turn("Previous page", trail.slice(0, -1));
    return [render(reply), h("div.row.pager", previous, reply.cursor && turn("Next page", [...trail, reply.cursor]))];
  });
  return element;
}
