"""Checks that a node that is killed again and again during a migration ends with the same rows as one that is not."""

import json
import subprocess
import time
import urllib.request
from collections import Counter
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from check import HTTP, NODE_ENV, Json, admin_token, cluster, must, start_command
from forms import current_rows, prepare, report

KILLS_MAX = 500


def is_killed(binary: str, root: Path, commits: int) -> bool:
    """Runs a node that ends itself after this many commits of the migration, unless that finishes first."""
    env = NODE_ENV | {"COMMONS_TEST_MIGRATION_KILL": str(commits)}
    with (root / "log").open("ab") as log:
        node = subprocess.Popen(start_command(binary, root, 0), stdout=log, stderr=log, env=env)
    try:
        deadline = time.time() + 90
        while node.poll() is None:
            assert time.time() < deadline, "the migration neither ends nor is killed"
            with suppress(OSError), urllib.request.urlopen(f"http://127.0.0.1:{HTTP}/readyz", timeout=2):
                must(admin_token(root), "account/Read", account="acme")
                return False
            time.sleep(0.05)
        return True
    finally:
        node.kill()
        node.wait()


def comparable(row: Json) -> str:
    """Leaves out what depends on when a row was written."""
    varying = {"version", "due_ns"} | ({"raw"} if row["table"] == "~timers" else set())
    return json.dumps({name: value for name, value in row.items() if name not in varying})


def has_expired(row: Json, now_ns: int) -> bool:
    return bool(row["table"] != "~timers" and 0 < row.get("due_ns", 0) <= now_ns)


def rows_after_kills(binary: str, recording: Path, root: Path, every: int) -> tuple[list[Json], list[str], int]:
    """Migrates the backup, whose timers stay paused. Returns its rows, its report and the number of kills."""
    # Format 3 had no backups.
    prepare(binary, recording, "backup" if (recording / "backup.tar.xz").exists() else "one-node", root)
    kills = 0
    while every and is_killed(binary, root, every):
        kills += 1
        assert kills < KILLS_MAX, "the migration makes no progress between kills"
    with cluster(binary, root, 1):
        return current_rows(binary, root), report(binary, root).splitlines(), kills


def check_kills(binary: str, recording: Path, root: Path, every: int) -> Iterator[str]:
    undisturbed, undisturbed_report, _ = rows_after_kills(binary, recording, root / "undisturbed", 0)
    killed, killed_report, kills = rows_after_kills(binary, recording, root / "killed", every)
    if not kills:
        yield "the node was never killed"
    # Some replies are kept for only a minute, so they can expire between the two runs. `date` shows the nodes' time.
    now_ns = int(subprocess.check_output(["date", "+%s%N"], env=NODE_ENV))
    expected = Counter([comparable(row) for row in undisturbed if not has_expired(row, now_ns)] + undisturbed_report)
    found = Counter([comparable(row) for row in killed if not has_expired(row, now_ns)] + killed_report)
    different = (found - expected) + (expected - found)
    yield from (f"after {kills} kills, a row differs: {row[:300]}" for row in sorted(different))
