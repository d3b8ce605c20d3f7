"""`twitter` on the replies of a real Mastodon server, as recorded by the tests of Mastodon.py."""

import json
import tarfile

from harness import PeerTest, inputs, pip


class Twitter(PeerTest):
    @classmethod
    def setUpClass(cls):
        path = inputs("halcy+Mastodon.py/cassettes.tar.xz")
        pip("yaml", "PyYAML==6.0.2")
        import yaml

        with tarfile.open(path) as archive:
            cassettes = [yaml.safe_load(archive.extractfile(member)) for member in archive if member.isfile()]
        cls.recorded = [exchange for cassette in cassettes for exchange in cassette["interactions"]]
        url, cls.requests = cls.serve(cls.answer)
        cls.node = cls.start_node(settings={"twitter.api": url, "twitter.key": "test-token"})

    @classmethod
    def reply(cls, ending):
        response = next(each["response"] for each in cls.recorded if each["request"]["uri"].endswith(ending))
        return response["status"]["code"], json.loads(response["body"]["string"])

    @classmethod
    def answer(cls, request):
        name = request.query.get("acct")
        if name == "unlocked":
            # The only recorded account is locked.
            return {**cls.reply("acct=mastodonpy_test")[1], "locked": False}
        if name:
            return cls.reply(f"acct={name}")
        if "max_id" in request.query:
            return []
        endings = {"statuses": "statuses?pinned=1", "search": "type=statuses", "tags": "trends/tags"}
        last = request.path.rsplit("/", 1)[1]
        return cls.reply(endings.get(last, last))

    def test_a_locked_account_has_only_a_profile(self):
        reply = self.node.call("twitter/User", username="@mastodonpy_test")
        account, profile = self.reply("acct=mastodonpy_test")[1], reply["profile"]
        self.assertEqual((profile["id"], profile["name"]), (account["id"], account["display_name"]))
        self.assertEqual((profile["private"], profile["image_url"], reply["status"]), (True, account["avatar"], None))
        self.assertEqual(f"<p>{profile['description']}</p>", account["note"])

    def test_a_timeline(self):
        (tweet,) = self.node.call("twitter/Timeline", username="unlocked")["tweets"]
        (status,) = self.reply("statuses?pinned=1")[1]
        self.assertEqual((tweet["id"], f"<p>{tweet['text']}</p>"), (status["id"], status["content"]))
        self.assertEqual(tweet["created"], status["created_at"])

    def test_an_unknown_user(self):
        error = self.node.error("twitter/Timeline", username="kljadklajsdkljlkjlkjlkjasdasd")
        self.assertEqual((error["code"], error["detail"]), (404, "user not found"))

    def test_empty_replies(self):
        self.assertEqual(self.node.call("twitter/Search", query="a & b")["tweets"], [])
        self.assertEqual(self.requests[-1].query, {"q": "a & b", "type": "statuses", "limit": "40"})
        self.assertEqual(self.requests[-1].headers["authorization"], "Bearer test-token")
        self.assertEqual(self.node.call("twitter/Trends")["trends"], [])
        self.assertIn("accepted the token", self.node.check("twitter")["detail"])
