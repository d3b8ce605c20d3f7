/* global commons */

export default () => commons.db.create({ table: "shop/orders", record: { paid: true } });
