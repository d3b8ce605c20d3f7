"""Runs `examples/helpdesk` against llama.cpp, with all-MiniLM-L6-v2 for embeddings and a small model for chat."""

import json
import shutil

from harness import ROOT, PeerTest, fetch, until
from llama_server import CHAT_MODEL, EMBEDDING_MODEL, start_server

TABLE = "desk/passages"
PASSAGES = {
    "Leave": "Employees get 30 days of paid leave each year.",
    "Expenses": "Submit receipts to accounting to be reimbursed for business trips.",
    "Printer": "If paper is jammed, open the rear tray and pull the sheet out slowly.",
    "Sign-in": "Forgotten credentials can be reset on the self-service portal.",
    "Parking": "Vehicles belong in the underground garage, on level two.",
    "Canteen": "Warm meals are served from noon until two.",
}
# No question shares a noun, a verb or an adjective with its passage.
QUESTIONS = {
    "Leave": "How much vacation can I take?",
    "Expenses": "How do I get my money back after a work journey?",
    "Printer": "The copier is stuck, what now?",
    "Sign-in": "I cannot remember my password.",
    "Parking": "Where should I put my car?",
    "Canteen": "When can I eat lunch?",
}
# Only the other team's passages have this word.
SECRET = "Zanzibar"


class Helpdesk(PeerTest):
    @classmethod
    def setUpClass(cls):
        chat = start_server(cls, CHAT_MODEL)

        def forward(request):
            headers = {"Content-Type": "application/json"}
            return *fetch(chat + request.path, request.body, headers), {"Content-Type": "text/event-stream"}

        # The chat model is behind a recording server, which shows every text that the model has seen.
        recorder, cls.prompts = cls.serve(forward)
        embeddings = start_server(cls, EMBEDDING_MODEL, "--embeddings")
        cls.node = cls.start_node(settings={"ai.api": recorder, "ai.embedding_api": embeddings, "ai.max_tokens": 24})
        cls.node.cli("push", shutil.copytree(ROOT / "examples/helpdesk", cls.folder / "helpdesk"))
        cls.page = cls.node.call("account/CreatePublishableToken", scopes=["user", "db", "desk-api"])["secret"]
        cls.red = cls.create_team("red", PASSAGES.items())
        # These repeat each question five times, so they would fill the page if the rule were applied after the search.
        cls.blue = cls.create_team("blue", [(SECRET, f"{question} {SECRET}.") for question in QUESTIONS.values()] * 5)

    @classmethod
    def send_as(cls, token, endpoint, **fields):
        """Returns the items of a reply or a stream that must succeed."""
        headers = {"Authorization": f"Bearer {token}", "Commons-Timeout-Ms": "120000"}
        status, body = cls.node.send(endpoint, fields, headers)
        assert status == 200, f"{endpoint} failed: {body.decode()}"
        return [json.loads(line) for line in body.splitlines() if line.strip()]

    @classmethod
    def create_team(cls, team, passages):
        """Creates a team whose one member writes the passages, and returns that member's access token."""
        [member] = cls.send_as(cls.page, "user/SignUp", email=f"{team}@example.com", password="correct horse battery")
        cls.node.call("db/Create", table="desk/teams", record={"id": team})
        cls.node.call("db/Create", table="desk/members", record={"team": team, "user": member["user"]["id"]})
        for title, text in passages:
            record = {"team": team, "title": title, "text": text}
            cls.send_as(member["access_token"], "db/Create", table=TABLE, record=record)
        return member["access_token"]

    def vectors(self):
        states = self.node.call("db/DescribeDatabase", database="desk")["states"]
        return next(state["vectors"] for state in states if state["name"] == "passages")

    def ask(self, token, question):
        """Returns the sources, and the pieces of the answer."""
        first, *pieces = self.send_as(token, "desk-api/Ask", question=question)
        return first["sources"], [piece["text"] for piece in pieces]

    def setUp(self):
        until(lambda: not int(self.vectors()["waiting"]), "the vectors")
        self.prompts.clear()

    def test_a_paraphrase_finds_its_passage_and_no_passage_of_another_team(self):
        for title, question in QUESTIONS.items():
            with self.subTest(question):
                [nearest] = self.node.call("db/Search", table=TABLE, near=question, limit=1)["records"]
                self.assertEqual(nearest["team"], "blue")

                sources, pieces = self.ask(self.red, question)
                self.assertEqual((sources[0]["title"], len(sources)), (title, 3))
                self.assertLessEqual({source["text"] for source in sources}, set(PASSAGES.values()))
                prompt = self.prompts.pop().body.decode()
                self.assertIn(PASSAGES[title], prompt)
                self.assertNotIn(SECRET, prompt + "".join(pieces))

    def test_the_answer_comes_in_pieces_and_uses_the_passage(self):
        _, pieces = self.ask(self.red, "How many days of vacation do employees get?")
        self.assertGreater(len(pieces), 3)
        self.assertIn("30", "".join(pieces))

    def test_the_other_team_gets_its_own_passages(self):
        sources, _ = self.ask(self.blue, PASSAGES["Leave"])
        self.assertEqual([source["title"] for source in sources], [SECRET] * 3)

    def test_the_model_is_not_asked_for_a_user_without_passages(self):
        self.assertEqual(self.ask(self.create_team("empty", []), QUESTIONS["Leave"]), ([], []))
        self.assertEqual(self.prompts, [])

    def test_a_score_is_the_cosine_of_the_models_vectors(self):
        found = self.node.call("db/Search", table=TABLE, near=QUESTIONS["Leave"], query="team == 'red'")
        texts = [QUESTIONS["Leave"], *(record["text"] for record in found["records"])]
        # The server's vectors have the length 1.
        question, *passages = self.node.call("ai/Embed", texts=texts)["vectors"]
        self.assertEqual((len(passages), self.vectors()["dimensions"]), (len(PASSAGES), 384))
        for score, passage in zip(found["scores"], passages, strict=True):
            self.assertAlmostEqual(score, sum(a * b for a, b in zip(question, passage, strict=True)), delta=0.005)

    def test_a_text_that_is_too_long_for_the_model_blocks_no_other(self):
        self.node.call("db/Create", table="desk/teams", record={"id": "green"})
        self.addCleanup(self.node.call, "db/Delete", table="desk/teams", id="green")
        # Each of these 1,000 characters is a token, and the model takes 512.
        texts = ["The first text.", "a!" * 500, "The last text."]
        writes = [{"op": "create", "record": {"team": "green", "title": "Text", "text": text}} for text in texts]
        self.node.call("db/Batch", table=TABLE, writes=writes)

        def found():
            reply = self.node.call("db/Search", table=TABLE, near=[1] * 384, query="team == 'green'")
            return {record["text"] for record in reply["records"]}

        until(lambda: found() == {texts[0], texts[2]} and int(self.vectors()["refused"]) == 1, "the other two texts")
        self.assertFalse(self.vectors()["paused"])
