"""The clock that the nodes and commands of one life share. `fast_forward.c` explains how it jumps."""

import struct
import subprocess
import time
from collections.abc import Callable
from pathlib import Path

SOURCE = Path(__file__).resolve().parents[1] / "src/faults/fast_forward.c"
# The layout of `struct jump`, and the offset of its `has_next`.
ENTRY = struct.Struct("qqq")
HAS_NEXT_AT = 16

MINUTE = 60
HOUR = 60 * MINUTE
DAY = 24 * HOUR
# No wait takes this many real seconds, even on an overloaded machine.
PATIENCE = 240


def seconds(duration: str) -> int:
    """Parses a duration such as `16m` or `8d`."""
    return int(duration[:-1]) * {"s": 1, "m": MINUTE, "h": HOUR, "d": DAY}[duration[-1]]


def compile_library(folder: Path) -> Path:
    library = folder / "fast_forward.so"
    subprocess.run(["cc", "-shared", "-fPIC", "-O1", "-o", library, SOURCE, "-ldl"], check=True)
    return library


def wait_while(what: str, obstacle: Callable[[], object], pause: float = 0.1) -> None:
    """Polls less and less often until there is no obstacle."""
    deadline = time.monotonic() + PATIENCE
    while found := obstacle():
        if time.monotonic() > deadline:
            raise TimeoutError(f"timed out while waiting for {what}: {found}")
        time.sleep(pause)
        pause = min(1.2 * pause, 2)


class Clock:
    def __init__(self, library: Path, file: Path) -> None:
        file.write_bytes(ENTRY.pack(0, 0, 0))
        self.file = file
        self.ahead = 0
        self.env = {"LD_PRELOAD": str(library), "FAST_FORWARD_FILE": str(file)}

    def now(self) -> float:
        return time.time() + self.ahead

    def jump(self, by: float) -> None:
        self.ahead += max(1, round(by))
        with self.file.open("r+b", buffering=0) as file:
            end = file.seek(0, 2)
            file.write(ENTRY.pack(int(1000 * time.time()), self.ahead, 0))
            file.seek(end - ENTRY.size + HAS_NEXT_AT)
            file.write(b"\1")
