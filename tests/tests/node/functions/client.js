// Uses the methods of the global `commons`. The request names the case to run.
/* global commons */

const failure = (call) => call.catch((error) => error.reason ?? error.message);

const cases = {
  async records() {
    for (const id of ["a", "b", "c"]) await commons.db.create({ table: "app/t", record: { id } }, { key: id });
    const ids = [];
    for await (const { id } of commons.db.read.items({ table: "app/t", orderBy: "id", limit: 2 })) ids.push(id);
    return ids;
  },
  async bytes() {
    const file = { project: "p", path: "/a" };
    await commons.file.upload({ ...file, content: Uint8Array.of(0, 255, 1, 254, 2).subarray(1), last: true });
    return (await commons.file.read(file)).file.content;
  },
  async stream() {
    const items = [];
    for await (const { message } of await commons.helloworld.stream({ name: "Ada", messages: 2 })) items.push(message);
    return items;
  },
  mistakes: () => Promise.all([commons.db.raed({}), commons.db.read({}, { idempotencyKey: "a" })].map(failure)),
  ownMembers: () => [typeof commons.memo, "memo" in commons, (commons.memo ??= 1), Object.assign(commons, { db: 2 }).db],
  async sharedNames() {
    const calls = [commons.actor.call({ class: "A", key: "a", method: "m" }), commons.actor.call(null, "A", "a").m()];
    const reasons = await Promise.all(calls.map(failure));
    return [reasons, (await commons.stream.listChannels()).channels, Object.keys(await commons)];
  },
  async workflow() {
    const run = commons.workflow("greet", "1");
    return [await run.start("Ada"), await run.result()];
  },
  /** Returns the endpoints that the client opens as streams. */
  async streams({ endpoints }) {
    const opened = [];
    const methods = endpoints.map(([service, name]) => commons[service][name[0].toLowerCase() + name.slice(1)]);
    commons.call = () => ({});
    commons.stream = (service, name) => [opened.push([service, name])];
    for (const method of methods) await method();
    return opened;
  },
  async unknown() {
    const calls = [commons.helloworld.call({ colour: 1 }), commons.helloworld.stream({ size: 1 })];
    return Promise.all(calls.map((call) => call.catch(({ reason }) => reason)));
  },
  setPassword: ({ user_id, password }) => commons.user.setPassword({ user_id, password }),
  update: ({ user_id, password }) => commons.user.update({ id: user_id, password }).catch(({ reason }) => reason),
};

export default async ({ body }) => ({ result: await cases[body.name](body) });
