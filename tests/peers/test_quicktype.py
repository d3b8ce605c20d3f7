"""The manual's recipe for Rust types, with the real quicktype. The black-box tests compile and run its result."""

from harness import ROOT, PeerTest, npm, run

RECIPE = ROOT / "tests/clients/rust"
ARGUMENTS = "--src-lang schema prices.json --visibility public --derive-debug -o prices.rs"


class Quicktype(PeerTest):
    def test_the_manuals_command_writes_the_types_that_the_tests_compile(self):
        self.assertIn(f"npx quicktype {ARGUMENTS}", (ROOT / "docs/guides/workers.md").read_text())
        (self.folder / "prices.json").write_text((RECIPE / "prices.json").read_text())
        run([npm("quicktype", "quicktype@26.0.0") / ".bin/quicktype", *ARGUMENTS.split()], cwd=self.folder)
        self.assertEqual((self.folder / "prices.rs").read_text(), (RECIPE / "prices.rs").read_text())
