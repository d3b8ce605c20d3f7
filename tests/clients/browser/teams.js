// Pushes examples/teams, and drives it with an owner, a member and an outsider while a node is killed. The arguments
// after the usual ones are the `commons` binary, a node's RPC address, the pid to kill, and the URLs of the nodes.

const assert = require("node:assert/strict");
const { execFileSync } = require("node:child_process");
const { readFileSync } = require("node:fs");
const { join } = require("node:path");
const { setTimeout: pause } = require("node:timers/promises");
const { address, token, folder, more, withPage } = require("./chromium.js");

const [binary, rpcAddress, victim, ...nodes] = more;
const site = `http://teams.localhost:${new URL(address).port}/`;
const MARKUP = "Plan the <b>launch";

function push() {
  const [project, env] = [join(__dirname, "../../../examples/teams"), { ...process.env, COMMONS_NODE: rpcAddress, COMMONS_TOKEN: token }];
  execFileSync(binary, ["config", "set", "app.domain", "localhost"], { env });
  execFileSync(binary, ["push", project, ...nodes.flatMap((node) => ["--url", node])], { env });
}

/** Repeats a call while the cluster elects new leaders. */
async function post(bearer, endpoint, request = {}) {
  const headers = { Authorization: `Bearer ${bearer}`, "Idempotency-Key": crypto.randomUUID() };
  for (let attempt = 0; ; attempt++) {
    const response = await fetch(`${address}/v1/${endpoint}`, { method: "POST", body: JSON.stringify(request), headers });
    const reply = await response.json();
    if (response.status < 503 || attempt === 100) return reply;
    await pause(200);
  }
}

/** Waits for a mail in the outbox of `service`, and returns all that are addressed to `name`. */
async function mails(service, name) {
  for (const deadline = Date.now() + 90_000; Date.now() < deadline; await pause(200)) {
    const { mails } = await post(token, `${service}/Outbox`, { to: `${name}@example.com` });
    if (mails.length > 0) return mails;
  }
  assert.fail(`${name} got no mail from ${service}`);
}

const press = (page, name) => page.getByRole("button", { name, exact: true }).click();
const open = (page, name) => page.getByRole("link", { name, exact: true }).click();

async function submit(page, label, text, button) {
  await page.getByLabel(label, { exact: true }).fill(text);
  await press(page, button);
  await page.locator("form[aria-busy]").waitFor({ state: "detached" });
}

/** Waits until a visible list has exactly these entries. */
function shows(page, list, entries) {
  return page.waitForFunction(([list, wanted]) => {
    const labels = [...document.querySelectorAll(`#${list} li > :is(a, span)`)].filter((label) => label.checkVisibility());
    return labels.map((label) => label.innerText.replace("\n", " / ")).join() === wanted;
  }, [list, entries.join()]);
}

async function signUp(page, name) {
  await page.goto(site);
  await page.getByLabel("Email", { exact: true }).fill(`${name}@example.com`);
  await submit(page, "Password", "correct horse battery", "Sign up");
  await page.getByText("Open the link in the mail").waitFor();
}

async function confirmAddress(page, name) {
  const [{ text }] = await mails("user", name);
  await page.goto(text.match(/http\S+/)[0]);
  await page.getByRole("heading", { name: "Your teams" }).waitFor();
}

const accessToken = (page) => page.evaluate(() => JSON.parse(Object.values(localStorage)[0]).access_token);

async function refused(page, attempts) {
  const bearer = await accessToken(page);
  for (const [endpoint, request] of attempts) {
    assert.match((await post(bearer, endpoint, request)).reason, /^(not_allowed|protected_field)$/, JSON.stringify([endpoint, request]));
  }
}

const first = async (table, query = "") => (await post(token, "db/Read", { table: `app/${table}`, query })).records[0];

/** Asks for the team's data directly, as a user who does not go through the page would. */
async function checkShutOut(page) {
  const [{ team, task, file }, bearer] = [await first("attachments"), await accessToken(page)];
  for (const table of ["teams", "members", "tasks", "comments", "attachments"]) {
    const query = `${table === "teams" ? "id" : "team"} == $team`;
    assert.deepEqual((await post(bearer, "db/Read", { table: `app/${table}`, query, params: { team } })).records, [], table);
  }
  await refused(page, [
    ["db/Create", { table: "app/members", record: { team, team_name: "", email: "eve@example.com", role: "editor" } }],
    ["db/Create", { table: "app/tasks", record: { team, title: "Forged" } }],
    ["db/Create", { table: "app/comments", record: { team, task, text: "Forged" } }],
    ["db/Update", { table: "app/tasks", id: task, record: { done: false } }],
    ["db/Delete", { table: "app/tasks", id: task }],
    ["space/Download", { name: file }],
    ["space/Delete", { name: file }],
    ["space/List", { prefix: `teams/${team}/` }],
  ]);
}

async function inspect(page, name) {
  await page.evaluate(require("axe-core").source);
  for (const [width, colorScheme] of [[390, "dark"], [1280, "light"]]) {
    await page.setViewportSize({ width, height: 800 });
    await page.emulateMedia({ colorScheme });
    await page.screenshot({ path: join(folder, `${name}-${width}.png`), fullPage: true });
    const { violations } = await page.evaluate(() => globalThis.axe.run({ resultTypes: ["violations"] }));
    assert.deepEqual(violations.map(({ id, nodes: [{ html }] }) => `${id}: ${html}`), []);
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth));
  }
}

withPage(async (olga, refusals) => {
  push();
  const [bob, eve] = await Promise.all([0, 1].map(() => olga.context().browser().newPage()));
  const [pages, errors, sockets, frames] = [{ olga, bob, eve }, [], new Map(), new Map()];
  for (const page of Object.values(pages)) {
    page.setDefaultTimeout(60_000);
    frames.set(page, []);
    page.on("pageerror", (error) => errors.push(error));
    page.on("dialog", (dialog) => dialog.accept());
    page.on("websocket", (socket) => {
      sockets.set(page, socket);
      socket.on("framereceived", ({ payload }) => frames.get(page).push(payload));
    });
  }
  await Promise.all(Object.entries(pages).map(([name, page]) => signUp(page, name)));
  await Promise.all([confirmAddress(olga, "olga"), confirmAddress(eve, "eve")]);
  await submit(olga, "New team", "Secret rocket", "Create");
  await submit(eve, "New team", "Elsewhere", "Create");
  await submit(olga, "New task", MARKUP, "Add");
  await submit(olga, "Invite by email", "Bob@example.com", "Invite");

  // Whoever has only signed up under the invited address cannot accept.
  const invitation = { table: "app/members", id: (await first("members", "email == 'Bob@example.com'")).id };
  const { account: { id: bobsId } } = await post(token, "user/Read", { email: "bob@example.com" });
  await refused(bob, [["db/Update", { ...invitation, record: { user: bobsId } }]]);
  await confirmAddress(bob, "bob");
  await press(bob, "Accept Secret rocket");
  await shows(bob, "tasks", [MARKUP]);
  await shows(olga, "members", ["Bob@example.com / viewer", "olga@example.com / owner"]);
  const [{ subject, text_body: text }] = await mails("email", "Bob");
  assert.deepEqual([subject, text.includes(site)], ["Join the team Secret rocket", true]);

  const { id: task, team } = await first("tasks");
  await refused(bob, [
    ["db/Update", { ...invitation, record: { role: "editor" } }],
    ["db/Update", { table: "app/tasks", id: task, record: { done: true } }],
    ["space/Create", { name: `teams/${team}/own`, object: "AA==" }],
  ]);
  await Promise.all([open(olga, MARKUP), open(bob, MARKUP)]);
  await submit(bob, "New comment", "Secret worry", "Send");
  await shows(olga, "comments", ["Secret worry / Bob@example.com"]);

  const isOnVictim = (page) => new URL(sockets.get(page).url()).host === new URL(nodes[0]).host;
  assert.deepEqual([olga, bob, eve].map(isOnVictim), [true, true, true]);
  refusals.push(new RegExp(`:${new URL(nodes[0]).port}/`), /^50[34] /);
  process.kill(Number(victim), "SIGKILL");
  await Promise.all([press(olga, "Make editor Bob@example.com"), submit(eve, "New task", "Look around", "Add")]);
  await submit(bob, "New task", "Secret fuel", "Add");
  await bob.getByLabel(`Done: ${MARKUP}`).click();
  await bob.getByLabel("File").setInputFiles({ name: "Secret Größe.txt", mimeType: "text/plain", buffer: Buffer.from("110 m") });
  await press(bob, "Attach");
  await shows(olga, "tasks", [MARKUP, "Secret fuel"]);
  await olga.getByRole("checkbox", { name: `Done: ${MARKUP}`, checked: true }).waitFor();
  const [download] = await Promise.all([olga.waitForEvent("download"), press(olga, "Download Secret Größe.txt")]);
  assert.equal(readFileSync(await download.path(), "utf8"), "110 m");
  await shows(eve, "tasks", ["Look around"]);
  assert.deepEqual([olga, bob, eve].map(isOnVictim), [false, false, false]);
  await inspect(olga, "owner");

  await eve.goto(olga.url());
  await shows(eve, "tasks", []);
  await checkShutOut(eve);
  await press(olga, "Remove Bob@example.com");
  await shows(bob, "teams", []);
  await submit(olga, "New task", "Afterwards", "Add");
  await shows(olga, "comments", ["Secret worry / A former member"]);
  await checkShutOut(bob);

  const [, deleted] = await Promise.all([press(olga, `Delete ${MARKUP}`), olga.waitForResponse((response) => /space\/Delete$/.test(response.url()))]);
  assert.ok(deleted.ok());
  await shows(olga, "tasks", ["Secret fuel", "Afterwards"]);
  assert.deepEqual([await first("comments"), await first("attachments"), (await post(token, "space/List")).objects], [undefined, undefined, []]);
  const { team: teamId } = await first("tasks", "title == 'Afterwards'");
  assert.ok(!(await post(token, "space/Create", { name: `teams/${teamId}/left`, object: "AA==" })).reason);
  await press(olga, "Delete this team");
  await shows(olga, "teams", []);
  assert.deepEqual([await first("tasks", "title == 'Afterwards'"), (await post(token, "space/List")).objects], [undefined, []]);
  assert.equal((await post(token, "email/Outbox")).mails.length, 1);
  assert.doesNotMatch(frames.get(eve).join(), /Secret|launch|Afterwards|olga/);
  assert.doesNotMatch(frames.get(bob).join(), /Afterwards|Look around/);
  for (const page of Object.values(pages)) assert.equal(await page.locator("#error").textContent(), "");
  assert.deepEqual(errors, []);
});
