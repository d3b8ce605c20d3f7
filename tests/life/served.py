"""The package `my-till`, whose endpoint a worker serves. The worker is connected only while a call needs it."""

import json
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from release import toml
from shop import Shop

from cluster import Reply

NAME = "my-till"
GRANTS = ["wallet:Credit"]

# Turns an item of the stream into the fields of its answer.
Handler = Callable[[Any], dict[str, Any]]


def write_package(project: Path) -> None:
    folder = project / "services" / NAME
    folder.mkdir(parents=True)
    endpoints = {"Ring": {"request": {"properties": {"n": {"type": "integer"}}}}}
    (folder / "commons.toml").write_text(toml({"service": {"workers": True, "needs": GRANTS}, "endpoints": endpoints}))


@contextmanager
def worker(shop: Shop, handle: Handler) -> Iterator[None]:
    """Serves the endpoint, and drains afterwards. An account that refuses the worker also refuses its callers."""
    account = shop.account

    def answer_all(items: Iterator[Any]) -> None:
        for item in items:
            if item.get("endpoint"):
                account.send("package.Reply", {"ticket": item["ticket"], **handle(item)})

    if account.send("package.Read", {"name": NAME}).code != 200:
        yield
        return
    request = {"name": NAME, "endpoints": ["Ring"]}
    with shop.cluster.follow("/v1/package/Serve", request, account.token) as stream, ThreadPoolExecutor() as pool:
        items = (json.loads(text) for text in stream if text.strip())
        ticket = next(items)["ticket"]
        answering = pool.submit(answer_all, items)
        try:
            yield
        finally:
            account.send("package.Reply", {"ticket": ticket, "drain": True})
            answering.result()


def ring(shop: Shop, n: int, request_id: str) -> Reply:
    """Makes the call of the carrier `served`. Its handler writes, and then fails while the partner refuses."""

    def handle(item: Any) -> dict[str, Any]:
        line = {"n": item["request"]["n"], "carrier": "served"}

        def write(name: str, entry: dict[str, Any]) -> bool:
            credit = {"amount": 1, "reference": json.dumps(entry), "visible": True}
            return shop.account.send(f"{NAME}.host.wallet.Credit", credit, f"{item['id']}.{name}").code == 200

        is_done = write("deposit", line | {"deposit": True}) and not shop.is_refused(line) and write("line", line)
        return {"response": {}} if is_done else {"crash": "the order has to wait"}

    with worker(shop, handle):
        return shop.account.send(f"{NAME}.Ring", {"n": n}, request_id)
