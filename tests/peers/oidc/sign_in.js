// Signs in through a provider in Chromium, and prints what the page then shows:
// node sign_in.js PAGE_URL PUBLISHABLE_TOKEN FOLDER NODE_URL PROVIDER LOGIN

const { address, token, more, withPage } = require("../../clients/browser/chromium.js");

const [node, provider, login] = more;

withPage(async (page, refusals) => {
  refusals.push(/^\d+ .*\/FinishOidc$/, /favicon/);
  // The provider's login page imports a web font.
  const isOutside = (url) => url.hostname !== "127.0.0.1";
  await page.route(isOutside, (route) => route.fulfill({ contentType: "text/css", body: "" }));
  await page.addInitScript((settings) => Object.assign(window, { settings }), { node, token, provider });
  await page.goto(address);
  await page.getByRole("button", { name: "Sign in" }).click();
  await page.locator("[name=login]").fill(login);
  await page.locator("[name=password]").fill("anything");
  await page.getByRole("button", { name: "Sign-in" }).click();
  await page.getByRole("button", { name: "Continue" }).click();
  console.log(await page.locator("output:not(:empty)").textContent());
});
