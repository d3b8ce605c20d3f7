// What the browser tests share: the system's Chromium, a page that fails on any error, and axe-core.

const assert = require("node:assert/strict");
const { execSync } = require("node:child_process");
const { join } = require("node:path");
const { chromium } = require("playwright-core");

const [address, token, folder, ...more] = process.argv.slice(2);

/** Runs `test(page, refusals)`. Chromium logs each answer of 400 or more: `refusals` are patterns of "CODE URL" that the test provokes. */
async function withPage(test) {
  const executablePath = process.env.CHROMIUM || execSync("command -v chromium-headless-shell || command -v chromium", { encoding: "utf8" }).trim();
  const browser = await chromium.launch({ executablePath, args: ["--disable-gpu"] });
  const page = await browser.newPage({ viewport: { width: 1280, height: 800 }, permissions: ["clipboard-read", "clipboard-write"] });
  const [errors, refusals] = [[], []];
  page.setDefaultTimeout(Number(process.env.BROWSER_TIMEOUT_MS ?? 60_000));
  page.on("pageerror", (error) => errors.push(error.stack));
  page.on("console", (message) => {
    const said = `${message.text().match(/status of (\d+)/)?.[1] ?? message.text()} ${message.location().url}`;
    if (message.type() === "error" && !refusals.some((pattern) => pattern.test(said))) errors.push(said);
  });
  if (process.env.CONSOLE_FILES) await serveFrom(page, process.env.CONSOLE_FILES);
  try {
    await test(page, refusals);
    assert.equal(errors.length, 0, "errors in the browser's console");
  } catch (error) {
    console.error(error, errors);
    process.exitCode = 1;
    await page.screenshot({ path: join(folder, "failure.png") });
  } finally {
    await browser.close();
  }
}

/** The console's files from a folder instead of the binary: a change is seen without compiling. */
function serveFrom(page, files) {
  const file = /\/console\/(.+\.(?:js|css|svg))$/;
  return page.route(file, (route) => route.fulfill({ path: join(files, route.request().url().match(file)[1]) }));
}

const loaded = (page) => page.locator("main:has(h1):not(:has([aria-busy]))").waitFor();

/** No violation of axe-core's rules in either theme, no sideways scrolling at any width, and a screenshot of each. */
async function inspect(page, name, widths = [1280]) {
  await loaded(page);
  if (!(await page.evaluate(() => "axe" in window))) await page.evaluate(require("axe-core").source);
  for (const width of widths) {
    await page.setViewportSize({ width, height: width > 2000 ? 1440 : 800 });
    await page.evaluate(() => scrollTo(0, 0));
    for (const colorScheme of ["dark", "light"]) {
      await page.emulateMedia({ colorScheme });
      await page.screenshot({ path: join(folder, `${name}-${width}-${colorScheme}.png`), fullPage: width < 800, caret: "initial" });
      const violations = await page.evaluate(async () => {
        const { violations } = await axe.run({ resultTypes: ["violations"], preload: false });
        return violations.flatMap(({ id, nodes }) => nodes.map((node) => `${id}: ${node.html}: ${node.failureSummary}`));
      });
      assert.deepEqual(violations, [], `${name} at ${width} px, ${colorScheme}`);
    }
  }
  await page.setViewportSize({ width: 390, height: 800 });
  assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), `${name} is wider than a phone`);
  await page.setViewportSize({ width: 1280, height: 800 });
}

module.exports = { address, token, folder, more, withPage, loaded, inspect };
