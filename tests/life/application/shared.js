/* global commons, __WEIGHT_UNIT__, __PRICE_UNIT__ */

export const read = async (n) => (await commons.db.read({ table: "shop/orders", id: String(n) })).records[0];

export const line = (carrier, record) => ({
  n: Number(record.id),
  carrier,
  title: record.__TITLE__ ?? null,
  weight: record.__WEIGHT__ / __WEIGHT_UNIT__,
  price: __PRICE_UNIT__ ? record.price / __PRICE_UNIT__ : undefined,
});

export const credit = (entry) => ({ amount: 1, reference: JSON.stringify(entry), visible: true });

export const write = (entry) => commons.wallet.credit(credit(entry));

export async function post(path, body) {
  const response = await fetch(`__PARTNER__/${path}`, { method: "POST", body: JSON.stringify(body) });
  if (!response.ok) throw new Error(`the partner answered ${response.status}`);
}

// Makes a write that no retry may repeat, and then fails for as long as the partner refuses the order.
export async function begin(carrier, n) {
  await write({ n, carrier, deposit: true });
  await post("approve", { n, carrier });
}
