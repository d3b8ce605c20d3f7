"""The script tests that release 0.1.3 added, from its `tests/tests/node/functions` and `applications`."""

import json
import socket
import subprocess
import tempfile
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

UUID = "3f2b8c1e-5a47-4d09-9b6e-7c1d2e3f4a5b"


class Run:
    """Starts a run of a workflow."""

    def __init__(self, t, name, id="a", **start):
        self.t, self.name, self.id = t, name, id
        self.call("Start", **start)

    def call(self, endpoint, **body):
        return self.t.node.must(f"workflow/{endpoint}", name=self.name, id=self.id, **body)

    def signal(self, *signals):
        for signal in signals:
            self.call("Signal", signal=signal, value=signal)

    def reach(self, name):
        """Waits until the run has a step of this name, or has ended."""

        def status():
            run = self.call("Status")
            return (run["status"] != "running" or any(step["name"] == name for step in run["steps"])) and run

        return self.t.until(status)

    def end(self):
        return self.reach(None)

    def result(self):
        run = self.end()
        return run.get("error") or run["result"]


def in_nodejs(script, body):
    show = "(seen) => process.stdout.write(JSON.stringify(seen), () => process.exit())"
    program = f"{{ {script} }} exports.observe({{ body: {json.dumps(body)} }}).then({show})"
    return json.loads(subprocess.check_output(["node", "-e", program]))


def count(node, key):
    return node.call("cache/Get", key=key).get("value")


def results(t, project, *options):
    done = subprocess.run([t.binary, "test", *options, "-o", "json"], cwd=project, capture_output=True, text=True)
    text = done.stdout
    assert text, done.stderr
    while text := text.strip():
        result, end = json.JSONDecoder().raw_decode(text)
        yield result
        text = text[end:]


def test_client(t):
    greet = "export const greet = workflow((flow, name) => flow.step('ask', () => commons.helloworld.call({ name })))"
    t.node.deploy("client", t.read("client.js"))
    t.node.must("workflow/Deploy", source=greet, scopes=["helloworld"])
    caller = "export class Caller { ask() { this.call('helloworld', 'Call', { weight: 1 }) } }"
    t.node.must("actor/Deploy", source=caller, scopes=["helloworld"])
    for name, expected in [
        ("records", ["a", "b", "c"]),
        ("bytes", "/wH+Ag=="),
        ("stream", ["Hello Ada", "Hello Ada"]),
        ("mistakes", ["no_such_endpoint", "idempotencyKey: in deployed code, this call has only the option key"]),
        ("ownMembers", ["undefined", False, 1, 2]),
        ("sharedNames", [["class_not_found", "class_not_found"], [], ["call", "stream", "actor", "transaction"]]),
        ("workflow", [True, {"message": "Hello Ada"}]),
    ]:
        t.equal(name, t.node.invoke("client", name=name), {"result": expected})
    t.equal("ignored", t.node.invoke("client", name="ignored"), {})
    t.contains("log", t.node.logs("client"), "ignored unknown fields: colour", "ignored unknown fields: size")
    t.node.deploy("own", t.read("own.js"))
    t.equal("own", t.node.invoke("own"), {"own": [1, 2, 3, False]})
    for number, (id, balance) in enumerate([("a", "1"), ("b", "2"), ("a", "2")]):
        t.fails(f"throw {number}", t.node.invoke("own", id, fails=True), "function_failed", "after the write")
        t.equal(f"balance {number}", t.node.must("wallet/Balance")["balance"], balance)


def test_imports(t):
    script = t.read("imports.js")
    t.node.deploy("imports", script, timeout=60)
    keys = in_nodejs(script, {})
    headers = {"Authorization": f"Bearer {t.node.token}", "Commons-Timeout-Ms": "60000"}
    request = json.dumps({"name": "imports", "request": keys})
    reply = json.load(t.node.send("POST", "/v1/function/Call", request, headers))
    for name, expected in in_nodejs(script, keys).items():
        t.equal(name, reply.get("response", {}).get(name, reply), expected)
    t.node.deploy("attempt", t.read("unsupported.js"))
    names = "scryptSync on parseArgs toWeb $1 sha3 pipe X509Certificate chacha20 ed448".split()
    for name, error in zip(names, t.node.invoke("attempt")["errors"], strict=True):
        t.contains(name, error, "is not supported")


def test_requests(t):
    script = t.read("requests.js")
    t.node.deploy("requests", script)
    command = ["node", "-e", t.read("strict_server.js")]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as server:
        urls = json.loads(server.stdout.readline())
        seen = t.node.invoke("requests", part="ordinary", **urls)
        for name, expected in in_nodejs(script, {"part": "ordinary", **urls}).items():
            t.equal(name, seen.get(name, seen), expected)
        seen = t.node.invoke("requests", part="different", **urls)
    t.equal("forwarded", seen["forwarded"], "accept,accept-encoding,host,user-agent: gzip, deflate")
    for name, error in [
        ("br", "Content-Encoding br, which is not supported"),
        ("cut", "invalid deflate"),
        ("chain", "more than 20 redirects"),
        ("trace", "TRACE is not supported"),
        ("control", "holds a control character"),
        ("long", "more than 16384 bytes"),
    ]:
        t.contains(name, seen[name], error)


def test_journal(t):
    for node in (t.node, t.other):
        node.deploy("journal", t.read("journal.js"))
    url = f"http://{t.other.address}/fn/journal"
    t.node.must("cache/Set", key="padding", value="x" * 60_000)

    def call(route):
        return t.node.invoke("journal", route, route=route, url=url)

    routes = ["observations", "polls", "marks", "branches", "charges", "reports", "fallback", "large"]
    for route in [*routes, *routes, "changes"]:
        t.equal(f"failure of {route}", call(route).get("reason"), "function_failed")
    for node in (t.node, t.other):
        node.must("cache/Set", key="gate", value="open")
    for route in routes:
        t.equal(route, [list(call(route)), count(t.node, route)], [["ticket"], "1"])
    t.equal("charge", count(t.other, "charge"), "1")
    changed = call("changes")
    t.contains("error of changes", changed.get("detail", ""), "cache.Increment #1")
    t.equal("changes", [changed.get("outcome"), count(t.node, "changes")], ["unknown", "1"])

    t.node.must("workflow/Deploy", source=t.read("ship.js"))
    for id, expected in [("unnamed", ["unknown", "request_id_reused"]), ("named", "shipped")]:
        t.other.must("cache/Set", key="parcel", value="0")
        run = Run(t, "order", id, input={"url": f"{url}/parcel", "isNamed": id == "named"})
        t.equal(id, [run.result(), count(t.other, "parcel")], [expected, "2"])
    t.node.must("workflow/Deploy", source=t.read("draw.js"))
    run = Run(t, "order", input={"url": f"{url}/ticket"})
    t.equal("another answer", [run.result(), count(t.node, "tickets")], ["unknown", "1"])


def test_visitors(t):
    t.node.deploy("visited", t.read("journal.js"))

    def visit(key, token):
        headers = {"Idempotency-Key": key, "Authorization": f"Bearer {token}"}
        return json.load(t.node.send("POST", "/fn/visited/pays", "", headers))

    t.equal("failure", visit(UUID, "old").get("reason"), "function_failed")
    t.node.must("cache/Set", key="gate", value="open")
    first = visit(UUID, "new")
    t.equal("new token", [list(first), visit(UUID, "new")], [["ticket"], first])
    t.equal("old token", visit(UUID, "old").get("reason"), "request_id_reused")
    t.equal("guessable key", [list(visit("guessable", token)) for token in ("old", "new")], [["ticket"]] * 2)
    t.equal("writes", count(t.node, "pays"), "3")


def test_composition(t):
    source = t.read("composition.js")
    t.node.must("workflow/Deploy", source=source)
    family, collector, pinned, unpinned = (Run(t, name) for name in ("family", "collector", "pinned", "unpinned"))
    t.equal("family", family.result(), [[2, 4, 6], True, "child_failed", True])
    for value, signal in enumerate(["item", "item", "item", "go"]):
        collector.call("Signal", signal=signal, value=value)
    t.equal("collector", [collector.result(), collector.end()["restarts"]], [[[0, 1, 2], 3], 2])

    undone = {"charge": "completed", "ship": "cancelled", "refund": "completed", "release": "completed"}
    for status, steps in [("cancelled", undone), ("completed", {"charge": "completed", "release": "completed"})]:
        # The cancellation arrives while the bank holds the request of the first step.
        with socket.create_server(("127.0.0.1", 0)) as bank:
            bank.settimeout(60)
            url = f"http://127.0.0.1:{bank.getsockname()[1]}/"
            saga = Run(t, "saga", status, input={"url": url, "isLast": status == "completed"})
            with bank.accept()[0] as connection:
                connection.recv(4096)
                saga.call("Cancel", undo=True)
                connection.sendall(b"HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: 2\r\n\r\nR1")
        run = saga.end()
        t.equal(status, [run["status"], {step["name"]: step["status"] for step in run["steps"]}], [status, steps])

    t.node.must("workflow/Deploy", source=source.replace('"first version"', "misspelt"))
    pinned.signal("go")
    unpinned.signal("go")
    t.equal("bad deploy", [pinned.result(), unpinned.end()["status"]], ["first version", "failed"])
    unpinned.signal("later")
    t.node.must("workflow/Rollback", name="unpinned")
    t.node.must("workflow/RetryAll", name="unpinned", version=2)
    t.equal("rollback", [unpinned.result(), unpinned.end()["signals"]], ["first version", ["later"]])


def test_history(t):
    source = t.read("workflow_history.js")
    t.node.must("workflow/Deploy", source=source)
    rejection = Run(t, "rejection")
    # On a slow machine the run may have ended, and then refuses the cancellation.
    t.node.call("workflow/Cancel", name="rejection", id="a", undo=True)
    decisions, removal, losers = (Run(t, name) for name in ("decisions", "removal", "losers"))
    t.equal("variables", Run(t, "variables").result(), [[[100] * 18, 118, 18, 1 << 20], True])
    t.equal("oversized", Run(t, "oversized").result(), [500, "step_failed"])
    run = Run(t, "errors").end()
    caught = ["StepError", "card_declined", {"last": 4242}, "CardError", "declined", "RangeError: limit"]
    t.equal("errors", run["result"], caught)
    t.contains("unawaited", "\n".join(run["warnings"]), "forgotten failure", "last failure", '"each" did not await')
    losers.reach("end")
    losers.signal("plain", "mapped", "again", "inner", "end")
    t.equal("losers", losers.result(), ["plain", "mapped", "again"])
    t.contains("lost race", "\n".join(losers.end()["warnings"]), "went to an async function that had lost a race")
    run = rejection.end()
    t.equal("rejection", [run["status"], run["steps"][1]["status"]], ["failed", "completed"])

    decisions.reach("shipped")
    decisions.signal("shipped", "late")
    decisions.reach("end")
    removal.reach("end")
    t.node.must("workflow/Deploy", source=source.replace("IS_NEW = false", "IS_NEW = true"))
    decisions.signal("end")
    removal.signal("end")
    seen, stored = decisions.result()
    t.equal("decisions", [seen, seen[2]], [stored, "paid"])
    t.equal("added steps", sum(step["name"].startswith("added ") for step in decisions.end()["steps"]), 2)
    t.equal("removal", removal.result(), "refund")


def test_slow_steps(t):
    keys = []

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self):
            keys.append(self.headers["idempotency-key"])
            self.wfile.write(b"HTTP/1.1 200 OK\r\nconnection: close\r\ncontent-length: 1\r\n\r\n1")

    server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    env_vars = {"SERVER": f"http://127.0.0.1:{server.server_port}/"}
    t.node.must("workflow/Deploy", source=t.read("slow_steps.js"), env_vars=env_vars)
    for name, steps in [("wide", 4), ("limited", 4), ("hungry", 2)]:
        t.equal(name, Run(t, name, input=steps).result(), steps)
    t.equal("requests", [len(keys), len(set(keys))], [10, 10])
    for name, input, expected in [
        ("large", 1 << 20, "524287"),
        ("large", (1 << 20) + 2, "the result is too large"),
        ("endless", "1s", "time limit of 1.0 s"),
        ("endless", "16m", "RangeError"),
    ]:
        t.contains(f"{name} {input}", str(Run(t, name, str(input), input=input).result()), expected)


def test_applications(t):
    for project in ("shop", "timing"):
        for result in results(t, t.folder / project, "--seeds", "1"):
            t.equal(f"{project} {result['test']}", result.get("failure"), None)
    with tempfile.TemporaryDirectory() as project:
        Path(project, "commons.toml").write_text('name = "contract"\n')
        script = f"const CASES = {t.read('contract/cases.json')};\n{t.read('contract/cases.test.js')}"
        Path(project, "cases.test.js").write_text(script)
        t.equal("contract", [result.get("failure") for result in results(t, project, "--seeds", "1")], [None])


def test_reports(t):
    fields = ["field coupon", "field ends", "this.count", "this.#visits", "field at", "field bytes", "#cents"]
    failed = "the run broken of order failed: TypeError"
    for name, options, warnings in [
        ("unnoticed", ["--seeds=2"], [failed, "the topic orders", "the message redem to ExactCart other"]),
        ("forgotten", ["--seeds=1"], ["no mail", "no upgrade method"]),
        ("expected", ["--seeds=1", "--strict"], []),
        ("handled", ["--seeds=1", "--strict"], []),
        ("values", ["--seeds=1", "--strict"], [*fields, "field cut"]),
    ]:
        result = next(results(t, t.folder / "strict", "--name", name, *options))
        t.equal(name, result.get("failure"), None)
        t.contains(f"warnings of {name}", json.dumps(result["warnings"]), *warnings)
