/* global commons, workflow */

/** Sends a gift card to a user who has referred a friend, once the friend can no longer ask for a refund. */
export const reward = workflow(async (flow, { user, email }) => {
  if (await flow.waitFor("refunded", { timeout: "14d" })) return "withdrawn";
  const order = async () => {
    const response = await fetch("https://cards.example/orders", { method: "POST", body: JSON.stringify({ email, amount: 25 }) });
    if (!response.ok) throw new Error(`the supplier answered ${response.status}`);
    return response.json();
  };
  const card = await flow.step("order the card", order, { once: true });
  await flow.step("record it", () => commons.call("db", "Create", { table: "app/rewards", record: { user, card: card.id } }));
  return "sent";
});
