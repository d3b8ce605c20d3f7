// Wallets and their statements. These pages only read; money is moved through the API.

import { ApiError, call } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { moment } from "../lib/format.js";
import { live } from "../lib/live.js";
import { badge, card, field, heading, input, select, stat } from "../lib/widgets.js";
import { integer } from "./exact.js";
import { cell, filterField, firstStep, grid, itemHeading, link, RARELY_MS } from "./grid.js";

/** @import { Context, Row } from "./grid.js" */

const DAY_MS = 86_400_000;
const PERIODS = [["", "Whole range"], ["day", "Days"], ["week", "Weeks"], ["month", "Months"]];

/** @param {Context} context */
export function wallets({ signal, path: [id] }) {
  if (id) return one(signal, id);
  const list = grid(signal, {
    label: "Wallets",
    filters: [filterField("Id", "id")],
    async load({ id, ...request }, signal) {
      if (id) return { rows: [(await call("wallet/Read", { id }, signal)).account] };
      const { accounts: rows, cursor } = await call("wallet/List", request, signal);
      return { rows, cursor };
    },
    columns: [
      ["Wallet", (row) => link(row.id, "wallets", row.id)],
      ["Balance", (row) => `${integer(row.balance)} ${row.currency}`, "number"],
      ["Name", (row) => cell(row.name || undefined)],
      ["Description", (row) => cell(row.description || undefined)],
    ],
    key: (row) => row.id,
    none: firstStep("There are no wallets yet. Make one with", "wallet.Create"),
  });
  const create = h("a.button.primary", { href: "#/services/wallet/Create" }, "New wallet");
  return [heading("Wallets", "The balances that `wallet` keeps. Open one for its statement.", create), h("div.card", list)];
}

/**
 * @param {AbortSignal} signal
 * @param {string} id
 */
function one(signal, id) {
  const figures = live(signal, RARELY_MS, async (/** @type {AbortSignal} */ signal) => {
    const { account, held, available } = await call("wallet/Read", { id }, signal);
    return h("div.stats.amounts",
      stat("Balance", integer(account.balance), account.currency),
      stat("Held", integer(held), "Reserved by open holds"),
      stat("Available", integer(available), `With an overdraft limit of ${integer(account.overdraft_limit)}`),
    );
  });
  const statement = grid(signal, {
    label: "Statement",
    filters: [...rangeFields(), field("Split into", select(PERIODS, { name: "period" }))],
    async load(request, signal) {
      const { total, periods } = await call("wallet/Statement", { id, period: request.period, ...range(request) }, signal);
      return { rows: [...periods, { ...total, isTotal: true }] };
    },
    columns: [
      ["Period from", (row) => (row.isTotal ? h("strong", "Total") : row.from.slice(0, 10))],
      ["Opening", (row) => integer(row.opening), "number"],
      ["Credits", (row) => integer(row.credits), "number"],
      ["Debits", (row) => integer(row.debits), "number"],
      ["Closing", (row) => integer(row.closing), "number"],
      ["Transactions", (row) => integer(row.transactions), "number"],
    ],
    key: (row) => (row.isTotal ? "total" : row.from),
    none: "",
  });
  const transactions = grid(signal, {
    label: "Transactions",
    filters: [...rangeFields(), filterField("Reference", "reference")],
    async load(request, signal) {
      const page = await call("wallet/Transactions", { ...request, ...range(request), id, include_hidden: true }, signal);
      return { rows: page.transactions, cursor: page.cursor };
    },
    columns: [
      ["When", (row) => moment(row.created)],
      ["Amount", (row) => integer(row.amount), "number"],
      ["Balance", (row) => integer(row.balance), "number"],
      ["Reference", (row) => cell(row.reference || undefined)],
      ["Visibility", (row) => (row.visible ? badge("Visible", "info") : badge("Hidden"))],
    ],
    key: (row) => row.id,
    none: firstStep("This wallet has no transactions. Add an amount with", "wallet.Credit"),
  });
  // Each card has the balance, so all are read again together.
  statement.addEventListener("submit", () => [figures, transactions].forEach((part) => part.refresh()));
  transactions.addEventListener("submit", () => [figures, statement].forEach((part) => part.refresh()));
  return [
    itemHeading("wallets", "Wallets", id),
    figures,
    card("Statement", statement),
    card("Transactions", transactions, h("small", "Oldest first")),
  ];
}

const rangeFields = () => [
  field("First day (UTC)", input({ name: "from", type: "date" })),
  field("Last day (UTC)", input({ name: "to", type: "date" })),
];

/**
 * Converts the first and last day to the times of a request, whose end is exclusive.
 * @param {Row} days
 */
function range({ from, to }) {
  if (from > to) throw new ApiError({ code: 400, detail: "The first day is after the last day." });
  return { from: from && new Date(from), to: to && new Date(Date.parse(to) + DAY_MS) };
}
