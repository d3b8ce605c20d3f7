// Tenants, their quotas, and the audit log.

import { chosenAccount, leaveAccount, switchAccount } from "../lib/account.js";
import { call } from "../lib/api.js";
import { fill, h, href } from "../lib/dom.js";
import { bytes, count, moment, plural, sum } from "../lib/format.js";
import { live, paged } from "../lib/live.js";
import { badge, button, card, dialog, field, heading, input, select, table } from "../lib/widgets.js";
import { tokenCard } from "./tokens.js";

const state = (row) => {
  if (row.deleted) return badge("partly erased; delete it again", "warn");
  if (row.suspended) return badge("suspended", "warn");
  const isFull = row.quotas.some((quota) => Number(quota.bytes) > 0 && usedBytes(row, quota) >= Number(quota.bytes));
  return isFull ? badge("over its storage quota", "warn") : badge("active", "good");
};
const usedBytes = ({ stored }, { service }) => sum(stored.filter((part) => !service || part.service === service), "bytes");

export function accounts(context) {
  if (context.path[0]) return accountPage(context, context.path[0]);
  const columns = [
    ["Account", (row) => h("a", { href: href("accounts", row.account) }, row.account)],
    ["Description", (row) => row.description || "–", "wrap"],
    ["State", state],
    ["Limits", (row) => (row.quotas.length ? plural(row.quotas.length, "quota") : "None")],
    ["Created", (row) => moment(row.created)],
  ];
  const list = paged(context.signal, "account/List", {}, ({ accounts: rows }) =>
    table({ label: "Accounts", rows, columns, key: (row) => row.account, none: "No account has been created yet." }));
  return [heading("Accounts", "Each account has its own data, tokens and limits.", button("New account", create, "primary")), h("div.card", list)];
}

function create() {
  dialog({
    title: "New account", action: "Create",
    content: [
      field("Name", input({ name: "account", required: true }), "Up to 32 lowercase letters, digits and hyphens."),
      field("Description", input({ name: "description" })),
    ],
    submit: async (values) => location.assign(href("accounts", (await call("account/Create", values)).account)),
  });
}

function accountPage({ signal, catalogue }, account) {
  const update = (change) => call("account/Update", { account, ...change }).then(view.refresh);
  const view = live(signal, 5000, async (signal) => {
    const row = await call("account/Read", { account }, signal);
    const edit = (service) => editQuota(catalogue, row.quotas, service, update);
    const action = row.suspended ? "Resume" : "Suspend";
    const toggle = () => dialog({
      title: `${action} ${account}?`, action,
      content: h("p", "While an account is suspended, its tokens and links are refused, and its code, timers and jobs wait. Its data stays."),
      submit: () => update({ suspended: !row.suspended }),
    });
    return [
      h("div.card.padded.row", state(row), h("p.grow", row.description), button(action, toggle), button("Delete", () => erase(account))),
      card("Quotas", quotas(row, edit), button("Set a quota", () => edit())),
    ];
  });
  const enter = () => dialog({
    title: `Switch to ${account}?`, action: "Switch",
    content: h("p", "The console creates a token of that account, which the audit log records, and revokes it when you leave."),
    submit: () => switchAccount(account, "home"),
  });
  const actions = [h("a.button", { href: href("usage", account) }, "See usage"), button("See data", enter)];
  return [heading(account, "Account", actions), view, tokenCard(signal, account)];
}

function quotas({ quotas: rows, stored }, edit) {
  const limit = (value) => (Number(value) ? count(value) : "–");
  return table({
    label: "Quotas", rows, key: (row) => row.service, none: "This account has no limits.",
    columns: [
      ["Service", (row) => row.service || "All services"],
      ["Calls/s", (row) => limit(row.calls_per_second), "number"],
      ["Concurrent calls", (row) => limit(row.in_flight), "number"],
      ["Storage", (row) => (Number(row.bytes) ? `${bytes(usedBytes({ stored }, row))} of ${bytes(row.bytes)}` : "–"), "number"],
      ["Actions", (row) => button("Edit", () => edit(row.service)), "actions"],
    ],
  });
}

/** Without `service`, the user chooses one, and the form then shows its stored limits. */
function editQuota(catalogue, stored, service, update) {
  const names = service === undefined ? ["", ...catalogue.services.map(({ name }) => name)] : [service];
  const limits = h("div.stack");
  const show = (service) => {
    const quota = stored.find((one) => one.service === service) ?? {};
    const limit = (label, name) => field(label, input({ name, type: "number", min: 0, required: true, value: quota[name] ?? 0 }));
    fill(limits, limit("Calls per second", "calls_per_second"), limit("Concurrent calls per node", "in_flight"), limit("Bytes stored", "bytes"));
  };
  show(names[0]);
  dialog({
    title: "Set a quota", action: "Save",
    content: [
      h("p.muted", "0 means no limit."),
      field("Service", select(names.map((name) => [name, name || "All services"]), { name: "service", onchange: ({ target }) => show(target.value) })),
      limits,
    ],
    submit: (values) => update({ quotas: [values] }),
  });
}

function erase(account) {
  dialog({
    title: `Delete ${account}?`, action: "Delete", danger: true,
    content: [
      h("p", "All of its data is erased, and its name cannot be used again. This cannot be undone."),
      field(`Type ${account} to confirm`, input({ required: true, pattern: account })),
    ],
    submit: async () => {
      await call("account/Delete", { account });
      if (account === chosenAccount()) await leaveAccount();
      location.assign(href("accounts"));
    },
  });
}

export function audit({ signal }) {
  const columns = [
    ["When", (row) => moment(row.at)],
    ["Who", (row) => h("code", row.by)],
    ["Address", (row) => row.address || "-"],
    ["Action", (row) => h("strong", row.action)],
    ["Detail", (row) => row.detail, "wrap.wide"],
  ];
  const list = paged(signal, "account/Audit", {}, ({ entries: rows }) => table({ label: "Audit log", rows, columns, none: "No entries yet." }));
  return [heading("Audit log", "Changes to accounts, tokens and nodes, newest first."), h("div.card", list)];
}
