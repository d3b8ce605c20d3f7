"""`google` against Debian's searx, from which SearXNG descends. Its only engine is a local SQLite database."""

import json
import os
import sqlite3

from harness import PeerTest, apt, free_port, run

PAGES = [("https://example.com/donuts", "How to make donuts", "Flour, milk & yeast.")]
PAGES += [(f"https://example.org/{n}", f"Café {n}", "Is 1 < 2?") for n in range(12)]
READ_YAML = "import json, sys, yaml; print(json.dumps(yaml.safe_load(open(sys.argv[1]))))"


class Google(PeerTest):
    isolated = True

    @classmethod
    def setUpClass(cls):
        apt("searx")
        port, database = free_port(), cls.folder / "pages.db"
        with sqlite3.connect(database) as connection:
            connection.execute("CREATE TABLE pages (url, title, content)")
            connection.executemany("INSERT INTO pages VALUES (?, ?, ?)", PAGES)
        settings = json.loads(run(["/usr/bin/python3", "-c", READ_YAML, "/usr/share/doc/searx/examples/settings.yml"]))
        settings["server"].update(port=port, secret_key="only-for-this-test")
        query = "SELECT * FROM pages WHERE title LIKE '%' || :query || '%'"
        engine = {"name": "pages", "engine": "sqlite", "shortcut": "p", "categories": "general", "limit": 20}
        settings["engines"] = [{**engine, "database": str(database), "query_str": query}]
        (cls.folder / "settings.yml").write_text(json.dumps(settings, ensure_ascii=False))
        env = {**os.environ, "SEARX_SETTINGS_PATH": str(cls.folder / "settings.yml")}
        cls.start(["/usr/bin/searx-run"], port=port, env=env)
        cls.url = f"http://127.0.0.1:{port}"
        cls.node = cls.start_node(settings={"google.api": cls.url})

    def search(self, query):
        return self.node.call("google/Search", query=query)["results"]

    def test_a_page_is_found(self):
        (result,) = self.search("How to make  DONUTS")
        self.assertEqual((result["url"], result["title"], result["snippet"]), PAGES[0])
        self.assertEqual(result["display_url"], "example.com")

    def test_ten_results_are_returned_as_text(self):
        self.assertEqual([result["snippet"] for result in self.search("café")], ["Is 1 < 2?"] * 10)

    def test_commands_in_a_query_are_searched_as_words(self):
        self.assertEqual(len(self.search("!!how :to <make ?donuts")), 1)

    def test_no_match_is_an_empty_list(self):
        self.assertEqual(self.search("é" * 2048), [])
        self.assertEqual(self.node.check("google")["detail"], "searxng answered a search with 0 results")
