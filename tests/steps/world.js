// Runs cases in the real engine against a server that fails, and collects their effects.

import { EDIT, ORDER } from "./body.js";

/**
 * @typedef {object} Ending
 * @property {string} [status] The status of the run.
 * @property {string} [error]
 * @property {string[]} [warnings]
 * @property {Record<string, unknown>} order
 * @property {string[]} payments
 * @property {string[]} accepted The name and address of each `POST` that the server has accepted.
 */

const ORDERS = "shop/orders";

export class World {
  #t;
  #servers = new Map();

  /** @param {any} t */
  constructor(t) {
    this.#t = t;
    t.onFetch("https://server.example/", (request) => this.#answer(request));
  }

  /** @param {Request} request */
  #answer({ url, method }) {
    const [id, name, address] = url.split("/").slice(3);
    const { down, breaks, accepted } = this.#servers.get(id);
    if (down[name]-- > 0) return breaks ? Response.error() : new Response(`${down[name] + 1} to go`, { status: 503 });
    if (method === "POST") accepted.push(`${name} ${address}`.trim());
    return new Response(name);
  }

  /** Runs cases until their retries are over, and returns their ids. @param {import("./body.js").Case[]} cases */
  async run(cases) {
    const ids = await Promise.all(cases.map((one) => this.#start(one)));
    await this.#t.advance("1m");
    const edited = ids.filter((_, index) => cases[index].isEdited);
    await Promise.all(edited.map((id) => this.#t.owner.db.update({ table: ORDERS, id, record: EDIT })));
    await this.#t.advance("20m");
    return ids;
  }

  /** @param {import("./body.js").Case} one */
  async #start({ down, breaks, isTrigger, body, retry, hasKeys }) {
    const { db, wallet, event, workflow } = this.#t.owner;
    const id = `case-${this.#servers.size}`;
    this.#servers.set(id, { down: { ...down }, breaks, isTrigger, accepted: [] });
    await db.create({ table: ORDERS, record: { id, ...ORDER } });
    await wallet.create({ id });
    await wallet.credit({ id, amount: 1000, reference: "start", visible: true });
    const input = { id, body, retry, hasKeys };
    await (isTrigger ? event.publish({ topic: "bodies", message: input }) : workflow.start({ name: "step", id, input }));
    return id;
  }

  /** @param {string} id @returns {Promise<Ending>} */
  async ending(id) {
    const { db, wallet, workflow } = this.#t.owner;
    const { accepted, isTrigger } = this.#servers.get(id);
    const { status, error, warnings } = isTrigger ? {} : await workflow.status({ name: "step", id });
    const { records } = await db.read({ table: ORDERS, id });
    const { transactions } = await wallet.transactions({ id });
    const payments = transactions.map(({ reference }) => reference).filter((reference) => reference !== "start");
    return { status, error, warnings, order: records[0], payments: payments.sort(), accepted: [...accepted] };
  }

  /** Returns the sorted texts that a case has logged. @param {string} id */
  async logged(id) {
    const read = (table) => this.#t.owner.db.read({ table, query: "about == $id", params: { id } });
    const replies = await Promise.all(["shop/log", "audit/log"].map(read));
    return replies.flatMap(({ records }) => records.map(({ text }) => text)).sort();
  }
}
