const table = "app/notes";

export const secrets = { key: "open sesame" };

export async function equalComparesContent(t) {
  t.equal({ a: [1, { b: NaN }], c: undefined }, { a: [1, { b: NaN }] });
  t.equal([new Set([1, 2]), new Map([["a", 1n]]), new Date(5)], [new Set([2, 1]), new Map([["a", 1n]]), new Date(5)]);
}

export async function callersHaveTheirOwnRights(t) {
  const [ann, bob] = [await t.createUser("ann"), await t.createUser("bob", { email: "b@example.org", verified: false })];
  t.equal([ann, bob], [{ id: "ann", email: "ann@example.com" }, { id: "bob", email: "b@example.org" }]);
  const outcomes = await t.together([ann, bob, null].map((user) => () => t.as(user).db.create({ table, record: { text: "Hello" } })));
  t.equal(outcomes.map(({ ok, error }) => ok || error.reason), [true, "not_allowed", "not_allowed"]);
}

export async function callsHaveTheShapeOfTheClient(t) {
  const credit = () => t.owner.wallet.credit({ amount: 5n, reference: "tip" }, { idempotencyKey: "tip" });
  t.equal([await credit(), await credit()], [{ balance: "5" }, { balance: "5" }]);
  const changes = await t.owner.db.watch({ table });
  await t.owner.transaction("app", (tx) => ["a", "b", "c"].forEach((id) => tx.create("notes", { id })));
  const [listed, watched] = [[], []];
  for await (const { id } of t.owner.db.read.items({ table, limit: 2 })) listed.push(id);
  for await (const { op, id } of changes) if (op === "create" && watched.push(id) === 3) break;
  t.equal([listed, watched], [["a", "b", "c"], ["a", "b", "c"]]);
}

export async function timersFollowTheClock(t) {
  const counter = t.owner.actor("Counter", "a");
  const [events, start] = [await counter.watch(), Date.now()];
  await counter.addLater(7200);
  await t.advance("1h30m");
  t.equal(await counter.add(10), 10);
  await t.sleep("1h");
  t.equal(Math.round((Date.now() - start) / 1_800_000), 5);
  t.equal([(await events.next()).value.data, (await events.next()).value.data], [10, 1]);
  events.close();
  t.equal((await t.rejects(() => counter.add(-1), "negative")).code, 400);
}

export async function mocksAnswerFetches(t) {
  t.onFetch("https://api.example/", () => Response.error());
  t.onFetch("https://api.example/echo", async (request) => {
    t.equal([request.method, request.url, request.headers.get("x-key")], ["PUT", "https://api.example/echo?a=1", secrets.key]);
    return new Response(await request.arrayBuffer(), { status: 201 });
  });
  await t.withoutFaults(async () => {
    const body = new Uint8Array([0, 200, 255]);
    const echoed = await t.fetch("/fn/relay/echo?a=1", { method: "POST", body });
    t.equal([echoed.status, await echoed.arrayBuffer()], [201, body.buffer]);
    t.equal(await (await t.fetch("/fn/relay/other")).text(), "broken");
  });
}

export async function runsCanBeAwaited(t) {
  const [answered, ignored, cancelled] = ["a", "b", "c"].map((id) => t.owner.workflow("approval", id));
  t.equal([await answered.start(), await answered.start(), await ignored.start(), await cancelled.start()], [true, false, true, true]);
  await answered.signal("answer", "yes");
  await cancelled.cancel();
  t.equal([await answered.result(), await ignored.result()], ["yes", "expired"]);
  await t.rejects(cancelled.result(), "run_cancelled");
}

export const sqlReadsTheSimulatedRecords = async (t) => {
  await t.owner.db.create({ table: "scores", record: { n: 7 } });
  const answers = await Promise.all([1, 2, 3].map(() => t.owner.db.sql({ sql: "SELECT _record ->> 'n' FROM scores" })));
  t.equal(answers.map(({ rows }) => rows[0][0]), [7, 7, 7]);
};

export async function linksCanBeFollowed(t) {
  const content = "0123456789".repeat(30_000);
  const { url } = await t.owner.space.upload({ name: "a/b.txt" });
  const form = new FormData();
  form.set("file", new Blob([content]));
  const put = async (to, body) => (await t.fetch(to, { method: "PUT", body })).status;
  t.equal([await put(url, form), await put(url.replace("b.txt", "c.txt"), "x"), await put(url, content), await put(url, "x")], [400, 403, 200, 409]);

  const link = await t.owner.space.download({ name: "a/b.txt", expires_in: 3600 });
  t.ok((await (await t.fetch(link.url)).text()) === content, "the download is the upload");
  await t.advance("61m");
  t.equal((await t.fetch(link.url)).status, 403);

  const picture = await t.owner.image.upload({ name: "dot.gif", base64: "R0lGODlhAQABAIAAAP8AAAAAACwAAAAAAQABAAACAkQBADs=" });
  t.equal((await t.fetch(picture.url)).headers.get("content-type"), "image/gif");
  await t.owner.image.setRules({ rules: [{ prefix: "", read: "users" }] });
  t.equal((await t.fetch(picture.url)).status, 404);
  await t.rejects(t.fetch("/nothing/here"), "no_such_endpoint");
}
