"""One actor, and the stream of its events."""

import functools
import uuid
from collections.abc import Callable
from typing import Any

from . import codec, errors
from .errors import CommonsError
from .stream import Stream
from .transport import Exchange, Transport

Json = dict[str, Any]

# A signal is soon outdated, so it is not retried for long.
_SIGNAL_TIMEOUT_S = 2.0


class Actor:
    """An actor. Any attribute besides `call`, `send` and `watch` calls its method of that name."""

    def __init__(self, transport: Transport, class_: str, key: str) -> None:
        self._transport, self._address = transport, {"class": class_, "key": key}

    def __getattr__(self, method: str) -> Callable[..., Any]:
        if method.startswith("_"):
            raise AttributeError(method)
        return functools.partial(self.call, method)

    def call(
        self, method: str, args: Any = None, *, request_id: str | None = None, timeout_s: float | None = None
    ) -> Any:
        """Runs a method, and returns its result."""
        return self._post("Call", method, args, request_id, timeout_s)["result"]

    def send(
        self, method: str, args: Any = None, *, request_id: str | None = None, timeout_s: float | None = None
    ) -> None:
        """Returns once the message is stored. If the actor then refuses it, it becomes a dead letter."""
        self._post("Send", method, args, request_id, timeout_s)

    def watch(
        self, *, after: int | None = None, presence: bool = False, data: Any = None, timeout_s: float | None = None
    ) -> "Watcher":
        """Follows the events after the one with the id `after`. By default it begins with the next event.

        With `presence`, it joins the other watchers that have set this, and tells them `data`.
        """
        return Watcher(self._transport, self._address, {"after": after, "presence": presence, "data": data}, timeout_s)

    def _post(self, endpoint: str, method: str, args: Any, request_id: str | None, timeout_s: float | None) -> Any:
        body = codec.encode({**self._address, "method": method, "args": args})
        request_id = str(uuid.uuid4()) if request_id is None else request_id
        return self._transport.send(f"/v1/actor/{endpoint}", body, request_id, timeout_s, Exchange.read_json)


class Watcher(Stream[Json]):
    """An open stream of an actor's updates."""

    def __init__(self, transport: Transport, address: Json, options: Json, timeout_s: float | None) -> None:
        super().__init__(transport, "/v1/actor/Watch", {**address, **options}, timeout_s, _with_integer_id)
        self._address, self._has_presence = address, options["presence"]
        self.peers: dict[str, Json] = {}
        """The `join` update of each other watcher with `presence`, as of the last update that you have read."""
        self._leaving: list[Json] = []
        # The first item is always `open`.
        self._connection = super().__next__()["connection"]

    def __next__(self) -> Json:
        update = self._leaving.pop() if self._leaving else super().__next__()
        match update["type"]:
            case "open":
                # The stream was reopened. Those who are still there will join again.
                self._connection = update["connection"]
                self._leaving = [{**joined, "type": "leave", "data": None} for joined in self.peers.values()]
                return next(self)
            case "join":
                self.peers[update["peer"]] = update
            case "leave":
                self.peers.pop(update["peer"], None)
        return update

    def signal(self, name: str, data: Any = None) -> None:
        """Broadcasts to the other watchers without storing anything. During an outage, it is lost without an error."""
        if not self._has_presence:
            raise ValueError("signal: watch with presence=True first")
        body = codec.encode({**self._address, "connection": self._connection, "name": name, "data": data})
        try:
            self._transport.send("/v1/actor/Signal", body, None, _SIGNAL_TIMEOUT_S, Exchange.read_json)
        except CommonsError as error:
            if not errors.is_temporary(error):
                raise


def _with_integer_id(update: Json) -> Json:
    return {**update, "id": int(update["id"])}
