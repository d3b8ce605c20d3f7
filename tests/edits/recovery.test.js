// The ways back from a bad deploy, and the differences that only the real runtime can find.

/** @param {string} body @param {object} options */
const script = (body, options = {}) => `export const order = workflow(async (flow) => {
  const step = (name) => flow.step(name, () => name);
  ${body}
}, ${JSON.stringify(options)});`;

/** @param {string} mistake */
const checkout = (mistake) => `await step("charge");
  try { await flow.waitFor("go"); ${mistake}; await step("ship"); } catch (error) { await step("refund"); throw error; }`;

const name = "order";

/** @param {any} t */
export async function aRefundedOrderIsNotShippedAfterARollback(t) {
  const { workflow } = t.owner;
  for (const isCopy of [false, true]) {
    const good = { source: script(checkout("")) };
    await workflow.deploy(good);
    await workflow.deploy({ source: script(checkout("null.total")) });
    const run = workflow(name, "a");
    await run.start();
    await run.signal("go");
    await t.settle();
    await (isCopy ? workflow.deploy(good) : workflow.rollback({ name }));
    const { runs } = await workflow.retryAll({ name, upgrade: isCopy });
    t.ok(runs[0].error.includes('does not reach the step "refund", which the run has completed'), JSON.stringify(runs));
    await t.rejects(workflow.retry({ name, id: "a", upgrade: isCopy }), "unsafe_retry");
    await workflow.retry({ name, id: "a", upgrade: isCopy, force: true });
    await run.result();
    t.ok(String((await run.status()).warnings).includes('no longer asks for the step "refund"'));
    await workflow.delete({ name, id: "a" });
    await workflow.deleteWorkflow({ name });
  }
}

/** @param {any} t */
export async function anUpgradeNamesTheFirstDifference(t) {
  const { workflow } = t.owner;
  // The first steps make the run long enough for checkpoints.
  const deploy = (/** @type {string} */ body) =>
    workflow.deploy({ source: script(`for (let n = 0; n < 9; n++) await step("s" + n); ${body}`) });
  await deploy(`await step("a"); await step("b"); await flow.waitFor("go");`);
  const run = workflow(name, "a");
  await run.start();
  await t.settle();
  for (const [body, difference] of [
    [`await step("b"); await step("a"); await flow.waitFor("go");`, 'asks for the step "a" after another result'],
    [`await step("a"); await step("new"); await step("b"); await flow.waitFor("go");`, 'does not reach the step "b"'],
    [`await step("a"); await step("b"); flow.waitFor("go"); misspelt;`, "would fail the run"],
    [`await step("a"); await step("b"); return (await flow.waitFor(["go", "stop"])).signal;`, 'does not reach the wait "go"'],
  ]) {
    await deploy(body);
    const [{ version, error }] = (await workflow.upgrade({ name })).runs;
    t.ok(version === 1 && error.includes(difference), error);
  }
  await workflow.upgrade({ name, force: true });
  await run.signal("go");
  t.equal(await run.result(), "go");
}

/** @param {any} t */
export async function aDeployRefusesTheOptionPinned(t) {
  for (const pinned of [true, false]) {
    const error = await t.owner.workflow.deploy({ source: script("", { pinned }) }).catch((/** @type {any} */ error) => error);
    t.ok(error.reason === "bad_code" && error.detail.includes("Remove the option `pinned`"), String(error));
  }
}
