"""Searches a table by meaning, with llama.cpp and a model that needs prefixes."""

from harness import PeerTest, until
from llama_server import start_server

RULES = "Staff must keep their desks tidy and lock their screens when they leave the office. " * 240
PARKING = "Visitors can leave their cars in the underground garage, whose entrance is on the north side."
LUNCH = "The canteen serves warm meals from noon until two, and has a vegetarian dish every day."


class SearchByMeaning(PeerTest):
    @classmethod
    def setUpClass(cls):
        server = start_server(cls, "intfloat/e5-small-v2", "--embeddings")
        settings = {"ai.embedding_api": server, "ai.embedding_model": "e5-small-v2", "ai.tokens_per_day": 10000}
        cls.node = cls.start_node(settings=settings)
        cls.node.call("db/SetSchema", database="desk", tables={"t": {"vector": {"from": "text"}}})

    def add(self, records):
        self.node.call("db/Batch", table="desk/t", writes=[{"record": record} for record in records])

    def state(self):
        return self.node.call("db/DescribeDatabase", database="desk")["states"][0]["vectors"]

    def nearest(self, question):
        return self.node.call("db/Search", table="desk/t", near=question, fields=["id"])["records"][0]["id"]

    def test_the_end_of_a_long_text_is_found_while_a_backlog_waits(self):
        self.add([{"id": "long", "text": f"{RULES}\n\n{PARKING}"}, {"id": "lunch", "text": LUNCH}])
        until(lambda: int(self.state()["count"]) == 2, "the first vectors")
        self.add([{"id": f"r{n}", "text": f"Rule {n}: {RULES[:1000]}"} for n in range(100)])
        until(lambda: "background work" in self.state()["paused"], "the backlog to pause")
        self.assertGreater(int(self.state()["waiting"]), 50)
        for _ in range(6):
            self.assertEqual(self.node.error("db/Search", table="desk/t", near="1." * 300)["code"], 400)
        self.assertEqual([self.nearest("Where do I park?"), self.nearest("When can I eat?")], ["long", "lunch"])

        # The vectors of the old prefixes serve while their replacements wait for tokens.
        self.node.configure({"ai.embedding_passage_prefix": "none"})
        self.assertEqual([self.nearest("Where do I park?") for _ in range(2)], ["long"] * 2)
        # This server ignores the names of models, so it cannot be known to have the old one still.
        self.node.configure({"ai.embedding_model": "another"})
        self.assertEqual(self.node.error("db/Search", table="desk/t", near="Where?")["reason"], "model_unavailable")
