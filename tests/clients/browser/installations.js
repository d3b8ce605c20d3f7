// Installs the package in `rooms/`, pushes the project in `desk/`, and uses their endpoints through every tool that shows or calls a service.

const assert = require("node:assert/strict");
const { execFileSync, spawnSync } = require("node:child_process");
const { cpSync, mkdirSync, writeFileSync } = require("node:fs");
const { dirname, join } = require("node:path");
const { address, token: operator, folder, more: [binary, listen], withPage, inspect } = require("./chromium.js");

globalThis.crypto ??= require("node:crypto").webcrypto;

const ODD = "it's $(odd)\u001b[2J";
const app = join(folder, "app");
const env = { PATH: `${dirname(binary)}:${process.env.PATH}`, HOME: folder, COMMONS_NODE: listen, COMMONS_TOKEN: operator };
const run = (program, ...args) => execFileSync(program, args, { cwd: app, env, encoding: "utf8" });
const cli = (...args) => run(binary, ...args);
const tsc = (...args) => run(process.execPath, require.resolve("typescript/bin/tsc"), "--strict", "--skipDefaultLibCheck", "--target", "es2022", "--module", "nodenext", ...args);
const call = (...args) => JSON.parse(cli("call", ...args));
const refusal = (...args) => spawnSync(binary, args, { env, encoding: "utf8" }).stderr;
const send = (path, token, body) => fetch(address + path, {
  method: body ? "POST" : "GET",
  body: JSON.stringify(body),
  // While this process waits for a command, it would not notice that the node has closed an idle connection.
  headers: { Connection: "close", "Content-Type": "application/json", ...(token && { Authorization: `Bearer ${token}` }) },
});
const json = async (...args) => (await send(...args)).json();

function commandLine({ owner, reader }) {
  assert.deepEqual(call("meeting-rooms", "Book", "--slot", "9", "--seats", "2"), { seats: 2 });
  const echo = (...args) => call("meeting-rooms", "URLEcho", ...args).got;
  assert.deepEqual(
    echo(..."--timeout 5 --place.post-code 10 --place.floor 3 --tags 1,2 --size 2 --grade 1 --from 7 --urgent".split(" "), '{"note":null}'),
    { timeout: 5, place: { "post-code": "10", floor: 3 }, tags: ["1", "2"], size: 2, grade: "1", from: "7", urgent: true, note: null },
  );
  assert.deepEqual(echo("--note", "--token=cmn_text", '{"token":"t"}'), { note: "--token=cmn_text", token: "t" });
  assert.match(refusal("call", "meeting-rooms", "URLEcho", "--token", owner), /both an option and a field/);
  assert.match(refusal("call", "meeting-rooms", "Book", "--slt", "9"), /did you mean --slot/);
  assert.match(refusal("call", "meeting-rooms", "Book", "--slot", "8", "--seats", "two"), /seats/);
  assert.match(refusal("call", "meeting-rooms", "Book", "--slot", "8", "--token", reader), /that this token may call/);
  assert.match(refusal("call", "meeting-rooms", "ForgetUser", "--token", reader), /lacks the scope/);

  const shown = [["services", "--node", listen], ["describe", "meeting-rooms"], ["describe", "meeting-rooms", "Book"], ["call", "meeting-rooms", "URLEcho", "--help"]];
  const text = shown.map((args) => cli(...args)).join("");
  for (const part of [/meeting-rooms +Books slots/, /--slot +string +\(required\)/, /409 +taken/, /\.floor +integer/]) assert.match(text, part);
  assert.ok(!text.includes("\u001b"));

  const inside = ["--installation", "meeting-rooms"];
  assert.deepEqual(call("meeting-rooms.db", "Read", "--table", "main/slots").records, [{ id: "9" }]);
  assert.equal(cli("db", "sql", "main", "SELECT id FROM slots", "--format", "csv", ...inside), '"id"\n"9"\n');
  assert.match(cli("function", "logs", "commons-main", ...inside), /booking 9/);
  assert.match(refusal("function", "list", ...inside, "--token", reader), /package/);
}

/** Follows a document's `$ref`. */
const resolve = (root, { $ref }) => $ref.split("/").slice(1).reduce((part, name) => part[name], root);

async function documents({ owner, reader, publishable }) {
  const response = await send("/packages.openapi.json", owner);
  assert.match(response.headers.get("Cache-Control"), /no-store/);
  const document = await response.json();
  const { requestBody, responses } = document.paths["/v1/meeting-rooms/Book"].post;
  const required = ({ content }) => resolve(document, content["application/json"].schema).required;
  assert.deepEqual([required(requestBody), required(responses[200]), 409 in responses], [["slot"], ["seats"], true]);
  const { place } = document.components.schemas["meeting-rooms.URLEchoRequest"].properties;
  assert.equal(resolve(document, place).properties.floor.type, "integer");
  const paths = Object.keys((await json("/packages.openapi.json", reader)).paths);
  assert.deepEqual(paths, ["/v1/meeting-rooms/ListSlots", "/v1/meeting-rooms/URLEcho"]);

  const assertHidden = async (path, token) => assert.ok(!(await (await send(path, token)).text()).includes("URLEcho"), path);
  for (const path of ["/openapi.json", "/client.js", "/console/catalogue", "/console/catalogue/meeting-rooms"]) await assertHidden(path, owner);
  for (const path of ["/packages.openapi.json", "/console/installations"]) {
    assert.equal((await send(path)).status, 401);
    for (const token of [operator, publishable]) await assertHidden(path, token);
  }
}

async function agents({ owner, reader }) {
  const ask = async (path, token, method, params) => (await json(path, token, { jsonrpc: "2.0", id: 1, method, params })).result;
  const tools = async (token) => (await ask("/mcp", token, "tools/list")).tools.map(({ name }) => name.replace("meeting-rooms_", ""));
  assert.deepEqual(await Promise.all([owner, reader, operator].map(tools)), [["Book", "ListSlots", "URLEcho"], ["ListSlots", "URLEcho"], []]);
  const compact = async (name, given, token = owner) => (await ask("/mcp/compact", token, "tools/call", { name, arguments: given })).structuredContent;
  const book = { name: "meeting-rooms_Book", arguments: { slot: "mcp", _request_id: "mcp-1" } };
  assert.deepEqual(Object.keys((await compact("search", { query: "reserves" })).endpoints), [book.name]);
  assert.deepEqual((await compact("describe", { name: book.name })).inputSchema.required, ["slot"]);
  assert.equal((await compact("call", { ...book, arguments: { slot: "mcp", seat: 2 } })).code, 400);
  assert.deepEqual((await ask("/mcp", owner, "tools/call", book)).structuredContent, { seats: 1 });
  assert.deepEqual(await compact("call", book), { seats: 1 });
  assert.equal((await compact("call", { ...book, arguments: { slot: "mcp" } })).reason, "taken");
  assert.equal((await compact("call", book, reader)).code, 404);
  assert.equal((await compact("call", { name: "meeting-rooms_ForgetUser" })).code, 404);
}

async function typedClients({ owner }) {
  cli("client", "javascript", join(folder, "node_modules/commons-client"));
  writeFileSync(join(folder, "package.json"), '{"type": "module"}');
  for (const project of [app, join(folder, "rooms")]) writeFileSync(join(project, "commons.d.ts"), cli("types", project));
  cpSync(join(__dirname, "installations.mts"), join(app, "caller.mts"));
  tsc("--noEmit", "../rooms/api.ts", "../rooms/mistakes.ts");
  tsc("caller.mts");
  const links = join(folder, "links");
  cpSync(join(__dirname, "links"), links, { recursive: true });
  writeFileSync(join(links, "commons.d.ts"), cli("types", links));
  tsc("--noEmit", "../links/worker.ts", "../links/commons.d.ts");
  let isLost = false;
  const loseFirstReply = async (url, init) => {
    const response = await fetch(url, init);
    if (isLost || !url.endsWith("/Book")) return response;
    isLost = true;
    throw new Error("the reply was lost");
  };
  const seen = await (await import(join(app, "caller.mjs"))).run({ url: address, token: owner, fetch: loseFirstReply });
  const got = { from: "a", place: { floor: 2 }, note: null };
  assert.deepEqual(seen, { booked: { seats: 1 }, changed: "js", again: [409, "taken"], slots: ["9", "js", "mcp"], got });

  const schemas = JSON.parse(cli("types", "--json-schema"));
  assert.equal(resolve(schemas, schemas.$defs.MeetingRoomsURLEchoRequest.properties.place).properties.floor.type, "integer");
  env.PYTHONPATH = cli("client", "python", folder).trim();
  run("python3", "-W", "error", join(__dirname, "../python/installations.py"), address, owner);
}

async function consolePages(page) {
  await page.addInitScript((token) => sessionStorage.setItem("commons.token", token), operator);
  await page.goto(`${address}/#/services`);
  await page.locator("button.account").click();
  await page.getByRole("dialog").getByRole("combobox").selectOption("acme");
  await page.getByRole("button", { name: "Switch", exact: true }).click();
  await page.getByRole("link", { name: /meeting-rooms/ }).click();
  await page.getByText("<script>alert(1)</script>").waitFor();
  await page.getByRole("link", { name: "ForgetUser" }).click();
  await page.getByText("This call can delete data.").waitFor();
  await page.getByRole("link", { name: "URLEcho" }).click();
  await page.getByLabel("post-code").fill("10");
  await page.getByLabel("floor").fill("0");
  await page.getByLabel("urgent").selectOption("false");
  await page.getByLabel("size").selectOption("2");
  await page.getByLabel("$(odd)").fill("'");
  const got = { place: { "post-code": "10", floor: 0 }, urgent: false, size: 2, [ODD]: "'" };
  const [response] = await Promise.all([page.waitForResponse(/URLEcho$/), page.getByRole("button", { name: "Send" }).click()]);
  assert.deepEqual(await response.json(), { got });
  await inspect(page, "endpoint");
  assert.equal(await page.locator("main :is(img, script)").count(), 0);

  const snippet = async (language) => {
    await page.getByText(language, { exact: true }).click();
    return page.locator(".snippet:not([aria-busy])").textContent();
  };
  assert.deepEqual(JSON.parse(run("sh", "-c", await snippet("CLI"))), { got });
  const program = (await snippet("Python")).replace("print(reply)", "import json; print(json.dumps(reply))");
  assert.deepEqual(JSON.parse(run("python3", "-c", program)), { got });
}

async function ownEndpoints(page, { owner }) {
  const desk = join(folder, "desk");
  cpSync(join(__dirname, "desk"), desk, { recursive: true });
  writeFileSync(join(desk, "commons.d.ts"), cli("types", desk));
  tsc("--noEmit", "../desk/api.ts");
  cli("push", desk);
  const reply = { text: "Hello Ann" };
  assert.deepEqual(call("desk-api", "Greet", "--person", "Ann"), reply);
  assert.ok((await json("/packages.openapi.json", owner)).paths["/v1/desk-api/Greet"]);
  const params = { name: "desk-api_Greet", arguments: { person: "Ann" } };
  assert.deepEqual((await json("/mcp", owner, { jsonrpc: "2.0", id: 1, method: "tools/call", params })).result.structuredContent, reply);
  await page.goto(page.url().replace(/meeting-rooms.*/, "desk-api/Greet"));
  await page.getByLabel("person").fill("Ann");
  const [response] = await Promise.all([page.waitForResponse(/v1\/desk-api\/Greet$/), page.getByRole("button", { name: "Send" }).click()]);
  assert.deepEqual(await response.json(), reply);
}

withPage(async (page) => {
  mkdirSync(app);
  await send("/v1/account/Create", operator, { account: "acme" });
  const create = async (kind, ...scopes) => (await json(`/v1/account/Create${kind}`, operator, { account: "acme", scopes })).secret ?? assert.fail(kind);
  const tokens = {
    owner: await create("Token", "*", "package"),
    reader: await create("Token", "meeting-rooms:read"),
    publishable: await create("PublishableToken", "meeting-rooms"),
  };
  env.COMMONS_TOKEN = tokens.owner;
  cpSync(join(__dirname, "rooms"), join(folder, "rooms"), { recursive: true });
  writeFileSync(join(app, "commons.toml"), 'name = "app"\n');
  cli("add", "../rooms", "--as", "meeting-rooms", "--grant", "event:Publish");
  cli("push");
  for (const part of [commandLine, documents, agents, typedClients]) await part(tokens);
  await consolePages(page);
  await ownEndpoints(page, tokens);
});
