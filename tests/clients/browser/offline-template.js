// Builds and pushes the project of `commons init --template offline` as a preview, and uses it with and without a connection.
// The arguments after the usual ones are the `commons` binary and the node's RPC address.

const assert = require("node:assert/strict");
const { execFileSync } = require("node:child_process");
const { join } = require("node:path");
const { address, token, folder, more, withPage, inspect } = require("./chromium.js");
const { install } = require("./installed.js");
const { startProxy } = require("./offline/proxy.js");

const [binary, rpcAddress] = more;
const project = join(folder, "todo");
const commons = (...args) => execFileSync(binary, args, { env: { ...process.env, COMMONS_NODE: rpcAddress, COMMONS_TOKEN: token }, encoding: "utf8" });

withPage(async (page, refusals) => {
  refusals.push(/net::ERR_|WebSocket/, /^404 .*\/db\/Get$/);
  const proxy = await startProxy(address);
  commons("config", "set", "app.domain", "localhost");
  commons("init", "--template", "offline", project);
  install(project);
  commons("test", "--seeds", "2", join(project, "tests/tasks.test.ts"));
  const preview = JSON.parse(commons("preview", "first", project, "--url", proxy.url, "-o", "json"));
  const db = async (endpoint, request) => {
    const body = JSON.stringify({ table: "todo/tasks", ...request });
    return (await fetch(`${address}/v1/db/${endpoint}`, { method: "POST", body, headers: { Authorization: `Bearer ${preview.token}` } })).json();
  };
  const button = (name) => page.getByRole("button", { name, exact: true });
  const status = (text) => page.getByRole("status").getByText(text).waitFor();
  const add = async (title) => {
    await page.getByLabel("New task").fill(title);
    await button("Add").click();
    await page.getByLabel(title, { exact: true }).waitFor();
    await page.locator("form[aria-busy]").waitFor({ state: "detached" });
  };

  await page.goto(`http://${new URL(preview.urls[0]).hostname}:${proxy.port}/`);
  await page.getByLabel("Email").fill("ann@example.com");
  await page.getByLabel("Password").fill("correct horse battery");
  await button("Sign up").click();
  for (const title of ["Jam", "Tea", "Oats"]) await add(title);
  await status("No changes");
  await page.waitForFunction(() => navigator.serviceWorker.controller);

  proxy.cut();
  await page.reload();
  await button("Delete Tea").dblclick();
  await add("Bread");
  page.once("dialog", (dialog) => dialog.accept("Plum jam"));
  await button("Rename Jam").click();
  await status("Unsent changes: 3");
  await page.reload();
  await status("Unsent changes: 3");
  await page.getByLabel("Bread", { exact: true }).waitFor();
  assert.deepEqual((await page.locator("li").allInnerTexts()).map((text) => text.replace(/\s+/g, " ").replace(" Rename Delete", "").trim()), ["Plum jam unsent", "Oats", "Bread unsent"]);

  const [{ id }] = (await db("Read", { query: "title == 'Jam'" })).records;
  await db("Update", { id, record: { title: "Fig jam" } });
  proxy.mend();
  await page.getByText("Yours: “Plum jam”, open. Saved: “Fig jam”, open.").waitFor();
  await inspect(page, "conflict", [390, 1280]);
  await button("Keep mine").click();
  await page.getByRole("alert").waitFor({ state: "detached" });
  await status("No changes");
  assert.deepEqual((await db("Read", { orderBy: "position" })).records.map(({ title }) => title), ["Plum jam", "Oats", "Bread"]);
  await button("Sign out").click();
  await button("Sign in").waitFor();
});
