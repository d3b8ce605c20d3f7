"""Tests `email`, and the mail of `user` and `otp`, against Mailpit."""

import base64
import json
import os
import socketserver
import threading
from concurrent.futures import ThreadPoolExecutor
from unittest import mock

from harness import PeerTest, apt, conda, fetch, free_port, pip, run, until

MAIL = {"from": "Shop", "to": "joe@example.com", "subject": "Your order", "text_body": "It has shipped."}
PASSWORD = "p@ss/w:rd#42"


class Mailpit:
    def __init__(self, test, *flags):
        self.port, http = free_port(), free_port()
        self.api = f"http://127.0.0.1:{http}/api/v1"
        command = [conda("mailpit", "mailpit=1.30") / "mailpit", "--disable-version-check", "--smtp-disable-rdns"]
        command += ["--smtp", f"127.0.0.1:{self.port}", "--listen", f"127.0.0.1:{http}"]
        test.start([*command, *flags], port=self.port).wait_for(lambda: fetch(f"{self.api}/info"), "Mailpit")

    def get(self, path):
        return json.loads(fetch(f"{self.api}/{path}")[1])

    def count(self):
        return self.get("messages")["total"]

    def latest(self):
        return self.get("message/latest")


class Plain(PeerTest):
    @classmethod
    def setUpClass(cls):
        cls.mailpit = Mailpit(cls, "--smtp-allowed-recipients", "@example.com$")
        cls.url = f"smtp://127.0.0.1:{cls.mailpit.port}"
        cls.first = cls.start_node()
        cls.node = cls.start_node(join=cls.first)
        cls.unconfigured = cls.node.error("email/Send", **MAIL)
        cls.first.cli("config", "set", "email.smtp_url", cls.url)
        until(lambda: cls.node.send("email/Send", MAIL)[0] == 200, "the setting to reach the second node")

    def test_without_a_server_the_setting_is_named(self):
        self.assertEqual(self.unconfigured["code"], 503)
        self.assertIn("email.smtp_url", self.unconfigured["detail"])

    def test_a_mail_arrives_as_it_was_written(self):
        name, subject = 'Jörg "J" <ceo@example.org>, Co', "=?utf-8?q?a?= Grüße " + "x" * 900
        text, content = ".\n..\r\n.\rMAIL FROM:<a@example.org>\né", bytes(range(256)) * 32000
        file = {"name": "Übersicht.bin", "content": base64.b64encode(content).decode()}
        extra = {
            "cc": ["cc@example.com"],
            "reply_to": "help@example.com",
            "html_body": "<p>Hi</p>",
            "attachments": [file],
        }
        sent = self.node.call("email/Send", **{**MAIL, "from": name, "subject": subject, "text_body": text, **extra})
        self.assertEqual(sent["status"], "sent")
        mail = self.mailpit.latest()
        self.assertEqual((mail["From"]["Name"], mail["Subject"], mail["HTML"]), (name, subject, "<p>Hi</p>"))
        self.assertEqual(mail["Text"].splitlines(), text.splitlines())
        self.assertEqual(
            [mail[field][0]["Address"] for field in ("Cc", "ReplyTo")], ["cc@example.com", "help@example.com"]
        )
        [attached] = mail["Attachments"]
        self.assertEqual(attached["FileName"], file["name"])
        self.assertEqual(fetch(f"{self.mailpit.api}/message/{mail['ID']}/part/{attached['PartID']}")[1], content)
        self.assertEqual(
            self.first.call("email/Status", id=sent["id"])["message"]["provider_id"], f"<{mail['MessageID']}>"
        )

    def test_a_request_id_sends_one_mail(self):
        before, key = self.mailpit.count(), {"Idempotency-Key": "order-1"}
        with ThreadPoolExecutor(8) as pool:
            replies = set(pool.map(lambda node: node.send("email/Send", MAIL, key), [self.first, self.node] * 4))
        self.assertEqual([status for status, _ in replies], [200])
        self.assertEqual(self.node.send("email/Send", {**MAIL, "subject": "Another"}, key)[0], 422)
        self.assertEqual(self.mailpit.count(), before + 1)

    def test_a_refused_recipient_holds_up_no_other(self):
        before = self.mailpit.count()
        sent = self.node.call("email/Send", **MAIL, bcc=["ann@example.org"])
        results = [(it["address"], it["status"]) for it in sent["recipients"]]
        self.assertEqual(results, [("joe@example.com", "sent"), ("ann@example.org", "failed")])
        self.assertIn("550", sent["recipients"][1]["detail"])
        self.assertEqual((sent["status"], self.mailpit.count()), ("sent", before + 1))

    def test_user_and_otp_send_through_it(self):
        self.node.call("user/Create", username="ada", email="ada@example.com", password="a long password")
        before, reset = self.mailpit.count(), {"email": "ada@example.com", "subject": "Reset", "text_content": "$code"}
        for node in self.node, self.first:
            self.assertEqual(node.send("user/SendPasswordResetEmail", reset, {"Idempotency-Key": "reset-1"})[0], 200)
        self.assertEqual(self.mailpit.count(), before + 1)
        passwords = {"new_password": "another password", "confirm_password": "another password"}
        self.node.call(
            "user/ResetPassword", email="ada@example.com", code=self.mailpit.latest()["Text"].strip(), **passwords
        )

        for node in self.node, self.first:
            self.assertEqual(node.send("otp/Send", {"id": "ada@example.com"}, {"Idempotency-Key": "otp-1"})[0], 200)
        self.assertEqual(self.mailpit.count(), before + 2)
        code = self.mailpit.latest()["Text"].split()[-1]
        self.assertTrue(self.node.call("otp/Validate", id="ada@example.com", code=code)["success"])

    def test_outbound_off_stops_smtp(self):
        node, before = self.start_node("--outbound", "off", settings={"email.smtp_url": self.url}), self.mailpit.count()
        self.assertEqual(node.call("email/Send", **MAIL)["status"], "queued")
        self.assertEqual(self.mailpit.count(), before)


class Greylisting(PeerTest):
    """Uses aiosmtpd, which can delay one recipient of a mail."""

    def test_a_delayed_recipient_gets_the_mail_later_and_nobody_gets_it_twice(self):
        pip("aiosmtpd", "aiosmtpd==1.4.6")
        from aiosmtpd.controller import Controller

        answers, received = {"gone": ["550 5.1.1 no"], "slow": ["451 4.7.1 later"]}, []

        class Handler:
            async def handle_RCPT(self, _server, _session, envelope, address, _options):
                if refusals := answers.get(address.split("@")[0]):
                    return refusals.pop()
                envelope.rcpt_tos.append(address)
                return "250 OK"

            async def handle_DATA(self, _server, _session, envelope):
                received.append(envelope.rcpt_tos)
                return "250 OK"

        server = Controller(Handler(), hostname="127.0.0.1", port=free_port(), server_hostname="localhost")
        server.start()
        self.addCleanup(server.stop)
        node = self.start_node(settings={"email.smtp_url": f"smtp://127.0.0.1:{server.port}"})
        sent = node.call("email/Send", **MAIL, cc=["gone@example.com", "slow@example.com"])
        self.assertEqual([it["status"] for it in sent["recipients"]], ["sent", "failed", "queued"])
        node.kill()
        node.start()
        until(lambda: node.call("email/Status", id=sent["id"])["message"]["status"] == "sent", "the retry", 120)
        self.assertEqual(received, [["joe@example.com"], ["slow@example.com"]])


class Encrypted(PeerTest):
    @classmethod
    def setUpClass(cls):
        apt("openssl")
        request = "openssl req -x509 -nodes -newkey ec -pkeyopt ec_paramgen_curve:P-256".split()
        run([*request, *"-subj /CN=ca -keyout ca.key -out ca.pem".split()], cwd=cls.folder)
        leaf = "-subj /CN=localhost -keyout mail.key -out mail.pem -CA ca.pem -CAkey ca.key"
        leaf += " -addext subjectAltName=DNS:localhost -addext basicConstraints=CA:FALSE"
        run([*request, *leaf.split()], cwd=cls.folder)
        (cls.folder / "logins").write_text(f"shop@example.org:{PASSWORD}\n")
        flags = ["--smtp-tls-cert", cls.folder / "mail.pem", "--smtp-tls-key", cls.folder / "mail.key"]
        flags += ["--smtp-auth-file", cls.folder / "logins"]
        cls.starttls = Mailpit(cls, *flags, "--smtp-require-starttls")
        cls.tls = Mailpit(cls, *flags, "--smtp-require-tls")
        with mock.patch.dict(os.environ, RUST_LOG="trace"):
            cls.node = cls.start_node()

    def use(self, server, scheme="smtp", host="localhost", password=PASSWORD, is_trusted=True):
        url = f"{scheme}://shop@example.org:{password}@{host}:{server.port}?tls=required"
        ca = (self.folder / "ca.pem").read_text() if is_trusted else None
        self.node.configure({"email.smtp_url": url, "outbound.ca": ca})

    def tearDown(self):
        stored = b"".join(path.read_bytes() for path in self.node.data.rglob("*") if path.is_file())
        for private in PASSWORD, MAIL["subject"], MAIL["text_body"]:
            self.assertFalse(private in self.node.process.output() or private.encode() in stored, private)
        self.assertFalse(MAIL["to"] in self.node.process.output())

    def test_starttls_and_tls_with_a_private_ca_and_a_login(self):
        for server, scheme in (self.starttls, "smtp"), (self.tls, "smtps"):
            self.use(server, scheme)
            self.assertIn("accepted the login", self.node.check("email")["detail"])
            self.assertEqual(self.node.call("email/Send", **MAIL)["status"], "sent")
            self.assertEqual(server.latest()["From"], {"Name": "Shop", "Address": "shop@example.org"})

    def test_a_wrong_setup_sends_nothing_and_says_why(self):
        for server, options, cause in [
            (self.starttls, {"is_trusted": False}, "certificate"),
            (self.starttls, {"host": "127.0.0.1"}, "certificate"),
            (self.starttls, {"password": "wrong"}, "535"),
            (Mailpit(self), {}, "does not offer STARTTLS"),
        ]:
            self.use(server, **options)
            before = server.count()
            self.assertIn(cause, self.node.check("email")["detail"])
            self.assertIn(cause, self.node.error("email/Send", **MAIL)["detail"])
            self.assertEqual(server.count(), before)


class Faults(PeerTest):
    """Uses a server that does what Mailpit cannot: the local part of the recipient chooses its fault."""

    @classmethod
    def setUpClass(cls):
        received = cls.received = []

        class Handler(socketserver.StreamRequestHandler):
            def handle(self):
                self.wfile.write(b"220 test\r\n")
                fault = None
                for line in self.rfile:
                    if line.startswith(b"RCPT"):
                        fault = line.decode().split("<")[1].split("@")[0]
                    if line.startswith(b"DATA"):
                        self.wfile.write(b"354 go on\r\n")
                        while self.rfile.readline() not in (b".\r\n", b""):
                            pass
                        received.append(fault)
                        if fault == "silent":
                            self.rfile.read()
                        return
                    self.wfile.write(
                        {"gone": b"550 5.1.1 no\r\n", "later": b"451 4.7.1 no\r\n"}.get(fault, b"250 ok\r\n")
                    )

        server = socketserver.ThreadingTCPServer(("127.0.0.1", 0), Handler)
        server.daemon_threads = True
        threading.Thread(target=server.serve_forever, daemon=True).start()
        cls.addClassCleanup(server.server_close)
        cls.addClassCleanup(server.shutdown)
        cls.node = cls.start_node(settings={"email.smtp_url": f"smtp://127.0.0.1:{server.server_address[1]}"})

    def send(self, fault, key=None):
        headers = {"Idempotency-Key": key or fault}
        return json.loads(self.node.send("email/Send", {**MAIL, "to": f"{fault}@example.com"}, headers)[1])

    def test_each_fault_has_its_outcome(self):
        self.assertIn("451 4.7.1", self.send("later")["detail"])
        self.assertEqual(self.send("later")["status"], "queued")
        self.assertEqual(self.send("gone")["reason"], "not_sent")
        self.assertEqual(self.send("gone", key="again")["reason"], "recipient_suppressed")
        self.assertEqual([self.send("hangup")["outcome"] for _ in range(2)], ["unknown"] * 2)
        self.assertEqual(self.received.count("hangup"), 1)
        mixed = self.node.call("email/Send", **{**MAIL, "to": "later@example.com"}, cc=["broken@example.com"])
        self.assertEqual([it["status"] for it in mixed["recipients"]], ["queued", "unknown"])

    def test_a_node_that_is_killed_during_a_send_does_not_send_again(self):
        queued = self.send("silent")
        until(lambda: "silent" in self.received, "the mail")
        self.node.kill()
        self.node.start()
        until(lambda: self.send("silent").get("reason") == "delivery_unknown", "the lease of the job to end")
        self.assertEqual(self.node.call("email/Status", id=queued["id"])["message"]["status"], "unknown")
        self.assertEqual(self.received.count("silent"), 1)


class Redirects(PeerTest):
    def test_a_redirect_of_sendgrid_is_not_followed(self):
        url, requests = self.serve(lambda _: (307, "", {"Location": "/elsewhere"}))
        (self.folder / "key").write_text("SG.key\n")
        flags = ["--mail", "sendgrid", "--mail-from", "us@example.org", "--mail-key-file", self.folder / "key"]
        node = self.start_node(*flags, "--mail-url", f"{url}/v3/mail/send", "--outbound", "private")
        node.call("user/Create", username="ada", email="ada@example.com", password="a long password")
        for settings in {}, {"email.api": url, "email.key": "SG.key", "email.email_from": "us@example.org"}:
            node.configure(settings)
            self.assertEqual(node.error("email/Send", **MAIL)["reason"], "not_sent")
            error = node.error(
                "user/SendPasswordResetEmail", email="ada@example.com", subject="Hi", text_content="$code"
            )
            self.assertEqual((error["reason"], error["outcome"]), ("mail_not_sent", "ran"))
        self.assertEqual([request.path for request in requests], ["/v3/mail/send"] * 4)
