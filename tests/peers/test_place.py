"""place against a real Nominatim."""

import math

from harness import PeerTest
from openstreetmap import start_nominatim

CENTRE = "43.7384,7.4246"


def metres(place):
    (north, east), (latitude, longitude) = (map(float, text.split(",")) for text in (CENTRE, place["location"]))
    return math.hypot(latitude - north, (longitude - east) * math.cos(math.radians(north))) * 111_195


class Nominatim(PeerTest):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.start_node(settings={"geocoding.api": start_nominatim(cls)})

    def nearby(self, **fields):
        return self.node.call("place/Nearby", location=CENTRE, **fields)["results"]

    def test_a_type_is_listed_by_distance(self):
        places = self.nearby(type="restaurant")
        self.assertEqual((len(places), {place["type"] for place in places}), (20, {"restaurant"}))
        self.assertEqual(places, sorted(places, key=metres))
        self.assertEqual(
            self.nearby(type="restaurant", radius=200), [place for place in places if metres(place) <= 200]
        )

    def test_opening_hours_are_passed_on(self):
        self.assertTrue(any(place["opening_hours"] for place in self.nearby(type="store", radius=3000)))

    def test_no_filter_lists_several_types(self):
        self.assertGreater(len({place["type"] for place in self.nearby()}), 1)

    def test_words_are_found_only_within_the_radius(self):
        self.assertIn("Carrefour", [place["name"] for place in self.nearby(keyword="carrefour", radius=2000)])
        self.assertEqual(self.nearby(name="carrefour", radius=50), [])

    def test_search_finds_a_museum(self):
        museum = self.node.call("place/Search", query="musee oceanographique", type="museum")["results"][0]
        self.assertEqual(museum["name"], "Oceanographic Museum")
        self.assertEqual(self.node.call("place/Search", query="casino", location="51.5,-0.1")["results"], [])
