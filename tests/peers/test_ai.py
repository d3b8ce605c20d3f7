"""Tests `ai` against llama.cpp with two small models, and its requests against OpenAI's schema."""

import json
import lzma

from harness import ROOT, PeerTest, inputs, validate
from llama_server import CHAT_MODEL, EMBEDDING_MODEL, start_server

FRANCE = "What is the capital of France?"
CITY = {
    "type": "object",
    "properties": {"city": {"enum": ["Paris", "Oslo"]}},
    "required": ["city"],
    "additionalProperties": False,
}
PIXEL = "R0lGODlhAQABAIAAAAAAAP///yH5BAEAAAAALAAAAAABAAEAAAIBRAA7"
# The small model calls a tool only if the conversation already shows how.
WITH_TOOLS = {
    "tools": [{"name": "weather", "parameters": CITY}],
    "tool_choice": "weather",
    "messages": [
        {"role": "user", "content": "What is the weather in Oslo?"},
        {
            "role": "assistant",
            "tool_calls": [{"id": "c1", "function": {"name": "weather", "arguments": '{"city":"Oslo"}'}}],
        },
        {"role": "tool", "tool_call_id": "c1", "content": "It is raining."},
    ],
    "prompt": "What is the weather in Paris?",
}
PATIENT = {"Commons-Timeout-Ms": "60000"}


def events(body):
    """Returns the items of a stream."""
    return [json.loads(line) for line in body.splitlines() if line.strip()]


class LlamaCpp(PeerTest):
    @classmethod
    def setUpClass(cls):
        cls.settings = {
            "ai.api": start_server(cls, CHAT_MODEL, "--api-key", "the-right-key"),
            "ai.api_key": "the-right-key",
            "ai.embedding_api": start_server(cls, EMBEDDING_MODEL, "--embeddings"),
            "ai.max_tokens": 10,
            "ai.tokens_per_day": None,
        }
        cls.node = cls.start_node()

    def setUp(self):
        self.node.configure(self.settings)

    def ask(self, endpoint, **fields):
        status, body = self.node.send(endpoint, fields, PATIENT)
        self.assertEqual(status, 200, body)
        return events(body)

    def test_chat_and_stream_give_the_same_reply(self):
        [whole] = self.ask("ai/Chat", messages=[{"role": "user", "content": FRANCE}], temperature=0)
        self.assertIn("Paris", whole["reply"])
        *pieces, last = self.ask("ai/Stream", prompt=FRANCE, temperature=0)
        self.assertGreater(len(pieces), 3)
        self.assertEqual([piece["words"][0] for piece in pieces], last["words"])
        self.assertEqual(
            ("".join(last["words"]), last["partial"], last["usage"]), (whole["reply"], False, whole["usage"])
        )

    def test_a_system_prompt_and_a_schema_shape_the_reply(self):
        self.node.configure({"ai.max_tokens": 40})
        request = {"prompt": FRANCE, "response_format": CITY, "temperature": 0}
        [whole] = self.ask("ai/Chat", **request)
        self.assertEqual(json.loads(whole["reply"]), {"city": "Paris"})
        last = self.ask("ai/Stream", system="Answer in JSON.", **request)[-1]
        validate(json.loads("".join(last["words"])), CITY)
        # The system prompt takes the place of the model's own, longer one.
        self.assertLess(last["usage"]["prompt_tokens"], whole["usage"]["prompt_tokens"])

    def test_a_tool_call_arrives_whole_and_streamed_and_can_be_answered(self):
        template = ["--chat-template-file", ROOT / "tests/peers/tools.jinja"]
        server = start_server(self, CHAT_MODEL, *template)
        self.node.configure({"ai.api": server, "ai.max_tokens": 40})
        for endpoint in "ai/Chat", "ai/Stream":
            reply = self.ask(endpoint, temperature=0, **WITH_TOOLS)[-1]
            [call] = reply["tool_calls"]
            self.assertEqual((reply["finish_reason"], call["function"]["name"]), ("tool_calls", "weather"))
            self.assertEqual(json.loads(call["function"]["arguments"]), {"city": "Paris"})
        messages = [
            {"role": "user", "content": WITH_TOOLS["prompt"]},
            {"role": "assistant", "tool_calls": [call]},
            {"role": "tool", "tool_call_id": call["id"], "content": "It is sunny."},
        ]
        self.assertTrue(self.ask("ai/Chat", messages=messages, temperature=0, max_tokens=5)[0]["reply"])

    def test_a_picture_reaches_the_server_which_explains_that_its_model_cannot_see(self):
        for endpoint in "ai/Chat", "ai/Stream":
            error = self.node.error(endpoint, prompt="What is this?", images=[PIXEL])
            self.assertIn("image input is not supported", error["detail"])

    def test_a_cut_reply_says_so(self):
        [reply] = self.ask("ai/Chat", prompt=FRANCE, max_tokens=2, temperature=0)
        self.assertEqual((reply["finish_reason"], reply["usage"]["completion_tokens"]), ("length", 2))

    def test_similar_texts_get_similar_vectors(self):
        texts = ["The weather is lovely today.", "It's so sunny outside!", "He drove to the stadium."]
        weather, *others = self.ask("ai/Embed", texts=texts)[0]["vectors"]
        sunny, stadium = (sum(a * b for a, b in zip(weather, other, strict=True)) for other in others)
        self.assertAlmostEqual(sunny, 0.666, delta=0.01)
        self.assertAlmostEqual(stadium, 0.105, delta=0.01)

    def test_errors_name_their_cause(self):
        self.assertEqual(self.node.check("ai")["status"], "ok")
        for endpoint in "ai/Chat", "ai/Stream":
            self.assertEqual(self.node.error(endpoint, prompt="word " * 2000)["reason"], "too_long")
        for endpoint in "ai/Moderate", "ai/Generate":
            self.assertEqual(self.node.error(endpoint, text="a cat")["reason"], "not_offered")
        self.node.configure({"ai.embedding_api": None})
        self.assertEqual(self.node.error("ai/Embed", texts=["a cat"])["reason"], "not_offered")
        self.node.configure({"ai.api_key": "the-wrong-key"})
        self.assertEqual(self.node.error("ai/Chat", prompt=FRANCE)["reason"], "provider_unauthorized")
        self.node.configure({"ai.tokens_per_day": 1})
        self.assertEqual(self.node.error("ai/Chat", prompt=FRANCE)["code"], 429)


class OpenAiSchema(PeerTest):
    @classmethod
    def setUpClass(cls):
        cls.api = json.loads(lzma.decompress(inputs("openai+openai-openapi/openapi.json.xz").read_bytes()))
        url, cls.requests = cls.serve(cls.answer)
        cls.node = cls.start_node(settings={"ai.api": url, "ai.api_key": "test-key"})

    @classmethod
    def answer(cls, request):
        """Answers with the first example of the operation, where the schema has one that is JSON."""
        examples = cls.api["paths"][request.path]["post"]["x-oaiMeta"]["examples"]
        return (examples[0] if isinstance(examples, list) else examples)["response"]

    def test_requests_follow_the_schema(self):
        history = {"messages": [{"role": "system", "content": "Be brief."}], "temperature": 0.5, "max_tokens": 5}
        self.assertTrue(self.node.call("ai/Chat", prompt="Hello!", json=True, **history)["reply"])
        self.assertTrue(self.node.call("ai/Edit", text="Helo")["text"])
        self.assertEqual(len(self.node.call("ai/Generate", text="An otter")["images"]), 1)
        self.assertIn("violence", self.node.call("ai/Moderate", text="Some text")["scores"])
        # The schema's example replies for these two are abbreviated, so only the requests are checked.
        self.node.send("ai/Stream", {"prompt": "Hello!", **history})
        self.node.send("ai/Embed", {"texts": ["a", "b"]})
        self.node.call("ai/Chat", system="Be brief.", images=[PIXEL], response_format=CITY, **WITH_TOOLS)
        self.assertEqual(len(self.requests), 7)
        for request in self.requests:
            body = self.api["paths"][request.path]["post"]["requestBody"]["content"]["application/json"]
            validate(json.loads(request.body), body["schema"], self.api)
            self.assertEqual(request.headers["authorization"], "Bearer test-key")
