export async function Ship() {
  await commons.call("host.under-test", "Notify", { user: "ann", title: "Shipped", key: "order-1" });
  return {};
}
