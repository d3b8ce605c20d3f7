"""The project of `commons init --template react`, with npm's Vite, React and TypeScript, in Chromium on three nodes."""

import json
import os
import shutil
import subprocess
from pathlib import Path

from harness import CACHE, PeerTest, apt, fetch, free_port, npm, run, until


def is_replicated(node):
    status = json.loads(fetch(f"{node.url}/status")[1])
    return all(len(group["voters"]) == 3 for group in status["groups"]) and not node.call("_/Moves")["moves"]


class React(PeerTest):
    @classmethod
    def setUpClass(cls):
        cls.project, programs = cls.folder / "board", cls.folder / "bin"
        programs.mkdir()
        (programs / "commons").symlink_to(Path(os.environ["COMMONS_BIN"]).resolve())
        cls.env = {**os.environ, "PATH": f"{programs}:{os.environ['PATH']}"}
        run(["commons", "init", "--template", "react", cls.project], env=cls.env)
        run(["npm", "install", "--no-audit", "--no-fund", "--prefer-offline"], cwd=cls.project)

    def test_its_own_test_passes_without_a_build(self):
        shutil.rmtree(self.project / "dist", ignore_errors=True)
        run(["commons", "test", "--seeds", "3"], cwd=self.project, env=self.env)

    def test_tsc_rejects_a_misspelt_table_field_or_endpoint(self):
        mistakes = [
            ("src/Member.tsx", '/profiles", id }', '/profils", id }', "profils"),
            ("src/Posts.tsx", "post.text", "post.txet", "txet"),
            ("src/Posts.tsx", "author?.name", "author?.nmae", "nmae"),
            ("src/Posts.tsx", "created desc", "craeted desc", "craeted"),
            ("src/Posts.tsx", '["author"]', '["auhtor"]', "auhtor"),
            ("src/Posts.tsx", "db.delete", "db.delte", "delte"),
            ("functions/api.ts", "/posts", "/psots", "psots"),
            ("functions/api.ts", "?.name", "?.nmae", "nmae"),
            ("functions/api.ts", "db.count", "db.cuont", "cuont"),
            ("functions/api.ts", "post.id", "post.di", "di"),
            ("src/Stats.tsx", "api.stats", "api.stast", "stast"),
            ("src/Find.tsx", "api.find({ text })", "api.find({ txet: text })", "txet"),
        ]
        expected = {}
        for number, (name, right, wrong, word) in enumerate(mistakes):
            copy = Path(name).with_stem(f"mistake{number}")
            (self.project / copy).write_text((self.project / name).read_text().replace(right, wrong))
            self.addCleanup((self.project / copy).unlink)
            expected[str(copy)] = word
        done = subprocess.run(["npm", "run", "check"], cwd=self.project, env=self.env, text=True, capture_output=True)
        errors = [line.split("(", 1) for line in done.stdout.splitlines() if ": error TS" in line]
        self.assertEqual({file for file, _ in errors}, set(expected), done.stdout + done.stderr)
        for name, word in expected.items():
            self.assertIn(word, " ".join(error for file, error in errors if file == name))

    def test_two_users_see_each_other_through_edits_a_deploy_and_the_loss_of_a_node(self):
        apt("chromium")
        modules = npm("react", "playwright-core@1.56.1", "axe-core@4.14.1")
        first = self.start_node("--dev")
        nodes = [first, *(self.start_node("--dev", join=first) for _ in range(2))]
        until(lambda: is_replicated(first), "three replicas of each group", 120)
        # The pages call the node that is killed first, and the command line calls another.
        urls, config = [node.url for node in reversed(nodes)], self.project / "vite.config.ts"
        config.write_text(config.read_text().replace('"board"', f'"board", urls: {json.dumps(urls)}'))
        env, port = {**self.env, "COMMONS_NODE": first.address}, free_port()
        self.start(["npm", "run", "dev", "--", "--host", "127.0.0.1", "--port", port], port, cwd=self.project, env=env)
        shots = CACHE / "react-screenshots"
        shots.mkdir(exist_ok=True)
        script, victim = Path(__file__).parent / "react/board.js", nodes[2].process.child.pid
        command = ["node", script, f"http://127.0.0.1:{port}", "", shots, victim, *urls]
        run(command, cwd=self.project, env={**env, "NODE_PATH": str(modules)})
