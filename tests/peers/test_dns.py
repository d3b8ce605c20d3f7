"""Tests `dns` against Unbound, and against replies that real registries sent."""

import socket
import threading

from harness import PeerTest, apt, free_port, inputs

RECORDS = [
    ("a.zone.test.", "A", "192.0.2.1"),
    ("a.zone.test.", "AAAA", "2001:db8::1"),
    ("zone.test.", "SOA", "ns.zone.test. admin.zone.test. 1 7200 900 86400 60"),
    ("zone.test.", "NS", "ns.zone.test."),
    ("zone.test.", "MX", "10 xn--bcher-kva.zone.test."),
    ("zone.test.", "TXT", r'"v=spf1 -all" "say \"hi\"" "\195\188"'),
    ("zone.test.", "CAA", '0 issue "ca.test"'),
    ("zone.test.", "NAPTR", '100 10 "U" "E2U+sip" "!^.*$!sip:info@zone.test!" .'),
    ("zone.test.", "DNSKEY", "257 3 15 l02Woi0iS8Aa25FQkUd9RMzZHJpBoRQwAQEX1SxZJA4="),
    ("zone.test.", "HTTPS", "1 . alpn=h2,h3 port=8443 ipv4hint=192.0.2.1"),
    ("child.zone.test.", "DS", "3613 15 2 " + "3AA5AB37" * 8),
    ("www.zone.test.", "CNAME", "a.zone.test."),
    ("_sip._tcp.zone.test.", "SRV", "1 2 5060 a.zone.test."),
    ("_443._tcp.zone.test.", "TLSA", "3 1 1 " + "0123abcd" * 8),
    ("1.2.0.192.in-addr.arpa.", "PTR", "a.zone.test."),
    ("zone.test.", "65280", r"\# 2 ABCD"),
]


def start_unbound(test, records):
    """Starts a resolver that knows only these lines of a zone file, and returns its address."""
    apt("unbound")
    port, config = free_port(), test.folder / "unbound.conf"
    lines = ["server:", "interface: 127.0.0.1", f"port: {port}", "do-ip6: no", "do-daemonize: no", "use-syslog: no"]
    lines += ['username: ""', 'chroot: ""', 'pidfile: ""', 'directory: ""', 'module-config: "iterator"']
    lines += ['local-zone: "." static', *(f"local-data: '{record}'" for record in records)]
    config.write_text("\n".join(lines) + "\n")
    test.start(["/usr/sbin/unbound", "-c", config], port=port)
    return f"127.0.0.1:{port}"


class Dns(PeerTest):
    isolated = True

    @classmethod
    def setUpClass(cls):
        records = [f"{name} 300 IN {'TYPE' * kind.isdigit()}{kind} {data}" for name, kind, data in RECORDS]
        records += [f'big.zone.test. 300 IN TXT "{number:0200}"' for number in range(20)]
        cls.resolver = start_unbound(cls, records)
        cls.node = cls.start_node("--outbound", "private", settings={"dns.resolvers": cls.resolver})

    def test_each_record_reads_as_it_was_written(self):
        for name, kind, data in RECORDS:
            with self.subTest(kind):
                reply = self.node.call("dns/Query", name=name, type=kind)
                self.assertEqual([(answer["name"], answer["data"]) for answer in reply["answer"]], [(name, data)])
                self.assertEqual((reply["status"], reply["RA"], reply["answer"][0]["TTL"]), (0, True, 300))

    def test_a_missing_name_is_an_answer(self):
        reply = self.node.call("dns/Query", name="missing.zone.test")
        self.assertEqual((reply["status"], reply["answer"], reply["provider"]), (3, [], "configured"))

    def test_a_large_answer_comes_over_tcp(self):
        reply = self.node.call("dns/Query", name="big.zone.test", type="TXT")
        self.assertEqual((len(reply["answer"]), reply["TC"]), (20, False))

    def test_a_silent_resolver_is_passed_over(self):
        with socket.socket(type=socket.SOCK_DGRAM) as silent:
            silent.bind(("127.0.0.1", 0))
            self.addCleanup(self.node.configure, {"dns.resolvers": self.resolver})
            self.node.configure({"dns.resolvers": f"127.0.0.1:{silent.getsockname()[1]}, {self.resolver}"})
            self.assertEqual(len(self.node.call("dns/Query", name="192.0.2.1", type="PTR")["answer"]), 1)

    def test_the_check(self):
        self.assertEqual(self.node.check("dns")["status"], "ok")

    def test_real_rdap_replies(self):
        files = inputs("icann+icann-rdap/icann-rdap-client/src/test_files")

        def answer(request):
            if request.path == "/dns.json":
                return {"services": [[["fr", "click", "moscow"], [f"{url}/"]]]}
            file = files / f"{request.path.removeprefix('/domain/')}.json"
            return file.read_bytes() if file.exists() else (404, "")

        url, requests = self.serve(answer)
        self.node.configure({"dns.rdap_bootstrap": url})
        for domain, expected in {
            "www.LeMonde.fr": {"registrar": "NAMESHIELD", "registrar_id": "1251", "updated": "2024-06-12T22:09:39Z"},
            "microsoft.click": {"abuse_email": "abusecomplaints@markmonitor.com", "abuse_phone": "+1.2083895740"},
            "home.moscow": {"status": ["clienttransferprohibited"], "nameservers": ["ns1.reg.ru", "ns2.reg.ru"]},
        }.items():
            reply = self.node.call("dns/Whois", domain=domain)
            self.assertEqual({field: reply[field] for field in expected}, expected)
        self.assertEqual(requests[-1].headers["accept"], "application/rdap+json")
        self.assertEqual(self.node.error("dns/Whois", domain="unregistered.fr")["code"], 404)

    def test_port_43(self):
        replies = {b"de\r\n": b"whois: localhost\n", b"example.de\r\n": b"Nserver: ns.zone.test\nStatus: connect\n"}

        def answer(listener):
            for _ in replies:
                with listener.accept()[0] as connection:
                    connection.sendall(replies[connection.recv(100)])

        url, _ = self.serve(lambda _: {"services": []})
        self.node.configure({"dns.rdap_bootstrap": url, "dns.whois_server": "127.0.0.1"})
        with socket.create_server(("127.0.0.1", 43)) as listener:
            threading.Thread(target=answer, args=[listener], daemon=True).start()
            reply = self.node.call("dns/Whois", domain="example.de")
        self.assertEqual((reply["source"], reply["nameservers"]), ("whois", ["ns.zone.test"]))
