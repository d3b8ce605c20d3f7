"""A second project, whose carriers wait with the default retries, as failed or cancelled runs, and as an actor."""

import carriers
import days
from clock import HOUR, seconds
from oracle import require
from release import entry, script, toml
from shop import Shop

WORKFLOWS = ["patient", "failing", "cancelled"]
# Each jump costs one attempt, so a night uses up nine of them.
NIGHT_HOURS = 9


def push_project(shop: Shop) -> None:
    project = {
        "name": "subscriptions",
        "functions": {"subscribe": entry("subscribe", private=True), "welcome": entry("welcome", topic="subscribers")},
        "workflows": {name: entry("workflows") for name in WORKFLOWS},
        "actors": {"Trial": entry("trial")},
    }
    folder = shop.folder / "subscriptions"
    folder.mkdir(exist_ok=True)
    (folder / "commons.toml").write_text(toml(project))
    form = {"title": "title", "weight": "weight", "weight_unit": 1, "price_unit": 0}
    for name in ["subscribe", "welcome", "workflows", "trial"]:
        (folder / f"{name}.js").write_text(script(f"subscriptions/{name}", partner=shop.partner.url, **form))
    shop.run("push", folder, token=shop.account.token)


def subscribe(shop: Shop, wait: str) -> None:
    push_project(shop)
    order = days.place(shop, seconds(wait or "10h"), is_sale=True)
    reply = carriers.send(shop, order, "subscribe")
    require(reply.code == 200, "the request subscribe failed", reply)
    order.acknowledged.add("subscribe")


def pass_night(shop: Shop, _: str) -> None:
    for _hour in range(NIGHT_HOURS):
        days.pass_time(shop, HOUR)


def finish(shop: Shop) -> None:
    """Once all lines have arrived, skips the bills of the cancelled runs, and checks what is left."""
    if not shop.oracle.has_subscriptions():
        return
    for run in shop.account.items("workflow.List", "runs", name="cancelled"):
        require('"bill" was requested after the cancellation' in run["error"], "a late step is not named", run)
        shop.account.call("workflow.Retry", name="cancelled", id=run["id"], skip=["bill"])
    shop.cluster.settle()
    actors = shop.account.items("actor.List", "actors", **{"class": "Trial"})
    require(not actors, "an actor that has cleared itself is still listed", actors)
    for name in WORKFLOWS:
        status = "cancelled" if name == "cancelled" else "completed"
        runs = shop.account.items("workflow.List", "runs", name=name)
        require(all(run["status"] == status for run in runs), f"a run is not {status}", runs)
