// Code whose writes have no keys. Each task can run as a function, for an event, or as a step.
/* global commons, workflow */

async function notify(url, body) {
  const response = await fetch(url, { method: "POST", body: JSON.stringify(body) });
  if (!response.ok) throw new Error(`${url} answered ${response.status}`);
  return response.json();
}

const tasks = {
  async checkout({ who, url }) {
    const order = await commons.transaction("shop", async (tx) => {
      const stock = await tx.get("stock", who);
      if (stock.left < 1) throw new Error("sold out");
      const order = { id: crypto.randomUUID(), who, placed: new Date().toISOString() };
      tx.update("stock", who, { left: stock.left - 1 });
      tx.create("orders", order);
      return order;
    });
    await commons.call("wallet", "Debit", { id: who, amount: 3, reference: `${order.id} at ${Date.now()}` });
    const { receipt } = await notify(url, order);
    const text_body = `Thank you for the order ${order.id}. Receipt: ${receipt}. Lucky number: ${Math.random()}`;
    await commons.call("email", "Send", { to: `${who}@example.com`, from: "Shop", subject: "Your order", text_body });
    return order;
  },

  async wages({ who, url, together }) {
    const unpaid = { table: "shop/wages", query: "paid == false and who == $who", params: { who } };
    const { records } = await commons.call("db", "Read", unpaid);
    const pay = async ({ id }) => {
      await commons.call("wallet", "Credit", { id, amount: 100, reference: `wage at ${Date.now()}` });
      const { receipt } = await notify(url, { id });
      await commons.call("db", "Update", { table: "shop/wages", id, record: { paid: true, receipt } });
    };
    if (together) await Promise.all(records.map(pay));
    else for (const record of records) await pay(record);
    return { paid: records.length };
  },
};

export const handle = ({ body }) => tasks[body.task](body);
export const run = workflow((flow, input) => flow.step("task", () => tasks[input.task](input)));
