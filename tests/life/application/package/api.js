/* global commons, __POINTS__ */

const write = (entry) => commons.call("host.wallet", "Credit", { amount: 1, reference: JSON.stringify(entry), visible: true });

// Only this version's declaration has the default of its factor, and admits its reply.
export async function Earn({ n, __FACTOR__: factor }) {
  const entry = { n, carrier: "package" };
  await write({ ...entry, deposit: true });
  const response = await fetch("__PARTNER__/approve", { method: "POST", body: JSON.stringify(entry) });
  if (!response.ok) throw new Error(`the partner answered ${response.status}`);
  const points = Object.fromEntries(__POINTS__.map((field) => [field, n]));
  await commons.db.create({ table: "main/entries", record: { id: String(n), ...points } });
  await write({ ...entry, price: n * factor });
  return points;
}
