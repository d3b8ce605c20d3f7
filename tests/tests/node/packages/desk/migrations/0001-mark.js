/* global commons */

export const migrate = () => commons.db.create({ table: "marks", record: { id: "first" } });
