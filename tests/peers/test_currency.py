"""currency, forex and price without a network, and against the schemas of Frankfurter and CoinGecko."""

import json
import lzma

from harness import PeerTest, inputs, validate


class Offline(PeerTest):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.start_node("--outbound", "off")

    def test_built_in_rates_answer_with_their_date(self):
        latest = self.node.call("currency/Rates", code="eur")
        self.assertEqual(
            (latest["source"], latest["stale"], latest["updated"][:10]), ("ecb", True, latest["effective_date"])
        )
        self.assertEqual(self.node.call("currency/History", code="EUR", date="1999-01-04")["rates"]["USD"], 1.1789)
        self.assertEqual(self.node.call("forex/History", symbol="EURUSD")["close"], latest["rates"]["USD"])
        self.assertGreater(len(self.node.call("currency/Codes")["codes"]), 160)

    def test_own_prices_are_served(self):
        added = self.node.call("price/Add", name="bitcoin", price=39037.97, currency="USD")["value"]
        self.assertEqual(self.node.call("price/Get", name="Bitcoin")["values"], [added])
        self.assertIn(added, self.node.call("price/List")["values"])


class Schemas(PeerTest):
    @classmethod
    def setUpClass(cls):
        cls.frankfurter = json.loads(inputs("lineofflight+frankfurter/lib/public/v2/openapi.json").read_text())
        cls.coingecko = json.loads(lzma.decompress(inputs("coingecko+coingecko-api-oas/demo-api.json.xz").read_bytes()))
        rates_url, cls.rate_requests = cls.serve(lambda request: cls.example(cls.frankfurter, request.path))
        coins_url, cls.coin_requests = cls.serve(lambda request: cls.example(cls.coingecko, request.path))
        cls.node = cls.start_node(settings={"currency.api": rates_url, "price.api": coins_url, "price.key": "test-key"})

    @staticmethod
    def example(api, path):
        return api["paths"][path]["get"]["responses"]["200"]["content"]["application/json"]["example"]

    def test_frankfurter(self):
        converted = self.node.call(
            "currency/Convert", **{"from": "EUR", "to": "USD", "amount": 10, "date": "2024-01-15"}
        )
        self.assertEqual((converted["amount_text"], converted["source"]), ("10.89", "frankfurter"))
        self.assertEqual(self.node.call("forex/Quote", symbol="EURGBP")["bid_price"], 0.8623)
        parameters = self.frankfurter["components"]["parameters"]
        for request in self.rate_requests:
            for name, value in request.query.items():
                validate(value, parameters[name]["schema"])

    def test_coingecko_prices_every_listed_coin(self):
        rates = self.example(self.coingecko, "/exchange_rates")["rates"]
        listed = self.node.call("price/List", limit=1000)
        coins = {value["symbol"]: value["price"] for value in listed["values"] if value["source"] == "coingecko"}
        self.assertEqual((len(coins), listed["unavailable"]), (14, []))
        for symbol, price in coins.items():
            self.assertAlmostEqual(price * rates[symbol.lower()]["value"] / rates["usd"]["value"], 1, places=8)
        header = self.coingecko["components"]["securitySchemes"]["headerAuth"]["name"]
        self.assertEqual([request.headers[header] for request in self.coin_requests], ["test-key"])
