"""`gifs` against a real MediaWiki."""

import base64

from harness import PeerTest
from mediawiki import Wiki

GIF = base64.b64decode("R0lGODlhAQABAIAAAP///wAAACH5BAEAAAAALAAAAAABAAEAAAICRAEAOw==")
PNG = base64.b64decode(
    "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk+M9QDwADhgGAWjR9awAAAABJRU5ErkJggg=="
)


class Gifs(PeerTest):
    isolated = True

    @classmethod
    def setUpClass(cls):
        cls.wiki = Wiki(cls)
        cls.wiki.upload({"Happy_cat.gif": GIF, "Dog_one.gif": GIF, "Dog_two.gif": GIF, "Sad_cat.png": PNG})
        cls.node = cls.start_node(settings={"gifs.api": cls.wiki.api})

    def test_only_gifs_are_found(self):
        (gif,) = self.node.call("gifs/Search", query="cat")["data"]
        self.assertEqual((gif["title"], gif["rating"]), ("Happy cat", "unrated"))
        original = gif["images"]["original"]
        self.assertEqual((original["url"], original["size"]), (f"{self.wiki.url}/images/Happy_cat.gif", len(GIF)))
        self.assertTrue(gif["images"]["fixed_width"]["url"])

    def test_pages_do_not_overlap(self):
        pages = [self.node.call("gifs/Search", query="dog", limit=1, offset=offset) for offset in range(3)]
        self.assertEqual(sorted(gif["title"] for page in pages for gif in page["data"]), ["Dog one", "Dog two"])
        self.assertEqual(pages[1]["pagination"], {"offset": 1, "total_count": 2, "count": 1})

    def test_no_match_is_an_empty_list(self):
        self.assertEqual(self.node.call("gifs/Search", query="zebra & yak")["data"], [])
        self.assertEqual(self.node.check("gifs")["detail"], "commons answered a search")
