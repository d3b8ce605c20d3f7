// Runs npm's `oidc-provider` on loopback: node provider.js PORT CLIENTS_JSON
// Its development login page takes any password. A login NAME has the address NAME@example.com, which is verified
// unless the name is `unverified`.

const { generateKeyPairSync } = require("node:crypto");
const { Provider } = require("oidc-provider");

const [port, clients] = process.argv.slice(2);
const key = (type, options) => generateKeyPairSync(type, options).privateKey.export({ format: "jwk" });

const provider = new Provider(`http://127.0.0.1:${port}`, {
  clients: JSON.parse(clients),
  jwks: { keys: [key("rsa", { modulusLength: 2048 }), key("ec", { namedCurve: "P-256" })] },
  pkce: { required: () => true },
  claims: { email: ["email", "email_verified"] },
  findAccount: (_, sub) => ({
    accountId: sub,
    claims: () => ({ sub, email: `${sub}@example.com`, email_verified: sub !== "unverified" }),
  }),
});
provider.listen(Number(port), "127.0.0.1");
