// Serves the package `prices`, with the client that a node serves. The item of a quote chooses what goes wrong.

import { setTimeout } from "node:timers/promises";

const url = process.env.COMMONS_URL.split(",");
const source = await (await fetch(`${url.at(-1)}/client.js`)).text();
const { Commons, Refusal } = await import(`data:text/javascript,${encodeURIComponent(`${source}\n//# sourceURL=client.js`)}`);
const commons = new Commons({ url, token: process.env.COMMONS_TOKEN });

async function Quote({ item }) {
  if (item === "none") throw new Refusal("unknown_item", "Sold out.", { retryAfterMs: 1500, data: { left: 0 } });
  if (item === "undeclared") throw new Refusal("undeclared");
  if (item === "crash") throw new Error("broken scales");
  if (item === "misfit") return { cents: "many" };
  if (item === "list") return [1];
  if (item === "huge") return { cents: 1, worker: "x".repeat(3 << 20) };
  if (item === "stop") {
    process.kill(process.pid, "SIGTERM");
    await setTimeout(1000);
  }
  return { cents: 100, worker: "javascript" };
}

async function Pay({ order }, { id }) {
  await commons.service("shop-prices.host.wallet").credit({ id: "till", amount: 1, reference: order }, { idempotencyKey: `${id}.credit` });
  if (order === "die in javascript") process.kill(process.pid, "SIGKILL");
  return { worker: "javascript" };
}

const stop = new AbortController();
process.once("SIGTERM", () => stop.abort());
await commons.serve("shop-prices", { Quote, Pay }, { concurrency: 2, signal: stop.signal });
