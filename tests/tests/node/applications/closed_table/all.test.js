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

export const aOnceStepWaitsAfterItsFetch = meets("charge", "before", { status: "completed", charges: 1, count: 1 });
export const aOnceStepThatHasDoneNothingWaits = meets("slowSave", "during", { status: "completed", charges: 0, count: 1 });
export const aOnceStepNeverRepeatsItsFetch = meets("slowCharge", "during", { status: "failed", charges: 1, count: 0 });
export const aStepWaitsForItsFunction = meets("nested", "before", { status: "completed", charges: 0, count: 1 });
export const aStepDoesNotRepeatTheFetchOfItsFunction = meets("nestedCharge", "before", { status: "failed", charges: 1, count: 0 });

export const aPauseAwaitsAFetchInFlight = meets("parallel", "before", { status: "completed", charges: 1, count: 1 });
export const aOnceStepWaitsBeforeAFunction = meets("callsFunction", "before", { status: "completed", charges: 1, count: 1 });

/** Starts a run while the table is closed, and returns a function that reports its status and its number of charges. */
async function startWhileClosed(t, id) {
  let charges = 0;
  t.onFetch("https://bank.example/", () => Response.json(++charges));
  await convert(t, "begin");
  const run = t.owner.workflow("order", id);
  await run.start();
  await t.sleep("1m");
  return async () => [(await run.status()).status, charges];
}

export async function aClosedTableDelaysNoStepThatUsesOnlyOthers(t) {
  const progress = await startWhileClosed(t, "elsewhere");
  t.equal(await progress(), ["completed", 1]);
}

export async function aOnceStepReadsNoClosedTableEvenBeyondTheFirstPageOfDatabases(t) {
  for (let n = 0; n < 100; n++) await t.owner.db.setSchema({ database: `a${n}`, tables: { items: {} } });
  const progress = await startWhileClosed(t, "readsFirst");
  t.equal(await progress(), ["running", 0]);
  await convert(t, "cancel");
  await t.advance("2m");
  t.equal(await progress(), ["completed", 1]);
}

export async function aResumedStepRepeatsNothingAfterAFinishedConversion(t) {
  const progress = await startWhileClosed(t, "busy");
  t.equal(await progress(), ["running", 1]);
  for (const step of ["store", "switch", "finish", "finish"]) await convert(t, step);
  await t.advance("2m");
  t.equal(await progress(), ["completed", 1]);
  for (const table of ["shop/notes", "shop/orders"]) t.equal(await t.owner.db.count({ table }), { count: 1 });
}

export async function aResumedStepWhoseFetchHasChangedSendsNoOther(t) {
  const progress = await startWhileClosed(t, "charge");
  const step = `() => fetch("https://bank.example/", { method: "POST", body: "new" }).then(() => 1)`;
  await t.owner.workflow.deploy({ source: `export const order = workflow((flow) => flow.step("pay", ${step}, { once: true }))` });
  await convert(t, "cancel");
  await t.advance("2m");
  t.equal(await progress(), ["failed", 1]);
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
