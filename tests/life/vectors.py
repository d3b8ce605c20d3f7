"""The invariant of vectors, and the steps that disturb the model. A record's score shows which vector it has."""

import math
from typing import Any

import carriers
import days
from clock import wait_while
from oracle import Order, require
from partner import embedding
from shop import Shop

Vector = list[float]

PAGE_MAX = 1000
SKETCHES: dict[str, Vector] = {str(n): [1, n, -n] for n in range(3)}
CAPTIONS = {str(n): {"short": f"Caption {n}", "long": f"The long caption {n}"} for n in range(3)}


def first_records() -> list[tuple[str, dict[str, Any]]]:
    sketches = [("sketches", {"id": key, "outline": outline}) for key, outline in SKETCHES.items()]
    return sketches + [("captions", {"id": key, **fields}) for key, fields in CAPTIONS.items()]


def texts(shop: Shop) -> dict[str, dict[str, str]]:
    """Returns the current text of each record, for each table with `from`."""
    release = shop.oracle.live
    titles = {str(order.n): order.record(release)[f"title{release.form.title}"] for order in shop.oracle.placed()}
    captions = {key: fields["long" if release.drops else "short"] for key, fields in CAPTIONS.items()}
    return {"orders": titles | {"summary": "Summary"}, "captions": captions}


def read_states(shop: Shop) -> dict[str, Any]:
    return {it["name"]: it["vectors"] for it in shop.account.call("db.DescribeDatabase", database="shop")["states"]}


def check_table(shop: Shop, table: str, expected: dict[str, Vector]) -> int:
    """Checks that each record has its expected vector or none, and returns how many have none."""
    if not expected:
        return 0
    near = [math.sqrt(at + 2) for at in range(len(next(iter(expected.values()))))]

    def search(**narrowed: Any) -> dict[str, float]:
        reply = shop.account.call("db.Search", table=f"shop/{table}", near=near, limit=PAGE_MAX, **narrowed)
        return {record["id"]: score for record, score in zip(reply["records"], reply["scores"], strict=True)}

    scores = search()
    rest = sorted(set(expected) - set(scores)) if len(scores) == PAGE_MAX else []
    for at in range(0, len(rest), 100):
        scores |= search(query="id in $ids", params={"ids": rest[at : at + 100]})
    for key, score in scores.items():
        require(key in expected, "a vector is left over", f"{table}/{key}")
        product = sum(a * b for a, b in zip(near, expected[key], strict=True))
        cosine = product / math.hypot(*near) / math.hypot(*expected[key])
        require(abs(score - cosine) < 1e-5, "a record has a wrong vector", f"{table}/{key}: {score} is not {cosine}")
    return len(expected) - len(scores)


def is_rebuilding(shop: Shop, table: str) -> bool:
    """During a rebuild, a caller's vector could be from either model, so a search with one is refused."""
    cluster, request = shop.cluster, {"table": f"shop/{table}", "near": [1]}
    reply = cluster.send_once(cluster.http[cluster.any_node()], "/v1/db/Search", request, shop.account.token, "")
    return bool(reply.code == 503 and reply.body["reason"] == "model_unavailable")


def check(shop: Shop) -> int:
    """Checks the vectors of an idle cluster, and returns how many records wait for theirs."""
    release, states = shop.oracle.live, read_states(shop)
    written = {"pictures": {str(order.n): order.shape() for order in shop.oracle.placed()}}
    if release.drops:
        outlines = shop.account.call("db.Read", table="shop/sketches", fields=["outline"])["records"]
        require(outlines == [{"id": key} for key in SKETCHES], "a dropped vector is served", outlines)
    else:
        written["sketches"] = SKETCHES
    for table, expected in written.items():
        require(not check_table(shop, table, expected), "a written vector is lost", f"{table}: {states[table]}")

    waiting = 0
    for table, current in texts(shop).items():
        if int(states[table]["waiting"]) and is_rebuilding(shop, table):
            waiting += int(states[table]["waiting"])
            continue
        states = read_states(shop)
        # A table keeps its model until it has the vectors of the new one, and has none before its first vector.
        model = states[table]["model"] or shop.model
        missing = check_table(shop, table, {key: embedding(model, text) for key, text in current.items()})
        is_counted = missing <= int(states[table]["waiting"])
        require(is_counted, "a record has no vector and does not wait", f"{table}: {missing}, {states[table]}")
        waiting += int(states[table]["waiting"])
    return waiting


def finish(shop: Shop) -> None:
    """Once the model works and the retries are due, every record must have the vector of its text under that model."""
    if shop.partner.is_model_down or any(it and it["paused"] for it in read_states(shop).values()):
        change_model(shop, "up")
    for table in texts(shop):
        # This search makes the table notice a new model.
        shop.account.call("db.Search", table=f"shop/{table}", near="Order")
    if any(it and int(it["waiting"]) for it in read_states(shop).values()):
        days.jump(shop, days.BACK_OFF)
    waiting, states = check(shop), read_states(shop)
    require(not waiting, "a record never gets its vector", states)
    require({states[table]["model"] for table in texts(shop)} == {shop.model}, "an old model is in use", states)


def change_model(shop: Shop, variant: str) -> None:
    """Takes the model `down`, brings it `up`, or chooses a `new` one. A sale then needs a vector."""
    require(variant in ("down", "up", "new"), "the step model needs down, up or new", variant)
    shop.partner.is_model_down = variant == "down"
    if variant == "new":
        shop.model += "+"
        shop.cluster.call("_.SetSetting", key="ai.embedding_model", value=shop.model)
    if variant == "up":
        days.pass_time(shop, days.BACK_OFF)
    days.place(shop, is_sale=True)


def lose_leader(shop: Shop, _: str) -> None:
    """Kills the database's leader while it waits for the vector of a text that has been edited since."""
    cluster = shop.cluster
    cluster.settle()

    def embedding_jobs() -> list[Any]:
        return cluster.call("_.Jobs", service="db", state="running")["jobs"]

    with shop.partner.model_lock:
        sale = Order(next(shop.numbers), shop.clock.now(), 0, True, {"place"})
        shop.oracle.orders[sale.n] = sale
        require(carriers.send(shop, sale, "place").code == 200, "the request place failed", sale)
        wait_while("the request to the model", lambda: not embedding_jobs())
        group = int(embedding_jobs()[0]["group"])
        days.send_requests(shop, sale)
        leader = next(it["leader"] for it in cluster.send("/status", None).body["groups"] if int(it["id"]) == group)
        # Nodes get their ids in the order of their first start.
        cluster.kill(int(leader) - 1)
    if shop.nodes == 1:
        cluster.start()
    wait_while("the vectors after the loss of a leader", lambda: int(read_states(shop)["orders"]["waiting"]), pause=0.5)
