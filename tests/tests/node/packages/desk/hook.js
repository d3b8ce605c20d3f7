/* global commons */

export default () => commons.db.count({ table: "main/slots" });
