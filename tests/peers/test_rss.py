"""`rss` and `news` through a real node, and `rss` on the well-formed feeds of feedparser's test suite.

Each of those feeds states in a comment what feedparser must find in it. Where that is a field that `rss` returns, the
two are compared: titles as plain text, and HTML by its text and links, because feedparser keeps more markup.
"""

import ast
import collections
import datetime
import email.utils
import html.parser
import re
import tarfile

from harness import PeerTest, inputs, until

FIELDS = {
    "feed.title": "title",
    "feed.link": "site",
    "entries.0.title": "title",
    "entries.0.title_detail.value": "title",
    "entries.0.link": "link",
    "entries.0.summary": "summary",
    "entries.0.description": "summary",
    "entries.0.summary_detail.value": "summary",
    "entries.0.content.0.value": "content",
}
TEXT_FIELDS = ("feed_title", "entry_title", "entry_summary", "entry_content")
# The feeds in which `rss` finds something other than feedparser does.
DIFFERENT = {
    # Fields with a binary media type are left empty.
    *(f"atom10/{field}_base64{variant}.xml" for field in TEXT_FIELDS for variant in ("", "_2")),
    # These have only content, which feedparser copies to the summary.
    *(f"namespace/{name}.xml" for name in ("atommathml", "atomsvgdesc", "atomsvgtitle")),
    # SVG and broken declarations are removed.
    "namespace/rss2.0svgtitle.xml",
    "rss/item_description_not_a_doctype.xml",
    "rss/item_description_not_a_doctype2.xml",
    # Of two summaries, feedparser makes one the content.
    "rss/item_description_and_summary.xml",
    "rss/item_summary_and_description.xml",
    # These use markup that the formats do not define for the field.
    "atom10/entry_title_type_empty-no-crash.xml",
    "base/http_item_body_base_content_location.xml",
    "base/http_item_body_base_docuri.xml",
    "itunes/itunes_core_element_uppercase.xml",
    "media-rss/item_media_title1.xml",
    # URLs are normalised.
    "base/rel_uri_with_unicode_character.xml",
    "rss/item_image_link_conflict.xml",
}


class Text(html.parser.HTMLParser):
    def __init__(self, source):
        super().__init__()
        self.text, self.links = "", []
        self.feed(source)
        self.close()
        self.text = " ".join(self.text.split())

    def handle_data(self, data):
        self.text += data

    def handle_starttag(self, tag, attrs):
        self.links += [value for name, value in attrs if name in ("href", "src")]


def expectations(source):
    """Yields the path and the value of each comparison with a string in a feed's `Expect:` line."""
    line = re.search(r"Expect:\s*(.*)", source.decode(errors="replace"))[1]
    for node in ast.walk(ast.parse(line.strip(), mode="eval")):
        if isinstance(node, ast.Compare) and isinstance(getattr(node.comparators[0], "value", None), str):
            yield ".".join(re.findall(r"\w+", ast.unparse(node.left))), node.comparators[0].value


def agrees(field, ours, theirs):
    if field in ("summary", "content"):
        ours, markup = Text(ours), Text(theirs)
        return ours.text == theirs or (ours.text, ours.links) == (markup.text, markup.links)
    return ours in (theirs, f"{theirs}/") or (field == "title" and ours == Text(theirs).text)


def settled(node):
    """Returns the feeds by name, once each has been fetched."""

    def fetched():
        feeds = node.call("rss/List")["feeds"]
        return all(feed["last_fetched"] or feed["last_error"] for feed in feeds) and feeds

    return {feed["name"]: feed for feed in until(fetched, "the fetches", 120)}


class Feedparser(PeerTest):
    @classmethod
    def setUpClass(cls):
        with tarfile.open(inputs("kurtmckee+feedparser/wellformed.tar.xz")) as archive:
            files = [member for member in archive if member.name.endswith(".xml")]
            cls.sources = {file.name.removeprefix("wellformed/"): archive.extractfile(file).read() for file in files}
        cls.url, _ = cls.serve(cls.answer)
        cls.node = cls.start_node("--outbound", "private")

    @classmethod
    def answer(cls, request):
        source = cls.sources[request.path.removeprefix("/tests/wellformed/")]
        headers = re.findall(r"Header:\s*([\w-]+):\s*(.*)", source.decode(errors="replace"))
        return 200, source, {name: value.strip() for name, value in headers}

    def test_the_feeds_are_read(self):
        names, errors, compared, different = sorted(self.sources), collections.defaultdict(list), set(), {}
        # An account can follow only 1000 feeds at a time.
        for batch in (names[start : start + 100] for start in range(0, len(names), 100)):
            for name in batch:
                self.node.call("rss/Add", name=name, url=f"{self.url}/tests/wellformed/{name}")
            for name, feed in settled(self.node).items():
                if feed["last_error"]:
                    errors[feed["last_error"]].append(name)
                for path, theirs in expectations(self.sources[name]):
                    if path in FIELDS and not feed["last_error"]:
                        found = [feed] if path.startswith("feed") else self.node.call("rss/Feed", name=name)["entries"]
                        ours = found[0][FIELDS[path]] if found else ""
                        theirs = theirs.replace("http://127.0.0.1:8097", self.url)
                        compared.add(name)
                        if not agrees(FIELDS[path], ours, theirs):
                            different[name] = (path, ours, theirs)
                self.node.call("rss/Remove", name=name)
        unread = {name for group in errors.values() for name in group}
        print(f"\nread {len(names) - len(unread)} of {len(names)}; {len(different)} of {len(compared)} differ")
        self.assertEqual(unread, {name for name in names if b"<CHANNEL" in self.sources[name]}, dict(errors))
        self.assertEqual(set(different), DIFFERENT, different)


class Feeds(PeerTest):
    @classmethod
    def setUpClass(cls):
        cls.now = datetime.datetime.now(datetime.UTC)
        cls.url, cls.requests = cls.serve(cls.answer)
        cls.node = cls.start_node("--outbound", "private")

    @classmethod
    def answer(cls, request):
        if request.path == "/moved":
            return 301, "", {"Location": "/blog/feed"}
        if request.headers.get("if-none-match") == '"1"':
            return 304, ""
        count, text = {"/large": (500, "x" * 9000), "/huge": (600, "x" * 9000)}.get(request.path, (1, "Café"))
        fields = f"<title>Café</title><description>{text}</description>"
        fields += f"<pubDate>{email.utils.format_datetime(cls.now)}</pubDate>"
        items = "".join(f"<item><link>{number}</link>{fields}</item>" for number in range(count))
        document = f"<rss><channel>{items}</channel></rss>"
        return 200, document.encode("utf-16" if count == 1 else "utf-8"), {"ETag": '"1"'}

    def follow(self, node, path):
        node.call("rss/Add", name=path, url=self.url + path)
        return settled(node)[path]

    def test_links_follow_a_redirect_and_a_second_fetch_is_conditional(self):
        first = self.follow(self.node, "/moved")
        until(lambda: self.follow(self.node, "/moved")["last_fetched"] != first["last_fetched"], "the second fetch")
        self.assertEqual(self.requests[-1].headers["if-none-match"], '"1"')
        (entry,) = self.node.call("rss/Feed", name="/moved")["entries"]
        self.assertEqual((entry["title"], entry["link"]), ("Café", f"{self.url}/blog/0"))

    def test_a_large_feed_is_stored_and_a_larger_one_is_refused(self):
        self.assertEqual(self.follow(self.node, "/large")["last_error"], "")
        self.assertEqual(len(self.node.call("rss/Feed", name="/large", limit=100, offset=100)["entries"]), 100)
        self.assertIn(str(5 << 20), self.follow(self.node, "/huge")["last_error"])

    def test_a_private_address_is_not_fetched_by_default(self):
        self.assertIn("address", self.follow(self.start_node(), "/private")["last_error"])
        self.assertNotIn("/private", [request.path for request in self.requests])

    def test_news_is_read_from_feeds(self):
        self.node.configure({"news.feeds": f"us en general {self.url}/news"})
        (article,) = self.node.call("news/Headlines", date=self.now.date().isoformat())["articles"]
        self.assertEqual((article["title"], article["url"]), ("Café", f"{self.url}/0"))
        self.assertEqual(self.node.check("news")["detail"], "all 1 feeds were read")
