"""Backups to a real S3 server, SeaweedFS. It prints the time, size and memory of a first and a second backup.

BACKUP_MIB sets the amount of data, which is 100 MiB by default.
"""

import base64
import hashlib
import json
import os
import random
import shutil
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness import Node, PeerTest, apt, conda, fetch, run, until

FILE_BYTES = 256 << 10
FILES = int(os.environ.get("BACKUP_MIB", "100")) * (1 << 20) // FILE_BYTES
HTTP, HTTPS = "http://127.0.0.1:8333", "https://localhost:8334"
KEYS = {"AWS_ACCESS_KEY_ID": "backup", "AWS_SECRET_ACCESS_KEY": "not a real key"}


def content(number, version):
    """Returns bytes that do not compress."""
    return random.Random(f"{number}/{version}").randbytes(FILE_BYTES)


def upload(node, endpoint, number, version):
    head = '--edge\r\nContent-Disposition: form-data; name="{}"{}\r\n\r\n'
    body = f"{head.format('name', '')}f{number}\r\n{head.format('object', '; filename=f')}".encode()
    headers = {"Authorization": f"Bearer {node.token}", "Content-Type": "multipart/form-data; boundary=edge"}
    status, reply = fetch(f"{node.url}/v1/space/{endpoint}", body + content(number, version) + b"\r\n--edge--", headers)
    assert status == 200, reply


def memory_mib(pid, line):
    lines = dict(text.split(":", 1) for text in Path(f"/proc/{pid}/status").read_text().splitlines())
    return int(lines[line].split()[0]) >> 10


def weed_flags(folder: Path) -> list[str]:
    """Prepares a folder for `weed server`, and returns its flags."""
    config = folder / "s3.json"
    credentials = [{"accessKey": KEYS["AWS_ACCESS_KEY_ID"], "secretKey": KEYS["AWS_SECRET_ACCESS_KEY"]}]
    config.write_text(json.dumps({"identities": [{"name": "b", "credentials": credentials, "actions": ["Admin"]}]}))
    (folder / "weed").mkdir()
    flags = ["-ip=127.0.0.1", "-ip.bind=127.0.0.1", f"-dir={folder / 'weed'}", "-master.telemetry=false"]
    flags += ["-master.volumeSizeLimitMB=512", "-volume.max=20", "-volume.preStopSeconds=0", "-volume.minFreeSpace=0"]
    return [*flags, "-s3", f"-s3.config={config}", "-s3.port.iceberg=0"]


class Backup(PeerTest):
    isolated = True

    @classmethod
    def setUpClass(cls):
        apt("openssl")
        weed = conda("seaweedfs", "seaweedfs=4.18") / "weed"
        cls.certificate, key = (cls.folder / name for name in ("s3.pem", "s3.key"))
        extensions = ["-addext", "subjectAltName=DNS:localhost", "-addext", "basicConstraints=critical,CA:FALSE"]
        request = ["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=localhost"]
        run([*request, *extensions, "-keyout", key, "-out", cls.certificate])
        flags = [*weed_flags(cls.folder), "-s3.port.https=8334"]
        cls.start([weed, "server", *flags, f"-s3.cert.file={cls.certificate}", f"-s3.key.file={key}"], port=8333)
        run([weed, "shell", "-master=127.0.0.1:9333"], input="s3.bucket.create -name backups\n")

    def commons(self, node, *arguments, env=None):
        """Returns the exit code, the output, the errors and the peak memory in MiB of a command."""
        env = {
            "AWS_ENDPOINT_URL": HTTP,
            **KEYS,
            "COMMONS_NODE": node.address,
            "COMMONS_TOKEN": node.token,
            **(env or {}),
        }
        command = [os.environ["COMMONS_BIN"], "--output", "json", *map(str, arguments)]
        with subprocess.Popen(command, env=env, text=True, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as child:
            out, errors = child.stdout.read(), child.stderr.read()
            _, status, usage = os.wait4(child.pid, 0)
        return os.waitstatus_to_exitcode(status), out, errors, usage.ru_maxrss >> 10

    def done(self, node, *arguments, env=None):
        code, out, errors, _ = self.commons(node, *arguments, env=env)
        self.assertEqual(code, 0, errors)
        return json.loads(out)

    def measured(self, what, node, *arguments):
        pid = node.process.child.pid
        # This resets the peak to the current size.
        Path(f"/proc/{pid}/clear_refs").write_text("5")
        before, began = memory_mib(pid, "VmRSS"), time.monotonic()
        code, out, errors, peak = self.commons(node, *arguments)
        self.assertEqual(code, 0, errors)
        seconds, reply = time.monotonic() - began, json.loads(out)
        sizes = f"{reply['new_bytes'] / 2**20:.1f} of {reply['bytes'] / 2**20:.1f} MiB, " if "bytes" in reply else ""
        print(f"{what}: {seconds:.1f} s, {sizes}command {peak} MiB, node {before} to {memory_mib(pid, 'VmHWM')} MiB")
        return reply

    def start_in(self, data):
        node = Node(data, [])
        self.addCleanup(lambda: hasattr(node, "process") and node.stop())
        node.start()
        return node

    def test_two_backups_and_a_restore(self):
        node, location = self.start_in(self.folder / "original"), "s3://backups/a/b"
        with ThreadPoolExecutor(4) as pool:
            list(pool.map(lambda number: upload(node, "Create", number, 0), range(FILES)))
        first = self.measured("first backup", node, "backup", "create", "--to", location)
        changed = range(0, FILES, 100)
        for number in changed:
            upload(node, "Update", number, 1)
        second = self.measured("second backup, 1 % changed", node, "backup", "create", "--to", location)
        self.assertGreater(first["new_bytes"], FILES * FILE_BYTES)
        self.assertLess(second["new_bytes"], FILES * FILE_BYTES // 20)

        pruned = self.done(node, "backup", "prune", "--from", location, "--keep", "1")
        self.assertEqual(pruned["removed"], [first["name"]])
        self.assertGreater(pruned["freed_bytes"], 0)
        listed = self.done(node, "backup", "list", "--from", location)["backups"]
        self.assertEqual(listed, [second])

        data = self.folder / "restored"
        self.measured(
            "restore", node, "restore", "--from", location, "--data", data, "--secret-file", node.data / "secret"
        )
        node.stop()
        restored = self.start_in(data)
        for number in {*changed[:5], *random.Random(1).sample(range(FILES), 20)}:
            found = base64.b64decode(restored.call("space/Read", name=f"f{number}")["object"]["data"])
            expected = content(number, int(number in changed))
            self.assertEqual(hashlib.sha256(found).digest(), hashlib.sha256(expected).digest())

    def test_a_clone_prunes_none_of_the_backups_of_its_original(self):
        original, location = self.start_in(self.folder / "production"), "s3://backups/cloned"
        shared = self.done(original, "backup", "create", "--to", location)["name"]
        original.stop()
        shutil.copytree(original.data, self.folder / "clone")
        original.start()
        nodes, newest = [self.start_in(self.folder / "clone"), original], {}
        for amount, node in enumerate(nodes * 2, 1):
            node.call("wallet/Credit", amount=amount, reference="gift")
            newest[node] = self.done(node, "backup", "create", "--to", location)
        self.done(original, "backup", "prune", "--from", location, "--keep", "1")
        names = {backup["name"] for backup in self.done(original, "backup", "list", "--from", location)["backups"]}
        self.assertLessEqual({shared, *(backup["name"] for backup in newest.values())}, names)
        for node, balance in zip(nodes, ["4", "6"], strict=True):
            data, cluster = self.folder / f"restored-{balance}", newest[node]["cluster"]
            restore = ["restore", "--from", location, "--data", data, "--secret-file", node.data / "secret"]
            code, _, errors, _ = self.commons(node, *restore)
            self.assertEqual(code, 1)
            self.assertIn(cluster, errors)
            self.done(node, *restore, "--cluster", cluster)
            self.assertEqual(self.start_in(data).call("wallet/Balance")["balance"], balance)

    def test_the_schedule_uses_the_settings(self):
        location = "s3://backups/scheduled"
        settings = {"backup.s3_endpoint": HTTP, "backup.s3_access_key_id": KEYS["AWS_ACCESS_KEY_ID"]}
        settings |= {"backup.s3_secret_access_key": KEYS["AWS_SECRET_ACCESS_KEY"], "backup.to": location}
        node = self.start_node(settings=settings)
        until(lambda: "made a backup" in node.process.output(), "the first scheduled backup")
        verified = self.done(node, "backup", "verify", "--from", location, "--secret-file", node.data / "secret")
        self.assertEqual(len(verified["intact"]), 1)

    def test_https_needs_a_trusted_certificate(self):
        node, create = self.start_node(), ["backup", "create", "--to", "s3://backups/tls"]
        self.done(node, *create, env={"AWS_ENDPOINT_URL": HTTPS, "AWS_CA_BUNDLE": str(self.certificate)})
        code, _, errors, _ = self.commons(node, *create, env={"AWS_ENDPOINT_URL": HTTPS})
        self.assertEqual(code, 1)
        self.assertIn("certificate", errors)

    def test_a_wrong_key_is_named(self):
        arguments = ["backup", "create", "--to", "s3://backups"]
        code, _, errors, _ = self.commons(self.start_node(), *arguments, env={"AWS_SECRET_ACCESS_KEY": "wrong"})
        self.assertEqual(code, 1)
        self.assertIn("SignatureDoesNotMatch", errors)
