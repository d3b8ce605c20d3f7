// Receives Stripe's events. They come twice, late and out of order, and their times are whole seconds, so they cannot be
// sorted. An event is therefore used only to learn which customer to read from Stripe again.

const TOLERANCE_SECONDS = 300;
const SIGNATURES_MAX = 8;

export default {
  async fetch(request: Request) {
    const secret = process.env.STRIPE_WEBHOOK_SECRET;
    if (!secret) throw new Error("Set STRIPE_WEBHOOK_SECRET in the installation's env.");
    const body = await request.text();
    if (!(await isSigned(body, request.headers.get("Stripe-Signature") ?? "", secret))) {
      return new Response("The signature is wrong or too old.", { status: 400 });
    }

    const object: { object: string; id?: string; customer?: string | null } | undefined = JSON.parse(body).data?.object;
    const id = object?.object === "customer" ? object.id : object?.customer;
    if (id) {
      const { records } = await commons.db.read({ table: "main/customers", query: "stripe_id == $id", params: { id } });
      // If this fails, Stripe gets a 500 and sends the event again.
      await commons.function.call({ name: "sync", request: records[0] ? { user: records[0].id } : { stripe_id: id } });
    }
    return Response.json({ received: true });
  },
};

/** The header has one time, and a signature for each secret that is valid while Stripe rotates them. */
async function isSigned(body: string, header: string, secret: string) {
  const values = (prefix: string) => header.split(",").flatMap((part) => (part.startsWith(prefix) ? [part.slice(prefix.length)] : []));
  const [time] = values("t=");
  if (!(Math.abs(Date.now() / 1000 - Number(time)) <= TOLERANCE_SECONDS)) return false;

  const utf8 = new TextEncoder();
  const key = await crypto.subtle.importKey("raw", utf8.encode(secret), { name: "HMAC", hash: "SHA-256" }, false, ["verify"]);
  for (const hex of values("v1=").slice(0, SIGNATURES_MAX)) {
    const signature = Uint8Array.from(hex.match(/../g) ?? [], (pair) => parseInt(pair, 16));
    if (await crypto.subtle.verify("HMAC", key, signature, utf8.encode(`${time}.${body}`))) return true;
  }
  return false;
}
