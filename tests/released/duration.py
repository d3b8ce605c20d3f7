#!/usr/bin/env python3
"""Measures the time and the memory of the migration to format 8, with a million records and 10,000 waiting runs.

    duration.py fill OLD_BINARY FOLDER       stores the data with release 0.1.4
    duration.py migrate BINARY FOLDER        migrates a copy of it, and then finishes every hundredth run

The records are in ten tables of one database of edition 2026. Every write has a request id. Linux only.
"""

import json
import re
import shutil
import subprocess
import sys
import tempfile
import time
import urllib.request
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path

import check
from check import Json, admin_token, call, cluster, must, start_command

check.HTTP, check.LISTEN = 26280, 26370
RECORDS, RUNS, TABLES, BATCH = 1_000_000, 10_000, 10, 100
SCHEMA = {"properties": {"owner": {"type": "string"}, "n": {"type": "integer"}}}
WORKFLOW = """
export const waits = workflow(async (flow) => {
  await flow.step("first", () => 1);
  return await flow.waitFor("go");
});
"""


def write(token: str, path: str, body: Json, request_id: str) -> None:
    while (answer := call(token, path, body, request_id))[0] != 200:
        assert answer[0] in (429, 503, 504), answer
        time.sleep(1)


def fill(binary: str, root: Path) -> None:
    root.mkdir()
    with cluster(binary, root, 1), ThreadPoolExecutor(4) as pool:
        token = admin_token(root)
        table = {"schema": SCHEMA, "rules": {"read": "owner == $user"}}
        must(token, "db/SetSchema", database="app", tables={f"t{n}": table for n in range(TABLES)})
        must(token, "workflow/Deploy", name="waits", source=WORKFLOW, runtime="js")

        def store(first: int) -> None:
            writes = [{"record": {"id": f"r{n}", "owner": "ada", "n": n}} for n in range(first, first + BATCH)]
            write(token, "db/Batch", {"table": f"app/t{first // BATCH % TABLES}", "writes": writes}, f"batch-{first}")

        def start(n: int) -> None:
            write(token, "workflow/Start", {"name": "waits", "id": f"run-{n}"}, f"start-{n}")

        list(pool.map(store, range(0, RECORDS, BATCH)))
        list(pool.map(start, range(RUNS)))
        for n in range(RUNS):
            while '"waiting"' not in json.dumps(must(token, "workflow/Status", name="waits", id=f"run-{n}")):
                time.sleep(1)


def is_ready() -> bool:
    with suppress(OSError), urllib.request.urlopen(f"http://127.0.0.1:{check.HTTP}/readyz", timeout=2):
        return True
    return False


def peak_memory(pid: int) -> str:
    kib = re.findall(r"VmHWM:\s+(\d+)", Path(f"/proc/{pid}/status").read_text())[0]
    return f"{int(kib) // 1024} MiB"


def migrate(binary: str, stored: Path, root: Path) -> None:
    shutil.copytree(stored / "n0", root / "n0")
    began = time.time()
    with (root / "log").open("ab") as log:
        node = subprocess.Popen(start_command(binary, root, 0), stdout=log, stderr=log)
    try:
        while not is_ready():
            assert node.poll() is None, (root / "log").read_text()
            time.sleep(0.05)
        print(f"ready after {time.time() - began:.1f} s, peak memory {peak_memory(node.pid)}", flush=True)
        token = admin_token(root)
        assert sum(must(token, "db/Count", table=f"app/t{n}")["count"] for n in range(TABLES)) == RECORDS
        for n in range(0, RUNS, 100):
            run = {"name": "waits", "id": f"run-{n}"}
            must(token, "workflow/Signal", signal="go", **run)
            while (status := must(token, "workflow/Status", **run)["status"]) != "completed":
                assert status == "running", f"{run} is {status}"
                time.sleep(0.05)
        print(f"those runs finished after {time.time() - began:.1f} s, peak memory {peak_memory(node.pid)}")
    finally:
        node.terminate()
        node.wait(60)


if __name__ == "__main__":
    if len(sys.argv) != 4 or sys.argv[1] not in ("fill", "migrate"):
        sys.exit(__doc__)
    if sys.argv[1] == "fill":
        fill(sys.argv[2], Path(sys.argv[3]))
    else:
        with tempfile.TemporaryDirectory() as folder:
            migrate(sys.argv[2], Path(sys.argv[3]), Path(folder))
