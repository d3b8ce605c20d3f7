// Messages that were refused with nobody to tell. They wait here for an operator.

import { call } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { moment } from "../lib/format.js";
import { paged } from "../lib/live.js";
import { button, codeBlock, dialog, heading, json, table } from "../lib/widgets.js";

const ACTIONS = {
  Retry: "The message is sent once more. If it is refused, it is parked again.",
  Drop: "The message is deleted and will never be processed. This cannot be undone.",
};

export function parked({ signal }) {
  const ask = (action, message) => dialog({
    title: `${action} this message?`, action, danger: action === "Drop",
    content: [h("p", ACTIONS[action]), codeBlock(json(message))],
    submit: () => call(`_/${action}Parked`, { ids: [message.id] }).then(list.refresh),
  });
  const columns = [
    ["Refused", (row) => moment(row.at)],
    ["Message", (row) => `${row.from} → ${row.to}`],
    ["Entity", (row) => h("code", row.entity), "wrap"],
    ["Account", (row) => row.account],
    ["Reason", (row) => row.why?.detail, "wrap"],
    ["Actions", (row) => Object.keys(ACTIONS).map((action) => button(action, () => ask(action, row))), "actions"],
  ];
  const list = paged(signal, "_/Parked", {}, ({ messages: rows }) =>
    table({ label: "Parked messages", rows, columns, key: (row) => row.id, none: "No messages are parked." }));
  return [heading("Parked messages", "Messages between services that the receiver refused and the sender does not handle. Retry or drop them."), h("div.card", list)];
}
