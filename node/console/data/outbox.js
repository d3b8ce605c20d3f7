// The mails and text messages that a node has stored instead of sending them.

import { call } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { moment } from "../lib/format.js";
import { heading } from "../lib/widgets.js";
import { tell } from "./dialogs.js";
import { cell, filterField, grid, tabs } from "./grid.js";

/** @import { Column, Context, Row } from "./grid.js" */

/** @type {Record<string, string>} The services that have an outbox. */
const BOXES = { user: "Sign-in mail", email: "Other mail", sms: "Text messages" };
const LEAD = "What was stored instead of sent, as `commons dev` and `--mail outbox` do. The last 100 of each kind are kept for a day.";
const WEB_ADDRESS = /(https?:\/\/[^\s<>"]*[^\s<>".,;:!?)])/;

/** @param {Context} context */
export function outbox({ signal, catalogue, path: [service = "user"] }) {
  if (!Object.hasOwn(BOXES, service)) throw new Error(`There is no outbox called “${service}”.`);
  /** @type {Column[]} */
  const columns = [["To", (row) => cell(row.to)], ["Text", (row) => cell(textOf(row))]];
  const opener = (/** @type {Row} */ row) => h("button.opener", { type: "button", onclick: () => show(row) }, cell(row.subject));
  const list = grid(signal, {
    label: BOXES[service],
    filters: [filterField("Recipient", "to")],
    async load({ to }, signal) {
      const { mails, messages } = await call(`${service}/Outbox`, { to: to?.trim() || undefined }, signal);
      return { rows: mails ?? messages };
    },
    columns: service === "sms" ? columns : [["Subject", opener], ...columns],
    key: (row) => `the message to ${row.to}`,
    actions: (row) => [["Read", () => show(row)]],
    none: "This outbox is empty. A node that has a mail server or an SMS provider sends its messages and stores none.",
  });
  const offered = Object.keys(BOXES).filter((box) => catalogue.services.some(({ name }) => name === box));
  return [heading("Outbox", LEAD), tabs(BOXES[service], offered.map((box) => [BOXES[box], "outbox", box])), h("div.card", list)];
}

/**
 * A mail that has only HTML is shown as its source, because the console never renders markup.
 * @param {Row} message
 * @returns {string}
 */
const textOf = (message) => message.text || message.text_body || message.html_body || "";

/** @param {Row} message */
function show(message) {
  const facts = [
    ["From", message.from_name ?? message.from],
    ["To", message.to],
    ["Cc", message.cc?.join(", ")],
    ["Bcc", message.bcc?.join(", ")],
    ["Stored", message.sent && moment(message.sent)],
    ["Attachments", message.attachments?.map((/** @type {Row} */ file) => file.name).join(", ")],
  ];
  const linked = textOf(message).split(WEB_ADDRESS).map((part, at) => (at % 2 ? h("a", { href: part, target: "_blank" }, part) : part));
  tell(message.subject || "Message", [
    h("div.muted", facts.filter(([, value]) => value).map(([name, value]) => h("p", `${name}: ${value}`))),
    h("p.message", linked),
  ]);
}
