#!/usr/bin/env python3
"""Checks that the migration to format 8 loses nothing, opens nothing and repeats nothing in the recording `awkward-7`.

    upgrade.py BINARY [one-node|backup|export|check|part|kills ...] [--all-kills]    default: all six

one-node, backup,       that form of the recording is migrated, and is then compared with what `awkward.py` recorded
export
check                   `commons upgrade --check` names what will close or stop
part                    `commons restore --account` names what it has closed
kills                   a node that is killed at every fifth commit of the migration ends with the same rows as one that
                        is not. With `--all-kills`, it is killed at every commit.
"""

import json
import lzma
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

import awkward
from awkward import RECORDING, RUNS
from check import NODE_ENV, Json, admin_token, call, cli, cluster, differences, must, push, set_clock
from forms import backup_flags, report, running
from kills import check_kills

ANSWERS = json.loads(lzma.decompress((RECORDING / "answers.json.xz").read_bytes()))
STOPPED = ["racing", "child", "undoing", "renamed"]
# The report must keep the text of each rule that closes, and name each function that loses its URL.
REPORTED = ["level == '1'", awkward.EARLY, awkward.LOOKUPS["senior"], "not team in $senior", "on-order", "yearly"]
REPORTED += [rule for rule, _ in awkward.STANDALONE.values()]
KILLS_EVERY = 5
REMOVED_FIELDS = ("strict", "stop_timers")


def compare_requests(operator: str, token: str, has_accounts: bool) -> Iterator[str]:
    for recorded in ANSWERS["calls"]:
        path, body = recorded["path"], recorded["body"]
        is_of_operator = path.startswith("account/")
        if has_accounts or not is_of_operator:
            body = {name: value for name, value in body.items() if name not in REMOVED_FIELDS}
            reply = call(operator if is_of_operator else token, path, body, recorded["id"])[1]
            yield from differences(recorded["reply"], reply, f"the retry of {path} {body}", frozenset())
    yield from differences(ANSWERS["effects"], awkward.effects(token), "after the retries", frozenset())
    if has_accounts:
        account = must(operator, "account/Read", account="other")
        yield from differences({"description": "last", "suspended": False}, account, "the account", frozenset())


def compare_contents(token: str) -> Iterator[str]:
    contents = awkward.contents(token)
    yield from (
        f"{name}: was {was}, is {contents[name]}" for name, was in ANSWERS["contents"].items() if was != contents[name]
    )


def compare_access(page: str) -> Iterator[str]:
    for subject, admitted in awkward.access(page, awkward.USERS, awkward.probes).items():
        was, now = set(ANSWERS["access"][subject]), set(admitted)
        if now - was:
            yield f"{subject} admits more: {sorted(now - was)}"
        if subject in awkward.UNCHANGED and was - now:
            yield f"{subject} admits less: {sorted(was - now)}"


def compare_project(binary: str, token: str, page: str) -> Iterator[str]:
    """Neither a rollback nor a push of the unchanged project may reopen a rule without `--force`."""

    def readable() -> Json:
        return [book["id"] for book in must(page, "db/Read", table="library/books")["records"]]

    if error := push(binary, token, awkward.LIBRARY, command="rollback"):
        yield f"commons rollback: {error}"
    if readable():
        yield "a rollback has reopened a rule"
    if "--force" not in push(binary, token, awkward.LIBRARY) or readable():
        yield "a push has reopened a rule without --force"
    if (error := push(binary, token, awkward.LIBRARY, "--force")) or readable() != ["one"]:
        yield f"a push with --force has not reopened a rule: {error}"


def compare_functions(token: str) -> Iterator[str]:
    for name, (_, stays_public) in awkward.FUNCTIONS.items():
        for version in (2, 1):
            if version == 1:
                must(token, "function/Rollback", name=name)
            if awkward.is_public(ANSWERS["urls"][name]) != stays_public:
                yield f"version {version} of the function {name} is {'private' if stays_public else 'public'}"
            if (reply := call(token, "function/Call", {"name": name})[1]) != {"response": {"version": version}}:
                yield f"version {version} of the function {name} answers {reply}"


def compare_users(token: str, page: str, has_sessions: bool) -> Iterator[str]:
    options = must(token, "user/GetSignInOptions")["options"]
    yield from differences(awkward.OPTIONS, options, "the sign-in options", frozenset())
    if call(page, "user/SignIn", {"email": "weak@example.com", "password": awkward.COMMON_PASSWORD})[0] != 200:
        yield "a stored password is refused"
    if has_sessions and call(ANSWERS["session"], "db/Read", {"table": "app/defaulted"})[0] != 200:
        yield "a session has ended"
    refusal = call(page, "user/SignUp", {"email": "new@example.com", "password": awkward.COMMON_PASSWORD})[1]
    if "weak_password" not in refusal:
        yield f"a new user may choose a common password: {refusal}"


def compare_runs(token: str) -> Iterator[str]:
    """Each run goes on or stops. Its balance shows which steps have run, and how often."""

    def run(id: str) -> Json:
        return {"name": RUNS[id], "id": id}

    def expect(when: str, **expected: tuple[str, int]) -> Iterator[str]:
        def state(id: str) -> tuple[str, int]:
            status = must(token, "workflow/Status", **run(id))
            return status.get("reason") or status["status"], int(must(token, "wallet/Balance", id=id)["balance"])

        deadline = time.time() + 60
        while (wrong := [id for id in expected if state(id) != expected[id]]) and time.time() < deadline:
            time.sleep(0.1)
        for id in wrong:
            error = must(token, "workflow/Status", **run(id)).get("error")
            yield f"{when}, the run {id} is {state(id)} and not {expected[id]}: {error}"

    waiting, stopped, completed = ("running", 1), ("needs_review", 1), ("completed", 11)
    states = dict.fromkeys(RUNS, waiting) | dict.fromkeys(STOPPED, stopped) | {"undoing": ("needs_review", 101)}
    yield from expect("after the upgrade", **states)

    must(token, "workflow/Signal", **run("ticking"), signal="tick", value="tick")
    for id in ["fitting", "pinned", "dated", "racing", "child"]:
        must(token, "workflow/Signal", **run(id), signal="go", value="go")
    states |= {"fitting": completed, "pinned": completed, "ticking": stopped, "dated": ("needs_review", 101)}
    yield from expect("after the signals", **states)

    source = awkward.WORKFLOWS.replace(", { pinned: true }", "")
    awkward.deploy_workflow(token, "racing", "fitting", source)
    for id in ["racing", "child"]:
        must(token, "workflow/Retry", **run(id), force=True)
    must(token, "workflow/Cancel", **run("undoing"))
    states |= dict.fromkeys(["racing", "child", "parent"], completed) | {"undoing": ("cancelled", 101)}
    yield from expect("after the owner's review", **states)


def unreported(output: str, texts: list[str]) -> Iterator[str]:
    yield from (f"the report lacks {text}" for text in texts if text not in output)


def check_form(binary: str, form: str, root: Path) -> Iterator[str]:
    with running(binary, RECORDING, form, root):
        operator = admin_token(root)
        token, page = awkward.new_tokens(operator)
        yield from compare_contents(token)
        yield from compare_requests(operator, token, has_accounts=form != "export")
        yield from compare_contents(token)
        yield from unreported(report(binary, root), REPORTED)
        yield from compare_access(page)
        yield from compare_project(binary, token, page)
        yield from compare_functions(token)
        yield from compare_users(token, page, has_sessions=form != "export")
        yield from compare_runs(token)


def check_beforehand(binary: str, root: Path) -> Iterator[str]:
    command = [binary, "upgrade", "--check", *backup_flags(RECORDING, root)]
    done = subprocess.run(command, env=NODE_ENV, capture_output=True, text=True, timeout=300)
    if done.returncode != 1:
        yield f"the exit code is {done.returncode}: {done.stderr}"
    yield from unreported(done.stdout, REPORTED + STOPPED)


def check_part(binary: str, root: Path) -> Iterator[str]:
    flags = backup_flags(RECORDING, root)
    with cluster(binary, root, 1):
        yield from unreported(cli(binary, root, "restore", *flags, "--account", "acme"), REPORTED)


def main() -> int:
    if len(sys.argv) < 2:
        raise SystemExit(__doc__)
    binary, *args = sys.argv[1:]
    parts = [arg for arg in args if arg != "--all-kills"] or ["one-node", "backup", "export", "check", "part", "kills"]
    breaks = 0
    with tempfile.TemporaryDirectory() as folder:
        for part in parts:
            # A reply that contains a new token is stored for only ten minutes.
            set_clock(RECORDING / "one-node.tar.xz", Path(folder), seconds_ago=10)
            root = Path(folder, part)
            if part == "kills":
                found = check_kills(binary, RECORDING, root, 1 if "--all-kills" in args else KILLS_EVERY)
            elif part == "part":
                found = check_part(binary, root)
            else:
                found = check_beforehand(binary, root) if part == "check" else check_form(binary, part, root)
            for text in found:
                print(f"{part}: {text}", flush=True)
                breaks += 1
    print(f"{len(parts)} part(s) of the upgrade checked, {breaks} break(s)")
    return int(bool(breaks))


if __name__ == "__main__":
    sys.exit(main())
