// node as-user-generated.mjs URL TOKEN: for generated rules and calls, `asUser` gives what the user's own call gives.
//
// Each round has two equal databases and folders. Pages call one side, and the endpoint makes the same calls to the other.
// COMMONS_TEST_SEED chooses the seed, and AS_USER_ROUNDS the length.

import assert from "node:assert/strict";
import { createHash, randomInt } from "node:crypto";
import { member, owner, page } from "./helpdesk.mjs";

const seed = process.env.COMMONS_TEST_SEED ?? randomInt(2 ** 32);
const [ROUNDS, CALLS] = [Number(process.env.AS_USER_ROUNDS ?? 5), 40];
let draws = 0;
const below = (limit) => createHash("sha256").update(`${seed} ${draws++}`).digest().readUInt32BE() % limit;
const pick = (items) => items[below(items.length)];

const callers = [await member(), await member(), page()];
const users = callers.slice(0, 2).map((client) => client.auth.user.id);
const TERMS = ["owner == $user", "owner != $user", "$user != ''", "$user == ''", "n < 2", "n >= 1", "team.lead == $user"];
const condition = (depth) => (depth && below(3) ? `(${condition(depth - 1)} ${pick(["and", "or", "or"])} ${condition(depth - 1)})` : pick(TERMS));
const rule = () => (below(5) ? condition(2) : pick(["true", undefined]));
const id = () => `i${below(8)}`;
const record = () => ({ owner: pick(users), n: below(4), team: `t${below(2)}` });
const query = () => pick([undefined, "n > 0", `owner == '${pick(users)}'`, `team.lead == '${pick(users)}'`, "n >"]);
const write = () => pick([{ op: "delete", id: id() }, { op: pick(["create", "update", "upsert"]), id: id(), record: record() }]);
const file = () => `SIDE/${pick(users)}/note.txt`;
const table = "SIDE/items";

const GENERATORS = [
  () => ["db", "Get", { table, id: id() }],
  () => ["db", "Read", { table, query: query(), orderBy: pick(["id", "n desc"]), expand: pick([[], ["team"]]) }],
  () => ["db", "Count", { table, query: query() }],
  () => ["db", "Create", { table, id: id(), record: record() }],
  () => ["db", "Update", { table, id: id(), record: record(), upsert: !below(2) }],
  () => ["db", "Update", { table, id: id(), increment: { n: 1 }, where: query() }],
  () => ["db", "Delete", { table, id: id() }],
  () => ["db", "Batch", { table, writes: [write(), write()] }],
  () => ["db", "Transact", { database: "SIDE", writes: [{ table: "items", ...write() }] }],
  () => ["db", "transaction", { database: "SIDE", id: id() }],
  () => ["space", "Update", { name: file(), object: btoa(id()) }],
  () => ["space", pick(["Read", "Delete"]), { name: file() }],
  () => pick([["user", "Read", { id: pick(users) }], ["wallet", "Balance", { id: pick(users) }]]),
  () => pick([["db", "Truncate", { table }], ["user", "List", {}], ["cache", "Get", { key: "a" }], ["db", "Get", { table, di: "" }]]),
];

const on = (side, value) => JSON.parse(JSON.stringify(value).replaceAll("SIDE", side));
/** Removes what differs between two equal sides: their names, and the times, tags and links of files. */
const comparable = (side, value) =>
  JSON.parse(JSON.stringify(value, (key, field) => (["created", "modified", "etag", "url"].includes(key) ? Boolean(field) : field)).replaceAll(side, "SIDE"));

function directly(client, [service, endpoint, body]) {
  const bump = async (tx) => {
    const record = await tx.get("items", body.id);
    await tx.update("items", body.id, { n: (record?.n ?? 0) + 1 });
    return { record };
  };
  const call = endpoint === "transaction" ? client.transaction(body.database, bump) : client[service][endpoint.toLowerCase()](body);
  return call.then((reply) => ({ reply }), ({ code, reason, message, outcome }) => ({ code, reason, detail: message, outcome }));
}

function throughEndpoint(client, [service, endpoint, body]) {
  const api = client.service("desk-api");
  return endpoint === "transaction" ? api.bump(body) : api.relay({ service, endpoint, body });
}

async function setUp(sides) {
  const tables = {
    teams: { rules: { read: pick(["true", "lead == $user"]) } },
    items: { references: { team: "teams" }, rules: { read: rule(), create: rule(), update: rule(), delete: rule() } },
  };
  const teams = users.map((lead, n) => ({ op: "create", table: "teams", id: `t${n}`, record: { lead } }));
  const items = [0, 1, 2, 3, 4].map((n) => ({ op: "create", table: "items", id: `i${n}`, record: record() }));
  for (const database of sides) {
    await owner.db.setSchema({ database, tables });
    await owner.db.transact({ database, writes: [...teams, ...items] });
  }
  const files = { read: pick(["owner", "users", "anybody"]), write: pick(["owner", "users"]) };
  await owner.space.setRules({ rules: sides.map((side) => ({ prefix: `${side}/$user/`, ...files })) });
  return { tables, files };
}

const results = {};
for (let round = 0; round < ROUNDS; round++) {
  const [own, via] = [`own_${round}`, `via_${round}`];
  const rules = await setUp([own, via]);
  for (let n = 0; n < CALLS; n++) {
    const [who, call] = [below(callers.length), pick(GENERATORS)()];
    const expected = comparable(own, await directly(callers[who], on(own, call)));
    const actual = comparable(via, await throughEndpoint(callers[who], on(via, call)));
    assert.deepEqual(actual, expected, JSON.stringify({ seed, round, rules, who, call, actual, expected }));
    results[actual.reason ?? "ok"] = (results[actual.reason ?? "ok"] ?? 0) + 1;
  }
  const [direct, relayed] = await Promise.all([own, via].map((side) => owner.db.read({ table: `${side}/items` })));
  assert.deepEqual(relayed.records, direct.records, `seed ${seed}, round ${round}`);
}
console.log(results);
assert.ok(results.ok >= 10 && results.not_allowed >= 5, `seed ${seed}: the rules must both allow and refuse calls`);
