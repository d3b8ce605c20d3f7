"""prayer against the published timetables that the Adhan project has collected."""

import json
import time

from harness import PeerTest, inputs

METHODS = {"MoonsightingCommittee": "moonsighting", "UmmAlQura": "umm-al-qura"}
PRAYERS = ["fajr", "sunrise", "dhuhr", "asr", "maghrib", "isha"]


def minutes(text, form):
    clock = time.strptime(text, form)
    return clock.tm_hour * 60 + clock.tm_min


class Timetables(PeerTest):
    @classmethod
    def setUpClass(cls):
        cls.files = sorted(inputs("batoulapps+adhan-js/Shared/Times").glob("*.json"))
        cls.node = cls.start_node("--outbound", "off")

    def test_times_are_within_the_stated_variance(self):
        compared, outside = 0, []
        for file in self.files:
            table = json.loads(file.read_text())
            params = table["params"]
            request = {name: params[name] for name in ("latitude", "longitude")}
            request |= {"method": METHODS.get(params["method"], params["method"]), "asr": params["madhab"]}
            for day in table["times"]:
                ours = self.node.call("prayer/Times", date=day["date"], **request)["times"][0]
                for name in PRAYERS:
                    difference = minutes(ours[name.replace("dhuhr", "zuhr")], "%H:%M") - minutes(day[name], "%I:%M %p")
                    compared += 1
                    if abs(difference) > table.get("variance", 0):
                        outside.append((file.stem, day["date"], name, difference))
        # We compute 15:49:29 for this Asr, which is one second short of being rounded to the published 15:50.
        self.assertEqual((compared, outside), (2772, [("Makkah-UmmAlQura", "2016-04-03", "asr", -1)]))
