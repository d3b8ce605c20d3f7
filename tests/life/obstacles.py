"""Steps in which some work meets an obstacle, and must finish all the same."""

import json
from collections.abc import Callable
from typing import Any

import days
import pushes
import served
from clock import DAY, HOUR, wait_while
from oracle import require
from shop import Shop

from cluster import Reply


def attempt_job(shop: Shop, topic: str, write: Callable[[Any], Reply], is_last: bool) -> Reply:
    """Makes a worker's write for the topic's oldest event. Unless it is the last attempt, the worker then fails."""
    group = {"topic": topic, "group": "obstructed"}
    request = group | {"manual_ack": True, "ack_wait": 300, "prefetch": 1, "offset": "2000-01-01T00:00:00Z"}
    with shop.cluster.follow("/v1/event/Consume", request, shop.account.token) as stream:
        event = next(json.loads(text) for text in stream if text.strip())
        reply = write(event)
        shop.account.call("event.Nack", **group, ids=[event["id"]], delay_ms=1000 * HOUR)
    if is_last:
        require(event["attempt"] > 1, "a failed job was not delivered again", event)
        wait_while("the worker to leave", lambda: shop.account.send("event.DeleteGroup", group).code != 200)
    shop.cluster.settle()
    return reply


def refuse_debit(shop: Shop, _: str) -> None:
    """A worker's debit is refused, so it debits another wallet. Its attempt after a top-up must not pay again."""
    wallet, reserve = (shop.account.call("wallet.Create")["account"]["id"] for _wallet in range(2))
    payment = {"id": wallet, "amount": 1, "reference": "debt"}
    fallback = payment | {"id": reserve}
    shop.account.call("wallet.Credit", **fallback)

    def debit(event: Any) -> Reply:
        first = shop.account.send("wallet.Debit", payment, event["request_id"] + ":first")
        require(first.reason == "insufficient_credit", "a debit was made as well as its fallback", first)
        return shop.account.send("wallet.Debit", fallback, event["request_id"] + ":fallback")

    shop.account.call("event.Publish", topic="debts", message=payment)
    reply = attempt_job(shop, "debts", debit, is_last=False)
    require(reply.code == 200, "a fallback was refused", reply)
    shop.account.call("wallet.Credit", **payment)
    days.pass_time(shop, 2 * DAY)
    reply = attempt_job(shop, "debts", debit, is_last=True)
    require(reply.code == 200, "a worker does not get its first reply", reply)


def archive_across_rename(shop: Shop, _: str) -> None:
    """A worker copies a whole record and fails. Before its next attempt, a push renames one of the record's fields."""

    def archive(event: Any) -> Reply:
        copy = {"table": "archive", "record": {"copy": json.dumps(event["message"]["record"])}}
        return shop.account.send("db.Create", copy, event["request_id"])

    first = attempt_job(shop, "orders", archive, is_last=False)
    pushes.rename(shop, "first-push")
    days.pass_time(shop, days.BACK_OFF)
    second = attempt_job(shop, "orders", archive, is_last=True)
    require((second.code, second.body) == (200, first.body), "a worker does not get its first reply", second)


def retry_served_step(shop: Shop, _: str) -> None:
    """A step calls a worker, which pays and then fails. The operator's retry of the run, weeks later, pays nothing."""
    account = shop.account
    wallet = account.call("wallet.Create")["account"]["id"]
    run = {"name": "ring", "id": wallet}
    step = f'flow.step("ring", () => commons.call("{served.NAME}", "Ring", {{}}), {{ retries: 0 }})'
    account.call("workflow.Deploy", source=f"export const ring = workflow((flow) => {step})")

    def attempt(endpoint: str, answer: dict[str, Any], status: str) -> None:
        def pay(item: Any) -> dict[str, Any]:
            credit = {"id": wallet, "amount": 1, "reference": "ring"}
            account.send(f"{served.NAME}.host.wallet.Credit", credit, item["id"] + ".credit")
            return answer

        with served.worker(shop, pay):
            account.call(endpoint, **run)
            wait_while("the run to end", lambda: account.call("workflow.Status", **run)["status"] != status)
        balance = account.call("wallet.Balance", id=wallet)["balance"]
        require(balance == "1", "a worker has not paid exactly once", balance)

    attempt("workflow.Start", {"crash": "the till is jammed"}, "failed")
    days.pass_time(shop, 20 * DAY)
    attempt("workflow.Retry", {"response": {}}, "completed")


def close_other_table(shop: Shop, _: str) -> None:
    """An order's work finishes while a conversion has closed a table that it does not use.

    Only a step with `once` waits for the table, because nobody knows before it begins which tables it will need.
    """
    conversion = {"table": "shop/posts", "name": "other/1"}
    shop.account.call("db.Convert", **conversion, step="begin")
    days.place(shop)
    missing = [carrier for _order, carrier in days.drain(shop) if carrier != "once"]
    require(not missing, "a closed table delays work that does not use it", missing)
    shop.account.call("db.Convert", **conversion, step="cancel")
