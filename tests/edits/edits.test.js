// Makes ordinary edits to workflows while runs wait at each point where they can: in a sleep, a wait or a child, and at a
// step that is in flight, in its back-off or has failed the run. The points are read from a run that nothing holds.

/**
 * Each `«old|new»` is the edit. `isVisible` says whether it changes what the code asks for, so that an upgrade can see it.
 * @typedef {{ code: string, isVisible?: boolean }} Edit
 * @type {Record<string, Edit>}
 */
const EDITS = {
  threshold: { code: `if (300 > «100|500») { await step("reject"); await pause(); } else await step("ship");`, isVisible: true },
  variable: { code: `await step(process.env.METHOD === "card" ? "card" : "invoice"); await pause();`, isVisible: true },
  rename: { code: `await step("«charge|pay»"); await pause();`, isVisible: true },
  earlyReturn: { code: `«|if (input) return;» await step("charge"); await pause(); await step("ship");`, isVisible: true },
  list: { code: `for (const [n, to] of [«|"al", »"bo", "cy"].entries()) { await step("mail " + n, to); if (!n) await pause(); }` },
  price: { code: `const price = «20|30»; await step("charge", price); await pause(); await step("refund", price);` },
  shape: { code: `const paid = await step("charge", «"c1"|{ id: "c1" }»); await pause(); await step("refund", paid«|.id»);` },
  random: { code: `«|Math.random();» const code = Math.random(); await step("store", code); await pause(); await step("send", code);` },
};

const STEP_POINTS = ["flight", "back-off", "failure"];

/** @param {string} name @param {"old" | "new"} version */
const deployment = (name, version) => ({
  scopes: ["workflow:Start"],
  env_vars: { METHOD: name === "variable" && version === "new" ? "invoice" : "card" },
  source: `export const ${name} = workflow(async (flow, input) => {
    if (input.seconds) return flow.sleep(input.seconds);
    const secondsAt = (point) => (flow.id === point ? 600 : 0.001);
    const step = (name, value) => flow.step(name, async () => {
      const response = await fetch("https://shop.example/${name}/", { method: "POST", body: JSON.stringify([flow.id, name, value]) });
      if (!response.ok) throw new Error("the shop is down");
      return value;
    }, { retries: flow.id.startsWith("failure") ? 0 : 1, backoff: 600, timeout: 300 });
    const pause = async () => {
      await flow.sleep("nap", secondsAt("sleep nap"));
      await flow.child("part", flow.name, { seconds: secondsAt("child part") });
      await flow.waitFor("go");
    };
    ${EDITS[name].code.replace(/«(.*?)\|(.*?)»/g, version === "old" ? "$1" : "$2")}
  });`,
});

/** The runs of one workflow. A run's id names the point at which it is held. */
class Runs {
  /** @type {string[]} */
  points = [];
  /** @type {[string, string, unknown][]} */
  #effects = [];
  #isHolding = true;
  /** @type {((value?: unknown) => void)[]} */
  #inFlight = [];

  /** @param {any} t @param {string} name */
  constructor(t, name) {
    this.t = t;
    this.name = name;
    t.onFetch(`https://shop.example/${name}/`, async (/** @type {Request} */ request) => {
      const [id, step, value] = await request.json();
      const point = this.#isHolding && STEP_POINTS.find((point) => id === `${point} ${step}`);
      if (point === "flight") await new Promise((resolve) => this.#inFlight.push(resolve));
      else if (point) return new Response("", { status: 503 });
      this.#effects.push([id, step, value]);
      return new Response();
    });
  }

  /** @param {string} id */
  run(id) {
    return this.t.owner.workflow(this.name, id);
  }

  /** @param {string} id */
  async #start(id) {
    await this.run(id).start({});
    if (id !== "signal go") {
      await this.run(id).signal("go").catch((/** @type {any} */ error) => this.t.equal(error.reason, "run_finished"));
    }
  }

  async hold() {
    await this.#start("old");
    await this.run("old").result();
    for (const { kind, name } of (await this.run("old").status()).steps) {
      this.points.push(...(kind === "step" ? STEP_POINTS : [kind]).map((point) => `${point} ${name}`));
    }
    await Promise.all(this.points.map((id) => this.#start(id)));
    await this.t.sleep("10s");
    for (const id of this.points) {
      const { name, status } = (await this.run(id).status()).steps.at(-1);
      this.t.ok(id.endsWith(` ${name}`) && status !== "completed", `${this.name} is not held at ${id}`);
    }
  }

  async release() {
    this.#isHolding = false;
    for (const resolve of this.#inFlight) resolve();
    await this.#start("new");
    await this.run("signal go").signal("go");
    await this.t.owner.workflow.retryAll({ name: this.name });
    await this.t.advance("15m");
  }

  /** Returns a run's status and effects as text, with a placeholder for its first random number. @param {string} id */
  async outcome(id) {
    const effects = JSON.stringify(this.#effects.filter(([run]) => run === id).map((effect) => effect.slice(1)));
    const [random] = effects.match(/0\.\d+/) ?? [];
    return `${(await this.run(id).status()).status} ${random ? effects.replaceAll(random, "RANDOM") : effects}`;
  }
}

/** @param {any} t @param {string} name */
async function editWhileHeld(t, name) {
  const runs = new Runs(t, name);
  await t.owner.workflow.deploy(deployment(name, "old"));
  await runs.hold();
  await t.owner.workflow.deploy(deployment(name, "new"));
  return runs;
}

/** @param {any} t */
export async function runsHaveTheEffectsOfTheirFirstVersion(t) {
  for (const name of Object.keys(EDITS)) {
    const runs = await editWhileHeld(t, name);
    await runs.release();
    const first = await runs.outcome("old");
    for (const id of runs.points) t.equal(await runs.outcome(id), first, `${name} at ${id}`);
  }
}

/** @param {any} t */
export async function anUpgradeNeverMixesVersionsThatAskForOtherRows(t) {
  for (const name of Object.keys(EDITS).filter((name) => EDITS[name].isVisible)) {
    const runs = await editWhileHeld(t, name);
    const upgraded = (await t.owner.workflow.upgrade({ name })).runs;
    await runs.release();
    for (const id of runs.points) {
      const { error } = upgraded.find((/** @type {{ id: string }} */ run) => run.id === id);
      t.ok(error.startsWith("version 2 does not reach the step"), `${name} at ${id}: ${error}`);
      t.equal(await runs.outcome(id), await runs.outcome("old"), `${name} at ${id}`);
    }
  }
}

/** @param {any} t */
export async function anUpgradeBringsAFixToEveryPoint(t) {
  for (const name of ["price", "shape"]) {
    const runs = new Runs(t, name);
    const old = deployment(name, "old");
    await t.owner.workflow.deploy(old);
    await runs.hold();
    await t.owner.workflow.deploy({ source: old.source.replace(/await step\("refund".*/, '$& await step("thank");') });
    await t.owner.workflow.upgrade({ name });
    await runs.release();
    const fixed = await runs.outcome("new");
    t.ok(fixed.includes("thank"), fixed);
    for (const id of runs.points) t.equal(await runs.outcome(id), fixed, `${name} at ${id}`);
  }
}

/** This also shows that the other tests can fail. @param {any} t */
export async function aForcedUpgradeBreaksRunsUnderEveryEdit(t) {
  for (const name of Object.keys(EDITS)) {
    const runs = await editWhileHeld(t, name);
    await t.owner.workflow.upgrade({ name, force: true });
    await runs.release();
    const right = [await runs.outcome("old"), await runs.outcome("new")];
    t.ok(!right.includes(await runs.outcome("signal go")), `${name} has broken nothing`);
    const warnings = String((await runs.run("signal go").status()).warnings);
    t.equal(warnings.includes("no longer asks for the step"), Boolean(EDITS[name].isVisible), `${name}: ${warnings}`);
  }
}
