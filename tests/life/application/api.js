import { begin, line, write } from "./shared.js";

/** @type {import("commons-client").EndpointHandler<{ n: number }, {}>} */
export async function Tip({ n }, { asUser }) {
  await begin("endpoint", n);
  // A retry must still have its user, although the access token of its first attempt has expired.
  await asUser.db.count({ table: "shop/posts" });
  await write({ n, carrier: "endpoint" });
}

/** Later updates of the record must not wake it. @type {import("commons-client").TriggerHandler<any>} */
export async function __DECLARED__({ record }) {
  if (record.is_sale) return;
  await begin("declared", Number(record.id));
  await write(line("declared", record));
}
