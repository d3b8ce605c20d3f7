// The rate, errors and latency of an account's requests in the last hour.

import { call } from "../lib/api.js";
import { chart } from "../lib/chart.js";
import { h } from "../lib/dom.js";
import { compact, count, micros, sum } from "../lib/format.js";
import { live } from "../lib/live.js";
import { card } from "../lib/widgets.js";

/** @import { Context, Row } from "./grid.js" */

const MINUTES = 60;
const MINUTE_MS = 60_000;

/** @param {Context} context */
export const callCharts = ({ signal, caller: { account } }) => live(signal, 10_000, async (/** @type {AbortSignal} */ signal) => {
  /** @type {{ minutes?: Row[] }} */
  const { minutes = [] } = await call("account/RecentCalls", { account, minutes: true, limit: 1 }, signal);
  const counted = new Map(minutes.map((minute) => [Math.floor(Date.parse(minute.at) / MINUTE_MS), minute]));
  const first = Math.max(Math.floor(Date.now() / MINUTE_MS), ...counted.keys()) - MINUTES + 1;
  const points = Array.from({ length: MINUTES }, (_, at) => ({
    ...Object.fromEntries(Object.entries(counted.get(first + at) ?? {}).map(([name, value]) => [name, Number(value)])),
    label: new Date((first + at) * MINUTE_MS).toLocaleTimeString(undefined, { timeStyle: "short", hourCycle: "h23" }),
  }));
  /** @type {(label: string, series: string[][], total: number) => unknown} */
  const counts = (label, series, total) => card(label, chart({ label, points, series, format: compact }), h("small", `${count(total)} in an hour`));
  const series = [["p99_us", "99 %", "warn"], ["p95_us", "95 %", "info"], ["p50_us", "Median", "good"]];
  return h("div.charts",
    counts("Rate", [["calls", "Requests per minute", "good"]], sum(minutes, "calls")),
    counts("Errors", [["failed", "Failed (5xx)", "bad"], ["refused", "Refused (4xx)", "warn"]], sum(minutes, "failed") + sum(minutes, "refused")),
    card("Latency", chart({ label: "Latency", points, series, format: micros, isStacked: false })),
  );
});
