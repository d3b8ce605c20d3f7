import { begin, line, write } from "./shared.js";

export default async ({ body: { record, old } }) => {
  if (old || record.is_sale) return {};
  await begin("trigger", Number(record.id));
  await write(line("trigger", record));
  return {};
};
