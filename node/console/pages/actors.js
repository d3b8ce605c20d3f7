// The supervision tree of the node that serves the console, and its busiest entities.

import { call } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { count, groupName, micros, nodeName, plural } from "../lib/format.js";
import { live } from "../lib/live.js";
import { badge, card, empty, heading, table } from "../lib/widgets.js";

const STATES = { runs: ["running", "good"], waits: ["restarting", "bad"], rests: ["idle"] };

export function actors({ signal }) {
  const view = live(signal, 2000, async (signal) => {
    const { node, services, hottest } = await call("_/Tree", {}, signal);
    const awake = services.filter(({ shards }) => shards.length);
    const tree = awake.length ? h("ul.tree.padded", awake.map(supervisor)) : empty("No actors are running. An actor starts with its first command.");
    const idle = h("small", `${plural(services.length - awake.length, "service")} idle`);
    return h("div.columns", card(`Actors on ${nodeName(node)}`, tree, idle), card("Busiest entities", hot(hottest)));
  });
  return [heading("Runtime", "Each service has a supervisor, and one actor for each Raft group that this node leads."), view];
}

const supervisor = ({ service, shards }) => h("li", h("strong", service), h("ul", shards.map(shard)));

function shard({ group, state, waiting, failures, why, resting }) {
  const quarantined = ({ account, entity, panics, rests_ms }) =>
    h("li", h("code", entity), ` of ${account} is quarantined for ${micros(rests_ms * 1000)} after ${plural(panics, "panic")}`);
  return h("li",
    h("div.row", groupName(group), badge(...(STATES[state] ?? [state])), h("small", `${count(waiting)} waiting`)),
    failures > 0 && h("p", badge(plural(failures, "failure"), "bad"), " ", why),
    resting.length > 0 && h("ul", resting.map(quarantined)),
  );
}

function hot(rows) {
  return table({
    label: "Busiest entities", rows, none: "No entities are busy on this node.",
    columns: [
      ["Entity", (row) => h("code", row.entity), "wrap"],
      ["Service", (row) => row.service],
      ["Account", (row) => row.account],
      ["Calls/s", (row) => count(row.per_second), "number"],
    ],
  });
}
