import { Hono } from "hono";
import { compress } from "hono/compress";
import { getSignedCookie, setSignedCookie } from "hono/cookie";
import { cors } from "hono/cors";
import { etag } from "hono/etag";
import { jwt, sign } from "hono/jwt";
import { streamSSE } from "hono/streaming";

const app = new Hono();
app.use(cors());
app.post("/form", async (c) => {
  const { town, file } = await c.req.parseBody();
  return c.json({ town, file: file && [file.name, file.type, await file.text()] });
});
app.get("/me", jwt({ secret: "hush", alg: "HS256" }), (c) => c.json(c.get("jwtPayload")));
app.get("/events", (c) =>
  streamSSE(c, async (stream) => {
    for (const id of ["1", "2"]) {
      await stream.writeSSE({ id, event: "tick", data: `ö\n${id}` });
      await stream.sleep(1);
    }
  }),
);
app.get("/cookie", async (c) => {
  await setSignedCookie(c, "who", "Ann", "hush");
  return c.text(String(await getSignedCookie(c, "hush", "who")));
});
app.get("/long", compress(), etag(), (c) => c.html("tea ".repeat(1000)));

export async function observe() {
  const text = async (path, init) => (await app.request(path, init)).text();
  const form = new FormData();
  form.append("town", "Malmö");
  form.append("file", new File(["a\r\n--b"], 'é "1".txt', { type: "text/plain" }));
  const token = await sign({ sub: "ann" }, "hush");
  const cookie = (await app.request("/cookie")).headers.get("set-cookie");
  const long = await app.request("/long", { headers: { "accept-encoding": "gzip" } });
  return {
    multipart: await text("/form", { method: "POST", body: form }),
    encoded: await text("/form", { method: "POST", body: new URLSearchParams({ town: "Malmö" }) }),
    jwt: [token, await text("/me", { headers: { authorization: `Bearer ${token}` } }), (await app.request("/me")).status],
    events: await text("/events"),
    cookie: [cookie, await text("/cookie", { headers: { cookie } })],
    long: [[...long.headers], (await new Response(long.body.pipeThrough(new DecompressionStream("gzip"))).text()).length],
  };
}
