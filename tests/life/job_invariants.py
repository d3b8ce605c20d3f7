"""Checks the files, numbers and erasures of the jobs. README.md states the invariants."""

import base64
import json
import re
from datetime import datetime
from typing import Any
from urllib.parse import urlsplit

from clock import DAY, MINUTE
from oracle import require
from shop import ACCOUNT, Account, Shop

from cluster import Cluster

DATABASE = "field"
CUSTOMERS, JOBS, VISITS = f"{DATABASE}/customers", f"{DATABASE}/jobs", f"{DATABASE}/visits"
TOPIC = "fieldwork"
KEEP = 5 * DAY
# An upload that no record takes is deleted after this time.
UNUSED_FOR = 2 * DAY
# Expired entries of a history are deleted in batches, so one can stay this long.
LATE = 2 * MINUTE


def secret(customer: str) -> str:
    """Returns the text that is in all records and files of a customer."""
    return f"<secret of {customer}>"


def file_field(account: Account, database: str = DATABASE) -> str:
    [name] = account.call("db.DescribeDatabase", database=database)["tables"]["jobs"]["files"]
    return name


def read_jobs(account: Account, database: str = DATABASE) -> dict[str, Any]:
    """Returns the jobs by their ids. Each has its files, with their links, as `files`."""
    field = file_field(account, database)
    records = account.items("db.Read", "records", table=f"{database}/jobs", links=[field], limit=1000)
    return {it["id"]: it | {"files": it[field]} for it in records}


def read_history(account: Account, database: str = DATABASE) -> list[Any]:
    tables = [f"{database}/{table}" for table in ["customers", "jobs"]]
    return [change for table in tables for change in account.items("db.History", "changes", table=table)]


def path_of(url: str) -> str:
    return urlsplit(url)._replace(scheme="", netloc="").geturl()


def stored_files(cluster: Cluster, account: str) -> list[str]:
    """Returns the id of the file in each object that `space` has."""
    request = {"account": account, "endpoint": "space.RecordFileNames", "request": {"limit": 1000}}
    return sorted(name.split("/")[3] for name in cluster.call("_.RestoreStep", **request)["response"]["names"])


def probe(shop: Shop) -> None:
    """Checks, while a command is stopped, that the jobs are either refused or have all their files."""
    if not shop.oracle.jobs:
        return
    reply = shop.account.send("db.Read", {"table": JOBS, "limit": 1000})
    require(reply.code == 200 or reply.reason in shop.refusals, "the jobs cannot be read", reply)
    for job in reply.body.get("records", []):
        for file in (file for value in job.values() if isinstance(value, list) for file in value):
            read = shop.account.send("db.ReadFile", {"table": JOBS, "id": job["id"], "file": file["id"]})
            is_whole = read.code == 200 and base64.b64decode(read.body["content"]).decode() == shop.files[file["id"]]
            require(is_whole or read.reason in shop.refusals, "a readable record lacks a file", (job, read.code))


def check_links(shop: Shop, jobs: dict[str, Any]) -> None:
    for job in jobs.values():
        for file in job["files"]:
            served = shop.cluster.send(path_of(file.get("url", "/")), None, "")
            require(served.body == shop.files[file["id"]], "a readable record lacks a file", (job, served.code))


def check_records(shop: Shop, jobs: dict[str, Any]) -> None:
    found = {key: (it["customer"], it["number"], [file["id"] for file in it["files"]]) for key, it in jobs.items()}
    promised = {key: (it.customer, it.number, it.files) for key, it in shop.oracle.jobs.items() if not it.deleted}
    require(found == promised, "the jobs are wrong", f"{found} instead of {promised}")
    check_links(shop, jobs)


def check_objects(shop: Shop, account: Account, name: str = ACCOUNT) -> None:
    """Checks that `space` has each file of a record or a history once, and otherwise only recent uploads."""
    held = {file["id"] for job in read_jobs(account).values() for file in job["files"]}
    for change in read_history(account):
        held |= {file["id"] for value in change["old"].values() if isinstance(value, list) for file in value}
    waiting = {file for file, at in shop.uploads.items() if shop.clock.now() < at + UNUSED_FOR + LATE}
    stored = stored_files(shop.cluster, name)
    require(held <= set(stored), "a file of a record or a history is missing", held - set(stored))
    used = [file for file in stored if file not in waiting - held]
    require(used == sorted(held), "a file outlives its last record and its history", (used, held))


def check_expiry(shop: Shop) -> None:
    for change in read_history(shop.account):
        age = shop.clock.now() - datetime.fromisoformat(change["at"]).timestamp()
        require(age < KEEP + LATE, "an entry outlives its history", change)


def readable(shop: Shop) -> dict[str, str]:
    """Returns all that each kind of endpoint serves."""
    account = shop.account
    sources = {
        "records": account.items("db.ExportDatabase", "records", database=DATABASE),
        "history": read_history(account),
        "topic": account.call("event.Read", topic=TOPIC, limit=1000)["events"],
        "dead letters": account.items("event.DeadLetters", "dead_letters", topic=TOPIC),
    }
    return {name: json.dumps(items) for name, items in sources.items()}


def check_erased(shop: Shop) -> None:
    served = readable(shop)
    for customer, erased in shop.erased.items():
        for name, text in served.items():
            require(secret(customer) not in text, f"an erased record is in the {name}", customer)
        for path in erased.links:
            require(shop.cluster.send(path, None, "").code != 200, "a link serves an erased file", customer)
        for table, key in [(CUSTOMERS, customer), *((JOBS, job) for job in erased.jobs)]:
            reply = shop.account.send("db.Undelete", {"table": table, "id": key})
            require(reply.code == 404, "an erased record can be brought back", (key, reply))


def check(shop: Shop) -> None:
    if not shop.job_numbers:
        return
    check_records(shop, read_jobs(shop.account))
    check_objects(shop, shop.account)
    check_erased(shop)


def listed_erasures(shop: Shop, report: str, database: str) -> set[str]:
    """Returns the customers whose erasure a restore has undone, and checks that its report names each."""
    listed = set(re.findall(rf"commons call db Erase --table {database}/customers --id (\S+)", report))
    undone = {job.customer for job in shop.backup.oracle.jobs.values()} & set(shop.erased)
    require(undone <= listed <= set(shop.erased), "a restore lists the wrong erasures", f"{undone}: {report}")
    return listed


def erase_again(shop: Shop, report: str | None) -> None:
    """Follows the report of a restore. There is none if the command was killed after its last write."""
    for customer in set(shop.erased) if report is None else listed_erasures(shop, report, DATABASE):
        shop.account.call("db.Erase", table=CUSTOMERS, id=customer)
        shop.oracle.forget_customer(customer)
