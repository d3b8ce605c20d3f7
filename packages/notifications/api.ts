// The endpoints. A notification and its mail are stored in one transaction, and `deliver.ts` sends the mail.

import type { Row, ServerError } from "commons-client";
import type { Handlers, PreferencesResponse } from "./commons.js";

const MODES = ["immediate", "digest", "off"] as const;
const QUARTER_HOUR_MS = 900_000;
const WEEK_MS = 7 * 86_400_000;
const WRITES_MAX = 100;

export const Notify: Handlers["Notify"] = async ({ user, title, body = "", url = "", category = "general", key, essential }) => {
  await checkExists(user);
  const id = key ? await digest([user, category, key]) : crypto.randomUUID();
  await commons.transaction("main", async (tx) => {
    if (key && (await tx.get("notifications", id))) return;
    const record = await tx.get("users", user);
    if (!record) tx.create("users", { id: user, token: crypto.randomUUID() });

    const preferences = preferencesOf(record);
    const kind = essential ? "essential" : modeFor(preferences, category);
    const created = new Date().toISOString();
    // A digest that is past its time takes no more, because a restore can bring back one whose delivery has ended.
    const open = kind === "digest" && record?.digest ? await tx.get("mails", record.digest) : null;
    let mail = open && open.due > created ? open.id : undefined;
    if (kind !== "off" && !mail) {
      mail = crypto.randomUUID();
      tx.create("mails", { id: mail, user, kind, due: kind === "digest" ? nextDigest(preferences) : created, status: "waiting" });
      if (kind === "digest") tx.update("users", user, { digest: mail });
    }
    tx.create("notifications", { id, user, title, body, url, category, created, read: false, mail });
  });
  return { id };
};

export const Inbox: Handlers["Inbox"] = async ({ unread, limit, cursor, ...request }, { user }) => {
  const all = { table: "main/notifications", query: "user == $id", params: { id: userId(request, user) } } as const;
  const unreadOnes = { ...all, query: "user == $id and read == false" };
  const page = await commons.db
    .read({ ...(unread ? unreadOnes : all), fields: ["title", "body", "url", "category", "created", "read"], orderBy: "created desc", limit, cursor })
    .catch(refuseBadCursor);
  return { notifications: page.records, cursor: page.cursor, unread: (await commons.db.count(unreadOnes)).count };
};

export const MarkRead: Handlers["MarkRead"] = async ({ ids, ...request }, { user }) => {
  const query = `user == $id and read == false and ${ids ? "id in $ids" : "created <= $now"}`;
  const params = { id: userId(request, user), ...(ids ? { ids } : { now: new Date().toISOString() }) };
  for (let hasMore = true; hasMore; ) {
    hasMore = await commons.transaction("main", async (tx) => {
      const { records, cursor } = await tx.read("notifications", { query, params, orderBy: "created", fields: ["id"], limit: WRITES_MAX });
      for (const { id } of records) tx.update("notifications", id, { read: true });
      return cursor !== "";
    });
  }
  return {};
};

export const Preferences: Handlers["Preferences"] = async (request, { user }) =>
  preferencesOf((await commons.db.get({ table: "main/users", id: userId(request, user) }).catch(allowMissing))?.record);

export const SetPreferences: Handlers["SetPreferences"] = async ({ user, ...changes }, context) => {
  const id = userId({ user }, context.user);
  if (changes.time_zone) hourFormat(changes.time_zone);
  await checkExists(id);
  await commons.transaction("main", async (tx) => {
    const token = (await tx.get("users", id))?.token ?? crypto.randomUUID();
    tx.upsert("users", id, { ...changes, token });
  });
  return {};
};

export const Undelivered: Handlers["Undelivered"] = async ({ cursor }) => {
  const page = await commons.db.read({ table: "main/mails", ...undelivered(), limit: 100, cursor }).catch(refuseBadCursor);
  return {
    mails: page.records.map(({ id, user, due, status, detail = "The delivery did not finish." }) => {
      return { id, user, due, status: status === "waiting" ? "unknown" : status, detail };
    }),
    cursor: page.cursor,
  };
};

export const Resend: Handlers["Resend"] = ({ id }) =>
  commons.transaction("main", async (tx) => {
    const { query, params } = undelivered();
    const count = await tx.count("mails", { query: `id == $id and (${query})`, params: { ...params, id } });
    if (count === 0) throw new Refusal("not_found", "No undelivered mail has this id.");
    tx.update("mails", id, { status: "waiting", due: new Date().toISOString() }, { unset: ["detail"] });
    return {};
  });

export const ForgetUser: Handlers["ForgetUser"] = async ({ user }) => {
  await commons.db.delete({ table: "main/users", id: user });
  return {};
};

function userId(request: { user?: string }, caller: { id: string } | null): string {
  const id = request.user ?? caller?.id;
  if (!id) throw new Refusal("missing_user", "Name the user in `user`.");
  if (caller && id !== caller.id) throw new Refusal("not_allowed", "You cannot act for another user.");
  return id;
}

/** This check keeps a late call from storing data about a user who has been deleted. */
async function checkExists(id: string) {
  await commons.service("host.user").read({ id }).catch((error: ServerError) => {
    throw error.reason === "not_found" ? new Refusal("unknown_user", "No user has this id.") : error;
  });
}

async function digest(value: unknown) {
  const bytes = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(JSON.stringify(value)));
  return Array.from(new Uint8Array(bytes), (byte) => byte.toString(16).padStart(2, "0")).join("");
}

function refuseBadCursor(error: ServerError): never {
  throw error.reason === "bad_cursor" ? new Refusal("bad_cursor", error.detail) : error;
}

/** A delivery ends within four days, so a mail that has waited for a week has lost its run, as in a long suspension. */
const undelivered = () => ({
  query: "status in ['failed', 'unknown'] or (status == 'waiting' and due < $overdue)",
  params: { overdue: new Date(Date.now() - WEEK_MS).toISOString() },
});

function preferencesOf(record?: Row<"main/users"> | null): PreferencesResponse {
  const usual = MODES.find((mode) => mode === process.env.DEFAULT_MAIL);
  if (!usual) throw new Error(`DEFAULT_MAIL must be one of: ${MODES.join(", ")}.`);
  const { mail = usual, categories = {}, digest_hour = 8, time_zone = "UTC", unsubscribed = false } = record ?? {};
  return { mail, categories, digest_hour, time_zone, unsubscribed };
}

function modeFor({ mail, categories, unsubscribed }: PreferencesResponse, category: string) {
  if (unsubscribed) return "off";
  return Object.hasOwn(categories, category) ? categories[category] : mail;
}

function hourFormat(timeZone: string) {
  try {
    return new Intl.DateTimeFormat("en", { timeZone, hour: "numeric", hourCycle: "h23" });
  } catch {
    throw new Refusal("bad_time_zone", "time_zone must be an IANA name, such as Europe/Paris.");
  }
}

/** Returns the next time at which the user's clock reaches the digest's hour, or jumps over it. */
function nextDigest({ digest_hour, time_zone }: PreferencesResponse) {
  const format = hourFormat(time_zone);
  const hoursSinceDigest = (time: number) => (Number(format.format(time)) - digest_hour + 24) % 24;
  let time = Math.floor(Date.now() / QUARTER_HOUR_MS) * QUARTER_HOUR_MS;
  for (let before = hoursSinceDigest(time); ; ) {
    time += QUARTER_HOUR_MS;
    const hours = hoursSinceDigest(time);
    if (before - hours > 12) return new Date(time).toISOString();
    before = hours;
  }
}

/** Lets `db.get` give `undefined` for a record that does not exist. */
function allowMissing(error: ServerError) {
  if (error.reason !== "not_found") throw error;
  return undefined;
}
