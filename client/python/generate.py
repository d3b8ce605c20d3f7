"""Builds the Python client as a wheel from OpenAPI documents, and prints the wheel's path.

Usage: python3 generate.py FOLDER OPENAPI.json...

`cargo xtask clients` runs this. The package has one module for each service, with its types and its methods.
"""

import base64
import hashlib
import json
import keyword
import re
import sys
import textwrap
import zipfile
from pathlib import Path
from typing import Any

Json = dict[str, Any]

HERE = Path(__file__).resolve().parent
PACKAGE = "commons_client"
BANNER = "# Generated from the OpenAPI document by `cargo xtask clients`. Do not edit."
EXPORTS = """Actor Commons CommonsError Installation Invocation Refusal Run Stream Transaction
Watcher Worker""".split()
# The method of the runtime's `Service` for each kind of endpoint.
METHODS = dict(command="write", handler="write", query="read", gather="read", local="read", stream="stream")
SCALARS = {"string": "str", "integer": "int", "number": "float", "boolean": "bool", "null": "None"}
# Without an id these endpoints list the table, so they must tell `id=None` from no argument.
LISTING = ("/v1/db/Read", "/v1/db/WatchPage")
# Methods and fields can have names such as `list` and `bytes`, so the generated code qualifies those.
IMPORTS = """from __future__ import annotations

import builtins as _b
import typing as _t

from ._runtime import client as _client
from ._runtime import codec as _codec
from ._runtime import stream as _streams"""


def identifier(name: str) -> str:
    """Returns a name that Python accepts: `from` becomes `from_`."""
    if not name.isidentifier():
        raise ValueError(f"{name!r} cannot be a name in Python")
    return f"{name}_" if keyword.iskeyword(name) else name


def method_name(endpoint: str) -> str:
    """Turns `ListKeys` into `list_keys` and `URLInfo` into `url_info`."""
    return re.sub(r"(?<=[a-z0-9])(?=[A-Z])|(?<=[A-Z])(?=[A-Z][a-z])", "_", endpoint).lower()


def docstring(*paragraphs: str | None) -> str:
    text = "\n\n".join(filter(None, paragraphs)).replace("\\", "\\\\").replace('"', '\\"')
    return f'"""{text}\n"""' if "\n" in text else f'"""{text}"""'


def block(head: str, parts: list[str], separator: str = "\n") -> str:
    return f"{head}:\n{textwrap.indent(separator.join(parts), '    ')}"


def type_name(schema: Json) -> str:
    """Turns a reference to `wallet.CreditRequest` into `CreditRequest`."""
    return str(schema["$ref"]).rsplit(".", 1)[1]


def conversion(schema: Json) -> str:
    """Returns the Python type of a value that JSON holds as a string, or "" for any other value."""
    if schema.get("format") in ("int64", "uint64"):
        return "int"
    return "bytes" if schema.get("contentEncoding") == "base64" else ""


def kinds(schema: Json) -> list[str]:
    kind = schema.get("type", [])
    return [kind] if isinstance(kind, str) else list(kind)


def annotation(schema: Json | bool) -> str:
    if isinstance(schema, bool):
        return "_t.Any"
    if "$ref" in schema:
        return type_name(schema)
    if "enum" in schema or "const" in schema:
        return f"_t.Literal[{', '.join(map(repr, schema.get('enum') or [schema['const']]))}]"
    # Next to a type, `anyOf` only limits its values.
    options = [annotation_as(kind, schema) for kind in kinds(schema)]
    options = options or [annotation(option) for option in schema.get("anyOf") or schema.get("oneOf") or [True]]
    return " | ".join(dict.fromkeys(options))


def annotation_as(kind: str, schema: Json) -> str:
    if kind == "array":
        return f"_b.list[{annotation(schema.get('items', True))}]"
    if kind == "object":
        return f"_b.dict[str, {annotation(schema.get('additionalProperties', True))}]"
    converted = conversion(schema) if kind != "null" else ""
    return "_b.bytes" if converted == "bytes" else converted or SCALARS[kind]


def shape(schema: Json | bool) -> str:
    """Returns what `runtime/codec.py` must do with a value of this schema, or "" if it must do nothing."""
    if isinstance(schema, bool):
        return ""
    if "$ref" in schema:
        return type_name(schema)
    for container, key in (("list", "items"), ("map", "additionalProperties")):
        if inner := shape(schema.get(key, True)):
            return f"{container} {inner}"
    options = [] if kinds(schema) else [option for option in schema.get("anyOf", []) if option != {"type": "null"}]
    return shape(options[0]) if len(options) == 1 else conversion(schema)


def description(schema: Json | bool) -> str:
    return "" if isinstance(schema, bool) else schema.get("description", "")


def declaration(name: str, schema: Json) -> str:
    """Returns a TypedDict for an object, and an alias for any other type."""
    if schema.get("type") != "object" or schema.get("additionalProperties"):
        return f"{name}: _t.TypeAlias = {annotation(schema)!r}\n{docstring(description(schema))}"
    fields = schema.get("properties", {})
    required = schema.get("required", [])
    types = {key: annotation(fields[key]) for key in fields}
    types = {key: text if key in required else f"_t.NotRequired[{text}]" for key, text in types.items()}
    if any(keyword.iskeyword(key) or not key.isidentifier() for key in fields):
        return f"{name} = _t.TypedDict({name!r}, {types!r})\n{docstring(description(schema))}"
    lines = [f"{key}: {text}\n{docstring(description(fields[key]))}" for key, text in types.items()]
    return block(f"class {name}(_t.TypedDict)", [docstring(description(schema)), *lines])


def methods(path: str, operation: Json, schemas: Json) -> list[str]:
    """Returns an endpoint's method, followed by its page iterator if it has a cursor."""

    def resolve(reference: Json) -> Any:
        return schemas[reference["$ref"].rsplit("/", 1)[1]]

    kind = METHODS[operation["x-commons-kind"]]
    request = resolve(operation["requestBody"]["content"]["application/json"]["schema"])
    content = operation["responses"]["200"]["content"]["application/json"]
    reply = content["x-commons-item-schema" if kind == "stream" else "schema"]
    fields = request.get("properties", {})
    if clash := {"self", "request_id", "timeout_s"} & set(fields):
        raise ValueError(f"{path} has a field with the name of an option: {clash}")

    def parameter(name: str) -> str:
        text = annotation(fields[name])
        default = "_codec.OMITTED" if name == "id" and path in LISTING else "None"
        optional = f"{text.removesuffix(' | None')} | None = {default}"
        return f"{identifier(name)}: {text if name in request.get('required', []) else optional}"

    def argument(name: str) -> str:
        return "_codec.given_id(id)" if name == "id" and path in LISTING else identifier(name)

    reasons = ", ".join(refusal["reason"] for refusal in operation.get("x-commons-reasons", []))
    arguments = [f"{identifier(name)}: {' '.join(description(part).split())}" for name, part in fields.items()]
    details = [block("Args", arguments) if arguments else "", reasons and block("Raises", [f"CommonsError: {reasons}"])]

    def method(name: str, runs: str, result: str, summary: str, extra: list[str], options: list[str]) -> str:
        parameters = ["self", "*", *map(parameter, fields), *options, "timeout_s: float | None = None"]
        body = ", ".join(f"{field!r}: {argument(field)}" for field in fields)
        call = ", ".join([repr(path), f"{{{body}}}", repr(type_name(reply)), "timeout_s", *extra])
        listed = "".join(f"    {one},\n" for one in parameters)
        head = f"def {identifier(name)}(\n{listed}) -> {result}"
        text = docstring(summary, operation.get("description"), *details)
        return block(head, [text, f"_reply: {result} = self._{runs}({call})", "return _reply"])

    name, summary = method_name(path.rsplit("/", 1)[1]), operation.get("summary", "")
    result = f"_streams.Stream[{type_name(reply)}]" if kind == "stream" else type_name(reply)
    if kind == "write":
        found = [method(name, kind, result, summary, ["request_id"], ["request_id: str | None = None"])]
    else:
        found = [method(name, kind, result, summary, [], [])]
    cursors = [field for field in ("cursor", "next") if field in resolve(reply).get("properties", {})]
    if kind != "stream" and "cursor" in fields and cursors:
        summary = f"Calls `{identifier(name)}` for one page after another, as the iterator is advanced."
        found.append(method(f"{name}_pages", "pages", f"_t.Iterator[{result}]", summary, [repr(cursors[0])], []))
    return found


def service_module(tag: Json, paths: Json, schemas: Json) -> str:
    prefix = f"{tag['name']}."
    own = {name.removeprefix(prefix): schema for name, schema in schemas.items() if name.startswith(prefix)}
    shapes = {
        name: {field: shape(part) for field, part in schema.get("properties", {}).items() if shape(part)}
        for name, schema in own.items()
    }
    shapes = {name: fields for name, fields in shapes.items() if fields}
    members = [docstring(tag["description"]), f"_shapes = {shapes!r}"]
    for path, item in paths.items():
        operation = item.get("post", {})
        if "x-commons-kind" in operation and tag["name"] in operation["tags"]:
            members += methods(path, operation, schemas)
    head = f"{BANNER}\n{docstring(tag['description'])}\n\n{IMPORTS}"
    types = [declaration(name, schema) for name, schema in own.items()]
    base = {"actor": "ActorService", "workflow": "WorkflowService"}.get(tag["name"], "Service")
    return "\n\n\n".join([head, *types, block(f"class Endpoints(_client.{base})", members, "\n\n")]) + "\n"


def package_module(tags: list[Json]) -> str:
    """Returns `__init__.py`. A service's module is imported when it is first used, which keeps the start fast."""
    names = [identifier(tag["name"]) for tag in tags]
    properties = [
        block(
            f"@_functools.cached_property\ndef {name}(self) -> _{name}.Endpoints",
            [docstring(tag["description"]), f"from .{name} import Endpoints\n", "return Endpoints(self._transport)"],
        )
        for name, tag in zip(names, tags, strict=True)
    ]
    parts = [
        f'{BANNER}\n"""A typed client for Commons. The types of a service are in the module of its name."""',
        "from __future__ import annotations",
        "import functools as _functools\nimport typing as _t",
        "from ._runtime.actor import Actor, Watcher",
        "from ._runtime.client import Client as _Client",
        "from ._runtime.errors import CommonsError",
        "from ._runtime.installation import Installation",
        "from ._runtime.server import Invocation, Refusal",
        "from ._runtime.stream import Stream",
        "from ._runtime.transaction import Transaction",
        "from ._runtime.worker import Worker",
        "from ._runtime.workflow import Run",
        block("if _t.TYPE_CHECKING", [f"from . import {name} as _{name}" for name in names]),
        f"__all__ = {EXPORTS!r}\n",
        block("class Commons(_Client)", ['"""A client of one cluster. Threads can share it."""', *properties], "\n\n"),
    ]
    return "\n\n".join(parts) + "\n"


def write_wheel(folder: Path, version: str, files: dict[str, str]) -> Path:
    """Packs the files as the binary distribution format of the Python packaging specifications describes."""
    info = f"{PACKAGE}-{version}.dist-info"
    metadata = {
        "Metadata-Version": "2.1",
        "Name": "commons-client",
        "Version": version,
        "Summary": "A typed client for Commons",
        "License": "Apache-2.0",
        "Requires-Python": ">=3.11",
        "Description-Content-Type": "text/markdown",
    }
    headers = "".join(f"{name}: {value}\n" for name, value in metadata.items())
    files = {
        **files,
        f"{info}/METADATA": f"{headers}\n{(HERE / 'README.md').read_text('utf-8')}",
        f"{info}/LICENSE": (HERE / "../../LICENSE").read_text("utf-8"),
        f"{info}/WHEEL": "Wheel-Version: 1.0\nGenerator: commons\nRoot-Is-Purelib: true\nTag: py3-none-any\n",
    }
    record = ""
    for name, text in files.items():
        digest = base64.urlsafe_b64encode(hashlib.sha256(text.encode()).digest()).decode().rstrip("=")
        record += f"{name},sha256={digest},{len(text.encode())}\n"
    files[f"{info}/RECORD"] = f"{record}{info}/RECORD,,\n"
    folder.mkdir(parents=True, exist_ok=True)
    path = folder / f"{PACKAGE}-{version}-py3-none-any.whl"
    with zipfile.ZipFile(path, "w") as wheel:
        for name, text in files.items():
            # The entry has a fixed date, so the same input gives the same wheel.
            entry = zipfile.ZipInfo(name)
            entry.external_attr = 0o100644 << 16
            wheel.writestr(entry, text, zipfile.ZIP_DEFLATED)
    return path


def main(folder: str, *sources: str) -> None:
    documents = [json.loads(Path(source).read_bytes()) for source in sources]
    tags = [tag for document in documents for tag in document["tags"]]
    paths = {path: item for document in documents for path, item in document["paths"].items()}
    schemas = {name: one for document in documents for name, one in document["components"]["schemas"].items()}
    files = {f"{PACKAGE}/__init__.py": package_module(tags), f"{PACKAGE}/py.typed": ""}
    for tag in tags:
        files[f"{PACKAGE}/{identifier(tag['name'])}.py"] = service_module(tag, paths, schemas)
    for source in sorted((HERE / "runtime").glob("*.py")):
        files[f"{PACKAGE}/_runtime/{source.name}"] = source.read_text("utf-8")
    print(write_wheel(Path(folder), documents[0]["info"]["version"], files))


if __name__ == "__main__":
    if len(sys.argv) < 3:
        sys.exit("usage: python3 generate.py FOLDER OPENAPI.json...")
    main(*sys.argv[1:])
