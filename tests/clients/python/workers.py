"""Workers share waiting jobs, keep a job that outlasts `ack_wait`, and report a failure."""

import logging
import os
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from commons_client import Commons

QUEUE = {"topic": "python", "group": "workers"}

logging.disable()
commons = Commons(os.environ["COMMONS_URLS"], token=os.environ["COMMONS_TOKEN"])
commons.event.configure_group(**QUEUE, backoff_ms=1)
commons.event.publish_batch(topic="python", events=[{"message": {"n": n}} for n in range(6)])
workers = [commons.worker(**QUEUE, ack_wait=3) for _ in range(3)]
# The first three jobs pass only if each has a worker of its own.
together, seen = threading.Barrier(3, timeout=30), []


def handle(job):
    assert job["request_id"].startswith("event-")
    n = job["message"]["n"]
    seen.append((n, job["attempt"]))
    if n < 3:
        together.wait()
    if n == 3:
        time.sleep(4)
    if (n, job["attempt"]) == (4, 1):
        raise ValueError("é" * 2000)
    if len(seen) == 7:
        for worker in workers:
            worker.stop()


with ThreadPoolExecutor(3) as pool:
    runs = [pool.submit(worker.run, handle) for worker in workers]
    try:
        for run in runs:
            run.result(timeout=60)
    finally:
        for worker in workers:
            worker.stop()
assert sorted(seen) == [(0, 1), (1, 1), (2, 1), (3, 1), (4, 1), (4, 2), (5, 1)], seen
assert commons.event.groups(topic="python")["groups"][0]["lag"] == 0
commons.close()
