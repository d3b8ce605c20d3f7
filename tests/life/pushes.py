"""The operations of a developer who follows the manual, and passes `--force` only as `try_push` describes."""

import json
import os
import re
import shutil
import subprocess
from dataclasses import replace
from pathlib import Path
from typing import Any

import command
import days
import invariants
import pins
from clock import wait_while
from oracle import require
from release import Release, files, script
from shop import Shop


def folder(shop: Shop) -> Path:
    return shop.folder / "project"


def git(shop: Shop, *args: str) -> str:
    author = ["-c", "user.name=Developer", "-c", "user.email=developer@example.com"]
    env = {"PATH": os.environ["PATH"], "GIT_CONFIG_NOSYSTEM": "1"}
    ran = subprocess.run(["git", *author, *args], cwd=folder(shop), env=env, check=True, capture_output=True, text=True)
    return ran.stdout.strip()


def commit(shop: Shop, release: Release) -> str:
    for name in ["migrations", "services"]:
        shutil.rmtree(folder(shop) / name, ignore_errors=True)
    for name, text in files(release, shop.partner.url).items():
        path = folder(shop) / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(text)
    git(shop, "init", "--initial-branch=main")
    git(shop, "add", "--all")
    git(shop, "commit", "--allow-empty", "--message", "Change the shop")
    return git(shop, "rev-parse", "HEAD")


def probe(shop: Shop) -> None:
    invariants.check_site(shop)
    days.probe(shop)
    wait_while("the order's jobs", shop.cluster.running_jobs)


def run(shop: Shop, verb: str, *flags: str) -> command.Result:
    args = [verb, folder(shop), *flags, "--token", shop.account.token]
    return command.run(shop.cluster, args, shop.interference, lambda: probe(shop))


def require_unchanged(shop: Shop, before: dict[str, Any], verb: str, result: command.Result) -> None:
    changed = [name for name, now in invariants.definitions(shop.account).items() if now != before[name]]
    require(not changed, f"a refused {verb} changed the account", f"{changed}\n{result.output}")


def flags_of(shop: Shop, release: Release) -> list[str]:
    """A consumer that comes back must get the events that have waited for it."""
    may_come_back = release.consumer > shop.oracle.live.consumer
    return ["--prune", *(["--waiting-events", "deliver"] if may_come_back else [])]


def try_push(shop: Shop, old: Release, release: Release, *more: str) -> command.Result:
    """Pushes to a database that has the release `old`.

    A push cannot know which fields pinned runs use. If they are its only objection, and the developer knows that they
    use none of those that change, the push is forced and the runs are upgraded.
    """
    flags = [*flags_of(shop, release), *more]
    if not pins.may_be_overridden(shop, old, release):
        return run(shop, "push", *flags)
    before = invariants.definitions(shop.account)
    result = run(shop, "push", *flags)
    if pins.are_only_objection(result):
        require_unchanged(shop, before, "push", result)
        result = run(shop, "push", *flags, "--force")
        if result.code == 0:
            pins.upgrade_safely(shop)
    return result


def attempt(shop: Shop, verb: str, *flags: str) -> bool:
    """Runs a command that may be refused, and repeats it after a kill. Returns whether it has succeeded."""
    before = invariants.definitions(shop.account)
    history = read_history(shop) if shop.interference.kill_after else []
    result = run(shop, verb, *flags)
    while result.code is None:
        after_kill = read_history(shop)
        # Repeating a finished rollback would undo one more release.
        if verb == "rollback" and count_rollbacks(after_kill) != count_rollbacks(history):
            return True
        result = run(shop, verb, *flags)
        # A command that was killed before it began its release can still be refused.
        has_begun = after_kill != history
        require(result.code in (0, None) or not has_begun, f"an interrupted {verb} cannot be finished", result.output)
    if result.code != 0:
        require(result.code in (1, 2), f"a {verb} crashed", result.output)
        require_unchanged(shop, before, verb, result)
    return result.code == 0


def read_history(shop: Shop) -> list[Any]:
    return json.loads(shop.run("releases", "-o", "json", token=shop.account.token))["releases"]


def count_rollbacks(releases: list[Any]) -> int:
    return sum(release["status"] == "rolled_back" for release in releases)


def intend(shop: Shop, release: Release) -> None:
    shop.intended = release
    for order in shop.oracle.orders.values():
        order.met |= shop.operations()
    old, new = ((it.form.price, it.form.weight, it.drops, it.package) for it in (shop.oracle.live, release))
    if old != new:
        shop.refusals = {"migrating"}


def conclude(shop: Shop) -> None:
    shop.intended, shop.refusals = None, set()
    invariants.check_site(shop)
    days.retry_interrupted(shop)


def push(shop: Shop, release: Release) -> bool:
    """Pushes a release. It may be refused only for waiting work with copies of records, or for runs that it breaks."""
    oracle, live = shop.oracle, shop.oracle.live
    # A rename stays declared until the account has received it.
    release = replace(release, oldest_title=min(release.oldest_title, live.form.title))
    made = commit(shop, release)
    intend(shop, release)
    changes_readers = (release.workflows, release.trigger) != (live.workflows, live.trigger)
    if changes_readers or (pins.are_endangered(shop, live, release) and pins.exist(shop)):
        is_done = attempt(shop, "push", *flags_of(shop, release))
    else:
        while (result := try_push(shop, live, release)).code is None:
            pass
        require(result.code == 0, "a valid push failed", result.output)
        is_done = True
    if is_done:
        oracle.releases += [release] if release != live else []
        oracle.head = release
        shop.commits.append((release, made))
    conclude(shop)
    return is_done


def push_broken(shop: Shop, release: Release) -> str:
    """Pushes a release that must fail its checks, uses the application afterwards, and returns the push's output."""
    commit(shop, release)
    intend(shop, release)
    while (result := try_push(shop, shop.oracle.live, release)).code is None:
        pass
    require(result.code == 1, "a broken release was not rejected", result.output)
    shop.intended = None
    # Only a conversion in place keeps its table closed after a failure.
    if release.form.price == shop.oracle.live.form.price:
        shop.refusals = set()
    probe(shop)
    if not shop.refusals:
        invariants.check_records(shop)
    return result.output


def release_change(shop: Shop, variant: str, release: Release) -> bool:
    """With `unhealthy`, a first attempt fails. With `at-once`, all code changes together with the table."""
    if variant == "at-once":
        release = replace(release, workflows=release.form, trigger=release.form)
    # Code that uses the price cannot wait for a later push.
    for code in ["workflows", "trigger"]:
        if (form := getattr(release, code)).price is not None:
            release = replace(release, **{code: replace(form, price=release.form.price)})
    if variant == "unhealthy":
        push_broken(shop, replace(release, is_healthy=False))
    return push(shop, release)


def update_consumers(shop: Shop) -> None:
    """Lets the workflows and then the trigger use the newest fields, and ends the renames that no code needs."""
    for code in ["workflows", "trigger"]:
        head = shop.oracle.head
        updated = replace(head, **{code: replace(head.form, price=getattr(head, code).price)})
        release = replace(updated, oldest_title=min(updated.workflows.title, updated.trigger.title))
        is_done = release == head or push(shop, release)
        # Pinned runs can still need an old name that no current code uses.
        if not is_done and updated not in (head, release):
            push(shop, updated)


def rename(shop: Shop, variant: str) -> None:
    head = shop.oracle.head
    is_done = release_change(shop, variant, replace(head, form=replace(head.form, title=head.form.title + 1)))
    if is_done and variant != "first-push":
        update_consumers(shop)


def fill(shop: Shop, variant: str) -> None:
    head = shop.oracle.head
    old = head.form.weight
    migration = script("migrations/fill", table="shop/orders", old=f"weight{old}", new=f"weight{old + 1}", times=10)
    release = replace(head, form=replace(head.form, weight=old + 1), migrations=(*head.migrations, migration))
    if release_change(shop, variant, release) and variant != "first-push":
        update_consumers(shop)


def convert(shop: Shop, variant: str) -> None:
    head = shop.oracle.head
    price = head.form.price + 1
    # A push refuses a migration whose text equals that of an earlier one.
    conversion = script("migrations/convert") + f"// Unit {price}\n"
    added = conversion, script("migrations/fee", fee=f"fee{price}", price_unit=10**price)
    release = replace(head, form=replace(head.form, price=price), migrations=head.migrations + added)
    release_change(shop, variant, release)


def drop(shop: Shop, variant: str) -> None:
    """Drops a field whose values a migration carries over, and a secret that has kept a profile hidden."""
    head = shop.oracle.head
    old = head.drops
    migration = script("migrations/fill", table="shop/orders", old=f"note{old}", new=f"note{old + 1}", times=None)
    release_change(shop, variant, replace(head, drops=old + 1, migrations=(*head.migrations, migration)))


def backfill(shop: Shop, variant: str) -> None:
    """Gives every order an amount in the current unit, which no earlier conversion may touch."""
    release_change(shop, variant, replace(shop.oracle.head, has_flat_fee=True))


def change_rule(shop: Shop, variant: str) -> None:
    release_change(shop, variant, replace(shop.oracle.head, rule=shop.oracle.head.rule + 1))


def replace_consumer(shop: Shop, variant: str) -> None:
    """Renames the trigger, and sends later reminders to a new topic with a new consumer."""
    release_change(shop, variant, replace(shop.oracle.head, consumer=shop.oracle.head.consumer + 1))


def upgrade_package(shop: Shop, variant: str) -> None:
    release_change(shop, variant, replace(shop.oracle.head, package=shop.oracle.head.package + 1))


def upgrade_runs(shop: Shop, _: str) -> None:
    """Renames a step that the waiting runs of `once` have not reached, and one that those of `run` have completed."""
    head = shop.oracle.head
    waiting = sorted(run["id"] for run in shop.account.items("workflow.List", "runs", name="run", status="running"))
    require(push(shop, replace(head, step_renames=head.step_renames + 1)), "a valid push is refused", head)
    pins.upgrade_all(shop, "once")
    result = pins.upgrade(shop, "run")
    require(pins.left_behind(shop, "run") == waiting, "a run has moved to code that lacks its step", result.output)
    require(not waiting or re.search(r"read\d", result.output), "an upgrade does not name the step", result.output)


def add_unique_index(shop: Shop, _: str) -> None:
    head = shop.oracle.head
    if not head.has_unique_index:
        release = replace(head, has_unique_index=True)
        output = push_broken(shop, release)
        require("Remove the duplicates" in output, "a push does not name the duplicates", output)
        push(shop, replace(release, migrations=(*head.migrations, script("migrations/deduplicate"))))
    if shop.oracle.live.has_unique_index:
        twin = shop.account.send("db.Create", {"table": "shop/posts", "record": {"code": "0"}})
        require(twin.code == 409, "a unique index is not enforced", twin)


def roll_back(shop: Shop, variant: str) -> None:
    """With `required`, the rollback must not be refused."""
    releases = shop.oracle.releases
    if len(releases) == 1 and releases[0] != shop.commits[0][0]:
        # The last push followed the restore of a database. Undoing it would put the old schema under the new code.
        return
    intend(shop, releases[-2:][0])
    if attempt(shop, "rollback", "--waiting-events", "deliver"):
        require(len(releases) > 1, "the first release was rolled back", releases)
        undone = releases.pop()
        if undone.form.title != releases[-1].form.title:
            for order in shop.oracle.orders.values():
                order.met.add("reversed-rename")
    else:
        require(variant != "required", "a valid rollback was refused", releases[-2:])
    conclude(shop)


def push_newest(shop: Shop, _: str) -> None:
    """Pushes all the releases that a rollback or a restore has undone, in one push."""
    push(shop, shop.commits[-1][0])


def push_old_checkout(shop: Shop, _: str) -> None:
    """A colleague pushes from the commit before the release that is serving. They mean to change no rule."""
    if len(shop.oracle.releases) < 2:
        return
    old, live = shop.oracle.releases[-2:]
    git(shop, "checkout", next(made for release, made in shop.commits if release == old))
    intend(shop, replace(old, rule=live.rule))
    if attempt(shop, "push", "--prune"):
        invariants.check_access(shop)
        shop.oracle.releases.append(old)
    git(shop, "checkout", "main")
    conclude(shop)
