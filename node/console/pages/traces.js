// Recent traced and slow calls, and the way of one call through the cluster.

import { call } from "../lib/api.js";
import { h, href } from "../lib/dom.js";
import { micros, moment, nodeName, plural } from "../lib/format.js";
import { live } from "../lib/live.js";
import { indented, nested, timeline } from "../lib/spans.js";
import { form } from "../lib/forms.js";
import { badge, card, choice, heading, input, notice, table } from "../lib/widgets.js";

export function traces({ signal, path: [id] }) {
  const box = input({ name: "id", "aria-label": "Trace id", placeholder: "Trace id", required: true, pattern: "[0-9a-fA-F]{32}", title: "32 hex digits" });
  const search = form("row", ({ id }) => location.assign(href("traces", id.toLowerCase())), box, h("button", "Find"));
  if (!id) return [heading("Traces", "Slow calls, and calls sent with a `traceparent` header. Calls from the Services page have one.", search), recent(signal)];
  return [heading("Trace", id, search), live(signal, 5000, async (signal) => waterfall(await call("_/Trace", { id }, signal)))];
}

/** Says whose part of an answer is missing. */
export function incomplete(nodes) {
  return h("div", nodes.length > 0 && notice("warn", `No response from ${nodes.map(nodeName).join(", ")}, so these results may be incomplete.`));
}

function recent(signal) {
  let slow = false;
  const columns = [
    ["Call", (row) => h("a", { href: href("traces", row.trace) }, row.name)],
    ["Result", (row) => (row.error ? badge(row.error, "bad") : badge("ok", "good"))],
    ["Account", (row) => row.account],
    ["Node", (row) => nodeName(row.node)],
    ["Started", (row) => moment(row.start)],
    ["Duration", (row) => micros(row.duration_us), "number"],
  ];
  const list = live(signal, 3000, async (signal) => {
    const { spans: rows, unreachable } = await call("_/Traces", { slow, limit: 50 }, signal);
    return [incomplete(unreachable), table({ label: "Recent calls", rows, columns, key: (row) => row.span, none: "No recent calls match." })];
  });
  return card("Recent calls", list, choice("Show", ["All", "Slow"], "All", (chosen) => {
    slow = chosen === "Slow";
    list.refresh();
  }));
}

function waterfall({ spans, unreachable }) {
  const { total, bar } = timeline(spans, (span) => (span.error ? "bad" : "good"));
  const details = (span) => h("small", Object.entries(span.attributes).map((pair) => pair.join("=")).join(" "));
  const columns = [
    ["Span", (span) => indented(span.depth, [h("strong", span.name), " ", span.error && badge(span.error, "bad"), " ", details(span)]), "wrap"],
    ["Node", (span) => nodeName(span.node)],
    ["Duration", (span) => micros(span.duration_us), "number"],
    ["Timeline", bar, "timeline"],
  ];
  const title = `${plural(spans.length, "span")} in ${micros(total)}`;
  return [incomplete(unreachable), card(title, table({ label: "Spans", rows: nested(spans), columns, none: "No spans are stored for this trace." }))];
}
