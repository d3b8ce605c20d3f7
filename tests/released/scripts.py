#!/usr/bin/env python3
"""Runs the script tests of every release against a `commons` binary.

    scripts.py BINARY [TEXT]    runs the tests whose names contain TEXT; default: all

`COMMIT/scripts` holds the scripts that a release added to its own tests, and `cases.py` there has the results that it
expected. These folders never change. `corrections.toml` lists each result that a later release changed on purpose, and
each upgrade step that the owner of a script has to take. The tests run on a copy that has been through those steps.
It needs only the standard library, and Node.js for the scripts whose results must equal those of Node.
"""

import json
import os
import runpy
import shutil
import socket
import subprocess
import sys
import tempfile
import time
import tomllib
import traceback
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass, replace
from http.client import HTTPConnection, HTTPResponse
from pathlib import Path
from typing import Any

HERE = Path(__file__).resolve().parent
CORRECTIONS = tomllib.loads((HERE / "corrections.toml").read_text())
STEPS = CORRECTIONS.pop("steps")
Json = Any


def until(find: Callable[[], Any], seconds: int = 60) -> Any:
    deadline = time.monotonic() + seconds
    while not (found := find()):
        if time.monotonic() > deadline:
            raise TimeoutError(f"the condition did not hold within {seconds} s")
        time.sleep(0.05)
    return found


@dataclass
class Caller:
    """Calls one node with one token."""

    address: str
    token: str

    def using(self, token: str) -> "Caller":
        return replace(self, token=token)

    def send(self, method: str, path: str, body: Any = None, headers: Json = None) -> HTTPResponse:
        """Sends a request without the token. A body that is an iterator is sent in chunks."""
        connection = HTTPConnection(self.address, timeout=90)
        connection.request(method, path, body, {"Connection": "close"} | (headers or {}))
        return connection.getresponse()

    def call(self, path: str, request_id: str = "", /, **body: Json) -> Json:
        """Returns the reply or the error, and repeats the call while the node compiles its engine."""
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": "application/json"}
        headers |= {"Idempotency-Key": request_id} if request_id else {}

        def attempt() -> list[Json]:
            reply = json.load(self.send("POST", f"/v1/{path}", json.dumps(body), headers))
            return [] if reply.get("reason") == "compiling" else [reply]

        return until(attempt, 240)[0]

    def must(self, path: str, /, **body: Json) -> Json:
        reply = self.call(path, **body)
        assert "outcome" not in reply, f"{path}: {reply}"
        return reply

    def deploy(self, name: str, source: str, runtime: str = "js", **options: Json) -> Json:
        return self.must("function/Deploy", name=name, source=source, runtime=runtime, **options)

    def invoke(self, name: str, request_id: str = "", /, **request: Json) -> Json:
        reply = self.call("function/Call", request_id, name=name, request=request)
        return reply.get("response", reply)

    def logs(self, name: str) -> str:
        return self.must("function/Logs", name=name)["logs"]


class Test:
    """The argument of a test. `node` calls as the test's own account, and `other` is the operator of a second node."""

    until = staticmethod(until)

    def __init__(self, name: str, folder: Path, binary: str, operator: Caller, other: Caller) -> None:
        self.name, self.folder, self.binary, self.operator, self.other = name, folder, binary, operator, other
        self.account = f"test-{os.urandom(4).hex()}"
        operator.must("account/Create", account=self.account)
        self.node = operator.using(operator.must("account/CreateToken", account=self.account, scopes=["*"])["secret"])
        self.checked: set[str] = set()
        self.breaks: list[str] = []

    def read(self, file: str) -> str:
        return (self.folder / file).read_text(encoding="utf-8")

    def equal(self, label: str, actual: Json, expected: Json) -> None:
        self._check(label, actual, {"equals": json.dumps(expected)})

    def contains(self, label: str, actual: str, *parts: str) -> None:
        self._check(label, actual, {"contains": parts})

    def fails(self, label: str, reply: Json, reason: str, detail: str) -> None:
        text = f"{reply['reason']}: {reply['detail']}" if "reason" in reply else json.dumps(reply)
        self.contains(label, text, f"{reason}: ", detail)

    def _check(self, label: str, actual: Json, expected: Json) -> None:
        key = f"{self.name}: {label}"
        self.checked.add(key)
        expected = CORRECTIONS.get(key, expected)
        if "equals" in expected:
            holds = json.dumps(actual, sort_keys=True) == json.dumps(json.loads(expected["equals"]), sort_keys=True)
        elif "one_of" in expected:
            holds = actual in expected["one_of"]
        else:
            text = actual if isinstance(actual, str) else json.dumps(actual)
            holds = all(part in text for part in expected["contains"])
        if not holds:
            self.breaks.append(f"{key}\n  expected {expected}\n  but got {json.dumps(actual)}")


def free_address() -> str:
    with closing(socket.create_server(("127.0.0.1", 0))) as server:
        return f"127.0.0.1:{server.getsockname()[1]}"


@contextmanager
def node(binary: str) -> Iterator[Caller]:
    with tempfile.TemporaryDirectory() as folder, open(f"{folder}/log", "w") as log:
        caller = Caller(free_address(), "")
        flags = ["--data", f"{folder}/data", "--http", caller.address, "--listen", free_address(), "--groups", "2"]
        process = subprocess.Popen([binary, "start", *flags, "--outbound", "private"], stdout=log, stderr=log)

        def is_ready() -> bool:
            assert process.poll() is None, Path(log.name).read_text()
            try:
                return caller.send("GET", "/readyz").status == 200
            except OSError:
                return False

        try:
            until(is_ready)
            yield caller.using(Path(folder, "data/token").read_text().strip())
        finally:
            process.kill()
            process.wait()


@contextmanager
def upgraded_scripts() -> Iterator[Path]:
    with tempfile.TemporaryDirectory() as copy:
        for folder in HERE.glob("*/scripts"):
            shutil.copytree(folder, Path(copy, folder.relative_to(HERE)))
        for step in STEPS:
            file = Path(copy, step["file"])
            text = file.read_text(encoding="utf-8")
            assert step["replace"] in text, f"{step['file']} lacks {step['replace']}"
            file.write_text(text.replace(step["replace"], step["with"]), encoding="utf-8")
        yield Path(copy)


def main() -> int:
    if len(sys.argv) < 2:
        raise SystemExit(__doc__)
    binary, wanted = Path(sys.argv[1]).resolve(), "".join(sys.argv[2:])
    # The other black-box tests use this cache too, so the engine is compiled once.
    os.environ.setdefault("COMMONS_WASM_CACHE", str(binary.parent / "wasm-cache"))
    os.environ.update(COMMONS_TEST_LOOPBACK_ONLY="1", COMMONS_CONFIG=os.devnull)
    breaks: list[str] = []
    checked: set[str] = set()
    with node(str(binary)) as first, node(str(binary)) as other, upgraded_scripts() as scripts:
        for file in sorted(scripts.glob("*/scripts/cases.py")):
            for function, run in runpy.run_path(str(file)).items():
                name = f"{file.parts[-3]} {function}"
                if not function.startswith("test_") or wanted not in name:
                    continue
                test = Test(name, file.parent, str(binary), first, other)
                try:
                    run(test)
                except Exception:
                    breaks.append(f"{name}\n{traceback.format_exc()}")
                breaks += test.breaks
                checked |= test.checked
    if not wanted:
        breaks += [f"no test has the corrected result {key}" for key in CORRECTIONS.keys() - checked]
    print(*breaks, f"{len(checked)} result(s) of released scripts checked, {len(breaks)} break(s)", sep="\n")
    return int(bool(breaks) or not checked)


if __name__ == "__main__":
    sys.exit(main())
