/* global CASES */

export default async (t) => {
  for (const [title, calls] of Object.entries(CASES)) {
    for (const [name, body, id, expected] of calls) {
      const [service, endpoint] = name.split(".");
      const answer = await t.owner[service][endpoint](body, { idempotencyKey: id || undefined }).catch((error) => error);
      for (const [path, value] of Object.entries(expected)) {
        t.equal(path.split("/").reduce((part, field) => part?.[field], answer) ?? null, value, `${title}: ${name}: ${path}`);
      }
    }
  }
};
