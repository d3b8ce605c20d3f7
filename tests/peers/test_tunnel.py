"""Tests `tunnel`, and the cluster's outbound proxy, against Tinyproxy."""

import gzip

from harness import PeerTest, apt, free_port


class Tunnel(PeerTest):
    isolated = True

    @classmethod
    def setUpClass(cls):
        apt("tinyproxy-bin")
        cls.port, config = free_port(), cls.folder / "tinyproxy.conf"
        config.write_text(f"Listen 127.0.0.1\nPort {cls.port}\nTimeout 60\nBasicAuth ann hunter2\nLogLevel Connect\n")
        cls.proxy = cls.start(["tinyproxy", "-d", "-c", config], port=cls.port)
        reply = (201, gzip.compress("grüße".encode()), {"Content-Encoding": "gzip"})
        cls.url, cls.requests = cls.serve(lambda _: reply)
        cls.node = cls.start_node("--outbound", "private")

    def configure(self, settings):
        self.node.configure(settings)
        self.addCleanup(self.node.configure, dict.fromkeys(settings))

    def assert_request_passes_the_proxy(self):
        connect = f"CONNECT {self.url.removeprefix('http://')}"
        before = self.proxy.output().count(connect)
        reply = self.node.call("tunnel/Send", url=self.url, method="post", params={"q": "a b"}, body="text")
        self.assertEqual((reply["status"], reply["body"]), ("201 Created", "grüße"))
        request = self.requests[-1]
        self.assertEqual((request.method, request.query, request.body), ("POST", {"q": "a b"}, b"text"))
        self.assertNotIn("proxy-authorization", request.headers)
        self.assertEqual(self.proxy.output().count(connect), before + 1)

    def test_the_proxy_of_the_tunnel(self):
        self.configure({"tunnel.proxy": f"http://127.0.0.1:{self.port}", "tunnel.token": "ann:hunter2"})
        self.assert_request_passes_the_proxy()

    def test_the_proxy_of_the_cluster(self):
        proxy = f"http://ann:hunter2@127.0.0.1:{self.port}"
        self.configure({"outbound.proxy": proxy, "outbound.no_proxy": "a.test", "outbound.contact": "ops@a.test"})
        self.assert_request_passes_the_proxy()
        self.assertRegex(self.requests[-1].headers["user-agent"], r"^Commons/\S+ \(ops@a\.test\)$")
        self.assertNotIn("hunter2", self.node.cli("config", "list") + self.node.process.output())

    def test_wrong_credentials_fail_without_a_direct_call(self):
        self.configure({"tunnel.proxy": f"http://127.0.0.1:{self.port}", "tunnel.token": "ann:wrong"})
        count = len(self.requests)
        self.assertIn("credentials", self.node.error("tunnel/Send", url=self.url)["detail"])
        self.assertEqual(len(self.requests), count)
