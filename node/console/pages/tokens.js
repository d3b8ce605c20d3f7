// An account's tokens. A new one's secret is shown once and kept nowhere.

import { call } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { moment } from "../lib/format.js";
import { live } from "../lib/live.js";
import { badge, button, card, codeBlock, copyButton, dialog, field, heading, input, select, table } from "../lib/widgets.js";

const DAY = 86_400;
const LIFETIMES = [[3600, "In an hour"], [DAY, "In a day"], [30 * DAY, "In 30 days"], [365 * DAY, "In a year"], [0, "When my token expires, if it does"]];
const SCOPES = "Separated by spaces: `wallet:read`, `wallet:Debit`, `wallet:*`, `*:view` for harmless reads, `*:read` (which includes secrets), `*` for every service, `account:*` for tokens, `admin`.";

export function tokens({ signal, caller }) {
  return [heading("Tokens", `Access tokens of the account \`${caller.account}\`. Give each program its own token.`), tokenCard(signal, caller.account)];
}

export function tokenCard(signal, account) {
  const revoke = ({ id, description }) => dialog({
    title: `Revoke ${description || id}?`, action: "Revoke", danger: true,
    content: h("p", "Within a second, every node refuses the token and closes its streams. This cannot be undone."),
    submit: () => call("account/RevokeToken", { account, id }).then(list.refresh),
  });
  const columns = [
    ["Token", (row) => [h("div", row.description), h("code.muted", row.id), " ", row.publishable && badge("publishable", "good")], "wrap"],
    ["Scopes", (row) => h("div.row", row.scopes.map((scope) => badge(scope, scope === "admin" ? "warn" : "info")))],
    ["Last used", (row) => moment(row.last_used, "Never")],
    ["Expires", (row) => moment(row.expires, "Never")],
    ["Actions", (row) => button("Revoke", () => revoke(row)), "actions"],
  ];
  const list = live(signal, 5000, async (signal) => {
    const { tokens: rows } = await call("account/ListTokens", { account }, signal);
    return table({ label: "Tokens", rows, columns, key: (row) => row.id, none: "This account has no tokens." });
  });
  return card("Active tokens", list,
    button("New publishable token", () => createPublishable(account, list.refresh)),
    button("New token", () => create(account, list.refresh), "primary"));
}

function create(account, created) {
  dialog({
    title: `New token for ${account}`, action: "Create",
    content: [
      field("Description", input({ name: "description", placeholder: "What the token is for" })),
      field("Scopes", input({ name: "scopes", value: "*:view", required: true }), SCOPES),
      field("Expires", select(LIFETIMES, { name: "ttl", value: 30 * DAY })),
    ],
    submit: (values) => request("account/CreateToken", { ...values, account }, created),
  });
}

function createPublishable(account, created) {
  dialog({
    title: `New publishable token for ${account}`, action: "Create",
    content: [
      h("p.muted", "This token is safe in a web page. It lets people sign up and sign in, and reaches only what your rules allow."),
      field("Description", input({ name: "description", placeholder: "The page or app that has it" })),
      field("Scopes", input({ name: "scopes", value: "user db", required: true }), "The services that the page may call, separated by spaces."),
      field("Expires", select(LIFETIMES, { name: "ttl", value: 0 })),
    ],
    submit: (values) => request("account/CreatePublishableToken", { ...values, account }, created),
  });
}

async function request(endpoint, { scopes, ...values }, created) {
  const { secret } = await call(endpoint, { ...values, scopes: scopes.split(/[\s,]+/).filter(Boolean) });
  created();
  const block = codeBlock(secret);
  // Once this dialog has closed, so that the focus returns to where it came from.
  setTimeout(dialog, 0, { title: "Your new token", content: [h("p", "Copy it now: it is not shown again."), block, copyButton(block)] });
}
