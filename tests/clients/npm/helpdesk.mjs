// The clients of the project `helpdesk`, for a script with the arguments URL TOKEN.

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";

export const [url, token] = process.argv.slice(2);
const source = await (await fetch(`${url}/client.js`)).text();
const { Commons } = await import(`data:text/javascript,${encodeURIComponent(`${source}\n//# sourceURL=client.js`)}`);
export const owner = new Commons({ url, token, timeoutMs: 120_000 });
const { secret } = await owner.account.createPublishableToken({ scopes: ["*"] });

export const page = (options) => new Commons({ url, token: secret, timeoutMs: 120_000, onWarning() {}, ...options });

export async function member(options) {
  const client = page(options);
  await client.auth.signInAsGuest();
  return client;
}

/** Waits until a handler has set a key of the cache, and returns its value. */
export async function cached(key) {
  for (let tries = 0; tries < 1200; tries++) {
    const { value } = await owner.cache.get({ key });
    if (value) return value;
    await sleep(100);
  }
  assert.fail(`the key ${key} was never set`);
}
