// An account's calls, by day and by endpoint.

import { call } from "../lib/api.js";
import { chart } from "../lib/chart.js";
import { h } from "../lib/dom.js";
import { compact, count, sum } from "../lib/format.js";
import { live } from "../lib/live.js";
import { card, choice, heading, stat, table } from "../lib/widgets.js";

const DAY_MS = 86_400_000;
const SERIES = [["done", "Succeeded", "good"], ["errors", "Errors", "bad"]];

export function usage({ signal, caller, path: [account = caller.account] }) {
  let days = 30;
  const view = live(signal, 10_000, async (signal) => report(await everyPage({ account, days }, signal), days));
  const period = choice("Period", ["7 days", "30 days", "90 days"], "30 days", (chosen) => {
    days = parseInt(chosen);
    view.refresh();
  });
  return [heading("Usage", `Calls of the account \`${account}\`. Days are in UTC.`, period), view];
}

async function everyPage(request, signal) {
  const { usage, cursor } = await call("account/Usage", { ...request, limit: 1000 }, signal);
  return cursor ? usage.concat(await everyPage({ ...request, cursor }, signal)) : usage;
}

const totals = (rows) => ({ calls: sum(rows, "calls"), errors: sum(rows, "errors"), done: sum(rows, "calls") - sum(rows, "errors") });

function daily(rows, days) {
  const byDay = Map.groupBy(rows, (row) => Date.parse(row.day));
  const today = Math.floor(Date.now() / DAY_MS) * DAY_MS;
  return Array.from({ length: days }, (_, index) => today - (days - 1 - index) * DAY_MS).map((day) => ({
    label: new Date(day).toLocaleDateString(undefined, { month: "short", day: "numeric", timeZone: "UTC" }),
    ...totals(byDay.get(day) ?? []),
  }));
}

function report(rows, days) {
  const [{ calls, errors }, points] = [totals(rows), daily(rows, days)];
  const endpoints = [...Map.groupBy(rows, (row) => row.endpoint)].map(([endpoint, own]) => ({ endpoint, ...totals(own) }));
  const columns = [
    ["Endpoint", (row) => row.endpoint],
    ["Share", (row) => h("progress", { max: calls, value: row.calls, "aria-label": "Share of all calls" })],
    ["Calls", (row) => count(row.calls), "number"],
    ["Errors", (row) => count(row.errors), "number"],
  ];
  return [
    h("div.stats",
      stat("Calls", compact(calls), `In ${days} days`),
      stat("Today", compact(points.at(-1).calls), "So far"),
      stat("Errors", compact(errors), `${((100 * errors) / (calls || 1)).toFixed(1)} % of calls`),
      stat("Endpoints", endpoints.length, "In use"),
    ),
    card("Calls per day", chart({ label: "Calls per day", points, series: SERIES })),
    card("By endpoint", table({ label: "Calls by endpoint", rows: endpoints.sort((a, b) => b.calls - a.calls), columns, none: "No calls in this period." })),
  ];
}
