// The account's latest calls, and the rules that refused them.

import { call } from "../lib/api.js";
import { h, href } from "../lib/dom.js";
import { clock, micros, moment, nodeName } from "../lib/format.js";
import { badge, field, heading, select } from "../lib/widgets.js";
import { cell, filterField, grid } from "./grid.js";

/** @import { Context, Row } from "./grid.js" */

const CALLS_MAX = 100;

/** @param {Context} context */
export function calls({ signal, caller: { account } }) {
  const list = grid(signal, {
    label: "Calls",
    everyMs: 3000,
    filters: [
      field("Show", select([["", "All calls"], ["yes", "Only errors"]], { name: "failed" }), ""),
      filterField("Service", "service", "db"),
      filterField("User's id", "user"),
    ],
    async load({ failed, service, user }, signal) {
      const request = { account, failed: Boolean(failed), service: service?.trim().toLowerCase(), user: user?.trim(), limit: CALLS_MAX };
      const { calls: rows, unreachable } = await call("account/RecentCalls", request, signal);
      return { rows, note: unreachable.length > 0 ? `The calls of ${unreachable.map(nodeName).join(", ")} are missing.` : "" };
    },
    columns: [
      ["Call", (row) => [h("div", row.endpoint), h("small", { title: moment(row.at) }, isToday(row.at) ? clock(row.at) : moment(row.at))]],
      ["Status", (row) => [h("div", status(row.code), row.reason && [" ", h("code", row.reason)]), row.rule && h("small", rule(row))], "wrap"],
      ["Duration", (row) => micros(row.duration_us), "number"],
      ["User", (row) => cell(row.user || undefined)],
      ["Token", (row) => cell(row.token)],
      ["Node", (row) => nodeName(row.node)],
    ],
    key: (row) => `${row.node} ${row.endpoint} ${row.duration_us}`,
    none: "There have been no calls since the nodes started.",
  });
  return [heading("Calls", "The latest calls of this account. Their requests and replies are not kept."), h("div.card", list)];
}

/** @param {string} time */
const isToday = (time) => new Date(time).toDateString() === new Date().toDateString();

/** @param {number} code */
const status = (code) => badge(code, code < 400 ? "good" : code < 500 ? "warn" : "bad");

/**
 * Links to the place where the rule that refused a call can be read and tried.
 * @param {Row} refused
 */
function rule({ endpoint, rule, table, user }) {
  const [service] = endpoint.split(".");
  /** @type {(text: string, ...path: string[]) => unknown} */
  const link = (text, ...path) => h("a", { href: href(...path) }, text);
  if (rule.startsWith("fields.")) return link(`Protected field ${rule.slice("fields.".length)} of ${table}`, "tables", table, "schema");
  if (service === "db") return link(`The ${rule} rule of ${table}`, "tables", table, "rules", user);
  if (service === "search") return link(`The ${rule} rule of ${table}`, "search", table);
  const page = service === "image" ? "pictures" : "files";
  return link(`The ${rule} rules for ${page}`, page);
}
