/* global commons */
import { begin, line, read, write } from "./shared.js";

export default async ({ body: { n } }) => {
  const record = await read(n);
  await begin("function", n);
  await commons.db.update({ table: "shop/orders", id: record.id, record: { paid: Number(record.price) } });
  await write(line("function", record));
  return {};
};
