"""Reads the table of accepted exceptions, which README.md describes."""

import json
from dataclasses import dataclass
from pathlib import Path


@dataclass(frozen=True)
class Row:
    operation: str
    carrier: str
    symptom: str
    life: str
    way_out: str


def read() -> list[Row]:
    entries = json.loads(Path(__file__).with_suffix(".json").read_text())
    if not all(entry["way_out"] in ("inherent", "edition", "restore") and entry["why"] for entry in entries):
        raise ValueError("every exception needs a way out and a reason")
    rows = [entry for entry in entries if entry["test"] == "life"]
    return [Row(it["operation"], it["carrier"], it["symptom"], it["life"], it["way_out"]) for it in rows]


ROWS = read()
