"""Calls over HTTP. A call is retried under one request id, on one node after another, until its time is up."""

import http.client
import json
import random
import re
import socket
import ssl
import threading
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any, TypeVar
from urllib.parse import urlsplit

from . import errors
from .errors import CommonsError, Outcome

T = TypeVar("T")

FIRST_PAUSE_S = 0.05
LONGEST_PAUSE_S = 2.0
# A host that is switched off does not refuse connections, and must not take the whole time of a call.
_CONNECT_TIMEOUT_S = 5.0
_DEFAULT_TIMEOUT_S = 30.0
# The longest deadlines that a node accepts for an ordinary call, and for one that runs a function.
_ATTEMPT_TIMEOUT_S = 60.0
_FUNCTION_TIMEOUT_S = 960.0
# A node looks for a worker for two seconds. A retry with less time would turn `no_worker` into an unknown outcome.
_WORKER_SEARCH_S = 3.0
# The paths of `function.Call`, and of the endpoints of installations, whose names have a hyphen.
_RUNS_FUNCTION = re.compile(r"/v1/([\w-]+\.)*(function/Call$|\w*-[\w-]*/)")
_IDLE_CONNECTIONS_MAX = 16
_VISIBLE_ASCII = re.compile(r"[!-~]+")


class Node:
    """The address of a node, and the idle connections to it."""

    def __init__(self, url: str, context: ssl.SSLContext | None) -> None:
        parts = urlsplit(url)
        if parts.scheme not in ("http", "https") or not parts.hostname or parts.query or "@" in parts.netloc:
            raise ValueError("url: must begin with http:// or https://, and have no user name or query")
        self.url = url.rstrip("/")
        self.prefix = parts.path.rstrip("/")
        self._host = parts.hostname
        self._port = parts.port or (443 if parts.scheme == "https" else 80)
        self._context = (context or ssl.create_default_context()) if parts.scheme == "https" else None
        self._idle: list[http.client.HTTPConnection] = []
        self._lock = threading.Lock()

    def connect(self, timeout_s: float) -> http.client.HTTPConnection:
        with self._lock:
            while self._idle:
                connection = self._idle.pop()
                if _is_quiet(connection.sock):
                    return connection
                connection.close()
        timeout_s = min(timeout_s, _CONNECT_TIMEOUT_S)
        if self._context is None:
            connection = http.client.HTTPConnection(self._host, self._port, timeout=timeout_s)
        else:
            connection = http.client.HTTPSConnection(self._host, self._port, timeout=timeout_s, context=self._context)
        try:
            connection.connect()
        except OSError as cause:
            connection.close()
            reason = "bad_certificate" if isinstance(cause, ssl.SSLCertVerificationError) else "no_answer"
            raise errors.from_client(reason, f"cannot connect to {self.url}: {cause}", "not_run") from cause
        return connection

    def keep(self, connection: http.client.HTTPConnection) -> None:
        """Takes back a connection whose response has been read."""
        with self._lock:
            if connection.sock is not None and len(self._idle) < _IDLE_CONNECTIONS_MAX:
                self._idle.append(connection)
                return
        connection.close()

    def close(self) -> None:
        with self._lock:
            while self._idle:
                self._idle.pop().close()


def _is_quiet(sock: socket.socket) -> bool:
    """Returns whether an idle connection is still open. Sending on a closed one would leave the outcome unknown."""
    sock.setblocking(False)
    try:
        sock.recv(1)
    except OSError as error:
        return isinstance(error, BlockingIOError | ssl.SSLWantReadError)
    return False


@dataclass
class Exchange:
    """A response with the status 200 whose body has not been read."""

    node: Node
    connection: http.client.HTTPConnection
    # The connection forgets its socket if the server announces that it will close it.
    sock: socket.socket
    response: http.client.HTTPResponse

    def read_json(self) -> Any:
        value = json.loads(self.response.read())
        self.node.keep(self.connection)
        return value


class Transport:
    """Sends calls to a cluster. Threads can share it."""

    def __init__(
        self, url: str | Sequence[str], token: str | None, timeout_s: float | None, ssl_context: ssl.SSLContext | None
    ) -> None:
        self._nodes = [Node(one, ssl_context) for one in ([url] if isinstance(url, str) else url)]
        if not self._nodes:
            raise ValueError("url: the list of nodes is empty")
        self._headers = {"Content-Type": "application/json"}
        if token and token.strip():
            if not _VISIBLE_ASCII.fullmatch(token.strip()):
                raise ValueError("token: must consist of visible ASCII characters")
            self._headers["Authorization"] = f"Bearer {token.strip()}"
        self._timeout_s = None if timeout_s is None else _positive(timeout_s)
        self._current = 0

    def close(self) -> None:
        for node in self._nodes:
            node.close()

    def send(
        self, path: str, body: bytes, request_id: str | None, timeout_s: float | None, take: Callable[[Exchange], T]
    ) -> T:
        """Sends a request until a node answers it, and returns what `take` makes of the response."""
        headers = dict(self._headers)
        if request_id is not None:
            if len(request_id) > 255 or not _VISIBLE_ASCII.fullmatch(request_id):
                raise ValueError("request_id: must be 1 to 255 visible ASCII characters, without spaces")
            headers["Idempotency-Key"] = request_id
        given_s = self._timeout_s if timeout_s is None else _positive(timeout_s)
        timeout_s = given_s or _DEFAULT_TIMEOUT_S
        runs_function = _RUNS_FUNCTION.match(path) is not None
        longest_s = _FUNCTION_TIMEOUT_S if runs_function else _ATTEMPT_TIMEOUT_S
        deadline = time.monotonic() + timeout_s
        # `ai` stores no replies, so a call that may have run would be paid for again if it were retried.
        # Neither does the stream of an installation, which is the only call to one without a request id.
        is_paid = path.startswith("/v1/ai/") or ".host.ai/" in path or (runs_function and request_id is None)
        # A node that hangs must leave time for another.
        attempt_s = min(timeout_s / 2 if len(self._nodes) > 1 and not is_paid else timeout_s, longest_s)
        known: Outcome = "not_run"
        pause_s = FIRST_PAUSE_S
        while True:
            index = self._current
            left_s = min(deadline - time.monotonic(), longest_s)
            within_s = max(0.001, min(attempt_s, left_s))
            # A function outlasts an attempt, and the next one waits for it. Only a timeout that was given ends it.
            function_s = left_s if given_s else longest_s
            headers["Commons-Timeout-Ms"] = str(max(1, int(1000 * (function_s if runs_function else within_s))))
            try:
                return _attempt(self._nodes[index], path, body, headers, within_s, take)
            except CommonsError as error:
                # "not_run" describes only this attempt. An earlier one may have run.
                if known != "ran" and error.outcome != "not_run":
                    known = error.outcome
                error.outcome, error.request_id = known, request_id
                if not errors.is_temporary(error):
                    raise
                self._current = (index + 1) % len(self._nodes)
                wait_s = max(error.retry_after_ms / 1000, pause_s * random.uniform(0.5, 1))
                needed_s = _WORKER_SEARCH_S if error.reason == "no_worker" and not given_s else 0.0
                if time.monotonic() + wait_s + needed_s >= deadline or (is_paid and known != "not_run"):
                    raise
            time.sleep(wait_s)
            pause_s = min(2 * pause_s, LONGEST_PAUSE_S)


def _positive(timeout_s: float) -> float:
    if not timeout_s > 0:
        raise ValueError("timeout_s: must be more than 0")
    return timeout_s


def _attempt(
    node: Node, path: str, body: bytes, headers: dict[str, str], within_s: float, take: Callable[[Exchange], T]
) -> T:
    connection = node.connect(within_s)
    try:
        sock = connection.sock
        sock.settimeout(within_s)
        try:
            connection.request("POST", node.prefix + path, body, headers)
        except (BrokenPipeError, ConnectionResetError):
            # A node refuses a body that is too large without reading it, and its answer may still be readable.
            pass
        response = connection.getresponse()
        if response.status == 200:
            reply = take(Exchange(node, connection, sock, response))
            errors.log_warnings(path, reply)
            return reply
        raise _refusal(node, response)
    except BaseException as cause:
        connection.close()
        if isinstance(cause, OSError | http.client.HTTPException | json.JSONDecodeError | UnicodeDecodeError):
            raise errors.from_client("no_answer", f"no answer from {node.url}: {cause!r}") from cause
        raise


def _refusal(node: Node, response: http.client.HTTPResponse) -> CommonsError:
    status, body = response.status, response.read()
    try:
        error = errors.from_json(json.loads(body), response)
    except ValueError:
        error = None
    # A proxy answers with these statuses while its node is down or busy.
    reason = "no_answer" if status >= 500 or status in (408, 429) else "bad_answer"
    return error or errors.from_client(reason, f"HTTP {status} from {node.url}, but not from a node", code=status)
