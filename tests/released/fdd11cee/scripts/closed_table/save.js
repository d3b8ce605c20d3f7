/* global commons */

/** @param {{ body?: { charges?: boolean } }} request */
export default async ({ body }) => {
  if (body?.charges) await fetch("https://bank.example/", { method: "POST" });
  return commons.db.create({ table: "shop/orders", record: { paid: true } });
};
