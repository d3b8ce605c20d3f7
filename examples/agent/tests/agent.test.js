// Run these with `commons test` in the project's folder.

/** Starts a run whose model asks for the refund twice. @param {any} t */
async function start(t) {
  await Promise.all(["ada", "shop"].map((id) => t.owner.wallet.create({ id })));
  await t.owner.wallet.credit({ id: "shop", amount: 1000, reference: "sales" });
  await t.owner.db.create({ table: "support/orders", record: { id: "order-1", customer: "ada", total: 300 } });
  t.onFetch("http://localhost:3000/v1/chat/completions", async (request) => {
    const { messages } = await request.json();
    await new Promise((resolve) => setTimeout(resolve, 60_000));
    const calls = ["read_order", "refund", "refund"].map((name, index) => ({ id: `call-${index}`, function: { name } }));
    return Response.json({ choices: [{ message: messages.length === 1 ? { tool_calls: calls } : { content: "Done." } }] });
  });
  const run = t.owner.workflow("agent", "order-1");
  await run.start({ question: "My vase arrived broken." });
  return run;
}

/** @param {any} t */
export async function anApprovedRefundIsPaidOnce(t) {
  const run = await start(t);
  await run.signal("approval", true);
  t.equal(await run.result(), { answer: "Done.", refunded: 300 });
  t.equal(Number((await t.owner.wallet.balance({ id: "ada" })).balance), 300);
}

/** @param {any} t */
export async function nothingIsPaidWithoutAnApproval(t) {
  const run = await start(t);
  t.equal(await run.result(), { answer: "Done.", refunded: 0 });
  t.equal(Number((await t.owner.wallet.balance({ id: "ada" })).balance), 0);
}
