"""Runs one life, and shortens one that fails."""

import ctypes
import logging
import os
import shutil
import tempfile
import time
from contextlib import ExitStack, suppress
from dataclasses import dataclass
from pathlib import Path

import exceptions
import steps
from lives import THREE_NODES
from opening import open_shop
from oracle import Violation, require
from release import Release
from shop import Shop

PR_SET_CHILD_SUBREAPER = 36


@dataclass
class Outcome:
    life: str
    # The kind of the failure, which is empty if the life has passed, and its description.
    kind: str = ""
    failure: str = ""
    # The number of writes at which commands have stopped.
    writes: int = 0
    cpu_seconds: float = 0
    seconds: float = 0


def parse(life: str) -> list[steps.Step]:
    return [steps.Step.parse(word) for word in life.split() if word != THREE_NODES]


def cpu_seconds() -> float:
    """Returns the CPU time of this process and of its descendants, once those have ended."""
    with suppress(ChildProcessError):
        while True:
            os.wait()
    return sum(os.times()[:4])


@dataclass
class Runner:
    binary: Path
    library: Path
    keeps_files: bool

    def run(self, life: str) -> Outcome:
        # The children of a killed node become those of this process, so that their CPU time is counted.
        ctypes.CDLL(None).prctl(PR_SET_CHILD_SUBREAPER, 1, 0, 0, 0)
        outcome = Outcome(life, cpu_seconds=-cpu_seconds(), seconds=-time.monotonic())
        folder = Path(tempfile.mkdtemp(prefix=f"commons-tests-{os.getpid()}-"))
        try:
            with ExitStack() as cleanup:
                nodes = 3 if THREE_NODES in life else 1
                groups = "auto" if "regroup" in life else str(nodes)
                shop = Shop(self.binary, self.library, folder, nodes, groups, cleanup)
                open_shop(shop, Release(), self.library.with_name(f"opened-{os.getpid()}-{groups}"))
                for step in parse(life):
                    outcome.writes += steps.take(shop, step)
                steps.close_shop(shop)
            stale = [row for row in exceptions.ROWS if row.life == life and row not in shop.reproduced]
            require(not stale, "an exception no longer reproduces, so remove it from exceptions.json", stale)
        except Violation as violation:
            outcome.kind, outcome.failure = violation.kind, str(violation)
        except Exception as error:
            logging.debug("the life has broken off", exc_info=True)
            outcome.failure = f"{type(error).__name__}, {error}"
            outcome.kind = outcome.failure.partition(":")[0]
        outcome.cpu_seconds += cpu_seconds()
        outcome.seconds += time.monotonic()
        if self.keeps_files:
            print(f"the files of this life are in {folder}")
        else:
            shutil.rmtree(folder, ignore_errors=True)
        return outcome

    def shrink(self, failed: Outcome, deadline: float) -> Outcome:
        """Leaves out each step, or its stops, if the life then still fails in the same way."""
        for at in reversed(range(len(failed.life.split()))):
            words = failed.life.split()
            plain, has_stops, _ = words[at].partition("@")
            for simpler in [[], [plain]] if has_stops else [[]]:
                if time.monotonic() > deadline:
                    return failed
                outcome = self.run(" ".join(words[:at] + simpler + words[at + 1 :]))
                if outcome.kind == failed.kind:
                    failed = outcome
                    break
        return failed
