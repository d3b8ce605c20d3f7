// The latest log lines of all nodes, followed as they come.

import { call } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { clock, nodeName } from "../lib/format.js";
import { live } from "../lib/live.js";
import { form } from "../lib/forms.js";
import { badge, heading, input, select, table } from "../lib/widgets.js";
import { incomplete } from "./traces.js";

const LINES_MAX = 200;
const LEVELS = [["debug", "All levels"], ["warn", "Warnings and errors"], ["error", "Errors"]];
const COLUMNS = [
  ["Time", (line) => h("time", { title: line.at }, clock(line.at))],
  ["Node", (line) => nodeName(line.node)],
  ["Level", (line) => badge(line.level, { warn: "warn", error: "bad" }[line.level])],
  ["Message", (line) => [line.message, " ", h("small", Object.entries(line.fields).map((pair) => pair.join("=")).join(" "))], "wrap.wide"],
];

export function logs({ signal }) {
  let [request, rows] = [{ level: "debug" }, []];
  const list = live(signal, 1500, async (signal) => {
    const { lines, after, unreachable } = await call("_/Logs", { ...request, limit: LINES_MAX }, signal);
    request.after = after;
    rows = [...lines.reverse(), ...rows].slice(0, LINES_MAX);
    return [incomplete(unreachable), h("div.card", table({ label: "Log lines", rows, columns: COLUMNS, none: "No recent log lines match." }))];
  });
  const restart = (values) => {
    [request, rows] = [values, []];
    list.refresh();
  };
  const filter = form("row", restart,
    select(LEVELS, { name: "level", "aria-label": "Level", onchange: () => filter.requestSubmit() }),
    input({ name: "contains", "aria-label": "Containing", placeholder: "Containing…" }),
    h("button", "Filter"),
  );
  return [heading("Logs", "Log lines from all nodes, newest first.", filter), list];
}
