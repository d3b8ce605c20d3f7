"""Serves the endpoints of an installation, through `package.Serve` and `package.Reply`."""

import contextlib
import inspect
import logging
import os
import signal
import socket
import threading
import time
from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import Executor, ThreadPoolExecutor
from dataclasses import dataclass
from typing import Any

from . import codec, errors
from .errors import CommonsError
from .stream import Stream
from .transport import Exchange, Transport

_PAUSE_S = 0.25
# A node sends a worker an item every five seconds.
_SILENCE_S = 15.0
_TIMEOUT_S = 6.0
_CRASH_CHARS_MAX = 1000
_log = logging.getLogger("commons_client")


@dataclass(frozen=True)
class Invocation:
    """The call that a handler serves."""

    id: str
    """The same in every attempt. A handler can run twice, so give each write a request id such as `f"{id}.credit"`."""
    user: dict[str, Any] | None
    """The end user who calls, or None for any other caller."""
    deadline: float
    """The value of `time.monotonic()` at which the caller stops waiting."""


class Refusal(Exception):
    """An error that the endpoint declares. For any other exception of a handler, the caller gets 500."""

    def __init__(
        self, reason: str, detail: str = "", *, retry_after_ms: int = 0, data: Mapping[str, Any] | None = None
    ) -> None:
        super().__init__(detail or reason)
        self.reason, self.retry_after_ms, self.data = reason, retry_after_ms, data


Handlers = Mapping[str, Callable[[Any, Invocation], Mapping[str, Any] | None]]


def serve(transport: Transport, name: str, handlers: Handlers, concurrency: int, stop: threading.Event | None) -> None:
    if not all(map(callable, handlers.values())):
        raise TypeError("handlers: must map the names of endpoints to functions")
    for endpoint, handler in handlers.items():
        if inspect.iscoroutinefunction(handler):
            raise TypeError(f"handlers: {endpoint} runs on a thread, so define it with `def`, not `async def`")
    if concurrency < 1:
        raise ValueError("concurrency: must be at least 1")
    label = f"{socket.gethostname()[:64]} pid {os.getpid()}"
    request = {"name": name, "endpoints": list(handlers), "concurrency": concurrency, "label": label}
    with _stop_condition(stop) as is_stopping, ThreadPoolExecutor(concurrency) as pool:
        while not is_stopping():
            try:
                with Stream(transport, "/v1/package/Serve", request, _TIMEOUT_S, dict) as stream:
                    _Registration(transport, stream, handlers).run(pool, is_stopping)
            except CommonsError as error:
                if not _may_retry(error):
                    raise
                _log.warning("the worker reconnects: %s", error)
            time.sleep(_PAUSE_S)


@contextlib.contextmanager
def _stop_condition(stop: threading.Event | None) -> Iterator[Callable[[], bool]]:
    """Without an event, the main thread stops at SIGTERM or SIGINT. A second signal has its usual effect."""
    takes_signals = stop is None and threading.current_thread() is threading.main_thread()
    event = stop or threading.Event()
    earlier = {number: signal.getsignal(number) for number in (signal.SIGTERM, signal.SIGINT) if takes_signals}

    def restore() -> None:
        for number, handler in earlier.items():
            signal.signal(number, handler or signal.SIG_DFL)

    def on_signal(*_: object) -> None:
        restore()
        event.set()

    for number in earlier:
        signal.signal(number, on_signal)
    try:
        yield event.is_set
    finally:
        restore()


def _may_retry(error: CommonsError) -> bool:
    return errors.is_temporary(error) or error.code >= 500 or error.code == 429 or error.reason == "account_suspended"


class _Registration:
    """One open stream of calls."""

    def __init__(self, transport: Transport, stream: Stream[dict[str, Any]], handlers: Handlers) -> None:
        self._transport, self._stream, self._handlers = transport, stream, handlers
        self._ended = threading.Event()
        self._own_ticket = ""
        self._last_item_at = time.monotonic()

    def run(self, pool: Executor, is_stopping: Callable[[], bool]) -> None:
        """Returns when the stream ends. After a drain, the node ends it once every call is answered."""
        threading.Thread(target=self._watch, args=(is_stopping,), daemon=True).start()
        try:
            for item in self._stream:
                self._last_item_at = time.monotonic()
                if item["endpoint"]:
                    call = Invocation(item["id"], item.get("user"), time.monotonic() + item["time_ms"] / 1000)
                    pool.submit(self._serve, item, call)
                else:
                    self._own_ticket = item["ticket"]
        finally:
            self._ended.set()

    def _watch(self, is_stopping: Callable[[], bool]) -> None:
        is_draining = False
        while not self._ended.wait(_PAUSE_S):
            if time.monotonic() - self._last_item_at > _SILENCE_S:
                self._stream.close()
            elif is_stopping() and self._own_ticket and not is_draining:
                is_draining = True
                self._reply_or_disconnect({"ticket": self._own_ticket, "drain": True})

    def _serve(self, item: dict[str, Any], call: Invocation) -> None:
        try:
            # The call may have waited for the handlers of an earlier stream.
            if self._ended.is_set() or time.monotonic() > call.deadline:
                raise TimeoutError("the caller has stopped waiting")
            self._reply({"ticket": item["ticket"], **self._run(item, call)})
        # The pool would hide even a SystemExit, and the call would keep its slot.
        except BaseException as error:
            _log.exception("%s failed", item["endpoint"])
            text = f"{type(error).__name__}: {error}"[:_CRASH_CHARS_MAX].encode(errors="replace").decode()
            self._reply_or_disconnect({"ticket": item["ticket"], "crash": text})

    def _run(self, item: dict[str, Any], call: Invocation) -> dict[str, Any]:
        try:
            response = self._handlers[item["endpoint"]](item["request"], call)
        except Refusal as refusal:
            options = {"retry_after_ms": round(refusal.retry_after_ms), "data": refusal.data}
            return {"error": {"reason": refusal.reason, "detail": str(refusal), **options}}
        if not isinstance(response, Mapping | None):
            raise TypeError(f"a handler must return a dict, but returned a {type(response).__name__}")
        return {"response": dict(response or {})}

    def _reply(self, answer: dict[str, Any]) -> None:
        """Repeats an answer until a node takes or refuses it, or until the stream has ended."""
        body = codec.to_json(answer)
        while not self._ended.is_set():
            try:
                self._transport.send("/v1/package/Reply", body, None, _TIMEOUT_S, Exchange.read_json)
                return
            except CommonsError as error:
                if not _may_retry(error):
                    raise
            self._ended.wait(_PAUSE_S)

    def _reply_or_disconnect(self, answer: dict[str, Any]) -> None:
        try:
            self._reply(answer)
        except CommonsError as error:
            _log.warning("the worker disconnects: %s", error)
            self._stream.close()
