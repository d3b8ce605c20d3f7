// The jobs of `cron` and their latest runs.

import { call } from "../lib/api.js";
import { h, href } from "../lib/dom.js";
import { capital, count, micros, moment } from "../lib/format.js";
import { badge, card, heading } from "../lib/widgets.js";
import { ask, askToDelete, attempt } from "./dialogs.js";
import { cell, firstStep, grid, itemHeading, link } from "./grid.js";

/** @import { Context, Row } from "./grid.js" */

/** @type {Record<string, string>} */
const TONES = { done: "good", running: "info", failed: "bad", skipped: "warn", missed: "warn" };

/** @param {Row} run */
const outcome = (run) => badge(capital(run.status), TONES[run.status]);

/** @param {Context} context */
export function cron({ signal, path: [id] }) {
  if (id) return runs(signal, id);
  const list = grid(signal, {
    label: "Cron jobs",
    async load(request, signal) {
      const { jobs, cursor } = await call("cron/Jobs", request, signal);
      const withRun = async (/** @type {Row} */ job) => ({ ...job, last: (await call("cron/Runs", { id: job.id }, signal)).runs[0] });
      return { rows: await Promise.all(jobs.map(withRun)), cursor };
    },
    columns: [
      ["Job", (row) => [h("div", link(row.name, "cron", row.id)), h("small", cell(row.callback))]],
      ["Schedule", (row) => h("code", row.interval)],
      ["Last run", (row) => (row.last ? outcome(row.last) : "–")],
      ["Next run", (row) => (row.paused ? badge("Paused", "warn") : moment(row.next))],
    ],
    key: (row) => row.id,
    actions: ({ id, name, paused }) => [
      ["Run", () => ask(`Run ${name} now?`, "Run", h("p", "The job's URL is called. Its schedule does not change."), () =>
        call("cron/Trigger", { id }).then(() => location.assign(href("cron", id))))],
      [paused ? "Resume" : "Pause", attempt(() => call(paused ? "cron/Resume" : "cron/Pause", { id }).then(list.refresh))],
      ["Delete", () => askToDelete(name, "The job and its runs are deleted.", () => call("cron/Delete", { id }).then(list.refresh))],
    ],
    none: firstStep("There are no jobs yet. Schedule one with", "cron.Create"),
  });
  const create = h("a.button.primary", { href: href("services", "cron", "Create") }, "New job");
  return [heading("Cron", "The jobs that call a URL on a schedule. Open one for its runs.", create), h("div.card", list)];
}

/**
 * @param {AbortSignal} signal
 * @param {string} id
 */
function runs(signal, id) {
  const list = grid(signal, {
    label: "Runs",
    everyMs: 3000,
    load: async (_, signal) => ({ rows: (await call("cron/Runs", { id }, signal)).runs }),
    columns: [
      ["Due", (row) => moment(row.fire)],
      ["State", outcome],
      ["HTTP status", (row) => Number(row.code) || "–", "number"],
      ["Duration", (row) => micros(Number(row.latency_ms) * 1000), "number"],
      ["Attempts", (row) => count(row.attempts), "number"],
      ["Error", (row) => row.error || "–", "wrap"],
    ],
    key: (row) => row.fire,
    none: "This job has not run yet. “Run” in the list of jobs starts it now.",
  });
  return [itemHeading("cron", "Cron", id), card("Latest runs", list)];
}
