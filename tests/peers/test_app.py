"""Deploys sites and scripts with the command line and from `git archive`, and fetches them from a real node."""

import gzip
import http.client
import json
import random
import subprocess
import urllib.parse

from harness import PeerTest, run

SCRIPT = """export default { fetch(request, env) {
  console.log("visited", new URL(request.url).pathname);
  const headers = [["set-cookie", "own=1"], ["set-cookie", "shared=1; Domain=localhost"]];
  return Response.json({ word: env.WORD, cookie: request.headers.get("cookie") }, { headers });
} }"""


class Apps(PeerTest):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.start_node("--dev")
        cls.port = urllib.parse.urlsplit(cls.node.url).port

    def write(self, name, files):
        for path, content in files.items():
            file = self.folder / name / path
            file.parent.mkdir(parents=True, exist_ok=True)
            file.write_bytes(content if isinstance(content, bytes) else content.encode())
        return self.folder / name

    def visit(self, host, path, method="GET", **headers):
        """Returns the status, headers and body of a request to the node under another host name."""
        connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=130)
        self.addCleanup(connection.close)
        connection.request(method, path, headers={"Host": f"{host}:{self.port}", **headers})
        response = connection.getresponse()
        return response.status, response.headers, response.read()

    def test_a_site_has_its_own_host_and_is_sandboxed_on_the_nodes(self):
        video = random.Random(1).randbytes(3_000_000)
        files = {"index.html": "<h1>Home</h1>", "app.js": "1", "files/video.bin": video, ".env": "KEY=1"}
        printed = self.node.cli("app", "deploy", self.write("My_Site", files))
        self.assertIn(f"http://my-site.localhost:{self.port}/", printed)
        status, headers, body = self.visit("my-site.localhost", "/")
        self.assertEqual((status, headers["content-type"], body), (200, "text/html; charset=utf-8", b"<h1>Home</h1>"))
        self.assertIsNone(headers["content-security-policy"])
        self.assertEqual(self.visit("my-site.localhost", "/files/video.bin")[2], video)
        self.assertEqual(
            self.visit("my-site.localhost", "/files/video.bin", Range="bytes=7-999999")[2], video[7:1_000_000]
        )
        self.assertEqual(self.visit("my-site.localhost", "/files/video.bin", "HEAD")[1]["content-length"], "3000000")
        _, headers, body = self.visit("localhost", "/apps/my-site/")
        self.assertEqual((headers["content-security-policy"].split(";")[0], body), ("sandbox", b"<h1>Home</h1>"))
        self.assertIn("text/plain", self.visit("localhost", "/apps/my-site/app.js")[1]["content-type"])
        for path in ["/.env", "/console/main.js", "/v1/account/Whoami", "/status"]:
            self.assertEqual(self.visit("my-site.localhost", path)[::2], (404, b"Not found\n"), path)

    def test_a_project_serves_its_compressed_build_with_the_declared_headers(self):
        script, path = random.Random(1).randbytes(500_000).hex(), "/assets/index-BxK3_a9Z.js"
        policy, hsts = "Content-Security-Policy", "Strict-Transport-Security"
        manifest = f'[headers."/*"]\n{policy} = "script-src *"\n{hsts} = "max-age=60"\n[redirects]\n"/a" = "/b"'
        sources = {"package.json": '{"scripts": {"build": "vite build"}}', "index.html": "", "src/main.js": ""}
        folder = self.write("vite", {**sources, "app.toml": manifest})
        with self.assertRaisesRegex(AssertionError, "npm run build"):
            self.node.cli("app", "deploy", folder)
        self.node.cli("app", "deploy", self.write("vite", {"dist/index.html": "built", f"dist{path}": script}))
        self.assertEqual(self.visit("vite.localhost", "/src/main.js")[0], 404)
        _, headers, body = self.visit("vite.localhost", path, **{"Accept-Encoding": "gzip, br, zstd"})
        self.assertEqual(gzip.decompress(body).decode(), script)
        self.assertEqual((headers[policy], headers[hsts]), ("script-src *", "max-age=60"))
        self.assertIn("immutable", headers["cache-control"])
        _, headers, body = self.visit("localhost", "/apps/vite/")
        self.assertEqual((headers[policy].split(";")[0], headers[hsts], body), ("sandbox", None, b"built"))
        self.assertEqual(self.visit("localhost", "/apps/vite/a")[1]["location"], "/apps/vite/b")

    def test_a_page_of_an_app_does_not_get_the_keyless_access_of_dev_mode(self):
        for host, status in [("localhost", 200), ("any.localhost", 403)]:
            self.assertEqual(
                self.visit("localhost", "/v1/account/Whoami", "POST", Origin=f"http://{host}:{self.port}")[0], status
            )

    def test_a_script_keeps_its_cookies_and_stays_in_use_when_an_update_fails(self):
        folder = self.write("shop", {"app.js": SCRIPT})
        self.node.cli("app", "deploy", folder, "--env", "WORD=one")
        _, headers, body = self.visit("shop.localhost", "/cart", Cookie="own=1", Origin="http://other.localhost")
        self.assertEqual(
            (json.loads(body), headers.get_all("set-cookie")), ({"word": "one", "cookie": "own=1"}, ["own=1"])
        )
        self.assertIsNone(headers["access-control-allow-origin"])
        _, headers, body = self.visit("localhost", "/apps/shop/cart", Cookie="own=1")
        self.assertEqual((json.loads(body)["cookie"], headers["set-cookie"]), (None, None))
        self.assertIn("visited /cart", self.node.cli("app", "logs", "shop"))
        self.write("shop", {"app.js": "export default { fetch() { throw new Error('unfinished') } }"})
        with self.assertRaisesRegex(AssertionError, "unfinished"):
            self.node.cli("app", "deploy", folder)
        self.assertEqual(json.loads(self.visit("shop.localhost", "/")[2])["word"], "one")
        self.node.cli("app", "delete", "shop")
        self.assertEqual(self.visit("shop.localhost", "/")[0], 404)

    def test_an_app_and_a_function_come_from_the_output_of_git_archive(self):
        deep = "web/" + "folder/" * 30 + "page.html"
        repo = self.write(
            "repo", {"web/index.html": "home", deep: "deep", "api/index.js": "exports.a = () => ({ n: 1 })"}
        )

        def commit():
            run(["git", "add", "."], cwd=repo)
            run(
                ["git", "-c", "user.name=Test", "-c", "user.email=test@example.com", "commit", "-m", "Add files"],
                cwd=repo,
            )

        def answer(request):
            if request.path != "/team/docs/archive/main.tar.gz":
                return 404, ""
            return subprocess.check_output(["git", "archive", "--format=tar.gz", "--prefix=docs/", "HEAD"], cwd=repo)

        run(["git", "init"], cwd=repo)
        commit()
        url, _ = self.serve(answer)
        self.node.configure({"app.git_hosts": url})
        self.node.cli("app", "deploy", "--repo", f"{url}/team/docs", "--path", "web")
        self.assertEqual(self.visit("docs.localhost", deep.removeprefix("web"))[2], b"deep")
        request = {"name": "api", "runtime": "js", "repo": f"{url}/team/docs", "subfolder": "api"}
        status, body = self.node.send("function/Deploy", request, {"Commons-Timeout-Ms": "60000"})
        self.assertEqual((status, json.loads(body)["function"]["branch"]), (200, "main"))
        self.assertEqual(self.node.call("function/Call", name="api")["response"], {"n": 1})
        (repo / "web/link").symlink_to("index.html")
        commit()
        with self.assertRaisesRegex(AssertionError, "is a link"):
            self.node.cli("app", "deploy", "--repo", f"{url}/team/docs")
        self.assertEqual(self.visit("docs.localhost", "/")[2], b"home")
