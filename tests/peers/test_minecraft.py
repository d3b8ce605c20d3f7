"""Tests `minecraft` against the server of the npm package minecraft-protocol."""

import os

from harness import PeerTest, free_port, npm
from test_dns import start_unbound

SERVER = """
require("minecraft-protocol").createServer({
  "online-mode": false, host: "127.0.0.1", port: Number(process.argv[1]), version: "1.21.1", maxPlayers: 7,
  motdMsg: {text: "§aGrüße ", extra: [{text: "from here", bold: true}]},
  favicon: "data:image/png;base64," + "A".repeat(40000),
});
"""


class Minecraft(PeerTest):
    isolated = True

    @classmethod
    def setUpClass(cls):
        modules, cls.port = npm("minecraft", "minecraft-protocol@1.54.0"), free_port()
        cls.start(["node", "-e", SERVER, cls.port], port=cls.port, env={**os.environ, "NODE_PATH": str(modules)})
        resolver = start_unbound(cls, [f"_minecraft._tcp.game.test. 60 IN SRV 0 0 {cls.port} localhost."])
        cls.node = cls.start_node("--outbound", "private", settings={"dns.resolvers": resolver})

    def test_the_status_is_read_directly_and_through_srv(self):
        for address in [f"127.0.0.1:{self.port}", "game.test"]:
            reply = self.node.call("minecraft/Ping", address=address)
            expected = {"motd": "Grüße from here", "version": "1.21.1", "protocol": 767, "max_players": 7, "players": 0}
            self.assertEqual({field: reply[field] for field in expected}, expected)
            self.assertEqual(len(reply["favicon"]), 40022)
            self.assertGreaterEqual(reply["latency"], 1)

    def test_a_closed_port_is_an_error(self):
        error = self.node.error("minecraft/Ping", address=f"127.0.0.1:{free_port()}")
        self.assertEqual((error["code"], error["reason"]), (502, "connection_refused"))
