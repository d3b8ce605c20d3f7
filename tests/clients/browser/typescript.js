// Generates the TypeScript client from a node's own document, compiles `scenario.mts` against it, and runs that in Node and Chromium.

const { execFileSync } = require("node:child_process");
const { once } = require("node:events");
const { copyFileSync, readFileSync, writeFileSync } = require("node:fs");
const { createServer } = require("node:http");
const { dirname, join } = require("node:path");
const { address, token, folder, withPage } = require("./chromium.js");

const PAGE = `<!doctype html><link rel="icon" href="data:,">
<script type="importmap">{"imports": {"commons-client": "/node_modules/commons-client/index.js", "react": "/react.js"}}</script>`;

// Debian 12 has Node 18, where it is no global yet.
globalThis.crypto ??= require("node:crypto").webcrypto;

const node = (...args) => execFileSync(process.execPath, args, { cwd: folder, stdio: "inherit" });

function serve({ url }, response) {
  response.setHeader("Content-Type", url === "/" ? "text/html" : "text/javascript");
  response.end(url === "/" ? PAGE : readFileSync(join(folder, new URL(url, address).pathname)));
}

/** Returns React's development build as one ES module. npm has it only as CommonJS. */
function reactModule() {
  const files = { react: "react", scheduler: "scheduler", "react-dom": "react-dom", "react-dom/client": "react-dom-client" };
  const modules = Object.entries(files).map(([name, file]) => {
    const source = readFileSync(join(dirname(require.resolve(name)), `cjs/${file}.development.js`), "utf8");
    return `((exports) => {\n${source}\n})(loaded["${name}"] = {});`;
  });
  return `const loaded = {}, require = (name) => loaded[name], process = { env: {} };
${modules.join("\n")}
export const React = loaded.react, { createRoot } = loaded["react-dom/client"], { flushSync } = loaded["react-dom"];
export const { useCallback, useEffect, useLayoutEffect, useMemo, useRef, useState, useSyncExternalStore } = React;`;
}

withPage(async (page, refusals) => {
  writeFileSync(join(folder, "openapi.json"), await (await fetch(`${address}/openapi.json`)).text());
  writeFileSync(join(folder, "account.json"), await (await fetch(`${address}/account.openapi.json`)).text());
  node(join(__dirname, "../../../client/typescript/generate.js"), "openapi.json", "node_modules/commons-client", "account.json");
  copyFileSync(join(__dirname, "types.mts"), join(folder, "types.mts"));
  copyFileSync(join(__dirname, "scenario.mts"), join(folder, "scenario.mts"));
  node(require.resolve("typescript/bin/tsc"), "--strict", "--skipDefaultLibCheck", "--target", "es2022", "--module", "nodenext", "scenario.mts", "types.mts");

  await (await import(join(folder, "scenario.mjs"))).run(address, token, "node");

  // From another origin than the node's, as an application's page is.
  const server = createServer(serve).listen(0, "127.0.0.1").unref();
  await once(server, "listening");
  refusals.push(/^400 .*(wallet\/(Debit|Credit|Balance)|db\/Read)/, /^401 .*wallet\/Balance/, /127\.0\.0\.1:1\//);
  await page.goto(`http://127.0.0.1:${server.address().port}`);
  await page.evaluate(async (args) => (await import("/scenario.mjs")).run(...args), [address, token, "chromium"]);

  writeFileSync(join(folder, "react.js"), reactModule());
  copyFileSync(join(__dirname, "live.mjs"), join(folder, "live.mjs"));
  await page.evaluate(async (args) => (await import("/live.mjs")).run(...args), [address, token]);
});
