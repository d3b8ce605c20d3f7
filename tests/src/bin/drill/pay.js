// The function of `orders.rs`. It must also run on the release from which the drill starts.
/* global commons */

/** Fails between its writes until the order is approved. @param {{ body: { order: string } }} request */
export async function pay({ body: { order } }) {
  await commons.call("cache", "Increment", { key: `reserved-${order}`, value: 1 });
  const { id } = await commons.call("db", "Create", { table: "shop/payments", record: { purchase: order } });
  const approval = await commons.call("cache", "Get", { key: `approved-${order}` });
  if (approval.value !== "yes") throw new Error("the order is not approved");
  await commons.call("cache", "Increment", { key: `paid-${order}`, value: 1 });
  return { id, receipt: crypto.randomUUID() };
}
