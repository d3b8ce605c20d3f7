"""Starts Anvil, a local Ethereum node, for the tests of ethereum and nft."""

import json

from harness import fetch, free_port, npm


def packages():
    return npm("anvil", "@foundry-rs/anvil@1.7.1", "solc@0.8.39", "@openzeppelin/contracts@5.7.0")


class Anvil:
    def __init__(self, test):
        port = free_port()
        program = next(packages().glob("@foundry-rs/anvil-*/bin/anvil"))
        test.start([program, "--host", "127.0.0.1", "--port", port], port=port)
        self.url = f"http://127.0.0.1:{port}"
        self.accounts = self.rpc("eth_accounts")

    def post(self, body):
        return fetch(self.url, body, {"Content-Type": "application/json"})

    def rpc(self, method, *params):
        reply = json.loads(
            self.post(json.dumps({"jsonrpc": "2.0", "id": 1, "method": method, "params": params}).encode())[1]
        )
        assert "error" not in reply, reply
        return reply["result"]
