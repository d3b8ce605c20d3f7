"""Runs a command of the CLI, and interferes with it."""

import logging
import os
import select
import subprocess
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import Any

from clock import MINUTE, PATIENCE, wait_while

from cluster import Cluster

STOPPED = b"stopped after "
TRAFFIC_PAUSE = 0.1


@dataclass
class Interference:
    """What happens to the commands of one step. Their writes are counted together."""

    probes_every_write: bool = False
    kill_after: set[int] = field(default_factory=set)
    # This is called again and again while a command runs.
    traffic: Callable[[], None] | None = None
    writes: int = 0


@dataclass
class Result:
    # It is `None` if the command was killed.
    code: int | None
    output: str


def run(cluster: Cluster, args: list[Any], interference: Interference, probe: Callable[[], None]) -> Result:
    """Runs a command. It calls `probe` at the stops that are asked for, and after a kill."""
    has_stops = interference.probes_every_write or interference.kill_after
    env = {"COMMONS_TEST_STOP_AFTER_WRITES": "1"} if has_stops else {}
    args = [*args, "--node", f"http://{cluster.http[cluster.any_node()]}"]
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
    with cluster.spawn(args, env, bufsize=0, **pipes) as process:
        try:
            result = follow(process, interference, probe)
        finally:
            process.kill()
    logging.debug("commons %s exited with %s:\n%s", args[0], result.code, result.output)
    if result.code is None:
        wait_while("the running jobs", cluster.running_jobs)
        # The command's locks must expire by themselves, and the nodes forget what they have cached.
        cluster.clock.jump(MINUTE)
        probe()
    return result


def follow(process: subprocess.Popen[bytes], interference: Interference, probe: Callable[[], None]) -> Result:
    output = b""
    stops = 0
    while more := read(process, interference.traffic):
        output += more
        if output.count(STOPPED) == stops or not output.endswith(b"\n"):
            continue
        stops += 1
        interference.writes += 1
        logging.debug("write %s: %s", interference.writes, output.rpartition(STOPPED)[2].decode().strip())
        if interference.writes in interference.kill_after:
            return Result(None, output.decode())
        if interference.probes_every_write:
            probe()
        process.stdin.write(b"\n")
    return Result(process.wait(), output.decode())


def read(process: subprocess.Popen[bytes], traffic: Callable[[], None] | None) -> bytes:
    """Returns the command's next output, which is empty at its end."""
    deadline = time.monotonic() + PATIENCE
    pause = TRAFFIC_PAUSE if traffic else PATIENCE
    while not select.select([process.stdout], [], [], pause)[0]:
        if time.monotonic() > deadline:
            raise TimeoutError("a command hangs")
        if traffic:
            began = time.monotonic()
            traffic()
            # On a slow machine, the writes must leave time for the command.
            pause = TRAFFIC_PAUSE + 3 * (time.monotonic() - began)
    return os.read(process.stdout.fileno(), 1 << 16)
