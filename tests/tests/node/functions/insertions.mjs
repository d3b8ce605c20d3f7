// A property test of the real `workflow.js`: steps are inserted and removed at random in runs that are stopped at random
// places, and nothing that a run has acted on may change. A model stands in for the service, so that many runs
// take only seconds. The arguments are the number of seeds and the first one.

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";

const read = (name) => readFileSync(new URL(`../../../../wasm/prelude/${name}.js`, import.meta.url), "utf8");
const modules = ["changes", "exact-history", "failures", "flow-options", "history", "races", "replay", "workflow"].map(read).join("\n");
const imports = {
  host: (operation, _, data) => (operation === "map_trace" ? data : undefined),
  replaceHost() {},
  rules: () => ({}),
  useEditionOfRun() {},
  unhandled: new Map(),
  describe: String,
  toJson: (value) => JSON.stringify(value ?? null),
};
const source = `"use strict"; ${modules.replace(/^import .*|^export /gm, "")} return { answerWorkflowRequest, resumeReplay, workflow, History };`;
const load = new Function(...Object.keys(imports), source);

/** Returns a function that answers requests in a new instance of the prelude. */
function instance(body) {
  const prelude = load(...Object.values(imports));
  const replaced = [[globalThis, "Date"], [globalThis, "setTimeout"], [globalThis, "setInterval"], [Date, "now"], [Math, "random"]];
  for (const name of ["race", "any", "all", "allSettled"]) replaced.push([Promise, name]);
  const others = replaced.map(([owner, name]) => owner[name]);
  const swap = () => replaced.forEach(([owner, name], n) => ([owner[name], others[n]] = [others[n], owner[name]]));
  const { pretend } = prelude.History.prototype;
  let hasPretended = false;
  prelude.History.prototype.pretend = function () {
    hasPretended = true;
    pretend.call(this);
  };
  const respond = async (request) => {
    swap();
    const answer = prelude.answerWorkflowRequest({ flow: prelude.workflow(body) }, JSON.stringify(request));
    do await new Promise(setImmediate);
    while (prelude.resumeReplay());
    swap();
    return JSON.parse(await answer);
  };
  return Object.assign(respond, { hasPretended: () => hasPretended });
}

class Run {
  rows = [];
  now = 1000;
  finished = 0;
  replayed = null;

  deploy(body) {
    [this.body, this.kept, this.removed] = [body, undefined, []];
    return this.replay();
  }

  /** Replays from the top and in a kept instance, which must agree. `seen` is what the function has noted. */
  async replay() {
    const [history, unfinished] = [this.rows.filter((row) => row.order), this.rows.filter((row) => !row.order)];
    const request = { name: "flow", time: 1000, seed: "5eed".repeat(8), history, unfinished, replayed: this.replayed, step: null };
    request.removed = this.removed;
    const begin = (seen = {}) => ({ seen, answer: instance((flow) => this.body(flow, seen)) });
    const [fresh, checkpoint] = [begin(), this.kept ? "kept" : ""];
    const reply = await fresh.answer(request);
    this.kept ??= begin();
    const continued = await this.kept.answer({ ...request, checkpoint });
    assert.deepEqual([this.comparable(continued), this.kept.seen], [this.comparable(reply), fresh.seen]);
    // A real checkpoint is taken before a replay goes on with pretended results.
    if (reply.removed || fresh.answer.hasPretended()) this.kept = undefined;
    if (reply.removed) {
      this.removed.push(...reply.removed);
      return this.replay();
    }
    if (reply.end?.error) throw new Error(reply.end.error);
    [this.seen, this.end, this.warnings] = [fresh.seen, reply.end, reply.warnings];
    if (!reply.is_paused) this.replayed = this.finished;
    for (const field of ["draws", "readings"]) {
      for (const [key, count] of reply[field]) this.rows.find((row) => `${row.kind}/${row.name}` === key)[field] = count;
    }
    for (const wanted of reply.open.filter(({ name }) => !this.rows.some((row) => row.name === name))) {
      this.rows.push({ ...wanted, status: "running", position: this.rows.length, order: 0, has_begun: true, draws: null });
    }
  }

  /**
   * Removes two harmless differences from a reply. A kept instance may go on warning of a removed row that later rows have
   * explained. It may also list a stored sleep later, if it matched that sleep before the row existed. The service uses the
   * order of `open` only to number new rows, and to start steps and children.
   */
  comparable({ open = [], ...reply }) {
    const sleeps = open.filter(({ kind, name }) => kind === "sleep" && this.rows.some((row) => row.name === name));
    return { ...reply, differences: reply.differences?.unasked.toSorted(), warnings: [], open: open.filter((entry) => !sleeps.includes(entry)), sleeps: new Set(sleeps) };
  }

  unfinished() {
    return this.rows.filter((row) => !row.order).map((row) => row.name);
  }

  record(name) {
    assert.ok(this.unfinished().includes(name), `${name} is not one of ${this.unfinished()}`);
    Object.assign(this.rows.find((row) => row.name === name), { order: ++this.finished, time: (this.now += 1000), result: name });
  }

  async finish(...names) {
    for (const name of names) {
      this.record(name);
      await this.replay();
    }
  }
}

/** Returns a random program, and the function that executes it. */
function generate(seed) {
  let [state, count] = [Math.imul(seed, 0x9e3779b1), 0];
  const below = (bound) => ((state = (Math.imul(state, 1664525) + 1013904223) | 0) >>> 8) % bound;
  const pick = (list) => list[below(list.length)];
  const [blocks, leaves] = [[], ["step", "step", "sleep", "waitFor"]];
  const block = (depth) => {
    const statements = Array.from({ length: 1 + depth + below(2) }, () => {
      const kind = pick(depth ? [...leaves, "race", "race", "all", "if"] : leaves);
      return { kind, id: ++count, branches: leaves.includes(kind) ? [] : [block(depth - 1), block(depth - 1)] };
    });
    blocks.push(statements);
    return statements;
  };
  const program = block(2);
  const body = (flow, seen) => {
    const execute = async (statements, hasWaited) => {
      let last;
      for (const { kind, id, branches, isRemoved, isBlind } of statements) {
        if (kind === "added") {
          await flow.step(`added ${id}`, () => {});
          continue;
        }
        // Branches that start together draw from one sequence in the order in which they run, which a step changes.
        seen[id] = isBlind ? [0, 0, last] : [Date.now(), hasWaited ? Math.random() : 0, last];
        const name = `step ${id} ${seen[id].slice(0, 2)}`;
        if (kind === "step") last = isRemoved ? name : await flow.step(name, () => {});
        else if (kind === "sleep") last = await flow.sleep(id);
        else if (kind === "waitFor") last = await flow.waitFor(`signal ${id}`);
        else if (kind === "if") last = await execute(branches[Math.round(Date.now() / 1000 + seen[id][1]) % 2], hasWaited);
        else last = await Promise[kind](branches.map((branch) => execute(branch, false)));
        hasWaited = true;
      }
      return last;
    };
    return execute(program, true);
  };
  const [run, decided] = [new Run(), {}];
  const proceed = async (events) => {
    for (; events > 0 && !run.end; events--) await run.finish(pick(run.unfinished()));
  };
  // A decision counts once its statement has a row.
  const noteDecisions = () => {
    for (const { name } of run.rows) {
      const id = name.match(/\d+/)[0];
      if (run.seen[id]) decided[id] ??= run.seen[id];
    }
  };
  return { below, pick, blocks, program, body, run, decided, proceed, noteDecisions, newId: () => ++count };
}

/** Returns whether the run has survived the removal. It must otherwise fail, and say why. */
async function checkRemovals(seed) {
  const { below, pick, blocks, body, run, decided, proceed, noteDecisions } = generate(seed);
  for (const statement of blocks.flat()) statement.isBlind = below(2) < seed % 3;
  await run.deploy(body);
  await proceed(below(12));
  noteDecisions();
  const steps = blocks.flat().filter(({ kind, id }) => kind === "step" && decided[id]);
  if (run.end || !steps.length) return true;
  for (let n = below(2); n >= 0; n--) pick(steps).isRemoved = true;
  const error = await run.deploy(body).then(() => proceed(Infinity)).catch((thrown) => thrown);
  if (error) assert.match(error.message, /Roll back, or/);
  // The function may now end before it reaches a statement of a branch that loses.
  else for (const id in decided) assert.deepEqual(run.seen[id] ?? decided[id], decided[id], `statement ${id}`);
  return !error;
}

async function checkInsertions(seed) {
  const { below, pick, blocks, program, body, run, decided, proceed, noteDecisions, newId } = generate(seed);
  await run.deploy(body);
  for (let deploys = 0; deploys < 3; deploys++) {
    await proceed(below(8));
    if (run.end) break;
    noteDecisions();
    // The rows of release 0.1.2 have no `draws`.
    if (deploys === 0 && seed % 2) for (const row of run.rows) row.draws = row.readings = null;
    for (let n = below(6); n >= 0; n--) {
      const statements = pick([program, pick(blocks), pick(blocks)]);
      statements.splice(below(statements.length + 1), 0, { kind: "added", id: newId() });
    }
    if (below(2)) run.record(pick(run.unfinished()));
    await run.deploy(body);
  }
  await proceed(Infinity);
  for (const id in decided) assert.deepEqual(run.seen[id], decided[id], `seed ${seed}, statement ${id}`);
  assert.deepEqual(run.warnings, []);
  return run.rows.filter((row) => row.is_added).length;
}

/** Makes a function of words: a duration is a sleep, `?` begins a wait, `&` a wait that is not awaited, and `#` draws. */
const script = (words) => async (flow, seen) => {
  for (const word of words.split(" ")) {
    if (word === "#") Math.random();
    else if (word[0] === "&") flow.waitFor(word).then(() => (seen[word] = Date.now()));
    else if (word[0] === "?") await flow.waitFor(word);
    else if (/^\d/.test(word)) await flow.sleep(word);
    else await flow.step(word, () => {}, void (seen[word] = [Date.now(), /^new/.test(word) || Math.random()]));
  }
};

// Each case has the old code, what finishes under it, the new code, and all that must then finish for the run to end.
const CHANGES = [
  ["a 1h b ?end", "a,1h,b", "a 2h b ?end", "?end"],
  ["a 1h b", "a", "a 2h b", "1h,b"],
  ["1h a 1h b 1h", "1h,a", "2h a 2h b 2h", "1h #2,b,2h"],
  ["1h a 2h b", "1h,a", "2h a 2h b", "2h,b"],
  ["1h a 1h b", "1h", "2h a 1h b", "a,1h #2,b"],
  ["a 1h b ?end", "a,1h,b", "a 5s 1h b ?end", "?end"],
  ["a 1h b ?end", "a,1h,b", "5s a 1h b ?end", "5s,?end"],
  ["?go a 1h b ?end", "?go,a,1h,b", "1h ?go a 1h b ?end", "?end"],
  ["a 1h b ?end", "a,1h,b", "1h b ?end", "?end"],
  ["a b ?end", "a,b", "?new new a b ?end", "?new,new,?end"],
  ["a b ?end", "a,b", "&new a b ?end", "&new,?end"],
  ["&old a b ?end", "a,b", "&new a new b ?end", "new,?end"],
  ["?go a b ?end", "?go,a,b", "# new ?go a b ?end", "new,?end"],
  ["a ?x 1h ?y b ?end", "a,?x,1h,?y,b", "a b ?end", "?end"],
  ["&old ?x a ?y b ?end", "?x,a,&old,?y,b", "&old a b ?end", "?end"],
  ["?x a ?end", "?x,a", "?new a ?end", "?new,?end"],
];
for (const [before, first, after, rest] of CHANGES) {
  const run = new Run();
  await run.deploy(script(before));
  await run.finish(...first.split(","));
  const decided = run.seen;
  await run.deploy(script(after));
  await run.finish(...rest.split(","));
  assert.ok(run.end, `${after} waits for ${run.unfinished()}`);
  for (const word of after.split(" ").filter((word) => decided[word])) assert.deepEqual(run.seen[word], decided[word], after);
}

/** Runs the old code of `body` while `first` finish, and deploys its new code. */
async function change(first, body) {
  const run = new Run();
  const version = (isNew) => (flow) => body((name) => flow.step(name, () => {}), isNew);
  await run.deploy(version(false));
  await run.finish(...first);
  await run.deploy(version(true));
  return run.unfinished();
}

const deadline = async (step, isNew) => {
  if (!isNew) await step("check");
  await step(Date.now() > 1000 ? "refund" : "ship");
  await step("end");
};
assert.deepEqual(await change(["check", "refund"], deadline), ["end"]);

// A removal that the counts cannot check gets a warning: here the rows have none, or a reading goes with the step.
for (const [before, isCounted, warnings] of [["?x a ?end", true, 0], ["?x a ?end", false, 1], ["x a ?end", true, 1]]) {
  const run = new Run();
  await run.deploy(script(before));
  await run.finish(...before.split(" ", 2));
  if (!isCounted) for (const row of run.rows) row.draws = row.readings = null;
  await run.deploy(script("a ?end"));
  assert.equal(run.warnings.length, warnings, before);
}

// What follows a removed step that had not finished looks added, so the run's clock lags.
const lagging = new Run();
await lagging.deploy(script("old 1h b"));
await lagging.deploy(script("1h b"));
await lagging.finish("1h", "b");
assert.match(lagging.warnings[0], /without "old", this run may have seen an earlier time/);

// An async function that has lost a race takes its signal. That needs no warning if the workflow awaits the function again.
for (const isAwaited of [false, true]) {
  const run = new Run();
  await run.deploy(async (flow) => {
    const approval = (async () => await flow.waitFor("go"))();
    await Promise.race([approval, flow.sleep("1h")]);
    await flow.step("remind", () => {});
    await Promise.all([isAwaited && approval, flow.waitFor("go")]);
  });
  await run.finish("1h", "go", "remind");
  assert.equal(run.warnings.length, isAwaited ? 0 : 1);
  // The function may have counted the signal, which would then count twice.
  if (!isAwaited) assert.match(run.warnings[0], /again only if that function has not used it/);
}

// The time after a join survives the removal of any of its steps.
for (const kept of ["ab", "bc", "a", "b"]) {
  const joined = async (step, isNew) => {
    const began = Date.now();
    await Promise.all([...(isNew ? kept : "abc")].map(step));
    await step(`took ${Date.now() - began}`);
    await step("end");
  };
  assert.deepEqual(await change([..."abc", "took 3000"], joined), ["end"]);
}

const race = async (step, isNew) => {
  const paid = step("pay").then(() => isNew || step("check"));
  await step((await Promise.race([paid, step("late")])) === "late" ? "refund" : "ship");
  await step("end");
};
assert.deepEqual(await change(["pay", "check", "ship"], race), ["late", "end"]);
for (const rest of [[], ["check", "refund"]]) {
  await assert.rejects(change(["pay", "late", ...rest], race), /without "check", this run would begin "ship" although it chose "refund"/);
}

// Neither an added guard nor an added reading is taken for a removal.
const guarded = async (step, isNew) => {
  step("beside");
  await step(`first ${Date.now()}`);
  if (isNew && !(await step(`guard ${Date.now()}`))) return;
  for (const name of ["a", "b", "end"]) await step(name);
};
assert.deepEqual(await change(["first 1000", "a", "b"], guarded), ["beside", "end", "guard 2000"]);

const branches = (changed) => (step, isNew) =>
  Promise.all(["a", "b"].map(async (name) => {
    if (isNew && changed.includes(name)) await step(`added ${name}`);
    await step(`${name} ${Math.random()}`);
  }));
await assert.rejects(change([], branches("a")), /the added step "added a" makes parallel branches swap/);
assert.deepEqual((await change([], branches("b"))).slice(2), ["added b"]);
assert.deepEqual((await change([], branches("ab"))).slice(2), ["added a", "added b"]);

// With this seed, a kept instance and a replay from the top list a stored sleep at different places.
await checkRemovals(468);

const [seeds = 60, first = 1] = process.argv.slice(2).map(Number);
let [added, survived] = [0, 0];
for (let seed = first; seed < first + seeds; seed++) {
  const fail = (cause) => Promise.reject(new Error(`seed ${seed} failed`, { cause }));
  added += await checkInsertions(seed).catch(fail);
  survived += await checkRemovals(seed).catch(fail);
}
assert.ok(survived >= seeds / 2 - 1, `only ${survived} runs survived a removal`);
assert.ok(added >= seeds - 10, `only ${added} steps were added to finished history`);
