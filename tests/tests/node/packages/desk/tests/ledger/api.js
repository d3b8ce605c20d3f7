/* global commons */

export const Add = async () => void (await commons.db.create({ table: "main/lines", record: { amount: 1 } }));
