"""Streams, which reopen themselves on any node after their connection has broken."""

import contextlib
import http.client
import json
import socket
import threading
from collections.abc import Callable, Generator, Iterator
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
    ) -> None:
        self._transport, self._path, self._timeout_s, self._decode = transport, path, timeout_s, decode
        self._request: resume.Request | None = request
        self._closed = threading.Event()
        self._reading = threading.Lock()
        self._exchange = self._open(request)
        self._items = self._read()

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> T:
        with self._reading:
            return next(self._items)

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
            self._items.close()
            self._release()
            self._reading.release()

    def _release(self) -> None:
        self._exchange.response.close()
        self._exchange.connection.close()

    def _open(self, request: resume.Request) -> Exchange:
        exchange = self._transport.send(self._path, codec.encode(request), None, self._timeout_s, lambda it: it)
        exchange.sock.settimeout(_SILENCE_S)
        try:
            date = parsedate_to_datetime(exchange.response.getheader("Date", ""))
        except ValueError:
            date = None
        self._request = resume.opened(self._path, request, date)
        return exchange

    def _read(self) -> Generator[T, None, None]:
        advance = resume.RESUMES.get(self._path)
        pause_s = FIRST_PAUSE_S
        while True:
            try:
                for value in _values(self._exchange, self._closed):
                    item, pause_s = self._decode(value), FIRST_PAUSE_S
                    if advance and self._request is not None:
                        self._request = advance(self._request, item)
                    yield item
                return
            except CommonsError as error:
                if self._closed.is_set() or self._request is None:
                    return
                if advance is None or not errors.is_temporary(error):
                    raise
            finally:
                self._release()
            if self._closed.wait(pause_s):
                return
            pause_s = min(2 * pause_s, LONGEST_PAUSE_S)
            self._exchange = self._open(self._request)


def _values(exchange: Exchange, closed: threading.Event) -> Iterator[Any]:
    """Yields the JSON value on each line of a response, and raises the error that ends it."""
    rest = b""
    try:
        # Unlike `readline`, `read1` tells a broken connection from the end of the body.
        while not closed.is_set() and (piece := exchange.response.read1(1 << 16)):
            *lines, rest = (rest + piece).split(b"\n")
            for line in filter(bytes.strip, lines):
                value = json.loads(line)
                if error := errors.from_json(value):
                    raise error
                if closed.is_set():
                    return
                yield value
        if rest:
            raise http.client.IncompleteRead(rest)
    except (OSError, http.client.HTTPException, ValueError) as cause:
        raise errors.from_client("no_answer", f"the stream from {exchange.node.url} broke: {cause!r}") from cause
