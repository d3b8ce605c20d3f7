// Ann and Bob use the React template under Vite, where StrictMode is active, and then its deployed build. The arguments
// after the usual ones are the process id of the node that the pages call first, and the nodes' addresses.

const assert = require("node:assert/strict");
const { execFile } = require("node:child_process");
const { readFileSync, readdirSync, writeFileSync } = require("node:fs");
const { promisify } = require("node:util");
const { address, more, withPage, inspect } = require("../../clients/browser/chromium.js");

const [victim, ...urls] = more;
const commons = async (...words) => (await promisify(execFile)("commons", words)).stdout;
const edit = (file, from, to) => writeFileSync(file, readFileSync(file, "utf8").replace(from, to));
const click = (page, name) => page.getByRole("button", { name }).first().click();
const password = "correct horse battery";

async function submit(page, fields, button) {
  for (const [label, text] of Object.entries(fields)) await page.getByLabel(label).fill(text);
  await click(page, button);
  await page.locator("form[aria-busy]").waitFor({ state: "detached" });
}

const post = (page, text) => submit(page, { "New post": text }, "Post");
const rename = (page, name) => submit(page, { "Your name": name }, "Save");
const shows = (page, posts) =>
  page.waitForFunction((posts) => [...document.querySelectorAll("li > p")].map((post) => post.textContent.trim()).join() === posts.join(), posts);

async function join(page, name) {
  const opened = [];
  page.on("websocket", (socket) => socket.on("framesent", ({ payload }) => payload.includes("db/WatchPage") && opened.push(payload)));
  await page.goto(address);
  await page.getByText("There are no posts yet.").waitFor();
  assert.equal(opened.length, 1, "StrictMode must not open a second stream");
  await submit(page, { Email: `${name.toLowerCase()}@example.com`, Password: password }, "Sign up");
  await rename(page, name);
}

async function finds(page, text, posts) {
  await submit(page, { "Text to find": text }, "Find");
  await page.getByText(`Matches: ${posts.length}`).waitFor();
  assert.deepEqual(await page.locator("blockquote").allTextContents(), posts);
}

/** Adds a module outside the site while Vite runs. Its route must get the user and the body. */
async function addModule(page) {
  const reply = "new Response(`${JSON.parse(request.headers.get('commons-user')!)?.email} ${await request.text()}`)";
  writeFileSync("functions/echo.ts", `export default { fetch: async (request: Request) => ${reply} };`);
  edit("public/app.toml", "spa = true", 'spa = true\nmodule = "../functions/echo.ts"\nroutes = [\n  "/api/*", # "/src/*"\n]');
  const token = await page.evaluate(async () => (await import("/src/client.ts")).client.auth.caller.session.accessToken);
  const ask = async () => (await fetch(`${address}/api/echo`, { method: "POST", body: "hi", headers: { authorization: `Bearer ${token}` } })).text();
  for (let tries = 0, answer; (answer = await ask()) !== "bob@example.com hi"; tries++) {
    assert.ok(tries < 240, answer);
    await page.waitForTimeout(500);
  }
}

/** Bob signs in on Ann's page without a sign-out. No state of the document may then have her private post. */
async function switchUsers(page) {
  const signIn = (email) => page.evaluate((request) => globalThis.client.auth.signIn(request), { email, password });
  await page.evaluate(async () => {
    const { client } = await import("/src/client.ts");
    Object.assign(globalThis, { client, states: [] });
    const note = () => client.auth.user.email.startsWith("bob") && globalThis.states.push(document.body.textContent);
    new MutationObserver(note).observe(document.body, { subtree: true, childList: true, characterData: true });
  });
  await signIn("bob@example.com");
  await shows(page, ["Anna Hello <b>all</b>"]);
  const states = await page.evaluate(() => globalThis.states);
  assert.ok(states.length > 1 && !states.join().includes("Dear diary"), states.join("\n"));
  await signIn("ann@example.com");
}

async function editWhileRunning(page) {
  await page.getByLabel("New post").fill("a draft");
  edit("src/Posts.tsx", "Newest posts", "Latest posts");
  await page.getByText("Latest posts").waitFor();
  assert.equal(await page.getByLabel("New post").inputValue(), "a draft");
  edit("commons.toml", '"private == false or author == $user"', '"author == $user" # edited');
  await shows(page, []);
  edit("commons.toml", '"author == $user" # edited', '"private == false or author == $user"');
  await shows(page, ["Anna Hello <b>all</b>"]);
}

async function deployUnderAnOpenTab(page) {
  const { url } = JSON.parse(await commons("call", "app", "Status", "--name", "board", "-o", "json")).service;
  await page.goto(url);
  await submit(page, { Email: "bob@example.com", Password: password }, "Sign in");
  const old = readdirSync("dist/assets").find((name) => name.startsWith("Stats"));
  edit("src/Stats.tsx", "Posts: ", "All posts: ");
  await commons("push", ...urls.map((url) => `--url=${url}`));
  assert.ok(!readdirSync("dist/assets").includes(old));
  await click(page, "Statistics");
  await page.getByText("Posts: 22. Newest member: Bob.", { exact: true }).waitFor();
  await page.reload();
  await click(page, "Statistics");
  await page.getByText("All posts: 22.").waitFor();
  await finds(page, "post 2", ["Post 20", "Post 2"]);
}

withPage(async (ann, refusals) => {
  const [bob, errors] = [await ann.context().browser().newPage(), []];
  bob.on("pageerror", (error) => errors.push(error)).setDefaultTimeout(60_000);
  await join(ann, "Ann");
  await join(bob, "Bob");
  await post(ann, "Hello <b>all</b>");
  await shows(bob, ["Ann Hello <b>all</b>"]);
  await ann.getByLabel("Only for me").check();
  await post(ann, "Dear diary");
  await rename(ann, "Anna");
  await shows(bob, ["Anna Hello <b>all</b>"]);
  await shows(ann, ["Anna Dear diary (only for you)", "Anna Hello <b>all</b>"]);
  await finds(ann, "E", ["Dear diary", "Hello <b>all</b>"]);
  await finds(bob, "E", ["Hello <b>all</b>"]);
  await click(bob, "Statistics");
  await bob.getByText("Posts: 2. Newest member: Bob.").waitFor();
  await inspect(ann, "react-ann", [390]);
  await switchUsers(ann);
  await editWhileRunning(bob);
  await addModule(bob);

  refusals.push(/ERR_CONNECTION|ERR_EMPTY_RESPONSE|WebSocket|^50[34] /);
  const newest = [];
  for (let number = 1; number <= 21; number++) {
    if (number === 5) process.kill(Number(victim), "SIGKILL");
    await post(bob, `Post ${number}`);
    newest.unshift(`Bob Post ${number}`);
  }
  for (const page of [ann, bob]) await shows(page, newest.slice(0, 20));
  await click(bob, "Delete");
  await shows(ann, newest.slice(1));
  await click(bob, "Show more");
  await shows(bob, [...newest.slice(1), "Anna Hello <b>all</b>"]);

  await deployUnderAnOpenTab(bob);
  await inspect(bob, "react-bob");
  assert.deepEqual(errors, []);
});
