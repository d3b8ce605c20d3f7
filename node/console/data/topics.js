// The topics of `event`: their consumer groups, dead letters and events.

import { call } from "../lib/api.js";
import { h, href } from "../lib/dom.js";
import { bytes, count, moment, sum } from "../lib/format.js";
import { badge, button, card, field, heading } from "../lib/widgets.js";
import { ask, askToDelete, askToDeleteAll, attempt, jsonField, showJson, showWarnings } from "./dialogs.js";
import { callExact, parseObject } from "./exact.js";
import { cell, filterField, firstStep, grid, itemHeading, link } from "./grid.js";

/** @import { Column, Context, Grid, Row } from "./grid.js" */

/** @param {number | string} total */
const deadCount = (total) => (Number(total) > 0 ? badge(count(total), "bad") : "0");

/** @type {Grid} */
export const TOPICS = {
  label: "Topics",
  async load(request, signal) {
    const { topics, cursor } = await call("event/Topics", { ...request, include_empty: true }, signal);
    const withGroups = async (/** @type {Row} */ topic) =>
      ({ ...topic, ...(await call("event/Groups", { topic: topic.name, triggers: true }, signal)) });
    return { rows: await Promise.all(topics.map(withGroups)), cursor };
  },
  columns: [
    ["Topic", (row) => link(row.name, "topics", row.name)],
    ["Events", (row) => count(row.events), "number"],
    ["Largest lag", ({ groups }) => (groups.length > 0 ? count(Math.max(...groups.map(lagOf))) : "–"), "number"],
    ["Dead letters", (row) => deadCount(sum(row.groups, "dead_letters")), "number"],
  ],
  key: (row) => row.name,
  none: firstStep("There are no topics yet. Publish the first event with", "event.Publish"),
};

/** @param {Row} group */
const lagOf = (group) => Number(group.lag);

/** @param {Row} group */
function consumersOf(group) {
  if (group.trigger) return cell(group.consumer || (group.reserved ? "Not deployed yet" : "Removed"));
  return group.webhook_url ? cell(group.webhook_url) : count(group.consumers);
}

/** @param {Row} letter */
function reasonOf(letter) {
  if (letter.expired) return "expired";
  if (letter.abandoned) return "abandoned";
  return letter.trigger ? "failed" : letter.reason.replaceAll("_", " ");
}

/**
 * Asks before a replay. If the dead letters belong to a trigger that was removed, the user chooses another.
 * @param {string} title
 * @param {Row} request
 * @param {(request: Row) => Promise<void>} replay
 */
async function askToReplay(title, request, replay) {
  /** @type {Row[]} */
  const groups = request.trigger ? (await call("event/Groups", { topic: request.topic, triggers: true })).groups : [];
  const active = groups.filter((group) => group.consumer).map((group) => group.name);
  const options = [h("option", { value: "" }, "Choose a trigger"), active.map((name) => h("option", name))];
  const content = active.length === 0 || active.includes(request.group)
    ? h("p", `Only the group ${request.group} receives a replayed event.`)
    : field("Replay to", h("select", { name: "to", required: true }, ...options),
      `${request.group} was removed. Choose its successor. The dead letters of events that it has received itself stay here.`);
  ask(title, "Replay", content, ({ to }) => replay({ ...request, to }));
}

/** @param {Context} context */
export function topics({ signal, path: [topic] }) {
  if (topic) return one(signal, topic);
  const list = grid(signal, {
    ...TOPICS,
    everyMs: 10_000,
    columns: [
      ...(/** @type {Column[]} */ (TOPICS.columns)),
      ["Size", (row) => bytes(row.bytes), "number"],
      ["Last event", (row) => moment(row.last)],
    ],
  });
  const lead = "The queues of `event`. A group's lag is the number of events that it has not finished.";
  return [heading("Topics", lead), h("div.card", list)];
}

/**
 * @param {AbortSignal} signal
 * @param {string} topic
 */
function one(signal, topic) {
  const changed = () => [groups, dead, events].forEach((list) => list.refresh());
  const [groups, dead, events] = [groupGrid(signal, topic, changed), deadGrid(signal, topic, changed), eventGrid(signal, topic)];
  const publish = () => ask(`Publish to ${topic}`, "Publish", jsonField("Message", "message", {}), ({ message }) =>
    call("event/Publish", { topic, message: parseObject("The message", message) }).then(changed));
  const drop = () => askToDeleteAll(topic, "The topic is deleted with its events, groups and dead letters.", async () => {
    await call("event/Delete", { topic });
    location.assign(href("topics"));
  });
  return [
    itemHeading("topics", "Topics", topic, button("Delete topic", drop), button("Publish", publish, "primary")),
    card("Groups", groups),
    card("Dead letters", dead),
    card("Events", events, h("small", "Oldest first")),
  ];
}

/**
 * @param {AbortSignal} signal
 * @param {string} topic
 * @param {() => void} changed
 */
function groupGrid(signal, topic, changed) {
  const replayAll = async (/** @type {Row} */ request, /** @type {number} */ left) => {
    const replies = [];
    // Events can fail again while this runs, so it stops at the number that the user saw.
    for (let reply = { events: 1, remaining: 1 }; left > 0 && Number(reply.events) > 0 && Number(reply.remaining) > 0;) {
      reply = await call("event/ReplayDeadLetters", { ...request, all: true });
      left -= Number(reply.events);
      replies.push(reply);
    }
    reportReplay(replies);
  };
  return grid(signal, {
    label: "Groups",
    everyMs: 3000,
    async load(_, signal) {
      const { groups: rows, delayed } = await call("event/Groups", { topic, triggers: true }, signal);
      return { rows, note: Number(delayed) > 0 ? `Delayed events that are not due yet: ${count(delayed)}` : "" };
    },
    columns: [
      ["Group", (row) => [cell(row.name), row.failing && h("div", h("small", cell(row.failing.split("\n")[0])))]],
      ["Lag", (row) => count(row.lag), "number"],
      ["In progress", (row) => count(row.given), "number"],
      ["Retrying", (row) => count(row.retrying), "number"],
      ["Dead letters", (row) => [deadCount(row.dead_letters), Number(row.lost) > 0 && h("div", `${count(row.lost)} lost`)], "number"],
      ["Consumers", consumersOf, "number"],
    ],
    key: (row) => (row.trigger ? `the trigger ${row.name}` : row.name),
    actions: ({ name, trigger, consumer, dead_letters: total }) => [
      Number(total) > 0 && ["Replay all", attempt(() => askToReplay(`Replay the dead letters of ${name}?`, { topic, group: name, trigger },
        (request) => replayAll(request, Number(total)).finally(changed)))],
      !consumer && ["Delete", () => askToDelete(`the group ${name}`, "Its position, settings and dead letters are deleted.", () =>
        call("event/DeleteGroup", { topic, group: name, trigger }).then(changed))],
    ],
    none: firstStep("This topic has no groups. A group appears when it first calls", "event.Consume"),
  });
}

/**
 * @param {AbortSignal} signal
 * @param {string} topic
 * @param {() => void} changed
 */
function deadGrid(signal, topic, changed) {
  /** @param {Row} row */
  const address = ({ group, trigger, id }) => ({ topic, group, trigger, ids: [id] });
  return grid(signal, {
    label: "Dead letters",
    everyMs: 10_000,
    filters: [filterField("Group", "group")],
    async load(request, signal) {
      const { dead_letters: rows, cursor } = await callExact("event/DeadLetters", { ...request, topic }, signal);
      return { rows, cursor };
    },
    columns: [
      ["Message", (row) => cell(row.message)],
      ["Group", (row) => cell(row.group)],
      ["Reason", (row) => [h("div", reasonOf(row)), row.detail && h("small", cell(row.detail))]],
      ["Attempts", (row) => count(row.attempts), "number"],
      ["Failed", (row) => moment(row.failed_at)],
    ],
    key: (row) => `${row.id} of ${row.group}`,
    actions: (row) => [
      ["View", () => showJson("Dead letter", row)],
      ["Replay", attempt(() => askToReplay("Replay this event?", address(row), (request) =>
        call("event/ReplayDeadLetters", request).then((reply) => reportReplay([reply])).finally(changed)))],
      ["Delete", () => askToDelete("this dead letter", "The event can no longer be replayed.", () =>
        call("event/DeleteDeadLetters", address(row)).then(changed))],
    ],
    none: "There are no dead letters. An event becomes one when a group has used up its attempts, or has not handled it in time.",
  });
}

/**
 * @param {AbortSignal} signal
 * @param {string} topic
 */
function eventGrid(signal, topic) {
  return grid(signal, {
    label: "Events",
    async load({ limit, cursor = 0 }, signal) {
      const read = async (/** @type {Row} */ page) => (await callExact("event/Read", { topic, ...page }, signal)).events;
      const rows = await read({ limit, offset: Number(cursor) });
      // The reply has no cursor, and a page of large events can be short without being the last.
      const offset = Number(cursor) + rows.length;
      return { rows, cursor: rows.length > 0 && (await read({ limit: 1, offset })).length > 0 ? String(offset) : "" };
    },
    columns: [["Published", (row) => moment(row.timestamp)], ["Message", (row) => cell(row.message)]],
    key: (row) => row.id,
    actions: (row) => [["View", () => showJson("Event", row)]],
    none: "This topic has no stored events. Add one with “Publish”.",
  });
}

/** @param {Row[]} replies The replies of `event.ReplayDeadLetters`. */
function reportReplay(replies) {
  if (sum(replies, "events") + sum(replies, "duplicates") === 0) throw new Error("Nothing was replayed. Somebody has replayed or deleted this meanwhile.");
  const ids = replies.flatMap((reply) => reply.unprotected_ids ?? []);
  const warning = `The request ids of these events may have expired, so their writes can repeat: ${ids.join(", ")}`;
  const warnings = ids.length > 0 ? [warning] : [];
  const duplicates = Number(replies.at(-1)?.duplicates ?? 0);
  if (duplicates > 0) warnings.push(`Dead letters that stay, because that trigger has received their events itself: ${count(duplicates)}`);
  showWarnings("Replayed", warnings);
}
