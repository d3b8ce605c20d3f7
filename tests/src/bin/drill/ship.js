// The workflow of `orders.rs`. It must also run on the release from which the drill starts.
/* global commons, workflow */

export const ship = workflow(async (flow) => {
  /** @param {string} counter */
  const count = (counter) => commons.call("cache", "Increment", { key: `${counter}-${flow.id}`, value: 1 });
  /** Fails once after its write. @param {{ attempt: number }} step */
  const pack = async ({ attempt }) => {
    await count("packed");
    if (attempt === 1) throw new Error("the first attempt fails");
  };
  await flow.step("pack", pack, { backoff: 0.2 });
  const replayed = `${Date.now()} ${Math.random()}`;
  const stored = await flow.step("store", () => replayed);
  const approval = await flow.waitFor("approval");
  await flow.sleep("100ms");
  await flow.step("ship", () => count("shipped"));
  return { approval, replayed, stored };
});
