"""One run of a workflow."""

import math
import time
import uuid
from typing import Any

from . import codec, errors
from .transport import Exchange, Transport

_FIRST_PAUSE_S = 0.025
_LONGEST_PAUSE_S = 2.0


class Run:
    """A run of a workflow. It does not have to exist yet."""

    def __init__(self, transport: Transport, name: str, id: str) -> None:
        # `Start` would generate an id, and the other methods would not know it.
        if not id:
            raise ValueError("id: a run needs one. commons.workflow.start(name=..., input=...) generates it")
        self._transport, self._address = transport, {"name": name, "id": id}

    def start(self, input: Any = None, *, request_id: str | None = None, timeout_s: float | None = None) -> bool:
        """Starts the run. Returns False, and ignores the input, if a run with this id exists."""
        return bool(self._post("Start", {"input": input}, request_id, timeout_s)["started"])

    def signal(
        self, signal: str, value: Any = None, *, request_id: str | None = None, timeout_s: float | None = None
    ) -> None:
        """Stores a signal for the run. It is kept until the code waits for it."""
        self._post("Signal", {"signal": signal, "value": value}, request_id, timeout_s)

    def cancel(self, *, undo: bool = False, request_id: str | None = None, timeout_s: float | None = None) -> None:
        """Ends the run. With `undo`, an error is thrown into its code, so that it can undo its steps."""
        self._post("Cancel", {"undo": True} if undo else {}, request_id, timeout_s)

    def status(self, *, timeout_s: float | None = None) -> Any:
        """Returns the reply of `workflow.Status`."""
        body = codec.encode(self._address)
        return self._transport.send("/v1/workflow/Status", body, None, timeout_s, Exchange.read_json)

    def result(self, *, wait_s: float = math.inf) -> Any:
        """Polls until the run has ended, and returns its result.

        Raises:
            CommonsError: `run_failed` or `run_cancelled`.
            TimeoutError: The run has not ended after `wait_s` seconds. It goes on.
        """
        deadline, pause = time.monotonic() + wait_s, _FIRST_PAUSE_S
        while (run := self.status())["status"] not in ("completed", "failed", "cancelled"):
            left = deadline - time.monotonic()
            if left <= 0:
                raise TimeoutError(f"the run has not ended after {wait_s} seconds")
            time.sleep(min(pause, left))
            pause = min(1.5 * pause, _LONGEST_PAUSE_S)
        if run["status"] == "completed":
            return run["result"]
        detail = run["error"] if run["status"] == "failed" else "the run was cancelled"
        error = errors.from_client(f"run_{run['status']}", detail, "ran", 409)
        error.source = "service"
        raise error

    def _post(self, endpoint: str, fields: dict[str, Any], request_id: str | None, timeout_s: float | None) -> Any:
        body = codec.encode({**self._address, **fields})
        request_id = str(uuid.uuid4()) if request_id is None else request_id
        return self._transport.send(f"/v1/workflow/{endpoint}", body, request_id, timeout_s, Exchange.read_json)
