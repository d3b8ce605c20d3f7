"""Tests the files in `ops/`: nginx for real, and the others as far as that is possible without a container engine."""

import hashlib
import http.client
import json
import os
import random
import ssl
import subprocess

from harness import ROOT, PeerTest, apt, conda, fetch, free_port, pip, run, until

OPS = ROOT / "ops"


def replaced(text, replacements):
    for old, new in replacements.items():
        assert old in text, f"{old} is not in the file"
        text = text.replace(old, str(new))
    return text


class Nginx(PeerTest):
    @classmethod
    def setUpClass(cls):
        apt("nginx-light", "openssl")
        flags = ["--trusted-proxy", "127.0.0.1"]
        cls.nodes = [cls.start_node(*flags)]
        cls.nodes += [cls.start_node(*flags, join=cls.nodes[0]) for _ in range(2)]
        cls.wait_for_redundancy()
        cert, key, cls.port = cls.folder / "chain.pem", cls.folder / "key.pem", free_port()
        request = "openssl req -x509 -newkey ed25519 -nodes -subj /CN=localhost -addext subjectAltName=IP:127.0.0.1"
        run([*request.split(), "-keyout", key, "-out", cert])
        cls.tls = ssl.create_default_context(cafile=cert)
        addresses = {f"10.0.0.{n + 1}:8080": node.url.removeprefix("http://") for n, node in enumerate(cls.nodes)}
        local = {"listen 443": f"listen 127.0.0.1:{cls.port}", "/etc/ssl/commons": cls.folder, **addresses}
        site = replaced((OPS / "nginx.conf").read_text(), local)
        paths = "".join(f"{name}_temp_path {name};" for name in ["client_body", "proxy", "fastcgi", "uwsgi", "scgi"])
        main = f"daemon off; master_process off; pid nginx.pid; events {{}} http {{ access_log off; {paths}\n{site} }}"
        (cls.folder / "nginx.conf").write_text(main)
        cls.start(["/usr/sbin/nginx", "-p", cls.folder, "-c", "nginx.conf", "-e", "stderr"], port=cls.port)

    @classmethod
    def wait_for_redundancy(cls):
        def tolerates(node):
            return json.loads(node.cli("status", "-o", "json"))["tolerates_failures"]

        until(lambda: all(map(tolerates, cls.nodes)), "three replicas")

    def request(self, method, path, body=None, **headers):
        """Sends a request through nginx, from the address 127.0.0.9."""
        client = http.client.HTTPSConnection(
            "127.0.0.1", self.port, timeout=60, context=self.tls, source_address=("127.0.0.9", 0)
        )
        self.addCleanup(client.close)
        client.request(method, path, body, {"Authorization": f"Bearer {self.nodes[0].token}", **headers})
        return client.getresponse()

    def call(self, endpoint, /, **fields):
        response = self.request("POST", f"/v1/{endpoint}", json.dumps(fields))
        reply = json.load(response)
        self.assertEqual(response.status, 200, reply)
        return reply

    def test_a_client_cannot_forge_its_address(self):
        forged = {"X-Forwarded-For": "192.0.2.1"}
        self.assertEqual(self.request("POST", "/v1/account/Create", '{"account":"acme"}', **forged).status, 200)
        entries = until(lambda: self.call("account/Audit")["entries"], "an audit entry")
        self.assertEqual(entries[0]["address"], "127.0.0.9")
        self.assertIn("127.0.0.9", self.nodes[1].cli("account", "audit"))

    def test_a_stream_delivers_each_item(self):
        stream = self.request("POST", "/v1/mq/Subscribe", '{"topic":"news"}')
        for n in range(3):
            self.call("mq/Publish", topic="news", message={"n": n})
            self.assertEqual(json.loads(stream.readline())["message"], {"n": n})

    def test_a_web_socket_works(self):
        pip("websockets", "websockets==13.1")
        from websockets.sync.client import connect

        url = f"wss://127.0.0.1:{self.port}/v1/helloworld/Stream"
        with connect(url, ssl=self.tls, subprotocols=[self.nodes[0].token]) as web_socket:
            web_socket.send('{"name":"Ada","messages":1}')
            self.assertIn("Ada", web_socket.recv(60))

    def test_a_large_file_passes(self):
        content = random.Random(1).randbytes(20 << 20)
        self.assertIn(self.request("PUT", "/v1/file/films/one", content).status, (200, 201))
        served = self.request("GET", "/v1/file/films/one").read()
        self.assertEqual(hashlib.sha256(served).digest(), hashlib.sha256(content).digest())

    def test_pages_link_to_the_address_of_the_proxy(self):
        servers = json.load(self.request("GET", "/openapi.json"))["servers"]
        self.assertIn(f"https://127.0.0.1:{self.port}", servers[0]["url"])

    def test_no_call_fails_while_a_node_is_dead(self):
        self.nodes[2].kill()
        self.addCleanup(self.wait_for_redundancy)
        self.addCleanup(self.nodes[2].start)
        for _ in range(12):
            self.call("cache/Increment", key="count", value=1)
        self.assertEqual(self.call("cache/Get", key="count")["value"], "12")


class Systemd(PeerTest):
    """`ops/package/under-systemd.sh` runs the unit for real."""

    def test_the_unit_is_valid_and_hardened(self):
        apt("systemd")
        unit = self.folder / "commons.service"
        text = (OPS / "package/commons.service").read_text()
        unit.write_text(replaced(text, {"/usr/bin/commons": os.environ["COMMONS_BIN"]}))
        run(["systemd-analyze", "verify", "--man=no", "--recursive-errors=no", unit])
        run(["systemd-analyze", "security", "--offline=yes", "--threshold=20", unit])

    def test_the_unit_may_read_the_state_of_the_clock_but_not_set_it(self) -> None:
        apt("systemd")
        command = ["systemd-analyze", "security", "--offline=yes", "--json=short", OPS / "package/commons.service"]
        is_denied = {row["json_field"]: row["set"] for row in json.loads(subprocess.check_output(command))}
        self.assertFalse(is_denied["ProtectClock"] or is_denied["SystemCallFilter_clock"])
        self.assertTrue(is_denied["CapabilityBoundingSet_CAP_SYS_TIME"])


class Containers(PeerTest):
    isolated = True

    def form_cluster(self, name, containers, secret_path):
        """Starts a node for each host name, arguments and environment. Returns them once they are a cluster."""
        folder = self.folder / name
        folder.mkdir()
        hosts, secret = folder / "hosts", folder / "secret"
        hosts.write_text("")
        secret.write_text(run([os.environ["COMMONS_BIN"], "secret", "new"]))
        with_hosts = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" /etc/hosts && exec "$@"', hosts]
        processes, addresses = [], [f"127.0.0.{n + 1}" for n in range(len(containers))]
        for address, (host, arguments, environment) in zip(addresses, containers, strict=True):
            wildcard = "[::]" if name == "kubernetes" else "0.0.0.0"
            local = {wildcard: address, "/var/lib/commons": folder / host, secret_path: secret}
            env = {"PATH": os.environ["PATH"], **json.loads(replaced(json.dumps(environment), local))}
            (folder / host).mkdir()
            processes.append(self.start([*with_hosts, os.environ["COMMONS_BIN"], *arguments], env=env))
            self.addCleanup(processes[-1].stop)
        for process in processes:
            process.wait_for(lambda process=process: "name to resolve" in process.output(), "a failed lookup")
        hosts.write_text("".join(f"{address} {it[0]}\n" for address, it in zip(addresses, containers, strict=True)))

        def tolerates(address):
            headers = {"Authorization": f"Bearer {next(folder.rglob('token')).read_text().strip()}"}
            return json.loads(fetch(f"http://{address}:8080/status", headers=headers)[1]).get("tolerates_failures")

        for address, process in zip(addresses, processes, strict=True):
            process.wait_for(lambda address=address: fetch(f"http://{address}:8080/readyz")[0] == 200, "readiness")
        until(lambda: all(map(tolerates, addresses)), "three replicas", 120)
        return processes

    def test_compose(self):
        compose = conda("compose", "docker-compose=5.5") / "docker-compose"
        config = json.loads(run([compose, "--file", OPS / "compose.yaml", "config", "--format", "json"]))
        services = config["services"]
        containers = [(name, it["command"], it["environment"]) for name, it in services.items()]
        processes = self.form_cluster("compose", containers, services["node-1"]["secrets"][0]["target"])
        health_check = services["node-1"]["healthcheck"]["test"][1:]
        run(health_check)
        for process in processes[1:]:
            process.stop()
        until(lambda: subprocess.run(health_check).returncode != 0, "a failing health check without a quorum")

    def test_kubernetes(self):
        pip("kubernetes-validate", "kubernetes-validate==1.37.0")
        import kubernetes_validate
        import yaml

        objects = list(yaml.safe_load_all((OPS / "kubernetes.yaml").read_text()))
        for it in objects:
            kubernetes_validate.validate(it, "1.37", strict=True)
        by_name = {(it["kind"], it["metadata"]["name"]): it["spec"] for it in objects}
        stateful_set = by_name["StatefulSet", "commons"]
        service = stateful_set["serviceName"]
        self.assertTrue(by_name["Service", service]["publishNotReadyAddresses"])
        [container] = stateful_set["template"]["spec"]["containers"]
        containers = []
        for pod in [f"commons-{n}" for n in range(stateful_set["replicas"])]:
            values = {it["name"]: it["value"].replace("$(POD_NAME)", pod) for it in container["env"] if "value" in it}
            containers.append((f"{pod}.{service}", container["args"], values))
        mounts = {it["name"]: it["mountPath"] for it in container["volumeMounts"]}
        self.form_cluster("kubernetes", containers, f"{mounts['secret']}/secret")
        self.assertEqual(fetch(f"http://127.0.0.1:8080{container['readinessProbe']['httpGet']['path']}")[0], 200)
