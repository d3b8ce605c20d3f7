// node slow_function.mjs URLS TOKEN SERVER [TIMEOUT_MS]: a function outlasts a try, but not a timeout that was set.

import assert from "node:assert/strict";

const [urls, token, server, timeout] = process.argv.slice(2);
const url = urls.split(",");
const source = await (await fetch(`${url[0]}/client.js`)).text();
const { Commons } = await import(`data:text/javascript,${encodeURIComponent(source)}`);
const commons = new Commons({ url, token, timeoutMs: timeout && Number(timeout) });
const ask = (key, options) => commons.function.call({ name: "ask", request: { server, key } }, options);

const [reply] = await Promise.all([ask("javascript"), assert.rejects(ask("hasty-javascript", { timeoutMs: 6000 }))]);
assert.equal(reply.response.key, "javascript");
