"""Runs a binary on one form of a recording: `one-node`, `three-nodes`, `backup` or `export`."""

import gzip
import json
import subprocess
import tarfile
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from check import NODE_ENV, Json, cli, cluster


def unpack(recording: Path, form: str, folder: Path) -> Path:
    with tarfile.open(recording / f"{form}.tar.xz") as tar:
        tar.extractall(folder)
    return folder


def backup_flags(recording: Path, root: Path) -> list[str]:
    old = unpack(recording, "backup", root / "old")
    return ["--from", str(old / "backup"), "--secret-file", str(old / "n0/secret")]


def prepare(binary: str, recording: Path, form: str, root: Path) -> None:
    """Puts the data directories or the export into `root`."""
    if form == "backup":
        command = [binary, "restore", *backup_flags(recording, root), "--data", str(root / "n0")]
        subprocess.run(command, env=NODE_ENV, check=True, capture_output=True)
    else:
        unpack(recording, form, root)


@contextmanager
def running(binary: str, recording: Path, form: str, root: Path) -> Iterator[None]:
    """Runs the nodes, with their timers and jobs."""
    prepare(binary, recording, form, root)
    with cluster(binary, root, 3 if form == "three-nodes" else 1):
        if form == "backup":
            cli(binary, root, "resume")
        if form == "export":
            cli(binary, root, "account", "create", "acme")
            cli(binary, root, "import", str(root / "export"))
            cli(binary, root, "resume", "--account", "acme")
        yield


def report(binary: str, root: Path) -> str:
    return cli(binary, root, "upgrade", "--report")


def read_rows(export: Path) -> list[Json]:
    """Returns the rows of an export and its installations. Each gets the fields `folder` and `service`."""
    rows = []
    for file in sorted(export.rglob("rows.jsonl*")):
        place = {"folder": str(file.parent.parent.relative_to(export)), "service": file.parent.name}
        content = gzip.decompress(file.read_bytes()) if file.suffix == ".gz" else file.read_bytes()
        rows += [place | json.loads(line) for line in content.split(b"\n") if line]
    return rows


def current_rows(binary: str, root: Path) -> list[Json]:
    """Returns the rows that the running nodes have for the recorded account."""
    cli(binary, root, "export", "--account", "acme", str(root / "current"))
    return read_rows(root / "current")
