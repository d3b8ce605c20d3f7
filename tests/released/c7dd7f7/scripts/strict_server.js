// The server of `requests.rs`. It listens on two ports of loopback, prints their URLs, and ends with its input. Node's
// parser refuses malformed requests, and any other is answered with what arrived, unless its path is one of `routes`.

const { once } = require("node:events");
const { createServer } = require("node:http");
const zlib = require("node:zlib");

const TEXT = "Malmö ".repeat(30_000);
const CODINGS = {
  gzip: ["gzip", zlib.gzipSync(TEXT)],
  deflate: ["deflate", zlib.deflateSync(TEXT)],
  raw: ["deflate", zlib.deflateRawSync(TEXT)],
  cut: ["deflate", zlib.deflateSync(TEXT).subarray(0, 100)],
  br: ["br", zlib.brotliCompressSync("tea")],
};
const crowd = [];

const routes = {
  "/moved": (response, { status, to }) => response.writeHead(Number(status), { location: to }).end(),
  "/chain": (response, { left }) => response.writeHead(302, { location: left > 1 ? `chain?left=${left - 1}` : "/end" }).end(),
  "/coded": (response, { as }) => response.writeHead(200, { "content-encoding": CODINGS[as][0] }).end(CODINGS[as][1]),
  "/bytes": (response, { count }) => response.end(Buffer.alloc(Number(count))),
  "/silent"() {},
  // No response ends before all are open. Half of them begin at once.
  "/crowd"(response, { size }) {
    if (crowd.push(response) % 2) response.write(" ");
    if (crowd.length === Number(size)) for (const open of crowd.splice(0)) open.end(size);
  },
};

async function answer(request, response) {
  const { method, url, headersDistinct: headers } = request;
  const body = Buffer.concat(await request.toArray()).toString("latin1");
  const { pathname, searchParams } = new URL(url, "http://localhost");
  if (/^P/.test(method) && !headers["content-length"] && !headers["transfer-encoding"]) return response.writeHead(411).end();
  if (routes[pathname]) return routes[pathname](response, Object.fromEntries(searchParams));
  const seen = JSON.stringify({ method, url, headers, body });
  response.writeHead(200, { "x-name": "José", ...(method === "HEAD" && { "x-seen": seen }) }).end(Buffer.from(seen));
}

async function listen() {
  const server = createServer(answer).listen(0, "127.0.0.1");
  await once(server, "listening");
  return `http://127.0.0.1:${server.address().port}`;
}

Promise.all([listen(), listen()]).then(([server, other]) => console.log(JSON.stringify({ server, other })));
process.stdin.resume().on("end", () => process.exit());
