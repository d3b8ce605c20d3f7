// Sends requests to `strict_server.js`, and returns what it received. `ordinary` must return the same in Node.

const moved = (status, to) => `/moved?${new URLSearchParams({ status, to })}`;
const failure = (promise) => promise.then(() => "no failure", String);

function form() {
  const data = new FormData();
  data.append("town", "Malmö");
  data.append("file", new File(["tea"], "a.txt", { type: "text/plain" }));
  return data;
}

const requests = (other) => ({
  get: ["/"],
  head: ["/", { method: "HEAD" }],
  options: ["/", { method: "OPTIONS" }],
  delete: ["/a/1", { method: "DELETE" }],
  "delete with a body": ["/a", { method: "delete", body: "[1]" }],
  "empty post": ["/", { method: "POST" }],
  "empty put": ["/", { method: "PUT", headers: { "Content-Length": "0" } }],
  "empty patch": ["/", { method: "PATCH", body: "" }],
  propfind: ["/dav/", { method: "PROPFIND", headers: { Depth: "1" }, body: "<propfind/>" }],
  text: ["/", { method: "POST", body: "Malmö 😀" }],
  json: ["/", { method: "POST", headers: { "Content-Type": "application/json", Accept: "application/json" }, body: "{}" }],
  bytes: ["/", { method: "PUT", body: Uint8Array.of(0, 13, 10, 255) }],
  blob: ["/", { method: "POST", body: new Blob(["a,b"], { type: "text/csv" }) }],
  form: ["/", { method: "POST", body: new URLSearchParams({ q: "a b&ö" }) }],
  multipart: ["/", { method: "POST", body: form() }],
  stream: ["/", { method: "POST", body: new Blob(["tea"]).stream(), duplex: "half" }],
  "long URL": [`/?q=${"a".repeat(9000)}`],
  "punctuation in the query": ["/?q=`a`\\{b}|[c]^'\"<>%"],
  "text in the path": ["/a b/../ö `x`/[1]|{2}?ö=ü#fragment"],
  "Latin-1 header": ["/", { headers: { "X-Name": "José", "X-Empty": "" } }],
  "repeated headers": ["/", { headers: [["Cookie", "a=1"], ["Cookie", "b=2"], ["X-Tag", "a"], ["X-Tag", "b"]] }],
  "keep-alive": ["/", { headers: { Connection: "keep-alive", Host: "elsewhere.test" } }],
  "own agent": ["/", { headers: { "User-Agent": "shop/1", Authorization: "Bearer a", "Accept-Language": "sv" } }],
  range: ["/", { headers: { Range: "bytes=0-9" } }],
  identity: ["/", { headers: { "Accept-Encoding": "identity" } }],
  "302 after a post": [moved(302, "/b"), { method: "POST", body: "a", headers: { Authorization: "Bearer a" } }],
  "303 after a propfind": [moved(303, "b?c=<d>"), { method: "PROPFIND", body: "a" }],
  "301 after a propfind": [moved(301, "/dav/"), { method: "PROPFIND", body: "a" }],
  "307 after a post": [moved(307, `${other}/b`), { method: "POST", body: "a" }],
  "another origin": [moved(302, other), { headers: { Range: "bytes=1-", "X-Api-Version": "2", Authorization: "a", Cookie: "a=1" } }],
  "twenty redirects": ["/chain?left=20"],
});

/** Removes the differences that docs/javascript.md lists, and the random boundary of a form. */
function comparable({ method, url, headers, body }) {
  const defaults = { "user-agent": /^(node|undici|Commons\/.*)$/, connection: /./, "accept-language": /^\*$/, "sec-fetch-mode": /^cors$/ };
  for (const [name, value] of Object.entries(defaults)) if (value.test(headers[name])) delete headers[name];
  if (method === "HEAD") delete headers["accept-encoding"];
  const boundary = /boundary=(.*)/.exec(headers["content-type"])?.[1];
  if (!boundary) return { method, url, headers, body };
  headers["content-length"] = Number(headers["content-length"]) === body.length;
  return JSON.parse(JSON.stringify({ method, url, headers, body }).replaceAll(boundary, "BOUNDARY"));
}

const parts = {
  async ordinary({ server, other }) {
    const seen = {};
    for (const [name, [path, options]] of Object.entries(requests(other))) {
      const response = await fetch(server + path, options);
      if (!response.ok) throw new Error(`${name}: status ${response.status}`);
      const received = comparable(JSON.parse(response.headers.get("x-seen") ?? (await response.text())));
      seen[name] = [received, response.url, response.redirected, response.headers.get("x-name")];
    }
    for (const as of ["gzip", "deflate", "raw"]) {
      const text = await (await fetch(`${server}/coded?as=${as}`)).text();
      seen[as] = [text.length, text.slice(-12)];
    }
    for (const url of ["data:,a%20ö#b", "data:Text/HTML; base64,dGVh", "data:;charset=utf-8,a,b", "data:;base64,*", "data:a"]) {
      seen[url] = await fetch(url).then(async (response) => [response.headers.get("content-type"), await response.text()], ({ name }) => name);
    }
    return seen;
  },
  async different({ server, other }) {
    const secrets = { "X-Api-Key": "a", "Private-Token": "a", "X-Client-Secret": "a", "X-User": "Bearer a", "Accept-Encoding": "br" };
    const { headers } = await (await fetch(server + moved(307, other), { headers: secrets })).json();
    const text = (path, options) => failure(fetch(server + path, options).then((response) => response.text()));
    return {
      forwarded: `${Object.keys(headers).sort()}: ${headers["accept-encoding"]}`,
      br: await text("/coded?as=br"),
      cut: await text("/coded?as=cut"),
      chain: await text("/chain?left=21"),
      trace: await text("/", { method: "TRACE" }),
      control: await text("/", { headers: { a: "\x01" } }),
      long: await text(`/${"a".repeat(16 << 10)}`),
    };
  },
  async unread({ server, count, bytes }) {
    const responses = [];
    while (responses.length < count) responses.push(await fetch(`${server}/bytes?count=${bytes}`));
    const length = (response) => response.arrayBuffer().then(({ byteLength }) => byteLength, String);
    return { first: await length(responses[0]), last: await length(responses.at(-1)) };
  },
  queued: ({ server }) => Promise.all([1, 2, 3].map(() => fetch(`${server}/silent`))),
  relay: ({ server }) => fetch(`${server}/crowd?size=100`),
  async only({ url }) {
    return { error: await failure(fetch(url, { method: "PROPFIND" })) };
  },
};

exports.observe = ({ body }) => parts[body.part](body);
