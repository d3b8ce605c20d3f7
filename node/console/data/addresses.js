// Finds the email addresses that the console shows in place of users' ids.

import { call } from "../lib/api.js";
import { h, href } from "../lib/dom.js";
import { own } from "./exact.js";
import { cell, UUID } from "./grid.js";

/** @import { Field } from "./definition.js" */
/** @import { Row } from "./grid.js" */

const LISTED_MAX = 200;
const USER_FIELD = /^(user|owner|author|creator|assignee|member|sender|recipient|(created|updated)_?by)(_?id)?$/i;

/**
 * Returns a cache of addresses for one page. Where a lookup fails, the id is shown.
 * @param {{ signal: AbortSignal, isOffered: (page: string) => boolean }} context
 */
export function addressBook({ signal, isOffered }) {
  /** @type {Map<unknown, string | undefined>} */
  const addresses = new Map();
  const mayRead = isOffered("users");
  /** @type {Promise<boolean> | undefined} Whether there are more users than were listed. */
  let hasMore;

  /** @param {Row} request */
  async function list(request) {
    const { users = [], cursor } = await call("user/List", { limit: LISTED_MAX, ...request }, signal).catch(() => ({}));
    for (const { id, email } of users) addresses.set(id, email);
    return Boolean(cursor);
  }

  /** @param {string[]} ids Those of users. */
  async function load(ids) {
    await Promise.all([...new Set(ids)].filter((id) => mayRead && id && !addresses.has(id)).map(async (id) => {
      addresses.set(id, await call("user/Read", { id }, signal).then(({ account }) => account.email, () => undefined));
    }));
  }

  /**
   * Returns the fields that hold users' ids. Each lookup of another id would be a failed request in the account's
   * list, so the first users are listed, and only the likely fields are looked up beyond them.
   * @param {Row[]} records
   * @param {Field[]} fields
   */
  async function loadFields(records, fields) {
    const idsIn = (/** @type {string} */ name) => records.map((record) => own(record, name)).filter((id) => typeof id === "string");
    const isNamed = (/** @type {string} */ name) => USER_FIELD.test(name) || fields.some((one) => one.name === name && one.setter === "creator");
    const names = [...new Set(records.flatMap(Object.keys))]
      .filter((name) => name !== "id" && (isNamed(name) || idsIn(name).some((id) => UUID.test(id))));
    const holdsUsers = (/** @type {string} */ name) => idsIn(name).some((id) => addresses.get(id));
    if (mayRead && names.length > 0 && await (hasMore ??= list({}))) {
      await load(names.filter(isNamed).flatMap((name) => idsIn(name).slice(0, 2)));
      await load(names.filter(holdsUsers).flatMap(idsIn));
    }
    return names.filter(holdsUsers);
  }

  /**
   * Returns the id of the user who has this address, if there is one.
   * @param {string} text
   */
  async function idsOf(text) {
    if (mayRead && text.includes("@")) await list({ email_prefix: text });
    return [...addresses].filter(([, email]) => email === text.toLowerCase()).map(([id]) => String(id));
  }

  /** @param {any} id */
  const show = (id) => (addresses.get(id) ? h("a.cell", { href: href("users", "id", id), title: id }, addresses.get(id)) : cell(id));
  return { load, loadFields, idsOf, show };
}
