import { forRequest } from "commons-client/server";
import { cookies, headers } from "next/headers";

export const settings = { url: process.env.COMMONS_URL, token: process.env.COMMONS_PUBLISHABLE_TOKEN };

export async function commons() {
  const all = new Headers(await headers());
  // After a server action, only `cookies()` has what the action has set.
  all.set("Cookie", String(await cookies()));
  return forRequest(settings, { headers: all });
}
