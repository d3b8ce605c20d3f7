/* global commons, workflow */

const save = () => commons.db.create({ table: "shop/orders", record: { paid: true } });
const charge = () => fetch("https://bank.example/", { method: "POST" });
const pause = () => new Promise((resolve) => setTimeout(resolve, 20_000));
const note = () => commons.db.create({ table: "shop/notes", record: { text: crypto.randomUUID() } });
const read = (table) => commons.db.read({ table });
const chargeFor = (body) => fetch("https://bank.example/", { method: "POST", body });
const once = (body) => (flow) => flow.step("pay", body, { once: true });

const kinds = {
  charge: (flow) => flow.step("pay", () => charge().then(save), { once: true }),
  slowSave: (flow) => flow.step("pay", () => pause().then(save), { once: true }),
  slowCharge: (flow) => flow.step("pay", () => charge().then(pause).then(save), { once: true }),
  elsewhere: once(() => charge().then(note)),
  readsFirst: once(() => read("shop/orders").then(charge).then(save)),
  parallel: once(async () => void (await Promise.all([charge(), save()]))),
  callsFunction: once(() => charge().then(() => commons.function.call({ name: "save", request: {} }))),
  busy: once(async () => {
    await read("shop/notes");
    await note();
    await chargeFor(crypto.randomUUID());
    await save();
  }),
  nested: (flow) => flow.step("pay", () => commons.function.call({ name: "save", request: {} }), { retries: 0 }),
  nestedCharge: (flow) => flow.step("pay", () => commons.function.call({ name: "save", request: { charges: true } }), { retries: 0 }),
};

export const order = workflow((flow) => kinds[flow.id](flow));
