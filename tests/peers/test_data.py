"""`commons data` with MaxMind's test databases and Open Charge Map's examples, and the providers of UK addresses."""

import io
import json
import tarfile
import zipfile

from harness import PeerTest, inputs, npm, pip, run, until


class DataSets(PeerTest):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.start_node("--outbound", "off")

    def test_maxmind_databases_reach_a_node_that_joins_later(self):
        folder, archive = inputs("maxmind+MaxMind-DB/test-data"), self.folder / "GeoLite2-City.tar.gz"
        with tarfile.open(archive, "w:gz") as tar:
            tar.add(folder / "GeoLite2-City-Test.mmdb", "GeoLite2-City_20261201/GeoLite2-City.mmdb")
            tar.addfile(tarfile.TarInfo("GeoLite2-City_20261201/LICENSE.txt"), io.BytesIO())
        self.assertEqual(self.node.call("ip/Lookup", ip="89.160.20.112")["accuracy"], "country")
        with self.assertRaisesRegex(AssertionError, "needs one of the type asn"):
            self.node.cli("data", "add", "ip-asn", archive)
        self.assertIn("GeoLite2-City", self.node.cli("data", "add", "ip-city", archive))
        self.node.cli("data", "add", "ip-asn", folder / "GeoLite2-ASN-Test.mmdb")
        cut = self.folder / "cut.tar.gz"
        cut.write_bytes(archive.read_bytes()[:-6])
        with self.assertRaisesRegex(AssertionError, "Nothing was changed"):
            self.node.cli("data", "add", "ip-city", cut)
        second = self.start_node("--outbound", "off", join=self.node)
        found = second.call("ip/Lookup", ip="89.160.20.112")
        self.assertEqual((found["city"], found["timezone"], found["asn"]), ("Linköping", "Europe/Stockholm", 29518))
        self.node.cli("data", "remove", "ip-city")
        until(lambda: second.call("ip/Lookup", ip="89.160.20.112")["city"] == "", "the removal")
        self.assertIn("account.RemoveData", self.node.cli("account", "audit"))

    def test_the_examples_of_open_charge_map(self):
        path = inputs("openchargemap+ocm-docs/Model/schema/ocm-openapi-spec.yaml")
        pip("yaml", "PyYAML==6.0.2")
        import yaml

        def objects(value):
            parts = value.values() if isinstance(value, dict) else value if isinstance(value, list) else []
            return [value] * isinstance(value, dict) + [inner for part in parts for inner in objects(part)]

        examples = objects(yaml.safe_load(path.read_text()))
        site = next(one for one in examples if isinstance(one.get("Connections"), list) and one.get("AddressInfo"))
        plug = {"ID": site["Connections"][0]["ConnectionTypeID"], "Title": "A plug"}
        with zipfile.ZipFile(self.folder / "ocm.zip", "w", zipfile.ZIP_DEFLATED) as archive:
            archive.writestr("ocm-export/data/AU/OCM-1.json", json.dumps(site, default=str))
            archive.writestr("ocm-export/data/referencedata.json", json.dumps({"ConnectionTypes": [plug]}))
            archive.writestr("__MACOSX/._OCM-1.json", b"\0")
        self.node.cli("data", "add", "evchargers", self.folder / "ocm.zip")
        near = {"latitude": site["AddressInfo"]["Latitude"], "longitude": site["AddressInfo"]["Longitude"]}
        [found] = self.node.call("evchargers/Search", location=near)["pois"]
        self.assertEqual((found["id"], found["address"]["town"]), (str(site["ID"]), site["AddressInfo"]["Town"]))
        self.assertEqual(found["connections"][0]["connection_type"]["title"], plug["Title"])


class Providers(PeerTest):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.start_node()

    def test_the_fixtures_of_ideal_postcodes(self):
        folder = npm("ideal-postcodes", "@ideal-postcodes/api-fixtures@1.3.0") / "@ideal-postcodes/api-fixtures"

        def fixture(name):
            script = f"JSON.stringify(require('{folder}/dist/fixtures/postcodes/{name}').payload)"
            return json.loads(run(["node", "--print", script]))

        found, missing = fixture("2000-postcodes"), fixture("4040-postcodes")
        replies = {found["url"]: (200, found["body"])}
        url, requests = self.serve(lambda request: replies.get(request.path, (missing["httpStatus"], missing["body"])))
        self.node.configure({"address.api": f"{url}/v1", "address.key": "k"})
        [address] = self.node.call("address/LookupPostcode", postcode="sw1a 2aa")["addresses"]
        self.assertEqual((address["line_two"], address["street"]), ("10 Downing Street", "Downing Street"))
        self.assertEqual(requests[0].query.keys(), found["query"].keys())
        self.assertEqual(self.node.error("address/LookupPostcode", postcode="ZZ1 1ZZ")["code"], 404)

    def test_the_description_of_postcodes_io(self):
        description = json.loads(inputs("ideal-postcodes+postcodes.io/build/openapi.json").read_text())
        fields = description["components"]["schemas"]["Postcode"]["properties"]
        result = {name: field.get("example") for name, field in fields.items()}
        url, requests = self.serve(lambda _: {"status": 200, "result": result})
        self.node.configure({"postcode.api": url})
        found = self.node.call("postcode/Lookup", postcode="SW1A 2AA")
        self.assertEqual((found["ward"], found["latitude"]), (result["admin_ward"], result["latitude"]))
        self.assertEqual(self.node.check("postcode")["status"], "ok")
        self.assertEqual([request.path for request in requests], ["/postcodes/SW1A2AA", "/random/postcodes"])
        self.assertLessEqual({"/postcodes/{postcode}", "/random/postcodes"}, description["paths"].keys())
