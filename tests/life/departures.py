"""A step in which users are deleted, and their records must go whatever happens to the database meanwhile."""

import json
from typing import Any

import accounts
import days
from clock import DAY, wait_while
from oracle import require
from shop import ACCOUNT, USER, Shop

from cluster import Reply

TABLES = {"members": {"ids": "users"}, "notes": {"references": {"author": "members cascade"}}}
# Each user is named after the state of the table at their deletion.
USERS = ["closed", "full", "restoring", "copied", "left-out", "staying"]


def sign_up(shop: Shop, user: str) -> Reply:
    return shop.account.send("user.Create", USER | {"id": user, "username": user, "email": f"{user}@example.com"})


def require_members(shop: Shop, database: str, gone: set[str]) -> None:
    shop.cluster.settle()
    members = set(shop.account.records(f"{database}/members"))
    authors = {note["author"] for note in shop.account.records(f"{database}/notes").values()}
    require(members == authors == set(USERS) - gone, "the records of users are wrong", (database, members, authors))


def restore(shop: Shop, *flags: str) -> Any:
    output = shop.run("restore", *shop.backup.flags, "--account", ACCOUNT, "--database", "club", *flags, "-o", "json")
    return json.loads(output[output.index("{") :])


def set_quota(shop: Shop, size: int) -> None:
    def is_full() -> bool:
        return shop.account.send("db.Create", {"table": "filler", "record": {"n": 1}}).reason == "storage_quota"

    shop.cluster.call("account.Update", account=ACCOUNT, quotas=[{"service": "db", "bytes": size}])
    wait_while("the quota", lambda: any(is_full() != bool(size) for _ in range(shop.nodes)), pause=0.5)


def delete_while_writes_are_refused(shop: Shop) -> None:
    conversion = {"table": "club/members", "name": "other/1"}
    shop.account.call("db.Convert", **conversion, step="begin")
    shop.account.call("user.Delete", id="closed")
    require_members(shop, "club", {"closed"})
    shop.account.call("db.Convert", **conversion, step="cancel")

    set_quota(shop, 1)
    shop.account.call("user.Delete", id="full")
    wait_while("a deletion in a full account", lambda: "full" in shop.account.records("club/members"))
    set_quota(shop, 0)
    days.pass_time(shop, days.BACK_OFF)


def delete_around_restores(shop: Shop) -> None:
    """A restore lists the records of earlier deletions and keeps them, but a deletion that it has delayed goes on."""
    begin = {"database": "club", "replace": True}
    shop.cluster.call("_.RestoreStep", account=ACCOUNT, endpoint="db.BeginDatabaseRestore", request=begin)
    shop.account.call("user.Delete", id="restoring")
    listed = restore(shop, "--replace")["records_without_users"]["members"]
    require(set(listed) - {"restoring"} == {"closed", "full"}, "a restore lists the wrong records", listed)
    days.pass_time(shop, days.BACK_OFF)
    require_members(shop, "club", {"restoring"})

    restore(shop, "--as", "copy")
    shop.account.call("user.Delete", id="copied")
    require_members(shop, "copy", {"copied"})


def delete_while_left_out(shop: Shop) -> None:
    shop.account.call("db.SetSchema", database="club", tables={})
    shop.account.call("user.Delete", id="left-out")
    accounts.back_up(shop)
    accounts.restore_account(shop, "")
    accounts.move(shop, "")
    days.pass_time(shop, 9 * DAY)
    reply = sign_up(shop, "left-out")
    require(reply.reason == "in_flight", "a new user inherits records", reply)
    shop.account.call("db.SetSchema", database="club", tables=TABLES)
    days.pass_time(shop, days.BACK_OFF)
    require_members(shop, "club", {"restoring", "copied", "left-out"})
    reply = sign_up(shop, "left-out")
    require(reply.code == 200, "an id stays reserved", reply)


def delete_users(shop: Shop, _: str) -> None:
    shop.account.call("db.SetSchema", database="club", tables=TABLES)
    for user in USERS:
        require(sign_up(shop, user).code == 200, "a sign-up failed", user)
        shop.account.call("db.Create", table="club/members", record={"id": user})
        # One cascade is large enough to need timers.
        writes = [{"op": "create", "record": {"author": user}}] * 50
        for _batch in range(5 if user == "full" else 1):
            shop.account.call("db.Batch", table="club/notes", writes=writes)
    accounts.back_up(shop)
    delete_while_writes_are_refused(shop)
    delete_around_restores(shop)
    delete_while_left_out(shop)
