"""Runs step bodies against a server that fails, under `commons test`. README.md describes the test."""

import argparse
import json
import re
import subprocess
import sys
import tempfile
from collections import Counter
from pathlib import Path
from typing import Any

HERE = Path(__file__).parent
TEST = ["body.js", "generate.js", "oracle.js", "world.js", "generated.js", "cases.js", "named.js"]
SAMPLE_BODIES = 40
FULL_BODIES = 150
# The outcomes are read from the timeline, whose length is limited.
BODIES_PER_PROCESS = 50


def join(modules: list[str], main: str) -> str:
    """Joins modules into one script, so that the test needs no bundler."""
    parts = [re.sub(r"(?m)^export ", "", (HERE / name).read_text()) for name in modules]
    return re.sub(r"(?m)^import .*", "", "\n".join([*parts, (HERE / main).read_text()]))


def judge(binary: Path, **selection: Any) -> dict[str, Any]:
    """Returns the result of the test for a selection of cases."""
    with tempfile.TemporaryDirectory() as project:
        Path(project, "commons.toml").write_text((HERE / "commons.toml").read_text())
        Path(project, "code.js").write_text(join(["body.js"], "code.js"))
        constant = f"const selection = {json.dumps(selection)};\n"
        Path(project, "steps.test.js").write_text(constant + join(TEST, "steps.test.js"))
        # The first seed injects no faults of its own.
        command = [binary.resolve(), "test", "--seed", "1", "--timeout", "3600", "-o", "json"]
        ran = subprocess.run(command, cwd=project, stdout=subprocess.PIPE, text=True, check=False)
    if not ran.stdout:
        sys.exit("the test did not run")
    return json.loads(ran.stdout)


def print_shares(outcomes: list[list[str]]) -> None:
    for retry, cases in Counter(outcome[0] for outcome in outcomes).items():
        print(f"{retry}: {cases} cases")
        labels = Counter(label for option, *labels in outcomes if option == retry for label in labels)
        for label, count in sorted(labels.items()):
            print(f"  {count / cases:6.1%} {label} ({count})")


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=Path)
    parser.add_argument("--full", action="store_true", help=f"generate {FULL_BODIES} bodies instead of the sample")
    parser.add_argument("--seeds", type=int, nargs="+", help="generate the bodies of these seeds")
    parser.add_argument("--named", nargs="?", const="", metavar="TEXT", help="run the named cases with this text")
    parser.add_argument("--retry", choices=["resume", "afresh"], help="give generated bodies only this option")
    parser.add_argument("--timeline", action="store_true", help="print every call")
    args = parser.parse_args()
    if args.named is not None:
        results = [judge(args.binary, only=args.named)]
    else:
        seeds = args.seeds or list(range(1, 1 + (FULL_BODIES if args.full else SAMPLE_BODIES)))
        retries = [args.retry] if args.retry else ["resume", "afresh"]
        parts = [seeds[start : start + BODIES_PER_PROCESS] for start in range(0, len(seeds), BODIES_PER_PROCESS)]
        options = {"retries": retries, "isSample": not (args.full or args.seeds)}
        results = [judge(args.binary, seeds=part, **options) for part in parts]
    timeline = "\n".join(line for result in results for line in result["timeline"])
    if args.timeline:
        print(timeline)
    outcomes = [json.loads(outcome) for outcome in re.findall(r"OUTCOME (.*)", timeline)]
    print_shares(outcomes)
    failures = [result["failure"] for result in results if result.get("failure")]
    for failure in failures:
        print(failure)
    return int(bool(failures) or not outcomes)


if __name__ == "__main__":
    sys.exit(main())
