// Does what a newcomer does with only the binary: gets the clients, compiles against the project's types, and uses the
// page of `commons init`. The arguments after the usual ones are the `commons` binary and the node's RPC address.

const assert = require("node:assert/strict");
const { execFileSync } = require("node:child_process");
const { copyFileSync, writeFileSync } = require("node:fs");
const { join } = require("node:path");
const { address, token, folder, more, withPage } = require("./chromium.js");

const [binary, rpcAddress] = more;
const env = { ...process.env, COMMONS_NODE: rpcAddress, COMMONS_TOKEN: token };
const run = (program, ...args) => execFileSync(program, args, { cwd: folder, env, encoding: "utf8" }).trim();

// Debian 12 has Node 18, where it is no global yet.
globalThis.crypto ??= require("node:crypto").webcrypto;

async function checkClients() {
  const wheel = run(binary, "client", "python");
  const program = `import sys; sys.path.insert(0, sys.argv[1]); from commons_client import Commons
print(Commons(sys.argv[2], token=sys.argv[3]).helloworld.call(name="Ada")["message"])`;
  assert.equal(run("python3", "-c", program, wheel, address, token), "Hello Ada");

  const client = run(binary, "client", "javascript", "node_modules/commons-client");
  copyFileSync(join(__dirname, "tables.toml"), join(folder, "commons.toml"));
  copyFileSync(join(__dirname, "tables.mts"), join(folder, "tables.mts"));
  copyFileSync(join(__dirname, "function.mts"), join(folder, "function.mts"));
  copyFileSync(join(__dirname, "review.ts"), join(folder, "review.ts"));
  writeFileSync(join(folder, "package.json"), '{"type": "module"}');
  writeFileSync(join(folder, "commons.d.ts"), run(binary, "types"));
  const options = ["--strict", "--noEmit", "--skipDefaultLibCheck", "--target", "es2022", "--module", "nodenext"];
  run(process.execPath, require.resolve("typescript/bin/tsc"), ...options, "tables.mts", "function.mts");

  const { Commons } = await import(join(folder, client, "index.js"));
  const commons = new Commons({ url: address, token });
  const { buffer } = Uint8Array.of(0, 0, 255, 1, 254, 2, 0, 0);
  const shared = new Uint8Array(new SharedArrayBuffer(4));
  shared.set([255, 1, 254, 2]);
  const views = [new Uint8Array(buffer, 2, 4), new Uint16Array(buffer, 2, 2), new DataView(buffer, 2, 4), Buffer.from(buffer, 2, 4)];
  for (const [at, content] of [...views, buffer.slice(2, 6), shared.buffer, new Blob([views[0]])].entries()) {
    const file = { project: "binary", path: `/${at}` };
    await commons.file.upload({ ...file, content, last: true });
    assert.equal((await commons.file.read(file)).file.content, "/wH+Ag==", `${content}`);
  }
}

withPage(async (page) => {
  await checkClients();
  run(binary, "config", "set", "app.domain", "localhost");
  run(binary, "init", "my-tasks");
  await page.goto(run(binary, "push", "my-tasks").match(/http:\S+/)[0]);
  const enter = async (email, button) => {
    await page.getByLabel("Email").fill(email);
    await page.getByLabel("Password").fill("correct horse battery");
    await page.getByRole("button", { name: button }).click();
  };
  const add = async (title) => {
    await page.getByLabel("New task").fill(title);
    await page.getByRole("button", { name: "Add" }).click();
    await page.getByLabel(title).waitFor();
  };
  await enter("ada@example.com", "Sign up");
  await add("Buy <b>tea</b>");
  await Promise.all([page.waitForResponse(/db\/Update/), page.getByLabel("Buy <b>tea</b>").click()]);
  await page.getByRole("button", { name: "Sign out" }).click();
  await enter("bob@example.com", "Sign up");
  await add("Sleep");
  assert.equal(await page.getByRole("listitem").count(), 1);
  // A double click acts once, even if the first click's work has finished by then.
  await page.getByLabel("New task").fill("Wake");
  await page.getByRole("button", { name: "Add" }).dblclick();
  await page.getByLabel("Wake").waitFor();
  const { x, y } = await page.getByRole("button", { name: "Delete" }).first().boundingBox();
  await page.mouse.click(x + 5, y + 5);
  await page.getByLabel("Sleep").waitFor({ state: "detached" });
  await page.mouse.down({ clickCount: 2 });
  await page.mouse.up({ clickCount: 2 });
  await add("Eat");
  assert.deepEqual(await page.locator("li label").allInnerTexts(), [" Wake", " Eat"]);
  await page.getByLabel("New task").fill("A draft");
  await page.getByRole("button", { name: "Sign out" }).click();
  await enter("ada@example.com", "Sign in");
  await page.getByRole("checkbox", { checked: true }).waitFor();
  assert.equal(await page.getByLabel("New task").inputValue(), "");

  await page.goto(`${address}/#/releases`);
  await page.getByLabel("Token").fill(token);
  await page.keyboard.press("Enter");
  await page.getByRole("row").filter({ hasText: "create apps.my-tasks" }).getByText("done").waitFor();
});
