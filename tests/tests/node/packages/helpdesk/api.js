/* global commons, Refusal */

const table = "desk/tickets";
const settled = (call) => call.then((reply) => ({ reply }), ({ code, reason, detail, outcome }) => ({ code, reason, detail, outcome }));
const add = async (key) => Number((await commons.cache.increment({ key, value: 1 })).value);

export const Relay = ({ service, endpoint, body }, { asUser }) => settled(asUser.call(service, endpoint, body));
export const Look = Relay;
export const Show = ({ id }, { asUser }) => asUser.db.get({ table, id });
export const Vote = (_, { asUser }) => asUser.db.create({ table: "desk/votes", record: { n: 1 } });
export const Votes = (_, { asUser }) => asUser.db.watchPage({ table: "desk/votes" });

export async function AddTask({ record, asAccount }, { asUser }) {
  const { id } = await (asAccount ? commons : asUser).db.create({ table: "desk/tasks", record });
  return commons.db.get({ table: "desk/tasks", id });
}

export async function Knock(_, { asUser }) {
  const knocks = await add("knocks");
  await asUser.db.create({ table: "desk/knocks", record: { knocks } });
  return { knocks };
}

export class Room {
  static open = ["who"];
  who() {
    return this.user.id;
  }
  close() {}
}

export const Bump = ({ database, id }, { asUser }) =>
  settled(asUser.transaction(database, async (tx) => {
    const record = await tx.get("items", id);
    await tx.update("items", id, { n: (record?.n ?? 0) + 1 });
    return { record };
  }));

/** Fails after its first write until the cache has the key `ready`. */
export async function Resume(_, { user, asUser }) {
  const { id } = await asUser.db.create({ table, record: { owner: user.id, text: "resumed" } });
  if (!(await commons.cache.get({ key: "ready" })).value) throw new Error("not ready");
  return { id, shared: await settled(asUser.db.get({ table, id: "shared" })) };
}

/** Reads until that is refused. */
export async function Wait(_, { asUser }) {
  for (;;) {
    const { code } = await settled(asUser.db.count({ table }));
    if (code) return { code };
    await add("waiting");
    await new Promise((resolve) => setTimeout(resolve, 500));
  }
}

export async function* Count({ to, key = "count", end, bytes = 0 }) {
  await add(`${key} began`);
  let n = 0;
  try {
    while (n < to) yield { n: ++n, padding: "x".repeat(bytes), undeclared: "a secret" };
    if (end === "refuse") throw new Refusal("enough", "that is all", { data: { n } });
    if (end === "throw") throw new Error("a secret");
    if (end === "misfit") yield { n: "a secret" };
  } finally {
    await commons.cache.set({ key: `${key} ended`, value: String(n) });
  }
}

export async function* Watch({ key }, { asUser, signal }) {
  try {
    for await (const { records } of await asUser.db.watchPage({ table, query: "text == $key", params: { key } })) yield* records;
  } finally {
    await commons.cache.set({ key, value: `aborted: ${signal.aborted}` });
  }
}

export const Undeclared = Count;
export const Plain = () => ({});

export async function Collect(_, { asUser }) {
  const items = [];
  for await (const { text } of await asUser.service("the-inbox").greet()) items.push(text);
  items.push((await settled(commons.service("desk-api").count({ to: 2, key: "retriable" }))).reason);
  return { items };
}

export const PassOn = () => commons.service("desk-api").count({ to: 2 });
