"""Installs outside programs, starts them and real nodes on loopback, and stops them again. See README.md."""

import ctypes
import fcntl
import http.server
import json
import os
import shutil
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import threading
import time
import unittest
import urllib.error
import urllib.parse
import urllib.request
from dataclasses import dataclass
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
CACHE = Path.home() / ".cache/commons/peers"
CLONE_NEWNET = 0x40000000
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))


def run(command, **options):
    """Runs a command and returns its output. If it fails, the error includes that output."""
    done = subprocess.run([str(part) for part in command], text=True, capture_output=True, **options)
    assert done.returncode == 0, f"{command} failed with {done.returncode}:\n{done.stdout[-3000:]}{done.stderr[-3000:]}"
    return done.stdout


def cached(name, pins, install):
    """Returns a folder that `install(folder)` has filled. It runs again only when `pins` change."""
    CACHE.mkdir(parents=True, exist_ok=True)
    folder, stamp = CACHE / name, CACHE / f"{name}.installed"
    with open(CACHE / f"{name}.lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (stamp.exists() and stamp.read_text() == repr(pins)):
            shutil.rmtree(folder, ignore_errors=True)
            outside_namespace(lambda: install(folder))
            stamp.write_text(repr(pins))
    return folder


def apt(*packages):
    """Installs Debian packages without starting their services."""
    status = ["dpkg-query", "--show", "--showformat=${db:Status-Status} ", *packages]
    if subprocess.run(status, text=True, capture_output=True).stdout.split() == ["installed"] * len(packages):
        return
    assert os.geteuid() == 0, f"run: sudo apt-get install {' '.join(packages)}"
    env = {**os.environ, "DEBIAN_FRONTEND": "noninteractive", "RUNLEVEL": "1"}
    command = ["apt-get", "-q", "-y", "-o", "DPkg::Lock::Timeout=600"]
    outside_namespace(lambda: subprocess.run([*command, "update"], capture_output=True))
    outside_namespace(lambda: run([*command, "install", "--no-install-recommends", *packages], env=env))


def conda(name, *packages):
    """Installs packages from conda-forge and returns their `bin` folder."""
    create = ["micromamba", "create", "--quiet", "--yes", "--override-channels", "--channel", "conda-forge"]
    return cached(name, packages, lambda folder: run([*create, "--prefix", folder, *packages])) / "bin"


def pip(name, *packages):
    """Installs packages from PyPI, makes them importable, and returns the folder for a child's PYTHONPATH."""
    install = [sys.executable, "-m", "pip", "install", "--quiet", "--target"]
    folder = cached(name, packages, lambda folder: run([*install, folder, *packages]))
    sys.path.append(str(folder))
    return folder


def npm(name, *packages):
    """Installs packages from npm and returns their `node_modules`."""
    install = ["npm", "install", "--silent", "--no-audit", "--no-fund", "--prefix"]
    return cached(name, packages, lambda folder: run([*install, folder, *packages])) / "node_modules"


def inputs(path):
    """Returns a path under COMMONS_TEST_INPUTS, or skips the test if there is none."""
    folder = os.environ.get("COMMONS_TEST_INPUTS")
    if not folder or not (Path(folder) / path).exists():
        raise unittest.SkipTest(f"needs {path} in the folder that COMMONS_TEST_INPUTS names")
    return Path(folder) / path


def validate(value, schema, document=None):
    """Checks a value against a JSON schema whose references point into `document`, such as an OpenAPI file."""
    pip("jsonschema", "jsonschema==4.23.0")
    import jsonschema

    jsonschema.Draft202012Validator({**(document or {}), **schema}).validate(value)


def free_port():
    with socket.socket() as listener:
        listener.bind(("127.0.0.1", 0))
        return listener.getsockname()[1]


def until(condition, what, seconds=60):
    """Polls until `condition` returns a true value, and returns it. An OSError counts as not yet."""
    deadline = time.monotonic() + seconds
    while True:
        try:
            if value := condition():
                return value
        except OSError:
            pass
        assert time.monotonic() < deadline, f"waited {seconds} s for {what}"
        time.sleep(0.05)


def fetch(url, body=None, headers=None, method=None):
    """Returns the status and the body of an HTTP response."""
    try:
        with HTTP.open(urllib.request.Request(url, body, headers or {}, method=method), timeout=130) as response:
            return response.status, response.read()
    except urllib.error.HTTPError as error:
        with error:
            return error.code, error.read()


HOST_NETWORK = os.open("/proc/self/ns/net", os.O_RDONLY)


def enter_namespace(descriptor):
    assert ctypes.CDLL(None).setns(descriptor, CLONE_NEWNET) == 0, "cannot enter a network namespace"


def outside_namespace(work):
    """Runs `work` on the machine's own network, which installers need."""
    current = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
    try:
        if os.path.sameopenfile(current, HOST_NETWORK):
            return work()
        enter_namespace(HOST_NETWORK)
        try:
            return work()
        finally:
            enter_namespace(current)
    finally:
        os.close(current)


class Process:
    """A child in a process group of its own, with its output in a file."""

    def __init__(self, command, log, **options):
        self.log = log
        with open(log, "ab") as out:
            options = {"stdin": subprocess.DEVNULL, "stdout": out, "stderr": out, **options}
            self.child = subprocess.Popen([str(part) for part in command], start_new_session=True, **options)

    def output(self):
        return self.log.read_text(errors="replace")

    def wait_for(self, condition, what, seconds=120):
        def is_ready():
            assert self.child.poll() is None, f"{self.child.args[0]} ended:\n{self.output()[-3000:]}"
            return condition()

        until(is_ready, what, seconds)

    def stop(self, how=signal.SIGTERM):
        if self.child.poll() is None:
            os.killpg(self.child.pid, how)
            try:
                self.child.wait(15)
            except subprocess.TimeoutExpired:
                self.stop(signal.SIGKILL)


class Node:
    """A node of the binary in COMMONS_BIN. It can reach only loopback."""

    def __init__(self, data, flags):
        self.data, self.flags = data, flags
        self.address, self.url = f"127.0.0.1:{free_port()}", f"http://127.0.0.1:{free_port()}"

    def start(self):
        command = [os.environ["COMMONS_BIN"], "start", "--data", self.data, "--listen", self.address, *self.flags]
        command += ["--http", self.url.removeprefix("http://")]
        env = {**os.environ, "COMMONS_TEST_LOOPBACK_ONLY": "1"}
        self.process = Process(command, self.data.with_suffix(".log"), env=env)
        self.process.wait_for(lambda: fetch(f"{self.url}/readyz")[0] == 200, "the node")
        self.token = (self.data / "token").read_text().strip()

    def stop(self):
        self.process.stop()

    def kill(self):
        self.process.stop(signal.SIGKILL)

    def send(self, endpoint, body, headers=None):
        """Returns the status and the raw body of a call such as `send("email/Send", {...})`."""
        headers = {"Authorization": f"Bearer {self.token}", "Content-Type": "application/json", **(headers or {})}
        return fetch(f"{self.url}/v1/{endpoint}", json.dumps(body).encode(), headers)

    def call(self, endpoint, /, **fields):
        """Returns the reply of a call that must succeed."""
        status, body = self.send(endpoint, fields)
        assert status == 200, f"{endpoint} failed: {body.decode()}"
        return json.loads(body)

    def error(self, endpoint, /, **fields):
        """Returns the error of a call that must fail."""
        status, body = self.send(endpoint, fields)
        assert status != 200, f"{endpoint} succeeded: {body.decode()}"
        return json.loads(body)

    def configure(self, settings):
        """Sets cluster settings. A value of None removes one."""
        for key, value in settings.items():
            if value is None:
                self.call("_/UnsetSetting", key=key)
            else:
                self.call("_/SetSetting", key=key, value=str(value))

    def check(self, service):
        """Returns the `status` and `detail` of `commons config check SERVICE`."""
        return self.call("_/CheckProviders", service=service)["checks"][0]

    def cli(self, *arguments, **options):
        env = {**os.environ, "COMMONS_NODE": self.address, "COMMONS_TOKEN": self.token}
        return run([os.environ["COMMONS_BIN"], *arguments], env=env, **options)


@dataclass
class Request:
    """A request that a server from `PeerTest.serve` has received. Header names are in lower case."""

    method: str
    path: str
    query: dict
    headers: dict
    body: bytes


class PeerTest(unittest.TestCase):
    """Everything that a class starts is stopped after its last test."""

    isolated = False

    def __init_subclass__(cls, **options):
        super().__init_subclass__(**options)
        set_up = cls.setUpClass.__func__

        def prepare(cls):
            if "folder" not in vars(cls):
                cls.folder = Path(cls.enterClassContext(tempfile.TemporaryDirectory(prefix="commons-peers-")))
                if cls.isolated:
                    cls.isolate()
            set_up(cls)

        cls.setUpClass = classmethod(prepare)

    @classmethod
    def isolate(cls):
        """Moves this thread, and what it starts, into a new network namespace that has only loopback."""
        if ctypes.CDLL(None).unshare(CLONE_NEWNET) != 0:
            raise unittest.SkipTest("needs root, to create a network namespace")
        cls.addClassCleanup(enter_namespace, HOST_NETWORK)
        set_flags, up = 0x8914, 0x1
        with socket.socket() as control:
            fcntl.ioctl(control, set_flags, struct.pack("16sH22x", b"lo", up))

    @classmethod
    def start(cls, command, port=None, **options):
        """Starts a program and, if `port` is given, waits until it accepts connections there."""
        process = Process(command, cls.folder / f"{Path(command[0]).name}-{time.monotonic_ns()}.log", **options)
        cls.addClassCleanup(process.stop)
        if port:
            process.wait_for(lambda: socket.create_connection(("127.0.0.1", port), 1).close() is None, command[0])
        return process

    @classmethod
    def start_node(cls, *flags, settings=None, join=None):
        """Starts a cluster of one, or a node that joins the node `join`."""
        node = Node(cls.folder / f"node-{time.monotonic_ns()}", list(flags))
        node.flags += ["--join", join.address, "--secret-file", join.data / "secret"] if join else ["--groups", "2"]
        cls.addClassCleanup(lambda: hasattr(node, "process") and node.stop())
        node.start()
        node.configure(settings or {})
        return node

    @classmethod
    def serve(cls, answer):
        """Starts an HTTP server and returns its URL and the list of the requests that it receives.

        `answer(request)` returns a body, `(status, body)` or `(status, body, headers)`. A body is bytes, text or JSON.
        """
        requests = []

        class Handler(http.server.BaseHTTPRequestHandler):
            def respond(self):
                url = urllib.parse.urlsplit(self.path)
                query = dict(urllib.parse.parse_qsl(url.query, keep_blank_values=True))
                headers = {name.lower(): value for name, value in self.headers.items()}
                body = self.rfile.read(int(headers.get("content-length", 0)))
                request = Request(self.command, url.path, query, headers, body)
                requests.append(request)
                reply = answer(request)
                status, body, headers = (*reply, {})[:3] if isinstance(reply, tuple) else (200, reply, {})
                body = body if isinstance(body, bytes | str) else json.dumps(body)
                body = body.encode() if isinstance(body, str) else body
                self.send_response(status)
                for name, value in {**headers, "Content-Length": len(body)}.items():
                    self.send_header(name, str(value))
                self.end_headers()
                self.wfile.write(body)

            do_GET = do_HEAD = do_POST = do_PUT = do_PATCH = do_DELETE = respond

            def log_message(self, *_):
                pass

        server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        cls.addClassCleanup(server.server_close)
        cls.addClassCleanup(server.shutdown)
        return f"http://127.0.0.1:{server.server_port}", requests
