// Tests `commons-client/tanstack`. The arguments after the usual ones are the `commons` binary, and then `cases`, the name of
// one case, or the seeds of runs with random edits.
/* global items */

const { address, token, folder, more, withPage } = require("./chromium.js");
const cases = require("./offline/cases.js");
const { prepare } = require("./offline/device.js");
const playRandomly = require("./offline/random.js");

const [binary, ...wanted] = more;

async function runCase(site, browser, name) {
  const database = `case${Object.keys(cases).indexOf(name)}`;
  const db = (endpoint, request) => site.call(`db/${endpoint}`, { table: `${database}/items`, ...request });
  const stored = async (table = "items") => (await db("Read", { table: `${database}/${table}`, orderBy: "id" })).records;
  await site.setSchema(database);
  await db("Create", { record: { id: "1", a: "old", b: "old" } });
  const ann = await site.device(browser, database, "ann");
  await ann.tab.waitForFunction(() => items.has("1"));
  await cases[name]({ ...site, ann, database, db, stored });
  await ann.close();
}

withPage(async (page) => {
  const [site, browser] = [await prepare({ address, token, folder, binary }), page.context().browser()];
  for (const name of wanted.flatMap((one) => (one === "cases" ? Object.keys(cases) : one))) {
    console.log(name);
    await (name in cases ? runCase(site, browser, name) : playRandomly(site, browser, Number(name)));
  }
});
