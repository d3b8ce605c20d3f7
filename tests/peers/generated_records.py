"""Seeded records for the comparison with PostgreSQL. Few distinct values are used, so that many of them tie."""

from datetime import UTC, datetime, timedelta, timezone
from random import Random
from typing import Any

Record = dict[str, Any]

# The kind of each field, by table. `team` refers to `teams`.
FIELDS = {
    "teams": {"id": "id", "name": "text", "founded": "time"},
    "orders": {
        "id": "id",
        "team": "id",
        "placed": "time",
        "sent": "time",
        "due": "date",
        "amount": "integer",
        "price": "number",
        "title": "text",
        "paid": "boolean",
    },
}
POSTGRESQL_TYPES = {
    "id": "bigint",
    "time": "timestamptz",
    "date": "date",
    "integer": "bigint",
    "number": "numeric",
    "text": 'text COLLATE "C"',
    "boolean": "boolean",
}
JSON_TYPES = {"id": "integer", "time": "string", "date": "string", "text": "string"}
FORMATS = {"time": {"format": "date-time"}, "date": {"format": "date"}}
INDEXES = {
    "teams": ["name", "founded"],
    "orders": ["placed", "sent", "amount", "price", "team,placed", "paid,price desc", "due,sent desc", "title,team"],
}

TEAM_IDS = [-3, 0, 1, 2, 9, 10, 11, 99, 100, 2**53 + 1]
# These include the start of 1970, a leap day, and the hour in which Berlin's clocks went back.
MOMENTS = [(1970, 1, 1), (2021, 2, 1), (2024, 2, 29, 23, 30), (2025, 10, 26, 1)]
SHIFTS_MICROSECONDS = [0, 0, 0, 0, 1, -1000, 500_000, 3600 * 10**6, -7200 * 10**6]
OFFSETS_MINUTES = [0, 0, 0, 60, 120, -300, 330, -570, 840]
VALUES: dict[str, list[Any]] = {
    "id": [*TEAM_IDS, 5, 20, 101, 2**53],
    "integer": [-10, -1, 0, 1, 2, 9, 10, 100],
    "number": [-2.5, 0, 0.1, 0.2, 1, 1.0, 9.99, 10, 1e6],
    "text": ["", "a", "A", "ab", "a b", "Z", "é", "Émile", "10", "9", "it's", "～", "😀", "null", "2021-02-01"],
    "boolean": [True, False],
}


def moment(random: Random) -> datetime:
    return datetime(*random.choice(MOMENTS), tzinfo=UTC) + timedelta(microseconds=random.choice(SHIFTS_MICROSECONDS))


def definite_time(random: Random) -> str:
    """Returns a time in one of the spellings that a record can hold."""
    local = moment(random).astimezone(timezone(timedelta(minutes=random.choice(OFFSETS_MINUTES))))
    fraction = f"{local.microsecond:06}".rstrip("0").ljust(random.choice([0, 0, 3, 6, 9]), "0")
    offset = local.isoformat()[-6:]
    offsets = [offset, offset.removesuffix(":00")] + (["Z", "Z", "z", "-00:00"] if offset == "+00:00" else [])
    seconds = f"{local:%S}.{fraction}".removesuffix(".")
    return f"{local:%Y-%m-%d}{random.choice('TTT t')}{local:%H:%M}:{seconds}{random.choice(offsets)}"


def unusual_time(random: Random) -> str:
    """Returns a time in another spelling that PostgreSQL reads."""
    forms = ["%F", "%F %T", "%FT%H:%M", "%FT%H:%MZ", "%FT%T+0200", "%F %T UTC", "%Y%m%dT%H%M%SZ", "%a, %d %b %Y %T GMT"]
    return moment(random).strftime(random.choice(forms))


def value(random: Random, kind: str) -> Any:
    if kind == "time":
        return definite_time(random)
    return f"{moment(random):%F}" if kind == "date" else random.choice(VALUES[kind])


def records(random: Random) -> dict[str, list[Record]]:
    def record(table: str, number: int) -> Record:
        fields = {}
        for name, kind in FIELDS[table].items():
            if random.random() < 0.8:
                fields[name] = random.choice(TEAM_IDS) if kind == "id" else value(random, kind)
            elif random.random() < 0.5:
                fields[name] = None
        return {**fields, "id": number}

    ids = {"teams": TEAM_IDS, "orders": [*random.sample(range(-12, 130), 88), 2**53, 2**53 + 1]}
    return {table: [record(table, number) for number in numbers] for table, numbers in ids.items()}


def definitions(*, indexed: bool) -> Record:
    """Returns the `tables` of `db.SetSchema`."""
    tables: Record = {}
    for table, fields in FIELDS.items():
        properties = {
            name: {"type": [JSON_TYPES.get(kind, kind), "null"], **FORMATS.get(kind, {})}
            for name, kind in fields.items()
        }
        tables[table] = {"schema": {"properties": {**properties, "id": {"type": "integer"}}}}
        if indexed:
            tables[table]["indexes"] = [{"fields": names.split(",")} for names in INDEXES[table]]
    tables["orders"]["references"] = {"team": "teams"}
    return tables
