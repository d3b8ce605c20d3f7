"""The base classes of the generated client and of its services."""

import ssl
import threading
import uuid
from collections.abc import Callable, Iterator, Sequence
from typing import Any, ClassVar, Self

from . import codec
from .actor import Actor
from .installation import Installation
from .server import Handlers, serve
from .stream import Stream
from .transaction import T, Transaction, run
from .transport import Exchange, Transport
from .worker import Worker
from .workflow import Run


class Client:
    def __init__(
        self,
        url: str | Sequence[str] = "http://localhost:8080",
        *,
        token: str | None = None,
        timeout_s: float | None = None,
        ssl_context: ssl.SSLContext | None = None,
    ) -> None:
        """Creates a client without connecting yet.

        `url` is the HTTP address of a node, or a list of them. `timeout_s` is the time for a call with all its
        retries, and for opening or reopening a stream. It also ends a called function. The default is 30 seconds,
        after which a function goes on to its own `timeout`. `ssl_context` replaces the system's trusted certificates.
        """
        self._transport = Transport(url, token, timeout_s, ssl_context)

    def service(self, name: str) -> Installation:
        """Returns an installed package, whose endpoints are its methods."""
        return Installation(self._transport, name)

    def serve(self, name: str, handlers: Handlers, concurrency: int = 1, stop: threading.Event | None = None) -> None:
        """Serves the endpoints of an installation on `concurrency` threads. Each handler gets `(request, call)`.

        Once `stop` is set, or without it at SIGTERM or SIGINT, this finishes its calls and returns. It reconnects for
        as long as that takes, and raises `CommonsError` if the cluster refuses the worker.
        """
        serve(self._transport, name, handlers, concurrency, stop)

    def transaction(self, database: str, callback: Callable[[Transaction], T]) -> T:
        """Runs `callback` as one transaction of a database, and runs it again if what it read has changed."""
        return run(self._transport, database, callback)

    def worker(self, *, topic: str, group: str, ack_wait: int = 30) -> Worker:
        """Returns a worker for a group of `event`. A job stays with a worker that has died for `ack_wait` seconds."""
        return Worker(self._transport, topic, group, ack_wait)

    def close(self) -> None:
        """Closes the idle connections. Open streams are not affected."""
        self._transport.close()

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()


class Service:
    """The generated methods call these with the endpoint's path, the request and the name of the reply's type."""

    _shapes: ClassVar[codec.Shapes]

    def __init__(self, transport: Transport) -> None:
        self._transport = transport

    def _read(
        self, path: str, request: dict[str, Any], reply: str, timeout_s: float | None, request_id: str | None = None
    ) -> Any:
        value = self._transport.send(path, codec.encode(request), request_id, timeout_s, Exchange.read_json)
        return codec.decode(value, reply, self._shapes)

    def _write(
        self, path: str, request: dict[str, Any], reply: str, timeout_s: float | None, request_id: str | None
    ) -> Any:
        return self._read(path, request, reply, timeout_s, str(uuid.uuid4()) if request_id is None else request_id)

    def _pages(
        self, path: str, request: dict[str, Any], reply: str, timeout_s: float | None, cursor: str
    ) -> Iterator[Any]:
        while True:
            page = self._read(path, request, reply, timeout_s)
            following = page[cursor]
            yield page
            if not following:
                return
            # The cursor includes what `offset` skipped.
            request = {**request, "cursor": following, "offset": None}

    def _stream(self, path: str, request: dict[str, Any], reply: str, timeout_s: float | None) -> Stream[Any]:
        return Stream(self._transport, path, request, timeout_s, lambda item: codec.decode(item, reply, self._shapes))


class ActorService(Service):
    def __call__(self, class_: str, key: str) -> Actor:
        """Returns the actor of a class with this key. Its first message creates it."""
        return Actor(self._transport, class_, key)


class WorkflowService(Service):
    def __call__(self, name: str, id: str) -> Run:
        """Returns the run of a workflow with this id. The run does not have to exist yet."""
        return Run(self._transport, name, id)
