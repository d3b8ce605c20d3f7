"""The script tests that release 0.1.4 added, from its `tests/tests/node/applications`."""

import json
import subprocess


def test_applications(t):
    for project in ("closed_table", "declared_triggers", "flow", "outage", "retries"):
        command = [t.binary, "test", "--seeds", "1", "-o", "json"]
        done = subprocess.run(command, cwd=t.folder / project, capture_output=True, text=True)
        text = done.stdout
        assert text, done.stderr
        while text := text.strip():
            result, end = json.JSONDecoder().raw_decode(text)
            t.equal(f"{project} {result['test']}", result.get("failure"), None)
            text = text[end:]
