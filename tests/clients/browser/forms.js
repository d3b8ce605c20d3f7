// The console of a node in dev mode: no sign-in, a form for every endpoint there is, and descriptions that never become markup.

const assert = require("node:assert/strict");
const { address, withPage, loaded, inspect } = require("./chromium.js");

/** In the page: each example goes into its form and is read back. */
async function roundTrips() {
  const [{ get }, { formEditor }] = await Promise.all([import("/console/lib/api.js"), import("/console/explorer/form.js")]);
  const trips = [];
  for (const service of (await get("/console/catalogue")).services) {
    for (const endpoint of (await get(`/console/catalogue/${service.name}`)).endpoints) {
      for (const { request } of [{ request: {} }, ...endpoint.examples]) {
        const defaults = Object.entries(endpoint.request.properties ?? {}).map(([name, schema]) => [name, schema.default]);
        trips.push([`${service.name}.${endpoint.name}`, request, formEditor(endpoint, request).read(), Object.fromEntries(defaults)]);
      }
    }
  }
  return JSON.stringify(trips);
}

/** The form may leave out only what the node would fill in. */
function assertSame(path, given, read, unsaid) {
  if (given?.constructor === Object) {
    for (const name of Object.keys({ ...given, ...read })) assertSame(`${path}.${name}`, given[name], read?.[name], unsaid?.[name]);
  } else if (read !== undefined || unsaid !== undefined) {
    assert.deepEqual(typeof given === "number" ? Number(read ?? unsaid) : (read ?? unsaid), given, path);
  } else {
    assert.ok(!given || given.length === 0 || given === "1970-01-01T00:00:00Z", `${path} was lost`);
  }
}

withPage(async (page) => {
  await page.goto(`${address}/#/overview`);
  await page.getByText("All responding").waitFor();

  const trips = JSON.parse(await page.evaluate(roundTrips));
  assert.ok(trips.length > 100);
  for (const trip of trips) assertSame(...trip);

  await page.goto(`${address}/#/services/image/Resize`);
  await page.getByRole("button", { name: "Clear" }).click();
  const buffer = await page.locator(".brand").screenshot({ caret: "initial" });
  await page.getByLabel("Read base64 from a file").setInputFiles({ name: "logo.png", mimeType: "image/png", buffer });
  await page.waitForFunction(() => document.querySelector("[name=base64]").value);
  await page.locator("[name=width]").first().fill("120");
  await page.getByRole("button", { name: "Send" }).click();
  await page.waitForFunction(() => document.querySelector(".preview")?.naturalWidth === 120);
  await inspect(page, "picture");

  const evil = "<script>alert(1)</script>\"'><img src=x>";
  await page.route("**/console/catalogue/cache", async (route) => {
    const poison = (key, value) => (["summary", "doc", "display_name", "title", "not_yet", "key"].includes(key) && typeof value === "string" ? evil : value);
    await route.fulfill({ json: JSON.parse(await (await route.fetch()).text(), poison) });
  });
  await page.goto(`${address}/#/services/cache/Set`);
  await page.getByRole("heading", { name: evil }).waitFor();
  await page.getByRole("button", { name: "Send" }).click();
  await page.getByText("200 OK").waitFor();
  await loaded(page);
  assert.equal(await page.locator("main :is(img, script)").count(), 0);
});
