"""The carriers: the kinds of work that can be waiting when an operation happens. Each gives an order one line."""

import json
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

import served
from clock import DAY, HOUR, wait_while
from oracle import Order
from shop import Shop

from cluster import Reply

WORKER = {"topic": "jobs", "group": "worker"}


def call_function(shop: Shop, name: str, key: str, **request: Any) -> Reply:
    return shop.account.send("function.Call", {"name": name, "request": request}, key)


def send(shop: Shop, order: Order, name: str) -> Reply:
    """Sends one of an order's requests, always under the same request id."""
    n, key = order.n, f"{name}-{order.n}"
    match name:
        case "place":
            function = "place" if order.is_sale else "checkout"
            return call_function(shop, function, f"{key}-{order.generation}", n=n, is_sale=order.is_sale)
        case "edit":
            # The page has been open for as long as the releases allow.
            field = f"title{max(release.oldest_title for release in shop.serving())}"
            edit = {"table": "shop/orders", "id": str(n), "record": {field: f"Edited {n}"}}
            return shop.account.send("db.Update", edit, f"{key}-{field}")
        case "dispatch" | "subscribe":
            return call_function(shop, name, key, n=n, wait=order.wait)
        case "function":
            return call_function(shop, "pay", key, n=n)
        case "visitor":
            return shop.send_as_user("/apps/site/", {"n": n}, key)
        case "endpoint":
            return shop.send_as_user("shop-api.Tip", {"n": n}, key)
        case "package":
            return shop.account.send("my-points.Earn", {"n": n}, key)
        case "served":
            return served.ring(shop, n, key)
    raise ValueError(name)


def work(shop: Shop) -> None:
    """Connects the worker, handles the jobs that are ready, and leaves. Its group has no settings."""
    account, cluster = shop.account, shop.cluster

    def group() -> Any:
        groups = account.call("event.Groups", topic=WORKER["topic"])["groups"]
        return groups[0] if groups else {"lag": 0, "retrying": 0, "consumers": 0}

    request = WORKER | {"manual_ack": True, "ack_wait": 300}
    with cluster.follow("/v1/event/Consume", request, account.token) as stream:
        events = (json.loads(text) for text in stream if text.strip())
        while int((state := group())["lag"]) > int(state["retrying"]):
            event = next(events, {})
            if "message" not in event:
                # The stream has broken, so the jobs wait for the next visit.
                break
            handle(shop, event)
    wait_while("the worker to leave", lambda: int(group()["consumers"]), pause=0.02)


def handle(shop: Shop, event: Any) -> None:
    line = event["message"]
    credit = {"amount": 1, "reference": json.dumps(line, sort_keys=True), "visible": True}
    reply = shop.account.send("wallet.Credit", credit, event["request_id"] + ":credit")
    if reply.code != 200 or shop.is_refused(line):
        shop.account.call("event.Nack", **WORKER, ids=[event["id"]], delay_ms=1000 * HOUR)
    else:
        shop.account.call("event.Ack", **WORKER, ids=[event["id"]])


def expect_cause(shop: Shop, n: int | str, carrier: str, causes: set[str], detail: object) -> None:
    """Reports work that has failed although its code did not, unless its order has met one of the `causes`."""
    order = shop.oracle.orders[int(n)]
    if not order.met & causes:
        shop.report(order, carrier, "failed", detail)


def replay(shop: Shop, topic: str, group: str) -> list[Any]:
    letters = shop.account.items("event.DeadLetters", "dead_letters", topic=topic)
    letters = [letter for letter in letters if letter["group"] == group]
    if letters:
        shop.account.call("event.ReplayDeadLetters", topic=topic, group=group, all=True)
    return letters


def note_dead_letters(shop: Shop) -> None:
    """Notes the orders that meet an operation while the trigger has given their event up."""
    for letter in shop.account.items("event.DeadLetters", "dead_letters", topic="orders"):
        record = letter["message"]["record"]
        if letter["trigger"] and not record["is_sale"]:
            shop.oracle.orders[int(record["id"])].met.add("dead-letter")


def replay_reminders(shop: Shop) -> list[Any]:
    topics = shop.oracle.live.reminder_topics()
    letters = [letter for topic in topics for letter in replay(shop, topic, f"function:{topic}")]
    for letter in letters:
        if not letter["expired"] and not letter["abandoned"]:
            expect_cause(shop, letter["message"]["n"], "delayed", set(), letter)
    return letters


def retry_runs(shop: Shop, name: str, causes: set[str]) -> list[Any]:
    runs = shop.account.items("workflow.List", "runs", name=name, status="failed")
    for run in runs:
        expect_cause(shop, run["id"], name, causes, run["error"])
        shop.partner.cancel(int(run["id"]), name)
        shop.account.call("workflow.Retry", name=name, id=run["id"], force=True)
    return runs


def retry_subscriptions(shop: Shop) -> list[Any]:
    """A failed run stays, and needs no `force` at any age."""
    if not shop.oracle.has_subscriptions():
        return []
    runs = shop.account.items("workflow.List", "runs", name="failing", status="failed")
    for run in runs:
        shop.account.call("workflow.Retry", name="failing", id=run["id"])
    return runs


def is_mail_overdue(shop: Shop, order: Order) -> bool:
    """The package lists a mail that has waited for a week, as in a suspension or when jumps stretch its attempts."""
    was_held = "suspend" in order.met or shop.is_refused({"n": order.n, "carrier": "mail"})
    return was_held and shop.clock.now() > order.placed + 7 * DAY


def resend_mail(shop: Shop) -> list[Any]:
    mails = shop.account.items("my-inbox.Undelivered", "mails")
    notifications = shop.account.records("main/notifications", "my-inbox.db").values() if mails else []
    for mail in mails:
        if mail["status"] == "unknown":
            n = next(json.loads(it["title"])["n"] for it in notifications if it["mail"] == mail["id"])
            if not is_mail_overdue(shop, shop.oracle.orders[n]):
                expect_cause(shop, n, "mail", UNKNOWN_OUTCOMES, mail)
                shop.partner.cancel(n, "mail")
        shop.account.call("my-inbox.Resend", id=mail["id"])
    return mails


# After these, the cluster cannot know whether a request has reached the partner.
UNKNOWN_OUTCOMES = {"restore-account", "crash"}


@dataclass(frozen=True)
class Carrier:
    name: str
    # The request whose success promises the line.
    request: str
    # Lists the failed work, and starts it again as the manual says.
    repair: Callable[[Shop], list[Any]] = lambda _: []


CARRIERS = [
    Carrier("function", "function"),
    Carrier("visitor", "visitor"),
    Carrier("endpoint", "endpoint"),
    Carrier("package", "package"),
    Carrier("served", "served"),
    Carrier("trigger", "place", lambda shop: replay(shop, "orders", "function:trigger0")),
    Carrier("declared", "place", lambda shop: replay(shop, "commons:changes/shop/orders", "function:declared")),
    Carrier("webhook", "place", lambda shop: replay(shop, "orders", "webhook")),
    Carrier("delayed", "dispatch", replay_reminders),
    Carrier("worker", "dispatch", lambda shop: replay(shop, **WORKER)),
    Carrier("run", "dispatch", lambda shop: retry_runs(shop, "run", set())),
    Carrier("once", "dispatch", lambda shop: retry_runs(shop, "once", UNKNOWN_OUTCOMES)),
    Carrier("timer", "dispatch"),
    Carrier("mail", "dispatch", resend_mail),
    Carrier("patient", "subscribe"),
    Carrier("failing", "subscribe", retry_subscriptions),
    Carrier("cancelled", "subscribe"),
    Carrier("welcome", "subscribe"),
    Carrier("trial", "subscribe"),
]
