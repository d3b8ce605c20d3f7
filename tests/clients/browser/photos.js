// Deploys examples/photos with `commons push`, and drives it with two users while a node is killed. The arguments after
// the usual ones are the `commons` binary, a node's RPC address, the pid to kill, and the URLs of the nodes.

const assert = require("node:assert/strict");
const { execFileSync } = require("node:child_process");
const { join } = require("node:path");
const { address, token, folder, more, withPage } = require("./chromium.js");

const [binary, rpcAddress, victim, ...nodes] = more;
const site = `http://photos.localhost:${new URL(address).port}/`;
const PASSWORD = "correct horse battery";

function deploy() {
  const env = { ...process.env, COMMONS_NODE: rpcAddress, COMMONS_TOKEN: token };
  execFileSync(binary, ["config", "set", "app.domain", "localhost"], { env });
  execFileSync(binary, ["push", join(__dirname, "../../../examples/photos"), ...nodes.flatMap((url) => ["--url", url])], { env });
}

/** Runs in the page, and returns a landscape as a PNG in base64. */
function paint(hue) {
  const canvas = Object.assign(document.createElement("canvas"), { width: 640, height: 480 });
  const pen = canvas.getContext("2d");
  pen.fillStyle = `hsl(${hue} 70% 78%)`;
  pen.fillRect(0, 0, 640, 480);
  pen.fillStyle = "#fff8e6";
  pen.arc(120 + hue, 130, 48, 0, 7);
  pen.fill();
  for (const ridge of [0, 1, 2]) {
    pen.beginPath();
    pen.moveTo(0, 480);
    for (let x = 0; x <= 640; x += 8) pen.lineTo(x, 250 + ridge * 75 + 32 * Math.sin(x / 90 + hue + ridge * 2));
    pen.lineTo(640, 480);
    pen.fillStyle = `hsl(${hue + ridge * 12} 45% ${58 - ridge * 16}%)`;
    pen.fill();
  }
  return canvas.toDataURL().split(",")[1];
}

const press = (within, name) => within.getByRole("button", { name, exact: true }).click();

async function enter(page, name, button) {
  await page.getByLabel("Email").fill(`${name}@example.com`);
  await page.getByLabel("Password").fill(PASSWORD);
  await press(page, button);
  await page.getByRole("button", { name: "Sign out" }).waitFor();
}

async function upload(page, title, visibility, hue) {
  const buffer = Buffer.from(await page.evaluate(paint, hue), "base64");
  await page.getByLabel("Picture").setInputFiles({ name: "photo.png", mimeType: "image/png", buffer });
  await page.getByLabel("Title").fill(title);
  await page.getByLabel("Public").setChecked(visibility === "public");
  await press(page, "Upload");
  await page.getByRole("heading", { name: title }).waitFor();
  await page.locator("#upload:not([inert])").waitFor();
}

/** Waits until the page shows exactly these photos, in this order, each with its thumbnail. */
async function shows(page, titles) {
  await page.waitForFunction((wanted) => {
    const pictures = [...document.querySelectorAll("#gallery:not([aria-busy]) li:not([hidden]) img")];
    return pictures.map(({ alt }) => alt).join() === wanted && pictures.every((one) => one.naturalWidth === 480);
  }, titles.join());
}

const session = (page) => page.evaluate(() => JSON.parse(Object.values(localStorage)[0]));

async function post(bearer, endpoint, request) {
  const init = { method: "POST", body: JSON.stringify(request), headers: { Authorization: `Bearer ${bearer}` } };
  const response = await fetch(`${address}/v1/${endpoint}`, init);
  return { ...(await response.json()), code: response.status };
}

async function statusOf(path) {
  const response = await fetch(address + path);
  // An unread body would keep this process alive.
  await response.arrayBuffer();
  return response.status;
}

/** Asks for the owner's private photos directly, as a user who does not go through the page would. */
async function checkPrivacy(owner, bearer) {
  const table = "gallery/photos";
  const { records } = await post(owner.access_token, "db/Read", { table, query: "public == false" });
  assert.ok(records.length);
  const theirs = { table, query: `public == false and owner == "${owner.user.id}"` };
  assert.deepEqual((await post(bearer, "db/Read", theirs)).records, []);
  assert.equal(Number((await post(bearer, "db/Count", theirs)).count), 0);
  assert.ok([401, 403].includes((await post(bearer, "image/List", { prefix: `private/${owner.user.id}/` })).code));
  for (const { id, title, picture } of records) {
    assert.deepEqual((await post(bearer, "db/Read", { table, id })).records, []);
    assert.deepEqual((await post(bearer, "db/Search", { table, text: title })).records, []);
    const { url } = await post(owner.access_token, "image/Link", { name: picture });
    const attempts = [
      ["db/Update", { table, id, record: { public: true } }],
      ["db/Delete", { table, id }],
      ["db/Create", { table, record: { owner: owner.user.id, title: "Forged", public: true } }],
      ["image/Link", { name: picture }],
      ["image/Delete", { url }],
    ];
    for (const [endpoint, request] of attempts) {
      assert.match((await post(bearer, endpoint, request)).reason, /^(not_allowed|sign_in_required)$/, endpoint);
    }
    const { pathname, search } = new URL(url);
    assert.equal(await statusOf(pathname + search), 200);
    for (const path of [pathname, pathname.replace("/private-images/", "/images/")]) {
      assert.ok([403, 404].includes(await statusOf(path)), path);
    }
  }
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

withPage(async (ada, refusals) => {
  deploy();
  const bob = await ada.context().browser().newPage();
  bob.setDefaultTimeout(60_000);
  const [errors, sockets, frames] = [[], new Map(), new Map()];
  for (const page of [ada, bob]) {
    frames.set(page, []);
    page.on("pageerror", (error) => errors.push(error));
    page.on("websocket", (socket) => {
      sockets.set(page, socket);
      socket.on("framereceived", ({ payload }) => frames.get(page).push(payload));
    });
    await page.goto(site);
  }
  await enter(ada, "ada", "Sign up");
  await enter(bob, "bob", "Sign up");
  await upload(ada, "Secret garden", "private", 110);
  await upload(ada, "Dunes at dawn", "public", 20);
  await upload(bob, "Hidden bay", "private", 190);
  await upload(bob, "Blue <b>hills", "public", 220);
  await shows(ada, ["Blue <b>hills", "Dunes at dawn", "Secret garden"]);
  await shows(bob, ["Blue <b>hills", "Hidden bay", "Dunes at dawn"]);

  const isOnVictim = (page) => new URL(sockets.get(page).url()).host === new URL(nodes[0]).host;
  assert.deepEqual([ada, bob].map(isOnVictim), [true, true]);
  refusals.push(new RegExp(`:${new URL(nodes[0]).port}/`), /^50[34] /);
  process.kill(Number(victim), "SIGKILL");
  await Promise.all([upload(ada, "Secret valley", "private", 280), upload(bob, "Dunes at dusk", "public", 330)]);
  await shows(bob, ["Dunes at dusk", "Blue <b>hills", "Hidden bay", "Dunes at dawn"]);
  await upload(ada, "Green ridge", "public", 150);
  await shows(bob, ["Green ridge", "Dunes at dusk", "Blue <b>hills", "Hidden bay", "Dunes at dawn"]);
  assert.deepEqual([ada, bob].map(isOnVictim), [false, false]);
  assert.equal(frames.get(bob).filter((frame) => frame.includes("Dunes at dawn")).length, 1);

  await ada.getByLabel("Search photos").fill("dun");
  await shows(ada, ["Dunes at dusk", "Dunes at dawn"]);
  await press(bob.getByRole("listitem").filter({ hasText: "Dunes at dusk" }), "Delete");
  await shows(ada, ["Dunes at dawn"]);
  await ada.getByLabel("Search photos").fill("");
  const adasPhotos = ["Green ridge", "Secret valley", "Blue <b>hills", "Dunes at dawn", "Secret garden"];
  await shows(ada, adasPhotos);

  const [adas, bobs] = await Promise.all([ada, bob].map(session));
  const config = await ada.evaluate(async () => (await fetch("commons.json")).json());
  await checkPrivacy(adas, bobs.access_token);
  await checkPrivacy(bobs, adas.access_token);
  await checkPrivacy(adas, config.token);

  await ada.reload();
  await shows(ada, adasPhotos);
  await inspect(ada, "signed-in");
  assert.doesNotMatch(frames.get(ada).join(), /Hidden/);
  assert.doesNotMatch(frames.get(bob).join(), /Secret/);
  await press(bob, "Sign out");
  await shows(bob, ["Green ridge", "Blue <b>hills", "Dunes at dawn"]);
  await inspect(bob, "signed-out");
  await enter(bob, "bob", "Sign in");
  await shows(bob, ["Green ridge", "Blue <b>hills", "Hidden bay", "Dunes at dawn"]);
  for (const page of [ada, bob]) assert.equal(await page.locator("#error").textContent(), "");
  assert.deepEqual(errors, []);
});
