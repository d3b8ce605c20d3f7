// Runs npm's `oidc-provider` with Apple's paths and its kind of client secret: node apple.js PORT CALLBACK_URL
// APPLE_KEY holds the application's key. A login NAME has the address NAME@relay.example.

const assert = require("node:assert/strict");
const { createPublicKey, generateKeyPairSync, verify } = require("node:crypto");
const { Provider } = require("oidc-provider");

const [port, callback] = process.argv.slice(2);
const issuer = `http://127.0.0.1:${port}`;
const client = { client_id: "photos", client_secret: "unused", token_endpoint_auth_method: "client_secret_post" };

const provider = new Provider(issuer, {
  clients: [{ ...client, redirect_uris: [callback] }],
  jwks: { keys: [generateKeyPairSync("rsa", { modulusLength: 2048 }).privateKey.export({ format: "jwk" })] },
  routes: { authorization: "/auth/authorize", token: "/auth/token", jwks: "/auth/keys" },
  pkce: { required: () => false },
  claims: { email: ["email", "email_verified"] },
  conformIdTokenClaims: false,
  findAccount: (_, sub) => ({
    accountId: sub,
    claims: () => ({ sub, email: `${sub}@relay.example`, email_verified: "true" }),
  }),
});

// Apple issues an ID token without the scope `openid`.
provider.use((context, next) => {
  if (context.path === "/auth/authorize") {
    assert.equal(context.query.response_mode, "form_post");
    context.query = { ...context.query, scope: `openid ${context.query.scope}` };
  }
  return next();
});

provider.Client.prototype.compareClientSecret = (secret) => {
  const [header, claims, signature] = secret.split(".");
  const [{ alg, kid }, { iss, sub, aud, iat, exp }] = [header, claims].map((part) => JSON.parse(Buffer.from(part, "base64url")));
  assert.deepEqual([alg, kid, iss, sub, aud], ["ES256", "KEY", "TEAM", "photos", issuer]);
  assert.ok(iat * 1000 <= Date.now() && Date.now() < exp * 1000);
  const key = { key: createPublicKey(process.env.APPLE_KEY), dsaEncoding: "ieee-p1363" };
  return verify("sha256", Buffer.from(`${header}.${claims}`), key, Buffer.from(signature, "base64url"));
};

provider.listen(Number(port), "127.0.0.1");
