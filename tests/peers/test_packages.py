"""Deploys scripts that use popular npm packages, and compares their answers with those of the same scripts in Node."""

import json
import shutil
from pathlib import Path

from harness import PeerTest, npm, run

PACKAGES = """
    @anthropic-ai/sdk@1.25.0 @date-fns/tz@1.5.0 @supabase/supabase-js@2.109.0 aws4fetch@1.0.20 axios@1.23.0
    date-fns@4.4.0 dayjs@1.11.23 esbuild@0.28.2 graphql@16.15.0 hono@4.13.28 iron-session@8.0.4 jose@6.3.1 ky@1.14.3
    luxon@3.7.2 marked@18.4.4 nanoid@5.1.16 openai@6.49.0 papaparse@5.7.2 pdf-lib@1.17.1 react@19.3.1 react-dom@19.3.1
    bcryptjs@3.0.3 jsonwebtoken@9.0.3 stripe@23.4.0 uuid@14.0.3 yaml@2.9.1 zod@4.6.7
""".split()

IN_NODE = """
Promise.resolve(require(process.argv[1]).observe({ body: JSON.parse(process.argv[2]) }))
  .then((seen) => process.stdout.write(JSON.stringify(seen), () => process.exit()))
"""


def answer(request):
    """Stands in for the providers. Most replies quote the request."""
    as_json = {"Content-Type": "application/json"}
    if request.path == "/v1/customers/cus_0":
        return 404, {"error": {"type": "invalid_request_error", "message": "No such customer"}}, as_json
    if request.path == "/v1/files":
        return 200, {"has_file": b'filename="a.txt"' in request.body and b"\r\n\r\ntea\r\n" in request.body}, as_json
    if request.path != "/v1/chat/completions":
        return 200, {"path": request.path, "query": request.query, "body": request.body.decode()}, as_json
    if not json.loads(request.body).get("stream"):
        return 200, {"choices": [{"message": {"content": "Hej då"}}]}, as_json
    chunks = [json.dumps({"choices": [{"delta": {"content": word}}]}, ensure_ascii=False) for word in ["Hej", " då"]]
    return 200, "".join(f"data: {chunk}\n\n" for chunk in [*chunks, "[DONE]"]), {"Content-Type": "text/event-stream"}


class Packages(PeerTest):
    maxDiff = None

    @classmethod
    def setUpClass(cls):
        cls.project = shutil.copytree(Path(__file__).parent / "packages", cls.folder / "project")
        (cls.project / "package.json").write_text("{}")
        (cls.project / "node_modules").symlink_to(npm("packages", *PACKAGES))
        cls.server, _ = cls.serve(answer)
        cls.node = cls.start_node("--outbound", "private")

    def in_node(self, file, request):
        bundle = self.folder / f"{file}.cjs"
        options = ["--bundle", "--platform=node", "--jsx=automatic", '--define:process.env.NODE_ENV="production"']
        run([self.project / "node_modules/.bin/esbuild", self.project / file, *options, f"--outfile={bundle}"])
        return json.loads(run(["node", "-e", IN_NODE, bundle, json.dumps(request)]))

    def deploy(self, file):
        self.node.cli("function", "deploy", self.project / file, "--scope", "none")
        return Path(file).stem

    def compare(self, file, **request):
        request["server"] = self.server
        seen = self.node.call("function/Call", name=self.deploy(file), request=request)["response"]
        self.assertEqual(seen, self.in_node(file, request))
        return seen

    def test_hono_reads_forms_checks_tokens_and_sends_events(self):
        self.assertIn("Malmö", self.compare("hono.js")["multipart"])

    def test_stripe_checks_a_webhook_and_calls_its_api(self):
        self.assertEqual(self.compare("stripe.cjs")["webhook"][1], "StripeSignatureVerificationError")

    def test_openai_answers_whole_and_in_pieces(self):
        self.assertEqual(self.compare("openai.js")["pieces"], ["Hej", " då"])

    def test_jose_verifies_the_tokens_of_node_and_signs_its_own(self):
        seen = self.compare("jose.js", signed=self.in_node("signed.js", {}))
        self.assertEqual(seen["RS256"][:3], [{"sub": "ann"}, {"sub": "bo"}, "ERR_JWS_SIGNATURE_VERIFICATION_FAILED"])

    def test_jsonwebtoken_and_node_verify_each_others_tokens(self):
        file = "jsonwebtoken.js"
        request = {"keys": self.in_node(file, {}), "signs": True}
        own = self.node.call("function/Call", name=self.deploy(file), request=request)["response"]
        seen = self.compare(file, keys=request["keys"], tokens=[own, self.in_node(file, request)])
        claims = {"sub": "Åsa", "iat": 1}
        for algorithm in ["HS256", "RS256", "PS256", "ES256"]:
            self.assertEqual(seen[algorithm][:4], [claims, claims, "invalid signature", "jwt expired"])

    def test_luxon_and_others_convert_time_zones(self):
        self.assertEqual(self.compare("dates.js")["luxon"][:2], ["2026-03-08T12:00:00.000-04:00", 23])

    def test_react_streams_its_shell_first(self):
        self.assertIn("1.234,50", self.compare("react.tsx")["rest"])

    def test_zod_validates(self):
        self.assertEqual(len(self.compare("zod.ts")["bad"]), 5)

    def test_http_clients_send_the_same_requests(self):
        self.assertEqual(self.compare("clients.js")["ky"]["query"], {"b": "1"})

    def test_utilities_compute_the_same(self):
        self.assertEqual(self.compare("utilities.js")["session"], {"user": "ann"})

    def test_a_bundled_package_is_installed_without_its_libraries(self):
        package, host = self.project / "package", self.folder / "host"
        package.mkdir()
        host.mkdir()
        (host / "commons.toml").write_text("")
        endpoint = "[endpoints.Check]\nresponse.properties.fits.type = 'boolean'"
        (package / "commons.toml").write_text(f"[service]\nmain = 'api.ts'\n{endpoint}")
        (package / "api.ts").write_text('export { check as Check } from "./check.ts";')
        check = "export const check = () => ({ fits: z.email().safeParse('ann@example.com').success });"
        (package / "check.ts").write_text(f'import {{ z }} from "zod"; {check}')
        self.node.cli("bundle", package)
        self.node.cli("add", package, host, "--as", "mail-checks")
        self.node.cli("push", host)
        self.assertEqual(self.node.call("mail-checks/Check"), {"fits": True})

    def test_a_stack_names_the_line_of_the_source(self):
        detail = self.node.error("function/Call", name=self.deploy("thrower.ts"))["detail"]
        self.assertRegex(detail, r"(?s)out of tea.*thrower\.ts:4")

    def test_an_apps_module_is_bundled_and_never_served(self):
        source = """import { Hono } from "hono"; import { greet } from "../greet.ts";
            export default new Hono().get("/hello", (c) => c.text(greet("Ada")));"""
        (self.project / "greet.ts").write_text("export const greet = (name: string) => `Hello ${name}`;")
        manifest = 'module = "./server.ts"\nstatic = "."\n[cache]\n"/*" = "7d"\n'
        declared = {"app.toml": manifest, "server.ts": source, "server.js": "public"}
        for name, files in {"detected": {"index.ts": source}, "declared": declared}.items():
            (self.project / name).mkdir()
            for file, text in files.items():
                (self.project / name / file).write_text(text)
            self.node.cli("app", "deploy", self.project / name)
            url = self.node.call("app/Get", name=name)["service"]["backend"].rstrip("/")
            self.assertEqual(run(["curl", "-s", f"{url}/hello"]), "Hello Ada")
        served = [run(["curl", "-s", f"{url}/server.{end}"]) for end in ["js", "ts", "js.js"]]
        self.assertEqual(served, ["public", "404 Not Found", "404 Not Found"])

    def test_the_imports_of_a_module_among_the_pages_are_not_served(self):
        source = """import { key } from "./lib/key.js"; import more from "./lib/more.json" with { type: "json" };
            export default { fetch: () => new Response(String(key + more)) };"""
        imported = {"lib/key.js": "export const key = 1;", "lib/more.json": "2"}
        cases = [("mixed", ".", "lib/", ["3", "3"]), ("apart", "lib", "", list(imported.values()))]
        for name, site, prefix, expected in cases:
            files = {"app.toml": f'module = "app.js"\nstatic = "{site}"', "app.js": source, "lib/page.js": "public"}
            (self.project / name / "lib").mkdir(parents=True)
            for file, text in (files | imported).items():
                (self.project / name / file).write_text(text)
            self.node.cli("app", "deploy", self.project / name)
            url = self.node.call("app/Get", name=name)["service"]["backend"].rstrip("/")
            served = [run(["curl", "-s", f"{url}/{prefix}{file}"]) for file in ["key.js", "more.json", "page.js"]]
            self.assertEqual(served, [*expected, "public"])
