/* global commons */

export const retry = "afresh";

export async function afresh({ body: { key, refunds } }) {
  await commons.wallet.debit({ id: "ann", amount: 1, reference: "video" }, { key });
  const { ok, status } = await fetch("https://server.example/");
  if (refunds) {
    await commons.wallet.credit({ id: "ann", amount: 1, reference: "video" }, { key });
    throw new Error("declined");
  }
  await commons.db.create({ table: "shop/notes", record: { status } });
  if (!ok) throw new Error("not ready");
  return {};
}
