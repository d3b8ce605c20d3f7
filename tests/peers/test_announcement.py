"""Tests that sign-in mail reaches Mailpit during an announcement, and that its recipients can unsubscribe."""

import os
import socket
import time
from concurrent.futures import ThreadPoolExecutor
from typing import Any

from harness import ROOT, PeerTest, apt, fetch, npm, run, until
from test_email import MAIL, Mailpit

USERS = 1000
RESET_SECONDS_MAX = 10
GRANTS = ["email:Send", "email:Status", "user:Read", "public:unsubscribe"]


class Announcement(PeerTest):
    def setUp(self) -> None:
        self.mailpit = Mailpit(self, "--max", "0")
        self.smtp = {"email.smtp_url": f"smtp://127.0.0.1:{self.mailpit.port}"}
        senders = "local=hello@shop.example local:subscribed=news@shop.example"
        self.node = self.start_node(settings={**self.smtp, "email.per_hour": USERS, "email.senders": senders})
        self.node.call("user/Create", username="ada", email="ada@example.com", password="a long password")
        self.page = self.node.call("account/CreatePublishableToken", account="local", scopes=["user"])["secret"]

    def mails_to(self, user: str) -> list[Any]:
        return self.mailpit.get(f"search?query=to:{user}@example.com")["messages"]

    def headers_to(self, user: str) -> dict[str, list[str]]:
        return self.mailpit.get(f"message/{self.mails_to(user)[0]['ID']}/headers")

    def check_reset_arrives(self) -> None:
        before, began = len(self.mails_to("ada")), time.monotonic()
        visitor = {"Authorization": f"Bearer {self.page}"}
        self.assertEqual(self.node.send("user/SendPasswordResetEmail", {"email": "ada@example.com"}, visitor)[0], 200)
        until(lambda: len(self.mails_to("ada")) > before, "the password reset")
        seconds = time.monotonic() - began
        print(f"A password reset took {seconds:.2f} s, after {self.mailpit.count() - 1} other mails.")
        self.assertLess(seconds, RESET_SECONDS_MAX)

    def test_a_password_reset_arrives_during_an_announcement(self) -> None:
        project = self.folder / "shop"
        project.mkdir()
        (project / "commons.toml").write_text('name = "shop"\n')
        grants = [f"--grant={grant}" for grant in GRANTS]
        self.node.cli("add", ROOT / "packages/notifications", "--as", "my-inbox", *grants, cwd=project)
        self.node.cli("push", cwd=project)
        names = [f"user{number}" for number in range(USERS)]
        users = [{"id": name, "username": name, "email": f"{name}@example.com", "verified": True} for name in names]
        for start in range(0, USERS, 100):
            self.node.call("user/Import", users=users[start : start + 100])
        until(lambda: self.node.send("my-inbox/Inbox", {"user": "user0"})[0] == 200, "the script engine", 300)

        with ThreadPoolExecutor(4) as pool:
            replies = pool.map(lambda name: self.node.call("my-inbox/Notify", user=name, title="News"), names)
            until(lambda: self.mailpit.count() >= USERS // 10, "the announcement to begin", 900)
            self.check_reset_arrives()
            self.assertLess(self.mailpit.count(), USERS)
            list(replies)
        until(lambda: self.mailpit.count() > USERS, "the whole announcement", 1800)
        self.check_reset_arrives()
        received = [mail["To"][0]["Address"] for mail in self.mailpit.get(f"messages?limit={2 * USERS}")["messages"]]
        self.assertCountEqual(received, [f"{name}@example.com" for name in [*names, "ada", "ada"]])
        self.assertEqual(self.headers_to("ada")["From"], ["hello@shop.example"])
        self.assertNotIn("List-Unsubscribe", self.headers_to("ada"))
        self.check_unsubscribing()

    def check_unsubscribing(self) -> None:
        names = ["user0", "user1", "user2"]
        scanned, posted, clicked = (self.headers_to(name)["List-Unsubscribe"][0].strip("<>") for name in names)
        headers = self.headers_to("user1")
        self.assertEqual(headers["From"], ['"Notifications" <news@shop.example>'])
        self.assertEqual(fetch(scanned)[0], 200)
        self.assertEqual(fetch(posted, headers["List-Unsubscribe-Post"][0].encode())[0], 200)
        apt("chromium")
        env = {**os.environ, "NODE_PATH": str(npm("playwright", "playwright-core@1.56.1"))}
        run(["node", ROOT / "tests/peers/mail/unsubscribe.js", clicked, "", self.folder], env=env)
        states = [self.node.call("my-inbox/Preferences", user=name)["unsubscribed"] for name in names]
        self.assertEqual(states, [False, True, True])

    def test_a_burst_of_stalled_mail_leaves_room_for_a_password_reset(self) -> None:
        """The burst has more mails than a node has job slots, and meets a server that never answers."""
        burst, mail = 300, {**MAIL, "unsubscribe_url": "https://shop.example/stop"}
        with socket.create_server(("127.0.0.1", 0), backlog=burst) as silent, ThreadPoolExecutor(100) as pool:
            self.node.configure({"email.smtp_url": f"smtp://127.0.0.1:{silent.getsockname()[1]}"})
            statuses = pool.map(lambda _: self.node.call("email/Send", **mail)["status"], range(burst))
            self.assertEqual(set(statuses), {"queued"})
            self.node.configure(self.smtp)
            self.check_reset_arrives()
        until(lambda: self.mailpit.count() == burst + 1, "the postponed mails", 600)
