// Pushes examples/auction, and bids from two browsers while a node is killed. The arguments after the usual ones are the
// `commons` binary, a node's RPC address, the pid to kill, and the URLs of the nodes.

const assert = require("node:assert/strict");
const { execFileSync } = require("node:child_process");
const { dirname, join } = require("node:path");
const { address, token, more, withPage, inspect } = require("./chromium.js");

const [binary, rpcAddress, victim, ...nodes] = more;
const env = { ...process.env, COMMONS_NODE: rpcAddress, COMMONS_TOKEN: token, COMMONS_WASM_CACHE: join(dirname(binary), "wasm-cache") };
const commons = (...args) => execFileSync(binary, args, { env, encoding: "utf8" });
const schedule = (options) => commons("actor", "call", "Auction", "vase", "schedule", JSON.stringify(options));
const shows = (page, selector, text) => page.locator(selector).getByText(text, { exact: true }).waitFor();
const allShow = (pages, selector, text) => Promise.all(pages.map((page) => shows(page, selector, text)));

async function bid(page, amount) {
  await page.getByLabel("Your bid").fill(String(amount));
  await page.getByRole("button", { name: "Bid" }).click();
  await page.locator("#bid:not([inert])").waitFor();
}

/** Runs in a page, and returns the reasons for which its attempts are refused. */
async function trespass(other) {
  const { commons } = await import("./commons.js");
  const [lot, own, foreign] = [["Auction", "vase"], ["Bidder", commons.auth.user.id], ["Bidder", other]].map((at) => commons.actor(...at));
  const attempts = [lot.close(), lot.paid({}), lot.schedule({ seconds: 0 }), own.notify("x"), foreign.join(), foreign.watch()];
  return Promise.all(attempts.map((attempt) => attempt.then(() => "allowed", ({ reason }) => reason)));
}

withPage(async (ada, refusals) => {
  commons("config", "set", "app.domain", "localhost");
  commons("push", join(__dirname, "../../../examples/auction"), ...nodes.flatMap((url) => ["--url", url]));
  schedule({ title: "A blue <b>vase", seconds: 3600 });
  const bob = await ada.context().browser().newPage();
  bob.setDefaultTimeout(60_000);
  const [both, errors, sockets] = [[ada, bob], [], new Map()];
  for (const [name, page] of Object.entries({ ada, bob })) {
    page.on("pageerror", (error) => errors.push(error));
    page.on("websocket", (socket) => sockets.set(page, socket));
    await page.goto(`http://auction.localhost:${new URL(address).port}/`);
    await page.getByLabel("Email").fill(`${name}@example.com`);
    await page.getByLabel("Password").fill("correct horse battery");
    await page.getByRole("button", { name: "Sign up" }).click();
  }
  await allShow(both, "h1", "A blue <b>vase");
  await allShow(both, "#balance", "100");
  await allShow(both, "#people", "Others here: 1");
  await ada.getByLabel("Your bid").fill("1");
  await shows(bob, "#people", "Somebody is typing a bid");

  await bid(ada, 10);
  await allShow(both, "#high", "10 by ada");
  await bid(bob, 10);
  await shows(bob, "#error", "Bid a whole number above 10.");
  refusals.push(/^40[03] .*\/v1\/actor\/Call$/);
  const bobsId = await bob.evaluate(async () => (await import("./commons.js")).commons.auth.user.id);
  assert.deepEqual(await ada.evaluate(trespass, bobsId), [...Array(4).fill("not_allowed"), "not_yours", "not_yours"]);

  const isOnVictim = (page) => new URL(sockets.get(page).url()).host === new URL(nodes[0]).host;
  assert.deepEqual(both.map(isOnVictim), [true, true]);
  refusals.push(new RegExp(`:${new URL(nodes[0]).port}/`), /^50[34] /);
  process.kill(Number(victim), "SIGKILL");
  // Ada's bid is either first or too low.
  await Promise.all([bid(ada, 20), bid(bob, 30)]);
  await allShow(both, "#high", "30 by bob");
  assert.deepEqual(both.map(isOnVictim), [false, false]);
  await bid(ada, 45);
  await allShow(both, "#high", "45 by ada");
  await inspect(ada, "open");

  schedule({ seconds: 1 });
  await allShow(both, "#status", "Sold");
  await shows(ada, "#balance", "55");
  await shows(bob, "#notices", "You were outbid on A blue <b>vase.");
  const notices = ["You bought A blue <b>vase for 45.", "You were outbid on A blue <b>vase.", "Welcome. You have 100 to spend."];
  assert.deepEqual(await ada.locator("#notices li").allTextContents(), notices);
  const balances = ["lot:vase", bobsId].map((id) => JSON.parse(commons("call", "wallet", "Balance", "--id", id)).balance);
  assert.deepEqual(balances, ["45", "100"]);
  for (const page of both) assert.equal(await page.locator("#error").textContent(), "");
  assert.deepEqual(errors, []);
});
