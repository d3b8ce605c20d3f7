"""The provider layer and the settings on a cluster of real nodes, with `stock` and a provider that misbehaves."""

import gzip
import json
import threading
from concurrent.futures import ThreadPoolExecutor

from harness import ROOT, PeerTest, fetch, until

KEY = "k3y-that-must-stay-private"
QUOTE = json.loads((ROOT / "services/stock/fixtures/examples.json").read_text())["exchanges"][0]


class Providers(PeerTest):
    @classmethod
    def setUpClass(cls):
        cls.first = cls.start_node("--traces-per-second", "1000")
        cls.second = cls.start_node(join=cls.first)
        cls.first.cli("config", "set", "stock.key", input=f"{KEY}\r\n")

    def provide(self, answer):
        """Sets a new provider through one node, and waits until the other uses it."""
        state = {"answer": lambda _: QUOTE.get("text") or QUOTE["json"]}
        url, requests = self.serve(lambda request: state["answer"](request))
        self.first.configure({"stock.api": url, "stock.cache_time": "15s"})
        until(lambda: self.second.check("stock") and requests, "the setting on the other node")
        self.assertEqual(requests.pop().query["apikey"], KEY)
        good = state["answer"]
        state["answer"] = lambda request: answer(request) or good(request)
        return requests

    def test_concurrent_misses_make_one_call_per_node_and_delay_nothing_else(self):
        release = threading.Event()
        requests = self.provide(lambda _: release.wait(60) and None)
        with ThreadPoolExecutor(100) as pool:
            nodes = [self.first, self.second] * 50
            calls = [pool.submit(node.call, "stock/Price", symbol="AAPL") for node in nodes]
            until(lambda: len(requests) == 2, "one request from each node")
            self.first.call("cache/Set", key="a", value="1")
            self.assertEqual(self.second.call("cache/Get", key="a")["value"], "1")
            self.assertFalse(any(call.done() for call in calls))
            release.set()
            self.assertEqual(len({call.result()["price"] for call in calls}), 1)
        self.assertEqual(len(requests), 2)

    def test_an_outage_serves_stale_answers_recovers_and_leaks_no_key(self):
        fault = []
        self.provide(lambda request: fault and (fault[0], f"bad key {KEY}", {"Location": f"ftp://x/?k={KEY}"}))
        fresh, seen = self.first.call("stock/Price", symbol="AAPL"), []
        for status in [302, 400, 401, 200, 500]:
            fault[:] = [status]
            seen.append(self.first.error("stock/Price", symbol="MSFT"))
        stale = until(lambda: (one := self.first.call("stock/Price", symbol="AAPL"))["stale"] and one, "a stale reply")
        self.assertEqual((stale["price"], stale["updated"]), (fresh["price"], fresh["updated"]))
        fault.clear()
        until(lambda: not self.first.call("stock/Price", symbol="AAPL")["stale"], "the recovery")

        export = self.folder / "export"
        self.first.cli("export", "--account", "local", export)
        seen += [self.first.cli(*command.split()) for command in ["config list -o json", "account audit", "trace"]]
        metrics = fetch(f"{self.first.url}/metrics", headers={"Authorization": f"Bearer {self.first.token}"})[1]
        self.assertIn(b"commons_provider_stale_replies_total{provider=", metrics)
        self.assertNotIn(KEY, f"{seen} {metrics}")
        # The folder holds the export, and the logs and data directories of both nodes.
        leaks = [path for path in self.folder.rglob("*") if path.is_file() and KEY.encode() in path.read_bytes()]
        leaks += [path for path in export.rglob("*.gz") if KEY.encode() in gzip.decompress(path.read_bytes())]
        self.assertEqual(leaks, [])
