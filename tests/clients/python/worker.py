"""A worker processes 1,000 jobs, a tenth of which fail twice, and kills a node halfway through.

Usage: worker.py PID, with COMMONS_URLS and COMMONS_TOKEN in the environment. PID is the process of the first node.
"""

import os
import signal
import sys
import threading
import time
from concurrent.futures import FIRST_EXCEPTION, ThreadPoolExecutor, wait

from commons_client import Commons

JOBS = 1000
THREADS = 4
BACKOFF_S = 0.4
QUEUE = {"topic": "jobs", "group": "workers"}

commons = Commons(os.environ["COMMONS_URLS"].split(), token=os.environ["COMMONS_TOKEN"], timeout_s=60)
lock = threading.Lock()
# By job and attempt: when it first arrived, and when a rejection that counted was sent.
arrived: dict[tuple[int, int], float] = {}
rejected: dict[tuple[int, int], float] = {}
# How often each job has failed, and the jobs whose acknowledgement counted.
failures = [0] * JOBS
done: list[int] = []


def process(job):
    n, attempt = job["message"]["n"], job["attempt"]
    assert not job["gap"]
    with lock:
        arrived.setdefault((n, attempt), time.monotonic())
    if n % 10 == 0 and failures[n] < 2:
        sent = time.monotonic()
        if commons.event.nack(**QUEUE, ids=[job["id"]], attempt=attempt, reason="not yet")["events"]:
            with lock:
                rejected[n, attempt] = sent
                failures[n] += 1
    elif commons.event.ack(**QUEUE, ids=[job["id"]])["events"]:
        with lock:
            done.append(n)
            if len(done) == JOBS // 2:
                os.kill(int(sys.argv[1]), signal.SIGKILL)


def work(stream):
    for job in stream:
        process(job)


# The kill can make attempts time out, so the limit leaves room for more than three.
commons.event.configure_group(**QUEUE, max_attempts=20, backoff_ms=int(BACKOFF_S * 1000))
commons.event.publish_batch(topic="jobs", events=[{"message": {"n": n}} for n in range(JOBS)])
began = time.monotonic()
streams = [commons.event.consume(**QUEUE, manual_ack=True, ack_wait=3) for _ in range(THREADS)]
with ThreadPoolExecutor(THREADS) as pool:
    workers = [pool.submit(work, stream) for stream in streams]
    while len(done) < JOBS and time.monotonic() < began + 180:
        if wait(workers, timeout=0.1, return_when=FIRST_EXCEPTION).done:
            break
    for stream in streams:
        stream.close()
for worker in workers:
    worker.result()

(group,) = commons.event.groups(topic="jobs")["groups"]
commons.close()
assert sorted(done) == list(range(JOBS)), f"{len(done)} jobs are done: {group}"
assert (group["lag"], group["dead_letters"]) == (0, 0), group
assert all(failures[n] >= 2 for n in range(0, JOBS, 10))

# An attempt is missing here only if it was sent to the killed node's connections and timed out unseen.
spacings = [
    (attempt, arrived[n, attempt + 1] - sent) for (n, attempt), sent in rejected.items() if (n, attempt + 1) in arrived
]
assert len(spacings) >= len(rejected) * 3 // 4, f"{len(spacings)} of {len(rejected)} retries were seen"
for attempt, spacing in spacings:
    assert spacing >= BACKOFF_S * 2 ** (attempt - 1), f"attempt {attempt + 1} came after {spacing:.3f} s"
shortest = [min(spacing for attempt, spacing in spacings if attempt == failed) for failed in (1, 2)]
print(f"{JOBS} jobs in {time.monotonic() - began:.1f} s, {len(spacings)} retries, shortest spacings {shortest}")
