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


def read() -> list[Row]:
    entries = json.loads(Path(__file__).with_suffix(".json").read_text())
    if not all(entry["way_out"] in ("inherent", "restore") and entry["why"] for entry in entries):
        raise ValueError("every exception needs a way out and a reason")
    return [Row(it["operation"], it["carrier"], it["symptom"], it["life"]) for it in entries]


ROWS = read()
