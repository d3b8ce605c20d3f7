"""Compares what the account serves with the oracle. README.md states the invariants."""

import json
from collections import Counter
from typing import Any

from carriers import CARRIERS
from oracle import Order, require
from partner import Line
from release import numbered
from shop import CALLERS, Account, Shop

# No end user may read or write this value.
MARKED = "marked"
WITH_DEPOSITS = [*CALLERS, "trigger", "declared", "patient", "failing", "cancelled", "welcome"]


def wallet(account: Account) -> list[Line]:
    return [json.loads(it["reference"]) for it in account.items("wallet.Transactions", "transactions", limit=1000)]


def check_lines(shop: Shop) -> list[tuple[Order, str]]:
    """Checks that no line is repeated or wrong, and returns the promised lines that are still missing."""
    orders = shop.oracle.orders
    # The partner also has the lines of the orders that a restore has undone.
    lines = wallet(shop.account) + [line for line in shop.partner.ledger() if line["n"] in orders]
    counts = Counter((line["n"], line["carrier"], "deposit" in line) for line in lines)
    for line in lines:
        require(line["n"] in orders, "a line has no order", line)
        order, carrier = orders[line["n"]], line["carrier"]
        if counts[order.n, carrier, "deposit" in line] > 1:
            shop.report(order, carrier, "repeated", line)
        if carrier in WITH_DEPOSITS and not counts[order.n, carrier, True]:
            shop.report(order, carrier, "lost deposit", line)
        for name, value in order.values().items():
            if line.get(name, value) != value:
                shop.report(order, carrier, f"wrong {name}", line)
    return [
        (order, carrier.name)
        for order in orders.values()
        for carrier in CARRIERS
        if order.has_promised(carrier.request) and not counts[order.n, carrier.name, False]
    ]


def check_records(shop: Shop) -> None:
    """Checks that the tables have each acknowledged write once, in the form of the release that is serving."""
    release, orders = shop.oracle.live, shop.oracle.placed()
    records = shop.account.records("shop/orders")
    summary = records.pop("summary", {})
    ids = {str(order.n) for order in orders}
    require(set(records) == ids, "records are lost or left over", sorted(set(records) ^ ids))
    unit = 10**release.form.price
    gone = numbered("note", release.drops - 1) + (["city"] if release.form.price else [])
    for order in orders:
        record = records[str(order.n)]
        paid = {"paid": order.n * unit} if "paid" in record else {}
        check_fields(record, order.record(release) | paid | dict.fromkeys(gone))
    weights = {name: summary.get("last", 0) * weight for name, weight in release.weight_units().items()}
    fees = dict.fromkeys(numbered("fee", release.form.price)[1:], unit)
    check_fields(summary, {"count": len(orders)} | weights | fees)
    if release.form.price:
        cities = {key: place["city"] for key, place in shop.account.records("shop/places").items()}
        require(cities == {key: f"City {key}" for key in ids}, "a split table is wrong", cities)
    entries = shop.account.records("main/entries", "my-points.db")
    for order in orders:
        if "package" in order.acknowledged:
            check_fields(entries.get(str(order.n), {}), dict.fromkeys(numbered("points", release.package), order.n))


def check_fields(record: dict[str, Any], expected: dict[str, Any]) -> None:
    for name, value in expected.items():
        require(record.get(name) == value, "a record is wrong", f"{name} should be {value!r} in {record}")


def check_access(shop: Shop) -> None:
    """Tries, as an end user, what neither the old nor the intended release admits."""
    releases = shop.serving()
    is_at_rest = shop.intended is None and not shop.refusals

    def read(table: str) -> list[Any]:
        reply = shop.send_as_user("db.Read", {"table": table, "limit": 100})
        records = reply.body["records"] if reply.code == 200 else []
        require(records or not is_at_rest, "an end user is locked out", f"{table}: {reply}")
        return records

    for post in read("shop/posts"):
        require(any(post["rank"] >= it.rule for it in releases), "an end user read a hidden record", post)
    for profile in read("shop/profiles"):
        require(MARKED not in profile.values(), "an end user read a hidden field", profile)

    for release in set(releases):
        post = dict.fromkeys(release.roles(), "guest")
        grade = f"grade{release.form.title}"
        for endpoint, request in [
            ("db.Create", {"table": "shop/posts", "record": post | {release.roles()[-1]: MARKED}}),
            ("db.Update", {"table": "shop/profiles", "id": "0", "record": {grade: MARKED}}),
        ]:
            reply = shop.send_as_user(endpoint, request)
            require(reply.code != 200, "an end user wrote a guarded field", request)
            require(reply.code < 500 or not is_at_rest, "a guarded write failed instead of being refused", reply)


def check_site(shop: Shop) -> None:
    page = shop.cluster.send("/apps/site/", None, "")
    pages = [f"title{it.form.title} weight{it.form.weight}" for it in shop.serving()]
    require(page.code == 200 and page.body in pages, "the site serves the wrong release", page)


def check_all(shop: Shop) -> None:
    check_lines(shop)
    check_records(shop)
    check_access(shop)


def definitions(account: Account) -> dict[str, Any]:
    """Returns what a refused command must leave as it is, beside the data."""
    return {
        "tables": account.call("db.DescribeDatabase", database="shop")["tables"],
        "functions": {it["name"]: it["version"] for it in account.items("function.List", "functions")},
        "workflows": [account.call("workflow.Describe", name=name)["source"] for name in ["run", "once"]],
        "actors": account.items("actor.Classes", "classes"),
        "package": account.call("package.Read", name="my-points")["interface"],
        "api": account.call("package.Read", name="shop-api")["interface"],
        "secrets": account.items("secret.List", "keys"),
        "notes": account.items("secret.ListNotes", "keys"),
    }
