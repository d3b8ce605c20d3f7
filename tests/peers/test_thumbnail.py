"""Tests `thumbnail` against Chromium."""

import json
import select
import socket
import struct
import tempfile
import zlib
from pathlib import Path

from harness import PeerTest, apt, fetch, free_port, run

SLOW = {"Commons-Timeout-Ms": "60000"}
LAN = "10.9.0.1"


def size_and_first_pixel(png):
    data, at = b"", 8
    while at < len(png):
        length, kind = struct.unpack(">I4s", png[at : at + 8])
        data += png[at + 8 : at + 8 + length] if kind == b"IDAT" else b""
        at += length + 12
    # No filter changes the first pixel of the first row.
    return struct.unpack(">II", png[16:24]), tuple(zlib.decompress(data)[1:4])


class Thumbnail(PeerTest):
    isolated = True

    @classmethod
    def setUpClass(cls):
        apt("chromium", "iproute2")
        # WebRTC sends nothing without a network. Both ends of this one are in the test's namespace.
        run(["ip", "link", "add", "lan", "up", "type", "veth", "peer", "name", "other"])
        run(["ip", "link", "set", "other", "up"])
        run(["ip", "address", "add", f"{LAN}/24", "dev", "lan"])
        run(["ip", "route", "add", "default", "dev", "lan"])
        cls.pages = {}
        cls.url, cls.requests = cls.serve(lambda request: cls.pages.get(request.path, (404, "")))
        # Under COMMONS_TEST_LOOPBACK_ONLY the guard forbids this name. Chromium itself would resolve it to loopback.
        cls.listener = cls.enterClassContext(socket.create_server(("127.0.0.1", 0)))
        cls.forbidden = f"forbidden.localhost:{cls.listener.getsockname()[1]}"
        cls.node = cls.start_node("--outbound", "private")

    def shoot(self, url, **fields):
        status, body = self.node.send("thumbnail/Screenshot", {"url": url, "wait": 15, **fields}, SLOW)
        return status, json.loads(body)

    def picture(self, path, html, status=200, **fields):
        self.pages[path] = (status, html, {"Content-Type": "text/html"})
        code, reply = self.shoot(self.url + path, **fields)
        self.assertEqual(code, 200, reply)
        return size_and_first_pixel(fetch(reply["imageURL"])[1])

    def test_scripts_run_and_dialogs_do_not_block(self):
        self.pages["/colour"] = "#00f"
        script = "alert(1); fetch('/colour').then(r => r.text()).then(c => document.body.style.background = c)"
        picture = self.picture("/blue", f"<body><script>{script}</script>", status=404, width=320, height=200)
        self.assertEqual(picture, ((320, 200), (0, 0, 255)))

    def test_a_page_that_never_finishes_is_still_a_picture(self):
        html = "<body style='background:#f00'><script>setInterval(() => fetch('/poll'), 100)</script>"
        self.assertEqual(self.picture("/busy", html, wait=3), ((800, 600), (255, 0, 0)))

    def test_an_error_without_a_body_is_still_a_picture(self):
        self.assertEqual(self.picture("/empty", "", status=500)[0], (800, 600))

    def test_nothing_that_a_page_loads_passes_the_guard(self):
        datagrams = self.enterContext(socket.socket(type=socket.SOCK_DGRAM))
        datagrams.bind((LAN, 0))
        udp, file = f"{LAN}:{datagrams.getsockname()[1]}", self.folder / "red.html"
        file.write_text("<body style='background:#f00'>")
        self.pages["/hop"] = (302, "", {"Location": f"http://{self.forbidden}/"})
        html = f"""<body style="margin:0; background:#00f"><iframe style="border:0" src="file://{file}"></iframe>
            <link rel=preconnect href="http://{self.forbidden}"><img src="http://{self.forbidden}/"><img src=/hop>
            <iframe src="http://{self.forbidden}/"></iframe><script>
            setInterval(() => fetch("/poll"), 300);
            const peer = new RTCPeerConnection({{iceServers: [
                {{urls: "stun:{udp}"}},
                {{urls: "turn:{self.forbidden}?transport=tcp", username: "a", credential: "b"}}]}});
            peer.createDataChannel("a");
            peer.setLocalDescription().then(() => fetch("/gathering"));
            navigator.sendBeacon("http://{self.forbidden}/");
            window.open("http://{self.forbidden}/");
            fetch("{self.node.url}/readyz", {{mode: "no-cors"}}).catch(() => fetch("/failed/fetch"));
            new WebTransport("https://{udp}/").ready.catch(() => fetch("/failed/transport"));
            new WebSocket("ws://{self.forbidden}/").onerror = () => fetch("/failed/socket");
            </script>"""
        self.assertEqual(self.picture("/all", html, wait=10)[1], (0, 0, 255))
        self.assertEqual(select.select([self.listener, datagrams], [], [], 0)[0], [])
        reports = {"/hop", "/gathering", "/failed/fetch", "/failed/transport", "/failed/socket"}
        self.assertEqual(reports - {request.path for request in self.requests}, set())

    def test_a_page_that_cannot_be_loaded_is_an_error(self):
        self.pages["/away"] = (302, "", {"Location": f"http://{self.forbidden}/"})
        self.pages["/script"] = (200, f"<script>location = '{self.node.url}'</script>", {"Content-Type": "text/html"})
        self.pages["/file"] = (302, "", {"Location": f"file://{self.folder}/"})
        for url, reason in [
            (self.node.url, "forbidden_address"),
            (f"{self.url}/away", "forbidden_address"),
            (f"{self.url}/script", "forbidden_address"),
            (f"{self.url}/file", "page_failed"),
            (f"http://127.0.0.1:{free_port()}", "page_failed"),
        ]:
            self.assertEqual(self.shoot(url)[1].get("reason"), reason, url)

    def test_the_check(self):
        _, body = self.node.send("_/CheckProviders", {"service": "thumbnail"}, SLOW)
        self.assertEqual(json.loads(body)["checks"][0]["status"], "ok", body)

    def test_the_browser_gets_a_clean_environment(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        folder.chmod(0o777)  # the browser has a user of its own
        wrapper, seen, start = folder / "chromium-wrapper", folder / "environment", folder / "start"
        wrapper.write_text(f'#!/bin/sh\nenv > {seen}\necho "$(id -u) $*" > {start}\nexec chromium "$@"\n')
        wrapper.chmod(0o755)
        self.addCleanup(self.node.configure, {"thumbnail.browser": None})
        self.node.configure({"thumbnail.browser": wrapper})
        self.picture("/wrapped", "text")
        names = {line.split("=")[0] for line in seen.read_text().splitlines()}
        self.assertLessEqual(names, {"HOME", "PATH", "PWD", "TMPDIR", "SHLVL", "_"})
        user, *flags = start.read_text().split()
        self.assertNotEqual(user, "0")
        self.assertNotIn("--no-sandbox", flags)
        wrapper.write_text("#!/bin/sh\necho a library is missing\n")
        self.assertEqual(self.shoot(f"{self.url}/none")[1]["reason"], "no_browser")
        self.assertIn("a library is missing", self.node.process.output())
