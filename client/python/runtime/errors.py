"""The error that every failed call raises, and the warnings about calls that succeeded."""

import functools
import logging
from http.client import HTTPResponse
from typing import Any, Literal

Outcome = Literal["not_run", "ran", "unknown"]

_FIELDS = ("code", "detail", "reason", "outcome", "source")


class CommonsError(Exception):
    """A call that failed, or that got no answer in time."""

    code: int = 0
    """The HTTP status, or 0 if no node answered."""
    reason: str = "no_answer"
    """A stable code for programs, such as `insufficient_credit`."""
    outcome: Outcome = "unknown"
    """Whether any attempt of the call ran. After `unknown`, call again with the same `request_id`."""
    source: Literal["service", "cluster", "client"] = "client"
    """Who reported the error."""
    hint: str = ""
    """Advice for people, if there is any."""
    failed_at: dict[str, Any] | None = None
    """The index of the refused `write` or `check`, the `rule` that refused it, and the bad `fields`, if known."""
    data: dict[str, Any] | None = None
    """The object that a package's endpoint has added to its refusal, if any."""
    retry_after_ms: int = 0
    """The milliseconds after which a retry may succeed, or 0 if that is unknown."""
    request_id: str | None = None
    """The id under which a write was sent."""
    trace_id: str | None = None
    """The id under which `commons requests` finds the last attempt, if a node reported the error."""

    def __init__(self, detail: str) -> None:
        super().__init__(detail)
        self.detail = detail
        """A message for people."""

    def __str__(self) -> str:
        return f"{self.reason}: {self.detail} (outcome: {self.outcome})"


def log_warnings(path: str, reply: object) -> None:
    """Logs the warnings in a reply of `db`. The `warnings` module is not used, because a filter can make it raise."""
    if path.startswith("/v1/db/") and isinstance(reply, dict):
        for warning in reply.get("warnings", []):
            _log_once(f"{path.removeprefix('/v1/')} warns: {warning}")


@functools.lru_cache(maxsize=100)
def _log_once(message: str) -> None:
    logging.getLogger("commons_client").warning("%s", message)


def from_json(value: Any, response: HTTPResponse) -> CommonsError | None:
    """Returns the error that a JSON value in a response describes, or None if it is not a node's error object."""
    if not isinstance(value, dict) or not all(field in value for field in _FIELDS):
        return None
    error = CommonsError(value["detail"])
    error.code, error.reason, error.outcome = value["code"], value["reason"], value["outcome"]
    error.source, error.hint = value["source"], value.get("hint", "")
    error.retry_after_ms, error.failed_at = value.get("retry_after_ms", 0), value.get("failed_at")
    error.data = value.get("data")
    error.trace_id = response.getheader("Commons-Trace-Id")
    return error


def from_client(reason: str, detail: str, outcome: Outcome = "unknown", code: int = 0) -> CommonsError:
    """Returns an error that no node reported."""
    error = CommonsError(detail)
    error.reason, error.outcome, error.code = reason, outcome, code
    return error


def is_temporary(error: CommonsError) -> bool:
    """Returns whether the same call may succeed later or on another node."""
    if error.source == "client":
        return error.reason == "no_answer"
    return error.source == "cluster" and error.code in (408, 429, 503, 504)
