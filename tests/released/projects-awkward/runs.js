// Workflows of edition 2026. Each run pays into the wallet with its own id, and each payment has its own digit.
// Never edit `projects-awkward`: the recording was made with it.
const pay = (flow, name, amount) => flow.step(name, () => commons.wallet.credit({ id: flow.id, amount, reference: name }));

/** Makes a workflow that pays 1, runs `body` and pays 10. It pays 1000 if it sees an error. */
const paying = (body, options) =>
  workflow(async (flow) => {
    await pay(flow, "begin", 1);
    try {
      await body(flow);
    } catch (error) {
      await pay(flow, "compensate", 1000);
      throw error;
    }
    await pay(flow, "end", 10);
  }, options);

export const fitting = paying((flow) => flow.waitFor("go"));

export const pinned = paying((flow) => flow.waitFor("go"), { pinned: true });

export const racing = paying(async (flow) => {
  for (const pause of ["1s", "300d"]) {
    if (await Promise.race([flow.waitFor("go"), flow.sleep(pause)])) return;
  }
});

export const ticking = paying(async (flow) => {
  while ((await Promise.race([flow.waitFor("go"), flow.waitFor("tick")])) === "tick");
});

export const parent = paying((flow) => flow.child("race", "racing", {}, { id: "child" }));

export const undoing = paying(async (flow) => {
  try {
    await flow.waitFor("go");
  } catch (error) {
    await pay(flow, "refund", 100);
    await flow.waitFor("returned");
    throw error;
  }
});

export const dated = paying(async (flow) => {
  await flow.waitFor("go");
  await flow.step("date", async () => {
    await commons.wallet.credit({ id: flow.id, amount: 100, reference: "date" });
    return new Date(0);
  });
});

// This is deployed over `fitting` while a run waits.
export const renamed = workflow(async (flow) => {
  await pay(flow, "begin anew", 1);
  await flow.waitFor("go");
});
