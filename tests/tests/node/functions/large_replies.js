// Makes the largest calls of the catalogue, and returns how much has arrived.
/* global commons, workflow */

const sum = (items, size) => items.reduce((total, item) => total + size(item), 0);
const embed = async () => (await commons.ai.embed({ texts: Array(100).fill("text") })).vectors;
const escaped = () => commons.cache.getMany({ keys: Array(4).fill("escaped") });

const tasks = {
  embed: async () => sum(await embed(), (vector) => vector.length),
  space: async () => (await commons.space.read({ name: "largest" })).object.data.length,
  file: async () => (await commons.file.read({ project: "p", path: "largest" })).file.content.length,
  cache: async () => sum((await escaped()).results, (found) => found.value.length),
  async attach({ bytes }) {
    const attachments = [{ name: "photo.jpg", content: new Uint8Array(bytes) }];
    await commons.email.send({ from: "Shop", to: "ann@example.com", subject: "Photo", text_body: "Here it is.", attachments });
    return bytes;
  },
  set: ({ bytes }) => commons.cache.set({ key: "a", value: "x".repeat(bytes) }).catch((error) => error.reason),
  // The first attempt fails after a write that depends on the reply.
  async retried({ key, gate }) {
    const value = String((await embed())[99][0]);
    await commons.cache.set({ key: `${key} first`, value });
    if ((await (await fetch(`${gate}/${key}`)).json()) === 1) throw new Error("the first attempt fails");
    await commons.cache.set({ key, value });
  },
};

export const handle = async ({ body }) => ({ size: await tasks[body.task](body) });
export const run = workflow((flow, input) => flow.step("embed", () => tasks.retried(input)));
