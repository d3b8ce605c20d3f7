// A proxy in front of a node that can cut the connection, drop replies, and make the node forget request ids.

const { once } = require("node:events");
const http = require("node:http");
const net = require("node:net");

/** `intercept(request, response)` returns true if it has answered a request itself. */
async function startProxy(address, intercept = () => false) {
  const { port } = new URL(address);
  const sockets = new Set();
  const proxy = {
    isCut: false,
    /** Decides whether the node's reply to a request is lost. */
    dropsReply: () => false,
    /** After a change of this number, the node takes every request id for a new one, as it does after a day. */
    day: 0,
    cut() {
      proxy.isCut = true;
      for (const socket of sockets) socket.destroy();
    },
    mend: () => void (proxy.isCut = false),
  };
  const track = (socket) => sockets.add(socket.on("error", () => {}).on("close", () => sockets.delete(socket)).unref());
  const server = http.createServer((request, response) => {
    if (intercept(request, response)) return;
    // A test can sign a user in at any time.
    if (proxy.isCut && !request.url.endsWith("/SignIn")) return void request.socket.destroy();
    const { method, url: path, headers } = request;
    if (headers["idempotency-key"]) headers["idempotency-key"] += `-${proxy.day}`;
    const sent = http.request({ host: "127.0.0.1", port, method, path, headers }, (reply) => {
      if (proxy.dropsReply(request)) return void request.socket.destroy();
      reply.on("error", () => response.destroy()).pipe(response.writeHead(reply.statusCode, reply.headers));
    });
    response.on("close", () => response.writableFinished || sent.destroy());
    request.pipe(sent.on("error", () => response.destroy()));
  });
  server.on("connection", track).on("upgrade", (request, client) => {
    if (proxy.isCut) return void client.destroy();
    const node = net.connect(port, "127.0.0.1");
    track(node);
    node.write(`GET ${request.url} HTTP/1.1\r\n${Object.entries(request.headers).map(([name, value]) => `${name}: ${value}\r\n`).join("")}\r\n`);
    for (const [from, to] of [[client, node], [node, client]]) from.on("close", () => to.destroy()).pipe(to);
  });
  await once(server.listen(0, "127.0.0.1").unref(), "listening");
  return Object.assign(proxy, { port: server.address().port, url: `http://127.0.0.1:${server.address().port}` });
}

module.exports = { startProxy };
