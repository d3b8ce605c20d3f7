// The topics of `event`: their consumer groups, dead letters and events.

import { call } from "../lib/api.js";
import { h, href } from "../lib/dom.js";
import { bytes, count, moment, sum } from "../lib/format.js";
import { badge, button, card, heading } from "../lib/widgets.js";
import { ask, askToDelete, askToDeleteAll, jsonField, showJson } from "./dialogs.js";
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
    const withGroups = async (/** @type {Row} */ topic) => ({ ...topic, ...(await call("event/Groups", { topic: topic.name }, signal)) });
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
  const replayAll = async (/** @type {string} */ group, /** @type {number} */ left) => {
    // Events can fail again while this runs, so it stops at the number that the user saw.
    for (let reply = { events: 1, remaining: 1 }; left > 0 && Number(reply.events) > 0 && Number(reply.remaining) > 0;) {
      reply = await call("event/ReplayDeadLetters", { topic, group, all: true });
      left -= Number(reply.events);
    }
  };
  return grid(signal, {
    label: "Groups",
    everyMs: 3000,
    async load(_, signal) {
      const { groups: rows, delayed } = await call("event/Groups", { topic }, signal);
      return { rows, note: Number(delayed) > 0 ? `Delayed events that are not due yet: ${count(delayed)}` : "" };
    },
    columns: [
      ["Group", (row) => cell(row.name)],
      ["Lag", (row) => count(row.lag), "number"],
      ["In progress", (row) => count(row.given), "number"],
      ["Retrying", (row) => count(row.retrying), "number"],
      ["Dead letters", (row) => deadCount(row.dead_letters), "number"],
      ["Consumers", (row) => (row.webhook_url ? cell(row.webhook_url) : count(row.consumers)), "number"],
    ],
    key: (row) => row.name,
    actions: ({ name, dead_letters: total }) => [
      Number(total) > 0 && ["Replay all", () => ask(`Replay the dead letters of ${name}?`, "Replay",
        h("p", "The group receives each of these events again."), () => replayAll(name, Number(total)).finally(changed))],
      ["Delete", () => askToDelete(`the group ${name}`, "Its position, settings and dead letters are deleted.", () =>
        call("event/DeleteGroup", { topic, group: name }).then(changed))],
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
  /** @type {(endpoint: string, row: Row) => Promise<void>} */
  const send = (endpoint, { group, id }) => call(`event/${endpoint}`, { topic, group, ids: [id] }).then(changed);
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
      ["Reason", (row) => [h("div", row.reason.replaceAll("_", " ")), row.detail && h("small", cell(row.detail))]],
      ["Attempts", (row) => count(row.attempts), "number"],
      ["Failed", (row) => moment(row.failed_at)],
    ],
    key: (row) => `${row.id} of ${row.group}`,
    actions: (row) => [
      ["View", () => showJson("Dead letter", row)],
      ["Replay", () => ask("Replay this event?", "Replay", h("p", `The group ${row.group} receives it again.`), () =>
        send("ReplayDeadLetters", row))],
      ["Delete", () => askToDelete("this dead letter", "The event can no longer be replayed.", () => send("DeleteDeadLetters", row))],
    ],
    none: "There are no dead letters. An event becomes one when a group has used up its attempts.",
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
