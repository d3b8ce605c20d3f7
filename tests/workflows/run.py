"""Runs the model of workflows under `commons test`. README.md describes it."""

import argparse
import json
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

HERE = Path(__file__).parent
SHARED = ["programs.js", "context.js"]
MODELS = ["timeline.js", "oracle.js"]


def join(modules: list[str], main: str) -> str:
    """Joins modules into one script, so that the test needs no bundler."""
    parts = [re.sub(r"(?m)^export ", "", (HERE / name).read_text()) for name in modules]
    return re.sub(r"(?m)^import .*", "", "\n".join([*parts, (HERE / main).read_text()]))


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("binary", type=Path)
    parser.add_argument("--full", action="store_true", help="run every case instead of the sample")
    parser.add_argument("--operation", help="run only this operation")
    parser.add_argument("--only", default="", help="run every case whose title matches this regular expression")
    args = parser.parse_args()
    is_full = args.full or bool(args.only)
    selection = {"full": is_full, "only": args.only}
    with tempfile.TemporaryDirectory() as project:
        shutil.copy(HERE / "commons.toml", project)
        Path(project, "workflow.js").write_text(join(SHARED, "workflow.js"))
        test = join([*SHARED, *MODELS, "cases.js", "batch.js", "check.js"], "model.test.js")
        Path(project, "model.test.js").write_text(f"const selection = {json.dumps(selection)};\n{test}")
        # The first seed injects no faults, which would change the order of the instants.
        command = [args.binary.resolve(), "test", "--seeds", "1", "--timeout", "3600", "-o", "json"]
        command += ["--name", args.operation] if args.operation else []
        ran = subprocess.run(command, cwd=project, stdout=subprocess.PIPE, text=True, check=False)
    results = [json.loads(line) for line in ran.stdout.splitlines()]
    for result in results:
        print(f"{result['test']}: {result.get('failure') or 'ok'}")
    return ran.returncode


if __name__ == "__main__":
    sys.exit(main())
