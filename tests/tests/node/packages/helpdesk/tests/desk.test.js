const table = "desk/tickets";

export async function aWriteAsTheUserHappensOnceAndObeysTheRules(t) {
  const [ann, bob] = [await t.createUser("ann"), await t.createUser("bob")];
  const request = { service: "db", endpoint: "Create", body: { table, record: { owner: "ann" } } };
  const create = (client) => client.service("desk-api").relay(request);
  const { reply, code } = await create(t.as(ann));
  await t.withoutFaults(async () => {
    const refusals = await Promise.all([t.as(bob), t.as(null), t.owner].map(create));
    t.equal(refusals.map(({ reason }) => reason), ["not_allowed", "not_allowed", "no_user"]);
    const { records } = await t.owner.db.read({ table });
    if (code === 503) t.ok(records.length <= 1);
    else t.equal(records.map(({ id }) => id), [reply.id]);
  });
}

export const aStreamShowsWhatItsUserMaySeeUntilTheyAreSuspended = (t) =>
  t.withoutFaults(async () => {
    const api = t.as(await t.createUser("ann")).service("desk-api");
    t.equal(await api.collect(), { items: ["Hello", "ann@example.com", "is_stream"] });
    await t.rejects(api.count({ to: 0, end: "refuse" }), "enough");
    const items = await api.watch({ key: "news" });
    await t.settle();
    for (const owner of ["bob", "ann"]) await t.owner.db.create({ table, record: { owner, text: "news" } });
    t.equal((await items.next()).value.owner, "ann");
    await t.owner.user.suspend({ user_id: "ann" });
    await t.rejects(items.next(), "unauthorized");
    await t.advance("5s");
    t.ok((await t.owner.cache.get({ key: "news" })).value, "the handler has run its finally block");
  });
