"""Checks `github` against GitHub's OpenAPI description, whose examples are the replies of a local server."""

import base64
import json
import re
import time

from harness import PeerTest, npm, run, until, validate


def decode(part):
    return base64.urlsafe_b64decode(part + "==")


class GitHub(PeerTest):
    @classmethod
    def setUpClass(cls):
        described = npm("octokit", "@octokit/openapi@24.0.0") / "@octokit/openapi/generated/api.github.com.json"
        cls.document = json.loads(described.read_text())
        cls.key = cls.folder / "key.pem"
        run(["openssl", "genrsa", "-traditional", "-out", cls.key, "2048"])
        url, cls.requests = cls.serve(cls.answer)
        settings = {"api": url, "url": url, "app_id": 5, "client_id": "id", "client_secret": "secret"}
        settings["pem"] = cls.key.read_text()
        cls.node = cls.start_node(settings={f"github.{key}": value for key, value in settings.items()})

    @classmethod
    def resolve(cls, part):
        if "$ref" not in part:
            return part
        _, components, kind, name = part["$ref"].split("/")
        return cls.document[components][kind][name]

    @classmethod
    def operation(cls, request):
        paths = cls.document["paths"]
        matching = [path for path in paths if re.fullmatch(re.sub(r"\{[^}]+\}", "[^/]+", path), request.path)]
        return paths[min(matching, key=lambda path: path.count("{"))][request.method.lower()]

    @classmethod
    def answer(cls, request):
        # The exchange of codes belongs to the website, so the description does not have it.
        if request.path == "/login/oauth/access_token":
            return {"access_token": "user-token"}
        if "/tarball/" in request.path:
            return 404, ""
        status, response = next(iter(cls.operation(request)["responses"].items()))
        examples = cls.resolve(response)["content"]["application/json"]["examples"]
        return int(status), cls.resolve(next(iter(examples.values())))["value"]

    def tearDown(self):
        for request in self.requests:
            if request.path.startswith("/login/"):
                continue
            operation = self.operation(request)
            parameters = {self.resolve(parameter)["name"] for parameter in operation.get("parameters", [])}
            self.assertLessEqual(set(request.query), parameters, request.path)
            self.assertIn("user-agent", request.headers)
            if request.body:
                schema = operation["requestBody"]["content"]["application/json"]["schema"]
                validate(json.loads(request.body), {**schema, "additionalProperties": False}, self.document)
        self.requests.clear()
        for link in self.node.call("github/Installations")["installations"]:
            self.node.call("github/Unlink", installation_id=link["installation_id"])

    def test_an_installation_signs_its_requests_and_asks_for_one_repository(self):
        self.assertEqual(self.node.check("github")["status"], "ok")
        self.assertEqual(self.node.error("github/Authorize", installation_id="999", code="c")["code"], 403)
        self.node.call("github/Authorize", installation_id="1", code="c")
        self.assertEqual(self.node.call("github/ListRepos")["repos"], ["octocat/Hello-World"])
        self.assertEqual(self.node.call("github/ListBranches", repo="octocat/Hello-World")["branches"], ["master"])
        created = self.requests[-2]
        self.assertEqual(
            json.loads(created.body), {"repositories": ["Hello-World"], "permissions": {"contents": "read"}}
        )
        signed, _, signature = created.headers["authorization"].removeprefix("Bearer ").rpartition(".")
        claims = json.loads(decode(signed.split(".")[1]))
        self.assertEqual((claims["iss"], claims["exp"] - claims["iat"]), ("5", 600))
        self.assertLess(claims["iat"], time.time())
        (self.folder / "signature").write_bytes(decode(signature))
        run(
            ["openssl", "dgst", "-sha256", "-prverify", self.key, "-signature", self.folder / "signature"], input=signed
        )

    def test_a_personal_token_lists_and_downloads_and_is_never_shown(self):
        self.node.call("github/Authorize", token="personal-token")
        self.assertEqual(self.node.call("github/ListRepos")["repos"], ["octocat/Hello-World"])
        self.assertEqual(self.node.error("github/Token", repo="octocat/Hello-World")["code"], 404)
        self.node.call("app/Run", name="hello", repo="github.com/octocat/Hello-World")
        error = until(lambda: self.node.call("app/Status", name="hello")["service"]["error"], "the deployment")
        self.assertEqual(self.requests[-1].headers["authorization"], "Bearer personal-token")
        self.assertNotIn("personal-token", error + self.node.process.output())
