// The account's workflows, and the steps, attempts and errors of each run.

import { call } from "../lib/api.js";
import { actionForm, editor } from "../lib/deployments.js";
import { h, href } from "../lib/dom.js";
import { capital, count, moment } from "../lib/format.js";
import { requireDone } from "../lib/forms.js";
import { live } from "../lib/live.js";
import { badge, button, card, codeBlock, dialog, empty, field, heading, input, json, select, table } from "../lib/widgets.js";
import { ask, askToDelete, attempt, showJson, tell } from "./dialogs.js";
import { callExact, parseAs } from "./exact.js";
import { cell, filterField, grid, itemHeading, link, tabs } from "./grid.js";

/** @import { Column, Context, Row, Values } from "./grid.js" */
/** @typedef {{ name: string, id: string }} Address */

const EVERY_MS = 3000;
/** @type {[string, ...string[]][]} The name of a workflow cannot begin with a hyphen. */
const PARTS = [["Workflows", "workflows"], ["All runs", "workflows", "-"]];
const STATUSES = [["", "All runs"], ...["running", "completed", "failed", "cancelled"].map((status) => [status, capital(status)])];
/** @type {Record<string, string>} */
const TONES = { running: "info", waiting: "info", retrying: "warn", timed_out: "warn", completed: "good", failed: "bad", unknown: "bad" };

/** @param {string} status */
const statusBadge = (status) => badge(capital(status.replace("_", " ")), TONES[status]);
/** @param {string} error */
const firstLine = (error) => h("small", error.split("\n")[0]);
/** @type {(label: string, text: string) => unknown} */
const optionalJson = (label, text) => (text.trim() ? parseAs("json", label, text.trim()) : null);

/** @param {string} run The name of a workflow, a slash and the id of a run. */
const runLink = (run) => link(run, "workflows", run.slice(0, run.indexOf("/")), run.slice(run.indexOf("/") + 1));
/** @param {string} hint */
const versionField = (hint) => field("Version", input({ name: "version", type: "number", min: 1 }), hint);
const upgradeField = () => field("Move runs to the version in use", input({ name: "upgrade", type: "checkbox" }), "");
/** @param {string} text One name on each line. */
const names = (text) => text.split("\n").filter(Boolean);

/**
 * Asks whether to move one run or all runs of a workflow, and shows those that stay.
 * @param {string} what @param {{ name: string, id?: string }} address @param {() => void} refresh
 */
const askToUpgrade = (what, address, refresh) => ask(`Upgrade ${what}?`, "Upgrade", [
  h("p", "A running or failed run moves to the version in use if that asks for all the steps that the run has begun."),
  field("Move even if a step may then take effect twice", input({ name: "force", type: "checkbox" }), ""),
], ({ force }) => changeRuns("Upgrade", { ...address, force: Boolean(force) }, refresh));

/**
 * Calls an endpoint for each page of runs, and reports those that it has left as they were.
 * @param {string} endpoint @param {object} request @param {() => void} refresh
 */
async function changeRuns(endpoint, request, refresh) {
  const results = [];
  let cursor = "";
  do {
    const page = await call(`workflow/${endpoint}`, { ...request, limit: 25, cursor }).finally(refresh);
    const again = endpoint === "RetryAll" ? "It has failed again." : undefined;
    for (const { id, status, error } of page.runs) results.push({ item: id, problem: error || (status === "failed" ? again : undefined) });
    ({ cursor } = page);
  } while (cursor);
  if (results.length === 0 && endpoint === "RetryAll") throw new Error("There is no such failed run, so nothing was retried.");
  requireDone(results);
}

/** @param {Context} context */
export function workflows({ signal, path: [name, id] }) {
  if (id) return oneRun(signal, { name, id });
  if (name && name !== "-") return oneWorkflow(signal, name);
  const title = heading("Workflows", "Code whose steps survive failures. `commons workflow deploy FILE` deploys the workflows of a file.");
  return [title, tabs(name ? "All runs" : "Workflows", PARTS), h("div.card", name ? runGrid(signal, "") : workflowGrid(signal))];
}

/** @param {AbortSignal} signal */
const workflowGrid = (signal) => grid(signal, {
  label: "Workflows",
  load: (request, signal) => call("workflow/Workflows", request, signal).then(({ workflows: rows, cursor }) => ({ rows, cursor })),
  columns: [
    ["Workflow", (row) => link(row.name, "workflows", row.name)],
    ["Version", (row) => row.version, "number"],
    ["Schedule", (row) => cell(row.schedule || undefined)],
    ["Topic", (row) => cell(row.topic || undefined)],
    ["Updated", (row) => moment(row.updated)],
  ],
  key: (row) => row.name,
  none: "There are no workflows yet. Deploy one with `commons workflow deploy FILE`.",
});

/**
 * @param {AbortSignal} signal
 * @param {string} name The workflow, or empty for all.
 */
const runGrid = (signal, name) => grid(signal, {
  label: "Runs",
  everyMs: EVERY_MS,
  filters: [field("Show", select(STATUSES, { name: "status" }), ""), name && filterField("Id", "id")],
  async load({ id, ...page }, signal) {
    if (id) return { rows: await findRun({ name, id }, signal).then((run) => (run ? [run] : [])) };
    const { runs: rows, cursor } = await call("workflow/List", { ...page, name }, signal);
    return { rows, cursor };
  },
  columns: [
    ["Run", (row) => link(name ? row.id : `${row.name}/${row.id}`, "workflows", row.name, row.id)],
    ["Status", (row) => [h("div", statusBadge(row.status)), (row.error || row.failing) && firstLine(row.error || row.failing)], "wrap"],
    ["Started", (row) => moment(row.created)],
    ["Updated", (row) => moment(row.updated)],
  ],
  key: (row) => `${row.name}/${row.id}`,
  none: "There are no runs yet.",
});

/**
 * @param {Address} address
 * @param {AbortSignal} signal
 */
const findRun = (address, signal) => callExact("workflow/Status", address, signal).catch((error) => {
  if (error.body?.reason !== "run_not_found") throw error;
});

/**
 * @param {AbortSignal} signal
 * @param {string} name
 */
function oneWorkflow(signal, name) {
  const runs = runGrid(signal, name);
  const log = live(signal, EVERY_MS, async (/** @type {AbortSignal} */ signal) => {
    const { logs } = await call("workflow/Logs", { name }, signal);
    return logs ? codeBlock(logs) : empty("The log is empty.");
  });
  const start = async (/** @type {Values} */ { id, input }) => {
    const reply = await callExact("workflow/Start", { name, id: id.trim(), input: optionalJson("The input", input) }).finally(runs.refresh);
    return h("p", reply.started ? "Started " : "This run exists already: ", h("a", { href: href("workflows", name, reply.id) }, reply.id));
  };
  const showSource = async () => tell(`The code of ${name}`, h("div.wide", codeBlock((await call("workflow/Describe", { name })).source)));
  const remove = () => askToDelete(`the workflow ${name}`, "Its code, log, schedule and topic are deleted. Its runs stay, and those that are unfinished fail.", () =>
    call("workflow/DeleteWorkflow", { name }).then(() => location.assign(href("workflows"))));
  const rollBack = () => ask(`Roll back ${name}?`, "Roll back", [
    h("p", "New runs get the code and settings of that version. Unfinished runs keep theirs until you upgrade them."),
    versionField("Leave it empty for the one before the version in use."),
  ], ({ version }) => call("workflow/Rollback", { name, version: Number(version) }));
  const upgradeAll = () => askToUpgrade(`the runs of ${name}`, { name }, runs.refresh);
  const retryAll = () => ask(`Retry the failed runs of ${name}?`, "Retry", [
    h("p", "A run stays failed if one of its steps could take effect twice."),
    versionField("Retry only the runs that failed with this version. Leave it empty for all."),
    upgradeField(),
  ], ({ version, upgrade }) => changeRuns("RetryAll", { name, version: Number(version), upgrade: Boolean(upgrade) }, runs.refresh));
  return [
    itemHeading("workflows", "Workflows", name, button("Delete workflow", remove), button("Roll back", rollBack), button("Code", attempt(showSource))),
    card("Runs", runs, [button("Upgrade runs", upgradeAll), button("Retry failed runs", retryAll)]),
    h("div.columns",
      card("Log", log),
      card("Start a run", actionForm("Start", start,
        field("Run's id", input({ name: "id" }), "Leave it empty to generate one."),
        field("Input", editor("input", 2, "{}"), "Any JSON value."),
      )),
    ),
  ];
}

/** @type {Column[]} */
const RUN_COLUMNS = [
  ["Status", (run) => run.cancelling && run.status === "failed"
    ? [h("div", statusBadge("failed")), h("small", "A retry undoes its steps.")]
    : statusBadge(run.cancelling ? "cancelling" : run.status)],
  ["Started", (run) => [moment(run.created), run.parent && h("div", "by ", runLink(run.parent))]],
  ["Updated", (run) => moment(run.updated)],
  ["Kept until", (run) => (run.status === "failed" && !run.expires ? "You retry or cancel it" : moment(run.expires))],
  ["Unused signals", (run) => cell(run.signals.join(", ") || undefined)],
  ["Version", (run) => cell(run.version || undefined), "number"],
  ["Restarts", (run) => count(run.restarts ?? 0), "number"],
];

/** @type {Column[]} */
const STEP_COLUMNS = [
  ["Step", (step) => [h("div", cell(step.name)), step.kind !== "step" && h("small", step.child ? runLink(step.child) : step.kind)]],
  ["Status", (step) => [h("div", statusBadge(step.status)), step.error && firstLine(step.status === "completed" ? `An earlier attempt failed: ${step.error}` : step.error)], "wrap"],
  ["Attempts", (step) => (step.kind === "step" ? count(step.attempts) : cell(undefined)), "number"],
  ["Result", (step) => cell(step.result ?? undefined)],
  ["Started", (step) => moment(step.started)],
  ["Finished", (step) => (step.finished || !step.due ? moment(step.finished) : h("small", `Due ${moment(step.due)}`))],
  ["Actions", (step) => h("button", { type: "button", onclick: () => showJson(step.name, step), "aria-label": `View ${step.name}` }, "View"), "actions"],
];

/**
 * @param {AbortSignal} signal
 * @param {Address} address
 */
function oneRun(signal, address) {
  const title = `${address.name}/${address.id}`;
  /** @type {(endpoint: string, more?: object) => Promise<unknown>} */
  const change = (endpoint, more) => callExact(`workflow/${endpoint}`, { ...address, ...more }).finally(view.refresh);
  const retry = () => ask(`Retry ${title}?`, "Retry", [
    h("p", "The failed steps run again. Completed steps keep their results."),
    field("Retry even if a step may then take effect twice", input({ name: "force", type: "checkbox" }), ""),
    upgradeField(),
    field("Forget what earlier attempts read and wrote", input({ name: "afresh", type: "checkbox" }), ""),
    field("Steps to allow", editor("allow", 1, ""), "Steps about which the run's error asks for a decision, one on each line."),
    field("Steps to skip", editor("skip", 1, ""), "Such steps that must not run."),
  ], ({ force, upgrade, afresh, allow, skip }) =>
    change("Retry", { force: Boolean(force), upgrade: Boolean(upgrade), afresh: Boolean(afresh), allow: names(allow), skip: names(skip) }));
  const cancel = () => dialog({
    title: `Cancel ${title}?`, action: "Cancel run", danger: true,
    content: h("p", "No further step starts, and completed steps are not undone. The run cannot be resumed."),
    submit: () => change("Cancel"),
  });
  const undo = () => dialog({
    title: `Cancel and undo ${title}?`, action: "Cancel and undo", danger: true,
    content: h("p", "An error is thrown into the code, so that it can undo the completed steps. A failed run gets the error when you retry it."),
    submit: () => change("Cancel", { undo: true }),
  });
  const sendSignal = () => ask(`Send a signal to ${title}`, "Send", [
    field("Signal", input({ name: "name", required: true }), ""),
    field("Value", editor("value", 2, "true"), "Any JSON value."),
  ], ({ name, value }) => change("Signal", { signal: name.trim(), value: optionalJson("The value", value) }));
  const remove = () => askToDelete(title, "Its steps and results are deleted, and its id can start a new run.", () =>
    call("workflow/Delete", address).then(() => location.assign(href("workflows", address.name))));

  const view = live(signal, EVERY_MS, async (/** @type {AbortSignal} */ signal) => {
    const run = await findRun(address, signal);
    if (!run) return h("div.card", empty("This run does not exist, or it has expired."));
    /** @type {[string, () => unknown][]} */
    const actions = run.status === "running" ? [["Send signal", sendSignal], ["Cancel and undo", undo], ["Cancel run", cancel]] : [["Delete run", remove]];
    if (run.status === "failed") actions.unshift(["Retry", retry], ["Send signal", sendSignal], ["Cancel and undo", undo], ["Cancel run", cancel]);
    if (["running", "failed"].includes(run.status)) actions.push(["Upgrade", () => askToUpgrade(title, address, view.refresh)]);
    // The key keeps a focused button from turning into another when the status changes.
    const buttons = actions.map(([label, onclick]) => h("button", { type: "button", onclick, "data-key": label }, label));
    const summary = table({ label: "Status", rows: [run], columns: RUN_COLUMNS, key: undefined, none: "" });
    const steps = table({ label: "Steps", rows: run.steps, columns: STEP_COLUMNS, key: (/** @type {Row} */ step) => step.name, none: "No step has begun." });
    return [
      card("Run", h("div.grid", summary), buttons),
      run.error && card("Error", codeBlock(run.error)),
      run.warnings?.length > 0 && card("Warnings", codeBlock(run.warnings.join("\n"))),
      card("Steps", h("div.grid", steps)),
      h("div.columns.even",
        card("Input", codeBlock(json(run.input ?? null))),
        card("Result", run.status === "completed" ? codeBlock(json(run.result ?? null)) : empty("The run has no result.")),
      ),
    ];
  });
  return [itemHeading("workflows", "Workflows", title, h("a.button", { href: href("workflows", address.name) }, "Runs and log")), view];
}
