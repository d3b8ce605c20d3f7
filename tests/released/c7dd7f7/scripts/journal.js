// The function of `journal.rs`. The path chooses what it does, and is also the name of its counter.
/* global commons */

const sleep = (ms) => new Promise((resolve) => setTimeout(resolve, ms));
const count = (key, value = 1) => commons.call("cache", "Increment", { key, value });
const note = (key, value) => commons.call("cache", "Set", { key, value: JSON.stringify(value) });
const isOpen = async () => Boolean((await commons.call("cache", "Get", { key: "gate" })).value);
/** Throws until the test has opened the gate. */
async function gate() {
  if (!(await isOpen())) throw new Error("the gate is closed");
}

const routes = {
  async status() {
    return new Response(null, { status: (await isOpen()) ? 200 : 503 });
  },
  async chunks() {
    let left = 3;
    const pull = (controller) => sleep(60).then(() => (left-- ? controller.enqueue(crypto.randomUUID()) : controller.close()));
    return new Response(new ReadableStream({ pull }));
  },
  async observations(partner) {
    const text = await (await fetch(`${partner}/chunks`)).text();
    const order = [];
    await Promise.all([fetch(`${partner}/chunks`).then((body) => body.text()), sleep(20), isOpen()].map((one, n) => one.then(() => order.push(n))));
    const timedOut = await fetch(`${partner}/chunks`, { signal: AbortSignal.timeout(5) }).then((body) => body.text()).catch(String);
    const { privateKey } = await crypto.subtle.generateKey({ name: "ECDSA", namedCurve: "P-256" }, false, ["sign"]);
    const signature = await crypto.subtle.sign({ name: "ECDSA", hash: "SHA-256" }, privateKey, new Uint8Array(1));
    await note(crypto.randomUUID(), [text, order, timedOut, [...new Uint8Array(signature)], Date.now(), performance.now(), Math.random()]);
    await count("observations");
    await gate();
  },
  async polls() {
    const isReady = await isOpen();
    await count("polls");
    if (!isReady) throw new Error("not ready");
  },
  async marks() {
    if (await isOpen()) return void (await count("marks"));
    await note("waiting", Date.now());
    throw new Error("not ready");
  },
  async charges(partner) {
    await fetch(`${partner}/charge`, { method: "POST", headers: { "idempotency-key": crypto.randomUUID() } });
    await count("charges");
    await gate();
  },
  async charge() {
    await count("charge");
  },
  async download(partner, request) {
    if (!(await isOpen())) return new Response(null, { status: 401 });
    const voucher = crypto.randomUUID();
    const body = voucher.padEnd(Number(await request.text()));
    await note(voucher, 1);
    const start = (controller) => sleep(20).then(() => controller.enqueue(body)).then(() => sleep(20)).then(() => controller.close());
    return new Response(new ReadableStream({ start }));
  },
  async branches(partner) {
    const fails = fetch(`${partner}/status`).then(async ({ ok }) => {
      await sleep(20).then(() => note("first", 1));
      fetch(`${partner}/chunks`).then((body) => body.text());
      if (!ok) throw new Error("the server is down");
    });
    await Promise.all([fails, sleep(5).then(() => note("second", 2))]);
    await count("branches");
  },
  async reports(partner) {
    if (!(await fetch(`${partner}/status`)).ok) {
      await note("failed", Date.now());
      throw new Error("the server is down");
    }
    await count("reports");
  },
  async fallback(partner) {
    if ((await fetch(`${partner}/status`)).ok) await commons.call("cache", "Decrement", { key: "fallback", value: 5 });
    else await count("fallback");
    await gate();
  },
  async parcel() {
    return new Response(null, { status: (await count("parcel")).value === "1" ? 503 : 200 });
  },
  async ticket() {
    return new Response((await count("ticket")).value);
  },
  async large() {
    for (let n = 0; n < 25; n++) await commons.call("cache", "Get", { key: "padding" });
    await count("large");
    await gate();
  },
  async changes() {
    if (await isOpen()) return void (await count("changes", 10));
    await count("changes");
    throw new Error("not ready");
  },
  async pays() {
    await count("pays");
    await gate();
  },
  async leaves(partner, request) {
    await count("leaves");
    while (!request.signal.aborted) await sleep(20);
    await sleep(1200);
    await count("leaves");
    setTimeout(() => count("leaves"), 5000);
  },
  async waits() {
    await count("waits");
    await sleep(1200);
    await count("waits");
  },
};

export default {
  async fetch(request) {
    const path = new URL(request.url).pathname.slice(1);
    const { route, url } = path ? { route: path } : await request.json();
    return (await routes[route](url, request)) ?? Response.json({ ticket: crypto.randomUUID() });
  },
};
