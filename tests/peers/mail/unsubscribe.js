// Opens the link of a notification in Chromium, and submits its form:
//
//     node unsubscribe.js URL "" FOLDER

const { address, withPage } = require("../../clients/browser/chromium.js");

withPage(async (page, refusals) => {
  refusals.push(/favicon/);
  await page.goto(address);
  await page.getByRole("button", { name: "Yes, unsubscribe me" }).click();
  await page.getByRole("heading", { name: "You are unsubscribed" }).waitFor();
});
