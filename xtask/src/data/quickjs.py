"""Builds quickjs.wasm for speed: quickjs.py OUT, in the folder where ziglang is installed.

The crate rquickjs-sys has the source of QuickJS-ng, and the C library of wasi-sdk. Zig has Clang and its linker.
"""

import json
import subprocess
import sys
from pathlib import Path

MANIFEST = """
package = { name = "sources", edition = "2024" }
lib = { path = "none.rs" }
dependencies = { rquickjs-sys = "=0.15.0" }
workspace = {}
"""
# Bulk memory is left out, because wasmtime calls the host for each of its copies, however short.
FEATURES = ["sign-ext", "nontrapping-fptoint", "mutable-globals"]
HEADERS = ["include", "libc/include/wasm-wasi-musl", "libc/include/generic-musl"]


def zig(*arguments: str | Path) -> None:
    subprocess.run([sys.executable, "-m", "ziglang", *arguments], check=True)


Path("Cargo.toml").write_text(MANIFEST)
packages = json.loads(subprocess.check_output(["cargo", "metadata", "--format-version=1"]))["packages"]
crate = next(Path(package["manifest_path"]).parent for package in packages if package["name"] == "rquickjs-sys")
wasm, quickjs = Path(sys.argv[1]).parent / "wasm", crate / "quickjs"
sources = [wasm / "quickjs/heap.c", wasm / "quickjs/interface.c"]
sources += [quickjs / name for name in ["dtoa.c", "libregexp.c", "libunicode.c"]]

target = ["--target=wasm32-wasi", "-mcpu=mvp", *(f"-m{feature}" for feature in FEATURES)]
headers = ["-nostdinc", *(f"-isystemziglang/lib/{folder}" for folder in HEADERS), f"-I{quickjs}"]
# The only effect of EMSCRIPTEN is that the interpreter uses a switch, since WebAssembly has no computed jumps.
zig("clang", *target, *headers, "-O2", "-funsigned-char", "-DNDEBUG", "-D_GNU_SOURCE", "-DEMSCRIPTEN", "-c", *sources)

target = ["-target", "wasm32-freestanding", "-mcpu=" + "+".join(["mvp", *FEATURES]).replace("-", "_")]
# Zig puts the stack at the start of the memory. Its size is STACK_END in snapshot.rs.
layout = ["-Wl,--no-entry", "-Wl,-z,stack-size=1048576", "-Wl,--export=__stack_pointer"]
objects = [f"{source.stem}.o" for source in sources]
zig("cc", *target, *layout, "-O2", "-s", *objects, crate / "vendor/wasi-libc/lib/libc.a", "-o", "quickjs.wasm")
(wasm / "data/quickjs.wasm").write_bytes(Path("quickjs.wasm").read_bytes())

notices = {"QuickJS-ng": quickjs / "LICENSE", "Zig": Path("ziglang/LICENSE")}
Path("LICENSE-quickjs").write_text("\n".join(f"==== {name}\n\n{file.read_text()}" for name, file in notices.items()))
