/* global Collection, Record, migrate */
// The collections have the fields, rules and indexes of the tables that Commons gets.
migrate((app) => {
  const settings = app.settings();
  // By default, every request is also written to a second database.
  settings.logs.maxDays = 0;
  settings.batch.enabled = true;
  settings.batch.maxRequests = 100;
  settings.batch.timeout = 60;
  app.save(settings);

  const own = "owner = @request.auth.id";
  /** @param {string} name */
  const text = (name) => ({ name, type: "text" });
  /** @param {string} name */
  const number = (name) => ({ name, type: "number" });
  app.save(new Collection({
    name: "notes",
    type: "base",
    listRule: own,
    fields: [text("owner"), text("folder"), number("score"), text("text")],
    indexes: ["CREATE INDEX notes_by_owner ON notes (owner)"],
  }));
  app.save(new Collection({
    name: "tasks",
    type: "base",
    viewRule: own,
    createRule: own,
    fields: [text("owner"), text("status"), number("score"), text("title")],
    indexes: [
      "CREATE INDEX tasks_by_owner ON tasks (owner)",
      "CREATE INDEX tasks_by_status ON tasks (owner, status, score)",
    ],
  }));
  app.save(new Collection({
    name: "docs",
    type: "base",
    fields: [text("text"), number("words"), { name: "is_waiting", type: "bool" }],
    indexes: ["CREATE INDEX docs_by_waiting ON docs (is_waiting)"],
  }));

  // Without a superuser, the server would try to open its installer in a browser.
  for (const collection of ["_superusers", "users"]) {
    const record = new Record(app.findCollectionByNameOrId(collection));
    record.setEmail("ann@example.com");
    record.setPassword("a long password");
    app.save(record);
  }
});
