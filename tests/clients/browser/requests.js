// The console and the command line lead from a response's id to the line of a workflow that threw, on three nodes.

const assert = require("node:assert/strict");
const { execFileSync, spawn } = require("node:child_process");
const { createInterface } = require("node:readline");
const { address, token, more: [otherAddress, binary, listen], withPage, inspect } = require("./chromium.js");

/** Users' data that must stay text. */
const MARKUP = "<img src=x onerror=alert(1)>";
const WIDTHS = process.env.CONSOLE_WIDTHS?.split(",").map(Number);
const WORKFLOW = `export const checkout = workflow(async (flow, order) => {
  await flow.step("reserve", () => commons.call("db", "Create", { table: "shop/orders", record: order }));
  await flow.step("ship", () => {
    if (!order.street) throw new Error("no street for " + order.name);
  }, { retries: 1, backoff: "10ms" });
});`;
const FUNCTION = `export default {
  async fetch(request) {
    if (request.method !== "POST") return new Response("", { status: 503 });
    const { records } = await commons.call("db", "Read", { table: "stock", query: "left > 0" });
    console.log(records.length, "in stock");
    return Response.json(await commons.call("workflow", "Start", { name: "checkout", input: await request.json() }));
  },
};`;

/** A node first compiles its JavaScript engine, so a deployment may have to be repeated. */
async function api(key, endpoint, body, tries = 20) {
  const response = await fetch(`${otherAddress}/v1/${endpoint}`, { method: "POST", body: JSON.stringify(body), headers: { Authorization: `Bearer ${key}` } });
  if (response.status >= 503 && tries > 0) return api(key, endpoint, body, tries - 1);
  assert.ok(response.ok, await response.clone().text());
  return response.json();
}

/** Returns a developer's token, which lacks `admin`, and a function that makes a request and returns its id. */
async function deploy() {
  await api(token, "account/Create", { account: "shop" });
  const { secret } = await api(token, "account/CreateToken", { account: "shop", scopes: ["*", "account:read"] });
  await api(secret, "db/SetSchema", { database: "shop", tables: { orders: {} } });
  for (const left of [0, 1, 2]) await api(secret, "db/Create", { table: "stock", record: { left } });
  await api(secret, "workflow/Deploy", { source: WORKFLOW });
  const deployed = await api(secret, "function/Deploy", { name: "order", runtime: "js", source: FUNCTION });
  const url = otherAddress + new URL(deployed.function.url).pathname.replace(/\/$/, "");
  return [secret, async (path, options) => (await fetch(url + path, options)).headers.get("Commons-Trace-Id")];
}

async function useTheCommandLine(secret, id, visit) {
  const command = ["--node", listen, "--token", secret, "requests"];
  const run = (...args) => execFileSync(binary, [...command, ...args], { encoding: "utf8" });
  assert.match(run("-o", "table", id), /POST \/cart.*db\.Read table=stock rows=3.*step ship.*no street for.*function\.js:4:/s);
  assert.match(run("-o", "table", "--failed", "--path", "/cart"), new RegExp(`^\\S+ ${id} 200 .*POST /cart function:order \\(caused a failure\\)\n$`));
  assert.match(run("-o", "table", "--function", "Order", "--path", "cart"), new RegExp(id));
  const follower = spawn(binary, [...command, "-f", "-o", "json", "--function", "order", "--status", "503"], { timeout: 60_000 });
  try {
    const lines = createInterface(follower.stdout)[Symbol.asyncIterator]();
    const next = async () => JSON.parse((await lines.next()).value);
    assert.equal((await next()).path, "/closed");
    for (const path of ["/second", "/third"]) assert.equal(await visit(path), (await next()).id);
  } finally {
    follower.kill();
  }
}

withPage(async (page, refusals) => {
  const row = (text) => page.getByRole("row").filter({ hasText: text }).first();
  const enter = async (label, text) => {
    await page.getByLabel(label, { exact: true }).fill(text);
    await page.keyboard.press("Enter");
  };
  const [secret, visit] = await deploy();
  const id = await visit("/cart?coupon=private", { method: "POST", body: JSON.stringify({ name: MARKUP }) });
  await visit("/closed");

  await page.goto(`${address}/#/calls`);
  await enter("Token", secret);
  await enter("Trace id", id);
  await page.locator("mark").getByText(/4 +if \(!order.street\) throw/).first().waitFor();
  for (const text of [/db.Read.*stock.*3 rows examined/, "2 in stock", /db.Create.*orders/, `no street for ${MARKUP}`]) await row(text).waitFor();
  assert.doesNotMatch(await page.locator("main").textContent(), /private/);
  await inspect(page, "request", WIDTHS);
  await page.getByRole("link", { name: "Open the run" }).first().click();
  await row(/ship.*Failed/).waitFor();

  await page.getByRole("link", { name: "Requests" }).click();
  await Promise.all([row(/POST \/cart.*function order.*200.*Caused a failure/).waitFor(), row(/GET \/closed.*503/).waitFor()]);
  for (const name of ["Rate", "Errors", "Latency"]) await page.getByRole("img", { name: new RegExp(`^${name}, at most [1-9]`) }).waitFor();
  await inspect(page, "requests", WIDTHS);
  await enter("App or function", "order");
  await row("db.Create").waitFor({ state: "detached" });
  await enter("Path begins with", "/cart");
  await row("/closed").waitFor({ state: "detached" });
  await page.getByRole("link", { name: "POST /cart" }).click();
  await page.getByRole("heading", { name: id }).waitFor();
  refusals.push(/^404 .*ReadTrace/);
  await enter("Trace id", "1".repeat(32));
  await page.getByRole("alert").waitFor();

  await useTheCommandLine(secret, id, visit);
});
