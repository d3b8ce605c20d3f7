import type { Test } from "commons-client";
import type { NotifyRequest } from "../commons.js";

export const env = { SENDER: "Tea <&> Co", KEEP_DAYS: "7" };
export const services = { "my-orders": "tests/orders" };

async function open(t: Test) {
  const owner = t.owner.service("under-test");
  const ann = t.as(await t.createUser("ann")).service("under-test");

  /** Repeats a call that has failed because of an outage, as a person would. */
  async function persist<T>(call: () => Promise<T>): Promise<T> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await call();
      } catch (error) {
        if (attempt === 5 || !((error as { code: number }).code >= 500)) throw error;
        await t.sleep("10s");
      }
    }
  }
  const notify = (title: string, more: Partial<NotifyRequest> = {}) => persist(() => owner.notify({ user: "ann", title, key: title, ...more }));
  const outbox = async () => (await t.owner.email.outbox()).mails.reverse();

  /** Requires each title to be in exactly one mail, unless its mail is reported as unknown because a node died during the handover. */
  async function checkMailed(titles: string[]) {
    await t.advance("10m");
    const lines = (await outbox()).flatMap(({ text_body }) => text_body.split("\n"));
    const { mails } = await persist(() => owner.undelivered());
    const { messages } = await t.owner.email.messages();
    t.equal(mails.map(({ status }) => status), messages.map(({ status }) => status).filter((status) => status === "unknown"));
    const { records } = await t.owner.service("under-test.db").read({ table: "main/notifications", limit: 100 });
    t.equal(titles.filter((title) => records.filter((one) => one.title === title).length !== 1), [], "not once in the inbox");
    for (const { title, mail } of records) {
      const times = lines.filter((line) => line === title).length;
      if (times > 0 || !mails.some(({ id }) => id === mail)) t.equal(times, titles.includes(String(title)) ? 1 : 0, `mails with ${title}`);
    }
  }
  return { owner, ann, persist, notify, outbox, checkMailed };
}

const sleepUntil = (t: Test, time: number) => t.sleep(`${time - Date.now()}ms`);

export async function eachNotificationIsStoredAndMailedOnce(t: Test) {
  const { ann, persist, notify, checkMailed } = await open(t);
  const ship = () => persist(() => t.owner.service("my-orders" as string).ship());
  const [first, second] = await Promise.all([notify("Paid"), notify("Paid"), ship(), ship()]);
  t.equal(first, second);
  await checkMailed(["Paid", "Shipped"]);
  t.equal((await persist(() => ann.inbox())).unread, 2);
}

export async function aDigestHasWhatIsUnreadAndLosesNothingThatRacesWithIt(t: Test) {
  const { ann, persist, notify, outbox, checkMailed } = await open(t);
  await sleepUntil(t, new Date().setUTCHours(24, 0, 0, 0));
  await t.withoutFaults(async () => {
    await ann.setPreferences({ mail: "digest", digest_hour: 7, time_zone: "Asia/Kolkata" });
    const [seen] = await Promise.all([notify("Seen"), notify("One"), notify("Two"), notify("Offer", { category: "offers" })]);
    await ann.markRead({ ids: [seen.id] });
    await ann.setPreferences({ categories: { offers: "off" } });
  });
  const due = new Date().setUTCHours(1, 30, 0, 0);
  await sleepUntil(t, due - 60_000);
  t.equal(await outbox(), []);

  // The next digest follows within the day for which the outbox keeps its mails.
  await t.withoutFaults(() => persist(() => ann.setPreferences({ digest_hour: 9 })));
  await sleepUntil(t, due - 300);
  await Promise.all(["Three", "Four", "Five"].map((title, index) => t.sleep(`${1 + index * 300}ms`).then(() => notify(title))));
  await t.advance("10m");
  t.equal((await t.owner.email.messages()).messages.length, 1);
  await t.advance("2h");
  await checkMailed(["One", "Two", "Three", "Four", "Five"]);
}

export const digestsGoOnAfterARestoreOfTheDatabase = (t: Test) =>
  t.withoutFaults(async () => {
    const { ann, notify, outbox } = await open(t);
    const db = t.owner.service("under-test.db");
    await ann.setPreferences({ mail: "digest", digest_hour: (new Date().getUTCHours() + 2) % 24 });
    // A restored digest is overdue and has no run. This one has a status that starts none.
    await db.create({ table: "main/mails", record: { id: "old", user: "ann", kind: "digest", due: "2020-01-01T08:00:00.000Z", status: "unknown" } });
    await db.update({ table: "main/users", id: "ann", record: { digest: "old" } });
    await notify("Later");
    await t.advance("3h");
    t.equal((await outbox()).map(({ subject }) => subject), ["Later"]);
  });

export async function aMailWaitsForTheHourlyAllowanceOfItsClass(t: Test) {
  const { notify, outbox, checkMailed } = await open(t);
  await sleepUntil(t, new Date().setUTCMinutes(60));
  await t.withoutFaults(async () => {
    const cc = Array.from({ length: 24 }, (_, index) => `reader${index}@example.com`);
    for (let sent = 0; sent < 100; sent += 25) await t.owner.email.send({ from: "Shop", to: "bob@example.com", cc, subject: "News", text_body: "News" });
  });
  await Promise.all([notify("Paid", { essential: true }), notify("Offer")]);
  await t.advance("10m");
  t.equal((await t.owner.email.messages()).messages.length, 5);
  t.ok((await outbox()).every(({ subject }) => subject !== "Paid"));
  await t.advance("2h");
  await checkMailed(["Paid", "Offer"]);
}

export const aPersonCanUnsubscribeButAScannerCannot = (t: Test) =>
  t.withoutFaults(async () => {
    const { ann, notify, outbox, checkMailed } = await open(t);
    await ann.setPreferences({ categories: { news: "digest" }, digest_hour: (new Date().getUTCHours() + 3) % 24 });
    await Promise.all([notify("Welcome"), notify("News", { category: "news" })]);
    await t.advance("1m");
    const [{ text_body, unsubscribe_url }] = await outbox();
    t.equal(text_body.split("Unsubscribe: ")[1], unsubscribe_url);
    const { pathname, search } = new URL(unsubscribe_url);
    const visit = async (query: string, init?: RequestInit) => (await t.fetch(pathname + query, init)).text();
    const oneClick = { method: "POST", body: "List-Unsubscribe=One-Click" };

    const page = await visit(search);
    t.ok(page.includes("Tea &#60;&#38;&#62; Co") && page.includes('<form method="post">'), page);
    await visit(search, { method: "HEAD" });
    await visit(`${search}&List-Unsubscribe=One-Click&shown=${Date.now() - 5000}`, { headers: { "Sec-Fetch-Site": "cross-site" } });
    t.equal((await t.fetch(`${pathname}?token=ann`, oneClick)).status, 404);
    t.equal((await ann.preferences()).unsubscribed, false);

    t.ok((await visit(search, oneClick)).includes("You are unsubscribed"));
    await Promise.all([notify("Offer"), notify("Card declined", { essential: true })]);
    await t.advance("3h");
    await ann.setPreferences({ unsubscribed: false });
    await notify("Welcome back");
    await checkMailed(["Welcome", "Card declined", "Welcome back"]);
  });

export const anUndeliveredMailIsListedAndCanBeSentAgain = (t: Test) =>
  t.withoutFaults(async () => {
    const { owner, notify, outbox } = await open(t);
    await t.createUser("bob", { verified: false });
    await notify("Hello\r\nBob", { user: "bob" });
    await t.advance("1m");
    const [{ id, status, detail }] = (await owner.undelivered()).mails;
    t.equal([status, detail, await outbox()], ["failed", "The address is not verified.", []]);

    await t.owner.user.delete({ id: "bob" });
    await t.createUser("bob", { email: "robert@example.com" });
    await t.together([owner.resend({ id }), owner.resend({ id })]);
    await t.advance("1m");
    t.equal((await outbox()).map(({ to, subject }) => [to, subject]), [["robert@example.com", "Hello Bob"]]);
    await t.rejects(owner.resend({ id }), "not_found");
  });

export const anInboxIsPrivateAndExpires = (t: Test) =>
  t.withoutFaults(async () => {
    const { owner, ann, notify, outbox } = await open(t);
    const bob = t.as(await t.createUser("bob")).service("under-test");
    await ann.setPreferences({ mail: "off" });
    const [one, two] = [await notify("One"), await notify("Two"), await notify("Three", { category: "constructor" })];
    await Promise.all([bob.markRead({ ids: [one.id] }), ann.markRead({ ids: [two.id] }), ann.markRead({ ids: [] })]);
    const page = await ann.inbox({ limit: 2 });
    const pages = [page, await ann.inbox({ cursor: page.cursor }), await ann.inbox({ unread: true }), await bob.inbox()];
    t.equal(pages.map(({ notifications }) => notifications.map(({ title }) => title)), [["Three", "Two"], ["One"], ["Three", "One"], []]);
    await ann.markRead();
    t.equal([(await owner.inbox({ user: "ann" })).unread, await outbox()], [0, []]);

    await t.rejects(bob.inbox({ user: "ann" }), "not_allowed");
    await t.rejects(owner.inbox(), "missing_user");
    await t.rejects(ann.inbox({ cursor: "nonsense" }), "bad_cursor");
    await t.rejects(ann.setPreferences({ time_zone: "Mars/Olympus" }), "bad_time_zone");
    const closed = await t.together([bob.notify({ user: "ann", title: "Hi" }), bob.forgetUser({ user: "ann" }), bob.undelivered()]);
    t.equal(closed.map(({ error }) => error?.code), [403, 403, 403]);

    await t.advance("3d");
    await notify("Four");
    await t.advance("6d");
    t.equal((await ann.inbox()).notifications.map(({ title }) => title), ["Four"]);
  });

export async function aForgottenUserLeavesNothingAndGetsNoMail(t: Test) {
  const { owner, ann, persist, notify, outbox } = await open(t);
  await persist(() => ann.setPreferences({ mail: "digest", digest_hour: (new Date().getUTCHours() + 2) % 24 }));
  await notify("One");
  await persist(() => owner.forgetUser({ user: "ann" }));
  await t.advance("3h");
  t.equal(await outbox(), []);

  await t.owner.user.delete({ id: "ann" });
  await t.rejects(notify("Two"), "unknown_user");
  for (const table of ["main/users", "main/notifications", "main/mails"] as const) {
    t.equal((await t.owner.service("under-test.db").count({ table })).count, 0, table);
  }
}
