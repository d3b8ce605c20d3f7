"""An installed package."""

import functools
import keyword
import re
import uuid
from collections.abc import Callable, Mapping
from typing import Any

from . import codec
from .transport import Exchange, Transport


class Installation:
    """An installed package. Each attribute calls an endpoint: `list_slots` calls `ListSlots`."""

    def __init__(self, transport: Transport, name: str) -> None:
        if not re.fullmatch(r"[\w-]+(\.host\.[\w-]+|\.\w+)?", name, re.ASCII):
            raise ValueError(f"service: {name!r} is not the name of an installation")
        self._transport, self._name = transport, name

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
        # The client does not know which endpoints write, so every call gets an id.
        request_id = str(uuid.uuid4()) if request_id is None else request_id
        # A package may tell null from a missing field, so None is sent too.
        body = codec.to_json({**(request or {}), **{_field(name): value for name, value in fields.items()}})
        return self._transport.send(f"/v1/{self._name}/{endpoint}", body, request_id, timeout_s, Exchange.read_json)


def _field(argument: str) -> str:
    """Turns `from_` into `from`."""
    name = argument.removesuffix("_")
    return name if keyword.iskeyword(name) else argument
