"""An installed package."""

import functools
import keyword
import re
import uuid
from collections.abc import Callable, Mapping
from typing import Any

from . import codec
from .errors import CommonsError
from .stream import Stream
from .transport import Exchange, Transport


class Installation:
    """An installed package. Each attribute calls an endpoint: `list_slots` calls `ListSlots`."""

    def __init__(self, transport: Transport, name: str) -> None:
        if not re.fullmatch(r"[\w-]+(\.host\.[\w-]+|\.\w+)?", name, re.ASCII):
            raise ValueError(f"service: {name!r} is not the name of an installation")
        self._transport, self._name = transport, name
        self._streams: set[str] = set()

    def __getattr__(self, method: str) -> Callable[..., Any]:
        if not re.fullmatch(r"[A-Za-z]\w*", method, re.ASCII):
            raise AttributeError(method)
        return functools.partial(self._call, "".join(word[:1].upper() + word[1:] for word in method.split("_")))

    def _call(
        self,
        endpoint: str,
        request: Mapping[str, Any] | None = None,
        /,
        *,
        request_id: str | None = None,
        timeout_s: float | None = None,
        **fields: Any,
    ) -> Any:
        # A package may tell null from a missing field, so None is sent too.
        body = {**(request or {}), **{_field(name): value for name, value in fields.items()}}
        path = f"/v1/{self._name}/{endpoint}"
        if endpoint not in self._streams or request_id is not None:
            # The client does not know which endpoints write, so every call gets an id. A stream refuses it.
            sent_id = str(uuid.uuid4()) if request_id is None else request_id
            try:
                return self._transport.send(path, codec.to_json(body), sent_id, timeout_s, Exchange.read_json)
            except CommonsError as error:
                if error.reason != "is_stream" or error.outcome == "ran" or request_id is not None:
                    raise
                self._streams.add(endpoint)
        return Stream(self._transport, path, body, timeout_s, lambda item: item, codec.to_json)


def _field(argument: str) -> str:
    """Turns `from_` into `from`."""
    name = argument.removesuffix("_")
    return name if keyword.iskeyword(name) else argument
