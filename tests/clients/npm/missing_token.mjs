// node missing_token.mjs URL: in dev mode, a client whose user or token is missing is refused and is not the operator.

import assert from "node:assert/strict";

const [url] = process.argv.slice(2);
const source = await (await fetch(`${url}/client.js`)).text();
const { Commons } = await import(`data:text/javascript,${encodeURIComponent(source)}`);

async function isRefused(client) {
  const refusal = { code: 401, hint: /publishable token/ };
  await assert.rejects(client.db.read({}), refusal);
  await assert.rejects(client.db.watch({}), refusal);
  await assert.rejects(client.transaction("app", (tx) => tx.get("notes", "1")), refusal);
}

// A script whose variable is unset is still the operator, until it signs somebody in.
const script = new Commons({ url, token: undefined });
await script.db.create({ record: { secret: true } });
const ann = { email: "ann@example.com", password: "correct horse battery" };
await script.auth.signUp(ann);
await script.auth.signOut();
await isRefused(script);
assert.equal((await script.auth.signIn(ann)).email, ann.email);

for (const token of [null, "null", "undefined"]) await isRefused(new Commons({ url, token }));
globalThis.document = {};
for (const token of [undefined, ""]) await isRefused(new Commons({ url, token, storage: null }));
