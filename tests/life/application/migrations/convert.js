export const table = "shop/orders";

// Gives all amounts a smaller unit, and moves the city to a table of its own.
export function convert(record, { put }) {
  for (const field of Object.keys(record).filter((name) => /^(price|paid|fee)/.test(name))) record[field] *= 10;
  if (record.city) put("places", { id: record.id, city: record.city });
  delete record.city;
}
