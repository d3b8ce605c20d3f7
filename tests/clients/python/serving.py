"""Holds the workers of tests/clients/serving to one contract. tests/peers/test_workers.py adds Go and Rust.

It needs COMMONS_BIN, COMMONS_URLS and COMMONS_TOKEN in the environment.
"""

import contextlib
import os
import subprocess
import sys
import tempfile
import threading
import unittest
from pathlib import Path

from commons_client import Commons, CommonsError

SOURCES = Path(__file__).resolve().parents[1] / "serving"
SCRIPTS = {"python": [sys.executable, SOURCES / "worker.py"], "javascript": ["node", SOURCES / "worker.mjs"]}


class Shop(contextlib.ExitStack):
    """An account with the installation `shop-prices`. Leaving it kills the workers."""

    def __init__(self, urls, token):
        super().__init__()
        self.urls = urls
        self.client = self.enter_context(Commons(urls, token=token, timeout_s=120))
        self.prices = self.client.service("shop-prices")
        folder = Path(self.enter_context(tempfile.TemporaryDirectory()))
        (folder / "commons.toml").write_text('name = "shop"\n')
        env = {**os.environ, "COMMONS_NODE": urls[0], "COMMONS_TOKEN": token, "COMMONS_CONFIG": os.devnull}

        def cli(*arguments):
            return subprocess.check_output([os.environ["COMMONS_BIN"], *arguments], cwd=folder, env=env, text=True)

        cli("add", SOURCES / "prices", "--as", "shop-prices", "--grant", "wallet:Credit")
        cli("push")
        self.token = cli("token", "create", "--scope", "shop-prices:serve").strip()
        self.client.wallet.create(id="till")

    def start(self, command, first_node=0, token=None):
        urls = ",".join(self.urls[first_node:] + self.urls[:first_node])
        env = {**os.environ, "COMMONS_URL": urls, "COMMONS_TOKEN": token or self.token}
        worker = self.enter_context(subprocess.Popen(command, env=env))
        self.callback(worker.kill)
        return worker

    def balance(self):
        return self.client.wallet.balance(id="till")["balance"]

    def failure(self, item):
        try:
            self.prices.quote(item=item)
        except CommonsError as error:
            return error
        raise AssertionError(f"the quote for {item} succeeded")

    def check_contract(self, language, command):
        worker = self.start(command)
        assert self.prices.quote(item="tea") == {"cents": 100, "worker": language}
        error = self.failure("none")
        assert (error.code, error.reason, error.detail) == (404, "unknown_item", "Sold out."), error
        assert (error.retry_after_ms, error.data) == (1500, {"left": 0}), vars(error)
        assert "broken scales" in self.failure("crash").detail
        # A worker has two slots, so it would stop answering if a kind of failure kept one.
        for item in ["crash", "undeclared", "misfit", "list", "huge"] * 2:
            assert (error := self.failure(item)).code == 500, (item, error)

        before = self.balance()
        for _ in range(2):
            assert self.prices.pay(order="tea", request_id=f"tea-{language}") == {"worker": language}
        assert self.balance() == before + 1

        assert self.prices.quote(item="stop")["worker"] == language, "a stopping worker finishes its call"
        assert worker.wait(60) == 0
        assert self.start(command, token="cmn_wrong").wait(60) == 1, "a refused worker gives up"


def check_async_handler_is_refused(client):
    async def quote(request, call):
        return {}

    stop = threading.Event()
    stop.set()
    with unittest.TestCase().assertRaisesRegex(TypeError, "Quote.*async def"):
        client.serve("shop-prices", {"Quote": quote}, stop=stop)


if __name__ == "__main__":
    with Shop(os.environ["COMMONS_URLS"].split(), os.environ["COMMONS_TOKEN"]) as shop:
        check_async_handler_is_refused(shop.client)
        for language, command in SCRIPTS.items():
            shop.check_contract(language, command)
