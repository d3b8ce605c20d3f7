"""Packs the fonts of memegen: fonts.py OUT, in the folder where their packages are unpacked."""

import sys
from pathlib import Path

import zstandard

FONTS = {
    "anton": "anton/400Regular/Anton_400Regular.ttf",
    "arimo": "arimo/700Bold/Arimo_700Bold.ttf",
    "dejavu": "dejavu/ttf/DejaVuSansCondensed-Bold.ttf",
}

for name, source in FONTS.items():
    Path(sys.argv[1], f"memegen/data/{name}.zst").write_bytes(zstandard.compress(Path(source).read_bytes(), 19))
