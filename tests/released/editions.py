#!/usr/bin/env python3
"""Runs one table of calls under both editions.

    editions.py BINARY               checks the answers of 2026 and 2027
    editions.py BINARY RELEASED      also checks that those of 2026 equal the answers of a binary without editions

Each file of `editions/cases` lists cases. A case sets its `schema` in a new database, for which `$DB` stands, makes the
calls of `setup`, and then its `call`. The first that fails gives the answer. `2026` and `2027` hold a part of the
expected answer. `for_everyone` marks a correction or an addition, which the released binary lacks.
"""

import json
import os
import re
import sys
import time
from pathlib import Path

from scripts import HERE, Caller, Json, node, until

UUID = r"[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}"
STAMP = time.strftime("%Y-%m-%d", time.gmtime()) + r"T[\d:.]+Z"


def answer(caller: Caller, case: Json, database: str, edition: dict[str, int]) -> Json:
    case = json.loads(json.dumps(case).replace("$DB", database))
    set_schema = ["db/SetSchema", {"database": database} | edition | case["schema"]]
    for path, request in [set_schema, *case.get("setup", []), case["call"]]:
        reply = caller.call(path, **request)
        if "outcome" in reply:
            break
        if path == "db/SetSchema":
            until(lambda: caller.must("db/DescribeDatabase", database=database)["ready"])
    return json.loads(json.dumps(reply).replace(database, "$DB"))


def includes(actual: Json, expected: Json) -> bool:
    if isinstance(expected, dict) and isinstance(actual, dict):
        return all(key in actual and includes(actual[key], value) for key, value in expected.items())
    if isinstance(expected, list) and isinstance(actual, list):
        return len(actual) == len(expected) and all(map(includes, actual, expected))
    return bool(actual == expected)


def meets(reply: Json, expected: Json) -> bool:
    return includes(reply, expected) and ("outcome" in reply) == ("reason" in expected)


def comparable(reply: Json) -> Json:
    """Leaves out what differs between two runs, and the texts whose wording may change."""
    kept = {key: value for key, value in reply.items() if key not in ("warnings", "hint", "request_id", "trace_id")}
    return json.loads(re.sub(f"{UUID}|{STAMP}", "", json.dumps(kept)))


def main() -> int:
    if len(sys.argv) not in (2, 3):
        raise SystemExit(__doc__)
    binary, *released = (str(Path(name).resolve()) for name in sys.argv[1:])
    os.environ.setdefault("COMMONS_WASM_CACHE", str(Path(binary).with_name("wasm-cache")))
    os.environ.update(COMMONS_TEST_LOOPBACK_ONLY="1", COMMONS_CONFIG=os.devnull)
    cases = [case for file in sorted(HERE.glob("editions/cases/*.json")) for case in json.loads(file.read_text())]
    failures = []
    with node(binary) as caller:
        old = [answer(caller, case, f"old{number}", {}) for number, case in enumerate(cases)]
        new = [answer(caller, case, f"new{number}", {"edition": 2027}) for number, case in enumerate(cases)]
    for edition, replies in [("2026", old), ("2027", new)]:
        for case, reply in zip(cases, replies, strict=True):
            if not meets(reply, case[edition]):
                failures.append(f"{case['name']}, under {edition}\n  expected {case[edition]}\n  but got {reply}")
    for earlier in released:
        with node(earlier) as caller:
            for number, case in enumerate(cases):
                reply = answer(caller, case, f"old{number}", {})
                if not case.get("for_everyone") and not meets(comparable(old[number]), comparable(reply)):
                    failures.append(f"{case['name']}\n  the release answers {reply}\n  but 2026 {old[number]}")
    print(*failures, f"{len(cases)} case(s) checked under both editions, {len(failures)} failure(s)", sep="\n")
    return int(bool(failures) or not cases)


if __name__ == "__main__":
    sys.exit(main())
