"""Converts between Python values and the API's JSON, in which bytes are base64 and 64-bit integers are strings."""

import base64
import json
import math
from collections.abc import Mapping
from typing import Any

# A shape says where a reply needs converting. It is "int", "bytes", the name of a type, or "list " or "map " followed
# by another shape. This maps the name of a type to the shapes of those of its fields that have one.
Shapes = Mapping[str, Mapping[str, str]]

OMITTED: Any = object()


def given_id(id: str | None) -> str | None:
    """Turns an explicit None into an empty id, which the node refuses."""
    if id is OMITTED:
        return None
    return "" if id is None else id


def encode(request: Mapping[str, Any]) -> bytes:
    """Returns the JSON of a request, without the fields that are None."""
    return to_json({name: value for name, value in request.items() if value is not None})


def to_json(value: object) -> bytes:
    """Returns the JSON of a value. If JSON has no form for a part of it, the error names that field."""
    try:
        text = json.dumps(value, default=_encode_bytes, allow_nan=False, ensure_ascii=False, separators=(",", ":"))
        return text.encode()
    except (TypeError, ValueError):
        _check(value, "", frozenset())
        raise


def _encode_bytes(value: object) -> str:
    if isinstance(value, bytes | bytearray | memoryview):
        return base64.b64encode(value).decode()
    raise TypeError(f"a request cannot contain a value of the type {type(value).__name__}")


def _check(value: object, path: str, containers: frozenset[int]) -> None:
    """Raises an error for the first part that is not JSON. `containers` has the ids of the enclosing values."""
    subject = f"the field {path.removeprefix('.')}" if path else "the value"
    if id(value) in containers:
        raise ValueError(f"{subject} must be JSON, but is a circular reference") from None
    if isinstance(value, dict):
        for key, item in value.items():
            _check(item, f"{path}.{key}", containers | {id(value)})
    elif isinstance(value, list | tuple):
        for at, item in enumerate(value):
            _check(item, f"{path}[{at}]", containers | {id(value)})
    elif isinstance(value, float) and not math.isfinite(value):
        raise ValueError(f"{subject} must be JSON, but is {value}") from None
    elif not isinstance(value, str | int | float | bytes | bytearray | memoryview | None):
        raise TypeError(f"{subject} must be JSON, but is of the type {type(value).__name__}") from None


def decode(value: Any, shape: str, shapes: Shapes) -> Any:
    """Converts the 64-bit integers and the bytes in parsed JSON. Free-form JSON and unknown fields stay as they are."""
    if value is None:
        return None
    match shape.partition(" "):
        case ("int", _, _):
            return int(value)
        case ("bytes", _, _):
            return base64.b64decode(value)
        case ("list", _, inner):
            return [decode(item, inner, shapes) for item in value]
        case ("map", _, inner):
            return {key: decode(item, inner, shapes) for key, item in value.items()}
    for name, inner in shapes.get(shape, {}).items():
        if name in value:
            value[name] = decode(value[name], inner, shapes)
    return value
