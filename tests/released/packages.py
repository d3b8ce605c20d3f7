#!/usr/bin/env python3
"""Installs the packages of every release, uses them, and upgrades them to those of this checkout.

    packages.py BINARY

`COMMIT/packages.tar.xz` holds a release's folder `packages`, without its tests. The upgrade gets no new grant and no
flag. It must keep the data, the waiting work and the URLs that have been given out.
"""

import hmac
import json
import os
import subprocess
import sys
import tarfile
import tempfile
import threading
import time
from datetime import date, timedelta
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from urllib.parse import urlsplit

from scripts import HERE, Caller, Json, node, until

GRANTS = {
    "bookings": ["event:Publish"],
    "notifications": ["email:Send", "email:Status", "user:Read", "public:unsubscribe"],
    "subscriptions": ["fetch:api.stripe.com", "fetch:127.0.0.1", "public:webhook", "event:Publish"],
}
READS = ["my-bookings/List", "my-notifications/Inbox", "my-notifications/Preferences", "my-subscriptions/Status"]
WEBHOOK_SECRET = "whsec_test"


class Stripe(BaseHTTPRequestHandler):
    """Knows one customer, whose subscription has the status `status`."""

    status = "active"

    def do_GET(self) -> None:
        customer = {"id": "cus_1", "metadata": {"user": "ann"}}
        price = {"id": "price_1", "product": "prod_1"}
        item = {"id": "si_1", "price": price, "current_period_end": 4_000_000_000}
        subscription = {"id": "sub_1", "status": Stripe.status, "items": {"data": [item]}}
        replies = {
            "/v1/customers/search": {"data": []},
            "/v1/customers/cus_1": customer,
            "/v1/prices/price_1": price,
            "/v1/subscriptions": {"data": [subscription]},
        }
        self.send_response(200)
        self.end_headers()
        self.wfile.write(json.dumps(replies[urlsplit(self.path).path]).encode())

    def log_message(self, *_: object) -> None:
        pass


class Host:
    """A project that has installed all three packages."""

    def __init__(self, binary: Path, caller: Caller, folder: Path) -> None:
        self.binary, self.caller, self.folder = binary, caller, folder
        self.call = caller.must

    def run(self, *arguments: str) -> None:
        address = self.call("_/Nodes")["nodes"][0]["listen"]
        env = os.environ | {"COMMONS_NODE": address, "COMMONS_TOKEN": self.caller.token}
        done = subprocess.run([self.binary, *arguments], cwd=self.folder, env=env, capture_output=True, text=True)
        assert done.returncode == 0, f"commons {' '.join(arguments)}: {done.stdout}{done.stderr}"

    def install(self, packages: Path, stripe_url: str) -> None:
        self.folder.mkdir()
        file = self.folder / "commons.toml"
        file.write_text('name = "club"\n')
        for name, grants in GRANTS.items():
            self.run("add", str(packages / name), "--as", f"my-{name}", *(f"--grant={grant}" for grant in grants))
        stripe = f'STRIPE_KEY = "sk_test", STRIPE_URL = "{stripe_url}", STRIPE_WEBHOOK_SECRET = "{WEBHOOK_SECRET}"'
        for name, env in ("notifications", 'MAIL_UNVERIFIED = "true"'), ("subscriptions", stripe):
            header = f"[services.my-{name}]\n"
            file.write_text(file.read_text().replace(header, f"{header}env = {{ {env} }}\n"))
        self.run("push")

    def upgrade(self) -> None:
        for name in GRANTS:
            self.run("add", str(HERE.parents[1] / "packages" / name), "--as", f"my-{name}")
        self.run("push")

    def visit(self, method: str, url: str, body: str | None = None, headers: Json = None) -> str:
        response = self.caller.send(method, "/" + url.split("/", 3)[3], body, headers)
        text = response.read().decode()
        assert response.status == 200, text
        return text

    def report_from_stripe(self, webhook: str, status: str) -> None:
        Stripe.status = status
        body = json.dumps({"data": {"object": {"object": "subscription", "customer": "cus_1"}}})
        now = int(time.time())
        signature = hmac.new(WEBHOOK_SECRET.encode(), f"{now}.{body}".encode(), "sha256").hexdigest()
        self.visit("POST", webhook, body, {"Stripe-Signature": f"t={now},v1={signature}"})

    def mails(self, user: str) -> list[Json]:
        return until(lambda: self.call("email/Outbox", to=f"{user}@example.com")["mails"], 300)


def check_upgrade(host: Host) -> None:
    call = host.call
    call("_/SetSetting", key="email.provider", value="outbox")
    for user in "ann", "bob":
        call("user/Create", id=user, username=user, email=f"{user}@example.com", password="a long enough password")

    call("my-bookings/SetResource", id="sauna", time_zone="UTC", hours={"daily": [{"from": "09:00", "to": "17:00"}]})
    slot = {"resource": "sauna", "start": f"{date.today() + timedelta(days=7)}T10:00:00Z"}
    booked = call("my-bookings/Book", user="ann", **slot)
    waiting = call("my-bookings/Book", user="bob", wait=True, **slot)
    assert waiting["status"] == "waiting", waiting

    call("my-subscriptions/SetPlan", id="pro", name="Pro", price="price_1", entitlements={"towels": 2})
    webhook = call("my-subscriptions/WebhookUrl")["url"]
    host.report_from_stripe(webhook, "active")

    call("my-notifications/SetPreferences", user="ann", categories={"offers": "off"})
    call("my-notifications/Notify", user="ann", title="Welcome", key="welcome")
    link = host.mails("ann")[0]["text_body"].split("Unsubscribe: ")[1]
    # This mail waits for the allowance during the upgrade.
    call("_/SetSetting", key="email.per_hour", value="0")
    call("my-notifications/Notify", user="bob", title="Waiting")
    until(lambda: "allowance_used" in call("my-notifications.workflow/Logs", name="deliver")["logs"])

    before = {path: call(path, user="ann") for path in READS}
    assert before["my-subscriptions/Status"]["plan"] == "pro", before
    host.upgrade()
    call("_/UnsetSetting", key="email.per_hour")
    call("my-notifications/Notify", user="ann", title="Welcome", key="welcome")
    call("my-subscriptions/Refresh", user="ann")
    for path, old in before.items():
        new = call(path, user="ann")
        assert old.items() <= new.items(), f"{path} was {old}, and is {new}"

    call("my-bookings/Cancel", id=booked["id"])
    until(lambda: call("my-bookings/Get", id=waiting["id"])["status"] == "confirmed")
    host.report_from_stripe(webhook, "canceled")
    assert call("my-subscriptions/Status", user="ann")["plan"] == "free"

    # In release 0.1.3, a click on the second link unsubscribed.
    for url in link, f"{link}&shown={int(time.time() * 1000) - 5000}":
        assert '<form method="post">' in host.visit("GET", url, None, {"Sec-Fetch-Site": "cross-site"})
    assert not call("my-notifications/Preferences", user="ann")["unsubscribed"]
    host.visit("POST", link, "List-Unsubscribe=One-Click")
    assert call("my-notifications/Preferences", user="ann")["unsubscribed"]
    assert [mail["subject"] for mail in host.mails("bob") + host.mails("ann")] == ["Waiting", "Welcome"]


def main() -> None:
    if len(sys.argv) != 2:
        raise SystemExit(__doc__)
    binary = Path(sys.argv[1]).resolve()
    os.environ.setdefault("COMMONS_WASM_CACHE", str(binary.parent / "wasm-cache"))
    os.environ.update(COMMONS_TEST_LOOPBACK_ONLY="1", COMMONS_CONFIG=os.devnull)
    stripe = ThreadingHTTPServer(("127.0.0.1", 0), Stripe)
    threading.Thread(target=stripe.serve_forever, daemon=True).start()
    archives = sorted(HERE.glob("*/packages.tar.xz"))
    assert archives, "no release has packages"
    for archive in archives:
        with tempfile.TemporaryDirectory() as folder, node(str(binary)) as caller, tarfile.open(archive) as tar:
            tar.extractall(folder)
            host = Host(binary, caller, Path(folder, "club"))
            host.install(Path(folder, "packages"), f"http://127.0.0.1:{stripe.server_port}")
            check_upgrade(host)
        print(f"the packages of {archive.parent.name} upgrade with their data")


if __name__ == "__main__":
    main()
