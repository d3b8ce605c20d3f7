// Nodes, what an operator can ask of them, and the moves that follow.

import { call } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { count, groupName, nodeName } from "../lib/format.js";
import { live } from "../lib/live.js";
import { badge, button, card, dialog, field, heading, input, table } from "../lib/widgets.js";

const TONES = { working: "good", dead: "bad", unreachable: "bad", draining: "warn", leaving: "warn" };
const DUTIES = {
  Drain: "Its replicas move to the other nodes. When it has none left, you can stop it.",
  Undrain: "The node can hold replicas and lead groups again.",
  Remove: "Its replicas move to the other nodes, and it cannot rejoin the cluster. This cannot be undone.",
};

export function nodes({ signal }) {
  const view = live(signal, 1000, async (signal) => {
    const [{ nodes }, { moves }, { groups }] = await Promise.all(["Nodes", "Moves", "Groups"].map((name) => call(`_/${name}`, {}, signal)));
    return [card("Members", members(nodes)), card("Moves", moving(moves)), card("Groups", replicas(groups.filter((group) => !group.idle), nodes))];
  });
  return [heading("Nodes", "The cluster’s nodes, the replicas that are moving between them, and the Raft groups."), view];
}

function members(rows) {
  const duties = ({ state }) => [["draining", "drained"].includes(state) ? "Undrain" : "Drain", "Remove"];
  return table({
    label: "Members", rows, key: (row) => row.node, none: "No node has registered yet.",
    columns: [
      ["Node", (row) => h("strong", nodeName(row.node))],
      ["State", (row) => [badge(row.state, TONES[row.state]), row.yields.map((why) => badge(why, "warn"))]],
      ["Address", (row) => row.listen],
      ["Zone", (row) => row.zone || "–"],
      ["Version", (row) => row.version],
      ["Groups led", (row) => row.leads, "number"],
      ["Replicas", (row) => row.replicas, "number"],
      ["Moving off", (row) => row.leaving, "number"],
      ["Actions", (row) => duties(row).map((duty) => button(duty, () => ask(duty, row.node))), "actions"],
    ],
  });
}

function ask(duty, node) {
  const [name, danger] = [nodeName(node), duty === "Remove"];
  dialog({
    title: `${duty} ${name}?`, action: duty, danger,
    content: [
      h("p", DUTIES[duty]),
      danger && field(`Type ${name} to confirm`, input({ required: true, pattern: name })),
      duty !== "Undrain" && field("Force, even if groups are left with fewer replicas", input({ type: "checkbox", name: "force" })),
    ],
    submit: ({ force }) => call(`_/${duty}`, { node, ...(force && { force: true }) }),
  });
}

function moving(rows) {
  return table({
    label: "Moves", rows, none: "No replicas are moving.",
    columns: [
      ["Group", (row) => groupName(row.group)],
      ["Node", (row) => nodeName(row.node)],
      ["Step", (row) => badge(row.step, "info")],
      ["Progress", (row) => h("progress", { max: 100, value: row.percent >= 0 && row.percent, "aria-label": row.step })],
      ["Waiting for", (row) => row.waits_for || "–", "wrap"],
    ],
  });
}

function replicas(rows, nodes) {
  const absent = new Map(nodes.filter(({ state }) => TONES[state] === "bad").map(({ node, state }) => [node, state]));
  const replica = ({ node, role, lag }) => {
    if (absent.has(node)) return badge(`${nodeName(node)} · ${absent.get(node)}`, "bad");
    const notes = [role !== "voter" && role, lag > 0 && `${count(lag)} behind`].filter(Boolean);
    return badge([nodeName(node), ...notes].join(" · "), notes.length ? "warn" : "");
  };
  return table({
    label: "Groups", rows, none: "There are no groups yet.",
    columns: [
      ["Group", (row) => h("strong", groupName(row.group))],
      ["Leader", (row) => (Number(row.leader) ? nodeName(row.leader) : badge("none", "bad"))],
      ["Replicas", (row) => row.replicas.map(replica)],
      ["Term", (row) => count(row.term), "number"],
      ["Last entry", (row) => count(row.last), "number"],
    ],
  });
}
