// Two users with two tabs each make random edits while their connections fail. Every value is unique, so the table's history
// shows how often each edit was applied, as whom, and what it replaced.
/* global client, store, items, notes */

const assert = require("node:assert/strict");
const { setTimeout: sleep } = require("node:timers/promises");
const { isDeepStrictEqual } = require("node:util");
const { sent, shown } = require("./device.js");

const STEPS = 160;

/** Returns a generator of numbers in [0, 1), which is Park and Miller's. */
function seeded(seed) {
  let state = 1 + ((seed * 7919) % 2_147_483_646);
  return () => (state = (state * 48_271) % 2_147_483_647) / 2_147_483_647;
}

/** Runs in a tab. It makes one edit, and returns it with the row that its author saw. */
async function edit([kind, choice, value, field]) {
  const rows = items.toArray.sort((one, other) => one.id.localeCompare(other.id));
  const row = rows[Math.floor(choice * rows.length)];
  const made = { user: client.auth.user.id, kind: row || kind === "note" ? kind : "create", id: row?.id, value, saw: JSON.stringify(row) };
  const change = (callback) => items.update(row.id, callback);
  const transaction = {
    note: () => notes.insert({ id: (made.id = value), text: made.user }),
    create: () => items.insert({ id: (made.id = value), [field]: value }),
    update: () => change((item) => void (item[field] = value)),
    invalid: () => change((item) => void (item.b = made.value = value.padEnd(21, "!"))),
    file: () => change((item) => void (item.files = [...(item.files ?? []), store.attach(new File([value], `${value}.txt`))])),
    delete: () => items.delete(row.id),
  }[made.kind]();
  await transaction.isPersisted.promise;
  return made;
}

async function play(random, devices, rename) {
  const pick = (list) => list[Math.floor(random() * list.length)];
  const [edits, newNames] = [[], new Set()];
  let isRenamed = false;
  const events = {
    // Ann's device changes hands while her edits wait.
    40: async ([device]) => {
      device.proxy.cut();
      edits.push(await device.tab.evaluate(edit, ["note", 0, "parting", "a"]));
      await device.tab.evaluate(() => void client.auth.signOut().catch(() => {}));
      await device.signIn("bob");
    },
    60: ([{ signIn }]) => signIn("ann"),
    80: () => rename().then(() => (isRenamed = true)),
    120: async () => {
      for (const { proxy } of devices) proxy.cut();
      for (const { passTwoDays } of devices) await passTwoDays();
    },
  };
  for (let step = 0; step < STEPS; step++) {
    await events[step]?.(devices);
    const [device, action] = [pick(devices), random()];
    const tab = pick(device.tabs);
    if (action < 0.07) device.proxy.cut();
    else if (action < 0.22) device.proxy.mend();
    else if (action < 0.28) await device.load(tab).then(() => isRenamed && newNames.add(tab));
    else if (action < 0.4) await sleep(random() * 600);
    else {
      const kind = pick(["update", "update", "update", "update", "update", "create", "delete", "file", "invalid", "note"]);
      edits.push(await tab.evaluate(edit, [kind, random(), `_${step}_`, pick([newNames.has(tab) ? "alpha" : "a", "b"])]));
    }
    const foreign = await tab.evaluate(() => notes.toArray.filter(({ text }) => text !== client.auth.user.id));
    assert.deepEqual(foreign, [], "a page shows another user's note");
  }
  return edits;
}

/** Returns the refusals that a user's devices report, after sending all that they have. */
async function drain(device, user) {
  device.proxy.dropsReply = () => false;
  device.proxy.mend();
  await device.signIn(user);
  // An edit of its own shows that the tab has read the queue.
  await device.tab.evaluate((text) => notes.insert({ id: crypto.randomUUID(), text }).isPersisted.promise.then(() => {}), user);
  await sent(device.tab);
  const refusals = await device.tab.evaluate(() => store.refused.map(({ write, error }) => ({ ...write, reason: error.reason })));
  return refusals.map((refusal) => ({ ...refusal, user }));
}

const valuesOf = (record) => [record?.alpha ?? record?.a, record?.b, ...(record?.files ?? []).map(({ name }) => name.replace(".txt", ""))].filter(Boolean);

function check(edits, refusals, changes, storedNotes) {
  edits.forEach((one, at) => {
    const { user, kind, id, value } = one;
    if (kind === "note") {
      const owner = storedNotes.find((note) => note.id === id)?.owner ?? refusals.find((refusal) => refusal.id === id)?.user;
      return assert.equal(owner, user, `lost, or sent as somebody else: ${JSON.stringify(one)}`);
    }
    const ofRecord = changes.filter((change) => change.id === id);
    const isOwn = ({ op, record, fields }) => (kind === "delete" ? op === "delete" : fields.some((name) => [record[name]].flat().slice(op === "create" ? 0 : -1).some((own) => own === value || own?.name === `${value}.txt`)));
    const reported = refusals.filter((refusal) => refusal.user === user && refusal.id === id && isOwn(refusal));
    if (kind === "delete") {
      // A record that was never created needs no report.
      return assert.ok(reported.length || !ofRecord.length || ofRecord.some((change) => change.op === "delete" && change.user === user), `lost: ${JSON.stringify(one)}`);
    }
    const applied = ofRecord.filter((change) => valuesOf(change.new).includes(value) && !valuesOf(change.old).includes(value));
    // A later edit of the user's own replaces a value in a creation that was refused, and their deletion discards it.
    const isOvertaken = !ofRecord.length && edits.slice(at + 1).some((later) => later.id === id && later.user === user);
    if (isOvertaken) return;
    const isUncertain = reported.length === 1 && reported[0].reason === "unknown_outcome" && applied.length <= 1;
    assert.ok(isUncertain || applied.length + reported.length === 1, `not once: ${JSON.stringify({ one, applied, reported })}`);
    for (const change of applied) {
      assert.equal(change.user, user, `sent as somebody else: ${JSON.stringify(one)}`);
      assertSeen(edits.slice(0, at + 1), change);
    }
  });
  for (const change of changes.filter(({ op }) => op === "delete")) assertSeen(edits, change);
  assert.equal(new Set(changes.filter(({ op }) => op === "create").map(({ id }) => id)).size, changes.filter(({ op }) => op === "create").length);
}

/** Every value that a change has removed is one that its author had seen or written. */
function assertSeen(earlier, change) {
  const known = earlier.filter(({ user }) => user === change.user).map(({ saw, value }) => `${saw} ${value}`).join();
  const unseen = valuesOf(change.old).filter((value) => !valuesOf(change.new).includes(value) && !known.includes(value));
  assert.deepEqual(unseen, [], `overwritten unseen: ${JSON.stringify(change)}`);
}

async function untilEqual(tab, wanted) {
  const own = (rows) => rows.map((row) => Object.fromEntries(Object.entries(row).filter(([name]) => !/^[$_]/.test(name)))).sort((one, other) => one.id.localeCompare(other.id));
  for (let tries = 0; tries < 600 && !isDeepStrictEqual(own((await shown(tab)).items), own(wanted)); tries++) await sleep(100);
  assert.deepEqual(own((await shown(tab)).items), own(wanted));
}

module.exports = async ({ call, device, setSchema }, browser, seed) => {
  const [random, dropping, database] = [seeded(seed), seeded(seed + 1), `random${seed}`];
  const table = `${database}/items`;
  await setSchema(database);
  for (const id of ["1", "2", "3"]) await call("db/Create", { table, record: { id, a: `_a${id}_`, b: `_b${id}_` } });
  const devices = [await device(browser, database, "ann"), await device(browser, database, "bob")];
  for (const { open, proxy } of devices) {
    await (await open()).waitForFunction(() => items.size === 3);
    proxy.dropsReply = ({ method, url }) => {
      const drops = method === "POST" && url.startsWith("/v1/db/") && dropping() < 0.25;
      if (drops && dropping() < 0.2) proxy.cut();
      return drops;
    };
  }
  const edits = await play(random, devices, () => setSchema(database, { renamed: { a: "alpha" } }));
  const refusals = [await drain(devices[0], "bob"), await drain(devices[0], "ann"), await drain(devices[1], "bob")].flat();
  const read = async (table) => (await call("db/Read", { table, limit: 1000 })).records;
  for (const tab of devices.flatMap(({ tabs }) => tabs)) await untilEqual(tab, await read(table));
  // What the devices have stored is equal too.
  for (const { proxy, load, tab } of devices) {
    proxy.cut();
    await load(tab);
    await untilEqual(tab, await read(table));
  }
  const changes = [];
  for (let cursor; cursor !== ""; ) {
    const page = await call("db/History", { table, cursor });
    changes.push(...page.changes);
    ({ cursor } = page);
  }
  check(edits, refusals, changes, await read(`${database}/notes`));
  console.log(`seed ${seed}: ${edits.length} edits, ${changes.length} changes, ${refusals.length} refusals for ${[...new Set(refusals.map(({ reason }) => reason))].join(", ")}`);
  for (const { close } of devices) await close();
};
