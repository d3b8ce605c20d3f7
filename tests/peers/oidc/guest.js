// Takes a visitor from guest to deletion with the JavaScript client, in Chromium:
// node guest.js PAGE_URL PUBLISHABLE_TOKEN FOLDER NODE_URL
// COMMONS_TOKEN holds a token that can read the outbox.

const assert = require("node:assert/strict");
const { address, token, more, withPage } = require("../../clients/browser/chromium.js");

const [node] = more;

async function mailedLink() {
  const headers = { authorization: `Bearer ${process.env.COMMONS_TOKEN}` };
  const { mails } = await (await fetch(`${node}/v1/user/Outbox`, { method: "POST", headers })).json();
  return mails[0].text.match(/^http.*/m)[0];
}

withPage(async (page) => {
  // The provider's login page imports a web font.
  const isOutside = (url) => !["127.0.0.1", "localhost"].includes(url.hostname);
  await page.route(isOutside, (route) => route.fulfill({ contentType: "text/css", body: "" }));
  await page.route(/favicon/, (route) => route.fulfill({ body: "" }));
  /** Calls a method of `auth` on a new client, as a page does after it has loaded. */
  const auth = (method, ...parameters) =>
    page.evaluate(
      async ([node, token, method, parameters]) => {
        const { Commons } = await import(`${node}/client.js`);
        return new Commons({ token }).auth[method](...parameters);
      },
      [node, token, method, parameters],
    );
  const finish = async () => {
    await page.waitForURL((url) => url.href.startsWith(address) && url.href !== address);
    const user = await auth("finishSignIn");
    assert.equal(page.url(), address);
    return [user.id, user.email];
  };

  await page.goto(address);
  const guest = await auth("signInAsGuest");
  assert.deepEqual([guest.email, (await auth("signInAsGuest")).id], ["", guest.id]);
  const expected = [guest.id, "ada@example.com"];

  await auth("sendLink", { email: "ada@example.com" });
  await page.goto(await mailedLink());
  assert.deepEqual(await finish(), expected);

  await auth("link", "apple");
  await page.locator("[name=login]").fill("hidden");
  await page.locator("[name=password]").fill("anything");
  await page.getByRole("button", { name: "Sign-in" }).click();
  await page.getByRole("button", { name: "Continue" }).click();
  assert.deepEqual(await finish(), expected);

  await auth("signOut");
  await auth("signInWith", "apple");
  assert.deepEqual(await finish(), expected);
  await auth("deleteUser");

  const second = await auth("signInAsGuest");
  assert.equal((await auth("signUp", { email: "ada@example.com", password: "a long password" })).id, second.id);
  await auth("deleteUser");
  assert.equal(await page.evaluate(() => localStorage.length), 0);
});
