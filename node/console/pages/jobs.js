// Work that goes on after its call was answered: jobs, timers, and messages between services.

import { h } from "../lib/dom.js";
import { count, groupName, moment } from "../lib/format.js";
import { paged } from "../lib/live.js";
import { badge, card, heading, table } from "../lib/widgets.js";

const TONES = { running: "good", failed: "bad", unknown: "warn" };

const OWNER = [
  ["Service", (row) => h("strong", row.service)],
  ["Entity", (row) => h("code", row.entity), "wrap"],
  ["Account", (row) => row.account],
  ["Name", (row) => row.name],
];
const JOB = [
  ...OWNER,
  ["State", (row) => badge(row.state, TONES[row.state])],
  ["Attempts", (row) => count(row.attempts), "number"],
  ["Error", (row) => row.error || "–", "wrap"],
];
const TIMER = [...OWNER, ["Endpoint", (row) => row.endpoint], ["Due", (row) => moment(row.due)]];
const LANE = [
  ["From", (row) => `${row.from} in ${groupName(row.group)}`],
  ["To", (row) => `${row.to} in ${groupName(row.to_group)}`],
  ["Waiting", (row) => count(row.waiting), "number"],
  ["Oldest", (row) => moment(row.oldest)],
];

export function jobs({ signal }) {
  const list = (label, field, columns, none) => {
    // The node looks at a bounded number of rows for a page, so an empty one need not be the last.
    const render = (reply) => table({ label, rows: reply[field], columns, none: reply.cursor ? "None on this page." : none });
    return card(label, paged(signal, `_/${label}`, { limit: 20 }, render));
  };
  return [
    heading("Jobs", "Background jobs, timers, and undelivered messages between services."),
    list("Jobs", "jobs", JOB, "No jobs are waiting, running or failed."),
    list("Timers", "timers", TIMER, "No timers are set."),
    list("Outbox", "lanes", LANE, "Every message between services has been delivered."),
  ];
}
