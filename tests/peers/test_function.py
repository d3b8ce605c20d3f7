"""Deploys `wasi:http` components that jco and componentize-py have built, and calls them."""

import json
import os
import shutil
from pathlib import Path

from harness import PeerTest, cached, fetch, npm, pip, run

SOURCES = Path(__file__).parent / "components"
JCO = ("@bytecodealliance/jco@1.42.0", "@bytecodealliance/componentize-js@0.23.0")
COMPONENTIZE_PY = "componentize-py==0.25.1"


def build(source, command):
    """Returns the component that `command(folder)` builds as `function.wasm`. It is kept until its source changes."""
    wasi = npm("jco", *JCO) / "@bytecodealliance/jco/lib/wit/builtin/0.2.12"

    def install(folder):
        shutil.copytree(wasi, folder / "wit/deps")
        # componentize-js implements WASI 0.2.10, whose interfaces are the same.
        for file in (folder / "wit").rglob("*.wit"):
            file.write_text(file.read_text().replace("0.2.12", "0.2.10"))
        shutil.copy(SOURCES / "world.wit", folder / "wit")
        shutil.copy(SOURCES / source, folder)
        command(folder)

    pins = (JCO, COMPONENTIZE_PY, (SOURCES / source).read_text(), (SOURCES / "world.wit").read_text())
    return cached(f"component-{Path(source).stem}", pins, install) / "function.wasm"


def javascript():
    command = [npm("jco", *JCO) / ".bin/jco", "componentize", "counter.js", "--wit", "wit", "--out", "function.wasm"]
    return build("counter.js", lambda folder: run(command, cwd=folder))


def python():
    tools = pip("componentize-py", COMPONENTIZE_PY)
    command = [tools / "bin/componentize-py", "-d", "wit", "componentize", "greeter", "-o", "function.wasm"]
    return build("greeter.py", lambda folder: run(command, cwd=folder, env={**os.environ, "PYTHONPATH": str(tools)}))


class Components(PeerTest):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.start_node()

    def call(self, name, request):
        return self.node.call("function/Call", name=name, request=request)["response"]

    def test_a_javascript_component_calls_the_catalogue_and_logs(self):
        self.node.cli("function", "deploy", javascript(), "--name", "counter", "--scope", "cache")
        self.assertEqual(self.call("counter", {"name": "Ann"}), {"message": "Hello Ann", "calls": "1"})
        status, body = fetch(f"{self.node.url}/fn/counter", b'{"name": "Bo"}')
        self.assertEqual((status, json.loads(body)), (200, {"message": "Hello Bo", "calls": "2"}))
        self.assertIn("greeting Bo", self.node.call("function/Logs", name="counter")["logs"])

    def test_a_python_component_reads_its_environment_and_is_stopped_at_its_limit(self):
        self.node.cli("function", "deploy", python(), "--name", "greeter", "--env", "GREETING=Hallo", "--timeout", "2")
        self.assertEqual(self.node.error("function/Call", name="greeter")["reason"], "time_limit")
        self.assertEqual(self.call("greeter", {"name": "Ann"}), {"message": "Hallo Ann"})
