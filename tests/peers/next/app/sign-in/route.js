import { commons } from "../../commons.js";

export async function GET() {
  const client = await commons();
  const url = await client.auth.signInUrl("google", { redirectUrl: `${process.env.SITE_URL}/signed-in` });
  return client.respond(Response.redirect(url, 303));
}
