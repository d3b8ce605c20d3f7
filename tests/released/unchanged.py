#!/usr/bin/env python3
"""Checks that the migration to format 8 changes no record and no balance of any release, and opens nothing.

    unchanged.py BINARY [one-node|three-nodes|backup|export|kills ...]    default: all five
    unchanged.py BINARY --record                                          BINARY must be release 0.1.4

ONLY=COMMIT checks one release.

Each recording of formats 3 to 7 has the file `format-7.json.xz`. For each of its forms, that file holds the rows of
the records and wallets that release 0.1.4 finds there, and what that release lets end users do with each table and
file. `kills` kills a node at every commit of the migration.
"""

import json
import lzma
import os
import sys
import tempfile
from collections.abc import Iterator
from functools import partial
from pathlib import Path

from awkward import Probe, access, new_tokens
from check import HERE, Json, admin_token, must, set_clock
from forms import current_rows, running
from kills import check_kills

BEFORE = "format-7.json.xz"
FORMS = ["one-node", "three-nodes", "backup", "export"]
KEPT = [("db", "records"), ("db", "vectors"), ("wallet", "wallet"), ("wallet", "shown"), ("wallet", "hidden")]
# End users try to change this many records of each table.
RECORDS_TRIED = 4


def rows_of(rows: list[Json], service: str, table: str) -> list[Json]:
    return [row for row in rows if (row["folder"], row["service"], row["table"]) == (".", service, table)]


def contents(rows: list[Json]) -> dict[str, str]:
    """Returns the stored bytes of every record, balance and transaction."""
    place = ["folder", "service", "table", "entity", "raw_key"]
    kept = [row for row in rows if (row["service"], row["table"]) in KEPT]
    return {" ".join(row.get(name, "") for name in place): row["raw"] for row in kept}


def find_subjects(token: str, rows: list[Json]) -> Json:
    """Returns the users, the files, and the tables with their first records."""
    tables = [row["key"] for row in rows_of(rows, "db", "names")]
    for row in rows_of(rows, "db", "schema"):
        tables += [row["entity"] + name for name in json.loads(row["value"])["tables"]]
    return {
        "users": sorted(row["value"]["email"].split("@")[0] for row in rows_of(rows, "user", "account")),
        "files": [row["entity"] for row in rows_of(rows, "space", "object")],
        "tables": {table: must(token, "db/Read", table=table, limit=RECORDS_TRIED)["records"] for table in tables},
    }


def probes(subjects: Json, user: str) -> Iterator[Probe]:
    """Yields everything that an end user tries. A record that the user deletes is then created again."""
    for name in subjects["files"]:
        yield name, "space/Read", {"name": name}
        yield name, "space/Create", {"name": f"{name}.{user}", "object": "cGxhbg=="}
    for table, records in subjects["tables"].items():
        yield table, "db/Read", {"table": table, "limit": 1000}
        yield table, "db/Create", {"table": table, "record": {"id": f"by-{user}", "title": "new"}}
        for record in records:
            target = {"table": table, "id": str(record["id"])}
            yield table, "db/Update", target | {"record": record}
            yield table, "db/Delete", target
            yield table, "db/Create", {"table": table, "record": record}


def observe(binary: str, recording: Path, form: str, root: Path, subjects: Json = None) -> Json:
    with running(binary, recording, form, root):
        rows = current_rows(binary, root)
        token, page = new_tokens(admin_token(root))
        subjects = subjects or find_subjects(token, rows)
        admitted = access(page, subjects["users"], partial(probes, subjects))
        return {"contents": contents(rows), "subjects": subjects, "access": admitted}


def compare(was: Json, now: Json) -> Iterator[str]:
    different = was["contents"].items() ^ now["contents"].items()
    yield from (f"the row {place} differs" for place in sorted({place for place, _ in different}))
    for subject, admitted in now["access"].items():
        if gained := set(admitted) - set(was["access"][subject]):
            yield f"{subject} admits more: {sorted(gained)}"
        # Only standalone tables close, because no rule of these recordings depends on a type.
        if "/" in subject and (lost := set(was["access"][subject]) - set(admitted)):
            yield f"{subject} admits less: {sorted(lost)}"


def check(binary: str, recording: Path, part: str, root: Path) -> Iterator[str]:
    before = json.loads(lzma.decompress((recording / BEFORE).read_bytes()))
    if part == "kills":
        yield from check_kills(binary, recording, root, every=1)
    elif part in before:
        yield from compare(before[part], observe(binary, recording, part, root, before[part]["subjects"]))


def record(binary: str, recording: Path, root: Path) -> None:
    forms = [form for form in FORMS if (recording / f"{form}.tar.xz").exists()]
    before = {form: observe(binary, recording, form, root / form) for form in forms}
    (recording / BEFORE).write_bytes(lzma.compress(json.dumps(before).encode()))


def main() -> int:
    if len(sys.argv) < 2:
        raise SystemExit(__doc__)
    binary, *args = sys.argv[1:]
    marker = "recorded.json.xz" if args == ["--record"] else BEFORE
    recordings = sorted(path.parent for path in HERE.glob(f"{os.environ.get('ONLY', '*')}/{marker}"))
    breaks = 0
    for recording in recordings:
        with tempfile.TemporaryDirectory() as folder:
            set_clock(recording / "three-nodes.tar.xz", Path(folder))
            if args == ["--record"]:
                record(binary, recording, Path(folder))
                continue
            for part in args or [*FORMS, "kills"]:
                for text in check(binary, recording, part, Path(folder, part)):
                    print(f"{recording.name} {part}: {text}", flush=True)
                    breaks += 1
    print(f"{len(recordings)} release(s) compared, {breaks} break(s)")
    return int(bool(breaks) or not recordings)


if __name__ == "__main__":
    sys.exit(main())
