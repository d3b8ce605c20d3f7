// The account's actor classes, and the state, inbox and dead letters of each actor.

import { call } from "../lib/api.js";
import { actionForm, editor } from "../lib/deployments.js";
import { h, href } from "../lib/dom.js";
import { bytes, count, moment, plural } from "../lib/format.js";
import { live } from "../lib/live.js";
import { badge, button, card, codeBlock, dialog, empty, field, heading, input, json, select, table } from "../lib/widgets.js";
import { ask, askToDelete, attempt, showJson, tell } from "./dialogs.js";
import { callExact, parseAs } from "./exact.js";
import { cell, filterField, grid, itemHeading, link, tabs } from "./grid.js";

/** @import { Column, Context, Row, Values } from "./grid.js" */
/** @typedef {{ class: string, key: string }} Address */

const EVERY_MS = 3000;
/** @type {[string, ...string[]][]} A class name cannot begin with a hyphen. */
const PARTS = [["Classes", "actors"], ["All actors", "actors", "-"]];

/** @param {Context} context */
export function actors({ signal, path: [name, key] }) {
  if (key) return oneActor(signal, { class: name, key });
  if (name && name !== "-") return oneClass(signal, name);
  const title = heading("Actors", "Your own stateful services. `commons actor deploy FILE` deploys the classes of a file.");
  return [title, tabs(name ? "All actors" : "Classes", PARTS), h("div.card", name ? actorGrid(signal, "") : classGrid(signal))];
}

/** @param {AbortSignal} signal */
const classGrid = (signal) => grid(signal, {
  label: "Classes",
  load: (request, signal) => call("actor/Classes", request, signal).then(({ classes: rows, cursor }) => ({ rows, cursor })),
  columns: [
    ["Class", (row) => link(row.name, "actors", row.name)],
    ["Runs in", (row) => (row.runtime === "worker" ? "Workers" : "The cluster")],
    ["Version", (row) => row.version, "number"],
    ["Open to end users", (row) => cell(row.open.join(", ") || undefined)],
    ["Updated", (row) => moment(row.updated)],
  ],
  key: (row) => row.name,
  none: "There are no classes yet. Deploy one with `commons actor deploy FILE`.",
});

/**
 * @param {AbortSignal} signal
 * @param {string} name The class, or empty for all.
 */
const actorGrid = (signal, name) => grid(signal, {
  label: "Actors",
  filters: [field("Show", select([["", "All actors"], ["yes", "Those with dead letters"]], { name: "dead" }), ""), name && filterField("Key", "key")],
  async load({ key, dead, ...page }, signal) {
    if (key) return { rows: await inspect({ class: name, key }, signal).then((found) => (found ? [found.actor] : [])) };
    const { actors: rows, cursor } = await call("actor/List", { ...page, class: name, dead_letters: Boolean(dead) }, signal);
    return { rows, cursor };
  },
  columns: [
    ["Actor", (row) => link(name ? row.key : `${row.class}/${row.key}`, "actors", row.class, row.key)],
    ["Dead letters", (row) => (Number(row.dead_letters) > 0 ? badge(count(row.dead_letters), "bad") : 0), "number"],
    ["Waiting", (row) => count(row.waiting), "number"],
    ["Timers", (row) => count(row.timers), "number"],
    ["Rows", (row) => count(row.rows), "number"],
    ["Updated", (row) => moment(row.updated)],
  ],
  key: (row) => `${row.class}/${row.key}`,
  none: "There are no actors yet. An actor begins with its first message.",
});

/**
 * @param {Address} address
 * @param {AbortSignal} signal
 */
const inspect = (address, signal) => callExact("actor/Inspect", address, signal).catch((error) => {
  if (error.body?.reason !== "not_found") throw error;
});

/**
 * @param {AbortSignal} signal
 * @param {string} name
 */
function oneClass(signal, name) {
  const describe = (/** @type {AbortSignal | undefined} */ signal) => call("actor/Describe", { class: name }, signal);
  const versions = grid(signal, {
    label: "Versions",
    load: async (_, signal) => ({ rows: (await describe(signal)).versions }),
    columns: [
      ["Version", (row) => [h("span", row.version), row.current && [" ", badge("In use", "good")]]],
      ["Deployed", (row) => moment(row.created)],
      ["Size", (row) => bytes(row.bytes), "number"],
    ],
    key: (row) => `version ${row.version}`,
    actions: ({ version, current }) => [!current && ["Use", () =>
      ask(`Use version ${version}?`, "Switch", h("p", "Its code applies from each actor's next message on. Their state stays as it is."), () =>
        call("actor/Rollback", { class: name, version }).then(versions.refresh))]],
    none: "This class has no stored code.",
  });
  const log = live(signal, EVERY_MS, async (/** @type {AbortSignal} */ signal) => {
    const { logs } = await call("actor/Logs", { class: name, logs_type: "Runtime" }, signal);
    return logs ? codeBlock(logs) : empty("The log is empty.");
  });
  const showSource = async () => tell(`The code of ${name}`, h("div.wide", codeBlock((await describe(undefined)).source || "This class runs in workers.")));
  const remove = () => askToDelete(`the class ${name}`, "Its code and its log are deleted. Its actors keep their state.", () =>
    call("actor/DeleteClass", { class: name }).then(() => location.assign(href("actors"))));
  const list = actorGrid(signal, name);
  return [
    itemHeading("actors", "Actors", name, button("Delete class", remove), button("Code", attempt(showSource))),
    card("Actors", list),
    h("div.columns", callCard({ class: name, key: "" }, list.refresh), card("Versions", versions)),
    card("Log", log),
  ];
}

/**
 * @param {Address} address The form asks for the key if it is empty.
 * @param {() => void} changed
 */
function callCard(address, changed) {
  const submit = async (/** @type {Values} */ { key = address.key, method, args }) => {
    const request = { class: address.class, key, method: method.trim(), args: parseAs("json", "The argument", args.trim() || "{}") };
    return codeBlock(json((await callExact("actor/Call", request).finally(changed)).result ?? null));
  };
  return card("Call a method", actionForm("Call", submit,
    !address.key && field("Actor's key", input({ name: "key", required: true }), ""),
    field("Method", input({ name: "method", required: true }), ""),
    field("Argument", editor("args", 2, "{}"), "Any JSON value."),
  ));
}

/**
 * @param {(row: Row) => Row} messageOf
 * @returns {Column[]}
 */
const messageColumns = (messageOf) => [
  ["Argument", (row) => cell(messageOf(row).args)],
  ["From", (row) => cell(messageOf(row).sender || messageOf(row).user?.email || messageOf(row).user?.id || undefined)],
];

/**
 * @param {AbortSignal} signal
 * @param {Address} address
 */
function oneActor(signal, address) {
  const name = `${address.class}/${address.key}`;
  const refresh = () => [overview, letters, rows].forEach((part) => part.refresh());
  const overview = live(signal, EVERY_MS, async (/** @type {AbortSignal} */ signal) => {
    const found = await inspect(address, signal);
    if (!found) return h("div.card", empty("This actor does not exist. It begins with its first message."));
    const { actor, state, state_version: version, inbox, timers } = found;
    /** @type {Column} */
    const method = ["Method", (row) => cell(row.method)];
    /** @type {(label: string, rows: Row[], columns: Column[], none: string) => unknown} */
    const list = (label, rows, columns, none) => h("div.grid", table({ label, rows, columns, none, key: undefined }));
    return h("div.columns",
      card("State", codeBlock(json(state ?? null)), h("small", `Version ${version}, updated ${moment(actor.updated)}`)),
      h("div.stack",
        card("Inbox", list("Inbox", inbox, [method, ...messageColumns((row) => row)], "No message is waiting."),
          h("small", `${plural(actor.waiting, "message")}, ${plural(actor.calls, "call")} to services`)),
        card("Timers", list("Timers", timers, [method, ["Due", (row) => moment(row.due)], ["Name", (row) => cell(row.name)]], "No timer is set.")),
      ),
    );
  });

  /** @type {(id: unknown, what: string) => void} */
  const replay = (id, what) => ask(`Replay ${what}?`, "Replay", h("p", "Each goes to the end of the inbox, and the current code handles it."), async () => {
    const { count, remaining } = await call("actor/ReplayDeadLetters", { ...address, id }).finally(refresh);
    if (!id && Number(remaining) > 0) tell(`Replayed ${plural(count, "dead letter")}`, h("p", `There are ${remaining} more.`));
  });
  const letters = grid(signal, {
    label: "Dead letters",
    everyMs: EVERY_MS,
    load: (page, signal) => callExact("actor/DeadLetters", { ...address, ...page }, signal).then(({ dead_letters: rows, cursor }) => ({ rows, cursor })),
    columns: [
      ["Method", (row) => [h("div", cell(row.message.method)), h("small", moment(row.time))]],
      ["Error", (row) => [h("div", h("code", row.error.reason)), h("small", row.error.detail.split("\n")[0])], "wrap"],
      ...messageColumns((row) => row.message),
    ],
    key: (row) => `dead letter ${row.id}`,
    actions: (row) => [
      ["View", () => showJson(`Dead letter ${row.id}`, row)],
      ["Replay", () => replay(row.id, `dead letter ${row.id}`)],
      ["Delete", () => askToDelete(`dead letter ${row.id}`, "The message is never handled.", () =>
        call("actor/DeleteDeadLetters", { ...address, id: row.id }).then(refresh))],
    ],
    none: "There are no dead letters.",
  });
  const rows = grid(signal, {
    label: "Rows",
    filters: [filterField("Key begins with", "prefix")],
    async load({ cursor: after, ...request }, signal) {
      const { rows, more } = await callExact("actor/Rows", { ...address, ...request, after }, signal);
      return { rows, cursor: more && rows.at(-1).key };
    },
    columns: [["Key", (row) => cell(row.key)], ["Value", (row) => cell(row.value)]],
    key: (row) => row.key,
    actions: (row) => [["View", () => showJson(`The row ${row.key}`, row.value)]],
    none: "This actor has no rows.",
  });
  const remove = () => dialog({
    title: `Delete ${name}?`, action: "Delete", danger: true,
    content: [
      h("p", "Its state, rows, timers and dead letters are deleted. This cannot be undone."),
      field("Also discard the messages and calls that are waiting", input({ name: "force", type: "checkbox" }), ""),
    ],
    submit: (/** @type {Values} */ { force }) =>
      call("actor/Delete", { ...address, force: Boolean(force) }).then(() => location.assign(href("actors", address.class))),
  });
  return [
    itemHeading("actors", "Actors", name, h("a.button", { href: href("actors", address.class) }, "Class and log"), button("Delete actor", remove)),
    overview,
    card("Dead letters", letters, button("Replay all", () => replay(0, "all dead letters"))),
    h("div.columns", card("Rows", rows), callCard(address, refresh)),
  ];
}
