export const secrets = { key: "sk_1" };
export const env = { PLACE: "attic" };
export const services = { "the-ledger": "tests/ledger" };

const inside = (t, service) => t.owner.service(`under-test.${service}`);

export async function aSlotIsPaidOnce(t) {
  const users = [await t.createUser("ann"), await t.createUser("bob")];
  const calls = await t.together(users.map((user) => t.as(user).service("under-test").book({ slot: "9" })));
  const [winner, { balance }] = [calls.findIndex((call) => call.ok), await t.owner.wallet.balance()];
  if (calls.some((call) => call.error?.code >= 500)) return t.ok(Number(balance) <= 1);
  t.equal([calls[winner].value, calls[1 - winner].error.reason, balance], [{ place: "attic", key: "sk_1" }, "taken", "1"]);
  t.equal((await inside(t, "db").read({ table: "main/slots" })).records, [{ id: "9", by: users[winner].id }]);
}

export const grantsApply = (t) =>
  t.withoutFaults(async () => {
    const [desk, ann, seen] = [t.owner.service("under-test"), t.as(await t.createUser("ann")), []];
    const mail = { from: "Desk", to: "ann@example.com", subject: "Hi", text_body: "Hello" };
    for (const [service, endpoint, request, result] of [
      ["host.email", "Send", mail, "ok"],
      ["host.the-ledger", "Add", {}, "ok"],
      ["email", "Send", mail, "403"],
      ["host.secret", "Get", { key: "key" }, "403"],
      ["host.db", "Read", { table: "main/marks" }, "403"],
      ["the-ledger.db", "Read", { table: "main/lines" }, "403"],
    ]) {
      t.equal(await desk.try({ service, endpoint, request }), { result }, service);
    }
    t.onFetch("http://", ({ url }) => (seen.push(url), url.endsWith("away") ? Response.redirect("http://localhost/") : Response.json({})));
    for (const [url, result] of [["http://127.0.0.1/", "ok"], ["http://localhost/", "failed"], ["http://127.0.0.1/away", "failed"]]) {
      t.equal(await desk.try({ url }), { result }, url);
    }
    t.equal(seen, ["http://127.0.0.1/", "http://127.0.0.1/away"]);
    await t.settle();
    t.equal((await t.owner.email.outbox()).mails.length, 1);
    t.equal(await t.owner.service("the-ledger.db").count({ table: "main/lines" }), { count: 1 });
    t.equal([await inside(t, "db").count({ table: "main/marks" }), (await t.owner.db.listTables()).tables], [{ count: 1 }, []]);
    for (const call of [() => ann.service("under-test").try(), () => ann.service("under-test.db").read({ table: "main/marks" })]) {
      t.equal(await call().catch((error) => error.code), 403);
    }

    const changes = await inside(t, "db").watch({ table: "main/slots" });
    await desk.book({ slot: "noon" });
    for await (const change of changes) if (JSON.stringify(change).includes("noon")) break;
    const { url } = (await inside(t, "function").describe({ name: "hook" })).function;
    for (const address of [url, "/fn/under-test-hook"]) t.equal(await (await t.fetch(address)).json(), { count: 1 });
    await t.rejects(t.fetch("/fn/under-test-hidden"), "not_found");
    await t.rejects(t.owner.package.remove({ name: "under-test" }), "no_such_endpoint");
  });

export async function timePasses(t) {
  t.expectFailure("in under-test, the run late of ship failed");
  await inside(t, "actor").call({ class: "Alarm", key: "a", method: "set", args: { seconds: 86_400 } });
  await inside(t, "workflow").start({ name: "ship", id: "late" });
  await t.advance("4d");
  t.equal((await t.owner.event.read({ topic: "under-test.rang" })).events.map((event) => event.message), [{ key: "a" }]);
}
