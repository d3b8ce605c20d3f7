"""Server-side rendering with `commons-client/server`: the application of the guide, built by Next.js, in Chromium."""

import json
import os
import shutil
from pathlib import Path

from harness import PeerTest, apt, free_port, npm, run

HERE = Path(__file__).parent
PACKAGES = ["next@16.5.3", "react@19.3.1", "react-dom@19.3.1", "oidc-provider@9.16.1", "playwright-core@1.56.1"]


class Next(PeerTest):
    isolated = True

    def test_a_user_signs_in_gets_rendered_records_goes_live_and_stays_signed_in(self):
        apt("chromium")
        modules, project = npm("next", *PACKAGES), self.folder / "project"
        shutil.copytree(HERE / "next", project)
        shutil.copytree(modules, project / "node_modules", symlinks=True)
        (project / "package.json").write_text('{"type": "module"}')
        run([os.environ["COMMONS_BIN"], "client", "javascript", project / "node_modules/commons-client"])

        node, port, provider_port = self.start_node("--outbound", "private"), free_port(), free_port()
        site, env = f"http://localhost:{port}", {**os.environ, "NODE_PATH": str(modules)}
        client = {"client_id": "site", "client_secret": "a secret"}
        clients = json.dumps([{**client, "redirect_uris": [f"{site}/signed-in"]}])
        self.start(["node", HERE / "oidc/provider.js", provider_port, clients], port=provider_port, env=env)
        issuer = f"http://127.0.0.1:{provider_port}"
        node.call("user/SetOidcProvider", name="google", issuer=issuer, redirect_urls=[f"{site}/signed-in"], **client)
        node.call("user/SetSignInOptions", options={"sliding_sessions": True})
        node.call("db/SetSchema", database="app", tables={"notes": {"rules": {"read": "owner == $user"}}})
        token = node.call("account/CreatePublishableToken", account="local", scopes=["user", "db"])["secret"]

        settings = {"COMMONS_URL": node.url, "COMMONS_PUBLISHABLE_TOKEN": token, "SITE_URL": site}
        options = {"cwd": project, "env": {**os.environ, **settings, "NEXT_TELEMETRY_DISABLED": "1"}}
        command = project / "node_modules/.bin/next"
        run([command, "build"], **options)
        self.start([command, "start", "--hostname", "127.0.0.1", "--port", port], port, **options)
        operator = (node.data / "token").read_text().strip()
        run(["node", HERE / "next_user.js", site, operator, self.folder, node.url], env=env)
