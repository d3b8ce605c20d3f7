/* global workflow */

const kinds = {
  broken: (flow) => flow.missing.field,
  plain: async (flow) => [await flow.step("one", () => 1), await flow.step("two", () => 2)],
  parent: (flow) => flow.child("child", "order", "broken").catch(() => "caught"),
  careless: (flow) => (flow.step("mail", () => Promise.reject(new Error("no mail")), { retries: 0 }), flow.sleep("1h")),
  undone: (flow) => flow.waitFor("never").finally(() => flow.step("undo", () => "undone", { cancellable: false })),
  slow: (flow) => flow.step("ask", async () => (await fetch("https://model.example/")).text(), { timeout: "5m" }),
  values: (flow) =>
    flow.step("make", async () => {
      const error = Object.assign(new RangeError("no", { cause: new Error("why") }), { code: "declined", socket: new Map() });
      const settled = await Promise.allSettled([Promise.reject(error)]);
      return { cut: "😀\\ud83d😀".slice(0, -1), settled };
    }),
};

export const order = workflow(async (flow, kind) => kinds[kind](flow), { keep: "1d" });
