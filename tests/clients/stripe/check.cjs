// Runs the tests of packages/subscriptions with webhooks that Stripe's library signs. It then checks the package's requests,
// and the fields that it reads, against that library's types, which Stripe generates from its OpenAPI description.
//
// Usage: node check.cjs COMMONS WASM_CACHE EMPTY_FOLDER

const assert = require("node:assert/strict");
const { spawnSync } = require("node:child_process");
const fs = require("node:fs");
const path = require("node:path");
const esbuild = require("esbuild");
const Stripe = require("stripe");
const ts = require("typescript");

const [commons, cache, folder] = process.argv.slice(2);
const project = path.join(folder, "subscriptions");

/** The library's method for each route that the package uses. */
const METHODS = {
  "POST /v1/customers": "customers.create",
  "GET /v1/customers/ID": "customers.retrieve",
  "GET /v1/customers/search": "customers.search",
  "POST /v1/customers/ID": "customers.update",
  "GET /v1/prices/ID": "prices.retrieve",
  "DELETE /v1/subscription_items/ID": "subscriptionItems.del",
  "POST /v1/subscription_schedules/ID/release": "subscriptionSchedules.release",
  "DELETE /v1/customers/ID": "customers.del",
  "POST /v1/checkout/sessions": "checkout.sessions.create",
  "GET /v1/checkout/sessions/ID": "checkout.sessions.retrieve",
  "POST /v1/checkout/sessions/ID/expire": "checkout.sessions.expire",
  "GET /v1/subscriptions": "subscriptions.list",
  "POST /v1/subscriptions/ID": "subscriptions.update",
  "DELETE /v1/subscriptions/ID": "subscriptions.cancel",
  "POST /v1/billing_portal/sessions": "billingPortal.sessions.create",
};

const TESTS = `
  import Stripe from "stripe";
  const signWebhook = (signing) => Stripe.webhooks.generateTestHeaderStringAsync(signing);
  // The timeline cuts long lines.
  const recordRequest = (request) => (btoa(JSON.stringify(request)) + ";").match(/.{1,120}/g).forEach((part) => console.log("STRIPE", part));
  Object.assign(globalThis, { signWebhook, recordRequest });
  export * from "./subscriptions/tests/subscriptions.test.ts";`;

const FIELDS = `
  import Stripe from "stripe";
  import type { Session, StripeCustomer, Subscription } from "./subscriptions/api.js";
  declare const stripe: Stripe;
  (await stripe.subscriptions.list()).data satisfies (Subscription & { customer: unknown })[];
  (await stripe.checkout.sessions.retrieve("ID")) satisfies Session;
  (await stripe.customers.search({ query: "" })).data satisfies StripeCustomer[];
  (await stripe.customers.del("ID")) satisfies { id: string; object: "customer"; deleted: true };
  (await stripe.billingPortal.sessions.create({})) satisfies { url: string };`;

/** Runs the tests, and returns the distinct requests that the mock has received. */
function runTests() {
  const outfile = path.join(project, "tests/signed.test.js");
  esbuild.buildSync({ stdin: { contents: TESTS, resolveDir: folder }, outfile, bundle: true, format: "esm", minify: true });
  const env = { ...process.env, COMMONS_WASM_CACHE: cache, COMMONS_TEST_LOOPBACK_ONLY: "1", COMMONS_CONFIG: "/dev/null" };
  const args = ["test", outfile, "--strict", "--seed", "1", "--timeout", "300"];
  const { status, stdout, stderr } = spawnSync(commons, args, { env, encoding: "utf8", maxBuffer: 1 << 26 });
  assert.equal(status, 0, stdout + stderr);
  const logged = stdout.match(/(?<=STRIPE ).*/g).join("").match(/[^;]+/g);
  return [...new Set(logged)].map((request) => JSON.parse(atob(request)));
}

/** Turns a form with keys such as `line_items[0][price]` into the object that the library takes. */
function nested(form) {
  const root = {};
  for (const [key, text] of Object.entries(form)) {
    const names = key.match(/[^[\]]+/g);
    const parent = names.slice(0, -1).reduce((object, name, at) => (object[name] ??= names[at + 1] === "0" ? [] : {}), root);
    parent[names.at(-1)] = /^(true|\d+)$/.test(text) ? JSON.parse(text) : text;
  }
  return root;
}

/** Returns the request that the library makes for a call. Nothing is sent. */
async function requestOf(call) {
  let seen;
  const httpClient = Stripe.createFetchHttpClient(async (url, { method, headers, body }) => {
    const { pathname, search } = new URL(url);
    const form = Object.fromEntries(new URLSearchParams(body || search));
    seen = { route: `${method} ${pathname}`, version: new Headers(headers).get("Stripe-Version"), form };
    return Response.json({});
  });
  await new Function("stripe", `return ${call}`)(new Stripe("sk_test_1", { host: "127.0.0.1", httpClient }));
  return seen;
}

async function main() {
  fs.cpSync(path.join(__dirname, "../../../packages/subscriptions"), project, { recursive: true });
  fs.symlinkSync(process.env.NODE_PATH, path.join(folder, "node_modules"));
  const requests = runTests();
  assert.deepEqual(new Set(requests.map(({ route }) => route)), new Set(Object.keys(METHODS)));

  const calls = requests.map(({ route, form }) => `stripe.${METHODS[route]}(${route.includes("ID") ? '"ID", ' : ""}${JSON.stringify(nested(form))});`);
  assert.deepEqual(await Promise.all(calls.map(requestOf)), requests);

  const file = path.join(folder, "calls.ts");
  fs.writeFileSync(file, [FIELDS, ...calls].join("\n"));
  const program = ts.createProgram([file], { strict: true, module: ts.ModuleKind.Preserve, target: ts.ScriptTarget.ES2022, types: [] });
  const errors = ts.getPreEmitDiagnostics(program, program.getSourceFile(file));
  assert.deepEqual(errors.map(({ messageText }) => ts.flattenDiagnosticMessageText(messageText, "\n")), []);
}

main();
