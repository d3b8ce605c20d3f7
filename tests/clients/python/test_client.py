"""Tests the installed client against one node. COMMONS_URLS and COMMONS_TOKEN name the node and an operator's token."""

import base64
import contextlib
import hmac
import http.server
import importlib
import importlib.metadata
import importlib.resources
import io
import json
import os
import pkgutil
import queue
import socket
import sys
import threading
import time
import unittest
from pathlib import Path

import commons_client
from commons_client import Commons, CommonsError

sys.dont_write_bytecode = True
sys.path.append(str(Path(__file__).parent))
from proxy import Proxy  # noqa: E402

URL, TOKEN = os.environ["COMMONS_URLS"], os.environ["COMMONS_TOKEN"]


class ClientTest(unittest.TestCase):
    def setUp(self):
        self.commons = self.enterContext(Commons(URL, token=TOKEN))
        self.proxy = self.enterContext(Proxy(URL))
        self.proxied = self.enterContext(Commons(self.proxy.url, token=TOKEN))

    def failure(self, call, **fields):
        with self.assertRaises(CommonsError) as caught:
            call(**fields)
        return caught.exception

    def refusing_url(self):
        """Returns the URL of a port that this test holds and on which nothing listens."""
        held = self.enterContext(socket.socket())
        held.bind(("127.0.0.1", 0))
        return f"http://127.0.0.1:{held.getsockname()[1]}"

    def test_the_package_is_complete_and_has_no_dependencies(self):
        self.assertTrue(importlib.resources.files(commons_client).joinpath("py.typed").is_file())
        self.assertIsNone(importlib.metadata.requires("commons-client"))
        services = [module.name for module in pkgutil.iter_modules(commons_client.__path__) if not module.ispkg]
        self.assertGreater(len(services), 76)
        for name in services:
            module = importlib.import_module(f"commons_client.{name}")
            self.assertIsInstance(getattr(self.commons, name), module.Endpoints)

    def test_the_example_of_the_readme_runs(self):
        readme = importlib.metadata.metadata("commons-client")["Description"]
        example = readme.split("```python\n")[1].split("```")[0].replace("http://localhost:8080", URL)
        names = {}
        with contextlib.redirect_stdout(io.StringIO()) as printed:
            exec(example, names)
        names["commons"].close()
        expected = ["5", "insufficient_credit ran", "{'resize': 'cat.jpg'} 1"]
        self.assertEqual(printed.getvalue().splitlines()[:3], expected)

    def test_an_unknown_field_and_an_id_of_none_are_refused(self):
        error = self.failure(self.commons.db.batch, table="refused", writes=[{"record": {"id": "a"}, "colour": "red"}])
        self.assertEqual((error.reason, error.outcome), ("unknown_field", "not_run"))
        self.assertEqual(self.commons.db.read(table="refused")["records"], [])
        self.assertEqual(self.failure(self.commons.db.read, table="refused", id=None).reason, "bad_id")

    def test_warnings_of_db_are_logged_once(self):
        tables = {"posts": {"rules": {"read": "a.b == 1 and a.c == 1"}}}
        with self.assertLogs("commons_client") as caught:
            replies = [self.commons.db.set_schema(database="typos", tables=tables) for _ in range(2)]
        self.assertEqual(caught.output, [f"WARNING:commons_client:db/SetSchema warns: {replies[1]['warnings'][0]}"])

    def test_a_call_to_a_language_model_is_not_repeated_after_a_lost_reply(self):
        self.proxy.break_after = 0
        error = self.failure(self.proxied.ai.chat, prompt="")
        self.assertEqual((error.reason, error.outcome, self.proxy.connections), ("no_answer", "unknown", 1))

    def test_large_integers_and_bytes_keep_their_types(self):
        self.commons.wallet.create(id="large")
        credited = self.commons.wallet.credit(id="large", amount=2**53 + 1, reference="é", visible=True)
        self.assertEqual(credited["balance"], 2**53 + 1)
        self.assertEqual(self.commons.wallet.transactions(id="large")["transactions"][0]["amount"], 2**53 + 1)
        record = {"id": "r", "large": 10**30, "digits": "12", "nothing": None}
        self.commons.db.create(table="types", record=record)
        self.assertEqual(self.commons.db.read(table="types")["records"], [record])
        self.commons.space.create(name="bytes", object=bytes(range(256)))
        self.assertEqual(self.commons.space.read(name="bytes")["object"]["data"], bytes(range(256)))

    def test_the_account_endpoints_and_errors(self):
        self.commons.account.create(account="shop")
        secret = self.commons.account.create_token(account="shop", scopes=["cache"])["secret"]
        with Commons(URL, token=secret) as shop:
            self.assertEqual(shop.account.whoami()["account"], "shop")
            error = self.failure(shop.wallet.balance)
        self.assertEqual((error.code, error.outcome, error.source), (403, "not_run", "cluster"))
        error = self.failure(self.commons.wallet.debit, id="nobody", amount=1, reference="x", request_id="debit-1")
        self.assertEqual((error.outcome, error.source, error.request_id), ("ran", "service", "debit-1"))
        self.assertIn("wallet.Create", error.hint)
        self.assertEqual(self.failure(self.commons.cache.set, key="k", value="x" * (8 << 20)).code, 413)

    def test_an_error_has_the_trace_id_of_its_response(self):
        error = self.failure(self.commons.wallet.debit, id="nobody", amount=1, reference="x")
        self.assertRegex(error.trace_id, "^[0-9a-f]{32}$")
        self.commons.db.set_schema(database="traced", tables={"posts": {}})
        with self.commons.db.watch_page(table="traced/posts") as pages:
            next(pages)
            self.commons.db.drop_database(database="traced")
            ended = self.failure(lambda: list(pages))
        self.assertRegex(ended.trace_id, "^[0-9a-f]{32}$")
        self.assertNotEqual(ended.trace_id, error.trace_id)
        with Commons(self.refusing_url(), timeout_s=0.2) as commons:
            self.assertIsNone(self.failure(commons.wallet.balance).trace_id)

    def test_a_lost_reply_is_retried_on_the_next_node_and_counts_once(self):
        self.proxy.break_after = 0
        with Commons([self.refusing_url(), self.proxy.url, URL], token=TOKEN) as commons:
            self.assertEqual(commons.cache.increment(key="once", value=1)["value"], 1)
        self.assertEqual((self.proxy.connections, self.commons.cache.get(key="once")["value"]), (1, "1"))

    def test_the_outcome_covers_every_attempt(self):
        with Commons(self.refusing_url(), timeout_s=0.2) as commons:
            error = self.failure(commons.cache.increment, key="outcome", value=1)
        self.assertEqual((error.reason, error.outcome), ("no_answer", "not_run"))
        self.proxy.break_after = 0
        with Commons([self.proxy.url, *[self.refusing_url()] * 20], token=TOKEN, timeout_s=1) as commons:
            error = self.failure(commons.cache.increment, key="outcome", value=1)
        self.assertEqual((error.reason, error.outcome), ("no_answer", "unknown"))
        self.assertEqual(self.commons.cache.increment(key="outcome", value=1, request_id=error.request_id)["value"], 1)

    def test_bad_options_are_refused_before_anything_is_sent(self):
        for options in [{"url": "localhost:8080"}, {"url": []}, {"token": "a\nb"}, {"timeout_s": 0}]:
            self.assertRaises(ValueError, Commons, **options)
        self.assertRaises(ValueError, self.proxied.cache.set, key="k", value="v", request_id="a b")
        self.assertRaisesRegex(TypeError, r"record\.set .* set", self.proxied.db.create, record={"set": {1}})
        with_nan = {"all": [1, float("nan")]}
        self.assertRaisesRegex(ValueError, r"record\.all\[1] .* nan", self.proxied.db.create, record=with_nan)
        self.assertEqual(self.proxy.connections, 0)

    def test_pages_follow_the_cursor_over_one_connection(self):
        for n in range(6):
            self.commons.db.create(table="paged", record={"id": f"r{n}"})
        pages = self.proxied.db.read_pages(table="paged", limit=2, offset=1)
        self.assertEqual([record["id"] for page in pages for record in page["records"]], ["r1", "r2", "r3", "r4", "r5"])
        self.assertEqual(self.proxy.connections, 1)

    def test_a_topic_is_resumed_without_a_gap_or_a_repeat(self):
        with self.proxied.event.consume(topic="feed") as events:
            for n in range(3):
                self.proxy.cut()
                self.commons.event.publish(topic="feed", message={"n": n})
                self.assertEqual(next(events)["message"], {"n": n})

    def test_a_group_is_reset_only_when_its_stream_first_opens(self):
        group = {"topic": "reset", "group": "g"}
        with self.proxied.event.consume(**group, reset=True, manual_ack=True, ack_wait=1) as events:
            self.proxy.cut()
            published = self.commons.event.publish(topic="reset", message={})["id"]
            self.assertEqual(next(events)["id"], published)

    def test_a_watch_is_resumed(self):
        self.commons.db.create(table="watched", record={"id": "first"})
        with self.proxied.db.watch(table="watched") as changes:
            for name in ["a", "b", "c"]:
                self.commons.db.create(table="watched", record={"id": name})
                self.assertEqual(next(changes)["id"], name)
                self.proxy.cut()

    def test_a_download_continues_with_the_next_byte(self):
        content = os.urandom(900_000)
        text = base64.b64encode(content).decode()
        self.commons.file.save(file={"project": "p", "path": "large", "content": text, "encoding": "base64"})
        self.proxy.break_after = 500_000
        pieces = self.proxied.file.download(project="p", path="large", from_=5, length=800_000)
        self.assertEqual(b"".join(piece["content"] for piece in pieces), content[5:800_005])
        self.assertEqual(self.proxy.connections, 2)

    def test_a_stream_ends_normally_or_raises_if_it_cannot_be_resumed(self):
        self.assertEqual(len(list(self.commons.helloworld.stream(name="Ada", messages=2))), 2)
        self.assertEqual(self.failure(self.commons.event.consume, topic="").reason, "topic_blank")
        with self.proxied.helloworld.stream(name="Ada", messages=100, interval_ms=1000) as greetings:
            self.proxy.cut()
            self.assertEqual(self.failure(lambda: list(greetings)).reason, "no_answer")

    def test_another_thread_can_close_a_stream(self):
        events = self.commons.event.consume(topic="quiet")
        threading.Timer(0.1, events.close).start()
        self.assertEqual(list(events), [])

    def test_a_webhook_gets_a_delayed_event_with_a_signature_and_a_retry(self):
        received = queue.Queue()

        class Receiver(http.server.BaseHTTPRequestHandler):
            def do_POST(self):
                received.put((time.monotonic(), self.headers, self.rfile.read(int(self.headers["content-length"]))))
                self.send_response(500 if self.headers["x-commons-attempt"] == "1" else 204)
                self.end_headers()

            def log_message(self, *_):
                pass

        server = self.enterContext(http.server.HTTPServer(("127.0.0.1", 0), Receiver))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        group = {"topic": "hooks", "group": "g"}
        self.commons.event.configure_group(**group, backoff_ms=200)
        secret = self.commons.event.set_webhook(**group, url=f"http://127.0.0.1:{server.server_port}/")["secret"]
        before = time.monotonic()
        published = self.commons.event.publish(topic="hooks", message={"n": 1}, delay_ms=200)["id"]
        for attempt in ["1", "2"]:
            at, headers, body = received.get(timeout=60)
            self.assertGreaterEqual(at - before, 0.2)
            before = at
            signed = f"{headers['webhook-id']}.{headers['webhook-timestamp']}.".encode() + body
            digest = hmac.digest(base64.b64decode(secret.removeprefix("whsec_")), signed, "sha256")
            self.assertEqual(headers["webhook-signature"], f"v1,{base64.b64encode(digest).decode()}")
            self.assertEqual((headers["webhook-id"], headers["x-commons-attempt"]), (published, attempt))
            self.assertEqual(json.loads(body)["data"], {"n": 1})


class Transactions(unittest.TestCase):
    def test_a_callback_runs_again_after_a_conflict_and_an_error_writes_nothing(self) -> None:
        commons = self.enterContext(Commons(URL, token=TOKEN))
        commons.db.set_schema(database="inn", tables={"guests": {}})
        seen = []

        def book(tx: commons_client.Transaction) -> int:
            seen.append(tx.count("guests", query="room == $room", params={"room": 1}))
            self.assertEqual(len(tx.read("guests", orderBy="room")["records"]), seen[-1])
            self.assertIsNone(tx.get("guests", "nobody"))
            tx.upsert("guests", "ann", {"room": 1}, increment={"nights": 1})
            if len(seen) == 1:
                commons.db.create(table="inn/guests", record={"room": 1})
            if seen[-1] != 1:
                raise LookupError("a guest needs exactly one room-mate")
            return seen[-1]

        self.assertEqual(commons.transaction("inn", book), 1)
        self.assertRaises(LookupError, commons.transaction, "inn", book)
        self.assertEqual(seen, [0, 1, 2])
        self.assertEqual(commons.db.read(table="inn/guests", id="ann")["records"][0]["nights"], 1)


unittest.main()
