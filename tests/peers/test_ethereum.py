"""ethereum against Anvil."""

import json

from anvil import Anvil
from harness import PeerTest


class Ethereum(PeerTest):
    @classmethod
    def setUpClass(cls):
        cls.chain = Anvil(cls)
        cls.chain.rpc("evm_setAutomine", False)
        cls.node = cls.start_node(settings={"ethereum.rpc_url": cls.chain.url})

    def sign(self, sender, **fields):
        transfer = {
            "from": self.chain.accounts[sender],
            "to": "0x" + "12" * 20,
            "value": "0x1",
            "gas": "0x20000",
            **fields,
        }
        return self.chain.rpc("eth_signTransaction", transfer)

    def broadcast(self, signed, request_id):
        status, body = self.node.send("ethereum/Broadcast", {"hex": signed}, {"Idempotency-Key": request_id})
        return status, json.loads(body)

    def mined_count(self, sender):
        self.chain.rpc("evm_mine")
        return int(self.chain.rpc("eth_getTransactionCount", self.chain.accounts[sender], "latest"), 16)

    def test_the_check_names_the_chain(self):
        self.assertIn("31337", self.node.check("ethereum")["detail"])

    def test_a_large_balance_is_exact(self):
        address, wei = "0x" + "34" * 20, 2**200 + 1
        self.chain.rpc("anvil_setBalance", address, hex(wei))
        found = self.node.call("ethereum/Balance", address=address)
        self.assertEqual(
            (found["wei"], found["ether"].replace(".", ""), found["saturated"]), (str(wei), str(wei), True)
        )

    def test_a_repeated_broadcast_runs_once(self):
        signed = self.sign(0)
        first = self.node.call("ethereum/Broadcast", hex=signed)
        pending = self.node.call("ethereum/Transaction", hash=first["hash"])
        self.assertEqual((pending["block_hash"], pending["value"], pending["type"]), ("", "0x1", "0x2"))
        self.assertEqual(self.node.call("ethereum/Broadcast", hex=signed), first)
        self.assertEqual(self.mined_count(0), 1)
        self.assertEqual(self.node.call("ethereum/Broadcast", hex=signed), first)
        self.assertEqual(self.mined_count(0), 1)

    def test_a_request_id_sends_one_transaction_also_after_a_crash(self):
        signed, other = self.sign(1), self.sign(1, nonce="0x1")
        first = self.broadcast(signed, "payment-1")
        self.node.kill()
        self.node.start()
        status, error = self.broadcast(other, "payment-1")
        self.assertEqual((first[0], status, error["reason"]), (200, 422, "request_id_reused"))
        self.assertEqual(self.broadcast(signed, "payment-1"), first)
        self.assertEqual(self.mined_count(1), 1)

    def test_a_legacy_contract_creation_has_empty_fields(self):
        sent = self.node.call("ethereum/Broadcast", hex=self.sign(2, to=None, data="0x00", gasPrice=hex(10**10)))
        self.assertEqual(self.mined_count(2), 1)
        found = self.node.call("ethereum/Transaction", **sent)
        self.assertEqual((found["to_address"], found["max_fee_per_gas"], len(found["block_hash"])), ("", "", 66))

    def test_refusals_have_the_reason_of_the_node(self):
        error = self.node.error("ethereum/Broadcast", hex=self.sign(3, value=hex(10**30)))
        self.assertEqual((error["code"], error["reason"]), (400, "transaction_rejected"))
        self.assertIn("funds", error["detail"])
        self.assertEqual(self.node.error("ethereum/Broadcast", hex="0x1234")["code"], 400)
        self.assertEqual(self.node.error("ethereum/Transaction", hash="0x" + "00" * 32)["code"], 404)

    def test_a_lost_answer_is_resolved_by_the_hash(self):
        def lose_the_answer(request):
            reply = self.chain.post(request.body)
            return (502, "") if b"sendRaw" in request.body else reply

        node = self.start_node(settings={"ethereum.rpc_url": self.serve(lose_the_answer)[0]})
        sent = node.call("ethereum/Broadcast", hex=self.sign(4))
        self.assertEqual(self.chain.rpc("eth_getTransactionByHash", sent["hash"])["from"], self.chain.accounts[4])
