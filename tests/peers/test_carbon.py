"""carbon on a real node that is killed during a purchase. The provider is a stub, so this tests only our side."""

import contextlib
import json
import threading

from harness import ROOT, PeerTest, until

RECEIPT = json.loads((ROOT / "services/carbon/fixtures/examples.json").read_text())["exchanges"][0]["json"]


class Carbon(PeerTest):
    def start_with(self, answer):
        url, self.orders = self.serve(answer)
        self.node = self.start_node(settings={"carbon.api_address": url, "carbon.api_key": "test-key"})

    def offset(self, request_id):
        status, body = self.node.send("carbon/Offset", {}, {"Idempotency-Key": request_id})
        return status, json.loads(body)

    def test_a_repeat_returns_the_first_receipt(self):
        self.start_with(lambda _: RECEIPT)
        first = self.offset("order-1")
        self.node.kill()
        self.node.start()
        self.assertEqual((first[0], self.offset("order-1"), len(self.orders)), (200, first, 1))
        self.assertEqual((self.offset("order-2")[1]["purchase_id"], len(self.orders)), ("2", 2))

    def test_an_interrupted_order_is_unknown_and_not_sent_again(self):
        killed = threading.Event()

        def kill_the_node(_):
            self.node.kill()
            killed.set()
            return RECEIPT

        self.start_with(kill_the_node)
        with contextlib.suppress(OSError):
            self.offset("order-1")
        self.assertTrue(killed.wait(60))
        self.node.start()
        until(lambda: self.offset("order-1")[1]["reason"] == "purchase_unknown", "the job to end")
        self.assertEqual((self.offset("order-1")[1]["outcome"], len(self.orders)), ("unknown", 1))
        self.assertEqual(
            [purchase["status"] for purchase in self.node.call("carbon/Purchases")["purchases"]], ["unknown"]
        )
