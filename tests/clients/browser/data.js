// The console's data pages and its account switcher, on one node that requires a token.

const assert = require("node:assert/strict");
const { readFileSync } = require("node:fs");
const { createServer } = require("node:http");
const { address, token, withPage, loaded, inspect } = require("./chromium.js");

/** Users' data that must stay text. */
const MARKUP = "<img src=x onerror=alert(1)>";
/** Looking at every width and theme is slow, so `CONSOLE_WIDTHS=390,1280` asks for it. */
const WIDTHS = process.env.CONSOLE_WIDTHS?.split(",").map(Number);
let page, refusals, shopToken;

const see = (text, within = page) => within.getByText(text).first().waitFor();
const press = (name, within = page) => within.getByRole("button", { name, exact: true }).click();
const row = (text) => page.getByRole("row").filter({ hasText: text }).first();
const gone = (text) => row(text).waitFor({ state: "detached" });
const modal = () => page.getByRole("dialog");
const type = (label, text, within = page) => within.getByLabel(label, { exact: true }).fill(text);
const look = (name) => inspect(page, name, WIDTHS);

async function confirm(name) {
  await press(name, modal());
  await modal().waitFor({ state: "detached" });
}

async function open(name) {
  await page.getByRole("link", { name, exact: true }).first().click();
  await page.getByRole("heading", { name, level: 1, exact: true }).waitFor();
  await loaded(page);
}

/** `body` may be JSON text, for numbers that JavaScript would round. */
function post(endpoint, body = {}, key = shopToken) {
  const text = typeof body === "string" ? body : JSON.stringify(body);
  return fetch(`${address}/v1/${endpoint}`, { method: "POST", body: text, headers: { Authorization: `Bearer ${key}` } });
}

async function api(...request) {
  const response = await post(...request);
  assert.ok(response.ok, await response.clone().text());
  return response.json();
}

async function serve(answer) {
  const server = createServer(answer).on("connection", (socket) => socket.unref()).unref();
  await new Promise((resolve) => server.listen(0, "127.0.0.1", resolve));
  return { url: `http://127.0.0.1:${server.address().port}` };
}

const consoleTokens = async () =>
  (await api("account/ListTokens", { account: "shop" }, token)).tokens.filter(({ description }) => description.includes("console"));
const chosenToken = () => page.evaluate(() => JSON.parse(sessionStorage.getItem("commons.account")).tokens[0]);

async function signIn(key) {
  await type("Token", key);
  await page.keyboard.press("Enter");
  await page.getByRole("button", { name: "Sign out" }).waitFor();
}

async function switchTo(account) {
  await page.getByRole("button", { name: /^Account / }).click();
  await modal().getByLabel("Account").selectOption(account);
  await press("Switch", modal());
  await page.getByRole("button", { name: `Account ${account}` }).waitFor();
}

async function seed() {
  await api("account/Create", { account: "shop" }, token);
  shopToken = (await api("account/CreateToken", { account: "shop", scopes: ["*", "account:*"] }, token)).secret;
  const writes = Array.from({ length: 30 }, (_, n) => ({ op: "create", record: { id: `o${n}`, total: n, paid: n % 2 === 0 } }));
  await api("db/Create", `{"table":"orders","record":{"id":"big","total":9007199254740993,"note":"${MARKUP}","item":{"kg":1.0}}}`);
  await api("db/Batch", { table: "orders", writes });
}

async function anOperatorSwitchesAccounts() {
  await page.goto(address);
  await signIn(token);
  await see("There are no tables yet");
  await switchTo("shop");
  await row("orders").getByText("31", { exact: true }).waitFor();
  const [{ scopes, created, expires }] = await consoleTokens();
  assert.deepEqual([scopes, Date.parse(expires) - Date.parse(created)], [["*"], 15 * 60_000]);

  await page.goto(`${address}/#/services/cache/Set`);
  await page.locator("[name=key]").fill("from-the-explorer");
  await press("Send");
  await see("200 OK");
  assert.deepEqual((await api("cache/ListKeys")).keys, ["from-the-explorer"]);
  assert.deepEqual((await api("cache/ListKeys", {}, token)).keys, []);
}

async function theTokenIsRenewed() {
  const first = await chosenToken();
  await page.evaluate(() => {
    const choice = JSON.parse(sessionStorage.getItem("commons.account"));
    choice.tokens[0].created -= 11 * 60_000;
    sessionStorage.setItem("commons.account", JSON.stringify(choice));
  });
  await open("Home");
  const second = await chosenToken();
  assert.deepEqual((await consoleTokens()).map(({ id }) => id), [first.id, second.id]);

  await api("account/RevokeToken", { account: "shop", id: second.id }, token);
  while ((await post("db/ListTables", {}, second.secret)).ok);
  refusals.push(/^401 .*db\/List(Tables|Databases)/);
  await open("Tables");
  await row("orders").waitFor();
}

async function recordsAreFilteredAndPaged() {
  await open("orders");
  await row("big").getByText("9007199254740993").waitFor();
  await see(MARKUP);
  await look("records");
  await press("Next page");
  await row("o29").waitFor();
  refusals.push(/^400 .*db\/Read$/);
  await type("Search or query", "total >");
  await press("Apply");
  await page.getByRole("alert").waitFor();
  await type("Search or query", "total > 27");
  await press("Apply");
  await row("big").waitFor();
  assert.equal(await page.locator("tbody tr").count(), 3);
}

async function aRecordIsEditedAndDeleted() {
  const stored = async () => (await post("db/Read", { table: "orders", id: "big" })).text();
  const replace = async (from, to) => {
    const editor = modal().getByLabel("Record", { exact: true });
    await editor.fill((await editor.inputValue()).replace(from, to));
  };
  await press("Edit big");
  await replace('"kg"', '"serial": 18446744073709551615, "kg"');
  await replace(/"note".*/, "");
  await look("edit-record");
  await confirm("Save");
  assert.ok((await stored()).includes('"total":9007199254740993,"item":{"serial":18446744073709551615,"kg":1.0}}'), await stored());

  await row("big").getByText("serial").waitFor();
  await press("Edit big");
  await api("db/Update", { table: "orders", id: "big", record: { total: 100 } });
  await replace("9007199254740993", "50");
  refusals.push(/^409 .*db\/Update/);
  await press("Save", modal());
  await see("The record has changed", modal());
  await confirm("Cancel");
  assert.match(await stored(), /"total":100,/);

  await press("Delete o29");
  await confirm("Cancel");
  await press("Delete o28");
  await confirm("Delete");
  await gone("o28");
  assert.deepEqual((await api("db/Read", { table: "orders", query: "total > 27" })).records.map(({ id }) => id), ["big", "o29"]);
}

/** A record's id is in `_id` if its data has another `id`, but `_id` can be data too. */
async function theRightRecordIsDeleted() {
  await api("db/Create", { table: "imported", id: "a", record: { _id: "b", name: "first" } });
  await api("db/Create", { table: "imported", id: "b", record: { id: "a", name: "second" } });
  await page.goto(`${address}/#/tables/imported`);
  await row("first").getByRole("button", { name: "Delete" }).click();
  await confirm("Delete");
  assert.deepEqual((await api("db/Read", { table: "imported" })).records.map(({ name }) => name), ["second"]);

  await press("New record");
  await type("Record", '{"name": "third"}', modal());
  await confirm("Create");
  await row("third").waitFor();
  await press("Delete table");
  await type("Type imported to confirm", "orders");
  await press("Delete", modal());
  await see("The name does not match");
  await type("Type imported to confirm", "imported");
  await confirm("Delete");
  await row("orders").waitFor();
  assert.deepEqual((await api("db/ListTables")).tables, ["orders"]);
}

async function aRuleOpensATable() {
  await open("Tokens");
  await press("New publishable token");
  await press("Create", modal());
  const secret = await page.locator("dialog pre").textContent();
  await confirm("Done");
  await row("publishable").waitFor();
  assert.equal((await post("db/Count", { table: "orders" }, secret)).status, 403);

  await page.goto(`${address}/#/tables/orders`);
  await page.getByRole("link", { name: "Rules" }).click();
  await see("End users cannot reach a standalone table");

  await api("db/SetSchema", { database: "till", tables: { sales: {} } });
  await api("db/Batch", { table: "till/sales", writes: [true, false, true].map((paid) => ({ record: { paid } })) });
  assert.equal((await post("db/Count", { table: "till/sales" }, secret)).status, 403);
  await page.goto(`${address}/#/tables/till%2Fsales/rules`);
  refusals.push(/^400 .*db\/SetRules/);
  await type("Read", "paid ==");
  await press("Save");
  await page.getByRole("alert").waitFor();
  await type("Read", "paid == true");
  await look("table-rules");
  await press("Save");
  await see("The rules are saved");
  assert.equal((await api("db/Count", { table: "till/sales" }, secret)).count, 2);
}

async function usersAreManaged() {
  const { account: { id } } = await api("user/Create", { email: "ada@example.com", username: "ada", password: "a long password" });
  await open("Users");
  await press("Edit ada@example.com");
  await type("Profile", JSON.stringify({ name: MARKUP }));
  await confirm("Save");
  await press("Suspend ada@example.com");
  await confirm("Suspend");
  await row("Suspended").waitFor();
  await look("users");
  const { account } = await api("user/Read", { id });
  assert.deepEqual([account.profile, account.suspended], [{ name: MARKUP }, true]);
  await press("Delete ada@example.com");
  await confirm("Delete");
  await see("Nobody has signed up yet");
}

async function mailAndProvidersAreSet() {
  const server = await serve((_, response) => {
    const endpoints = { authorization_endpoint: `${server.url}/a`, token_endpoint: `${server.url}/t`, jwks_uri: `${server.url}/k` };
    response.end(JSON.stringify({ issuer: server.url, ...endpoints }));
  });
  await page.getByRole("link", { name: "Providers and mail" }).click();
  await press("Add a provider");
  const provider = { Name: "staff", Issuer: server.url, "Client id": "shop", "Redirect URLs": "https://shop.example/" };
  for (const [label, text] of Object.entries(provider)) await type(label, text, modal());
  await press("Save", modal());
  await see("Enter the client secret", modal());
  await type("Client secret", "not shown again", modal());
  await confirm("Save");
  await row("staff").waitFor();
  await press("Edit password_reset");
  await type("Subject", "Your code for the shop", modal());
  await confirm("Save");
  await row("Your code for the shop").waitFor();
  await look("user-settings");

  // Saving replaces a provider, so the fields that the form does not show must survive it.
  const github = { name: "github", preset: "github", client_id: "old", client_secret: "secret", redirect_urls: ["https://shop.example/"] };
  await api("user/SetOidcProvider", github);
  await page.reload();
  await press("Edit github");
  await type("Client id", "new", modal());
  await type("Client secret", "secret", modal());
  await confirm("Save");
  const { preset, client_id: clientId } = (await api("user/ListOidcProviders")).providers.find(({ name }) => name === "github");
  assert.deepEqual([preset, clientId], ["github", "new"]);
}

async function filesAreUploadedAndEdited() {
  const [folder, file] = ["a #?%/", `${MARKUP}.txt`];
  const name = folder + file;
  await open("Files");
  await press("Upload");
  await modal().getByLabel("Files").setInputFiles({ name: file, mimeType: "text/plain", buffer: Buffer.from("Grüße\n") });
  await type("Folder", folder, modal());
  await confirm("Upload");
  await page.getByRole("link", { name: folder }).click();
  await press(`Edit ${name}`);
  assert.equal(await modal().getByLabel("Content").inputValue(), "Grüße\n");
  await type("Content", "Adiós\n");
  await confirm("Save");
  const [download] = await Promise.all([page.waitForEvent("download"), press(`Download ${name}`)]);
  assert.equal(readFileSync(await download.path(), "utf8"), "Adiós\n");
  await look("files");
  await press(`Rename ${name}`);
  await type("New name", `${folder}old.txt`);
  await confirm("Rename");

  await press("Rules");
  await press("Add a rule");
  await type("Prefix", "private/$user/");
  await modal().getByLabel("Read").selectOption("owner");
  await look("file-rules");
  await confirm("Save");
  assert.deepEqual((await api("space/ReadRules")).rules, [{ prefix: "private/$user/", read: "owner", write: "", max_bytes: "0" }]);
  await press(`Delete ${folder}old.txt`);
  await confirm("Delete");
  await see("There are no files here");

  await api("file/Save", { file: { project: "site", path: "/index.html", content: MARKUP } });
  await page.getByRole("link", { name: "Projects" }).click();
  await type("Project", "site");
  await press("Apply");
  await press("Delete /index.html");
  await confirm("Delete");
  assert.deepEqual((await api("file/List", { project: "site" })).files, []);
}

async function savingKeepsTheRulesOfTeams() {
  const rules = [{ prefix: "teams/$app.joined/", read: "members", write: "$app.owned", max_bytes: "0" }];
  await api("space/SetRules", { rules });
  await open("Files");
  await press("Rules");
  await confirm("Save");
  assert.deepEqual((await api("space/ReadRules")).rules, rules);
}

async function picturesAreShown() {
  await open("Pictures");
  const buffer = await page.locator(".brand img").screenshot({ caret: "initial" });
  await press("Upload");
  await modal().getByLabel("Files").setInputFiles(["logo.png", `${MARKUP}#?.png`].map((name) => ({ name, mimeType: "image/png", buffer })));
  await confirm("Upload");
  await page.waitForFunction(() => [...document.querySelectorAll("main img")].filter((img) => img.naturalWidth > 0).length === 2);
  await look("pictures");
  await press(`Delete ${MARKUP}#?.png`);
  await confirm("Delete");
  assert.deepEqual((await api("image/List")).images.map(({ name, details }) => [name, details.private]), [["logo.png", true]]);
}

async function anIndexIsSearched() {
  await api("search/IndexMany", { index: "products", records: [{ data: { id: 1, name: "green tea" } }, { data: { name: "coffee" } }] });
  await open("Search");
  await open("products");
  await see("2 found");
  await type("Words", "tea");
  await press("Apply");
  await gone("coffee");
  await look("search");
  await press("Rules");
  await type("Read", "true", modal());
  await confirm("Save");
  assert.equal((await api("search/ReadRules", { index: "products" })).read, "true");
}

async function aWalletHasAStatement() {
  await api("wallet/Create", { id: "ada", currency: "EUR" });
  await api("wallet/Credit", { id: "ada", amount: "9007199254740993", reference: MARKUP });
  await api("wallet/Debit", { id: "ada", amount: 2, reference: "tea" });
  await open("Wallets");
  await see("9,007,199,254,740,991 EUR");
  await open("ada");
  await row("Total").getByText("9,007,199,254,740,993").waitFor();
  await row("tea").getByText("-2", { exact: true }).waitFor();
  await look("wallet");
  await page.getByLabel("Last day (UTC)").last().fill("2020-01-01");
  await page.getByRole("button", { name: "Apply" }).last().click();
  await see("Nothing matches the filter");
}

async function aDeadLetterIsReplayed() {
  const queue = { topic: "mail/out", group: "senders" };
  const stream = await post("event/Consume", { ...queue, manual_ack: true, offset: "2000-01-01T00:00:00Z" });
  const { id } = await api("event/Publish", { topic: queue.topic, message: { to: MARKUP } });
  const reader = stream.body.pipeThrough(new TextDecoderStream()).getReader();
  const receive = async () => {
    for (let text = ""; !text.includes("onerror");) text += (await reader.read()).value;
  };
  await receive();
  await api("event/Nack", { ...queue, ids: [id], give_up: true, reason: "no such mailbox" });
  await open("Topics");
  await open(queue.topic);
  await see("no such mailbox");
  await look("topic");
  await press(`Replay ${id} of senders`);
  await confirm("Replay");
  await see("There are no dead letters");
  await receive();
  await api("event/Nack", { ...queue, ids: [id], give_up: true });
  await press("Replay all senders");
  await confirm("Replay");
  await receive();
  await reader.cancel();

  const deploy = (name, source) => api("function/Deploy", { name, source, runtime: "js", topic: queue.topic, backoff_ms: 600_000 });
  await deploy("old-sender", "export default () => { throw new Error('down') }");
  await api("event/Publish", { topic: queue.topic, message: {} });
  await deploy("new-sender", "export default () => ({})");
  await api("function/Delete", { name: "old-sender" });
  await see(/^abandoned$/);
  await press("Replay all the trigger function:old-sender");
  await see("function:old-sender was removed");
  await look("topic-replay");
  await modal().locator("select:invalid").selectOption("function:new-sender");
  await confirm("Replay");
  await see("There are no dead letters");
  await api("function/Delete", { name: "new-sender" });
}

async function aJobIsRun() {
  const { url: callback } = await serve((_, response) => response.end());
  await api("cron/Schedule", { id: "report", name: "Leap day report", interval: "0 0 29 2 *", callback });
  await open("Cron");
  await press("Pause report");
  await see(/^Paused$/);
  await look("cron");
  await press("Resume report");
  await see("Feb 29");
  await press("Run report");
  await confirm("Run");
  await row("Done").waitFor();
}

async function anActorIsInspectedAndRepaired() {
  const source = (check) => `export class Counter {
    state = { total: 0 };
    add({ by }) {
      ${check}
      console.log("added", by);
      this.rows.put("last", by);
      this.after(3600, "add", { by: 1 }, { name: "hourly" });
      return (this.state.total += by);
    }
  }`;
  // The node first compiles its JavaScript engine.
  const faulty = { source: source('if (by > 9) throw new Error("too much");'), scopes: ["none"] };
  for (let tries = 0; tries < 20 && (await post("actor/Deploy", faulty)).status >= 503;) tries++;
  const actor = { class: "Counter", key: MARKUP };
  await open("Actors");
  await open("Counter");
  await type("Actor's key", MARKUP);
  await type("Method", "add");
  await type("Argument", '{"by": 2}');
  refusals.push(/ERR_FAILED .*actor\/Call/);
  await page.route("**/actor/Call", (route) => route.fetch().then(() => route.abort()), { times: 1 });
  await press("Call");
  await see("You can send it again unchanged");
  await press("Call");
  await see("added 2");
  await look("actor-class");
  await api("actor/Send", { ...actor, method: "add", args: { by: 40 } });
  await page.getByRole("link", { name: MARKUP }).click();
  await row("too much").waitFor();
  await Promise.all([see('"total": 2'), row("hourly").waitFor(), row("last").waitFor()]);
  await look("actor");
  await api("actor/Deploy", { source: source("") });
  await row("too much").getByRole("button", { name: "Replay" }).click();
  await confirm("Replay");
  await Promise.all([see('"total": 42'), see("There are no dead letters")]);
  refusals.push(/^404 .*actor\/Inspect/);
  await press("Delete actor");
  await confirm("Delete");
  await see("There are no actors yet");
  await press("Use version 1");
  await confirm("Switch");
  assert.equal((await api("actor/Describe", { class: "Counter" })).class.version, 1);
}

/** The replies are made up, so that nothing has to be compiled. */
async function deployingKeepsVariablesThatWereNotShown() {
  for (const kind of ["app", "function"]) {
    const stored = { status: "Deployed", version: 1, url: "", error: "", source: "", repo: "", scopes: [], env_vars: { OLD: "1" } };
    await page.route(`**/v1/${kind}/*`, (route) => route.fulfill({ json: { service: stored, function: stored, logs: "", versions: [] } }));
    await page.goto(`${address}/#/${kind}s/my-${kind}`);
    await page.getByRole("heading", { name: `my-${kind}` }).waitFor();
    stored.env_vars.UNSEEN = "2";
    for (const [text, sent] of [["NEW=3", { OLD: "", NEW: "3" }], ["", { NEW: "" }]]) {
      await type("Environment", text);
      const [request] = await Promise.all([page.waitForRequest(`**/${kind}/Update`), press("Deploy")]);
      assert.deepEqual(request.postDataJSON().env_vars, sent);
    }
    await page.getByRole("button", { name: "Deploy", disabled: false }).waitFor();
    await open("Wallets");
    await page.unroute(`**/v1/${kind}/*`);
  }
}

async function theOtherPagesOpen() {
  await open("Home");
  await look("home");
  for (const name of ["Functions", "Apps"]) {
    await open(name);
    await see(`There are no ${name.toLowerCase()} yet`);
    await look(name.toLowerCase());
  }
  await page.goto(`${address}/#/settings`);
  await type("Find a setting", "app.domain");
  await gone("email.");
  await row("app.domain").waitFor();
  await look("settings");
}

async function leavingRevokesTheToken() {
  await page.goto(`${address}/#/tables`);
  await switchTo("local");
  await see("There are no tables yet");
  assert.deepEqual(await consoleTokens(), []);
  await switchTo("shop");
  await row("orders").waitFor();
  await Promise.all([page.waitForResponse("**/RevokeToken"), press("Sign out")]);
  assert.deepEqual(await consoleTokens(), []);
  assert.equal(await page.evaluate(() => sessionStorage.length), 0);
}

async function anAccountSeesOnlyItsData() {
  await signIn((await api("account/CreateToken", { scopes: ["db:read"] })).secret);
  await row("orders").waitFor();
  await open("Home");
  assert.equal(await page.getByRole("button", { name: /^Account / }).count(), 0);
  assert.equal(await page.getByRole("link", { name: /^(Cluster|Users)/ }).count(), 0);
}

const STEPS = [
  seed, anOperatorSwitchesAccounts, theTokenIsRenewed, recordsAreFilteredAndPaged, aRecordIsEditedAndDeleted,
  theRightRecordIsDeleted, aRuleOpensATable, usersAreManaged, mailAndProvidersAreSet, filesAreUploadedAndEdited,
  savingKeepsTheRulesOfTeams, picturesAreShown, anIndexIsSearched, aWalletHasAStatement, aDeadLetterIsReplayed, aJobIsRun,
  anActorIsInspectedAndRepaired, deployingKeepsVariablesThatWereNotShown, theOtherPagesOpen, leavingRevokesTheToken, anAccountSeesOnlyItsData,
];

withPage(async (...given) => {
  [page, refusals] = given;
  page.on("request", (request) => assert.ok(request.url().startsWith(address), `${request.url()} is not on the node`));
  for (const step of STEPS) {
    console.log(step.name);
    await step();
  }
});
