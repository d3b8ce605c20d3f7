"""geocoding against a real Nominatim, and from the built-in cities."""

from harness import PeerTest
from openstreetmap import start_nominatim


class Nominatim(PeerTest):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.start_node(settings={"geocoding.api": start_nominatim(cls)})

    def test_an_address_is_found_in_both_directions(self):
        found = self.node.call("geocoding/Lookup", address="place du casino", city="Monaco", country="mc")
        self.assertEqual((found["address"]["line_one"], found["source"]), ("Place du Casino", "nominatim"))
        self.assertAlmostEqual(found["location"]["latitude"], 43.739, places=2)
        address = self.node.call("geocoding/Reverse", **found["location"])["address"]
        self.assertEqual(
            (address["line_two"], address["city"], address["country"]), ("Monte-Carlo", "Monaco", "Monaco")
        )

    def test_no_result_is_an_error(self):
        self.assertEqual(self.node.error("geocoding/Lookup", city="Narnia&limit=0")["id"], "NO_RESULTS")
        self.assertEqual(self.node.error("geocoding/Reverse", latitude=0, longitude=0)["id"], "NO_RESULTS")

    def test_prayer_finds_a_street(self):
        self.assertEqual(self.node.call("prayer/Times", location="Place du Casino")["timezone"], "Europe/Monaco")

    def test_the_check_passes(self):
        self.assertIn("answered a search", self.node.check("geocoding")["detail"])


class Offline(PeerTest):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.start_node("--outbound", "off")

    def test_a_city_is_found_in_both_directions(self):
        found = self.node.call("geocoding/Lookup", address="10 russell st", city="london", country="uk")
        self.assertEqual((found["address"]["city"], found["precision"]), ("London", "city"))
        self.assertEqual(self.node.call("geocoding/Reverse", **found["location"]), found)

    def test_time_finds_an_ip_address(self):
        self.assertEqual(self.node.call("time/Now", location="93.148.214.31")["location"], "Europe/Rome")
