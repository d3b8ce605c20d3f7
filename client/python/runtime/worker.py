"""A worker for a queue of the `event` service."""

import contextlib
import logging
import threading
import uuid
from collections.abc import Callable
from typing import Any

from . import codec, errors
from .errors import CommonsError
from .stream import Stream
from .transport import LONGEST_PAUSE_S, Exchange, Transport

# A longer reason could exceed the limit of `Nack`.
_REASON_CHARS_MAX = 256
_log = logging.getLogger("commons_client")


class Worker:
    """Takes the events of a group one at a time, so that none waits for this worker while another is idle."""

    def __init__(self, transport: Transport, topic: str, group: str, ack_wait: int) -> None:
        self._transport, self._queue, self._ack_wait = transport, {"topic": topic, "group": group}, max(1, ack_wait)
        self._stopped = threading.Event()
        self._stream: Stream[dict[str, Any]] | None = None

    def run(self, handler: Callable[[dict[str, Any]], object]) -> None:
        """Calls `handler` with each event, and extends the event's deadline meanwhile.

        Returning acknowledges the event, and an exception fails the attempt with its text. The worker reconnects for as
        long as that takes. It returns after `stop`, and raises `CommonsError` if the cluster refuses it.
        """
        request = {**self._queue, "manual_ack": True, "prefetch": 1, "ack_wait": self._ack_wait}
        while not self._stopped.is_set():
            try:
                with Stream(self._transport, "/v1/event/Consume", request, None, dict) as stream:
                    self._stream = stream
                    # `stop` may have been called while the stream was being opened.
                    for job in () if self._stopped.is_set() else stream:
                        self._run_job(job, handler)
            except CommonsError as error:
                if not errors.is_temporary(error):
                    raise
                _log.warning("the worker reconnects: %s", error)
            self._stopped.wait(LONGEST_PAUSE_S)

    def stop(self) -> None:
        """Makes `run` return after the running job. Another thread, a signal handler or the job may call this."""
        self._stopped.set()
        if self._stream is not None:
            self._stream.close()

    def _run_job(self, job: dict[str, Any], handler: Callable[[dict[str, Any]], object]) -> None:
        ids, attempt, finished = [job["id"]], job["attempt"], threading.Event()
        threading.Thread(target=self._keep, args=(ids, attempt, finished), daemon=True).start()
        try:
            handler(job)
        except Exception as error:
            _log.exception("attempt %s of job %s failed", attempt, ids[0])
            reason = f"{type(error).__name__}: {error}"[:_REASON_CHARS_MAX].encode(errors="replace").decode()
            self._call("Nack", {"ids": ids, "attempt": attempt, "reason": reason})
        else:
            self._call("Ack", {"ids": ids})
        finally:
            finished.set()

    def _keep(self, ids: list[str], attempt: int, finished: threading.Event) -> None:
        while not finished.wait(self._ack_wait / 3):
            # If extending fails for too long, another worker gets the job too.
            with contextlib.suppress(CommonsError):
                self._call("Extend", {"ids": ids, "attempt": attempt}, self._ack_wait / 3)

    def _call(self, endpoint: str, fields: dict[str, Any], timeout_s: float | None = None) -> None:
        body = codec.encode({**self._queue, **fields})
        self._transport.send(f"/v1/event/{endpoint}", body, str(uuid.uuid4()), timeout_s, Exchange.read_json)
