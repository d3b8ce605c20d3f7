"""weather against Open-Meteo's OpenAPI description, which checks our requests and gives the types of the replies."""

import datetime

from harness import PeerTest, fetch, inputs, pip, validate


class OpenMeteo(PeerTest):
    @classmethod
    def setUpClass(cls):
        text = inputs("open-meteo+open-meteo/openapi/forecast.yml").read_text()
        pip("yaml", "PyYAML==6.0.2")
        import yaml

        operation = yaml.safe_load(text)["paths"]["/v1/forecast"]["get"]
        cls.parameters = {parameter["name"]: parameter["schema"] for parameter in operation["parameters"]}
        cls.reply = operation["responses"]["200"]["content"]["application/json"]["schema"]
        url, cls.requests = cls.serve(cls.answer)
        cls.node = cls.start_node(settings={"weather.api": url, "weather.key": "test-key"})

    @classmethod
    def answer(cls, request):
        """Gives every variable that was asked for a value of the type in the schema."""
        today = datetime.datetime.now(datetime.UTC).date()
        days = [today + datetime.timedelta(n) for n in range(int(request.query.get("forecast_days", 7)))]
        times = {"daily": [str(day) for day in days], "hourly": [f"{day}T12:00" for day in days]}
        reply = {"utc_offset_seconds": 0}
        for group in request.query.keys() & {"current", "daily", "hourly"}:
            reply[group] = {"time": times.get(group, f"{today}T12:00")}
            for name in request.query[group].split(","):
                schema = cls.reply["properties"][group]["properties"][name]
                text = f"{today}T{'06:45' if name == 'sunrise' else '18:30'}"
                value = {"number": 12.5, "integer": 61, "string": text}[schema.get("items", schema)["type"]]
                reply[group][name] = [value] * len(days) if group in times else value
        return reply

    def tearDown(self):
        for request in self.requests:
            self.assertEqual((request.path, request.query["apikey"]), ("/v1/forecast", "test-key"))
            validate(self.answer(request), self.reply)
            for name, text in request.query.items():
                parse = {"array": lambda text: text.split(","), "number": float, "integer": int, "string": str}
                validate(parse[self.parameters[name]["type"]](text), self.parameters[name])

    def test_now(self):
        now = self.node.call("weather/Now", location="Reykjavik")
        self.assertEqual((now["country"], now["temp_f"], now["condition"]), ("Iceland", 54.5, "Light rain"))
        status, icon = fetch(f"http:{now['icon_url']}")
        self.assertEqual((status, icon[:4]), (200, b"<svg"))

    def test_forecast(self):
        days = self.node.call("weather/Forecast", location="Reykjavik", days=10)["forecast"]
        self.assertEqual((len(days), days[9]["avg_temp_c"], days[0]["sunset"]), (10, 12.5, "06:30 PM"))
