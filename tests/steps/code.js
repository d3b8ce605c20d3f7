// The deployed code, which runs a body as a step or for an event.

/* global commons, workflow */

import { execute } from "./body.js";

/** @param {import("./body.js").Case & { id: string }} input @param {number} [attempt] */
function work({ id, body, hasKeys }, attempt) {
  const table = "shop/orders";
  const send = (name, method = "POST", address = "") => fetch(`https://server.example/${id}/${name}/${address}`, { method });
  const ask = (method) => async (name, address) => {
    const response = await send(name, method, address);
    if (!response.ok) throw new Error(`the server answered ${response.status}`);
    return response.text();
  };
  const move = (endpoint) => (reference) =>
    commons.call("wallet", endpoint, { id, amount: 1, reference, visible: true }, hasKeys ? { key: reference } : {});
  return execute(body, {
    id,
    attempt,
    send,
    get: ask("GET"),
    post: ask("POST"),
    pay: move("Debit"),
    refund: move("Credit"),
    read: async () => (await commons.db.read({ table, id })).records[0],
    update: (record) => commons.db.update({ table, id, record }),
    log: (text, database = "shop") => commons.db.create({ table: `${database}/log`, record: { about: id, text } }),
  });
}

export const step = workflow((flow, input) => {
  const options = { retries: 3, backoff: "2m", ...(input.retry && { retry: input.retry }) };
  return flow.step("body", ({ attempt }) => work(input, attempt), options);
});

export const trigger = ({ body }) => work(body).then(() => ({}));
