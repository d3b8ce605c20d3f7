/* global commons, workflow */

async function ship() {
  await commons.wallet.debit({ id: "ann", amount: 1, reference: "order" });
  if (!(await fetch("https://server.example/")).ok) throw new Error("not shipped");
}

export const order = workflow((flow, options) => flow.step("ship", ship, options));
export const parent = workflow((flow, options) => flow.child("order", "order", options));
