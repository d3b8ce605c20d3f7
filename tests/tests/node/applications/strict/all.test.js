const visit = (t, path, init) => t.fetch(`/fn/shop/${path}`, { method: "POST", headers: { "Idempotency-Key": crypto.randomUUID() }, ...init });
const counted = async (t, key) => Number((await t.owner.cache.get({ key })).value);

async function start(t, kind) {
  const run = t.owner.workflow("order", kind);
  await run.start(kind);
  return run;
}

export async function stall(t) {
  t.onFetch("https://bank.example/", () => new Response());
  t.ok((await (await visit(t, "pay")).json()) !== "not charged", "a charge was denied");
}

export async function outage(t) {
  await visit(t, "count");
  t.equal(await counted(t, "orders"), 1, "orders");
}

export async function departure(t) {
  if ((await visit(t, "both")).ok) t.equal(await counted(t, "second"), 1, "the second half");
}

export async function redeploy(t) {
  t.equal(await (await start(t, "plain")).result(), [1, 2]);
  t.equal((await t.owner.workflow.describe({ name: "order" })).workflow.version, 1, "the version");
}

export async function crowd(t) {
  const began = Date.now();
  await Promise.all(Array.from({ length: 33 }, () => visit(t, "wait")));
  t.ok(Date.now() - began < 26_000, "a visitor had to wait");
}

export async function long(t) {
  t.equal(await (await t.fetch("/fn/slow/long")).json(), "done");
}

export async function unnoticed(t) {
  await start(t, "broken");
  await t.owner.event.publish({ topic: "orders", message: { id: 1 } });
  await t.advance("2d");
  t.equal(await t.owner.actor("ExactCart", "a").misspell(), null);
}

export async function expected(t) {
  ["the run broken of order", "topic orders", "method_not_found"].forEach((text) => t.expectFailure(text));
  t.expectFailure("something else", { optional: true });
  await unnoticed(t);
}

export async function forgotten(t) {
  const run = await start(t, "careless");
  await t.advance("1m");
  t.equal((await run.status()).status, "running");
}

export async function absent(t) {
  t.expectFailure("sold out");
}

export async function handled(t) {
  await t.rejects((await start(t, "broken")).result(), "run_failed");
  t.equal(await (await start(t, "parent")).result(), "caught");

  const undone = await start(t, "undone");
  await undone.cancel({ undo: true });
  await t.rejects(undone.result(), "run_cancelled");
  t.equal((await undone.status()).steps.at(-1).result, "undone");

  t.onFetch("https://model.example/", () => t.sleep("2m").then(() => new Response("answer")));
  t.equal(await (await start(t, "slow")).result(), "answer");

  await t.withoutFaults(async () => {
    t.equal(await visit(t, "both", { signal: AbortSignal.timeout(900) }).catch((error) => error.name), "TimeoutError");
    await t.settle();
  });
  t.equal([await counted(t, "first"), await counted(t, "second")], [1, 0]);
}

export async function values(t) {
  const [cart, exact] = ["Cart", "ExactCart"].map((name) => t.owner.actor(name, "a"));
  await t.rejects(cart.redeem(), "actor_failed");
  t.equal([await exact.redeem(), await exact.redeem()], ["WELCOME", null]);
  for (const version of [1, 2]) {
    for (const key of ["a", "b"]) await t.owner.actor("Cart", key).touch();
    t.equal((await t.owner.actor.logs({ class: "Cart" })).logs.match(/the field note/g).length, version, "log lines");
    await t.owner.actor.deploy({ class: "Cart", source: `${(await t.owner.actor.describe({ class: "Cart" })).source}\n` });
  }

  const { cut, settled } = await (await start(t, "values")).result();
  t.equal(cut, "😀\\ud83d\ufffd");
  t.equal(settled[0].reason, { name: "RangeError", message: "no", code: "declined", cause: { name: "Error", message: "why" } });
  await t.owner.workflow.start({ name: "order", input: "values" });
  await t.settle();
  t.equal((await t.owner.workflow.logs({ name: "order" })).logs.match(/the field cut/g).length, 1, "log lines");
}
