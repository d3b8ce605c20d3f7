const Stripe = require("stripe");

exports.observe = async ({ body }) => {
  const { hostname: host, port } = new URL(body.server);
  const stripe = new Stripe("sk_test_1", { host, port, protocol: "http" });
  const payload = JSON.stringify({ id: "evt_1", object: "event", type: "charge.succeeded" });
  const header = await stripe.webhooks.generateTestHeaderStringAsync({ payload, secret: "whsec_1" });
  const check = (text) => stripe.webhooks.constructEventAsync(text, header, "whsec_1").catch((error) => error.type);
  return {
    webhook: [await check(payload), await check(`${payload} `)],
    created: await stripe.customers.create({ name: "Åsa", metadata: { plan: "pro" } }),
    missing: await stripe.customers.retrieve("cus_0").catch((error) => [error.type, error.statusCode, error.message]),
  };
};
