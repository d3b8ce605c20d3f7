"""Sign-in through plain OAuth 2.0 and the presets, against real servers.

Gitea has GitHub's paths and replies, so it stands in for GitHub Enterprise Server behind a proxy that renames its API.
npm's `oidc-provider` is configured with Apple's paths, and with its form post and signed client secret.
"""

import base64
import hashlib
import html
import json
import os
import re
import secrets
import urllib.parse
import urllib.request
from pathlib import Path

from harness import PeerTest, apt, conda, fetch, free_port, npm, run

FILES = Path(__file__).with_name("oidc")
PASSWORD = "a long password"
GITEA_CONFIG = """
I_AM_BEING_UNSAFE_RUNNING_AS_ROOT = true
WORK_PATH = {folder}
[server]
HTTP_ADDR = 127.0.0.1
HTTP_PORT = {port}
ROOT_URL = http://127.0.0.1:{port}/
DISABLE_SSH = true
OFFLINE_MODE = true
[database]
DB_TYPE = sqlite3
[security]
INSTALL_LOCK = true
[oauth2]
JWT_SIGNING_ALGORITHM = ES256
"""


class Gitea(PeerTest):
    isolated = True

    @classmethod
    def setUpClass(cls):
        port, config = free_port(), cls.folder / "app.ini"
        gitea = [conda("gitea", "gitea=1.25.5") / "gitea", "--config", config]
        config.write_text(GITEA_CONFIG.format(folder=cls.folder / "gitea", port=port))
        env = {**os.environ, "HOME": str(cls.folder)}
        run([*gitea, "migrate"], env=env)
        for name in ("ada", "bob", "kim", "lin"):
            user = ["--username", name, "--email", f"{name}@example.com", "--password", PASSWORD]
            run([*gitea, "admin", "user", "create", *user, "--must-change-password=false"], env=env)
        cls.start([*gitea, "web"], port=port, env=env)
        cls.gitea = f"http://127.0.0.1:{port}"
        cls.page, _ = cls.serve(lambda _: "the page")
        cls.github, _ = cls.serve(cls.as_github)
        application = {"name": "photos", "redirect_uris": [cls.page], "confidential_client": True}
        basic = base64.b64encode(f"ada:{PASSWORD}".encode()).decode()
        headers = {"Authorization": f"Basic {basic}", "Content-Type": "application/json"}
        _, body = fetch(f"{cls.gitea}/api/v1/user/applications/oauth2", json.dumps(application).encode(), headers)
        client = {key: json.loads(body)[key] for key in ("client_id", "client_secret")}
        cls.node = cls.start_node("--outbound", "private")
        common = {**client, "redirect_urls": [cls.page], "profile": True}
        cls.plain = {
            **common,
            "issuer": cls.gitea,
            "authorization_url": f"{cls.gitea}/login/oauth/authorize",
            "token_url": f"{cls.gitea}/login/oauth/access_token",
            "userinfo_url": f"{cls.gitea}/api/v1/user",
            "scopes": ["read:user"],
            "claims": {"sub": "id", "email_verified": "active", "name": "login", "picture": "avatar_url"},
        }
        cls.node.call("user/SetOidcProvider", name="plain", **cls.plain)
        cls.node.call("user/SetOidcProvider", name="github", preset="github", issuer=cls.github, **common)

    @classmethod
    def as_github(cls, request):
        url = f"{cls.gitea}{request.path.replace('/api/v3/', '/api/v1/')}?{urllib.parse.urlencode(request.query)}"
        if request.path.endswith("/authorize"):
            return 302, "", {"Location": url}
        passed = {name: value for name, value in request.headers.items() if name in ("authorization", "content-type")}
        return fetch(url, request.body or None, passed)

    def visit(self, provider, login):
        """Signs in at Gitea as a browser does, and returns the fields that finish the sign-in."""
        verifier = secrets.token_urlsafe(32)
        challenge = base64.urlsafe_b64encode(hashlib.sha256(verifier.encode()).digest()).decode().rstrip("=")
        started = self.node.call("user/StartOidc", provider=provider, redirect_url=self.page, code_challenge=challenge)
        browser = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPCookieProcessor())
        page = browser.open(started["url"])
        steps = [("user/login", {"user_name": login, "password": PASSWORD}), ("login/oauth/grant", {"granted": "true"})]
        for action, given in steps:
            if page.url.startswith(self.gitea):
                hidden = re.findall(r'type="hidden" name="(\w+)" value="([^"]*)"', page.read().decode())
                form = {name: html.unescape(value) for name, value in hidden} | given
                page = browser.open(f"{self.gitea}/{action}", urllib.parse.urlencode(form).encode())
        with page:
            query = dict(urllib.parse.parse_qsl(urllib.parse.urlsplit(page.url).query))
        return {"state": query["state"], "code": query["code"], "code_verifier": verifier}

    def test_a_plain_provider_signs_the_same_user_in_twice_and_each_code_works_once(self):
        returned = self.visit("plain", "ada")
        user = self.node.call("user/FinishOidc", **returned)["user"]
        self.assertEqual((user["email"], user["verified"], user["profile"]["name"]), ("ada@example.com", True, "ada"))
        self.assertEqual(self.node.error("user/FinishOidc", **returned)["reason"], "bad_authorization_code")
        self.assertEqual(self.node.call("user/FinishOidc", **self.visit("plain", "ada"))["user"]["id"], user["id"])

    def test_the_github_preset_reads_the_list_of_addresses(self):
        user = self.node.call("user/FinishOidc", **self.visit("github", "bob"))["user"]
        self.assertEqual((user["email"], user["verified"]), ("bob@example.com", True))
        self.assertEqual((user["profile"]["name"], user["profile"]["picture"][:4]), ("bob", "http"))

    def test_a_code_is_useless_in_another_sign_in(self):
        stolen, own = self.visit("plain", "kim"), self.visit("plain", "ada")
        self.assertIn(self.node.error("user/FinishOidc", **{**own, "code": stolen["code"]})["code"], (400, 502))
        self.assertEqual(self.node.error("user/Read", email="kim@example.com")["reason"], "not_found")

    def test_an_address_that_the_provider_does_not_call_verified_is_refused(self):
        self.node.call("user/SetOidcProvider", name="unsure", **{**self.plain, "claims": {"sub": "id"}})
        error = self.node.error("user/FinishOidc", **self.visit("unsure", "lin"))
        self.assertEqual(error["reason"], "email_not_verified")


class Page(PeerTest):
    isolated = True

    @classmethod
    def setUpClass(cls):
        apt("chromium")
        cls.env = {**os.environ, "NODE_PATH": str(npm("oidc", "oidc-provider@9.16.1", "playwright-core@1.56.1"))}
        cls.origin, _ = cls.serve(lambda _: (200, "<!doctype html><title>Page</title>", {"Content-Type": "text/html"}))
        cls.node = cls.start_node("--outbound", "private", "--mail", "outbox")
        port, pages = free_port(), [f"{cls.origin}/"]
        key = run(["openssl", "genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256"])
        apple = {"client_id": "photos", "client_secret": key, "team_id": "TEAM", "key_id": "KEY"}
        apple |= {"preset": "apple", "issuer": f"http://127.0.0.1:{port}", "redirect_urls": pages}
        cls.node.call("user/SetOidcProvider", name="apple", **apple)
        callback = cls.node.call("user/ListOidcProviders")["providers"][0]["callback_url"]
        cls.start(["node", FILES / "apple.js", port, callback], port=port, env={**cls.env, "APPLE_KEY": key})
        options = {"guests": True, "magic_link_urls": pages, "linking": True, "self_deletion": True}
        cls.node.call("user/SetSignInOptions", options=options)
        cls.token = cls.node.call("account/CreatePublishableToken", account="local", scopes=["user"])["secret"]

    def test_a_guest_signs_up_by_link_links_apple_returns_through_it_and_deletes_themselves(self):
        arguments = [f"{self.origin}/", self.token, self.folder, self.node.url]
        run(["node", FILES / "guest.js", *arguments], env={**self.env, "COMMONS_TOKEN": self.node.token})
        self.assertEqual(self.node.call("user/List")["users"], [])
