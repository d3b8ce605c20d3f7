"""Generates the project of each release from the scripts in `application`, whose `__NAMES__` are placeholders."""

import json
import re
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

APPLICATION = Path(__file__).resolve().with_name("application")
# Failed deliveries wait for an hour, so that only jumps of the clock use up their attempts.
RETRIES = {"max_attempts": 6, "backoff_ms": 3_600_000, "max_backoff_ms": 3_600_000}
# There is a post and a profile of each rank, which limits how often a life can change the rule or drop a field.
RANK_MAX = 9


@dataclass(frozen=True)
class Form:
    """The form in which some code expects an order's record."""

    # The title is in the field `title{title}`, which was renamed from the one before.
    title: int = 0
    # The weight is in the field `weight{weight}`, which was filled with ten times the one before.
    weight: int = 0
    # The price has been multiplied by ten this often. With `None`, the code does not use it.
    price: int | None = None


@dataclass(frozen=True)
class Release:
    """A version of the project. Each number counts how often an operation has changed that part."""

    # The form of the table, and of all code except the workflows and the triggers, which may follow later.
    form: Form = Form(price=0)
    workflows: Form = Form()
    trigger: Form = Form()
    # The oldest title whose rename is still declared.
    oldest_title: int = 0
    drops: int = 0
    rule: int = 0
    consumer: int = 0
    package: int = 0
    revision: int = 0
    step_renames: int = 0
    has_unique_index: bool = False
    has_flat_fee: bool = False
    is_healthy: bool = True
    migrations: tuple[str, ...] = ()

    def reminder_topics(self) -> list[str]:
        return numbered("reminders", self.consumer)

    def weight_units(self) -> dict[str, int]:
        return {f"weight{step}": 10**step for step in range(self.form.weight + 1)}

    def constant_fields(self) -> dict[str, Any]:
        fee = {"fee_flat": 10**self.form.price} if self.has_flat_fee else {}
        return ({"status": "open"} if self.drops else {}) | fee

    def roles(self) -> list[str]:
        return numbered("role", self.rule)


def numbered(name: str, last: int) -> list[str]:
    return [f"{name}{number}" for number in range(last + 1)]


def script(name: str, /, **values: Any) -> str:
    """Returns a script with its placeholders filled. It includes `shared.js`, so that a push needs no bundler."""

    def fill(placeholder: re.Match[str]) -> str:
        value = values[placeholder[1].lower()]
        return value if isinstance(value, str) else json.dumps(value)

    shared = (APPLICATION / "shared.js").read_text().replace("export ", "")
    source = re.sub(r'import .* from "\.+/shared.js";', lambda _: shared, (APPLICATION / f"{name}.js").read_text())
    return re.sub(r"__([A-Z_]+)__", fill, re.sub(r"/\* global .*\n", "", source))


def toml(table: dict[str, Any], separator: str = "\n") -> str:
    def inline(value: Any) -> str:
        if isinstance(value, dict):
            return "{" + toml(value, ", ") + "}"
        return "[" + ", ".join(map(inline, value)) + "]" if isinstance(value, list) else json.dumps(value)

    return separator.join(f"{key} = {inline(value)}" for key, value in table.items())


def files(release: Release, partner: str) -> dict[str, str]:
    def code(name: str, form: Form = release.form, **values: Any) -> str:
        fields = {"title": f"title{form.title}", "weight": f"weight{form.weight}"}
        units = {"weight_unit": 10**form.weight, "price_unit": 0 if form.price is None else 10**form.price}
        return script(name, partner=partner, **fields, **units, **values)

    return {
        "commons.toml": toml(project(release, partner)),
        "place.js": code(
            "place",
            note=f"note{release.drops}",
            shape=f"shape{release.form.title}",
            is_split=release.form.price > 0,
            weight_units=release.weight_units(),
            constant_fields=release.constant_fields(),
        ),
        "dispatch.js": code("dispatch", reminders=release.reminder_topics()[-1]),
        "site/app.js": code("site", health=200 if release.is_healthy else 500),
        "trigger.js": code("trigger", release.trigger),
        "api.js": code("api", release.trigger, declared=f"Placed{release.consumer}"),
        "book.js": code("book") + f"// Revision {release.revision}\n",
        **{f"{name}.js": code(name, release.workflows, step_renames=release.step_renames) for name in ["run", "once"]},
        **{f"{name}.js": code(name) for name in ["checkout", "pay", "remind", "timer"]},
        **{f"migrations/{number}.js": source for number, source in enumerate(release.migrations, 1)},
        **{f"services/my-points/{path}": text for path, text in package(release, partner).items()},
    }


def entry(name: str, **keys: Any) -> dict[str, Any]:
    return {"file": f"{name}.js", "scopes": ["*"], **keys}


def project(release: Release, partner: str) -> dict[str, Any]:
    functions = {name: entry(name, private=True) for name in ["book", "checkout", "dispatch", "pay", "place"]}
    functions |= {name: entry("remind", private=True, topic=name) for name in release.reminder_topics()}
    trigger = entry("trigger", private=True, topic="orders", group="trigger0", **RETRIES)
    functions[f"trigger{release.consumer}"] = trigger
    return {
        "name": "shop",
        "databases": {"shop": {"tables": tables(release)}},
        "topics": {"orders": {"groups": {"webhook": {"webhook_url": f"{partner}/webhook", **RETRIES}}}},
        "functions": functions,
        "api": {"name": "shop-api", "main": "api.js", "scopes": ["db", "wallet"]},
        "endpoints": endpoints(release),
        "workflows": {name: entry(name) for name in ["run", "once"]},
        "actors": {"Timer": entry("timer")},
        "apps": {"site": {"folder": "site", "scopes": ["db", "wallet"]}},
        "services": {"my-points": {"grants": grants(partner)}},
    }


def endpoints(release: Release) -> dict[str, Any]:
    on = {"table": "shop/orders", "ops": ["create", "update"], "changed": ["is_sale"]}
    return {
        "Tip": {"end_users": True, "request": {"properties": {"n": {"type": "integer"}}}},
        f"Placed{release.consumer}": {"on": on, "group": "declared", **RETRIES},
    }


def order_properties(release: Release) -> dict[str, Any]:
    """A table with properties is closed, so all its fields must be declared."""
    form = release.form
    price = {"price": {"type": "integer" if form.price else "string"}}
    names = ["is_sale", "count", "last", "paid", f"title{form.title}", f"note{release.drops}"]
    names += [*release.weight_units(), *release.constant_fields()]
    names += numbered("fee", form.price)[1:] if form.price else ["city"]
    return price | dict.fromkeys(names, {})


def tables(release: Release) -> dict[str, Any]:
    form = release.form

    def renames(name: str) -> dict[str, str]:
        return {f"{name}{old}": f"{name}{old + 1}" for old in range(release.oldest_title, form.title)}

    orders = {
        "topic": "orders",
        "schema": {
            "required": [f"title{form.title}", f"weight{form.weight}", *release.constant_fields()],
            "properties": order_properties(release),
        },
        "renamed": renames("title"),
        "backfill": release.constant_fields(),
        "dropped": numbered("note", release.drops - 1),
        "vector": {"from": f"title{form.title}"},
    }
    # Each new rule hides one more post, and guards a field that the schema has refused until then.
    posts = {
        "schema": {"additionalProperties": False, "properties": dict.fromkeys(["rank", "code", *release.roles()], {})},
        "rules": {
            "read": f"rank >= {release.rule}",
            "create": " and ".join(f"{role} == 'guest'" for role in release.roles()),
        },
        "indexes": [{"fields": ["code"], "unique": True}] if release.has_unique_index else [],
    }
    # A profile becomes readable when its secret is dropped. Its protected grade is renamed with the title.
    profile_fields = ["rank", f"grade{form.title}", *numbered("secret", RANK_MAX)[release.drops + 1 :]]
    profiles = {
        "schema": {"additionalProperties": False, "properties": dict.fromkeys(profile_fields, {})},
        "rules": {"read": f"rank <= {release.drops}", "update": "true"},
        "fields": {f"grade{form.title}": "server"},
        "renamed": renames("grade"),
        "dropped": numbered("secret", release.drops)[1:],
    }
    places = {"places": {"schema": {"required": ["city"]}}} if form.price else {}
    # Each order has a picture, whose vector is renamed with the title.
    pictures = {"vector": {"field": f"shape{form.title}", "dimensions": 3}, "renamed": renames("shape")}
    # The first drop takes away the vectors of the sketches, and the text from which those of the captions are made.
    sketches = {"dropped": ["outline"]} if release.drops else {"vector": {"field": "outline", "dimensions": 3}}
    captions = {"vector": {"from": "long"}, "dropped": ["short"]} if release.drops else {"vector": {"from": "short"}}
    with_vectors = {"pictures": pictures, "sketches": sketches, "captions": captions}
    return {"orders": orders, "posts": posts, "profiles": profiles, **with_vectors, **places}


def grants(partner: str) -> list[str]:
    return ["wallet:Credit", f"fetch:{urlsplit(partner).hostname}"]


def package(release: Release, partner: str) -> dict[str, str]:
    points = numbered("points", release.package)
    factors = numbered("factor", release.package)
    integer = {"type": "integer"}
    earn = {
        "request": {"properties": {"n": integer} | dict.fromkeys(factors, integer | {"default": 1})},
        "response": {"additionalProperties": False, "required": points, "properties": dict.fromkeys(points, integer)},
    }
    declaration = {
        "service": {"main": "api.js", "needs": grants(partner)},
        "endpoints": {"Earn": earn},
        "databases": {"main": {"tables": {"entries": {}}}},
    }
    fills = {
        f"migrations/{number}.js": script("migrations/fill", table="main/entries", old="points0", new=field, times=1)
        for number, field in enumerate(points[1:], 1)
    }
    code = script("package/api", partner=partner, points=points, factor=factors[-1])
    return {"commons.toml": toml(declaration), "api.js": code, **fills}
