/* global commons, __WEIGHT_UNITS__, __PRICE_UNIT__, __IS_SPLIT__, __CONSTANT_FIELDS__ */

export default async ({ body: { n, is_sale } }) => {
  const id = String(n);
  const city = `City ${n}`;
  const weights = Object.fromEntries(Object.entries(__WEIGHT_UNITS__).map(([field, unit]) => [field, n * unit]));
  const record = { id, is_sale, __TITLE__: `Order ${n}`, __NOTE__: `Note ${n}`, ...weights, ...__CONSTANT_FIELDS__ };
  Object.assign(record, __IS_SPLIT__ ? { price: n * __PRICE_UNIT__ } : { price: id, city });
  const writes = [
    { op: "create", table: "orders", record },
    { op: "update", table: "orders", id: "summary", record: { last: n, ...weights }, increment: { count: 1 } },
    { op: "create", table: "pictures", record: { id, __SHAPE__: [n, 1, -2] } },
  ];
  if (__IS_SPLIT__) writes.push({ op: "create", table: "places", record: { id, city } });
  await commons.db.transact({ database: "shop", writes });
  return {};
};
