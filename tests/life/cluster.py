"""Real nodes, calls to them, and commands against them."""

import itertools
import json
import logging
import os
import subprocess
import time
import uuid
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime
from http.client import HTTPConnection, HTTPException, HTTPResponse
from pathlib import Path
from typing import Any

from clock import PATIENCE, Clock, wait_while

OPERATOR = f"cmn_{uuid.uuid4().hex}"
# A timer that is due within this many seconds counts as work in progress.
SOON = 3


@dataclass
class Reply:
    code: int
    body: Any

    @property
    def reason(self) -> str:
        return self.body.get("reason", "") if isinstance(self.body, dict) else ""

    def is_temporary(self) -> bool:
        """Returns whether a slow or lost node can explain this reply."""
        return self.code in (0, 429, 503, 504) and self.reason != "migrating"


def addresses() -> Iterator[str]:
    """Yields free addresses, which are the same for every life of one process.

    Each process has its own loopback IP address. The ports are below those that the kernel and other tests hand out.
    """
    high, middle, low = os.getpid().to_bytes(3)
    return (f"127.{high + 1}.{middle}.{low}:{port}" for port in itertools.count(9300))


class Cluster:
    def __init__(self, binary: Path, folder: Path, clock: Clock, size: int, groups: str, free: Iterator[str]) -> None:
        self.binary = binary
        self.folder = folder
        self.clock = clock
        self.groups = groups
        self.http = [next(free) for _ in range(size)]
        self.listen = [next(free) for _ in range(size)]
        self.nodes: dict[int, subprocess.Popen[bytes]] = {}
        self.turns = itertools.count()
        self.retried: list[Reply] = []
        self.secret = folder / "0/secret"
        self.env = clock.env | {
            **{name: value for name, value in os.environ.items() if name.startswith("COMMONS_TEST_")},
            "PATH": os.environ["PATH"],
            "TMPDIR": str(folder),
            "COMMONS_CONFIG": "/dev/null",
            "COMMONS_TEST_LOOPBACK_ONLY": "1",
            "COMMONS_WASM_CACHE": os.environ.get("COMMONS_WASM_CACHE", str(binary.with_name("wasm-cache"))),
        }

    def spawn(self, args: list[Any], env: dict[str, str], **streams: Any) -> subprocess.Popen[bytes]:
        """Starts the binary. The kernel kills it if this process ends."""
        return subprocess.Popen(["setpriv", "--pdeathsig", "KILL", self.binary, *args], env=self.env | env, **streams)

    def start(self) -> None:
        """Starts the nodes that are not running, and waits until every group has all its replicas."""
        for number in sorted(set(range(len(self.http))) - set(self.nodes)):
            self.start_node(number)
        if len(self.nodes) > 1:
            wait_while("the replicas", self.incomplete_groups, pause=0.5)

    def start_node(self, number: int) -> None:
        data = self.folder / str(number)
        data.mkdir(parents=True, exist_ok=True)
        (data / "token").write_text(OPERATOR)
        args = ["start", "--data", data, "--http", self.http[number], "--listen", self.listen[number]]
        args += ["--groups", self.groups, "--outbound", "private", "--ballast", "0", "--scrub-interval", "0"]
        if number > 0:
            args += ["--join", self.listen[0], "--secret-file", self.secret]
        log = self.folder / f"node-{number}.log"
        with log.open("ab") as output:
            self.nodes[number] = self.spawn(args, {}, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        wait_while("a node to start", lambda: self.send_once(self.http[number], "/readyz", None, "", "").code != 200)

    def incomplete_groups(self) -> list[Any]:
        groups = self.send("/status", None).body["groups"]
        return [group for group in groups if len(group.get("voters") or []) < len(self.nodes) or not group["leader"]]

    def kill(self, number: int) -> None:
        node = self.nodes.pop(number)
        node.kill()
        node.wait()

    def stop(self) -> None:
        for number in list(self.nodes):
            self.kill(number)

    def panics(self) -> list[str]:
        logs = [log.read_text(errors="replace") for log in self.folder.glob("node-*.log")]
        return [line for log in logs for line in log.splitlines() if "panicked" in line]

    def any_node(self) -> int:
        """Returns each running node in turn."""
        return sorted(self.nodes)[next(self.turns) % len(self.nodes)]

    def open(self, address: str, path: str, body: Any, token: str, request_id: str) -> HTTPResponse:
        headers = {"Commons-Timeout-Ms": "60000", "Content-Type": "application/json", "Connection": "close"}
        if token:
            headers["Authorization"] = f"Bearer {token}"
        if request_id:
            headers["Idempotency-Key"] = request_id
        connection = HTTPConnection(address, timeout=75)
        if body is None:
            connection.request("GET", path, headers=headers)
        else:
            connection.request("POST", path, json.dumps(body).encode(), headers)
        return connection.getresponse()

    def send_once(self, address: str, path: str, body: Any, token: str, request_id: str) -> Reply:
        try:
            with self.open(address, path, body, token, request_id) as response:
                text = response.read().decode()
        except (OSError, HTTPException) as error:
            if any(node.poll() is not None for node in self.nodes.values()):
                raise RuntimeError("a node has exited") from error
            return Reply(0, repr(error))
        is_json = "json" in response.getheader("Content-Type", "")
        return Reply(response.status, json.loads(text) if is_json else text)

    def send(self, endpoint: str, body: Any, token: str = OPERATOR, request_id: str = "") -> Reply:
        """Sends a request to a path, or to an endpoint such as `db.Read`, and retries it as a client would."""
        path = endpoint if endpoint.startswith("/") else "/v1/" + "/".join(endpoint.rsplit(".", 1))
        request_id = request_id or str(uuid.uuid4())
        deadline = time.monotonic() + PATIENCE
        while True:
            reply = self.send_once(self.http[self.any_node()], path, body, token, request_id)
            if not reply.is_temporary() or time.monotonic() > deadline:
                return reply
            self.retried.append(reply)
            logging.debug("retrying %s after %s", endpoint, reply)
            time.sleep(0.5)

    def follow(self, path: str, body: Any, token: str) -> HTTPResponse:
        """Opens a stream, which has one line for each item."""
        deadline = time.monotonic() + PATIENCE
        while (stream := self.open(self.http[self.any_node()], path, body, token, "")).status != 200:
            reply = Reply(stream.status, stream.read())
            if not reply.is_temporary() or time.monotonic() > deadline:
                raise RuntimeError(f"{path} answered {reply.code}: {reply.body}")
            time.sleep(0.5)
        return stream

    def call(self, endpoint: str, token: str = OPERATOR, /, **request: Any) -> Any:
        reply = self.send(endpoint, request, token)
        if reply.code != 200:
            raise RuntimeError(f"{endpoint} answered {reply.code}: {reply.body}")
        return reply.body

    def work_in_progress(self) -> list[Any]:
        """Returns messages, due timers or running jobs, if there are any. All background work is one of these.

        Work can move from one table to another between two reads. A delivered message stays listed for about a
        second, so the tables that it can reach are read between two reads of the outboxes.
        """

        def messages() -> list[Any]:
            return self.call("_.Outbox", limit=1)["lanes"]

        def timers() -> list[Any]:
            first = self.call("_.Timers", limit=1)["timers"]
            return [it for it in first if datetime.fromisoformat(it["due"]).timestamp() < self.clock.now() + SOON]

        return messages() or timers() or self.running_jobs() or timers() or messages()

    def running_jobs(self) -> list[Any]:
        return self.call("_.Jobs", state="running", limit=1)["jobs"]

    def settle(self) -> None:
        """Waits until nothing more happens unless time passes."""
        wait_while("the cluster to become idle", self.work_in_progress, pause=0.4)

    def settle_held(self) -> None:
        """Like `settle`, while an account's timers are held. Only the metrics tell those from timers that are late."""

        def late_timers() -> list[str]:
            pages = [self.send_once(self.http[number], "/metrics", None, OPERATOR, "").body for number in self.nodes]
            delays = [it for page in pages for it in page.splitlines() if it.startswith("commons_timer_delay_seconds")]
            return [line for line in delays if float(line.split()[-1]) > 0]

        wait_while("the work that is not held", lambda: late_timers() or self.running_jobs(), pause=0.5)
