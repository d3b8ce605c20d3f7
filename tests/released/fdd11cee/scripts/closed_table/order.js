/* global commons, workflow */

const save = () => commons.db.create({ table: "shop/orders", record: { paid: true } });
const charge = () => fetch("https://bank.example/", { method: "POST" });
const pause = () => new Promise((resolve) => setTimeout(resolve, 20_000));

const kinds = {
  charge: (flow) => flow.step("pay", () => charge().then(save), { once: true }),
  slowSave: (flow) => flow.step("pay", () => pause().then(save), { once: true }),
  slowCharge: (flow) => flow.step("pay", () => charge().then(pause).then(save), { once: true }),
  nested: (flow) => flow.step("pay", () => commons.function.call({ name: "save", request: {} }), { retries: 0 }),
  nestedCharge: (flow) => flow.step("pay", () => commons.function.call({ name: "save", request: { charges: true } }), { retries: 0 }),
};

export const order = workflow((flow) => kinds[flow.id](flow));
