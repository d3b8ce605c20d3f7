/* global commons */

const order = { table: "shop/orders", id: "a" };
const price = { id: "ann", amount: 1, reference: "order" };
const note = (text) => commons.db.create({ table: "shop/notes", record: { text } });

async function post(path = "", signal = undefined) {
  const { ok } = await fetch(`https://server.example/${path}`, { method: "POST", signal });
  if (!ok) throw new Error("the server has failed");
}

async function refundUnless(deliver) {
  await commons.wallet.debit(price);
  await deliver().catch(async (error) => {
    await commons.wallet.credit(price);
    throw error;
  });
}

async function afterRead(write) {
  await commons.db.read({ table: order.table });
  await note("sending");
  await post();
  await write();
}

const sent = { op: "update", id: order.id, record: { status: "sent" } };
const tasks = {
  abort: () => refundUnless(() => post("", AbortSignal.timeout(1000))),
  race: () => refundUnless(() => Promise.race([post(), new Promise((_, reject) => setTimeout(reject, 1000, new Error("late")))])),
  raceAndMiss: () => tasks.race().finally(() => commons.db.get({ ...order, id: "missing" })),
  batch: () => afterRead(() => commons.db.batch({ table: order.table, writes: [sent] })),
  transact: () => afterRead(() => commons.db.transact({ database: "shop", writes: [{ ...sent, table: "orders" }, { ...sent, ...order }] })),
  parallel: () => afterRead(() => Promise.all([{ status: "sent" }, { n: 1 }].map((record) => commons.db.update({ ...order, record })))),
  delete: () => afterRead(() => commons.db.delete(order)),
  increment: () => afterRead(() => commons.db.update({ ...order, increment: { n: 1 } })),
  async expand() {
    const { id } = await commons.db.create({ table: "shop/notes", record: { order: order.id } });
    await commons.db.get({ table: "shop/notes", id, expand: ["order"] });
    await note("sending");
    await post();
    await commons.db.update({ ...order, record: sent.record });
  },
  async sql() {
    await commons.db.sql({ database: "shop", sql: "select id, status from orders" });
    await note("sending");
    await post();
    await commons.db.update({ ...order, record: sent.record });
  },
  async sqlWithoutIds() {
    await commons.db.sql({ database: "shop", sql: "select status from orders union all select 'a'" });
    await note("sending");
    await post();
    await commons.db.update({ ...order, record: sent.record });
  },
  async declined() {
    await commons.wallet.debit(price);
    await post("deliver");
    await commons.wallet.credit(price);
    await post();
  },
  alert: () => refundUnless(post).finally(() => commons.db.get(order).then(() => post("alert"))),
  async charge() {
    await post("charge");
    await note("charged");
    await post();
  },
};

export const resumed = ({ body }) => tasks[body.task]().then(() => ({}));
