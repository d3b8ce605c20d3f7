/* global $apis, NotFoundError, onRecordAfterCreateSuccess, routerAdd */
routerAdd("POST", "/show", (e) => {
  const request = e.requestInfo();
  const record = e.app.findRecordById("tasks", request.body.id);
  if (!e.app.canAccessRecord(record, request, record.collection().viewRule)) throw new NotFoundError();
  return e.json(200, { found: record.id });
}, $apis.requireAuth());

onRecordAfterCreateSuccess((e) => {
  e.record.set("words", e.record.getString("text").split(" ").length);
  e.record.set("is_waiting", false);
  e.app.save(e.record);
  e.next();
}, "docs");
