const convert = (t, step) => t.owner.db.convert({ table: "shop/orders", name: "closed/1-cents", step });

/** Closes the table for a minute, either before the run starts or during its step. */
const meets = (id, when, expected) => async (t) => {
  let charges = 0;
  t.onFetch("https://bank.example/", () => Response.json(++charges));
  const run = t.owner.workflow("order", id);
  if (when === "before") await convert(t, "begin");
  await run.start();
  await t.sleep("10s");
  if (when === "during") await convert(t, "begin");
  await t.sleep("1m");
  await convert(t, "cancel");
  await t.advance("2m");
  const { count } = await t.owner.db.count({ table: "shop/orders" });
  t.equal({ status: (await run.status()).status, charges, count }, expected);
};

export const aOnceStepDoesNotBegin = meets("charge", "before", { status: "completed", charges: 1, count: 1 });
export const aOnceStepThatHasDoneNothingWaits = meets("slowSave", "during", { status: "completed", charges: 0, count: 1 });
export const aOnceStepNeverRepeatsItsFetch = meets("slowCharge", "during", { status: "failed", charges: 1, count: 0 });
export const aStepWaitsForItsFunction = meets("nested", "before", { status: "completed", charges: 0, count: 1 });
export const aStepDoesNotRepeatTheFetchOfItsFunction = meets("nestedCharge", "before", { status: "failed", charges: 1, count: 0 });

export async function aOnceStepWaitsForATableBeyondTheFirstPageOfDatabases(t) {
  for (let n = 0; n < 100; n++) await t.owner.db.setSchema({ database: `a${n}`, tables: { items: {} } });
  await aOnceStepDoesNotBegin(t);
}

export async function aFunctionAnswers503AndItsRetrySucceeds(t) {
  await convert(t, "begin");
  const call = () => t.owner.function.call({ name: "save", request: {} }, { idempotencyKey: "one" });
  t.equal((await t.rejects(call(), "migrating")).code, 503);
  const response = await t.fetch("/fn/save");
  t.equal(response.status, 503);
  t.ok(!(await response.text()).includes("orders"), "a visitor must not see the exception");
  await convert(t, "cancel");
  await call();
  t.equal(await t.owner.db.count({ table: "shop/orders" }), { count: 1 });
}
