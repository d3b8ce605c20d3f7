// What `commons-client/tanstack` does in each situation. Every case gets a database with the item `1`, and Ann's device.
/* global client, store, items, notes */

const assert = require("node:assert/strict");
const { sent, shown } = require("./device.js");

const set = (tab, values, id = "1") => tab.evaluate(([id, values]) => items.update(id, (item) => void Object.assign(item, values)).isPersisted.promise.then(() => {}), [id, values]);
const insert = (tab, row) => tab.evaluate((row) => items.insert(row).isPersisted.promise.then(() => {}), row);
const remove = (tab, id) => tab.evaluate((id) => items.delete(id).isPersisted.promise.then(() => {}), id);
const shows = (tab, id, values) => tab.waitForFunction(([id, values]) => (values ? Object.entries(values).every(([name, value]) => items.get(id)?.[name] === value) : !items.has(id)), [id, values]);
const refusals = (tab) => tab.evaluate(() => store.refused.map(({ write, error, current }) => [error.reason, write.op, write.record.a, current?.a]));
const attach = (tab, name, bytes) => tab.evaluate(([name, bytes]) => {
  const file = store.attach(new File(["x".repeat(bytes)], name));
  return items.update("1", (item) => void (item.files = [...(item.files ?? []), file])).isPersisted.promise.then(() => {});
}, [name, bytes]);

/** Lets the next write reach the node, and then cuts the connection before its reply. */
function loseNextReply(proxy, path = /\/db\/(Create|Update|Delete)$/) {
  return new Promise((resolve) => {
    proxy.dropsReply = ({ method, url }) => {
      if (!["POST", "PUT"].includes(method) || !path.test(url)) return false;
      proxy.dropsReply = () => false;
      proxy.cut();
      resolve();
      return true;
    };
  });
}

exports.editsSurviveAReloadAndMergeWithThoseOfOtherFieldsAfterDays = async ({ ann: { tab, proxy, load, open, passTwoDays }, db, stored }) => {
  const other = await open();
  proxy.cut();
  await set(tab, { a: "first" });
  await insert(tab, { id: "2", a: "new" });
  await insert(tab, { id: "3", a: "brief" });
  await shows(other, "3", { _unsent: true });
  await set(other, { a: "second" });
  await set(other, { a: "newer" }, "2");
  await remove(other, "3");
  await load(tab);
  await Promise.all([shows(tab, "1", { a: "second", _unsent: true }), shows(tab, "2", { a: "newer" }), shows(tab, "3", null)]);
  assert.equal(await tab.evaluate(() => store.pending), 6);

  await db("Update", { id: "1", record: { b: "Bob's" } });
  await passTwoDays();
  proxy.mend();
  await Promise.all([sent(tab), shows(other, "1", { a: "second", b: "Bob's", _unsent: false })]);
  assert.deepEqual([await stored(), await refusals(tab)], [[{ id: "1", a: "second", b: "Bob's" }, { id: "2", a: "newer" }], []]);
};

exports.aConflictOrRefusalIsKeptWithBothVersionsUntilThePageDecides = async ({ ann: { tab, proxy, load }, db, stored }) => {
  await db("Create", { record: { id: "2", a: "old" } });
  await shows(tab, "2", { a: "old" });
  proxy.cut();
  await set(tab, { a: "mine" });
  await remove(tab, "2");
  await insert(tab, { id: "3", a: "invalid", b: "x".repeat(21) });
  for (const id of ["1", "2"]) await db("Update", { id, record: { a: "theirs" } });
  proxy.mend();
  await sent(tab);
  await load(tab);
  await tab.waitForFunction(() => store.refused.length === 3);
  assert.deepEqual(await refusals(tab), [["conflict", "update", "mine", "theirs"], ["conflict", "delete", "old", "theirs"], ["invalid_record", "create", "invalid", undefined]]);
  await Promise.all([shows(tab, "1", { a: "theirs" }), shows(tab, "2", { a: "theirs" }), shows(tab, "3", null)]);

  // A retry replaces only the version that the user has been shown.
  await db("Update", { id: "1", record: { a: "later" } });
  await tab.evaluate(() => Promise.all(store.refused.map((refusal, at) => (at < 2 ? refusal.retry() : refusal.discard()))));
  await sent(tab);
  assert.deepEqual(await refusals(tab), [["conflict", "update", "mine", "later"]]);
  await tab.evaluate(() => store.refused[0].retry());
  await sent(tab);
  assert.deepEqual([await stored(), await refusals(tab)], [[{ id: "1", a: "mine", b: "old" }], []]);
};

exports.aWriteWhoseReplyWasLostIsNeverAppliedAgain = async ({ ann: { tab, proxy, load, passTwoDays }, db, stored }) => {
  const revert = () => db("Update", { id: "1", record: { a: "old" } });
  for (const [edit, meanwhile, isLate, reasons] of [
    [() => set(tab, { a: "mine" }), revert, false, []],
    [() => set(tab, { a: "mine" }), revert, true, ["unknown_outcome"]],
    [() => insert(tab, { id: "2", a: "mine" }), () => db("Delete", { id: "2" }), true, ["unknown_outcome"]],
    [() => set(tab, { b: "mine" }), () => {}, true, []],
  ]) {
    await Promise.all([loseNextReply(proxy), edit()]);
    await meanwhile();
    if (isLate) await passTwoDays();
    await load(tab);
    await tab.waitForFunction(() => store.pending === 1);
    proxy.mend();
    await Promise.all([sent(tab), shows(tab, "1", { a: "old" })]);
    assert.deepEqual((await refusals(tab)).map(([reason]) => reason), reasons);
    await tab.evaluate(() => store.refused[0]?.discard());
  }
  assert.deepEqual(await stored(), [{ id: "1", a: "old", b: "mine" }]);
};

exports.filesWaitOnTheDeviceAndJoinThoseOfAnother = async ({ ann: { tab, proxy, load }, db, stored }) => {
  proxy.cut();
  await attach(tab, "large.txt", 700_000);
  await attach(tab, "removed.txt", 10);
  await tab.evaluate(() => items.update("1", (item) => void item.files.pop()).isPersisted.promise.then(() => {}));
  await load(tab);
  await tab.waitForFunction(() => store.blob(items.get("1")?.files?.[0] ?? {})?.size === 700_000);
  const { file } = await db("StoreFile", { field: "files", name: "theirs.txt", content: btoa("theirs") });
  await db("Update", { id: "1", add: { files: [file] } });

  const broken = loseNextReply(proxy, /record-uploads/);
  proxy.mend();
  await broken;
  await load(tab);
  await tab.waitForFunction(() => store.pending === 3);
  proxy.mend();
  await sent(tab);
  const [{ files }] = await stored();
  assert.deepEqual([files.map(({ name, size }) => [name, size]), await refusals(tab)], [[["theirs.txt", 6], ["large.txt", 700_000]], []]);
  await tab.waitForFunction((ids) => String(items.get("1").files.map(({ id }) => id)) === ids, String(files.map(({ id }) => id)));
};

exports.nothingOfOneUserReachesTheNext = async ({ ann: { tab, proxy, load, signIn }, stored }) => {
  const note = (id) => tab.evaluate((id) => notes.insert({ id }).isPersisted.promise.then(() => {}), id);
  const onDevice = () => tab.evaluate(async () => {
    const result = (request) => new Promise((resolve) => (request.onsuccess = () => resolve(request.result)));
    const database = await result(indexedDB.open("commons.offline"));
    return Promise.all(["rows", "writes"].map((name) => result(database.transaction(name).objectStore(name).count())));
  });
  await note("sent");
  await sent(tab);
  proxy.cut();
  await note("unsent");
  assert.equal(await tab.evaluate(() => store.signOut().catch(({ reason }) => reason)), "unsent_edits");

  // The session ends without the store, as it does when it expires.
  assert.deepEqual(await tab.evaluate(() => (client.auth.signOut().catch(() => {}), [notes.size, items.size, store.pending])), [0, 0, 0]);
  assert.deepEqual(await onDevice(), [0, 1]);
  proxy.mend();
  await signIn("bob");
  await note("bob's");
  await sent(tab);
  await load(tab);
  await tab.waitForFunction(() => notes.size > 0);
  assert.deepEqual([(await shown(tab)).notes.map(({ id }) => id), (await stored("notes")).length], [["bob's"], 2]);

  await signIn("ann");
  await tab.waitForFunction(() => notes.get("unsent")?.owner === "ann" && notes.size === 2);
  proxy.cut();
  await note("discarded");
  await tab.evaluate(() => store.signOut({ discard: true }));
  assert.deepEqual(await onDevice(), [0, 0]);
};

exports.aNewRecordLeavesACollectionThatItDoesNotMatch = async ({ ann: { tab }, database }) => {
  await tab.evaluate(async (table) => {
    globalThis.matching = store.collection({ table, query: "a == $a", params: { a: "old" } });
    await globalThis.matching.preload();
    await globalThis.matching.insert({ id: "2", a: "other" }).isPersisted.promise;
  }, `${database}/items`);
  await shows(tab, "2", { a: "other" });
  await tab.waitForFunction(() => String([...globalThis.matching.keys()]) === "1");
};

exports.rowsLeaveTheDeviceWhenTheirRuleNoLongerAdmitsTheUser = async ({ ann: { tab, proxy, load }, setSchema, database }) => {
  await setSchema(database, { rules: { read: "a == $user" } });
  await shows(tab, "1", null);
  proxy.cut();
  await load(tab);
  await tab.evaluate(() => items.preload());
  assert.deepEqual((await shown(tab)).items, []);
};

exports.aWriteIsSentWithTheReleaseOfThePageThatMadeIt = async ({ ann: { tab, proxy, load } }) => {
  await load(tab, "shop/1");
  await shows(tab, "1", { a: "old" });
  proxy.cut();
  await set(tab, { a: "mine" });
  await load(tab, "shop/2");
  await tab.waitForFunction(() => store.pending === 1);
  // A conversion may have changed the stored rows.
  assert.equal(await tab.evaluate(() => items.size), 0);
  const releases = [];
  proxy.dropsReply = ({ url, headers }) => void (url.endsWith("/Update") && releases.push(headers["commons-release"]));
  proxy.mend();
  await sent(tab);
  assert.deepEqual(releases, ["shop%2F1"]);
};

exports.anEditThatCannotBeQueuedIsReportedAndTakenBack = async ({ ann: { tab } }) => {
  const [errors, row] = await tab.evaluate(async () => {
    await items.update("1", (item) => void (item.a = NaN)).isPersisted.promise.catch(() => {});
    await items.insert({ id: "2", files: [new File(["x"], "x.txt")] }).isPersisted.promise.catch(() => {});
    return [globalThis.errors.splice(0), [items.get("1").a, items.size, store.pending]];
  });
  assert.match(errors.join("\n"), /NaN.*\n.*store\.attach/);
  assert.deepEqual(row, ["old", 1, 0]);
};

exports.anEqualValueOfSomebodyElseIsNotTakenForAnEarlierEdit = async ({ ann: { tab, proxy }, db, stored }) => {
  proxy.cut();
  await tab.evaluate(() => Promise.all(["both", "old"].map((a) => items.update("1", (item) => void (item.a = a)).isPersisted.promise)).then(() => {}));
  await db("Update", { id: "1", record: { a: "both" } });
  proxy.mend();
  await sent(tab);
  assert.deepEqual([await stored(), await refusals(tab)], [[{ id: "1", a: "both", b: "old" }], [["conflict", "update", "old", "both"]]]);
};

exports.laterEditsJoinARefusedCreation = async ({ ann: { tab, proxy }, db, stored }) => {
  proxy.cut();
  for (const id of ["corrected", "deleted"]) await insert(tab, { id, b: "x".repeat(21) });
  await insert(tab, { id: "taken", a: "mine" });
  await set(tab, { b: "short" }, "corrected");
  await remove(tab, "deleted");
  await set(tab, { b: "mine" }, "taken");
  await db("Create", { record: { id: "taken", a: "theirs" } });
  proxy.mend();
  await sent(tab);
  assert.deepEqual((await stored()).slice(1), [{ id: "corrected", b: "short" }, { id: "taken", a: "theirs" }]);
  assert.deepEqual(await refusals(tab), [["conflict", "create", "mine", "theirs"]]);
};

exports.aRetryReplacesNoLaterEditAndTakesCorrections = async ({ ann: { tab, proxy }, db, stored }) => {
  proxy.cut();
  await set(tab, { a: "draft" });
  await db("Update", { id: "1", record: { a: "theirs" } });
  proxy.mend();
  await Promise.all([sent(tab), shows(tab, "1", { a: "theirs" })]);
  await set(tab, { a: "final" });
  await sent(tab);
  await tab.evaluate(() => store.refused[0].retry());
  await sent(tab);
  assert.deepEqual(await refusals(tab), [["conflict", "update", "draft", "final"]]);
  await tab.evaluate(() => store.refused[0].retry({ a: "merged" }));
  await sent(tab);
  assert.deepEqual([await stored(), await refusals(tab)], [[{ id: "1", a: "merged", b: "old" }], []]);
};

exports.aHiddenRecordOrALongRateLimitIsReportedAndHoldsUpNothing = async ({ ann: { tab, proxy }, setSchema, database, stored }) => {
  proxy.cut();
  await remove(tab, "1");
  for (const id of ["2", "3"]) await insert(tab, { id, a: "ann" });
  await set(tab, { b: "later" }, "2");
  await setSchema(database, { limits: { create: "1/h per user" }, rules: { read: "a == $user", create: "true", update: "true", delete: "true" } });
  proxy.mend();
  await sent(tab);
  assert.deepEqual((await refusals(tab)).map(([reason, op]) => `${reason} ${op}`), ["conflict delete", "limit_reached create"]);
  assert.deepEqual((await stored()).map(({ id, b }) => `${id} ${b}`), ["1 old", "2 later"]);
};
