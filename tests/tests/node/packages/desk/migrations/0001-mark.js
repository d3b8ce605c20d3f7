/* global commons */

export default () => commons.db.create({ table: "marks", record: { id: "first" } });
