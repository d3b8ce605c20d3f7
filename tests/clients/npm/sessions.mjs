// node --expose-gc sessions.mjs URL TOKEN: users stay signed in when the page's token changes and when a server makes a client
// for each request, and a stream obeys its signal.

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";

const [url, token] = process.argv.slice(2);
const source = await (await fetch(`${url}/client.js`)).text();
const { Commons } = await import(`data:text/javascript,${encodeURIComponent(`${source}\n//# sourceURL=client.js`)}`);
const owner = new Commons({ url, token });
await owner.db.setSchema({ database: "open", tables: { notes: { rules: { read: "true" } } } });
const table = "open/notes";
const newToken = (...scopes) => owner.account.createPublishableToken({ scopes });
const [{ secret: before, token: old }, { secret: after }] = [await newToken("user"), await newToken("user", "db")];
const ann = { email: "ann@example.com", password: "correct horse battery" };
const signedUp = await new Commons({ url, token: before }).user.signUp(ann);

/** Works like `localStorage`. */
class Storage extends Map {
  getItem = (key) => this.get(key) ?? null;
  setItem = (key, text) => this.set(key, text);
  removeItem = (key) => this.delete(key);
  key = (at) => [...this.keys()][at];
  get length() {
    return this.size;
  }
}

let renewals = 0;
const counting = (address, init) => ((renewals += address.endsWith("/Refresh")), fetch(address, init));
const open = (token, storage) => new Commons({ url, token, storage, fetch: counting });
/** Returns the entry that release 0.1.4 stores for a session. */
const released = (token, session) => [`commons.session.${token.slice(-8)}`, JSON.stringify({ ...session, renewAt: Date.now() + 600_000 })];

const cases = {
  async aNewTokenKeepsTheUserAndBringsItsScopes() {
    const storage = new Storage();
    await open(before, storage).auth.signIn(ann);
    const page = open(after, storage);
    assert.equal(page.auth.user?.email, ann.email);
    await page.db.read({ table });
    assert.equal(open(after.replace(/^cmn_[^_]+/, "cmn_other"), storage).auth.user, null);
  },

  async aSessionOfTheLastReleaseIsFoundUntilItsUserSignsOut() {
    const foreign = released("0123abcd", { ...signedUp, access_token: "cmn_other_user_a", expires: "9999999999", user: { id: "other" } });
    const session = await new Commons({ url, token: before }).user.signIn(ann);
    const stale = released("ffffffff", { ...session, session_id: "ended", expires: "1" });
    const [key, entry] = released(before, session);
    const storage = new Storage([foreign, stale, [key, entry]]);
    const { getItem, setItem, removeItem } = storage;
    assert.equal(open(before, { getItem, setItem, removeItem }).auth.user?.email, ann.email);
    const page = open(after, storage);
    await page.db.read({ table });
    assert.equal(page.auth.user?.email, ann.email);
    // A page of that release that is still open follows the renewal.
    assert.equal(JSON.parse(storage.get(key)).access_token, await page.auth.accessToken());
    await page.auth.signOut();
    assert.deepEqual([...storage], [foreign]);
  },

  async tabsWithDifferentTokensKeepTheirOwnAccessTokens() {
    const [storage, listeners] = [new Storage(), []];
    Object.assign(globalThis, { document: {}, addEventListener: (_, listener) => listeners.push(listener) });
    storage.setItem = (key, text) => (storage.set(key, text), listeners.forEach((listener) => setTimeout(listener, 0, { key })));
    const [oldTab, newTab] = [open(before, storage), open(after, storage)];
    await oldTab.auth.signIn(ann);
    await sleep(300);
    await oldTab.auth.session.renew();
    await sleep(50);
    await newTab.db.read({ table });
    assert.equal(renewals, 2);
    await newTab.auth.signOut();
    delete globalThis.document;
  },

  async aServerRenewsOnlyForACallOrAnOpenStream() {
    const storage = new Storage();
    await open(after, storage).auth.signIn(ann);
    const makeDue = (ms) => storage.forEach((text, key) => storage.set(key, JSON.stringify({ ...JSON.parse(text), renewAt: Date.now() + ms })));
    makeDue(0);
    const idle = open(after, storage);
    await sleep(100);
    assert.equal(renewals, 0);
    await idle.db.read({ table });
    assert.equal(renewals, 1);

    makeDue(1000);
    const stop = new AbortController();
    const [watching, closed, aborted] = [1, 2, 3].map(() => open(after, new Storage(storage)));
    const changes = await watching.db.watch({ table });
    await (await closed.db.watch({ table })).return();
    await aborted.db.watch({ table }, { signal: stop.signal });
    stop.abort();
    await sleep(1200);
    assert.equal(renewals, 2);
    await changes.return();
  },

  async aStreamObeysATimeLimitThatNobodyElseHolds() {
    const collecting = setInterval(globalThis.gc, 50);
    for (const client of [open(after, null), new Commons({ url, token: after })]) {
      await client.auth.signIn(ann);
      const follow = async () => {
        for await (const change of await client.db.watch({ table }, { signal: AbortSignal.timeout(500) })) void change;
      };
      await assert.rejects(Promise.race([follow(), sleep(10_000, null, { ref: false })]), { name: "TimeoutError" });
    }
    clearInterval(collecting);
  },

  async aPageWhoseTokenIsRevokedLeavesTheSessionToTheNextPage() {
    const storage = new Storage();
    const page = open(before, storage);
    await page.auth.signIn(ann);
    await owner.account.revokeToken({ id: old.id });
    while (page.auth.user) await page.auth.session.renew().then(() => sleep(50));
    const reloaded = open(after, storage);
    await reloaded.db.read({ table });
    assert.equal(reloaded.auth.user?.email, ann.email);
    await owner.user.logoutAll({ user_id: reloaded.auth.user.id });
    await reloaded.auth.session.renew();
    assert.equal(storage.size, 0);
  },
};

const failures = [];
for (const [name, run] of Object.entries(cases)) {
  renewals = 0;
  await run().catch((error) => failures.push(`${name}: ${error.stack}`));
}
console.log(failures.join("\n"));
process.exit(failures.length);
