"""The Go client with a real Go, and workers in four languages that serve one installation on three nodes."""

import collections
import importlib
import itertools
import json
import os
import shutil
import sys
import threading
import uuid
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest import mock

from harness import ROOT, PeerTest, apt, run, until

BINARY = Path(os.environ["COMMONS_BIN"])


class Workers(PeerTest):
    @classmethod
    def setUpClass(cls):
        apt("golang-go")
        wheel = run([BINARY, "client", "python", cls.folder]).strip()
        sys.path += [wheel, str(ROOT / "tests/clients/python")]
        cls.enterClassContext(mock.patch.dict(os.environ, PYTHONPATH=wheel, GOPROXY="off"))
        cls.serving = importlib.import_module("serving")

        cls.module = shutil.copytree(cls.serving.SOURCES / "go", cls.folder / "go")
        run([BINARY, "client", "go", "commons-client"], cwd=cls.module)
        cls.go("mod", "init", "worker")
        cls.go("mod", "edit", "-require", "commons@v0.0.0", "-replace", "commons=./commons-client")
        cls.go("build", "-race")
        compiled = {"go": [cls.module / "worker"], "rust": [BINARY.parent / "examples/prices"]}
        cls.commands = cls.serving.SCRIPTS | compiled

    @classmethod
    def go(cls, *arguments, **env):
        return run(["go", *arguments], cwd=cls.module, env={**os.environ, **env})

    def open_shop(self, nodes):
        return self.enterContext(self.serving.Shop([node.url for node in nodes], nodes[0].token))

    def test_the_go_client_passes_its_linters(self):
        self.go("vet", ".", "commons/...")
        self.assertEqual(run(["gofmt", "-l", ROOT / "client/go", self.serving.SOURCES]), "")

    def test_the_go_client_calls_and_serves(self):
        node = self.start_node()
        self.go("test", "-race", "-count=1", COMMONS_URL=node.url, COMMONS_TOKEN=node.token)
        shop = self.open_shop([node])
        for language in ["go", *self.serving.SCRIPTS]:
            shop.check_contract(language, self.commands[language])

    def test_no_call_fails_and_each_payment_happens_once_while_workers_and_a_node_die(self):
        first = self.start_node()
        nodes = [first, self.start_node(join=first), self.start_node(join=first)]
        for node in nodes:
            until(lambda it=node: json.loads(it.cli("status", "-o", "json"))["tolerates_failures"], "replicas", 300)
        shop = self.open_shop(nodes)
        payments, is_over = [], threading.Event()
        # A node prefers its own workers, so the calls begin at each node in turn. The third has no worker.
        orders = [shop.urls[at:] + shop.urls[:at] for at in range(3)]
        clients = [self.enterContext(self.serving.Commons(urls, token=first.token)) for urls in orders]
        prices = itertools.cycle([client.service("shop-prices") for client in clients])

        def start_all():
            return {name: shop.start(command, at % 2) for at, (name, command) in enumerate(self.commands.items())}

        def pay(order):
            payments.append(next(prices).pay(order=order, request_id=str(uuid.uuid4()))["worker"])

        def make_calls():
            while not is_over.is_set():
                pay("tea")
                self.assertEqual(next(prices).quote(item="tea")["cents"], 100)

        def wait_for_all_languages():
            since = len(payments)
            until(lambda: set(payments[since:]) == set(self.commands), "a payment in each language", 120)

        workers = start_all()
        with ThreadPoolExecutor(8) as pool:
            callers = [pool.submit(make_calls) for _ in range(8)]
            try:
                wait_for_all_languages()
                # These workers die between their payment and their reply.
                for language in ["go", "python", "javascript"]:
                    until(lambda it=language: pay(f"die in {it}") or workers[it].poll(), "a worker's death", 120)
                    workers[language] = shop.start(self.commands[language])
                workers["rust"].kill()
                workers["rust"] = shop.start(self.commands["rust"])
                wait_for_all_languages()
                first.kill()
                wait_for_all_languages()
                shop.urls = shop.urls[1:]
                start_all()
                for worker in workers.values():
                    worker.terminate()
                self.assertEqual([worker.wait(60) for worker in workers.values()], [0] * 4)
                wait_for_all_languages()
            finally:
                is_over.set()
                for caller in callers:
                    caller.result()
        self.assertEqual(shop.balance(), len(payments))
        print(collections.Counter(payments))
