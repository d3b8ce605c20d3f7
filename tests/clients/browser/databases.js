// The console's pages for databases, calls and the outbox, on one node that requires a token and keeps its mail.

const assert = require("node:assert/strict");
const { readFileSync } = require("node:fs");
const { address, token, withPage, loaded, inspect } = require("./chromium.js");

/** Users' data that must stay text. */
const MARKUP = "<img src=x onerror=alert(1)>";
/** Looking at every width and theme is slow, so `CONSOLE_WIDTHS=390,1280` asks for it. */
const WIDTHS = process.env.CONSOLE_WIDTHS?.split(",").map(Number);
const TASKS = {
  schema: {
    required: ["title", "team"],
    properties: {
      title: { type: "string", maxLength: 200 },
      state: { enum: ["open", "done"], default: "open" },
      points: { $ref: "#/$defs/points" },
      price: { type: "number" },
      urgent: { type: "boolean" },
      zip: { type: ["string", "null"] },
      tags: { type: "array" },
    },
    additionalProperties: true,
    $defs: { points: { type: "integer", minimum: 0 } },
  },
  references: { team: { table: "teams", on_delete: "cascade", needs_read: false } },
  history: { keep: "30d" },
  fields: { author: "creator" },
  rules: { read: "team in $owned", create: "author == $user and state == 'open'" },
};
let page, refusals, ann, red, blue;

const see = (text, within = page) => within.getByText(text).first().waitFor();
const press = (name, within = page) => within.getByRole("button", { name, exact: true }).click();
const follow = (name, within = page) => within.getByRole("link", { name, exact: true }).first().click();
const row = (text) => page.getByRole("row").filter({ hasText: text }).first();
const modal = () => page.getByRole("dialog").last();
const control = (label) => modal().getByLabel(typeof label === "string" ? new RegExp(`^${label}( |$)`) : label);
const look = (name) => inspect(page, name, WIDTHS);

async function confirm(name) {
  await press(name, modal());
  await modal().waitFor({ state: "detached" });
}

async function open(...path) {
  await page.goto(`${address}/#/${path.map(encodeURIComponent).join("/")}`);
  await loaded(page);
}

/** `body` may be JSON text, for numbers that JavaScript would round. */
function post(endpoint, body = {}, key = token) {
  const text = typeof body === "string" ? body : JSON.stringify(body);
  return fetch(`${address}/v1/${endpoint}`, { method: "POST", body: text, headers: { Authorization: `Bearer ${key}` } });
}

async function api(...request) {
  const response = await post(...request);
  assert.ok(response.ok, await response.clone().text());
  return response.json();
}

const tasks = async (query = "") => (await api("db/Read", { table: "app/tasks", query, limit: 1000 })).records;
const definition = async () => (await api("db/DescribeDatabase", { database: "app" })).tables.tasks;

async function seed() {
  const { secret } = await api("account/CreatePublishableToken", { scopes: ["user", "db"] });
  ann = await api("user/SignUp", { email: "ann@example.com", password: "a long password" }, secret);
  await api("db/SetSchema", { database: "app", lookups: { owned: "teams.id where owner == $user" }, tables: { teams: {}, tasks: TASKS } });
  ({ id: red } = await api("db/Create", { table: "app/teams", record: { name: "Red team", owner: ann.user.id } }));
  ({ id: blue } = await api("db/Create", { table: "app/teams", record: { name: MARKUP } }));
  await api("db/Create", { table: "app/tasks", record: { author: ann.user.id, team: red, title: "Plan the launch" } });
  await api("db/Create", `{"table":"app/tasks","record":{"team":"${blue}","title":"Buy fuel","points":9007199254740993,"price":1.0,"zip":null,"note":"a\\r\\nb"}}`);
  await page.goto(address);
  await page.getByLabel("Token").fill(token);
  await page.keyboard.press("Enter");
}

async function aRecordOpensInAForm() {
  await follow("app/tasks");
  await row("Buy fuel").getByRole("link", { name: MARKUP }).waitFor();
  const titles = await page.getByRole("columnheader").allTextContents();
  assert.deepEqual([titles[1], titles.indexOf("team") < titles.indexOf("id")], ["title", true]);
  await look("database-records");

  await press("Buy fuel");
  await see(`Open ${MARKUP} in app/teams`, modal());
  await look("record-form");
  await control("price").fill("1,5");
  await press("Save", modal());
  await see("price must be a number", modal());
  await control("price").fill("1.0");
  await control("state").selectOption("done");
  await control("urgent").selectOption("true");
  await modal().getByLabel("JSON").check();
  assert.match(await control("Record").inputValue(), /"urgent": true/);
  await confirm("Save");
  const stored = await (await post("db/Read", { table: "app/tasks", query: "state == 'done' and urgent == true" })).text();
  assert.ok(stored.includes('"points":9007199254740993,"price":1.0,"zip":null,"note":"a\\r\\nb"'), stored);

  await press("New record");
  await control("title").fill("000123");
  await control("team").fill(red);
  await control("points").fill("-1");
  refusals.push(/^400 .*db\/Create/);
  await press("Create", modal());
  await modal().getByRole("alert").getByText("points").waitFor();
  await control("points").fill(" 3 ");
  await confirm("Create");
  const [{ id, ...created }] = await tasks("points == 3");
  assert.deepEqual([id.length, created], [36, { title: "000123", points: 3, team: red, state: "open" }]);
}

async function referencesAreLinks() {
  await follow("Red team", row("000123"));
  await see("Edit Red team", modal());
  await follow("tasks.team", modal());
  await see(`$id is ${red}`);
  assert.deepEqual(await page.locator("tbody .opener").allTextContents(), ["Plan the launch", "000123"]);
  // This query leaves `$id` unused.
  await search("points > 3", "Buy fuel");
}

async function theSchemaIsEdited() {
  await follow("Schema");
  await press("Edit title");
  await control("Default").fill("Untitled");
  await confirm("Save");
  await row("Untitled").waitFor();
  // The dialog keeps the keys of a reference that it does not show.
  await press("Edit team");
  await confirm("Save");
  await press("Add a field");
  await control("Name").fill("due");
  await control("Required").check();
  await look("schema-field");
  await confirm("Save");
  await see("did not fit when the schema changed: 3");
  await look("schema");
  await press("Remove due");
  await confirm("Remove");
  const title = { ...TASKS.schema.properties.title, default: "Untitled" };
  assert.deepEqual(await definition(), { ...TASKS, schema: { ...TASKS.schema, properties: { ...TASKS.schema.properties, title, team: {} } } });

  await page.getByRole("button", { name: "Remove due" }).waitFor({ state: "detached" });
  refusals.push(/^409 .*db\/SetSchema/);
  await press("Edit as JSON");
  await api("db/ConfigureSearch", { table: "app/tasks", fields: ["title"] });
  await press("Save", modal());
  await see("Somebody has changed this", modal());
  await confirm("Cancel");
}

async function indexesAreEdited() {
  await follow("Indexes");
  await press("New index");
  await control("Unique").check();
  await control("Fields").fill("state\npoints desc\n");
  await confirm("Create");
  await row("points desc").getByText("Ready").waitFor();
  await look("indexes");
  assert.deepEqual((await definition()).indexes, [{ fields: ["state", "points desc"], unique: true }]);
  for (const text of ["points desc", "Search"]) {
    await row(text).getByRole("button").click();
    await confirm("Drop");
    await row(text).waitFor({ state: "detached" });
  }
}

async function aRefusalLeadsToItsRule() {
  const [{ id }] = await tasks();
  assert.equal((await post("db/Update", { table: "app/tasks", id, record: { title: "canary" } }, ann.access_token)).status, 403);
  await follow("Requests");
  await row("db.Update").getByText("403", { exact: true }).waitFor();
  await look("calls");
  await follow("The update rule of app/tasks");
  const verdicts = (title) => row(title).locator(".badge").allTextContents();
  await see("As ann@example.com");
  assert.deepEqual([await verdicts("Plan"), await verdicts("fuel")], [["Allowed", "Refused", "Refused"], ["Refused", "Refused", "Refused"]]);
  await page.getByLabel("Update", { exact: true }).fill("author == $user");
  await press("Try");
  await row("Plan").getByText("Allowed").nth(1).waitFor();
  await press("Try to create");
  await page.getByRole("status").getByText("Allowed").waitFor();
  await look("rules");
  assert.deepEqual([(await definition()).rules.update, (await tasks()).length], [undefined, 3]);
  await press("Save");
  await see("The rules are saved");
  await api("db/Update", { table: "app/tasks", id, record: { urgent: false } }, ann.access_token);
}

async function importFile(name, buffer) {
  await press("Import");
  await control("File").setInputFiles({ name, mimeType: "text/plain", buffer });
}

async function filesAreImported() {
  await follow("Records");
  const many = Array.from({ length: 150 }, (_, n) => `Row ${n};${red};;;;`);
  const csv = ["Title; TEAM;Zip;Price;Urgent;", `"Größe; ""XL""\nnow";${red};01234;1,5;TRUE;`, `Dear;${red};;much;;`, "Lost;nowhere;;;;", ...many, ";;;;;", ""];
  await importFile("sheet.csv", Buffer.from(`\uFEFF${csv.join("\r\n")}`, "utf16le"));
  await see("152 records can be read", modal());
  await look("import");
  // The last batch is written, but its reply is lost.
  refusals.push(/^409 .*db\/Batch/, /ERR_FAILED .*db\/Batch/);
  let isLost = false;
  await page.route("**/db/Batch", async (route) => {
    if (isLost || !route.request().postData().includes("Row 149")) return route.continue();
    isLost = true;
    await route.fetch();
    return route.abort();
  });
  await press("Import", modal());
  await see("Press Import to go on", modal());
  await press("Import", modal());
  await see("Imported 151 records");
  assert.match(await modal().locator("pre").textContent(), /^Line 4: price must be a number.*\nLine 5: team/);
  await press("Done");
  const [{ title, zip, price, urgent }] = await tasks("price == 1.5");
  assert.deepEqual([title, zip, price, urgent, (await tasks()).length], ['Größe; "XL"\nnow', "01234", 1.5, true, 154]);
}

/** The readers are tested in the page, because they are modules of the console. */
async function filesAreReadAsPeopleSaveThem() {
  const read = (text, encoding = "utf8") => page.evaluate(async (bytes) => {
    const { readItems } = await import("/console/data/import-file.js");
    try {
      return JSON.stringify(readItems(Uint8Array.from(bytes), []).map(({ place, record, problem }) => record ?? `${place}: ${problem}`));
    } catch (error) {
      return error.message;
    }
  }, [...Buffer.from(text, encoding)]);
  const clean = '[{"id":"1","zip":"007","n":1.5,"note":"=a,b"}]';
  const same = [
    'id,zip,n,note\n1,007,1.5,"=a,b"', "\uFEFFsep=;\r\nID;zip;n;note\r\n1;007;1,5;'=a,b\r\n", "\rid\tzip\tn\tnote\t\r1\t007\t 1.5\t=a,b\t\r",
    clean, '\uFEFF{"id":1,"zip":"007","n":1.5,"note":"=a,b"}\r\n\r\n',
  ];
  for (const text of same) assert.equal(await read(text), clean, text);
  const bad = [
    ['a\n"b\n', /Line 2 opens a quote/], ['a\n"b"c', /Line 2 has text after/], ["a,a\n1,2", /two columns/], ["a\n1,2", /Column 2 has a value/],
    ["id\n1.23E+15", /rounded/], ["a;b\n1.234;x", /thousands/], ["a,b\n", /no records/], ["PK\x03\x04\0\0", /workbook/], ['{"a":1}\n[]', /Line 2/],
  ];
  for (const [text, message] of bad) assert.match(await read(text), message);
  assert.match(await read("name\nGröße", "latin1"), /not in UTF-8/);
}

async function selectedRecordsAreChanged() {
  refusals.push(/^409 .*db\/Transact/);
  await page.getByLabel("Query").fill("title contains 'Row 14'");
  await press("Apply");
  await row("Row 149").waitFor();
  await page.getByLabel("Select all on this page").check();
  await row("Row 149").getByRole("checkbox").uncheck();
  await see("10 selected");
  await look("selection");
  await press("Set a field");
  await control("Field").fill("points");
  await control("Value").fill("8");
  await confirm("Save");
  await row("Row 148").getByText("8", { exact: true }).waitFor();
  assert.deepEqual([(await tasks("points == 8")).length, await page.locator("main input:checked").count()], [10, 0]);

  await page.getByLabel("Select all on this page").check();
  await api("db/Update", { table: "app/tasks", id: (await tasks("title == 'Row 145'"))[0].id, record: { points: 9 } });
  await press("Delete selected");
  await press("Delete", modal());
  await see("Row 145: The record has changed", modal());
  await confirm("Cancel");
  assert.equal((await tasks()).length, 154);
  await row("Row 145").getByText("9", { exact: true }).waitFor();
  await page.getByLabel("Select all on this page").check();
  await press("Delete selected");
  await confirm("Delete");
  assert.equal((await tasks()).length, 143);
}

async function aTableIsAddedToADatabase() {
  await open("tables");
  await press("New table");
  await control("Name").fill("App/notes");
  await confirm("Create");
  await see("This table has no records");
  const { tables, lookups } = await api("db/DescribeDatabase", { database: "app" });
  assert.deepEqual([Object.keys(tables).sort(), Object.keys(lookups)], [["notes", "tasks", "teams"], ["owned"]]);
}

async function anImportGoesOnAfterARefusal() {
  await api("db/ConfigureTable", { table: "app/notes", max_rows: 1 });
  await importFile("notes.csv", Buffer.from("text\none\ntwo\n"));
  await see("2 records can be read", modal());
  refusals.push(/^429 .*db\/Batch/);
  await press("Import", modal());
  await see("Press Import to go on", modal());
  await api("db/ConfigureTable", { table: "app/notes", max_rows: 10 });
  await press("Import", modal());
  await see("Imported 2 records");
  await press("Done");
}

async function aWorkbookIsRead() {
  await importFile("people.xlsx", readFileSync(`${__dirname}/../../../services/db/data/example.xlsx`));
  await see("1 record can be read", modal());
  assert.match(await modal().locator("table").textContent(), /Ada.*36/);
  await press("Cancel", modal());
}

async function theOutboxShowsMail() {
  await api("user/SendVerificationEmail", {}, ann.access_token);
  await api("email/Send", { from: "Shop", to: "ann@example.com", subject: "Your order", html_body: `<p>Thank you</p>${MARKUP}` });
  await follow("Outbox");
  await press("Read the message to ann@example.com");
  const [{ text }] = (await api("user/Outbox")).mails;
  assert.equal(await modal().getByRole("link").getAttribute("href"), text.match(/http\S+/)[0]);
  await look("outbox");
  await confirm("Done");
  await follow("Other mail");
  await press("Your order");
  await see("Thank you", modal());
  await confirm("Done");
}

async function aNewTypeKeepsTheAllowedValues() {
  await open("tables", "app/tasks", "schema");
  await press("Edit state");
  await control("Type").selectOption("string");
  await Promise.all([page.waitForResponse("**/db/SetSchema"), press("Save", modal())]);
  assert.deepEqual((await definition()).schema.properties.state, { ...TASKS.schema.properties.state, type: "string" });
}

async function sqlIsRunChartedAndExported() {
  await open("sql", "app");
  await page.locator("summary", { hasText: "tasks" }).waitFor();
  const editor = page.getByLabel("Query");
  refusals.push(/^400 .*db\/Sql/);
  await editor.fill('SELECT "titel" FROM tasks');
  await press("Run");
  await see("no such column", page.getByRole("alert"));

  await editor.fill("SELECT _record ->> 'name' AS team, 9007199254740993 AS big, 3 AS n\nFROM teams WHERE id = $id\nUNION ALL SELECT '=1', NULL, -1");
  await page.getByLabel("Parameters").fill(JSON.stringify({ id: blue }));
  await editor.press("Control+Enter");
  await see("9007199254740993", row(MARKUP));
  const bars = await page.locator(".sql-bars rect").evaluateAll((all) => all.map(({ x, width }) => [x.baseVal.value, width.baseVal.value]));
  assert.deepEqual(bars, [[0.25, 0.75], [0, 0.25]]);
  const exported = async (name) => readFileSync(await (await Promise.all([page.waitForEvent("download"), press(name)]))[0].path(), "utf8");
  assert.equal(await exported("Export CSV"), `\uFEFF"team","big","n"\r\n"${MARKUP}",9007199254740993,3\r\n"'=1",,-1\r\n`);
  assert.equal(await exported("Export JSON"), `{"columns":["team","big","n"],"rows":[["${MARKUP}",9007199254740993,3],["=1",null,-1]]}`);
  await look("sql");
}

async function aMisspeltFieldIsRefused() {
  await api("db/SetSchema", { database: "typos", tables: { posts: { schema: { properties: { title: {} } } } } });
  await open("tables", "typos/posts");
  // The previous page has a field called Query too.
  await see("0 records in the table");
  await page.getByLabel("Query").fill("titel == 1");
  refusals.push(/^400 .*db\/Read/);
  await press("Apply");
  await see(/titel.*title/, page.locator(".notice"));
  await follow("Schema");
  await press("Edit lookups");
  await confirm("Save");
}

/** Waits until the grid's first column has exactly these texts. */
const listed = (...names) => page.waitForFunction((wanted) =>
  [...document.querySelectorAll("tbody .opener")].map((cell) => cell.textContent).join() === wanted, names.join());

async function search(text, ...names) {
  await page.getByLabel("Search or query").fill(text);
  await press("Apply");
  await listed(...names);
}

/** `db` would refuse a query of the undeclared fields, of `zip` as a number, and of a `size` that the enum lacks. */
async function wordsAreSearchedInAClosedTable() {
  const declare = (posts) => api("db/SetSchema", { database: "closed", tables: { posts } });
  await declare({});
  await api("db/Create", { table: "closed/posts", record: { id: "1", title: "Tea", size: 1, zip: 7, old: "x", place: { city: "Ulm", old: "y" } } });
  await api("db/Create", { table: "closed/posts", record: { id: "2", title: "Jam 2.5", size: 3 } });
  const [text, place] = [{ type: "string" }, { properties: { city: {} } }];
  await declare({ schema: { properties: { id: { type: "integer" }, title: text, size: { type: "integer", enum: [1, 3] }, zip: text, place } } });
  await open("tables", "closed/posts");
  await see("2 records in the table");
  for (const [words, ...names] of [["2.5", "Jam 2.5"], ["ulm", "Tea"], ["3", "Jam 2.5"]]) await search(words, ...names);
}

async function wordsAreSearched() {
  const records = [
    { name: "Ölkanne", "unit price": 30, buyer: ann.user.id, tags: ["garden"] },
    { name: "=1+1", "unit price": -5, maker: { city: "Made in O'Fallon" } },
    { name: "Blue mug", "unit price": 4, note: 'a "large", one' },
  ];
  for (const record of records) await api("db/Create", { table: "goods", record });
  await open("tables", "app/teams");
  await follow("goods", page.getByRole("navigation", { name: "Tables" }));
  await row("Ölkanne").getByRole("link", { name: "ann@example.com" }).waitFor();
  const cases = [
    ["ölk", "Ölkanne"], ["LARGE mug", "Blue mug"], ["made in o'fallon", "=1+1"], ["garden", "Ölkanne"], ["4", "Blue mug"],
    ['"=1"', "=1+1"], ["ann@example.com", "Ölkanne"], ["mug garden"], ["", "Ölkanne", "=1+1", "Blue mug"],
  ];
  for (const [text, ...names] of cases) await search(text, ...names);
}

async function exported(format, fields) {
  await press("Export");
  await control("Format").selectOption(format);
  await control("Fields").selectOption(fields);
  const [download] = await Promise.all([page.waitForEvent("download"), confirm("Export")]);
  return readFileSync(await download.path(), "utf8");
}

async function columnsAreSortedChosenAndExported() {
  await press("Columns");
  for (const name of ["id", "tags"]) await control(name).uncheck();
  await confirm("Show");
  await page.reload();
  await see("2 hidden columns");
  await press("unit price");
  await listed("=1+1", "Blue mug", "Ölkanne");
  await press("unit price");
  await listed("Ölkanne", "Blue mug", "=1+1");
  assert.equal(await page.locator("[aria-sort=descending]").textContent(), "unit price");
  await look("sorted-records");
  await search("`unit price` < 10", "Blue mug", "=1+1");
  assert.deepEqual((await exported("CSV", "The columns that are shown")).split("\r\n"), [
    '\uFEFF"name","unit price","note","buyer","maker"', '"Blue mug",4,"a ""large"", one",,', `"'=1+1",-5,,,"{""city"":""Made in O'Fallon""}"`, "",
  ]);

  const writes = Array.from({ length: 91 }, () => ({ op: "create", record: { n: 1 } }));
  await Promise.all(Array.from({ length: 11 }, () => api("db/Batch", { table: "many", writes })));
  await open("tables", "many");
  await see("1,001 records");
  assert.equal(new Set((await exported("JSON lines", "All fields")).trim().split("\n").map((line) => JSON.parse(line).id)).size, 1001);
}

async function aWriteWhoseAnswerIsLostTakesEffectOnce() {
  refusals.push(/ERR_FAILED .*db\/Create/);
  await page.route("**/db/Create", (route) => route.fetch().then(() => route.abort()), { times: 1 });
  await press("New record");
  await control("Record").fill('{"n": 2}');
  await press("Create", modal());
  await see("You can send it again", modal());
  await confirm("Create");
  assert.equal((await api("db/Count", { table: "many" })).count, 1002);
}

const STEPS = [
  seed, aRecordOpensInAForm, referencesAreLinks, theSchemaIsEdited, indexesAreEdited, aRefusalLeadsToItsRule, filesAreImported,
  filesAreReadAsPeopleSaveThem, selectedRecordsAreChanged, aTableIsAddedToADatabase, anImportGoesOnAfterARefusal,
  aWorkbookIsRead,
  theOutboxShowsMail, aNewTypeKeepsTheAllowedValues, sqlIsRunChartedAndExported, aMisspeltFieldIsRefused, wordsAreSearchedInAClosedTable,
  wordsAreSearched, columnsAreSortedChosenAndExported, aWriteWhoseAnswerIsLostTakesEffectOnce,
];

withPage(async (...given) => {
  [page, refusals] = given;
  for (const step of STEPS) {
    console.log(step.name);
    await step();
  }
});
