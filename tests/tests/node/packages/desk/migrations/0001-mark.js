/* global commons */

export const migrate = () => commons.db.create({ table: "main/marks", record: { id: "first" } });
