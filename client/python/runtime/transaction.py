"""Runs a callback as a transaction of a database.

The callback reads normally, and its writes are collected. One `db.Transact` then makes the writes, provided that every
read still gives the same result.
"""

import json
import random
import time
import uuid
from collections.abc import Callable, Mapping, Sequence
from typing import Any, TypedDict, TypeVar, Unpack

from . import codec
from .errors import CommonsError
from .transport import Exchange, Transport

T = TypeVar("T")
Json = dict[str, Any]

_ATTEMPTS = 20
_LONGEST_PAUSE_S = 0.5


class Condition(TypedDict, total=False):
    """A query that the stored record must match."""

    where: str
    params: Mapping[str, Any]


class Changes(Condition, total=False):
    """The changes of an update besides the fields that it sets."""

    unset: Sequence[str]
    increment: Mapping[str, float]
    add: Mapping[str, Sequence[Any]]
    remove: Mapping[str, Sequence[Any]]


class Transaction:
    """One attempt of a transaction. All reads must come before the first write."""

    def __init__(self, transport: Transport, database: str) -> None:
        self._transport, self._database = transport, database
        self._checks: list[Json] = []
        self._writes: list[Json] = []
        self._is_over = False

    def get(self, table: str, id: str) -> Json | None:
        """Returns the record, or None if there is none."""
        if not id:
            raise ValueError("id: must not be empty")
        reply = self._read("Read", table, {"id": id})
        self._checks.append({"table": table, "id": id, "version": next(iter(reply["versions"]), 0)})
        return next(iter(reply["records"]), None)

    def read(
        self,
        table: str,
        *,
        query: str = "",
        params: Mapping[str, Any] | None = None,
        orderBy: str = "",
        order: str = "",
        limit: int = 0,
        cursor: str = "",
    ) -> Json:
        """Returns a page, as `db.read` does. A record that would newly be on that page is a conflict too."""
        asked = _copy(dict(query=query, params=params, orderBy=orderBy, order=order, limit=limit, cursor=cursor))
        reply = self._read("Read", table, asked)
        self._checks.append({"table": table, **asked, "versions": reply["versions"], "more": reply["cursor"] != ""})
        return {**reply, "versions": [int(version) for version in reply["versions"]]}

    def count(self, table: str, *, query: str = "", params: Mapping[str, Any] | None = None) -> int:
        """Returns the number of records that match."""
        asked = _copy({"query": query, "params": params})
        count: int = self._read("Count", table, asked)["count"]
        self._checks.append({"table": table, **asked, "count": count})
        return count

    def create(self, table: str, record: Mapping[str, Any]) -> None:
        """Creates a record. Give it an `id` if other writes must refer to it."""
        self._write({"op": "create", "table": table, "record": record})

    def update(self, table: str, id: str, record: Mapping[str, Any] | None = None, **changes: Unpack[Changes]) -> None:
        """Changes a record that exists."""
        self._write({**changes, "op": "update", "table": table, "id": id, "record": record})

    def upsert(
        self,
        table: str,
        id: str | None = None,
        record: Mapping[str, Any] | None = None,
        *,
        on: Sequence[str] = (),
        **changes: Unpack[Changes],
    ) -> None:
        """Creates a record or changes it. `on` finds it by the fields of a unique index."""
        write: Json = {**changes, "op": "upsert", "table": table, "record": record}
        if on:
            write["on"] = on
        if id is not None:
            write["id"] = id
        self._write(write)

    def delete(self, table: str, id: str, **condition: Unpack[Condition]) -> None:
        """Deletes a record."""
        self._write({**condition, "op": "delete", "table": table, "id": id})

    def _read(self, endpoint: str, table: str, request: Json) -> Any:
        if self._writes:
            raise RuntimeError("a transaction must make all its reads before its writes")
        body = codec.encode({**request, "table": table if "/" in table else f"{self._database}/{table}"})
        return self._transport.send(f"/v1/db/{endpoint}", body, None, None, Exchange.read_json)

    def _write(self, write: Json) -> None:
        if self._is_over:
            raise RuntimeError("the transaction is over")
        self._writes.append(_copy(write))

    def _commit(self, is_last: bool) -> bool:
        """Returns False after a conflict, unless this is the last attempt."""
        self._is_over = True
        if self._checks or self._writes:
            body = codec.encode({"database": self._database, "checks": self._checks, "writes": self._writes})
            try:
                self._transport.send("/v1/db/Transact", body, str(uuid.uuid4()), None, Exchange.read_json)
            except CommonsError as error:
                if is_last or error.reason != "conflict":
                    raise
                return False
        return True


def _copy(request: Json) -> Json:
    """Copies a request, because it is sent later and the callback may change its objects meanwhile."""
    copied: Json = json.loads(codec.encode(request))
    return copied


def run(transport: Transport, database: str, callback: Callable[[Transaction], T]) -> T:
    attempt = 0
    while True:
        attempt += 1
        tx = Transaction(transport, database)
        try:
            result = callback(tx)
        except Exception:
            # The error may come from reads that never held together, so they are still checked.
            tx._writes.clear()
            if tx._commit(attempt == _ATTEMPTS):
                raise
        else:
            if tx._commit(attempt == _ATTEMPTS):
                return result
        time.sleep(random.uniform(0, min(0.005 * 2**attempt, _LONGEST_PAUSE_S)))
