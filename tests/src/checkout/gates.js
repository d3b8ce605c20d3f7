// The tests put this before `examples/checkout/checkout.js`. It makes each step ask the carrier for permission before and
// after its work, so that a test can hold the step there.

const declare = globalThis.workflow;

globalThis.workflow = (body) => declare((flow, order) => {
  const pass = (gate) => fetch(`${process.env.CARRIER}/${gate}`, { method: "POST", body: JSON.stringify({ order: flow.id }) });
  const gated = (name, work) => async (attempt) => {
    await pass(`before-${name}`);
    const result = await work(attempt);
    await pass(`after-${name}`);
    return result;
  };
  return body({ ...flow, step: (name, work, options) => flow.step(name, gated(name, work), options) }, order);
});
