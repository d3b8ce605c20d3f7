/* global commons, __PRICE_UNIT__ */

// This amount has the new unit already, so the conversion before this script must never see it.
export async function migrate() {
  await commons.db.update({ table: "shop/orders", id: "summary", record: { __FEE__: __PRICE_UNIT__ } });
}
