// Takes an order from the payment to the parcel. The cluster continues it after any failure.

/**
 * @typedef {{ user: string, total: number, address: string }} Order
 * @typedef {object} Flow What a workflow is given. In TypeScript, `commons types` declares it.
 * @property {string} id
 * @property {<T>(name: string, work: () => Promise<T>, options?: { once?: boolean, cancellable?: boolean }) => Promise<T>} step
 * @property {(signal: string, options: { timeout: string }) => Promise<unknown>} waitFor
 */

const { workflow, commons, process, Refusal } = /** @type {any} */ (globalThis);
/** A larger order waits for a person's approval. */
const APPROVAL_ABOVE = 100;

export const checkout = workflow(async (/** @type {Flow} */ flow, /** @type {Order} */ order) => {
  /** @type {(from: string, to: string) => Promise<unknown>} */
  const transfer = (from, to) =>
    commons.wallet.transfer({ from_id: from, to_id: to, amount: order.total, reference: flow.id });

  await flow.step("charge", () => transfer(order.user, "shop"));
  const isApproved = order.total <= APPROVAL_ABOVE || (await approval(flow));
  const outcome = isApproved ? await ship(flow, order) : { status: "refunded" };
  if (outcome.status === "refunded") await flow.step("refund", () => transfer("shop", order.user), { cancellable: false });

  const record = { id: flow.id, user: order.user, total: order.total, ...outcome };
  await flow.step("record", () => commons.db.create({ table: "shop/orders", record }), { cancellable: false });
  return outcome;
});

/** A cancellation with `undo` counts as a rejection, so the customer gets the money back. @param {Flow} flow */
async function approval(flow) {
  try {
    return (await flow.waitFor("approval", { timeout: "3d" })) === true;
  } catch (error) {
    if (Reflect.get(Object(error), "reason") !== "run_cancelled") throw error;
    return false;
  }
}

/**
 * The carrier sends a parcel for every request, so this step must never be repeated.
 * @param {Flow} flow
 * @param {Order} order
 * @returns {Promise<{ status: string, parcel?: string }>}
 */
async function ship(flow, { address }) {
  const book = async () => {
    const body = JSON.stringify({ order: flow.id, address });
    const response = await fetch(`${process.env.CARRIER}/parcels`, { method: "POST", body });
    if (response.status === 422) throw new Refusal("undeliverable", "The carrier does not serve this address.");
    if (!response.ok) throw new Error(`The carrier answered ${response.status}.`);
    return (await response.json()).parcel;
  };
  try {
    return { status: "shipped", parcel: await flow.step("ship", book, { once: true, cancellable: false }) };
  } catch (error) {
    // Only a refusal proves that no parcel is on its way. After any other error, a refund could give the goods away.
    return { status: Reflect.get(Object(error), "reason") === "undeliverable" ? "refunded" : "ask_carrier" };
  }
}
