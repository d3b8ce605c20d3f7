// Checks the declarations of the generated client. It is compiled and never run.

import { Commons, type DbReadRequest, type DbReadResponse, type Stored, type User } from "commons-client";

interface Photo {
  id: string;
  title: string;
  width: number;
}

export async function typed(commons: Commons, file: Blob, request: DbReadRequest) {
  const titles: string[] = (await commons.db.read<Photo>(request)).records.map((photo) => photo.title);
  const untyped: DbReadResponse = await commons.db.read();
  for await (const photo of commons.db.read.items<Photo>({ limit: 10 })) titles.push(photo.title);
  for await (const page of commons.wallet.list.pages()) titles.push(page.cursor);
  for await (const { record } of await commons.db.watch<Photo>({}, { onGap() {} })) titles.push(record?.title ?? "");
  await commons.db.create<Photo>({ record: { title: "Dunes", width: 3 } });
  await commons.db.create({ record: { anything: [1] } });
  await commons.db.batch({ writes: [{ record: { n: 1 } }, { record: { n: "one" } }] });
  await commons.db.update<Photo>({ id: "1", record: { width: 4 } });
  titles.push(await commons.transaction("app", async (tx) => (await tx.get<Photo>("photos", "1"))?.title ?? ""));
  await commons.image.upload({ file, name: "dunes.png" });
  await commons.image.upload({ file: new Uint8Array(await file.arrayBuffer()), name: "dunes.png" });
  await commons.email.send({ from: "Shop", to: "ada@example.com", subject: "Dunes", attachments: [{ name: "dunes.png", content: file }] });
  const { secret } = await commons.account.createPublishableToken({ scopes: ["user"] });
  const user: User = await commons.auth.signIn({ email: "ada@example.com", password: secret });
  return [untyped, user];
}

interface Counter {
  state: { count: number };
  add(amount: number): number;
  reset(): Promise<void>;
}

export async function actors(commons: Commons) {
  const counter = commons.actor<Counter>("Counter", "visits");
  const count: number = await counter.add(1, { idempotencyKey: "once" });
  await Promise.all([counter.reset(), counter.send("add", 2), commons.actor("Any", "key").anything({}), commons.actor.list()]);
  for await (const update of counter.watch({ after: 0 })) if (update.type === "event") return update.data;
  await (await commons.actor("Any", "key").watch({ presence: true })).signal("cursor", { count });
  // @ts-expect-error the amount is a number
  await counter.add("1");
  // @ts-expect-error the state is not a method
  await counter.call("state");
}

type Tree = { name: string; children: Tree[] };

export function stored(value: Stored<{ at: Date[]; photo?: Photo; tree: Tree; pair: [Date, number]; total(): number }>) {
  const data: { at: string[]; photo?: Photo; tree: Tree; pair: [string, number] } = value;
  // @ts-expect-error A method is not stored.
  return [data, value.total()];
}

export async function workflows(commons: Commons): Promise<number> {
  await Promise.all([commons.workflow("any", "id").start(), commons.workflow.list({ status: "failed" })]);
  // @ts-expect-error the input is a text
  await commons.workflow<string>("count", "id").start(1);
  return commons.workflow<string, number>("count", "id").result();
}

export async function mistakes(commons: Commons, file: Blob) {
  // @ts-expect-error a photo has no such field
  (await commons.db.read<Photo>()).records.map((photo) => photo.height);
  // @ts-expect-error the width is a number
  await commons.db.create<Photo>({ record: { title: "Dunes", width: "3" } });
  // @ts-expect-error only a field of bytes takes a Blob
  await commons.image.upload({ name: file });
  // @ts-expect-error this endpoint has no pages
  commons.wallet.balance.pages();
  // @ts-expect-error nobody may be signed in
  return commons.auth.user.id;
}
