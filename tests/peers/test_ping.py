"""Tests `ping` against the kernel, in a network namespace of its own."""

from pathlib import Path

from harness import PeerTest, free_port


class Ping(PeerTest):
    isolated = True

    @classmethod
    def setUpClass(cls):
        cls.url, cls.requests = cls.serve(lambda request: (302, "", {"Location": "/"}) if request.path == "/a" else "")
        cls.node = cls.start_node("--outbound", "private")

    def test_icmp_over_raw_and_over_datagram_sockets(self):
        # This setting belongs to the test's namespace. It names the groups that may open ICMP datagram sockets.
        for groups in ["1 0", "0 0"]:
            Path("/proc/sys/net/ipv4/ping_group_range").write_text(groups)
            for address in ["127.0.0.1", "::1"]:
                reply = self.node.call("ping/Ip", address=address)
                self.assertEqual((reply["status"], reply["sent"], reply["received"]), ("OK", 4, 4), (groups, address))
                self.assertRegex(reply["latency"], r"^[0-9.]+(µs|ms|s)$")

    def test_tcp(self):
        reply = self.node.call("ping/Tcp", address=self.url.removeprefix("http://"), data="GET / HTTP/1.0\r\n\r\n")
        self.assertEqual(reply, {"status": "OK", "data": "HTTP/1.0 200 OK\r\n"})
        self.assertEqual(self.node.call("ping/Tcp", address=f"localhost:{free_port()}")["status"], "connection refused")

    def test_url(self):
        self.assertEqual(self.node.call("ping/Url", address=f"{self.url}/a"), {"status": "200 OK", "code": 200})
        closed = self.node.call("ping/Url", address=f"http://127.0.0.1:{free_port()}")
        self.assertEqual(closed, {"status": "connection refused", "code": 0})

    def test_the_guard_and_the_switch(self):
        count, server = len(self.requests), self.url.removeprefix("http://")
        for outbound, reason in [("public", "forbidden_address"), ("off", "outbound_off")]:
            node = self.start_node("--outbound", outbound)
            for endpoint, address in [("Ip", "localhost"), ("Tcp", server), ("Url", self.url)]:
                self.assertEqual(node.error(f"ping/{endpoint}", address=address)["reason"], reason)
        self.assertEqual(len(self.requests), count)
