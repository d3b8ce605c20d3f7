"""`answer` against a real MediaWiki."""

from harness import PeerTest
from mediawiki import Wiki


class Answer(PeerTest):
    isolated = True

    @classmethod
    def setUpClass(cls):
        cls.wiki = Wiki(cls)
        cls.wiki.write("Water", "'''Water''' is a [[compound]] of hydrogen and oxygen.\n== History ==\nIt is old.")
        cls.wiki.write("Café", "A café sells coffee & cake.")
        cls.node = cls.start_node(settings={"answer.api": cls.wiki.api})

    def test_the_answer_is_the_introduction_as_plain_text(self):
        reply = self.node.call("answer/Question", query="What is  WATER?")
        self.assertEqual(reply["answer"], "Water is a compound of hydrogen and oxygen.")
        self.assertEqual((reply["url"], reply["source"]), (f"{self.wiki.url}/index.php/Water", "wikipedia"))
        self.assertEqual(self.node.call("answer/Question", query="café")["answer"], "A café sells coffee & cake.")

    def test_no_match_is_not_an_error(self):
        for query in ["nothing matches this", 'zebra&action=edit "x', "insource:/zebra/"]:
            self.assertEqual(self.node.call("answer/Question", query=query)["answer"], "Sorry I don't know 😞")

    def test_the_check_passes(self):
        self.assertEqual(self.node.check("answer")["detail"], "the wiki answered a search")
