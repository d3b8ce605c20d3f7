// The users of the account's application.

import { call } from "../lib/api.js";
import { h } from "../lib/dom.js";
import { badge, button, field, heading, input } from "../lib/widgets.js";
import { ask, askToDelete, jsonField } from "./dialogs.js";
import { isSame, parseObject } from "./exact.js";
import { cell, filterField, grid, tabs } from "./grid.js";
import { providerCard, templateCard } from "./user-settings.js";

/** @import { Context, Row } from "./grid.js" */

const PROFILE_HELP = "A JSON object whose values are strings.";
const LEAD = "The people who sign in to your application.";
/** @type {[string, ...string[]][]} */
const PARTS = [["All users", "users"], ["Providers and mail", "users", "settings"]];

/** @param {Context} context */
export function users({ signal, path: [part, id] }) {
  if (part !== "settings") return all(signal, id);
  return [heading("Users", LEAD), tabs("Providers and mail", PARTS), providerCard(signal), templateCard(signal)];
}

/**
 * @param {AbortSignal} signal
 * @param {string} [chosen] The id of the user to begin with.
 */
function all(signal, chosen) {
  const list = grid(signal, {
    label: "Users",
    filters: [filterField("Email begins with", "email_prefix"), field("Id", input({ name: "id", value: chosen }), "")],
    async load({ id, ...request }, signal) {
      if (id) return { rows: await call("user/Read", { id }, signal).then(({ account }) => [account], noneIfMissing) };
      const { users: rows, cursor } = await call("user/List", request, signal);
      return { rows, cursor };
    },
    columns: [
      ["Email", (row) => (row.email ? cell(row.email) : badge("Guest"))],
      ["State", state],
      ["Username", (row) => cell(row.username || undefined)],
      ["Id", (row) => cell(row.id)],
      ["Signed up", (row) => new Date(Number(row.created) * 1000).toLocaleDateString(undefined, { dateStyle: "medium" })],
    ],
    key: nameOf,
    actions: (row) => [
      ["Edit", () => edit(row, list.refresh)],
      [row.suspended ? "Resume" : "Suspend", () => suspend(row, list.refresh)],
      ["Delete", () => remove(row, list.refresh)],
    ],
    none: "Nobody has signed up yet. Add a user with “New user”, or call `user.SignUp` from your page.",
  });
  return [
    heading("Users", LEAD, button("New user", () => create(list.refresh), "primary")),
    tabs("All users", PARTS),
    h("div.card", list),
  ];
}

/** @param {Row} user */
const nameOf = ({ id, email }) => email || `the guest ${id}`;

/** @param {Row} error */
function noneIfMissing(error) {
  if (error.body?.reason !== "not_found") throw error;
  return [];
}

/** @param {Row} user */
function state(user) {
  if (user.suspended) return badge("Suspended", "warn");
  return user.verified ? badge("Verified", "good") : badge("Not verified");
}

/** @param {() => void} changed */
function create(changed) {
  const content = [
    field("Email", input({ name: "email", required: true })),
    field("Username", input({ name: "username", required: true })),
    field("Password", input({ name: "password", type: "password", autocomplete: "new-password", required: true })),
  ];
  ask("New user", "Create", content, (values) => call("user/Create", values).then(changed));
}

/**
 * @param {Row} user
 * @param {() => void} changed
 */
function edit(user, changed) {
  const content = [
    h("p.muted", "Id ", h("code", user.id)),
    field("Email", input({ name: "email", value: user.email, required: Boolean(user.email) }), "A new address starts unverified."),
    field("Username", input({ name: "username", value: user.username })),
    jsonField("Profile", "profile", user.profile, PROFILE_HELP),
  ];
  ask(`Edit ${nameOf(user)}`, "Save", content, async (values) => {
    const typed = { ...values, profile: parseObject("The profile", values.profile) };
    const changes = Object.entries(typed).filter(([name, value]) => !isSame(value, user[name]));
    if (changes.length === 0) return;
    const { account: now } = await call("user/Read", { id: user.id });
    for (const [name, value] of changes) {
      // `user.Update` takes an empty value to mean that the field stays as it is.
      if (Object.keys(value).length === 0) throw new Error(`The ${name} cannot be emptied.`);
      if (isSame(now[name], user[name])) continue;
      changed();
      throw new Error(`The ${name} has changed since it was shown, so nothing was saved. Cancel to see it as it is now.`);
    }
    await call("user/Update", { id: user.id, ...Object.fromEntries(changes) }).then(changed);
  });
}

/**
 * @param {Row} user
 * @param {() => void} changed
 */
function suspend({ id, email, suspended }, changed) {
  const action = suspended ? "Resume" : "Suspend";
  const effect = suspended ? "The user can sign in again." : "The user's sessions end, and they cannot sign in.";
  ask(`${action} ${nameOf({ id, email })}?`, action, h("p", effect), () => call("user/Suspend", { user_id: id, lift: suspended }).then(changed));
}

/**
 * @param {Row} user
 * @param {() => void} changed
 */
function remove({ id, email }, changed) {
  askToDelete(nameOf({ id, email }), "The user and their sessions are deleted. Their records and files stay.", () =>
    call("user/Delete", { id }).then(changed));
}
