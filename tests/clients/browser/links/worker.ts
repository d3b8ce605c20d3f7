// Checks a worker's handlers against the types that `commons types` writes.

import type { Commons } from "commons-client";

export async function serve(client: Commons) {
  await client.serve("under-test", { URLInfo: ({ depth }) => ({ depth }) });
  // @ts-expect-error A handler under this spelling would get no calls.
  await client.serve("under-test", { UrlInfo: () => ({ depth: 1 }) });
  // @ts-expect-error The depth is a number.
  await client.serve("under-test", { URLInfo: () => ({ depth: "1" }) });
}
