#!/usr/bin/env python3
"""Records the data of format 7 that the migration to format 8 could most easily get wrong. `upgrade.py` checks it.

    awkward.py BINARY    records with BINARY, which must be release 0.1.4, into the folder `awkward-7`

The recording has a data directory, its backup, its export, and what the release answered to each of `probes`.
"""

import json
import lzma
import sys
import tarfile
import tempfile
import time
import urllib.error
import urllib.request
from collections.abc import Callable, Iterator
from pathlib import Path

from check import HERE, HTTP, PASSWORD, Json, admin_token, call, cli, cluster, must, pack, push, sign_in, wait_for

# The subject, the endpoint and the request of a call.
Probe = tuple[str, str, Json]

RECORDING = HERE / "awkward-7"
LIBRARY = str(HERE / "projects-awkward/library")
WORKFLOWS = (HERE / "projects-awkward/runs.js").read_text()
COMMON_PASSWORD = "password123"
OPTIONS = {"guests": True, "growing_waits": False, "min_password_length": 9}
USERS = ["ann", "1"]
# The id of each run, which is also that of its wallet, and its workflow.
RUNS = {name: name for name in ["fitting", "pinned", "racing", "ticking", "parent", "undoing", "dated", "renamed"]}
RUNS["child"] = "racing"

# As text this is after the year's start, and as an instant before it.
OFFSET = "2027-01-01T00:30:00+01:00"
EARLY = "opens < '2027-01-01T00:00:00Z'"
TIMES = [{"id": "offset", "opens": OFFSET}, {"id": "early", "opens": "2026-06-01T00:00:00.000Z"}]
LEVELS = [{"id": "one", "level": 1}, {"id": "two", "level": 2}]
LEVEL = {"properties": {"level": {"type": "integer"}}}
ONLY_NOTES = {"properties": {"note": {"type": "string"}}, "additionalProperties": False}


def everywhere(rule: str) -> Json:
    return dict.fromkeys(["read", "create", "update", "delete"], rule)


LOOKUPS = {"senior": "members.team where user == $user and level == '1'", "joined": "members.team where user == $user"}
TEAMS = [{"id": "north", "team": "north"}, {"id": "south", "team": "south"}]
# The definition and the records of each table of the database `app`. The records are older than the definition.
TABLES: dict[str, tuple[Json, list[Json]]] = {
    "defaulted": (
        {"schema": {"properties": {"vis": {"default": "public"}}}, "rules": everywhere("vis == 'public'")},
        [{"id": "old"}, {"id": "shared", "vis": "public"}],
    ),
    "timed": (
        {"schema": {"properties": {"opens": {"type": "string", "format": "date-time"}}}, "rules": everywhere(EARLY)},
        [*TIMES, {"id": "vague", "opens": "2026, in spring", "undeclared": 1}],
    ),
    "quoted": ({"schema": LEVEL, "rules": everywhere("level == '1'")}, LEVELS),
    "stamped": ({"fields": {"opens": "created_at"}, "rules": everywhere(EARLY)}, TIMES),
    "indexed": (
        {"fields": {"opens": "created_at"}, "indexes": [{"fields": ["opens"]}], "rules": {"read": "opens < $now"}},
        TIMES[1:],
    ),
    "guarded": ({"schema": LEVEL, "fields": {"note": "level == '1'"}, "rules": everywhere("true")}, LEVELS),
    "members": ({"schema": LEVEL}, [{"id": "m", "user": "ann", "team": "north", "level": 1}]),
    "senior": ({"rules": everywhere("team in $senior")}, TEAMS),
    "junior": ({"rules": everywhere("not team in $senior")}, TEAMS),
    "joined": ({"rules": everywhere("team in $joined")}, TEAMS),
    "numbered": ({"schema": {"properties": {"id": {"type": "integer"}}}, "rules": everywhere("true")}, [{"id": "7"}]),
    "undeclared": (
        {"schema": ONLY_NOTES, "fields": {"role": "fixed"}, "rules": everywhere("true")},
        [{"id": "a", "role": "admin"}],
    ),
    "partial": (
        {
            "schema": LEVEL,
            "indexes": [{"fields": ["note"], "unique": True, "where": "level == '1'"}],
            "rules": everywhere("true"),
        },
        LEVELS,
    ),
}
# End users must keep exactly the access that they had to these tables.
UNCHANGED = ["app/defaulted", "app/timed", "app/indexed", "app/joined", "app/partial", "modern/quoted"]
STANDALONE = {
    "shared": ("readers contains $user", {"id": "a", "readers": "joanna"}),
    "boards": (
        "members.id == $user and members.role == 'owner'",
        {"id": "a", "members": [{"id": "ann", "role": "viewer"}, {"id": "bo", "role": "owner"}]},
    ),
}

# The database `matrix` has a table for each type and test, and each table has all values.
TYPES: list[Json] = [
    {"schema": {"properties": {"x": schema}}}
    for schema in [{"type": "integer"}, {"type": "boolean"}, {"format": "date-time"}, {"items": {"type": "integer"}}]
] + [{"fields": {"x": "updated_at"}}]
TESTS = ["x == '1'", "x != '2'", "x > '0'", "x == 'true'", "x == $user", "x in [2, '1']", "x contains '1'", "x == 1"]
TESTS += ["x < '2027-01-01'", f"x == '{OFFSET}'", "not x >= '2027-01-01'", "exists(x)", "x == null", "x is not '1'"]
VALUES = [None, 1, 2, True, "1", [1], OFFSET, "2026-12-31T23:30:00Z", "soon"]
MATRIX = {
    f"t{n}_{m}": (kind | {"rules": {"read": test}}, [{"id": f"v{at}", "x": value} for at, value in enumerate(VALUES)])
    for n, kind in enumerate(TYPES)
    for m, test in enumerate(TESTS)
}
DATABASES = {"app": TABLES, "matrix": MATRIX, "modern": {"quoted": TABLES["quoted"], "counters": ({}, [{"id": "n"}])}}

# The options of each function, and whether it must keep its public URL.
FUNCTIONS: dict[str, tuple[Json, bool]] = {
    "on-order": ({"topic": "orders"}, False),
    "yearly": ({"schedule": "0 0 29 2 *"}, False),
    "plain": ({}, True),
    "asked": ({"topic": "orders", "edition": 2027, "public": True}, True),
}


def store(token: str, database: str, tables: Json, **options: Json) -> None:
    must(token, "db/SetSchema", database=database, tables=dict.fromkeys(tables, {}))
    for name, (_, records) in tables.items():
        must(token, "db/Batch", table=f"{database}/{name}", writes=[{"record": record} for record in records])
    definitions = {name: definition for name, (definition, _) in tables.items()}
    must(token, "db/SetSchema", database=database, tables=definitions, **options)


def fill_rules(binary: str, token: str) -> None:
    store(token, "app", TABLES, lookups=LOOKUPS)
    store(token, "matrix", MATRIX)
    store(token, "modern", DATABASES["modern"], edition=2027)
    for table, (rule, record) in STANDALONE.items():
        must(token, "db/Create", table=table, record=record)
        must(token, "db/SetRules", table=table, **everywhere(rule))
    rules = [{"prefix": f"{name}/$app.{name}/", "read": "members", "write": "members"} for name in LOOKUPS]
    must(token, "space/SetRules", rules=rules)
    for name in LOOKUPS:
        must(token, "space/Create", name=f"{name}/north/plan.txt", object="cGxhbg==", visibility="private")
    assert not push(binary, token, LIBRARY) and not push(binary, token, LIBRARY, "--env", "second")
    must(token, "db/Batch", table="library/books", writes=[{"record": record} for record in LEVELS])


def fill_users(token: str) -> None:
    must(token, "user/SetSignInOptions", options=OPTIONS)
    for name, password in dict.fromkeys(USERS, PASSWORD).items() | {("weak", COMMON_PASSWORD)}:
        must(token, "user/Create", id=name, username=f"user-{name}", email=f"{name}@example.com", password=password)


def fill_functions(token: str) -> dict[str, str]:
    """Returns the path of each function's URL."""
    paths = {}
    for name, (options, _) in FUNCTIONS.items():
        source = "export default () => ({ version: 1 })"
        must(token, "function/Deploy", name=name, source=source, runtime="js", **options)
        must(token, "function/Update", name=name, source=source.replace("1", "2"))
        url = must(token, "function/Describe", name=name)["function"]["url"]
        paths[name] = url.removeprefix("http://commons.test")
    return paths


def deploy_workflow(token: str, name: str, export: str, source: str = WORKFLOWS) -> None:
    """Deploys one export of a script as its only workflow."""
    source = source.replace("export const", "const") + f"\nexport {{ {export} as {name} }};"
    must(token, "workflow/Deploy", name=name, source=source, runtime="js", scopes=["wallet:Credit", "workflow:Start"])


def fill_runs(token: str) -> None:
    def reaches(id: str, text: str) -> bool:
        return wait_for(token, "workflow/Status", {"name": RUNS[id], "id": id}, text)

    for name in set(RUNS.values()):
        deploy_workflow(token, name, "fitting" if name == "renamed" else name)
    for id in RUNS:
        must(token, "wallet/Create", id=id)
    for id in RUNS.keys() - {"child"}:
        must(token, "workflow/Start", name=RUNS[id], id=id)
    assert all(reaches(id, '"go"') for id in RUNS.keys() - {"parent"})
    assert reaches("racing", "300d") and reaches("child", "300d")
    must(token, "workflow/Cancel", name="undoing", id="undoing", undo=True)
    assert reaches("undoing", '"returned"')
    deploy_workflow(token, "renamed", "renamed")


def take_events(token: str, count: int) -> list[str]:
    request = urllib.request.Request(
        f"http://127.0.0.1:{HTTP}/v1/event/Consume",
        json.dumps(
            {"topic": "jobs", "group": "workers", "manual_ack": True, "offset": "2000-01-01T00:00:00Z"}
        ).encode(),
        {"Authorization": f"Bearer {token}"},
    )
    with urllib.request.urlopen(request, timeout=60) as stream:
        lines = (line for line in stream if line.strip())
        return [json.loads(next(lines))["id"] for _ in range(count)]


def fill_requests(operator: str, token: str) -> list[Json]:
    """Calls each version of each command that has merged, and returns the calls with their replies.

    Afterwards it changes the data so that a second run of any of them would change its reply or one of `EFFECTS`.
    """
    calls: list[Json] = []

    def both(path: str, first: Json, second: Json) -> None:
        """`second` has a field that only the later version has."""
        for body in (first, second):
            request_id = f"request-{len(calls)}"
            status, reply = call(operator if path.startswith("account/") else token, path, body, request_id)
            assert status == 200, f"{path}: {reply}"
            calls.append({"path": path, "body": body, "id": request_id, "reply": reply})

    must(token, "cache/Set", key="first", value="1")
    must(token, "cache/Set", key="second", value="1")
    version = must(token, "cache/Get", key="second")["version"]
    both("cache/Delete", {"key": "first"}, {"key": "second", "if_version": version})
    both("cache/Increment", {"key": "count", "value": 1}, {"key": "count", "value": 10, "ttl": 86_400})
    counter = {"table": "counters", "op": "update", "id": "n", "increment": {"n": 1}}
    transaction = {"database": "modern", "writes": [counter]}
    both("db/Transact", transaction, transaction | {"returning": True})
    record = {"table": "modern/counters", "record": {"n": 0}}
    both("db/Create", record, record | {"returning": True})
    update = {"table": "modern/counters", "id": "n"}
    both("db/Update", update | {"record": {"seen": True}}, update | {"increment": {"n": 10}})
    batch = {"table": "modern/counters", "writes": [{"record": {"n": 0}}]}
    both("db/Batch", batch, batch | {"returning": True})
    past = {"at": "2020-01-01T00:00:00Z"}
    event, events = {"topic": "jobs", "message": {}}, {"topic": "jobs", "events": [{"message": {}}]}
    both("event/Publish", event, event | past)
    both("event/PublishBatch", events, events | past)
    ids = take_events(token, 2)
    group = {"topic": "jobs", "group": "workers"}
    both("event/Nack", group | {"ids": ids[:1]}, group | {"ids": ids[1:], "reason": "busy"})
    both("search/CreateIndex", {"index": "first"}, {"index": "second", "language": "english"})
    account = {"account": "other"}
    must(operator, "account/Create", **account)
    both("account/Update", account | {"description": "first"}, account | {"suspended": True, "stop_timers": True})
    must(operator, "account/Update", **account, description="last", suspended=False)
    both("account/CreateToken", account | {"scopes": ["*"]}, account | {"scopes": ["*"], "strict": True})
    must(token, "wallet/Create", id="payer")
    credit = {"id": "payer", "reference": "start"}
    both("wallet/Credit", credit | {"amount": 1}, credit | {"amount": 10})

    for name in ("first", "second"):
        must(token, "cache/Set", key=name, value="2")
        must(token, "search/DeleteIndex", index=name)
    must(token, "event/Ack", **group, ids=ids)
    return calls


def effects(token: str) -> Json:
    """Reads what a second run of one of the recorded commands would change, apart from its reply."""
    return {
        "cache": [must(token, "cache/Get", key=key)["value"] for key in ("first", "second", "count")],
        "indexes": [call(token, "search/Search", {"index": name})[0] for name in ("first", "second")],
        "balance": must(token, "wallet/Balance", id="payer")["balance"],
    }


def contents(token: str) -> Json:
    """Reads every record and balance."""
    tables = [f"{database}/{name}" for database, names in DATABASES.items() for name in names]
    tables += [*STANDALONE, "library/books"]
    records = {table: must(token, "db/Read", table=table)["records"] for table in tables}
    return records | {f"wallet {id}": must(token, "wallet/Balance", id=id)["balance"] for id in RUNS}


def probes(user: str) -> Iterator[Probe]:
    """Yields everything that an end user tries. Deletions come last."""
    written = {f"app/{name}": records for name, (_, records) in TABLES.items()} | {"modern/quoted": LEVELS}
    written |= {name: [record] for name, (_, record) in STANDALONE.items()}
    for table in [*written, *(f"matrix/{name}" for name in MATRIX), "library/books"]:
        yield table, "db/Read", {"table": table}
    for name in LOOKUPS:
        yield f"app/{name}", "space/Read", {"name": f"{name}/north/plan.txt"}
        yield f"app/{name}", "space/Create", {"name": f"{name}/north/{user}.txt", "object": "cGxhbg=="}
    for table, records in written.items():
        for record in records:
            yield table, "db/Create", {"table": table, "record": record | {"id": f"{record['id']}0"}}
            yield table, "db/Update", {"table": table, "id": record["id"], "record": {"note": user}}
            yield table, "db/Delete", {"table": table, "id": f"{record['id']}0"}
    for table, records in written.items() if user == USERS[0] else []:
        for record in records:
            yield table, "db/Delete", {"table": table, "id": record["id"]}


def attempt(token: str, path: str, body: Json) -> tuple[int, Json]:
    """Makes a call, and repeats it while the end user is over their rate limit."""
    while (answer := call(token, path, body))[0] == 429:
        time.sleep(0.01)
    assert answer[0] < 500, f"{path} {body}: {answer}"
    return answer


def access(page: str, users: list[str], probes_of: Callable[[str], Iterator[Probe]]) -> dict[str, list[str]]:
    """Returns what end users can do with each subject. This changes records."""
    admitted: dict[str, list[str]] = {}
    tokens = {user: sign_in(page, user) for user in reversed(users)}
    for user, token in ({"": page} | tokens).items():
        for subject, path, body in probes_of(user):
            status, reply = attempt(token, path, body)
            what = [] if status != 200 else reply["records"] if path == "db/Read" else [body]
            admitted.setdefault(subject, []).extend(f"{user or 'visitor'} {path} {name_of(it)}" for it in what)
    return admitted


def name_of(item: Json) -> str:
    return str(item.get("id") or item.get("name") or item["record"]["id"])


def is_public(path: str) -> bool:
    try:
        with urllib.request.urlopen(f"http://127.0.0.1:{HTTP}{path}", b"{}", timeout=60) as reply:
            return b"version" in reply.read()
    except urllib.error.HTTPError as error:
        assert error.code < 500, f"{path}: {error.read()!r}"
        return False


def new_tokens(operator: str) -> tuple[str, str]:
    """Returns a token for a server and one for a page."""
    server = must(operator, "account/CreateToken", account="acme", scopes=["*"])
    page = must(operator, "account/CreatePublishableToken", account="acme", scopes=["user", "db", "space"])
    return server["secret"], page["secret"]


def record(binary: str, root: Path) -> None:
    RECORDING.mkdir()
    with cluster(binary, root, 1):
        operator = admin_token(root)
        must(operator, "account/Create", account="acme")
        token, page = new_tokens(operator)
        fill_rules(binary, token)
        fill_users(token)
        session = must(page, "user/SignIn", email="weak@example.com", password=COMMON_PASSWORD)["access_token"]
        answers = {"session": session, "urls": fill_functions(token), "calls": fill_requests(operator, token)}
        fill_runs(token)
        assert all(is_public(path) for path in answers["urls"].values())
        answers |= {"effects": effects(token), "contents": contents(token)}
        cli(binary, root, "backup", "create", "--to", str(root / "backup"))
        cli(binary, root, "export", "--account", "acme", str(root / "export"))
    pack(root, ["backup", "n0/secret"], RECORDING / "backup.tar.xz")
    pack(root, ["export"], RECORDING / "export.tar.xz")
    pack(root, ["n0"], RECORDING / "one-node.tar.xz")
    with tarfile.open(RECORDING / "one-node.tar.xz") as tar:
        tar.extractall(root / "copy")
    with cluster(binary, root / "copy", 1):
        answers["access"] = access(page, USERS, probes)
    (RECORDING / "answers.json.xz").write_bytes(lzma.compress(json.dumps(answers).encode()))


if __name__ == "__main__":
    if len(sys.argv) != 2:
        raise SystemExit(__doc__)
    with tempfile.TemporaryDirectory() as folder:
        record(sys.argv[1], Path(folder))
