"""Takes an application through releases, restores and days of waiting, on real nodes. See tests/life/README.md."""

import argparse
import logging
import os
import sys
import tempfile
import time
import zlib
from concurrent.futures import Executor, ProcessPoolExecutor, as_completed
from functools import partial
from pathlib import Path

from clock import compile_library
from lives import FAMILIES
from runner import Outcome, Runner, parse

# No command has this many writes, so a kill after it only counts them.
NEVER = 9999


def arguments() -> argparse.Namespace:
    parser = argparse.ArgumentParser(prog="cargo xtask life", description=__doc__)
    parser.add_argument("lives", nargs="+", help=f"a quoted list of steps, or a family: {', '.join(FAMILIES)}")
    parser.add_argument("--only", default="", metavar="TEXT", help="only the lives that contain this text")
    parser.add_argument("--part", default="1/1", metavar="K/N", help="only the Kth of N parts of the lives")
    parser.add_argument("--range", default="1-", metavar="FIRST-LAST", help="only the lives with these numbers")
    parser.add_argument("--seed", type=int, default=os.environ.get("COMMONS_TEST_SEED", "1"))
    parser.add_argument("--jobs", type=int, default=2 * len(os.sched_getaffinity(0)), help="lives at a time")
    parser.add_argument("--shrink", type=int, default=300, metavar="SECONDS", help="the time for shortening failures")
    parser.add_argument("--list", action="store_true", help="print the lives instead of running them")
    parser.add_argument("--verbose", action="store_true", help="print steps and commands, and keep the nodes' files")
    parser.add_argument("--binary", type=Path, default=os.environ.get("COMMONS_BIN"), help="default: COMMONS_BIN")
    asked = parser.parse_args()
    if not asked.binary:
        parser.error("pass --binary, or set COMMONS_BIN")
    for life in set(asked.lives) - set(FAMILIES):
        try:
            parse(life)
        except ValueError as error:
            parser.error(str(error))
    return asked


def select(asked: argparse.Namespace, runner: Runner, pool: Executor) -> list[tuple[int, str]]:
    """Returns the lives to run, with their numbers."""
    lives = []
    for name in asked.lives:
        family = [life for life in (FAMILIES[name](asked.seed) if name in FAMILIES else [name]) if asked.only in life]
        lives += kills(family, runner, pool) if name == "kills" else family
    first, last = asked.range.split("-")
    part, parts = map(int, asked.part.split("/"))
    in_range = list(enumerate(lives, 1))[int(first) - 1 : int(last or len(lives))]
    # The number of a command's writes varies a little, so a life's part must not depend on its place in the list.
    return [(number, life) for number, life in in_range if zlib.crc32(life.encode()) % parts == part - 1]


def kills(lives: list[str], runner: Runner, pool: Executor) -> list[str]:
    """Counts the writes of each life's marked step, and returns a life with a kill after each of them."""
    found = []
    for counted in pool.map(runner.run, [life.replace("@each", f"@{NEVER}") for life in lives]):
        if not counted.writes:
            sys.exit(f"no write of `{counted.life}` could be counted. {counted.failure}")
        found += [counted.life.replace(f"@{NEVER}", f"@{write + 1}") for write in range(counted.writes)]
    return found


def run_all(lives: list[tuple[int, str]], runner: Runner, pool: Executor) -> list[Outcome]:
    numbers = {pool.submit(runner.run, life): number for number, life in lives}
    for future in as_completed(numbers):
        outcome = future.result()
        times = f"{outcome.seconds:4.0f} s {outcome.cpu_seconds:5.1f} CPU s"
        print(f"{numbers[future]:3} {'FAILED' if outcome.kind else 'ok':6} {times}  {outcome.life}", flush=True)
        if outcome.kind:
            print(f"    {outcome.failure[:2000]}", flush=True)
    return [future.result() for future in numbers]


def main() -> int:
    asked = arguments()
    logging.basicConfig(level=logging.DEBUG if asked.verbose else logging.WARNING, format="%(asctime)s %(message)s")
    with tempfile.TemporaryDirectory() as folder, ProcessPoolExecutor(asked.jobs) as pool:
        runner = Runner(asked.binary.absolute(), compile_library(Path(folder)), asked.verbose)
        lives = select(asked, runner, pool)
        if not lives:
            sys.exit("no life is selected")
        if asked.list:
            print("\n".join(f"{number:3} {life}" for number, life in lives))
            return 0
        outcomes = run_all(lives, runner, pool)
        failed = [outcome for outcome in outcomes if outcome.kind]
        print(f"{len(failed)} of {len(lives)} lives failed, in {sum(it.cpu_seconds for it in outcomes):.0f} CPU s")
        shortest = {it.kind: it for it in sorted(failed, key=lambda it: -len(it.life))}
        for outcome in pool.map(partial(runner.shrink, deadline=time.monotonic() + asked.shrink), shortest.values()):
            print(f"\n{outcome.kind}\n    to repeat it: cargo xtask life '{outcome.life}' --verbose --shrink 0")
    return 1 if failed else 0


if __name__ == "__main__":
    sys.exit(main())
