"""The operations of an operator who follows the manual: backups, restores, moves and suspensions."""

import copy
import re
import uuid
from collections.abc import Callable
from dataclasses import replace
from typing import Any

import carriers
import command
import days
import invariants
import job_invariants
import pushes
from clock import DAY, MINUTE, seconds, wait_while
from oracle import require
from shop import ACCOUNT, USER, Account, Backup, Shop

from cluster import OPERATOR, Cluster

SUSPENDED = "account_suspended"


def run(shop: Shop, cluster: Cluster, args: list[Any], probe: Callable[[], None]) -> str | None:
    """Runs a command that must succeed unless it is killed. Returns its output if it has run to its end."""
    result = command.run(cluster, [*args, "--account", ACCOUNT, "--token", OPERATOR], shop.interference, probe)
    require(result.code in (0, None), f"commons {args[0]} failed", result.output)
    return result.output if result.code == 0 else None


def migration_secrets(shop: Shop) -> set[str]:
    return set(shop.account.items("secret.ListNotes", "keys", prefix="commons-project/migrations/"))


def back_up(shop: Shop, _: str = "") -> None:
    store = shop.folder / f"backup-{uuid.uuid4()}"
    carriers.work(shop)
    session = shop.account.call("user.SignIn", **USER)["session_id"]
    shop.cluster.settle()
    shop.run("backup", "create", "--to", store)
    shop.account.call("user.Logout", session_id=session)
    flags = ["--from", store, "--secret-file", shop.cluster.secret]
    shop.backup = Backup(flags, copy.deepcopy(shop.oracle), migration_secrets(shop), session)


def restore_until_finished(
    shop: Shop, flags: list[str], probe: Callable[[], None], may_repeat: Callable[[], bool]
) -> str | None:
    """Returns the report of the restore, unless the command was killed after its last write and is not repeated."""
    args = ["restore", *shop.backup.flags, *flags, "--replace"]
    report = run(shop, shop.cluster, args, probe)
    while report is None:
        # `commons doctor` advises repeating an unfinished restore with its exact point.
        if unfinished := shop.cluster.call("_.Restores")["unfinished"]:
            report = run(shop, shop.cluster, [*args, "--at", unfinished[0]["point"]], probe)
        elif may_repeat():
            report = run(shop, shop.cluster, args, probe)
        else:
            break
    return report


def restore(shop: Shop, flags: list[str], refusal: str, rewind: Callable[[Backup], bool]) -> str | None:
    """Restores the last backup. When its data first serves, `rewind` resets the oracle and says if orders can go on."""
    if shop.backup is None:
        back_up(shop)
    # This record is in no backup, so it tells the old data from the restored data.
    marker = {"table": "shop/posts", "id": str(uuid.uuid4())}
    shop.account.call("db.Create", table=marker["table"], record={"id": marker["id"], "code": marker["id"]})
    is_rewound = False
    is_usable = True

    def is_serving() -> bool:
        nonlocal is_rewound, is_usable
        reply = shop.account.send("db.Read", marker)
        require(reply.code == 200 or reply.reason == refusal, "a restore serves partial data", reply)
        if reply.code == 200 and not reply.body["records"] and not is_rewound:
            is_rewound = True
            is_usable = rewind(shop.backup)
            if is_usable:
                invariants.check_records(shop)
        return reply.code == 200

    def probe() -> None:
        if is_serving() and is_usable:
            days.probe(shop)

    shop.refusals = {refusal}
    report = restore_until_finished(shop, flags, probe, lambda: not is_rewound)
    require(is_serving() and is_rewound, "a finished restore does not serve its data", flags)
    shop.refusals = set()
    return report


def restore_account(shop: Shop, _: str) -> None:
    def rewind(backup: Backup) -> bool:
        later, shop.oracle = shop.oracle, copy.deepcopy(backup.oracle)
        for order in shop.oracle.orders.values():
            order.met |= later.orders[order.n].met
        refreshed = shop.account.send("user.Refresh", {"session_id": backup.session})
        require(refreshed.code != 200, "a restore has revived a session", refreshed)
        return True

    job_invariants.erase_again(shop, restore(shop, [], SUSPENDED, rewind))
    shop.cluster.call("_.ResumeTimers", account=ACCOUNT)


def restore_database(shop: Shop, variant: str) -> None:
    """Restores the database, pushes the project again, and sends the lost writes again."""
    oracle = shop.oracle
    if variant == "twice" and (first := shop.backup):
        shop.run("restore", *first.flags, "--account", ACCOUNT, "--database", "shop", "--replace")
        back_up(shop)
        shop.backup = replace(first, flags=shop.backup.flags)

    def rewind(backup: Backup) -> bool:
        lost = [order for order in oracle.orders.values() if order.n not in backup.oracle.orders]
        for order in lost:
            order.acknowledged -= {"place", "edit"}
            order.met.add("lost-write")
        if backup.oracle.live != oracle.live:
            return False
        resend_lost_writes(shop)
        return True

    restore(shop, ["--database", "shop"], "restoring", rewind)
    shop.interference = command.Interference()
    if shop.backup.oracle.live != oracle.live or migration_secrets(shop) != shop.backup.migrations:
        push_after_restore(shop)
        resend_lost_writes(shop)


def push_after_restore(shop: Shop) -> None:
    oracle = shop.oracle
    # The database has not received the later renames, so they must be declared.
    oldest_title = min(oracle.head.oldest_title, shop.backup.oracle.live.oldest_title)
    release = replace(oracle.head, oldest_title=oldest_title)
    made = pushes.commit(shop, release)
    result = pushes.try_push(shop, shop.backup.oracle.live, release, "--rerun")
    # The push names the secrets of the migrations that it will not repeat by itself.
    for _ in release.migrations:
        named = migration_secrets(shop) & set(re.findall(r"[\w/-]+", result.output))
        if not named:
            break
        for key in named:
            shop.account.call("secret.DeleteNote", key=key)
        result = pushes.try_push(shop, shop.backup.oracle.live, release, "--rerun")
    require(result.code == 0, "a push after a restore failed", result.output)
    oracle.head = release
    oracle.releases = [release]
    shop.commits.append((release, made))


def resend_lost_writes(shop: Shop) -> None:
    for order in shop.oracle.orders.values():
        if "place" in order.acknowledged:
            continue
        reply = carriers.send(shop, order, "place")
        if reply.code == 422:
            # The function may have had other effects, so its write is repeated by hand.
            order.generation += 1
            reply = carriers.send(shop, order, "place")
        require(reply.code == 200, "a lost write cannot be sent again", f"order {order.n}: {reply}")
        order.acknowledged.add("place")
        if order.is_sale:
            days.send_requests(shop, order)


def move(shop: Shop, _: str) -> None:
    """Moves the account to a new cluster. The old one runs until time has passed, and must do none of its work."""
    target = shop.new_account()
    shop.refusals = {SUSPENDED}
    while True:
        export = shop.folder / f"export-{uuid.uuid4()}"
        args = ["export", export, "--suspend", "--wait", "120"]
        if run(shop, shop.cluster, args, lambda: days.probe(shop)) is not None:
            break

    def probe() -> None:
        if shop.account is target or is_serving_data(target):
            shop.account = target
            # Once it serves anything, it must serve everything.
            shop.refusals = set()
            for endpoint, request in [("db.Read", {"table": "shop/orders"}), ("user.Read", {"id": "ann"})]:
                require(target.send(endpoint, request).code == 200, "an import serves partial data", endpoint)
            days.retry_interrupted(shop)
            invariants.check_all(shop)
            days.probe(shop)

    if run(shop, target.cluster, ["import", export], probe) is None and shop.account is not target:
        run(shop, target.cluster, ["import", export, "--replace"], probe)
        set_suspended(shop, target, False)
    target.cluster.call("_.ResumeTimers", account=ACCOUNT)
    shop.account, shop.refusals = target, set()


def is_serving_data(account: Account) -> bool:
    stored = account.cluster.call("_.Stored", account=ACCOUNT)["services"]
    return bool(stored) and account.send("wallet.Balance", {}).reason != SUSPENDED


def set_suspended(shop: Shop, account: Account, suspended: bool) -> None:
    account.cluster.call("account.Update", account=ACCOUNT, suspended=suspended)

    def disagrees() -> bool:
        return any((account.send("wallet.Balance", {}).reason == SUSPENDED) != suspended for _ in range(shop.nodes))

    wait_while("every node to learn of the change", disagrees, pause=0.3)


def suspend(shop: Shop, duration: str) -> None:
    """Suspends the account just after an order, so that some of its work is running."""
    days.place(shop)
    set_suspended(shop, shop.account, True)
    wait_while("the running jobs", shop.cluster.running_jobs)
    shop.clock.jump(seconds(duration or "12h"))
    for path, request in [("db.Read", {"table": "shop/posts"}), ("/apps/site/", None)]:
        reply = shop.send_as_user(path, request)
        require(reply.code != 200, "a suspended account serves", path)
    set_suspended(shop, shop.account, False)


def fill_quota(shop: Shop, _: str) -> None:
    """Keeps the wallet over its storage quota for four days, so that work is refused halfway."""
    days.finish_requests(shop)
    shop.cluster.settle()

    def set_quota(size: int) -> None:
        def is_full() -> bool:
            return shop.account.send("wallet.Create", {}).reason == "storage_quota"

        shop.cluster.call("account.Update", account=ACCOUNT, quotas=[{"service": "wallet", "bytes": size}])
        wait_while("the quota", lambda: any(is_full() != bool(size) for _ in range(shop.nodes)), pause=0.5)

    set_quota(1)
    for by in [4 * DAY, MINUTE, MINUTE]:
        shop.clock.jump(by)
        shop.cluster.settle_held()
    set_quota(0)
