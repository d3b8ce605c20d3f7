/* global commons */

export const Add = async () => void (await commons.db.create({ table: "lines", record: { amount: 1 } }));
