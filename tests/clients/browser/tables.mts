// Checks the client against the output of `commons types` for `tables.toml`. It is compiled and never run.

import type { Row, UntypedDb } from "commons-client";
import { commons, type AppTasks } from "./commons.js";

export async function typed() {
  const { records } = await commons.db.read({ table: "app/tasks", orderBy: "created desc", expand: ["team"] });
  const task: AppTasks & Row<"app/tasks"> = records[0];
  const texts: (string | undefined)[] = [task.id, task.title, task.created, task.place?.city, task._expand?.team?.name];
  const status: "open" | "done" = task.status;
  await commons.db.create({ table: "app/tasks", record: { title: "Plan", team: "red", tags: ["a"], due: null } });
  await commons.db.update({ table: "app/tasks", id: "1", record: { status }, unset: ["due"] });
  await commons.db.batch({ table: "app/tasks", writes: [{ record: { title: "a", team: "red" } }, { op: "delete", id: "1" }] });
  await commons.db.create({ table: "app/logs", record: { anything: 1 } });
  const nested = await commons.db.read({ table: "app/tasks", orderBy: "team.name desc nulls last", expand: ["team.tasks.team"] });
  const related = nested.records[0]._expand?.team?._expand;
  texts.push(related?.["tasks.team"]?.[0].title, related?._truncated?.[0], nested.warnings?.[0]);
  await commons.db.read({ table: "app/teams", orderBy: "count(tasks.team) desc" });
  await commons.db.read({ table: "app/logs", orderBy: "anything", fields: ["anything"] });
  await commons.db.transact({ database: "app", writes: [{ op: "update", table: "tasks", id: "1", increment: { points: 1 } }] });
  for await (const { record } of await commons.db.watch({ table: "app/tasks" })) texts.push(record?.title);
  for await (const team of commons.db.read.items({ table: "app/teams" })) texts.push(team._expand?.["tasks.team"]?.[0].title);
  await commons.transaction("app", async (tx) => {
    texts.push((await tx.get("teams", "red"))?.name, (await tx.read("tasks", { orderBy: "title" })).records[0].title);
    tx.create("teams", { name: "Red" });
    tx.update("tasks", "1", { title: "a" }, { increment: { points: 1 } });
  });
  return (commons.db as UntypedDb).read({ table: `tenant-${texts[0]}/tasks` });
}

export async function chosenFields() {
  const [task] = (await commons.db.read({ table: "app/tasks", fields: ["title", "place.city", "steps.name"], expand: ["team"] })).records;
  const texts: (string | undefined)[] = [task.id, task.title.trim(), task.place?.city, task._expand?.team?.name];
  // @ts-expect-error this field was not read
  texts.push(task.created);
  texts.push(task.steps?.[0].name);
  // @ts-expect-error this field was not read
  task.steps?.map((step) => step.done);
  // @ts-expect-error a task has no such field
  await commons.db.read({ table: "app/tasks", fields: ["titel"] });
  // @ts-expect-error this field was not read
  await commons.transaction("app", async (tx) => (await tx.read("tasks", { fields: ["title"] })).records[0].created);
  return (await commons.db.read({ table: "app/logs", fields: ["anything"] })).records[0].anything;
}

export async function workflows() {
  const run = commons.workflow("review", "1");
  await run.start({ title: (await run.result()).title + (await run.status()).steps[0].name });
  // @ts-expect-error there is no such workflow
  commons.workflow("reveiw", "1");
  // @ts-expect-error a post has a title
  await run.start({ name: "a" });
  // @ts-expect-error the result has no such field
  return (await run.result()).name;
}

export async function filesNumbersAndHistory(upload: File) {
  const table = "app/jobs";
  const { file } = await commons.db.storeFile({ table, field: "report", name: "a.pdf", content: upload });
  await commons.db.create({ table, record: { photos: [upload, { id: "1" }], report: file } });
  const [job] = (await commons.db.read({ table, links: ["photos", "team.logo"], expand: ["team"] })).records;
  const texts: (string | undefined)[] = [job.number, job.photos?.[0].url, job.report?.name, job._expand?.team?.name];
  await commons.db.update({ table, id: job.id, record: { report: upload }, add: { photos: [upload] }, remove: { photos: job.photos } });
  await commons.transaction("app", (tx) => tx.update("jobs", job.id, { report: null, photos: job.photos }));
  for (const change of (await commons.db.history({ table })).changes) texts.push(change.old.title, change.new.report?.name);
  // @ts-expect-error the database gives the number
  await commons.db.create({ table, record: { number: "1" } });
  // @ts-expect-error the database gives the number
  await commons.db.update({ table, id: job.id, record: { number: "1" } });
  // @ts-expect-error a name is no file
  await commons.db.update({ table, id: job.id, add: { photos: ["a.jpg"] } });
  // @ts-expect-error the field holds one file
  await commons.db.update({ table, id: job.id, record: { report: [upload] } });
  // @ts-expect-error the title is no file field
  await commons.db.read({ table, links: ["title"] });
  // @ts-expect-error a job has no such field
  (await commons.db.history({ table })).changes.map((change) => change.old.titel);
  return texts;
}

export async function mistakes() {
  // @ts-expect-error there is no such table
  await commons.db.read({ table: "app/taks" });
  // @ts-expect-error a task has no such field
  (await commons.db.read({ table: "app/tasks" })).records.map((task) => task.titel);
  // @ts-expect-error a task has no such field
  await commons.db.create({ table: "app/tasks", record: { title: "a", team: "red", pionts: 1 } });
  // @ts-expect-error a task needs a title
  await commons.db.create({ table: "app/tasks", record: { team: "red" } });
  // @ts-expect-error the status is open or done
  await commons.db.update({ table: "app/tasks", id: "1", record: { status: "closed" } });
  // @ts-expect-error that is a field of teams
  await commons.db.update({ table: "app/tasks", id: "1", record: { name: "a" } });
  // @ts-expect-error a task has no such field
  await commons.db.read({ table: "app/tasks", orderBy: "craeted desc" });
  // @ts-expect-error the title is no reference
  await commons.db.read({ table: "app/tasks", expand: ["title"] });
  // @ts-expect-error a task has no such field
  await commons.db.batch({ table: "app/tasks", writes: [{ op: "update", id: "1", record: { titel: "a" } }] });
  // @ts-expect-error a team has no title
  await commons.db.transact({ database: "app", writes: [{ table: "teams", record: { name: "a", title: "a" } }] });
  // @ts-expect-error there is no such database
  await commons.transaction("ap", () => {});
  // @ts-expect-error there is no such table
  await commons.transaction("app", (tx) => tx.get("taks", "1"));
  // @ts-expect-error a task has no such field
  await commons.transaction("app", (tx) => tx.update("tasks", "1", {}, { increment: { pionts: 1 } }));
}
