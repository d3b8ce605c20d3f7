// Checks the global `commons` against the output of `commons types` for `tables.toml`. It is compiled and never run.

export async function typed(tenant: string) {
  const texts: (string | undefined)[] = [(await commons.db.read({ table: "app/tasks" })).records[0].title];
  await commons.db.create({ table: "app/teams", record: { name: "Red" } }, { key: "red" });
  for await (const { record } of await commons.db.watch({ table: "app/tasks" })) texts.push(record?.title);
  await commons.workflow("review", "1").start({ title: "a" }, { key: "review" });
  await commons.actor("Counter", "a").add(1, { key: "add" });
  await commons.stream.listChannels().catch((error) => error instanceof CommonsError && texts.push(error.reason));
  texts.push(await commons.transaction("app", async (tx) => (await tx.get("teams", "red"))?.name));
  await commons.transaction(`tenant-${tenant}`, (tx) => tx.get("anything", "1"));
  await commons.transaction(tenant, (tx) => tx.get("anything", "1"));
}

/** A program may pass a value of a request type, whose maps have any keys. */
export async function wholeRequest(request: { id: string; where?: string; increment?: Record<string, unknown> }) {
  await commons.db.update({ ...request, table: "app/tasks", record: {} });
  await commons.db.delete({ ...request, table: "app/tasks" });
  await commons.db.batch({ table: "app/tasks", writes: [{ ...request, op: "delete" }] });
  await commons.db.transact({ database: "app", writes: [{ ...request, table: "tasks", op: "update" }] });
}

export async function conditions() {
  await commons.db.update({ table: "app/tasks", id: "1", record: {}, increment: { points: 1 } });
  await commons.db.batch({ table: "app/tasks", writes: [{ op: "delete", id: "1", where: "points > 1" }] });
  await commons.db.transact({ database: "app", writes: [{ table: "tasks", op: "delete", id: "1", where: "points > 1" }] });
  await commons.transaction("app", (tx) => {
    tx.delete("tasks", "1", { where: "points > 1" });
    tx.update("tasks", "1", {}, { where: "points > 1" });
    tx.upsert("tasks", { on: ["title"] }, {});
  });
}

export async function untyped() {
  for await (const item of commons.stream("mq", "Subscribe", { topic: "a" })) console.log(item.message);
  await commons.transaction("app", async (tx) => (await tx.get<{ own: number }>("teams", "red"))?.own);
  await commons.transaction<number>("app", (tx) => tx.count("teams"));
  return (await commons.call("db", "Read", { table: "any" }, { key: "a" })).records;
}

export async function mistakes() {
  // @ts-expect-error there is no such table
  await commons.db.read({ table: "app/taks" });
  // @ts-expect-error a task has no such field
  (await commons.db.read({ table: "app/tasks" })).records.map((task) => task.titel);
  // @ts-expect-error there is no such endpoint
  await commons.db.raed({ table: "app/tasks" });
  // @ts-expect-error a task has no such field to increment
  await commons.db.update({ table: "app/tasks", id: "1", record: {}, increment: { pionts: 1 } });
  // @ts-expect-error the average of nothing is null
  (await commons.db.aggregate({ table: "app/tasks", field: "points" })).avg.toFixed();
  // @ts-expect-error that needs setPassword
  await commons.user.update({ id: "1", password: "a long password" });
  // @ts-expect-error deployed code names a write with key
  await commons.cache.set({ key: "a", value: "b" }, { idempotencyKey: "a" });
  // @ts-expect-error there is no such database
  await commons.transaction("ap", () => {});
  // @ts-expect-error there is no such table
  await commons.transaction("app", (tx) => tx.get("taks", "1"));
  // @ts-expect-error only a page has a session
  return commons.auth;
}
