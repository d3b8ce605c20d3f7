import { commons } from "../../commons.js";

export async function GET(request) {
  const client = await commons();
  await client.auth.finishSignIn(request.url);
  return client.respond(Response.redirect(process.env.SITE_URL, 303));
}
