// The cluster at a glance. The map comes from `/status`, which a node answers by itself: it works without a quorum too.

import { call, get } from "../lib/api.js";
import { chart } from "../lib/chart.js";
import { h, href } from "../lib/dom.js";
import { bytes, clock, compact, groupName, micros, nodeName, plural, sum } from "../lib/format.js";
import { live } from "../lib/live.js";
import { badge, card, heading, notice, stat, table } from "../lib/widgets.js";

/** Gossip misses a node after 1.2 s; with this, it is on the screen within 2 s. */
const MAP_EVERY_MS = 300;
const TRAFFIC_EVERY_MS = 2000;
const TRAFFIC_POINTS = 31;
const BACKUP_OLD_SECONDS = 26 * 3600;

export function overview({ signal }) {
  return [
    heading("Overview", `The live state of the cluster, as seen from ${location.host}.`, h("a.button.primary", { href: href("services") }, "Try a service")),
    live(signal, MAP_EVERY_MS, async (signal) => cluster(await get("/status", signal))),
    live(signal, 5000, async (signal) => (await call("_/Doctor", {}, signal)).findings.map(finding)),
    live(signal, TRAFFIC_EVERY_MS, traffic()),
  ];
}

const finding = ({ severity, what, mend }) => notice(severity === "error" ? "bad" : "warn", what, mend);

const groupsInUse = (status) => status.groups.filter((group) => group.id === 0 || group.serves);

function health(status, node) {
  if (node.state === "dead") return { text: "Down", tone: "bad" };
  if (node.state === "unreachable") return { text: "Unreachable", tone: "bad" };
  if (node.id !== status.node && !status.heard.includes(node.listen)) return { text: "Not responding", tone: "warn" };
  const problem = [
    node.disk === "full" && "Disk full",
    node.stalled_replicas > 0 && "Not replicating",
    node.ready === false && "Not ready",
    node.broken_links?.length > 0 && `Bad link to ${node.broken_links.map(nodeName).join(", ")}`,
  ].find(Boolean);
  return { text: problem ?? "Up", tone: problem ? "warn" : "good", up: true };
}

function cluster(status) {
  const legend = [["leader", "Leader"], ["follower", "Follower"], ["absent", "No replica"]];
  return [
    h("div", status.cut_off && notice("bad", "This node is cut off from the quorum and refuses calls.", status.advice)),
    h("div.stats.thirds", figures(status)),
    card("Nodes and groups",
      h("ul.map", status.nodes.map((node) => nodeTile(status, node))),
      h("div.legend", legend.map(([role, name]) => h("span", h(`i.swatch.${role}`), name))),
    ),
  ];
}

function figures(status) {
  const { nodes, disk, tolerates_failures: spare } = status;
  const groups = groupsInUse(status);
  const missing = nodes.filter((node) => !health(status, node).up).map((node) => node.id);
  // A node has first-hand knowledge of the leaders only for groups that it holds.
  const held = groups.filter((group) => group.nodes.includes(status.node));
  const leaderless = held.filter((group) => !group.leader || missing.includes(group.leader)).length;
  const led = held.length === groups.length ? "All have a leader" : `${held.length} on this node`;
  const answering = missing.length ? [`No response from ${missing.map(nodeName).join(", ")}`, "bad"] : ["All responding", "good"];
  return [
    h("div", { role: "status" }, stat("Nodes up", `${nodes.length - missing.length} of ${nodes.length}`, ...answering)),
    stat("Groups", groups.length, ...(leaderless ? [`${leaderless} without a leader`, "bad"] : [led, "good"])),
    stat("Fault tolerance", plural(spare, "node"), ...(spare ? ["Can fail without an outage", "good"] : ["A failure would cause an outage", "warn"])),
    oldestMessage(status.oldest_message),
    stat("Free disk", bytes(disk.free_bytes), `On ${nodeName(status.node)}`, { low: "warn", full: "bad" }[disk.level] ?? "good"),
    backup(status.last_backup, status.backup_problem),
  ];
}

/** @param {{ service: string, seconds: number, is_stuck: boolean } | null} message */
function oldestMessage(message) {
  if (!message) return stat("Oldest message", "None", "All are delivered", "good");
  const { service, seconds, is_stuck: isStuck } = message;
  return stat("Oldest message", `${seconds} s`, `${isStuck ? "Stuck on" : "On"} its way to ${service}`, isStuck ? "bad" : "good");
}

function backup(last, problem) {
  if (!last) return stat("Last backup", "Never", problem ?? "See commons backup create", problem ? "bad" : "warn");
  const units = [[86400, "day"], [3600, "hour"], [60, "minute"]];
  const [seconds, unit] = units.find(([seconds]) => last.age_seconds >= seconds) ?? [];
  const age = unit ? `${plural(Math.floor(last.age_seconds / seconds), unit)} ago` : "Just now";
  if (problem) return stat("Last backup", age, problem, "bad");
  return stat("Last backup", age, last.name, last.age_seconds > BACKUP_OLD_SECONDS ? "warn" : "good");
}

function nodeTile(status, node) {
  const { text, tone, up } = health(status, node);
  const role = (group) => (up && group.leader === node.id ? "leader" : group.nodes.includes(node.id) ? "follower" : "absent");
  const cell = (group) => h(`span.${role(group)}`, { title: `${groupName(group.id)}: ${role(group)}` }, group.id || "M");
  const groups = groupsInUse(status);
  const leads = groups.filter((group) => role(group) === "leader").map((group) => groupName(group.id));
  return h(`li.${up ? "" : "down"}`, { "data-key": nodeName(node.id) },
    h("div.row", h("h3", nodeName(node.id)), h("span.muted.grow", node.listen), badge(text, tone)),
    h("div.cells", { role: "img", "aria-label": `Leads ${leads.join(", ") || "nothing"}` }, groups.map(cell)),
    h("small", [`Leads ${plural(leads.length, "group")}`, plural(node.replicas, "replica"), node.zone, node.id === status.node && "this node"].filter(Boolean).join(" · ")),
  );
}

/** Nodes count calls since they started: a rate is the difference of two answers. */
function traffic() {
  let before = [];
  const blank = (_, index) => ({ label: clock(Date.now() - (TRAFFIC_POINTS - index) * TRAFFIC_EVERY_MS) });
  let points = Array.from({ length: TRAFFIC_POINTS }, blank);
  const series = [["done", "Succeeded", "good"], ["refused", "Refused", "warn"], ["failed", "Failed", "bad"]];
  return async (signal) => {
    const { nodes } = await call("_/Top", {}, signal);
    points = [...points.slice(1), { label: clock(Date.now()), ...rates(before, nodes) }];
    before = nodes;
    return h("div.columns.even",
      card("Calls per second", chart({ label: "Calls per second", points, series })),
      card("Busiest endpoints", busiest(nodes), h("small", "since the nodes started")),
    );
  };
}

/** Without the operator's endpoints, or the console would mostly watch itself. */
const served = (node) => node.endpoints.filter(({ endpoint }) => !/^(_|account)\./.test(endpoint));

function rates(before, now) {
  const rate = (field) => now.reduce((total, node) => {
    const earlier = before.find((other) => other.node === node.node);
    const seconds = (node.uptime_ms - earlier?.uptime_ms) / 1000;
    return seconds > 0 ? total + Math.max(0, sum(served(node), field) - sum(served(earlier), field)) / seconds : total;
  }, 0);
  const [calls, refused, failed] = ["calls", "refused", "failed"].map(rate);
  return { done: calls - refused - failed, refused, failed };
}

function busiest(nodes) {
  const rows = [...Map.groupBy(nodes.flatMap(served), (row) => row.endpoint).values()];
  return table({
    label: "Busiest endpoints",
    rows: rows.sort((a, b) => sum(b, "calls") - sum(a, "calls")).slice(0, 5),
    none: "No calls yet.",
    columns: [
      ["Endpoint", ([{ endpoint }]) => h("a", { href: href("services", ...endpoint.split(".")) }, endpoint)],
      ["Calls", (row) => compact(sum(row, "calls")), "number"],
      ["Failed", (row) => compact(sum(row, "failed")), "number"],
      ["Mean", (row) => micros(sum(row, "duration_us") / (sum(row, "calls") || 1)), "number"],
    ],
  });
}
