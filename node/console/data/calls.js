// The list of the account's requests.

import { call } from "../lib/api.js";
import { h, href } from "../lib/dom.js";
import { clock, micros, moment, nodeName } from "../lib/format.js";
import { form } from "../lib/forms.js";
import { badge, field, heading, input, select } from "../lib/widgets.js";
import { addressBook } from "./addresses.js";
import { callCharts } from "./call-charts.js";
import { callTree, rule, status, targetName } from "./call-tree.js";
import { cell, filterField, grid, itemHeading, link } from "./grid.js";

/** @import { Context, Row, Values } from "./grid.js" */

const CALLS_MAX = 100;
const SHOWN = [["", "All requests"], ["failed", "Only errors"], ["nested", "Calls by code and tools too"]];

/** @param {Context} context */
export function calls(context) {
  const [id] = context.path;
  const title = "The 32 hex digits of the response's header Commons-Trace-Id";
  const box = input({ name: "id", "aria-label": "Trace id", placeholder: "Commons-Trace-Id", required: true, pattern: "\\s*[0-9a-fA-F]{32}\\s*", title });
  const find = form("row", (/** @type {Values} */ { id }) => location.assign(href("calls", id.trim().toLowerCase())), box, h("button", "Find"));
  if (id) return [itemHeading("calls", "Requests", id, find), callTree(context, id)];
  const lead = "Failed and slow requests are kept longest. Their bodies are not kept.";
  return [heading("Requests", lead, find), callCharts(context), h("div.card", list(context))];
}

/** @param {Context} context */
function list(context) {
  const users = addressBook(context);
  /** @type {Map<string, string[]>} The ids of the addresses that were typed, so that a refresh looks nothing up. */
  const typed = new Map();
  return grid(context.signal, {
    label: "Requests",
    everyMs: 3000,
    filters: [
      field("Show", select(SHOWN, { name: "show" }), ""),
      filterField("App or function", "target"),
      filterField("Path begins with", "path", "/api"),
      filterField("Service", "service", "db"),
      filterField("User", "user", "Address or id"),
      field("Status", input({ name: "code", type: "number", min: 100, max: 599 }), ""),
      field("Slower than (ms)", input({ name: "slow", type: "number", min: 0 }), ""),
    ],
    async load({ show, code, slow, ...texts }, signal) {
      const [name, path, service, user] = ["target", "path", "service", "user"].map((key) => texts[key]?.trim() ?? "");
      if (user && !typed.has(user)) typed.set(user, await users.idsOf(user));
      const request = {
        account: context.caller.account, requests: show !== "nested", hide_tools: show !== "nested", failed: show === "failed", limit: CALLS_MAX,
        path, service: service.toLowerCase(), user: typed.get(user)?.[0] ?? user, code: Number(code ?? 0), min_duration_ms: Number(slow ?? 0),
      };
      const targets = name && !/[: ]/.test(name) ? [`app:${name}`, `function:${name}`] : [name.replace(" ", ":")];
      const replies = await Promise.all(targets.map((target) => call("account/RecentCalls", { ...request, target }, signal)));
      const rows = replies.flatMap(({ calls }) => calls).sort((one, other) => Date.parse(other.at) - Date.parse(one.at));
      await users.load(rows.map((row) => row.user));
      const [{ unreachable }] = replies;
      const warnings = unreachable.length > 0 ? [`The requests to ${unreachable.map(nodeName).join(", ")} are missing.`] : [];
      return { rows, warnings, note: rows.length >= CALLS_MAX ? "These are the newest. Use a filter to find older ones." : "" };
    },
    columns: [
      ["Request", summary],
      ["Status", (row) => [h("div", status(row), " ", row.caused_failure && row.code < 400 && badge("Caused a failure", "bad")), row.rule && h("small", rule(row))], "wrap"],
      ["Duration", (row) => micros(row.duration_us), "number"],
      ["User", (row) => users.show(row.user || undefined)],
      ["Token", (row) => cell(row.token || undefined)],
      ["Node", (row) => nodeName(row.node)],
    ],
    key: (row) => `${row.node} ${row.span} ${row.duration_us}`,
    none: "No requests have been recorded yet.",
  });
}

/** @param {Row} row */
function summary({ id, at, endpoint, method, path, target = "", table }) {
  const name = path ? `${method} ${path}` : endpoint || targetName(target);
  const isToday = new Date(at).toDateString() === new Date().toDateString();
  const details = [isToday ? clock(at) : moment(at), endpoint && targetName(target), table].filter(Boolean).join(" · ");
  return [h("div", { title: name }, link(name, "calls", id)), h("small", { title: moment(at) }, details)];
}
