// A support agent for one order, whose id is the run's. A model chooses the tools, and a person approves a refund.

const { workflow, commons, process, Refusal } = /** @type {any} */ (globalThis);
const TURNS_MAX = 10;

/**
 * @typedef {{ role: string, content: string | null, tool_call_id?: string, tool_calls?: any[] }} Message
 * @typedef {object} Flow What a workflow is given. In TypeScript, `commons types` declares it.
 * @property {string} id
 * @property {<T>(name: string, work: (attempt: { key: string }) => Promise<T>, options?: object) => Promise<T>} step
 * @property {(signal: string, options: { timeout: string }) => Promise<unknown>} waitFor
 */

/** @param {string} name @param {string} description */
const tool = (name, description) => ({ type: "function", function: { name, description, parameters: { type: "object", properties: {} } } });
const tools = [tool("read_order", "Returns the customer's order."), tool("refund", "Refunds the order, if a person approves.")];

/** @param {Message[]} messages @param {string} key @returns {Promise<Message>} */
async function askModel(messages, key) {
  const { MODEL_URL, MODEL, MODEL_KEY = "none" } = process.env;
  const response = await fetch(MODEL_URL, {
    method: "POST",
    headers: { authorization: `Bearer ${MODEL_KEY}`, "content-type": "application/json", "idempotency-key": key },
    body: JSON.stringify({ model: MODEL, messages, tools }),
  });
  if (!response.ok) throw new Error(`the model answered with status ${response.status}`);
  return (await response.json()).choices[0].message;
}

/** @param {string} id */
async function readOrder(id) {
  const { record } = await commons.db.get({ table: "support/orders", id }).catch((/** @type {{ reason: string }} */ error) => {
    throw error.reason === "not_found" ? new Refusal("order_not_found", `there is no order ${id}`) : error;
  });
  return record;
}

/** The amount and the receiver come from the order, and never from the model. @param {Flow} flow */
async function refund(flow) {
  if ((await flow.waitFor("approval", { timeout: "3d" })) !== true) return { refunded: 0 };
  return flow.step("refund", async () => {
    const { customer, total } = await readOrder(flow.id);
    await commons.wallet.transfer({ from_id: "shop", to_id: customer, amount: total, reference: flow.id });
    return { refunded: total };
  });
}

export const agent = workflow(
  /** @param {Flow} flow @param {{ question: string }} input */
  async (flow, { question }) => {
    /** @type {Message[]} */
    const messages = [{ role: "user", content: question }];
    /** @type {{ refunded: number } | undefined} */
    let decision;
    for (let turn = 1; turn <= TURNS_MAX; turn++) {
      const reply = await flow.step(`model ${turn}`, ({ key }) => askModel(messages, key), { timeout: "5m", large: true });
      if (!reply.tool_calls?.length) return { answer: reply.content, refunded: decision?.refunded ?? 0 };
      messages.push(reply);
      for (const [index, call] of reply.tool_calls.entries()) {
        /** @type {object} */
        let result = { error: "there is no such tool" };
        if (call.function.name === "read_order") result = await flow.step(`read ${turn}.${index}`, () => readOrder(flow.id));
        if (call.function.name === "refund") result = decision ??= await refund(flow);
        messages.push({ role: "tool", tool_call_id: call.id, content: JSON.stringify(result) });
      }
    }
    throw new Error(`the model gave no answer in ${TURNS_MAX} turns`);
  },
  { concurrency: 200 },
);
