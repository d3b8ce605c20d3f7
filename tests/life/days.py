"""What happens between operations: orders arrive, time passes, callers retry, and the operator repairs failed work."""

import carriers
import invariants
import job_invariants
from clock import DAY, HOUR, MINUTE
from oracle import Order, Violation, require
from shop import CALLERS, Shop

# Callers retry for this long, which is within the life of their request ids.
RETRY_WITHIN = 23 * HOUR
# This is just longer than an access token lasts.
RETRY_AFTER = 16 * MINUTE
# The worker connects at least this often, which is within the life of an event.
JUMP_MAX = 6 * DAY
# This is just longer than the longest back-off.
BACK_OFF = HOUR + 5 * MINUTE


def place(shop: Shop, wait: int = 0, is_sale: bool = False) -> Order:
    met = {prefix + name for name in shop.operations() for prefix in ["", "during-"]}
    order = Order(next(shop.numbers), shop.clock.now(), wait, is_sale, met=met)
    shop.oracle.orders[order.n] = order
    send_requests(shop, order)
    return order


def send_requests(shop: Shop, order: Order) -> None:
    """Sends those of an order's requests that have not succeeded yet."""
    for name in ["place", "edit"] if order.is_sale else ["place", "dispatch", *CALLERS]:
        if name in order.acknowledged:
            continue
        reply = carriers.send(shop, order, name)
        if reply.code == 200:
            order.acknowledged.add(name)
        elif reply.reason in shop.refusals or (shop.refusals and is_closed(shop)):
            return
        elif name not in CALLERS:
            raise Violation(f"the request {name} failed", f"order {order.n}: {reply}")
        elif not shop.is_refused({"n": order.n, "carrier": name}):
            shop.report(order, name, "refused", reply)


def is_closed(shop: Shop) -> bool:
    """Returns whether the step in progress has closed the table. A function does not always pass that on."""
    nothing = {"table": "shop/orders", "id": "summary", "record": {"is_sale": True}}
    return shop.account.send("db.Update", nothing).reason in shop.refusals


def recent_orders(shop: Shop) -> list[Order]:
    return [order for order in shop.oracle.orders.values() if shop.clock.now() < order.placed + RETRY_WITHIN]


def retry_interrupted(shop: Shop) -> None:
    """Retries the requests that an operation has refused."""
    for order in recent_orders(shop):
        if order.wait == 0:
            send_requests(shop, order)


def finish_requests(shop: Shop) -> None:
    """Lets the callers succeed. They also repeat the requests that have succeeded, as if the replies had been lost."""
    orders = [order for order in recent_orders(shop) if not order.are_callers_approved]
    if orders:
        jump(shop, RETRY_AFTER)
    for order in orders:
        order.are_callers_approved = True
        for name in sorted(order.acknowledged):
            reply = carriers.send(shop, order, name)
            # The restore of a database withdraws the replies that may rest on lost writes.
            is_withdrawn = reply.code == 422 and "restore-database" in order.met
            if reply.code != 200 and not is_withdrawn:
                shop.report(order, name, "lost reply", reply)
        send_requests(shop, order)


def jump(shop: Shop, seconds: float) -> None:
    """Moves the clock while nothing is running, and waits for the work that has become due."""
    shop.cluster.settle()
    shop.clock.jump(seconds)
    shop.cluster.settle()


def repair(shop: Shop) -> None:
    failed = [work for carrier in carriers.CARRIERS for work in carrier.repair(shop)]
    carriers.work(shop)
    if failed:
        shop.cluster.settle()


def pass_time(shop: Shop, seconds: float) -> None:
    """Lets time pass. Whenever an order has become due, the operator looks for failed work."""
    end = shop.clock.now() + seconds
    if any(end > order.placed + RETRY_WITHIN - HOUR for order in recent_orders(shop)):
        finish_requests(shop)
    while (now := shop.clock.now()) < end - 1:
        carriers.work(shop)
        until = min(end, now + JUMP_MAX)
        due = [order.due for order in shop.oracle.orders.values() if now < order.due < until]
        jump(shop, (min(due) + BACK_OFF if due else until) - now)
        if due:
            repair(shop)
    # A cluster that the account has left has now had its chance to repeat work.
    for former in shop.clusters[:-1]:
        former.stop()


def drain(shop: Shop) -> list[tuple[Order, str]]:
    """Lets all work finish, and returns the lines that never arrive."""
    finish_requests(shop)
    last = max((order.due for order in shop.oracle.orders.values()), default=0)
    if last > shop.clock.now():
        pass_time(shop, last + BACK_OFF - shop.clock.now())
    for _ in range(4):
        if not invariants.check_lines(shop):
            return []
        repair(shop)
        jump(shop, BACK_OFF)
    return invariants.check_lines(shop)


def probe(shop: Shop) -> None:
    """Uses the application while a command is stopped or has been killed. One order at a time may have to wait."""
    invariants.check_access(shop)
    job_invariants.probe(shop)
    retry_interrupted(shop)
    if len(shop.oracle.placed()) == len(shop.oracle.orders):
        place(shop)


def sell(shop: Shop) -> None:
    """Makes the next of the steady writes that go on while a command runs. Only a conversion may make one retry."""
    shop.cluster.retried.clear()
    waiting = [order for order in shop.oracle.orders.values() if order.is_sale and "edit" not in order.acknowledged]
    if waiting:
        send_requests(shop, waiting[0])
    else:
        place(shop, is_sale=True)
    require(not shop.cluster.retried, "a push has disturbed a write", shop.cluster.retried)
