// Uses the application in `next/` in Chromium: node next_user.js SITE_URL OPERATOR_TOKEN FOLDER NODE_URL

const assert = require("node:assert/strict");
const { address: site, token, more: [node], withPage } = require("../clients/browser/chromium.js");

const PASSWORD = "correct horse battery";

async function call(endpoint, request) {
  const response = await fetch(`${node}/v1/${endpoint}`, { method: "POST", body: JSON.stringify(request), headers: { Authorization: `Bearer ${token}` } });
  return response.ok ? response.json() : assert.fail(await response.text());
}

const write = (owner, text) => call("db/Create", { table: "app/notes", record: { owner, text } });

withPage(async (page, refusals) => {
  refusals.push(/favicon/);
  // The provider's login page imports a web font.
  await page.route((url) => !["127.0.0.1", "localhost"].includes(url.hostname), (route) => route.fulfill({ contentType: "text/css", body: "" }));
  const cookie = async () => (await page.context().cookies()).find(({ name }) => name.endsWith("-session"));
  const live = (texts) => page.waitForFunction((texts) => document.querySelector("ul[data-connected=true]")?.innerText.split("\n").join() === texts, String(texts));
  for (const id of ["ann", "bob"]) {
    await call("user/Create", { id, username: id, email: `${id}@example.com`, password: PASSWORD });
    await write(id, `1 of ${id}`);
  }

  await page.goto(site);
  await page.getByLabel("Email").fill("ann@example.com");
  await page.getByLabel("Password").fill(PASSWORD);
  await page.getByRole("button", { name: "Sign in" }).click();
  await live(["1 of ann"]);

  // The server renders the records, and they stay while the page waits for its access token.
  let release;
  const held = new Promise((resolve) => (release = resolve));
  await page.route(/\/session$/, (route) => held.then(() => route.continue()));
  const [rendered] = await Promise.all([page.reload(), page.waitForRequest(/\/session$/)]);
  const html = await rendered.text();
  assert.ok(html.includes("<li>1 of ann</li>") && !html.includes("of bob"));
  assert.match(rendered.headers()["cache-control"], /no-store/);
  assert.deepEqual(await page.locator("li").allInnerTexts(), ["1 of ann"]);
  release();
  await write("ann", "2 of ann");
  await live(["1 of ann", "2 of ann"]);

  // In each round the renewal is due, and requests that can set the cookie race with renders that cannot.
  const ids = new Set();
  for (let round = 0; round < 6; round++) {
    const due = await cookie();
    await page.context().addCookies([{ ...due, value: due.value.replace(/~\d+~/, "~0~") }]);
    const bodies = await page.evaluate(() => Promise.all(Array.from({ length: 12 }, (_, at) => fetch(at % 2 ? "/session" : "/", { cache: "no-store" }).then((response) => response.text()))));
    const [id] = (await cookie()).value.split("~");
    ids.add(id);
    assert.ok(bodies.every((body) => /<h1>ann@|^cmn_local_user_/.test(body) && !body.includes(id.split(".")[0])), `round ${round}`);
  }
  assert.deepEqual([ids.size, await page.evaluate(() => document.cookie + JSON.stringify(localStorage))], [6, "{}"]);
  await write("ann", "3 of ann");
  await live(["1 of ann", "2 of ann", "3 of ann"]);

  refusals.push(/^401 /);
  await page.getByRole("button", { name: "Sign out" }).click();
  await page.getByRole("link", { name: "Use a provider" }).click();
  await page.locator("[name=login]").fill("kim");
  await page.locator("[name=password]").fill("anything");
  await page.getByRole("button", { name: "Sign-in" }).click();
  await page.getByRole("button", { name: "Continue" }).click();
  await page.getByRole("heading", { name: "kim@example.com" }).waitFor();
  await write((await call("user/Read", { email: "kim@example.com" })).account.id, "1 of kim");
  await live(["1 of kim"]);
});
