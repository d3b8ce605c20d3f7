// The programs of the model. Most are generated, by combining each way to wait with each way to go on.
//
// An *instant* is a named time. One named `a1` is the arrival of the signal `a` with the value "a1". The model tries every
// order of a program's instants that keeps the order within each of its `chains`.

/** @typedef {import("./context.js").Context} Context */
/**
 * @typedef {object} Program
 * @property {"race" | "branches" | "sequence" | "saga" | "alone" | "list" | "open" | "cleanup" | "charged"} family
 *   It selects the operations that the program meets.
 * @property {string[]} chains
 * @property {(c: Context) => Promise<unknown>} run
 * @property {(c: Context) => Promise<unknown>} [child]
 */

/** @type {Record<string, Program>} */
export const programs = {};

/** @param {Program["family"]} family @param {string} name @param {string[]} chains @param {Program["run"]} run @param {Program["child"]} [child] */
function add(family, name, chains, run, child) {
  programs[name] = { family, chains, run, child };
}

/** @type {Record<string, (wait: Promise<unknown>, c: Context) => Promise<unknown>>} */
const waits = {
  wait: (wait) => wait,
  then: (wait) => wait.then((value) => value ?? "expired"),
  finally: (wait) => wait.finally(() => {}),
  all: (wait) => Promise.all([wait]),
  any: (wait, c) => Promise.any([wait, c.wait("b")]),
  async: async (wait) => await wait,
};

for (const [name, wrap] of Object.entries(waits)) {
  /** @param {boolean} isAbandoned @returns {Program["run"]} */
  const race = (isAbandoned) => async (c) => {
    const promise = wrap(c.wait("a", "timeout"), c);
    const winner = await Promise.race([promise, c.sleep("rival")]);
    if (isAbandoned) c.abandon("a");
    await c.step("winner", winner);
    await c.sleep("resume");
    return [winner, await (isAbandoned ? c.wait("a") : promise)];
  };
  const chains = ["rival resume", "timeout"];
  const family = name === "wait" || name === "then" ? "race" : "alone";
  add(family, `${name}, awaited again`, [...chains, "a1"], race(false));
  add(family, `${name}, replaced`, [...chains, "a1"], race(true));
  if (name === "async") continue;
  add("alone", `${name}, awaited again, two signals`, [...chains, "a1 a2"], async (c) => [await race(false)(c), await c.wait("a")]);
}

/** @param {string} [timeout] @returns {Program["run"]} */
const gate = (timeout) => (c) => new Promise((open, fail) => Promise.race([c.wait("a", timeout).then(open), c.sleep("rival")]).catch(fail));
add("alone", "handler opens a gate", ["rival", "timeout", "a1"], gate("timeout"));
add("alone", "handler opens a gate, no timeout", ["rival", "a1"], gate());

add("race", "handler sets a variable", ["rival resume", "timeout resume", "a1"], async (c) => {
  let answer;
  await Promise.race([c.wait("a", "timeout").then((value) => (answer = value)), c.sleep("rival")]);
  await c.sleep("resume");
  return c.step(answer ? "ship" : "refund", answer);
});

for (const where of ["before", "inside"]) {
  add("alone", `variable is read ${where} a step`, ["rival resume", "timeout resume", "a1"], async (c) => {
    let answer = null;
    await Promise.race([c.wait("a", "timeout").then((value) => (answer = value)), c.sleep("rival")]);
    await c.sleep("resume");
    await c.step("record", where === "inside" ? () => answer : answer);
    await c.step("notify");
  });
}

for (const isFound of [true, false]) {
  add("alone", `then, replaced after a step returns ${isFound}`, ["rival resume", "timeout resume", "a1"], async (c) => {
    await Promise.race([c.wait("a", "timeout").then((value) => ({ value })), c.sleep("rival")]);
    c.abandon("a");
    await c.sleep("resume");
    return Boolean(await c.step("check", isFound)) === isFound && c.wait("a");
  });
}

add("alone", "then, replaced if a result is large", ["rival resume", "timeout resume", "a1"], async (c) => {
  await Promise.race([c.wait("a", "timeout").then((value) => ({ value })), c.sleep("rival")]);
  c.abandon("a");
  await c.sleep("resume");
  return Number(await c.step("total", 500)) > 100 && c.wait("a");
});

add("alone", "handlers count votes", ["rival resume", "a1", "b1"], async (c) => {
  const votes = [];
  await Promise.race([Promise.all(["a", "b"].map((name) => c.wait(name).then((vote) => votes.push(vote)))), c.sleep("rival")]);
  await c.sleep("resume");
  return votes;
});

add("race", "two signals and a deadline", ["a1", "b1", "deadline"], async (c) => {
  const both = [c.wait("a"), c.wait("b")];
  const first = await c.step("first", await Promise.race([...both, c.sleep("deadline")]));
  return [first, await Promise.all(both)];
});

add("race", "two dates", ["resume", "left", "right"], async (c) => {
  await c.sleep("resume");
  return c.step("winner", await Promise.race([c.sleep("left"), c.sleep("right")]));
});

add("race", "two waits for one name", ["a1 a2", "short long"], (c) => Promise.all([c.wait("a", "short"), c.wait("a", "long")]));

add("branches", "two branches", ["a1", "timeout", "rival"], async (c) => {
  const left = async () => c.step("left", await c.wait("a", "timeout"));
  const right = async () => c.step("right", await c.sleep("rival"));
  const branches = [left(), right()];
  return [await Promise.race(branches), await Promise.all(branches)];
});

for (const option of ["retriedAt", "lastsUntil"]) {
  add("branches", `step against wait, ${option}`, ["done", "a1", "timeout"], async (c) => {
    const both = [c.step("work", "worked", { [option]: "done" }), c.wait("a", "timeout")];
    return [await c.step("winner", await Promise.race(both)), await Promise.all(both)];
  });
}

add("branches", "reminders", ["first second", "a1 a2"], async (c) => {
  for (const instant of ["first", "second"]) {
    const winner = await Promise.race([c.wait("a").then((value) => ({ value })), c.sleep(instant)]);
    await c.step(instant, winner);
  }
  return c.wait("a");
});

for (const second of ["a2", "b1"]) {
  add("sequence", `a1 and ${second} in turn`, ["first second", ...(second === "a2" ? ["a1 a2"] : ["a1", "b1"])], async (c) => {
    await c.step("first", await c.wait("a", "first"), { once: true });
    return c.step("second", await c.wait(second[0], "second"));
  });
}

add("sequence", "unnamed sleep", ["resume", "a1"], async (c) => {
  // Such a sleep is named after its duration, which differs a little between the versions.
  await c.flow.sleep(c.secondsUntil("resume") + (c.platform.code === "moreSteps" ? 1 : 0));
  await c.step("woken");
  return c.wait("a");
});

add("sequence", "caught failure", ["again", "a1"], async (c) => {
  try {
    return await c.step("charge", null, { retriedAt: "again", fails: true });
  } catch (error) {
    return c.step("report", [error.step, error.reason, error.detail ?? null, await c.wait("a")]);
  }
});

add("branches", "restart", ["rival resume", "a1 a2"], async (c) => {
  if (c.input.carried) return c.step("second", [c.input.carried, await c.wait("a")]);
  const carried = await Promise.race([c.wait("a"), c.sleep("rival")]);
  c.abandon("a");
  await c.sleep("resume");
  return c.flow.restart({ ...c.input, carried });
});

/** @type {Record<string, (c: Context) => Promise<unknown>>} */
const refunds = {
  retried: (c) => c.step("refund", null, { retriedAt: "refunded" }),
  slow: (c) => c.step("refund", null, { lastsUntil: "refunded" }).then(() => c.step("notify")),
  paused: (c) => c.sleep("refunded").then(() => c.step("refund")),
};

/** @type {Record<string, (c: Context) => Promise<unknown>>} */
const failures = {
  "failed step": (c) => c.step("ship", null, { retriedAt: "failed", fails: true }),
  "slow failed step": (c) => c.step("ship", null, { lastsUntil: "failed", fails: true }),
  "own error": (c) => c.wait("a", "failed").then(() => Promise.reject(new Error("expired"))),
};

/** @type {Record<string, (error: unknown) => unknown>} */
const endings = {
  rethrown: (error) => Promise.reject(error),
  wrapped: (cause) => Promise.reject(new Error("not shipped", { cause })),
  swallowed: () => "refunded",
};

/** @param {Program["run"]} work @param {Program["run"]} refund @param {(error: unknown) => unknown} end @returns {Program["run"]} */
const saga = (work, refund, end) => async (c) => {
  try {
    return await work(c);
  } catch (error) {
    await c.compensate(refund);
    return end(error);
  }
};

for (const [failure, fail] of Object.entries(failures)) {
  for (const [how, refund] of Object.entries(refunds)) {
    for (const [ending, end] of Object.entries(endings)) {
      add("saga", `${failure}, ${how} refund, ${ending}`, ["failed refunded"], saga(fail, refund, end));
    }
  }
}

for (const [name, cancellable] of Object.entries({ refund: true, "protected refund": false })) {
  add("saga", `${name} in an if`, ["timeout refunded", "a1"], async (c) => {
    if (await c.wait("a", "timeout")) return c.step("ship");
    return c.compensate((cleanup) => cleanup.step("refund", null, { retriedAt: "refunded", cancellable }));
  });
}

add("saga", "finally after a slow step", ["a1", "shipped"], async (c) => {
  try {
    return await c.step("ship", await c.wait("a"), { lastsUntil: "shipped" });
  } finally {
    await c.compensate((cleanup) => cleanup.step("unlock"));
  }
});

const parent = saga((c) => c.child().then(() => c.wait("a")), (c) => c.step("release"), endings.rethrown);
add("saga", "child that succeeds", ["done refunded", "a1"], parent, saga((c) => c.sleep("done"), refunds.retried, endings.rethrown));
add("alone", "child that fails", ["failed refunded"], parent, saga(failures["failed step"], refunds.retried, endings.rethrown));

add("alone", "handler sets the input of a child", ["rival resume", "timeout resume", "a1"], async (c) => {
  let carried;
  await Promise.race([c.wait("a", "timeout").then((value) => (carried = value)), c.sleep("rival")]);
  await c.sleep("resume");
  await c.flow.child("child", "model", { ...c.input, carried, isChild: true });
}, (c) => c.step("record", c.input.carried));

add("list", "list with a timeout", ["a1", "b1", "timeout"], async (c) => c.step("first", await c.wait(["a", "b"], "timeout")));

add("list", "list after early signals", ["resume", "a1", "b1"], async (c) => {
  await c.sleep("resume");
  return [await c.wait(["a", "b"]), await c.wait(["a", "b"])];
});

add("list", "list in a loop", ["first second", "a1", "b1"], async (c) => {
  for (const instant of ["first", "second"]) await c.step(instant, await c.wait(["a", "b"], instant));
});

add("list", "list beside a wait", ["a1 a2", "b1"], (c) => Promise.all([c.wait(["b", "a"]), c.wait("a")]));

add("list", "list, awaited again", ["rival resume", "timeout", "b1"], async (c) => {
  const answer = c.wait(["a", "b"], "timeout");
  await c.step("winner", await Promise.race([answer, c.sleep("rival")]));
  await c.sleep("resume");
  return answer;
});

add("open", "handler sets a flag", ["rival", "a1", "b1"], async (c) => {
  let isStopped = false;
  await Promise.race([c.wait("a").then(() => (isStopped = true)), c.sleep("rival")]);
  await c.wait("b");
  if (!isStopped) await c.step("charge");
});

/** @type {Record<string, (promises: Promise<unknown>[]) => Promise<unknown>>} */
const races = {
  race: (promises) => Promise.race(promises),
  "new Promise": (promises) => new Promise((resolve, reject) => promises.forEach((promise) => promise.then(resolve, reject))),
};

for (const [name, firstOf] of Object.entries(races)) {
  add("open", `${name} of two waits in a loop`, ["a1 a2", "b1"], async (c) => {
    for (const round of ["first", "second"]) await c.step(round, await firstOf([c.wait("a"), c.wait("b")]));
  });
}

for (const [name, [first, second]] of Object.entries({ "list after a wait": ["b", ["a", "b"]], "wait after a list": [["a", "b"], "b"] })) {
  add("open", `${name}, error caught`, ["rival", "a1", "b1"], async (c) => {
    await Promise.race([c.wait(first), c.sleep("rival")]);
    try {
      return await c.wait(second);
    } catch {
      return c.step("fallback");
    }
  });
}

add("open", "unused signals", ["a1 a2", "b1"], (c) => c.wait("b"));

for (const fails of [true, false]) {
  add("cleanup", `optional step ${fails ? "fails" : "succeeds"}`, ["reserved"], async (c) => {
    await c.step("optional", null, { fails }).catch(() => {});
    await c.step("reserve", null, { retriedAt: "reserved" });
    await c.step("charge");
    return c.step("ship");
  });
}

for (const option of ["retriedAt", "lastsUntil"]) {
  add("cleanup", `loop catches each error, ${option}`, ["first second third"], async (c) => {
    for (const instant of ["first", "second", "third"]) await c.step(instant, null, { [option]: instant }).catch(() => {});
  });
}

/** @type {Record<string, (c: Context, month: string) => Promise<unknown>>} */
const months = {
  "in advance": (c, month) => c.step(`bill ${month}`).then(() => c.sleep(month)),
  "in arrears": (c, month) => c.sleep(month).then(() => c.step(`bill ${month}`)),
};

for (const [name, bill] of Object.entries(months)) {
  add("cleanup", `billing ${name} with a catch`, ["first second third"], async (c) => {
    for (const month of ["first", "second", "third"]) await bill(c, month).catch(() => {});
  });
}

add("cleanup", "billing that restarts", ["first"], async (c) => {
  if (c.input.carried) return c.step("bill");
  await c.sleep("first").catch(() => {});
  return c.flow.restart({ ...c.input, carried: true });
});

add("cleanup", "retried cleanup in finally", ["a1 refunded b1"], async (c) => {
  await c.wait("a").finally(() => c.compensate(refunds.retried));
  return c.step("ship", await c.wait("b"));
});

add("cleanup", "cleanup in two branches", ["a1", "b1 refunded"], (c) => {
  const left = saga((c) => c.wait("a"), (c) => c.step("release"), endings.rethrown);
  const right = saga((c) => c.wait("b"), refunds.slow, endings.rethrown);
  return Promise.all([left(c), right(c)]);
});

/** @type {(refund: Program["run"]) => Program["run"]} */
const purchase = (refund) => saga((c) => c.step("charge").then(() => c.wait("a")), refund, endings.rethrown);
add("cleanup", "cleanup waits for a signal", ["a1 timeout", "b1"], purchase(async (c) => c.step("refund", await c.wait("b", "timeout"))));
add("cleanup", "cleanup in a child", ["a1 refunded"], purchase((c) => c.child()), refunds.retried);
add("charged", "failed after a charge", ["undo b1 retry"], purchase((c) => c.step("refund")));
