// node counter.cjs PORT: serves the benchmark's counter to Restate, as a virtual object.

// The SDK needs this function, which Node.js 20 lacks.
Reflect.set(Promise, "withResolvers", Reflect.get(Promise, "withResolvers") ?? (() => {
  const resolvers = {};
  return Object.assign(resolvers, { promise: new Promise((resolve, reject) => Object.assign(resolvers, { resolve, reject })) });
}));

const { createServer } = require("node:http2");
const restate = require(`${process.env.RESTATE_MODULES}/@restatedev/restate-sdk`);

/**
 * @param {{ get(name: string): Promise<number | null>, set(name: string, value: number): void }} context
 * @param {number} amount
 */
async function add(context, amount) {
  const count = ((await context.get("count")) ?? 0) + amount;
  context.set("count", count);
  return count;
}

const counter = restate.object({ name: "Counter", handlers: { add } });
createServer(restate.createEndpointHandler({ services: [counter], logger() {} })).listen(Number(process.argv[2]), "127.0.0.1");
