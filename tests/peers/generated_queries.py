"""Seeded questions about the generated records, each as a request of `db` and as a statement of PostgreSQL."""

import json
from dataclasses import dataclass
from random import Random
from typing import Any

from generated_records import FIELDS, Record, unusual_time, value

KINDS = {**FIELDS["orders"], **{f"team.{name}": kind for name, kind in FIELDS["teams"].items()}}
SOURCE = "orders LEFT JOIN teams ON teams.id = orders.team"
OPERATORS = ["=", "=", "!=", "<", "<=", ">", ">="]
TEMPORAL = ("time", "date")
NUMERIC = ("id", "integer", "number")
ZONES = ["Europe/Berlin", "America/St_Johns", "Asia/Kathmandu", "UTC"]
# A time carries this mark in the SQL that both dialects share. PostgreSQL would otherwise cut it to a date when it is
# compared with one.
CAST = "::timestamptz"


@dataclass
class Question:
    endpoint: str
    request: Record
    postgresql: str
    # The kinds of the answer's columns.
    kinds: list[str]
    # Whether an operand has an unusual spelling or type. Other questions must be answered.
    may_be_refused: bool


def column(path: str) -> str:
    return path.replace("team.", "teams.") if "." in path else f"orders.{path}"


def literal(given: Any) -> str:
    return "'" + given.replace("'", "''") + "'" if isinstance(given, str) else json.dumps(given)


class Generator:
    """Makes one question. Methods that return two texts give one in the query language and one in SQL."""

    def __init__(self, random: Random) -> None:
        self.random = random
        self.params: Record = {}
        self.may_be_refused = False

    def path(self, *kinds: str) -> str:
        return self.random.choice([path for path, kind in KINDS.items() if kind in kinds or not kinds])

    def operand(self, kind: str) -> tuple[str, str]:
        given = value(self.random, kind)
        if kind in TEMPORAL and self.random.random() < 0.3:
            given = value(self.random, "time")
        if self.random.random() < 0.08:
            self.may_be_refused = True
            given = self.unusual(kind, given)
        cast = CAST if kind in TEMPORAL else ""
        if given is not None and self.random.random() < 0.5:
            return json.dumps(given, ensure_ascii=False), literal(given) + cast
        name = f"p{len(self.params):03}"
        self.params[name] = given
        return f"${name}", f"${name}{cast}"

    def unusual(self, kind: str, usual: Any) -> Any:
        if kind in TEMPORAL:
            return unusual_time(self.random)
        return self.random.choice([str(usual), str(usual), 9.5, 10.0, None]) if kind in NUMERIC else None

    def comparison(self) -> tuple[str, str]:
        path = self.path()
        kind = KINDS[path]
        form = self.random.choice(["value"] * 4 + ["null", "list", "field", "range"])
        if form == "null":
            test, sql = self.random.choice([("== null", "IS NULL"), ("!= null", "IS NOT NULL")])
            return f"{path} {test}", f"{column(path)} {sql}"
        if form == "list":
            operator = self.random.choice(["in", "not in"])
            items, sql_items = zip(*(self.operand(kind) for _ in range(self.random.randint(1, 3))), strict=True)
            return f"{path} {operator} [{', '.join(items)}]", f"{column(path)} {operator} ({', '.join(sql_items)})"
        if form == "range" and kind != "boolean":
            low, sql_low = self.operand(kind)
            high, sql_high = self.operand(kind)
            return f"{path} >= {low} and {path} <= {high}", f"{column(path)} BETWEEN {sql_low} AND {sql_high}"
        if form == "field":
            other = self.path(*next((family for family in (TEMPORAL, NUMERIC) if kind in family), [kind]))
            sql = column(other)
            self.may_be_refused |= KINDS[other] != kind
        else:
            other, sql = self.operand(kind)
        operator = self.random.choice(["=", "!="] if kind == "boolean" else OPERATORS)
        return f"{path} {'==' if operator == '=' else operator} {other}", f"{column(path)} {operator} {sql}"

    def condition(self, depth: int = 2) -> tuple[str, str]:
        word = self.random.choice(["", "", "", "not", "and", "or"]) if depth else ""
        if not word:
            return self.comparison()
        left, sql_left = self.condition(depth - 1)
        if word == "not":
            return f"not ({left})", f"NOT ({sql_left})"
        right, sql_right = self.condition(depth - 1)
        return f"({left}) {word} ({right})", f"({sql_left}) {word} ({sql_right})"

    def question(self, endpoint: str, request: Record, sql: str, kinds: list[str]) -> Question:
        for name, given in self.params.items():
            sql = sql.replace(f"${name}", literal(given))
        return Question(endpoint, {**request, "params": self.params}, sql, kinds, self.may_be_refused)

    def in_sql(self, sql: str, kinds: list[str], postgresql: str = "") -> Question:
        return self.question("Sql", {"sql": sql.replace(CAST, "")}, postgresql or sql, kinds)

    def page(self) -> list[Question]:
        query, where = self.condition() if self.random.random() < 0.8 else ("", "true")
        paths = self.random.sample(list(KINDS), self.random.choice([1, 1, 2, 3]))
        keys = [(path, self.random.choice(["asc", "desc"])) for path in paths]
        order = ", ".join(f"{column(path)} {direction} NULLS LAST" for path, direction in keys)
        # Ties may come in any order, so the answer has each record's rank.
        sql = f"SELECT orders.id, rank() OVER (ORDER BY {order}) FROM {SOURCE} WHERE {where} ORDER BY {order}, 1"
        request = {"query": query, "orderBy": ", ".join(map(" ".join, keys)), "limit": self.random.choice([13, 100])}
        return [self.question("Read", request, sql, ["id", "integer"]), self.in_sql(sql, ["id", "integer"])]

    def count(self) -> list[Question]:
        query, where = self.condition()
        sql = f"SELECT count(*) FROM {SOURCE} WHERE {where}"
        return [self.question("Count", {"query": query}, sql, ["integer"]), self.in_sql(sql, ["integer"])]

    def totals(self) -> list[Question]:
        query, where = self.condition()
        path = self.path(*NUMERIC, *TEMPORAL, "text")
        groups = self.random.sample(list(KINDS), self.random.choice([0, 1, 1, 2]))
        forms, kinds = ["min({})", "max({})"], [KINDS[path]] * 2
        if KINDS[path] in NUMERIC:
            forms, kinds = [*forms, "count({})", "coalesce(sum({}), 0)", "avg({})"], ["number"] * 5
        keys = [column(group) for group in groups]
        sql = f"SELECT {', '.join(keys + [form.format(column(path)) for form in forms])} FROM {SOURCE} WHERE {where}"
        if groups:
            sql += f" GROUP BY {', '.join(keys)} ORDER BY {', '.join(f'{key} NULLS LAST' for key in keys)}"
        kinds = [KINDS[group] for group in groups] + kinds
        request = {"query": query, "field": path, "group_by": groups}
        return [self.question("Aggregate", request, sql, kinds), self.in_sql(sql, kinds)]

    def computed_time(self) -> list[Question]:
        operator = self.random.choice(OPERATORS)
        test = f"{operator} {self.operand('time')[1]}"
        sql = self.random.choice([
            f"SELECT team FROM orders GROUP BY 1 HAVING max(placed) {test} ORDER BY max(sent) NULLS LAST, 1 NULLS LAST",
            f"SELECT id FROM orders WHERE coalesce(sent, placed) {test} ORDER BY coalesce(sent, placed), id",
            f"SELECT id FROM orders WHERE CASE WHEN paid THEN sent ELSE due END {test} ORDER BY id",
            f"SELECT id FROM teams WHERE (SELECT min(sent) FROM orders WHERE team = teams.id) {test} ORDER BY id",
            f"SELECT id FROM (SELECT id, lag(sent) OVER (ORDER BY id) AS t FROM orders) o WHERE t {test} ORDER BY id",
            f"SELECT count(*) FROM orders JOIN teams ON founded {operator} due WHERE placed {test}",
            f"SELECT id FROM orders WHERE due IN (SELECT sent FROM orders WHERE placed {test}) ORDER BY id",
        ])
        return [self.in_sql(sql, ["id"])]

    def local_days(self) -> list[Question]:
        time, zone = column(self.path("time")), literal(self.random.choice(ZONES))
        rest = f"count(*) FROM {SOURCE} WHERE {self.condition()[1]} GROUP BY 1 ORDER BY 1 NULLS LAST"
        postgresql = f"SELECT date({time} AT TIME ZONE {zone}), {rest}"
        return [self.in_sql(f"SELECT date(local_time({time}, {zone})), {rest}", ["date", "integer"], postgresql)]


def questions(random: Random, count: int) -> list[Question]:
    forms = [Generator.page, Generator.count, Generator.totals] * 3 + [Generator.computed_time, Generator.local_days]
    return [question for _ in range(count) for question in random.choice(forms)(Generator(random))]
