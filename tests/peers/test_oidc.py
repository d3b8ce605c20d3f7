"""Sign-in through OpenID Connect: a page in Chromium, a real node, and npm's `oidc-provider`."""

import json
import os
from pathlib import Path

from harness import PeerTest, apt, free_port, npm, run

FILES = Path(__file__).with_name("oidc")
SECRET = "a secret: with+symbols/and=%"
CLIENTS = {
    "rs256": {"client_secret": SECRET},
    "es256": {"client_secret": SECRET, "id_token_signed_response_alg": "ES256"},
    "public": {"token_endpoint_auth_method": "none"},
}


class Oidc(PeerTest):
    isolated = True

    @classmethod
    def setUpClass(cls):
        apt("chromium")
        cls.env = {**os.environ, "NODE_PATH": str(npm("oidc", "oidc-provider@9.16.1", "playwright-core@1.56.1"))}
        html = {f"/{name}": (FILES / name).read_text() for name in ("plain.html", "client.html")}
        cls.origin, _ = cls.serve(lambda request: (200, html.get(request.path, ""), {"Content-Type": "text/html"}))
        cls.pages, port = [cls.origin + path for path in html], free_port()
        cls.issuer = f"http://127.0.0.1:{port}"
        clients = [{"client_id": name, "redirect_uris": cls.pages, **client} for name, client in CLIENTS.items()]
        cls.start(["node", FILES / "provider.js", port, json.dumps(clients)], port=port, env=cls.env)
        cls.node = cls.start_node("--outbound", "private")
        for name, client in CLIENTS.items():
            cls.node.call("user/SetOidcProvider", **cls.settings(name, name, client.get("client_secret", "")))
        cls.token = cls.node.call("account/CreatePublishableToken", account="local", scopes=["user"])["secret"]

    @classmethod
    def settings(cls, name, client_id, secret):
        client = {"client_id": client_id, "client_secret": secret, "redirect_urls": cls.pages}
        return {"name": name, "issuer": cls.issuer, **client}

    def sign_in(self, provider, login, page="plain.html"):
        """The plain page returns the replies to FinishOidc, to a retry under its request id, and to a replay."""
        arguments = [f"{self.origin}/{page}", self.token, self.folder, self.node.url, provider, login]
        return json.loads(run(["node", FILES / "sign_in.js", *arguments], env=self.env))

    def test_the_javascript_client_signs_in(self):
        self.assertEqual(self.sign_in("rs256", "kim", "client.html")["account"]["email"], "kim@example.com")

    def test_every_kind_of_client_signs_in_the_same_user(self):
        ids = set()
        for provider in CLIENTS:
            shown = self.sign_in(provider, "grace")
            self.assertIn("access_token", shown["reply"], provider)
            self.assertEqual(shown["retried"]["session_id"], shown["reply"]["session_id"])
            self.assertEqual(shown["replayed"]["reason"], "bad_authorization_code")
            as_user = {"Authorization": f"Bearer {shown['reply']['access_token']}"}
            status, body = self.node.send("user/Read", {}, as_user)
            account = json.loads(body)["account"]
            self.assertEqual((status, account["email"], account["verified"]), (200, "grace@example.com", True))
            ids.add(account["id"])
        self.assertEqual(len(ids), 1)

    def test_an_address_that_either_side_has_not_verified_is_refused(self):
        self.assertEqual(self.sign_in("rs256", "unverified")["reply"]["reason"], "email_not_verified")
        self.node.call("user/SignUp", email="ada@example.com", password="a long password")
        self.assertEqual(self.sign_in("rs256", "ada")["reply"]["reason"], "email_taken")

    def test_a_wrong_client_secret_is_named_as_the_cause(self):
        self.node.call("user/SetOidcProvider", **self.settings("wrong", "rs256", "another secret"))
        detail = self.sign_in("wrong", "grace")["reply"]["detail"]
        self.assertEqual(detail, "the provider's token endpoint answered 401 invalid_client")

    def test_providers_and_identities_survive_an_export_and_import(self):
        user_id = self.sign_in("rs256", "lin")["reply"]["user"]["id"]
        self.node.call("user/Update", id=user_id, email="moved@example.com")
        self.node.cli("export", "--account", "local", self.folder / "export")
        self.node.cli("import", "--account", "local", "--replace", self.folder / "export")
        self.assertEqual(self.sign_in("rs256", "lin")["reply"]["user"]["id"], user_id)

    def test_the_address_guard_applies_to_the_issuer(self):
        error = self.start_node().error("user/SetOidcProvider", **self.settings("rs256", "rs256", SECRET))
        self.assertEqual(error["reason"], "bad_provider")
        self.assertIn("forbidden_address", error["detail"])
