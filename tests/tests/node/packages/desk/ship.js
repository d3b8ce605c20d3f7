/* global commons, workflow */

export const ship = workflow(async (flow) => {
  if (!(await flow.waitFor("go", { timeout: "3d" }))) throw new Error("nobody approved");
  await flow.step("pay", () => commons.call("host.wallet", "Credit", { amount: 100, reference: flow.id }), { once: true });
});
