// A stranger's way through the console of a cluster of three. The last argument is the pid of n3, which is killed at the end.

const assert = require("node:assert/strict");
const { execSync } = require("node:child_process");
const { address, token, more: [victim], withPage, loaded, inspect } = require("./chromium.js");

const ALL_WIDTHS = [390, 1280, 2560];
let page, refusals;

const see = (text) => page.getByText(text).first().waitFor();
const press = (name, within = page) => within.getByRole("button", { name, exact: true }).click();
const card = (name) => page.locator("section", { has: page.getByRole("heading", { name, exact: true }) });
const row = (text) => page.getByRole("row").filter({ hasText: text }).first();
const type = (name, text) => page.locator(`[name=${name}]`).fill(text);
const confirm = (name) => press(name, page.getByRole("dialog"));

const CLUSTER_PAGES = ["Overview", "Nodes", "Accounts", "Audit", "Runtime", "Jobs", "Parked", "Traces", "Logs"];

async function open(name) {
  const area = page.getByRole("link", { name: CLUSTER_PAGES.includes(name) ? "Cluster" : "Application", exact: true });
  if (await area.and(page.locator(":not([aria-current])")).count()) await area.click();
  await page.getByRole("link", { name, exact: true }).first().click();
  await page.getByRole("heading", { name }).first().waitFor();
}

function post(endpoint, body, key = token) {
  return fetch(`${address}/v1/${endpoint}`, { method: "POST", body: JSON.stringify(body), headers: { Authorization: `Bearer ${key}` } });
}

async function api(endpoint, body = {}) {
  const response = await post(endpoint, body);
  assert.ok(response.ok, await response.clone().text());
  return response.json();
}

async function signIn(key) {
  await type("token", key);
  await page.keyboard.press("Enter");
}

async function firstVisit() {
  await page.goto(address);
  await inspect(page, "sign-in");
  refusals.push(/^401 .*Whoami/);
  await signIn("cmn_wrong");
  await see("This token is not accepted");
  const { hint } = await (await post("account/Whoami", {}, "cmn_wrong")).json();
  assert.ok(hint);
  await see(hint.replaceAll("`", ""));
  await signIn(token);
  await see("There are no tables yet");
  await open("Overview");
  await see("3 of 3");
  assert.ok(!JSON.stringify(await page.context().storageState()).includes(token), "the token outlives its tab");
  await page.reload();
  await see("3 of 3");
}

async function findAndCallByKeyboard() {
  await page.keyboard.press("/");
  await page.locator("[type=search]:focus").waitFor();
  await inspect(page, "services", ALL_WIDTHS);
  await page.keyboard.type("wallet credit\n");
  await press("Clear");
  await type("amount", "five");
  await page.keyboard.press("Enter");
  await page.getByRole("alert").getByText("amount must be a number").waitFor();
  await type("amount", "9007199254740993");
  await type("reference", "it's a tip");
  await page.keyboard.press("Enter");
  await see('"balance": "9007199254740993"');
  await inspect(page, "call", ALL_WIDTHS);
}

async function copiedCodeRuns() {
  await page.getByRole("radio", { name: "JSON" }).check();
  await page.getByLabel("Request as JSON").fill(`{"amount": 1, "reference": "it's $HOME"}`);
  await page.getByRole("radio", { name: "Form" }).check();
  const copy = async (language, text) => {
    await page.getByRole("radio", { name: language, exact: true }).check();
    await card("Code").getByText(text).waitFor();
    await press("Copy");
    return page.evaluate(() => navigator.clipboard.readText());
  };
  const run = (program, input) => execSync(program, { input, encoding: "utf8", stdio: "pipe", env: { ...process.env, COMMONS_TOKEN: token } });
  assert.match(run("sh", await copy("curl", '"amount":1,')), /9007199254740994/);
  assert.match(run("node --input-type=module", await copy("JS", "await fetch")), /9007199254740995/);
  assert.match(await copy("CLI", "commons call"), /wallet Credit --amount 1 /);
  assert.match(await copy("Python", "commons_client"), /commons\.wallet\.credit\(\s*amount=1,\s+reference="it's \$HOME"/);
  assert.match(await copy("Rust", "client.call"), /wallet::CreditRequest \{\s+amount: 1,/);
  assert.ok(!(await page.content()).includes(token));
}

async function copiedCodeKeepsDigitsAndRunsNoKey() {
  await page.getByRole("radio", { name: "JSON" }).check();
  await page.getByLabel("Request as JSON").fill('{"amount": 9007199254740993}');
  await page.getByRole("radio", { name: "JS", exact: true }).check();
  await card("Code").getByText('body: "{\\"amount\\":9007199254740993}"').waitFor();
  await page.getByLabel("Request as JSON").fill('{"amount": "five", "$(echo key)": 1}');
  await page.getByRole("radio", { name: "CLI", exact: true }).check();
  await card("Code").getByText("cannot be a flag").waitFor();
  await page.getByLabel("Request as JSON").fill('{"amount": 1, "reference": "tip"}');
  await page.getByRole("radio", { name: "Rust", exact: true }).check();
  await page.getByRole("radio", { name: "Form" }).check();
}

async function aLostAnswerCountsOnce() {
  refusals.push(/ERR_FAILED .*Credit/);
  await page.route("**/v1/wallet/Credit", (route) => route.fetch().then(() => route.abort()), { times: 1 });
  await press("Send");
  await see("It may have run");
  await press("Send");
  await see('"balance": "9007199254740996"');
  await press("Send");
  await see('"balance": "9007199254740997"');
}

async function deletingAsksFirst() {
  const count = async (table) => Number((await api("db/Count", { table })).count);
  for (const table of ["users", "drafts"]) await api("db/Create", { table, record: { id: "1" } });
  await page.goto(`${address}/#/services/db/Truncate`);
  await see("This call can delete data");
  assert.equal(await page.locator("[name=table]").inputValue(), "");
  await press("Send");
  await page.getByRole("dialog").getByText("table is not set").waitFor();
  await confirm("Cancel");
  await type("table", "drafts");
  await page.keyboard.press("Control+Enter");
  await page.getByRole("dialog").getByText('table: "drafts"').waitFor();
  await inspect(page, "confirm");
  await page.keyboard.press("Enter");
  await page.getByRole("dialog").waitFor({ state: "detached" });
  assert.equal(await count("drafts"), 1, "Enter cancels");
  await press("Send");
  await confirm("Truncate");
  await see("200 OK");
  assert.deepEqual([await count("drafts"), await count("users")], [0, 1]);
}

async function anUnknownFieldIsRefused() {
  await page.goto(`${address}/#/services/helloworld/Call`);
  await see("/v1/helloworld/Call");
  await page.getByRole("radio", { name: "JSON" }).check();
  await page.getByLabel("Request as JSON").fill(`{"name": "Ann", "colour": "red"}`);
  refusals.push(/^400 .*helloworld\/Call/);
  await press("Send");
  await see("unknown_field");
}

async function traceTheCall() {
  await open("Trace");
  await row("wallet.Credit").waitFor();
  await row("fsync").waitFor();
  await inspect(page, "trace");
}

async function tailAStream() {
  await open("Streams");
  await type("topic", "orders");
  await press("Follow");
  await page.getByRole("button", { name: "Stop" }).waitFor();
  for (const id of [17, 18]) await api("event/Publish", { topic: "orders", message: { id, note: "<img src=x>" } });
  await see("2 items");
  await see("<img src=x>");
  await inspect(page, "stream");
  await press("Stop");
  await see("stopped");
  assert.deepEqual((await api("event/Groups", { topic: "orders" })).groups, [], "looking on takes no group's events");
}

async function accountTokenRevoke() {
  await open("Accounts");
  await press("New account");
  await type("account", "acme");
  await type("description", "The shop");
  await confirm("Create");
  await press("Set a quota");
  await type("calls_per_second", "1500");
  await confirm("Save");
  await row("1,500").waitFor();
  await press("New token");
  await type("description", "checkout");
  await type("scopes", "wallet:* account:*");
  await inspect(page, "new-token");
  await confirm("Create");
  const secret = await page.locator("dialog pre").textContent();
  await confirm("Done");
  await row("checkout").waitFor();
  await inspect(page, "account", [390, 1280]);

  await press("Sign out");
  await signIn(secret);
  await see("This page needs a token with the scope");
  assert.equal((await post("wallet/Balance", {}, secret)).status, 200);
  await open("Usage");
  await row("wallet.Balance").waitFor();
  await inspect(page, "usage");
  await open("Tokens");
  refusals.push(/^401 .*ListTokens/);
  await press("Revoke");
  await confirm("Revoke");
  await see("Your token is no longer accepted");
  assert.equal((await post("wallet/Balance", {}, secret)).status, 401);
  await signIn(token);
  await see("Active tokens");
}

async function operatorsPages() {
  await api("cron/Schedule", { id: "report", name: "report", interval: "0 0 29 2 *", callback: "https://example.com/" });
  await api("cache/Set", { key: "a", value: "b" });
  const pages = { Runtime: "Actors on n1", Audit: "account.RevokeToken", Accounts: "The shop", Jobs: "report", Traces: "wallet.Credit" };
  for (const [name, text] of Object.entries(pages)) {
    await open(name);
    await see(text);
    await inspect(page, name.toLowerCase());
  }
  await open("Logs");
  await row("info").waitFor();
  await inspect(page, "logs");
  await type("contains", "nobody logs this");
  await press("Filter");
  await see("No recent log lines match");
}

async function suspendAndDelete() {
  await page.goto(`${address}/#/accounts/acme`);
  await press("Suspend");
  await confirm("Suspend");
  await page.getByRole("button", { name: "Resume" }).waitFor();
  refusals.push(/^404 .*account\/(Read|ListTokens)/);
  await press("Delete");
  await page.getByLabel("Type acme").fill("acme");
  await confirm("Delete");
  await see("New account");
  await loaded(page);
  assert.equal(await row("acme").count(), 0);
}

/** No service of the catalogue parks a message, so one is put into the list; the node hears the retry. */
async function retryAParkedMessage() {
  const message = { id: "wallet.1.local.17.wallet.1.1", from: "wallet", to: "wallet.Finish", entity: "w", account: "local", why: { detail: "gone" } };
  await page.route("**/_/Parked", (route) => route.fulfill({ json: { messages: [message], cursor: "" } }));
  await open("Parked");
  await inspect(page, "parked");
  await press("Retry");
  await page.unroute("**/_/Parked");
  const [answer] = await Promise.all([page.waitForResponse("**/_/RetryParked"), confirm("Retry")]);
  assert.deepEqual((await answer.json()).gone, [message.id]);
  await see("No messages are parked");
}

async function aKilledNodeIsSeen() {
  await row("wallet.Credit").waitFor();
  await inspect(page, "overview", ALL_WIDTHS);
  await see("3 of 3");
  process.kill(Number(victim), "SIGKILL");
  const killed = performance.now();
  await page.waitForFunction(() => document.querySelector(".down[data-key=n3]"));
  console.log(`a killed node was on the screen after ${Math.round(performance.now() - killed)} ms`);
  await see("A failure would cause an outage");
  await inspect(page, "node-down");
}

async function oldNewsIsMarked() {
  refusals.push(/ERR_FAILED .*status/);
  await page.route("**/status", (route) => route.abort());
  await see("is not responding");
  await see("Showing data from");
  await page.unroute("**/status");
  await page.getByText("is not responding").waitFor({ state: "detached" });
}

async function drainAndUndrain() {
  await open("Nodes");
  await press("Drain", row("n3"));
  await page.getByLabel("Force").check();
  await confirm("Drain");
  await press("Undrain", row("drained"));
  await confirm("Undrain");
  await row("n3").getByText("working").waitFor();
  await open("Overview");
  await see("Can fail without an outage");
}

async function removeIt() {
  await open("Nodes");
  await row("dead").waitFor();
  await inspect(page, "nodes");
  await press("Remove", row("dead"));
  await page.getByLabel("Type n3").fill("n3");
  refusals.push(/^400 .*Remove/);
  await confirm("Remove");
  await page.getByRole("alert").getByText("force").waitFor();
  await page.getByLabel("Force").check();
  await confirm("Remove");
  await card("Members").getByText("n3").waitFor({ state: "detached" });
}

async function onAPhone() {
  await page.setViewportSize({ width: 390, height: 800 });
  await press("Menu");
  await press("Switch theme");
  await open("Overview");
  await page.reload();
  await loaded(page);
  assert.equal(await page.evaluate(() => getComputedStyle(document.body).colorScheme), "dark");
}

const STEPS = [
  firstVisit, findAndCallByKeyboard, copiedCodeRuns, copiedCodeKeepsDigitsAndRunsNoKey, aLostAnswerCountsOnce, traceTheCall,
  deletingAsksFirst, anUnknownFieldIsRefused, tailAStream, accountTokenRevoke,
  operatorsPages, suspendAndDelete, retryAParkedMessage, drainAndUndrain, oldNewsIsMarked, aKilledNodeIsSeen, removeIt, onAPhone,
];

withPage(async (...given) => {
  [page, refusals] = given;
  // While a leader is elected. The console asks again.
  refusals.push(/^50[34] .*\/v1\/_\//);
  page.on("request", (request) => assert.ok(request.url().startsWith(address), `${request.url()} would not load offline`));
  for (const step of STEPS) {
    console.log(step.name);
    await step();
  }
});
