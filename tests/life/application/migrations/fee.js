/* global commons, __PRICE_UNIT__ */

// This amount has the new unit already, so the conversion before this script must never see it.
export async function migrate() {
  const summary = { table: "shop/orders", id: "summary" };
  const { versions } = await commons.db.read(summary);
  await commons.db.update({ ...summary, if_version: versions[0], record: { __FEE__: __PRICE_UNIT__ } });
}
