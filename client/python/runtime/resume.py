"""How each kind of stream continues after its connection has broken."""

from collections.abc import Callable
from datetime import datetime, timedelta
from typing import Any

Request = dict[str, Any]
# Takes the request and the item that has just arrived, and returns the request that continues after that item. It
# returns None if the stream is complete.
Resume = Callable[[Request, Any], Request | None]


def _after(*fields: str) -> Resume:
    def resume(request: Request, item: Any) -> Request:
        for field in fields:
            item = item[field]
        return {**request, "after": item}

    return resume


def _same(request: Request, _item: Any) -> Request:
    return request


def _watch_actor(request: Request, item: Any) -> Request:
    return {**request, "after": item["id"]} if item["type"] in ("open", "event") else request


def _consume(request: Request, item: Any) -> Request:
    # The cluster stores the position of a group.
    return request if request.get("group") else {**request, "offset": None, "after": item["id"]}


def _watch(request: Request, item: Any) -> Request:
    return {**request, "after": item["version"], "table_id": item.get("table_id")}


def _download(request: Request, item: Any) -> Request | None:
    size = len(item["content"])
    start, length = (request.get("from") or 0) + size, request.get("length") or 0
    if start >= item["size"] or 0 < length <= size:
        return None
    return {**request, "from": start, "length": max(0, length - size), "if_version": item["version"]}


# A stream that is not listed cannot be resumed.
RESUMES: dict[str, Resume] = {
    "/v1/actor/Tail": _after("number"),
    "/v1/actor/Watch": _watch_actor,
    "/v1/chat/Join": _after("message", "id"),
    "/v1/comments/Events": _after("position"),
    "/v1/db/Watch": _watch,
    "/v1/db/WatchPage": _same,
    "/v1/event/Consume": _consume,
    "/v1/file/Download": _download,
    "/v1/function/Tail": _after("number"),
    "/v1/lists/Events": _after("position"),
    "/v1/location/Follow": _same,
    "/v1/mq/Subscribe": _same,
    "/v1/notes/Events": _after("position"),
    "/v1/stream/Subscribe": _after("message", "id"),
    "/v1/user/Events": _after("position"),
}


def opened(path: str, request: Request, date: datetime | None) -> Request:
    """Returns the request that continues a stream which a node opened at `date` and which has sent nothing yet."""
    if path != "/v1/event/Consume":
        return request
    if request.get("group"):
        return {**request, "reset": None}
    if request.get("offset") or request.get("after") or date is None:
        return request
    # Starting "now" a second time would skip events. The node's Date header is exact only to the second.
    return {**request, "offset": (date - timedelta(seconds=1)).isoformat()}
