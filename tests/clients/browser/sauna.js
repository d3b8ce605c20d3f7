// Pushes a copy of examples/sauna, and lets fifty users race for five places while a node is killed. The arguments after
// the usual ones are the copy's folder, the `commons` binary, a node's RPC address, the pid to kill, and the URLs of the nodes.

const assert = require("node:assert/strict");
const { execFileSync } = require("node:child_process");
const { once } = require("node:events");
const { readFileSync, writeFileSync } = require("node:fs");
const { createServer } = require("node:http");
const { dirname, join } = require("node:path");
const { text } = require("node:stream/consumers");
const { address, token, more, withPage, inspect } = require("./chromium.js");

const [project, binary, rpcAddress, victim, ...nodes] = more;
const env = { COMMONS_WASM_CACHE: join(dirname(binary), "wasm-cache"), ...process.env, COMMONS_NODE: rpcAddress, COMMONS_TOKEN: token };
const commons = (...args) => execFileSync(binary, args, { env, encoding: "utf8" });
const shows = (page, selector, text) => page.locator(selector).getByText(text).waitFor();

/** Starts a stand-in for Stripe with one customer, who pays by visiting the checkout's URL. */
async function startStripe() {
  let [hasPaid, returnUrl] = [false, ""];
  const server = createServer(async (request, response) => {
    returnUrl = new URLSearchParams(await text(request)).get("success_url") ?? returnUrl;
    if (request.url === "/pay") {
      hasPaid = true;
      return response.writeHead(303, { location: returnUrl }).end();
    }
    const item = { price: { id: "price_member" }, current_period_end: Math.floor(Date.now() / 1000) + 86_400 };
    const reply = {
      customers: request.url.startsWith("/v1/customers/search") ? { data: [] } : { id: "cus_1" },
      checkout: { id: "cs_1", url: `${url}/pay`, status: hasPaid ? "complete" : "open" },
      subscriptions: { data: hasPaid ? [{ id: "sub_1", status: "active", items: { data: [item] } }] : [] },
    }[request.url.split(/[/?]/)[2]];
    response.writeHead(reply ? 200 : 404, { "content-type": "application/json" }).end(JSON.stringify(reply ?? {}));
  });
  await once(server.listen(0, "127.0.0.1").unref(), "listening");
  const url = `http://127.0.0.1:${server.address().port}`;
  return url;
}

async function deploy() {
  const file = join(project, "commons.toml");
  const granted = readFileSync(file, "utf8").replace('"fetch:api.stripe.com"', '$&, "fetch:127.0.0.1"');
  writeFileSync(file, granted.replace("# env = {", `env = { STRIPE_URL = "${await startStripe()}",`));
  commons("config", "set", "app.domain", "localhost");
  commons("config", "set", "end_users.sign_ins_per_minute", "1000");
  for (const key of ["stripe-key", "stripe-webhook"]) commons("call", "secret", "Set", "--key", key, "--value", "test");
  commons("push", project, ...nodes.flatMap((url) => ["--url", url]));
}

/** Returns the next last Sunday of a month of 31 days. The clocks of Europe change on those of March and October. */
function lastSunday(month, year = new Date().getUTCFullYear()) {
  const day = new Date(Date.UTC(year, month - 1, 31));
  day.setUTCDate(31 - day.getUTCDay());
  return day > Date.now() + 2 * 86_400_000 ? day.toISOString().slice(0, 10) : lastSunday(month, year + 1);
}

/** Runs in the page. Each user starts on another node, because a browser opens only six connections to each. */
async function signUpCrowd() {
  const { commons } = await import("./commons.js");
  const { nodes, token } = await (await fetch("commons.json")).json();
  globalThis.crowd = [];
  for (let n = 0; n < 50; n++) {
    const client = new commons.constructor({ url: [...nodes.slice(n % 3), ...nodes.slice(0, n % 3)], token, storage: null });
    await client.auth.signUp({ email: `user${n}@example.com`, password: "correct horse battery" });
    // As on the page, a user reads before booking, so each node has loaded the package when the race begins.
    await client.service("club-bookings").resources({});
    globalThis.crowd.push(client);
  }
}

/** Lets the crowd book one session, and returns the five bookings. With `kills`, a node dies at the first reply. */
async function race(page, start, kills) {
  const replies = await page.evaluate(async ([start, kills]) => {
    const calls = globalThis.crowd.map((client) => client.function.call({ name: "book", request: { start }, any_status: true }));
    if (kills) await Promise.race(calls).then(globalThis.killNode);
    return Promise.all(calls);
  }, [start, kills]);
  const outcomes = replies.map(({ response }) => response.status ?? response.message).sort();
  assert.deepEqual(outcomes, [...Array(45).fill("There are not enough free places."), ...Array(5).fill("confirmed")], start);
  const stored = JSON.parse(commons("call", "club-bookings", "List", "{}")).bookings.filter((one) => Date.parse(one.start) === Date.parse(start));
  assert.deepEqual(stored.map(({ id }) => id).sort(), replies.flatMap(({ response }) => response.id ?? []).sort());
  return stored;
}

withPage(async (page, refusals) => {
  await deploy();
  const [spring, autumn] = [lastSunday(3), lastSunday(10)];
  const session = (time) => page.locator("#slots li").filter({ hasText: time });
  await page.exposeFunction("killNode", () => process.kill(Number(victim), "SIGKILL"));
  await page.goto(`http://sauna.localhost:${new URL(address).port}/`);
  await page.getByLabel("Email").fill("ada@example.com");
  await page.getByLabel("Password").fill("correct horse battery");
  await page.getByRole("button", { name: "Sign up" }).click();
  await page.getByLabel("Day").fill(autumn);
  await page.evaluate(signUpCrowd);

  refusals.push(new RegExp(`:${new URL(nodes[0]).port}/`), /^(429|50[34]) /);
  await race(page, `${lastSunday(7)}T18:00:00+03:00`);
  // The clock shows 03:00 twice in this night, and not at all in the one in spring.
  const [winner] = await race(page, `${autumn}T03:00:00+02:00`, true);
  await race(page, `${spring}T04:00:00+03:00`);
  await assert.rejects(fetch(`${nodes[0]}/readyz`));

  await session("03:00 EEST").getByText("5 free").waitFor();
  await session("03:00 EET").getByRole("button", { name: "Wait" }).click();
  await shows(page, "#error", "Only members can join the waiting list.");
  await page.getByRole("button", { name: "Become a member" }).click();
  await shows(page, "#plan", "You are a member.");
  await page.getByLabel("Day").fill(autumn);
  await session("03:00 EET").getByRole("button", { name: "Wait" }).click();
  await shows(page, "#inbox", "You are on the waiting list");

  commons("call", "user", "Delete", "--id", winner.user);
  await session("03:00 EET").getByText("Your booking is confirmed").waitFor();
  await shows(page, "#inbox", "Your place is booked");
  await inspect(page, "booked");
  await session("03:00 EET").getByRole("button", { name: "Cancel" }).click();
  await session("03:00 EET").getByText("1 free").waitFor();
  await shows(page, "#inbox", "Your booking is cancelled");
  assert.equal(await page.locator("#inbox li").count(), 3);
  assert.equal(await page.locator("#error").textContent(), "");
});
