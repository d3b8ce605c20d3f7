// An operator's ordinary work in the console, while others change the same items, answers get lost and buttons get double clicks.
// The names of steps after the usual arguments run only those.

const assert = require("node:assert/strict");
const { address, token, more, withPage, loaded, inspect } = require("./chromium.js");

const GIF = "R0lGODlhAQABAIAAAP8AAAAAACwAAAAAAQABAAACAkQBADs=";
let page, refusals;

const see = (text, within = page) => within.getByText(text).first().waitFor();
const button = (name, within = page) => within.getByRole("button", { name, exact: true });
const press = (name, within = page) => button(name, within).click();
const modal = () => page.getByRole("dialog").last();
const row = (text) => page.getByRole("row").filter({ hasText: text }).first();
const type = (label, text, within = page) => within.getByLabel(label, { exact: true }).fill(text);
const file = (name, content) => ({ name, mimeType: "application/octet-stream", buffer: Buffer.from(content) });

async function confirm(name) {
  await press(name, modal());
  await modal().waitFor({ state: "detached" });
}

async function open(...path) {
  await page.goto(`${address}/#/${path.map(encodeURIComponent).join("/")}`);
  await page.reload();
  await loaded(page);
}

async function api(endpoint, body = {}) {
  const headers = { Authorization: `Bearer ${token}`, "Commons-Timeout-Ms": "60000" };
  const response = await fetch(`${address}/v1/${endpoint}`, { method: "POST", body: JSON.stringify(body), headers });
  assert.ok(response.ok, await response.clone().text());
  return response.json();
}

async function query(text) {
  await type("Search or query", text);
  await press("Apply");
}

async function deployingKeepsWhatOthersHavePushed() {
  const script = (text) => `export default () => ({ text: "${text}" });`;
  const stored = async () => (await api("function/Describe", { name: "hello" })).function;
  await api("function/Deploy", { name: "hello", runtime: "js", source: script("old"), env_vars: { A: "old" } });
  await open("functions", "hello");
  await api("function/Update", { name: "hello", source: script("fixed"), env_vars: { A: "fixed" } });
  await type("Environment", "A=old\nB=mine");
  await press("Deploy");
  await see("Version 3 is deployed.");
  assert.deepEqual([(await stored()).source, (await stored()).env_vars], [script("fixed"), { A: "fixed", B: "mine" }]);

  await type("Source", script("mine"));
  await press("Deploy");
  await see("Somebody has changed this since it was shown");
  assert.equal((await stored()).source, script("fixed"));
  await open("functions", "hello");
  for (const version of [4, 5]) {
    await type("Source", script(`mine ${version}`));
    await press("Deploy");
    await see(`Version ${version} is deployed.`);
  }
}

async function aQuotaKeepsItsOtherLimits() {
  const limits = { calls_per_second: "50", in_flight: "0", bytes: "1048576" };
  await api("account/Create", { account: "acme", quotas: [{ service: "", ...limits }, { service: "db", ...limits }] });
  await open("accounts", "acme");
  for (const service of ["All services", "db"]) {
    await press("Set a quota");
    await modal().getByLabel("Service").selectOption({ label: service });
    await type("Concurrent calls per node", "7", modal());
    await confirm("Save");
  }
  assert.deepEqual((await api("account/Read", { account: "acme" })).quotas, ["", "db"].map((service) => ({ service, ...limits, in_flight: "7" })));
}

async function aReplacedPictureKeepsItsSettings() {
  await api("image/Upload", { name: "dot.gif", base64: GIF, variants: true });
  await open("pictures");
  await press("Upload");
  await modal().getByLabel("Files").setInputFiles(file("dot.gif", Buffer.from(GIF, "base64")));
  await confirm("Upload");
  const [{ details }] = (await api("image/List")).images;
  assert.deepEqual([details.private, details.variants], [false, true]);
  await Promise.all([page.waitForEvent("download"), press("Download dot.gif")]);
}

async function aFieldIsSavedOnceAfterALostAnswerAndTakesTimes() {
  await api("db/SetSchema", { database: "plan", tables: { events: {} } });
  await open("tables", "plan/events", "schema");
  await press("Add a field");
  await see("can name only the fields that it has", modal());
  await type("Name", "starts", modal());
  await modal().getByLabel("Type").selectOption("date-time");
  await api("db/SetSchema", { database: "plan", tables: { events: {}, theirs: {} } });
  // The first call meets the other change, and the answer to the second is lost.
  let calls = 0;
  await page.route(/SetSchema$/, (route) => (++calls === 2 ? route.fetch().then(() => route.abort()) : route.continue()));
  await press("Save", modal());
  await see("may still have taken effect", modal());
  await confirm("Save");
  await page.unroute(/SetSchema$/);
  const { tables } = await api("db/DescribeDatabase", { database: "plan" });
  assert.deepEqual(tables, { events: { schema: { properties: { starts: { type: "string", format: "date-time" } } } }, theirs: {} });

  await open("tables", "plan/events");
  await press("New record");
  await modal().getByLabel(/^starts/).fill("2027-03-01T09:30");
  await confirm("Create");
  assert.equal(Date.parse((await api("db/Read", { table: "plan/events" })).records[0].starts), Date.UTC(2027, 2, 1, 9, 30));
}

async function aListSelectsAllThatMatchAndNeverAnEarlierQuery() {
  const table = "shop/items";
  await api("db/SetSchema", { database: "shop", tables: { items: { references: { parent: "items cascade" } } } });
  for (const first of [0, 100, 200]) {
    await api("db/Batch", { table, writes: Array.from({ length: 100 }, (_, at) => ({ record: { id: `i${first + at}`, n: first + at } })) });
  }
  await open("tables", table);
  await query("n >= 40");
  await see("260 match");
  await press("100 rows on a page");
  await row("i139").waitFor();
  await page.reload();
  await row("i139").waitFor();
  assert.equal(await page.getByLabel("Search or query").inputValue(), "n >= 40");

  await page.getByLabel("Select i40", { exact: true }).check();
  await press("Next page");
  await page.getByLabel("Select i140", { exact: true }).check();
  await see("2 selected");
  await press("Select all 260 that match");
  await see("260 selected");
  await press("25 rows on a page");
  await row("i64").waitFor();
  await inspect(page, "selection", [390, 1280]);
  await api("db/Update", { table, id: "i250", record: { note: "changed" } });
  await press("Delete selected");
  await press("Delete", modal());
  await see("1 of 260 were not done.", modal());
  await see("the record i250", modal());
  await inspect(page, "report", [390]);
  await confirm("Cancel");
  assert.equal((await api("db/Count", { table })).count, 41);

  await page.getByLabel("Select all on this page").check();
  await query("n >= (");
  await page.getByRole("alert").waitFor();
  assert.deepEqual([await page.getByRole("row").count(), await button("Delete selected").count()], [0, 0]);
  await press("Export");
  await see("There is nothing to export");
  await confirm("Done");

  await api("db/Update", { table, id: "i1", record: { parent: "i0" } });
  await query("n < 2");
  await see("2 match");
  await page.getByLabel("Select all on this page").check();
  await press("Delete selected");
  await confirm("Delete");
  assert.equal((await api("db/Count", { table })).count, 39);
}

async function aRecordShowsItsFilesAndItsDeletionIsUndone() {
  const table = "field/jobs";
  await api("db/SetSchema", { database: "field", tables: { jobs: { files: { photos: { max: 5 } }, history: { keep: "1d" } } } });
  const { file: photo } = await api("db/StoreFile", { table, field: "photos", name: "roof.gif", content: GIF });
  await api("db/Create", { table, record: { id: "j", title: "Roof", photos: [photo] } });
  await open("tables", table);
  await page.waitForFunction(() => document.querySelector("td img")?.naturalWidth > 0);
  await inspect(page, "files-of-records", [390, 1280]);
  await press("Edit j");
  await modal().getByLabel(/^title/).fill("Gutter");
  await confirm("Save");
  await row("Gutter").waitFor();
  await press("Delete j");
  await confirm("Delete");
  await open("tables", table, "history");
  await inspect(page, "history", [390, 1280]);
  await page.getByRole("button", { name: /^Undo j/ }).click();
  await confirm("Bring back");
  assert.deepEqual((await api("db/Read", { table })).records, [{ id: "j", title: "Gutter", photos: [photo] }]);
}

async function aRetryThatRetriesNothingSaysSo() {
  await api("workflow/Deploy", { source: 'export const pay = workflow((flow) => flow.step("charge", () => new Promise((resolve) => setTimeout(resolve, 5000)), { once: true, timeout: "1s" }));' });
  await open("workflows", "pay");
  await press("Retry failed runs");
  await press("Retry", modal());
  await see("nothing was retried", modal());
  await api("workflow/Start", { name: "pay", id: "first" });
  await row(/first.*Failed/).waitFor();
  await press("Retry", modal());
  await see("This was not done.", modal());
  await modal().getByRole("row").filter({ hasText: "first" }).waitFor();
}

async function aDoubleClickPaysOnceAndAWalletShowsOneBalance() {
  await open("services", "wallet", "Credit");
  await page.getByRole("radio", { name: "JSON" }).first().check({ force: true });
  await page.locator("main textarea").first().fill('{"amount": 5, "reference": "tip"}');
  await press("Send");
  await see("200 OK");
  await page.mouse.down({ clickCount: 2 });
  await page.mouse.up({ clickCount: 2 });
  await page.evaluate(() => [0, 1].forEach(() => document.querySelector("main form").requestSubmit()));
  await page.getByText('"10"').first().waitFor();

  await open("wallets", "default");
  await api("wallet/Credit", { amount: 1000, reference: "gift" });
  await button("Apply").first().click();
  await Promise.all([see("1,010", page.locator(".amounts")), row("gift").waitFor()]);
  await page.getByLabel("First day (UTC)").first().fill("2027-02-02");
  await page.getByLabel("Last day (UTC)").first().fill("2027-02-01");
  await button("Apply").first().click();
  await see("The first day is after the last day.");
}

async function aDuplicateStopsNoUploadAndAFileIsReplaced() {
  await api("space/Create", { name: "a.txt", object: btoa("old"), visibility: "public", metadata: { kept: "yes" } });
  await open("files");
  await press("Upload");
  await modal().getByLabel("Files").setInputFiles([file("a.txt", "new"), file("b.txt", "other")]);
  await press("Upload", modal());
  await see("1 of 2 were not done.", modal());
  await confirm("Cancel");
  await row("b.txt").waitFor();
  await inspect(page, "files", [390, 1280]);
  await press("Replace a.txt");
  await modal().getByLabel("New content").setInputFiles(file("other.txt", "new"));
  await confirm("Replace");
  const { object } = await api("space/Read", { name: "a.txt" });
  assert.deepEqual([atob(object.data), object.visibility, object.metadata], ["new", "public", { kept: "yes" }]);
  await press("URL a.txt");
  await see("/a.txt", modal());
}

const STEPS = [
  deployingKeepsWhatOthersHavePushed, aQuotaKeepsItsOtherLimits, aReplacedPictureKeepsItsSettings, aFieldIsSavedOnceAfterALostAnswerAndTakesTimes,
  aListSelectsAllThatMatchAndNeverAnEarlierQuery, aRecordShowsItsFilesAndItsDeletionIsUndone, aRetryThatRetriesNothingSaysSo,
  aDoubleClickPaysOnceAndAWalletShowsOneBalance, aDuplicateStopsNoUploadAndAFileIsReplaced,
];

withPage(async (...given) => {
  [page, refusals] = given;
  refusals.push(/^409 .*\/(function\/Update|db\/(SetSchema|Transact|Delete)|space\/Upload)$/, /^400 .*\/db\/Read$/, /net::ERR_FAILED .*SetSchema$/);
  await page.goto(address);
  await type("Token", token);
  await page.keyboard.press("Enter");
  await button("Sign out").waitFor();
  for (const step of STEPS.filter(({ name }) => more.length === 0 || more.includes(name))) {
    console.log(step.name);
    await step();
  }
});
