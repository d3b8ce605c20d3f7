/* global Refusal, commons, workflow */

/** @param {{ body: { item: string, price: number } }} request */
export async function sell({ body: { item, price } }) {
  if (price < 0) throw new Refusal("bad_price");
  await commons.wallet.debit({ amount: price, reference: item });
  const { ok } = await fetch("https://depot.example/", { method: "POST", body: item });
  if (!ok) throw new Error("the depot is down");
  if (item === "clock") setTimeout(() => commons.cache.get({ key: item }), 1000);
  return {};
}

export const order = workflow((flow, body) => flow.step("sell", () => sell({ body }), body.options), { keep: "2d" });
