"""`movie` on a sample of TMDB's replies, and its Wikidata query in a real SPARQL engine."""

import json
import urllib.parse

from harness import PeerTest, inputs, pip

SAMPLE = "adamayoung+TMDb/Tests/TMDbTests/Resources/json/movie-pageable-list.json"
# One film in the form of Wikidata's RDF, with a release date of each precision and a deprecated one.
GRAPH = """
@prefix wd: <http://www.wikidata.org/entity/> .
@prefix wdt: <http://www.wikidata.org/prop/direct/> .
@prefix p: <http://www.wikidata.org/prop/> .
@prefix psv: <http://www.wikidata.org/prop/statement/value/> .
@prefix wb: <http://wikiba.se/ontology#> .
@prefix xsd: <http://www.w3.org/2001/XMLSchema#> .
wd:Q25188 wdt:P4947 "27205" ; wdt:P1476 "Inception"@en ; wdt:P136 wd:Q188473, wd:Q471839 ; wdt:P31 wd:Q11424 ;
  wdt:P364 wd:Q150, wd:Q1860 ;
  <http://www.w3.org/2000/01/rdf-schema#label> "Inception"@en, "Origen"@es, "Incepcja"@pl ;
  <http://schema.org/description> "2010 film"@en ;
  p:P577 [ a wb:BestRank ; psv:P577 [ wb:timeValue "2010-07-08T00:00:00Z"^^xsd:dateTime ; wb:timePrecision 11 ] ],
    [ a wb:BestRank ; psv:P577 [ wb:timeValue "2010-01-01T00:00:00Z"^^xsd:dateTime ; wb:timePrecision 9 ] ],
    [ psv:P577 [ wb:timeValue "2009-05-05T00:00:00Z"^^xsd:dateTime ; wb:timePrecision 11 ] ] .
wd:Q1860 wdt:P218 "en" .
wd:Q150 wdt:P218 "fr" .
"""


class Movie(PeerTest):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.start_node()

    def test_tmdb_sample(self):
        sample = json.loads(inputs(SAMPLE).read_text())
        url, requests = self.serve(lambda _: sample)
        self.node.configure({"movie.provider": "tmdb", "movie.api": f"{url}/3", "movie.key": "test-key"})
        reply = self.node.call("movie/Search", query="a & b", year=2010)
        self.assertEqual(reply["total_results"], sample["total_results"])
        for ours, theirs in zip(reply["results"], sample["results"], strict=True):
            self.assertEqual({name: ours[name] for name in theirs}, theirs)
        sent = {"query": "a & b", "language": "en-US", "page": "1", "include_adult": "false", "year": "2010"}
        self.assertEqual((requests[0].path, requests[0].query), ("/3/search/movie", {**sent, "api_key": "test-key"}))

    def test_wikidata_query(self):
        pip("oxigraph", "pyoxigraph==0.4.11")
        import pyoxigraph

        def answer(request):
            if request.method == "GET":
                return {"query": {"pages": [{"title": "Q25188", "index": 1}, {"title": "Q1", "index": 2}]}}
            store = pyoxigraph.Store()
            store.load(GRAPH, pyoxigraph.RdfFormat.TURTLE)
            rows = store.query(urllib.parse.parse_qs(request.body.decode())["query"][0])
            return rows.serialize(format=pyoxigraph.QueryResultsFormat.JSON)

        url, _ = self.serve(answer)
        self.node.configure({"movie.provider": "wikidata", "movie.wikidata_api": url, "movie.sparql_api": url})
        (film,) = self.node.call("movie/Search", query="inception", language="es", primary_release_year=2010)["results"]
        want = {"id": 27205, "title": "Origen", "original_title": "Inception", "original_language": "en"}
        want |= {"overview": "2010 film", "release_date": "2010-07-08", "genre_ids": [28, 878]}
        self.assertEqual({name: film[name] for name in want}, want)
