/* global commons */

export default async ({ body }) => {
  const id = String(body.n);
  for (const name of ["patient", "failing", "cancelled"]) await commons.workflow(name, id).start(body);
  await commons.workflow("cancelled", id).cancel({ undo: true });
  await commons.event.publish({ topic: "subscribers", message: body });
  await commons.actor("Trial", id).begin(body);
  return {};
};
