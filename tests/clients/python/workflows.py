"""Runs the workflow of review.ts."""

import os
import unittest

from commons_client import Commons, CommonsError

check = unittest.TestCase()
commons = Commons(os.environ["COMMONS_URLS"], token=os.environ["COMMONS_TOKEN"])
runs = [commons.workflow("review", f"python-{id}") for id in ("accepted", "rejected", "cancelled")]
accepted, rejected, cancelled = runs

check.assertRaises(ValueError, commons.workflow, "review", "")
check.assertRaisesRegex(CommonsError, "^run_not_found", accepted.result)
assert all(run.start({"title": "Tea"}) for run in runs) and not accepted.start({"title": "Jam"})
check.assertRaises(TimeoutError, accepted.result, wait_s=0.1)
assert accepted.status()["status"] == "running"
accepted.signal("verdict")
rejected.signal("verdict", False)
cancelled.cancel()
assert accepted.result(wait_s=60) == {"title": "TEA"}
check.assertRaisesRegex(CommonsError, "^run_failed: .*was rejected", rejected.result, wait_s=60)
check.assertRaisesRegex(CommonsError, "^run_cancelled", cancelled.result, wait_s=60)
assert "python-cancelled" in [run["id"] for run in commons.workflow.list(status="cancelled")["runs"]]
commons.close()
