import { commons } from "../../commons.js";

export async function GET() {
  const client = await commons();
  return client.respond(new Response(await client.auth.accessToken()));
}
