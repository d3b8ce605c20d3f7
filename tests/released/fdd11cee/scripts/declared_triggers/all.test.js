/** @typedef {import("commons-client").Test} Test */

const table = "my-desk/docs";
const topic = "commons:changes/my_desk/docs";

/** Collects what the triggers report, and fails the line in `down`. @param {Test} t */
function listen(t) {
  const log = { down: "", Measure: /** @type {string[]} */ ([]), Audit: /** @type {string[]} */ ([]) };
  // A fault can repeat a request.
  const seen = new Set();
  t.onFetch("https://log.example/", async (request) => {
    const line = await request.text();
    if (line === log.down) return new Response("", { status: 503 });
    if (!seen.has(request.url)) log[request.url.endsWith("Audit") ? "Audit" : "Measure"].push(line);
    seen.add(request.url);
    return new Response("");
  });
  return log;
}

/** @param {Test} t @param {string} id @param {object} record */
const create = (t, id, record) => t.owner.db.create({ table, id, record });
/** @param {Test} t @param {string} id @param {object} record */
const update = (t, id, record) => t.owner.db.update({ table, id, record });

/** @param {Test} t */
export async function onlyItsOperationsAndFieldsWakeATrigger(t) {
  const log = listen(t);
  await create(t, "a", { title: "one" });
  for (const record of [{ text: "xx" }, { text: "xx" }, { title: "one" }, { title: "two" }]) {
    await t.settle();
    await update(t, "a", record);
  }
  await t.settle();
  await t.owner.db.delete({ table, id: "a" });
  await t.settle();
  t.equal(log.Measure, ["a one", "a two"]);
  t.equal(log.Audit, ["create a - -", "update a - -", "update a 2 -", "update a 2 2", "delete a 2 2"]);
}

/** @param {Test} t */
export async function aFailureHoldsUpOnlyItsOwnRecord(t) {
  const log = listen(t);
  log.down = "a first";
  await create(t, "a", { title: "first" });
  await update(t, "a", { title: "second" });
  await create(t, "b", { title: "other" });
  await t.advance("10m");
  t.equal(log.Measure, ["b other"]);
  log.down = "";
  await t.advance("1h");
  t.equal(log.Measure, ["b other", "a first", "a second"]);
}

/** @param {Test} t */
export async function everyChangeOfALargeBatchHasItsRecord(t) {
  const log = listen(t);
  const ids = Array.from({ length: 20 }, (_, index) => `d${index}`);
  await t.owner.db.batch({ table, writes: ids.map((id) => ({ op: "create", id, record: { text: "x".repeat(45_000) } })) });
  await t.settle();
  t.equal(log.Audit.sort(), ids.map((id) => `create ${id} 45000 -`).sort());
}

/** The deleted records would not fit into one commit. @param {Test} t */
export async function theLargestRecordsArriveFromUpdatesAndCascades(t) {
  const log = listen(t);
  const ids = Array.from({ length: 17 }, (_, index) => `d${index}`);
  await t.owner.db.create({ table: "my-desk/folders", id: "f", record: { name: "large" } });
  for (const id of ids) await create(t, id, { folder: "f", text: "x".repeat(262_000) });
  await update(t, "d0", { text: "y".repeat(262_000) });
  await t.owner.db.delete({ table: "my-desk/folders", id: "f" });
  await t.settle();
  const expected = [...ids.map((id) => `delete ${id} 262000 262000`), "update d0 262000 262000"];
  t.equal(log.Audit.filter((line) => !line.startsWith("create")).sort(), expected.sort());
}

/** @param {Test} t */
export async function nothingButItsTableRunsATrigger(t) {
  const log = listen(t);
  const message = { op: "create", id: "a", record: { id: "a" }, triggers: ["desk-api-on-audit"] };
  await t.rejects(t.owner.service("desk-api").audit(message), "no_such_endpoint");
  await t.rejects(t.owner.function.call({ name: "desk-api-on-audit", request: message }), "not_found");
  t.equal((await t.owner.function.describe({ name: "desk-api-on-audit" })).function.url, "");
  for (const delay_ms of [0, 1000]) {
    await t.owner.event.publish({ topic, message, delay_ms });
    await t.owner.event.publishBatch({ topic, events: [{ message }], delay_ms });
  }
  await t.advance("2s");
  await create(t, "b", { text: "x" });
  await t.settle();
  t.equal(log.Audit, ["create b 1 -"]);
  t.equal((await t.owner.event.read({ topic, limit: 1 })).events[0].message, message);
  await t.rejects(t.owner.db.truncate({ table }), "table_in_use");
}

/** @param {Test} t */
export async function aTriggerHasNoUser(t) {
  const log = listen(t);
  await create(t, "a", { title: "as user" });
  await t.settle();
  t.equal(log.Measure, ["no_user"]);
}

/** @param {Test} t */
export async function aRefusalLeavesADeadLetterThatNamesTheRecord(t) {
  listen(t);
  t.expectFailure("no such title");
  await create(t, "a", { title: "refused", text: "x".repeat(200_000) });
  await t.settle();
  const { dead_letters } = await t.owner.event.deadLetters({ topic });
  t.equal(dead_letters.map((it) => [it.group, it.attempts, it.message.id, "record" in it.message]), [["function:desk-api-on-measure", 1, "a", false]]);
}

/** @param {Test} t */
export async function otherReadersOfTheTopicGetNoRecord(t) {
  listen(t);
  t.expectFailure("no such title");
  /** @type {unknown[]} */
  const seen = [];
  t.onFetch("https://hook.example/", async (request) => {
    seen.push(await request.text());
    return new Response("");
  });
  await t.owner.event.setWebhook({ topic, group: "hook", url: "https://hook.example/" });
  await create(t, "private-id", { title: "refused", text: "private text" });
  await t.advance("1m");
  t.equal(seen.length > 0, true);
  for (const name of [topic, `${topic}.dead`]) seen.push(await t.owner.event.read({ topic: name }));
  for await (const event of await t.owner.event.consume({ topic, offset: "2000-01-01T00:00:00Z" })) {
    seen.push(event);
    if (event.message) break;
  }
  for (const text of seen.map((it) => JSON.stringify(it))) t.equal([text.includes("create"), text.includes("private")], [true, false]);
}
