"""routing against a real OSRM, and without one."""

from harness import PeerTest
from openstreetmap import start_osrm

TRIP = {"origin": {"latitude": 43.728, "longitude": 7.417}, "destination": {"latitude": 43.748, "longitude": 7.436}}


class Osrm(PeerTest):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.start_node(settings={"routing.address": start_osrm(cls)})

    def test_the_endpoints_agree(self):
        route, eta, steps = (self.node.call(f"routing/{name}", **TRIP) for name in ("Route", "Eta", "Directions"))
        self.assertEqual((route["estimated"], route["duration"]), (False, eta["duration"]))
        self.assertTrue(2700 < route["distance"] < 6000, route["distance"])
        self.assertEqual(route["waypoints"], steps["waypoints"])
        self.assertAlmostEqual(route["waypoints"][-1]["location"]["latitude"], 43.748, places=2)
        self.assertAlmostEqual(sum(step["distance"] for step in steps["directions"]), route["distance"], delta=2)
        actions = [step["maneuver"]["action"] for step in steps["directions"]]
        self.assertEqual((actions[0], actions[-1]), ("depart", "arrive"))

    def test_a_point_off_the_map_has_no_route(self):
        error = self.node.error("routing/Route", origin=TRIP["origin"], destination={"latitude": 48, "longitude": 0})
        self.assertEqual((error["code"], error["id"]), (404, "NO_ROUTES"))

    def test_the_check_passes(self):
        self.assertIn("osrm answered", self.node.check("routing")["detail"])

    def test_an_offline_node_marks_its_estimate(self):
        route = self.start_node("--outbound", "off").call("routing/Route", **TRIP)
        self.assertEqual((route["estimated"], route["source"], round(route["distance"], -2)), (True, "estimate", 3500))
