// The console's pages for workflows, on a node in dev mode.

const assert = require("node:assert/strict");
const { address, withPage, inspect } = require("./chromium.js");

/** Users' data that must stay text. */
const MARKUP = "<img src=x onerror=alert(1)>/1";
const WIDTHS = process.env.CONSOLE_WIDTHS?.split(",").map(Number);

const source = (check) => `export const checkout = workflow(async (flow, order) => {
  await flow.step("charge", () => ({ paid: order.total }));
  await flow.step("ship", () => { ${check} return "P-1"; }, { retries: 1, backoff: "10ms" });
  return { note: await flow.waitFor("delivered", { timeout: "3d" }) };
})`;
const post = (endpoint, body) => fetch(`${address}/v1/workflow/${endpoint}`, { method: "POST", body: JSON.stringify(body) });

withPage(async (page, refusals) => {
  const see = (text) => page.getByText(text).first().waitFor();
  const press = (name, within = page) => within.getByRole("button", { name, exact: true }).click();
  const row = (text) => page.getByRole("row").filter({ hasText: text }).first().waitFor();
  const follow = (name) => page.getByRole("link", { name, exact: true }).first().click();
  const type = (label, text) => page.getByLabel(label, { exact: true }).fill(text);
  const confirm = async (name) => {
    await press(name, page.getByRole("dialog"));
    await page.getByRole("dialog").waitFor({ state: "detached" });
  };

  // The node first compiles its JavaScript engine.
  const faulty = { source: source(`throw new Error("${MARKUP} is closed");`), schedule: "@yearly" };
  for (let tries = 0; tries < 20 && (await post("Deploy", faulty)).status >= 503;) tries++;
  await page.goto(address);
  await follow("Workflows");
  await row("@yearly");
  await follow("checkout");
  await type("Run's id", MARKUP);
  await type("Input", '{"total": 300}');
  await press("Start");
  await row(/Failed.*is closed/);
  await see("the run failed");
  await inspect(page, "workflow", WIDTHS);

  await follow("Failed work");
  await row(/checkout.*is closed/);
  await inspect(page, "failed-work", WIDTHS);
  await follow("checkout");
  await Promise.all([row(/charge.*Completed.*1.*"paid":300/), row(/ship.*Failed.*is closed.*2/)]);
  await inspect(page, "run", WIDTHS);
  await press("View ship");
  await see('"attempts": 2');
  await confirm("Done");
  assert.ok((await post("Deploy", { source: source("") })).ok);
  await press("Retry");
  await page.getByLabel("Move runs to the version in use").check();
  await confirm("Retry");
  await Promise.all([row(/ship.*Completed.*P-1/), row(/delivered.*Waiting.*Due/)]);
  await press("Send signal");
  await type("Signal", "delivered");
  await type("Value", '"at the door"');
  await confirm("Send");
  await see('"note": "at the door"');
  refusals.push(/^404 .*workflow\/Status/);
  await press("Delete run");
  await confirm("Delete");
  await see("There are no runs yet");

  await post("Start", { name: "checkout", id: "second", input: {} });
  await follow("Workflows");
  await follow("All runs");
  await follow("checkout/second");
  await press("Cancel run");
  await confirm("Cancel run");
  await see("Cancelled");
  assert.equal((await (await post("Status", { name: "checkout", id: "second" })).json()).status, "cancelled");

  await post("Deploy", { source: 'export const checkout = workflow(async () => { throw "a bad deploy"; })' });
  await post("Start", { name: "checkout", id: "third", input: {} });
  await follow("Runs and log");
  await row(/third.*a bad deploy/);
  await press("Roll back");
  await confirm("Roll back");
  await press("Retry failed runs");
  await confirm("Retry");
  await follow("third");
  await row(/delivered.*Waiting/);

  await post("Deploy", { source: "export const checkout = workflow(async () => {})" });
  await press("Upgrade");
  await press("Upgrade", page.getByRole("dialog"));
  await see('does not reach the step "charge"');
  await confirm("Cancel");
  await press("Cancel and undo");
  await confirm("Cancel and undo");
  await row(/delivered.*the run was cancelled/);

  await post("Deploy", { source: 'export const stuck = workflow(async () => { throw "for good"; })' });
  await post("Start", { name: "stuck", id: "first", input: {} });
  await follow("Workflows");
  await follow("All runs");
  await follow("stuck/first");
  await see("for good");
  await press("Cancel run");
  await confirm("Cancel run");
  await see("Cancelled");
});
