/* global commons */

export const retry = "afresh";

export async function afresh({ body: { key } }) {
  await commons.wallet.debit({ id: "ann", amount: 1, reference: "video" }, { key });
  const { ok, status } = await fetch("https://server.example/");
  await commons.db.create({ table: "shop/notes", record: { status } });
  if (!ok) throw new Error("not ready");
  return {};
}
