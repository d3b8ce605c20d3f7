"""A third project, whose customers have jobs with files, numbers and a history, and the steps that use it."""

import base64
import copy
import random
import signal
import subprocess
import time
import uuid
from concurrent.futures import ThreadPoolExecutor
from http.client import HTTPConnection
from pathlib import Path
from typing import Any

import accounts
import command
import days
import job_invariants as checks
from clock import DAY, PATIENCE, wait_while
from job_invariants import CUSTOMERS, DATABASE, JOBS, KEEP, LATE, TOPIC, VISITS
from oracle import Job, require
from release import toml
from shop import ACCOUNT, Account, Erased, Shop

from cluster import OPERATOR

# A file with this many characters has two pieces.
LARGE = 300_000
# A node is killed within this many seconds after a call was sent to it.
CRASH_WITHIN = 0.1


def project(shop: Shop, renames: int) -> dict[str, Any]:
    common = {"topic": TOPIC, "history": {"keep": f"{KEEP // DAY}d"}}
    jobs = {
        "files": {f"photos{renames}": {"max": 5}},
        "renamed": {f"photos{old}": f"photos{old + 1}" for old in range(renames)},
        "numbers": {"number": {"format": "J-{n}"}},
        "references": {"customer": "customers cascade"},
    }
    visits = {"topic": TOPIC, "references": {"job": "jobs cascade"}}
    # The partner has no such path, so every event becomes a dead letter.
    failing = {"webhook_url": f"{shop.partner.url}/nowhere", "max_attempts": 1}
    return {
        "name": "fieldwork",
        "databases": {DATABASE: {"tables": {"customers": common, "jobs": common | jobs, "visits": visits}}},
        "topics": {TOPIC: {"groups": {"failing": failing}}},
    }


def run(shop: Shop, verb: str, *flags: str) -> command.Result:
    args = [verb, shop.folder / "fieldwork", *flags, "--token", shop.account.token]
    result = command.run(shop.cluster, args, shop.interference, lambda: checks.probe(shop))
    require(result.code in (0, None), f"a valid {verb} of the jobs failed", result.output)
    return result


def push(shop: Shop, renames: int) -> None:
    (shop.folder / "fieldwork").mkdir(exist_ok=True)
    (shop.folder / "fieldwork/commons.toml").write_text(toml(project(shop, renames)))
    while run(shop, "push").code is None:
        pass
    shop.oracle.file_renames = renames


def call(shop: Shop, variant: str, endpoint: str, /, **request: Any) -> Any:
    """With the variant `crash`, the node that has the call is killed meanwhile, and the caller retries."""
    cluster, request_id = shop.cluster, str(uuid.uuid4())
    if variant == "crash":
        cluster.start()
        node, path = cluster.any_node(), "/v1/" + endpoint.replace(".", "/")
        with ThreadPoolExecutor() as pool:
            pool.submit(cluster.send_once, cluster.http[node], path, request, shop.account.token, request_id)
            time.sleep(random.uniform(0, CRASH_WITHIN))
            cluster.kill(node)
        if shop.nodes == 1:
            cluster.start()
    reply = shop.account.send(endpoint, request, request_id)
    require(reply.code == 200, f"{endpoint} failed", reply)
    return reply.body


def store(shop: Shop, customer: str, variant: str = "") -> Any:
    content = f"{checks.secret(customer)} {uuid.uuid4()}"
    request = {"table": JOBS, "field": checks.file_field(shop.account), "name": "note.txt"}
    file = call(shop, variant, "db.StoreFile", **request, content=base64.b64encode(content.encode()).decode())["file"]
    shop.files[file["id"]] = content
    return file


def upload(shop: Shop, customer: str) -> Any:
    content = f"{checks.secret(customer)} {uuid.uuid4()}".ljust(LARGE)
    begun = shop.account.call("db.BeginUpload", table=JOBS, field=checks.file_field(shop.account), name="plan.txt")
    connection = HTTPConnection(shop.cluster.http[shop.cluster.any_node()], timeout=75)
    connection.request("PUT", checks.path_of(begun["url"]), content.encode(), {"Connection": "close"})
    with connection.getresponse() as response:
        require(response.status < 300, "an upload failed", response.read())
    shop.files[begun["id"]] = content
    return shop.account.call("db.FinishUpload", table=JOBS, id=begun["id"])["file"]


def create(shop: Shop, customer: str, files: list[Any], variant: str = "") -> str:
    record = {"customer": customer, "title": checks.secret(customer), checks.file_field(shop.account): files}
    key = call(shop, variant, "db.Create", table=JOBS, record=record)["id"]
    number = shop.account.call("db.Get", table=JOBS, id=key)["record"]["number"]
    require(number not in shop.job_numbers, "a number repeats", number)
    shop.job_numbers.add(number)
    require(number == f"J-{len(shop.job_numbers)}", "the numbers have a gap", number)
    shop.oracle.jobs[key] = Job(customer, number, [file["id"] for file in files])
    return key


def add_customer(shop: Shop, variant: str) -> None:
    """One job has a file replaced, and another is deleted. They share a file, and one upload stays unused.

    Each job has a visit, which has no history and is deleted.
    """
    if not shop.job_numbers:
        push(shop, 0)
    account, customer = shop.account, f"c{len(shop.job_numbers)}"
    account.call("db.Create", table=CUSTOMERS, record={"id": customer, "name": checks.secret(customer)})
    shared = store(shop, customer, variant)
    kept = create(shop, customer, [shared, store(shop, customer)], variant)
    deleted = create(shop, customer, [shared, store(shop, customer)])
    files = [shared, upload(shop, customer)]
    account.call("db.Update", table=JOBS, id=kept, record={checks.file_field(account): files})
    shop.oracle.jobs[kept].files = [file["id"] for file in files]
    for job in [kept, deleted]:
        account.call("db.Create", table=VISITS, record={"id": job, "job": job, "note": checks.secret(customer)})
    account.call("db.Delete", table=VISITS, id=kept)
    account.call("db.Delete", table=JOBS, id=deleted)
    shop.oracle.jobs[deleted].deleted = shop.clock.now()
    shop.uploads[store(shop, "nobody")["id"]] = shop.clock.now()
    shop.cluster.settle()
    for name, text in checks.readable(shop).items():
        require(checks.secret(customer) in text, f"a new record is not in the {name}", customer)


def undelete(shop: Shop, variant: str) -> None:
    """Brings back each deleted job that its history still has."""
    for key, job in shop.oracle.jobs.items():
        if job.deleted and shop.clock.now() < job.deleted + KEEP - LATE:
            call(shop, variant, "db.Undelete", table=JOBS, id=key)
            job.deleted = 0


def erase(shop: Shop, variant: str) -> None:
    """Erases the oldest customer. Nothing of theirs may be readable once the call has returned."""
    require(shop.oracle.jobs, "the step erase needs a customer from the step jobs", variant)
    customer = next(iter(shop.oracle.jobs.values())).customer
    jobs = [job for job in checks.read_jobs(shop.account).values() if job["customer"] == customer]
    links = [checks.path_of(file["url"]) for job in jobs for file in job["files"]]
    call(shop, variant, "db.Erase", table=CUSTOMERS, id=customer)
    shop.erased[customer] = Erased(shop.oracle.forget_customer(customer), links)
    checks.check_erased(shop)


def rename(shop: Shop, variant: str) -> None:
    """Renames the file field. With `undone`, a job is added under the new name, and the push is rolled back."""
    renames = shop.oracle.file_renames
    push(shop, renames + 1)
    if variant == "undone":
        shop.interference = command.Interference()
        add_customer(shop, "")
        run(shop, "rollback")
        shop.oracle.file_renames = renames


def restore(shop: Shop, variant: str) -> None:
    """Restores the database over itself, or with `copy` under another name."""
    require(shop.backup and shop.backup.oracle.jobs, "the step restore-jobs needs a backup with jobs", variant)
    flags = ["--database", DATABASE, *(["--as", "copy"] if variant == "copy" else [])]
    shop.refusals = set() if variant == "copy" else {"restoring"}
    report = accounts.restore_until_finished(shop, flags, lambda: checks.probe(shop), lambda: True)
    shop.refusals, shop.interference = set(), command.Interference()
    later, shop.oracle.jobs = shop.oracle.jobs, copy.deepcopy(shop.backup.oracle.jobs)
    if variant == "copy":
        checks.check_records(shop, checks.read_jobs(shop.account, "copy"))
        checks.listed_erasures(shop, report, "copy")
        shop.account.call("db.DropDatabase", database="copy")
        shop.oracle.jobs = later
    else:
        checks.erase_again(shop, report)
        push(shop, shop.oracle.file_renames)


def export_while_busy(shop: Shop, _: str) -> None:
    """Stops an export between `db` and `space`, while a customer comes or goes, and imports it as another account."""
    cluster = shop.cluster
    for change in [add_customer, erase]:
        export, name = shop.folder / f"export-{uuid.uuid4()}", f"copy-{uuid.uuid4().hex[:8]}"
        node = f"http://{cluster.http[cluster.any_node()]}"
        args = ["export", export, "--account", ACCOUNT, "--wait", "120", "--node", node, "--token", OPERATOR]
        with cluster.spawn(args, {}, stdout=subprocess.PIPE, stderr=subprocess.STDOUT) as process:
            while not (export / "space").exists() and process.poll() is None:
                time.sleep(0.001)
            process.send_signal(signal.SIGSTOP)
            try:
                change(shop, "")
                cluster.settle()
            finally:
                process.send_signal(signal.SIGCONT)
            output = process.communicate(timeout=PATIENCE)[0].decode()
        require(process.returncode == 0 and "warning" not in output, "the export of a busy account failed", output)
        check_import(shop, export, name)


def check_import(shop: Shop, export: Path, name: str) -> None:
    cluster = shop.cluster
    cluster.call("account.Create", account=name)
    account = Account(cluster, cluster.call("account.CreateToken", account=name, scopes=["*"])["secret"])
    shop.run("import", export, "--account", name, "--skip-taken")
    checks.check_links(shop, checks.read_jobs(account))
    checks.check_objects(shop, account, name)
    shop.run("account", "delete", name, "--yes")
    wait_while("the erasure of an account", lambda: cluster.call("_.Stored", account=name)["services"])


def finish(shop: Shop) -> None:
    """Once the histories have expired, only the files of the records may be left."""
    if shop.job_numbers:
        days.pass_time(shop, KEEP + 2 * LATE)
        checks.check_expiry(shop)
        checks.check(shop)
        add_customer(shop, "")
