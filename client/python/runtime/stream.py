"""Streams, which reopen themselves on any node after their connection has broken."""

import contextlib
import http.client
import json
import socket
import threading
from collections.abc import Callable, Iterator
from email.utils import parsedate_to_datetime
from typing import Any, Generic, Self, TypeVar

from . import codec, errors, resume
from .errors import CommonsError
from .transport import FIRST_PAUSE_S, LONGEST_PAUSE_S, Exchange, Transport

T = TypeVar("T")

# A node sends a blank line every 15 seconds, so a connection that is silent for longer than this is dead.
_SILENCE_S = 40.0


class Stream(Generic[T]):
    """An open stream. Iterate over it, and close it with `close` or by using it in a `with` statement."""

    def __init__(
        self,
        transport: Transport,
        path: str,
        request: resume.Request,
        timeout_s: float | None,
        decode: Callable[[Any], T],
        encode: Callable[[resume.Request], bytes] = codec.encode,
    ) -> None:
        self._encode = encode
        self._transport, self._path, self._timeout_s, self._decode = transport, path, timeout_s, decode
        self._request: resume.Request | None = request
        self._closed = threading.Event()
        self._reading = threading.Lock()
        self._pause_s = FIRST_PAUSE_S
        self._open(request)

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> T:
        with self._reading:
            try:
                return self._read()
            except BaseException:
                # This includes KeyboardInterrupt, after which a part of an item may have been read.
                self._closed.set()
                self._release()
                raise

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """Closes the stream. Another thread or a signal handler may call this to end a loop that waits for an item."""
        self._closed.set()
        with contextlib.suppress(OSError):
            self._exchange.sock.shutdown(socket.SHUT_RDWR)
        # A reader that is waiting wakes up and releases the connection itself.
        if self._reading.acquire(blocking=False):
            self._release()
            self._reading.release()

    def _release(self) -> None:
        self._exchange.response.close()
        self._exchange.connection.close()

    def _open(self, request: resume.Request) -> None:
        exchange = self._transport.send(self._path, self._encode(request), None, self._timeout_s, lambda it: it)
        exchange.sock.settimeout(_SILENCE_S)
        try:
            date = parsedate_to_datetime(exchange.response.getheader("Date", ""))
        except ValueError:
            date = None
        self._request = resume.opened(self._path, request, date)
        self._exchange, self._values = exchange, _values(exchange)

    def _read(self) -> T:
        advance = resume.RESUMES.get(self._path)
        while not self._closed.is_set():
            try:
                item = self._decode(next(self._values))
            except CommonsError as error:
                if self._closed.is_set() or self._request is None:
                    break
                if advance is None or not errors.is_temporary(error):
                    raise
                self._reopen(self._request)
                continue
            if advance and self._request is not None:
                self._request = advance(self._request, item)
            self._pause_s = FIRST_PAUSE_S
            errors.log_warnings(self._path, item)
            return item
        raise StopIteration

    def _reopen(self, request: resume.Request) -> None:
        self._release()
        if not self._closed.wait(self._pause_s):
            self._pause_s = min(2 * self._pause_s, LONGEST_PAUSE_S)
            self._open(request)


def _values(exchange: Exchange) -> Iterator[Any]:
    """Yields the JSON value on each line of a response, and raises the error that ends it."""
    rest = b""
    try:
        # Unlike `readline`, `read1` tells a broken connection from the end of the body.
        while piece := exchange.response.read1(1 << 16):
            *lines, rest = (rest + piece).split(b"\n")
            for line in filter(bytes.strip, lines):
                value = json.loads(line)
                if error := errors.from_json(value, exchange.response):
                    raise error
                yield value
        if rest:
            raise http.client.IncompleteRead(rest)
    except (OSError, http.client.HTTPException, ValueError) as cause:
        raise errors.from_client("no_answer", f"the stream from {exchange.node.url} broke: {cause!r}") from cause
