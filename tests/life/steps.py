"""The steps of which a life consists, and its end."""

import logging
import re
from collections.abc import Callable
from dataclasses import dataclass, replace

import accounts
import arrivals
import carriers
import days
import departures
import invariants
import job_invariants
import jobs
import obstacles
import pushes
import subscriptions
import vectors
from clock import DAY, seconds, wait_while
from command import Interference
from oracle import Order, require
from release import RETRIES
from shop import Shop

Action = Callable[[Shop, str], None]


def order(shop: Shop, wait: str) -> None:
    days.place(shop, seconds(wait or "3d"))
    carriers.work(shop)


def outage(shop: Shop, _: str) -> None:
    """Jumps from one retry to the next, until the first order that the partner refuses has used up its attempts."""
    for _attempt in range(RETRIES["max_attempts"]):
        days.pass_time(shop, days.BACK_OFF)


def crash(shop: Shop, node: str) -> None:
    """Kills a node while an order's work is running. One of several nodes stays down during the next step."""
    shop.cluster.start()
    days.place(shop)
    shop.cluster.kill(int(node or 0) % shop.nodes)
    if shop.nodes == 1:
        shop.cluster.start()


def regroup(shop: Shop, _: str) -> None:
    """Spreads the data over more groups, while sales arrive."""
    shop.run("groups", "spread")

    def sell_while_regrouping() -> object:
        days.place(shop, is_sale=True)
        return shop.cluster.send("/status", None).body["regrouping"]

    wait_while("the regrouping", sell_while_regrouping, pause=0.5)


def add_records(shop: Shop, count: str) -> None:
    """Stores more sales than one batch of a migration has. They publish no events, to save time."""
    schema = shop.account.call("db.DescribeDatabase", database="shop")["tables"]
    require(not shop.oracle.live.form.price, "the step records must come before convert", count)
    silent = schema["orders"] | {"topic": "", "triggers": {}}
    shop.account.call("db.SetSchema", database="shop", tables=schema | {"orders": silent})
    for _ in range(int(count) // 50):
        sales = [Order(next(shop.numbers), 0, 0, True, {"place", "edit"}) for _ in range(50)]
        writes = [{"op": "create", "table": "orders", "record": sale.record(shop.oracle.live)} for sale in sales]
        writes.append({"op": "update", "table": "orders", "id": "summary", "increment": {"count": len(sales)}})
        shop.account.call("db.Transact", database="shop", writes=writes)
        pictures = [{"id": str(sale.n), f"shape{shop.oracle.live.form.title}": sale.shape()} for sale in sales]
        shop.account.call("db.Batch", table="shop/pictures", writes=[{"op": "create", "record": it} for it in pictures])
        shop.oracle.orders |= {sale.n: sale for sale in sales}
    shop.account.call("db.SetSchema", database="shop", tables=schema)


def start_traffic(shop: Shop, _: str) -> None:
    shop.has_traffic = True


PUSHES: dict[str, Action] = {
    "rename": pushes.rename,
    "fill": pushes.fill,
    "convert": pushes.convert,
    "drop": pushes.drop,
    "change-rule": pushes.change_rule,
    "replace-consumer": pushes.replace_consumer,
    "upgrade-package": pushes.upgrade_package,
}
OPERATIONS: dict[str, Action] = PUSHES | {
    "rollback": pushes.roll_back,
    "restore-account": accounts.restore_account,
    "restore-database": accounts.restore_database,
    "move": accounts.move,
    "suspend": accounts.suspend,
}
ACTIONS: dict[str, Action] = OPERATIONS | {
    "order": order,
    "wait": lambda shop, duration: days.pass_time(shop, seconds(duration)),
    "backup": accounts.back_up,
    "outage": outage,
    "subscribe": subscriptions.subscribe,
    "night": subscriptions.pass_night,
    "upgrade-runs": pushes.upgrade_runs,
    "quota": accounts.fill_quota,
    "crash": crash,
    "regroup": regroup,
    "refused-debit": obstacles.refuse_debit,
    "served-step": obstacles.retry_served_step,
    "archive": obstacles.archive_across_rename,
    "closed-table": obstacles.close_other_table,
    "new-users": arrivals.announce_users,
    "deleted-users": departures.delete_users,
    "jobs": jobs.add_customer,
    "undelete": jobs.undelete,
    "erase": jobs.erase,
    "rename-files": jobs.rename,
    "restore-jobs": jobs.restore,
    "busy-export": jobs.export_while_busy,
    "model": vectors.change_model,
    "lost-embedding": vectors.lose_leader,
    "backfill": pushes.backfill,
    "old-checkout": pushes.push_old_checkout,
    "push-newest": pushes.push_newest,
    "unique-index": pushes.add_unique_index,
    "records": add_records,
    "traffic": start_traffic,
}


@dataclass(frozen=True)
class Step:
    name: str
    argument: str
    stops: str

    @staticmethod
    def parse(word: str) -> "Step":
        found = re.fullmatch(r"([a-z-]+)(?::([\w-]+))?(?:@(each|\d+(?:,\d+)*))?", word)
        if not found or found[1] not in ACTIONS:
            raise ValueError(f"{word!r} is not NAME[:ARGUMENT][@STOPS] with one of the names {', '.join(ACTIONS)}")
        return Step(*found.groups(""))


def take(shop: Shop, step: Step) -> int:
    """Takes a step, and checks the invariants. Returns at how many writes its commands have stopped."""
    logging.debug("== %s", step)
    interference = Interference(probes_every_write=step.stops == "each")
    interference.kill_after = {int(number) for number in re.findall(r"\d+", step.stops)}
    if shop.has_traffic and step.name in [*PUSHES, "rollback", "push-newest", "unique-index"]:
        interference.traffic = lambda: days.sell(shop)
    shop.step, shop.interference = step.name, interference
    for waiting in shop.oracle.orders.values():
        waiting.met.add(step.name)
    if step.name in OPERATIONS:
        carriers.note_dead_letters(shop)

    ACTIONS[step.name](shop, step.argument)

    shop.step, shop.interference = "", Interference()
    if step.name != "crash":
        shop.cluster.start()
    days.retry_interrupted(shop)
    if step.name in OPERATIONS:
        days.place(shop, is_sale=True)
    shop.cluster.settle()
    invariants.check_all(shop)
    vectors.check(shop)
    job_invariants.check(shop)
    return interference.writes


def close_shop(shop: Shop) -> None:
    """Lets all work finish. The push that completes every change must then succeed, and no line may be missing."""
    logging.debug("== the end")
    shop.cluster.start()
    days.drain(shop)
    head = shop.oracle.head
    forms = {code: replace(head.form, price=getattr(head, code).price) for code in ["workflows", "trigger"]}
    last = replace(head, revision=head.revision + 1, **forms)
    if not pushes.push(shop, last):
        # A push that changes a table together with its consumer counts every event in the topic as waiting.
        require(shop.oracle.live.form != last.form, "a valid push is refused although no work waits", last)
        days.pass_time(shop, 8 * DAY)
        require(pushes.push(shop, last), "a valid push is refused although no work waits", last)
    for lacking, carrier in days.drain(shop):
        shop.report(lacking, carrier, "lost", "its line is missing, and no failed work is listed")
    subscriptions.finish(shop)
    invariants.check_all(shop)
    vectors.finish(shop)
    jobs.finish(shop)
    for cluster in shop.clusters:
        require(not cluster.panics(), "a node panicked", cluster.panics())
