"""Random schemas, records and queries through references, on a database and on PostgreSQL with row-level security.

A step of a path is a subquery in SQL, to which the policy of its table applies. A rule sees all records, so each policy
calls a function that runs as the tables' owner. DB_SEEDS sets the number of schemas, which is 30 by default.
"""

import itertools
import os
import random
from collections import Counter
from typing import Any

from test_db import ME, USERS, Condition, Json, WithPostgres

TABLES = ["ta", "tb", "tc", "td"]
RECORDS = 12
QUERIES = 40
VALUES: dict[str, list[Any]] = {"owner": USERS, "n": [0, 1, 2, 3], "word": ["a", "b", "c"]}


class Schema:
    """Random references, which may form cycles, and random expressions over them. `row` is an alias in SQL."""

    def __init__(self, rng: random.Random) -> None:
        self.rng, self.aliases = rng, (f"r{number}" for number in itertools.count())
        self.targets = {
            table: {name: rng.choice(TABLES) for name in ["p", "q"][: rng.randint(1, 2)]} for table in TABLES
        }

    def walk(self, table: str, row: str, steps: int) -> tuple[str, str, str]:
        """Returns the prefix of a path, the table at its end, and SQL with `{}` for a column of that table."""
        prefix, sql = "", f"{row}.{{}}"
        for _ in range(steps):
            (name, table), alias = self.rng.choice(list(self.targets[table].items())), next(self.aliases)
            prefix += f"{name}."
            sql = f"(SELECT {alias}.{{}} FROM {table} {alias} WHERE {alias}.id = {sql.format(name)})"
        return prefix, table, sql

    def path(self, table: str, row: str, field: str) -> Condition:
        prefix, _, sql = self.walk(table, row, self.rng.choice([0, 1, 1, 2, 3]))
        return prefix + field, sql.format(field)

    def referring(self, table: str, row: str, depth: int, is_rule: bool) -> Condition | None:
        """Returns the arguments of `any` or `count`, and the FROM clause of the same records."""
        # Nested paths may follow six references in all.
        prefix, table, sql = self.walk(table, row, 0 if depth > 0 else self.rng.choice([0, 1]))
        children = [(child, name) for child in TABLES for name, to in self.targets[child].items() if to == table]
        if not children:
            return None
        (child, name), alias = self.rng.choice(children), next(self.aliases)
        ours, theirs = f"{prefix}{child}.{name}", f"FROM {child} {alias} WHERE {alias}.{name} = {sql.format('id')}"
        if depth < 0:
            return ours, theirs
        inner, inner_sql = self.condition(child, alias, depth, is_rule)
        return f"{ours}, {inner}", f"{theirs} AND ({inner_sql})"

    def condition(self, table: str, row: str, depth: int, is_rule: bool) -> Condition:
        rng = self.rng
        kind, sign = rng.random(), rng.choice(["==", "==", "!=", "<", ">="])
        sql_sign = sign.replace("==", "=")
        if depth and kind < 0.4:
            (left, left_sql), (right, right_sql) = (self.condition(table, row, depth - 1, is_rule) for _ in range(2))
            word = rng.choice(["or", "or", "and", "or not", "and not"])
            return f"({left}) {word} ({right})", f"({left_sql}) {word} ({right_sql})"
        if depth and kind < 0.55 and (back := self.referring(table, row, depth - 1, is_rule)):
            return f"any({back[0]})", f"EXISTS (SELECT {back[1]})"
        if depth and kind < 0.7 and (back := self.referring(table, row, rng.choice([-1, 0]), is_rule)):
            bound = rng.randrange(3)
            return f"count({back[0]}) {sign} {bound}", f"(SELECT count(*) {back[1]}) {sql_sign} {bound}"
        field = rng.choice(list(VALUES))
        (path, sql), (other, other_sql) = (self.path(table, row, field) for _ in range(2))
        if is_rule and field == "owner":
            return f"{path} == $user", f"{sql} = {ME}"
        one, two = rng.sample(VALUES[field], 2)
        id_path, id_sql = self.path(table, row, "id")
        return rng.choice(
            [
                *[(f"{path} {sign} {one!r}", f"{sql} {sql_sign} {one!r}")] * 3,
                (f"{path} in [{one!r}, {two!r}]", f"{sql} IN ({one!r}, {two!r})"),
                (f"{path} {sign} {other}", f"{sql} {sql_sign} {other_sql}"),
                (f"{path} == null", f"{sql} IS NULL"),
                (f"{id_path} != null", f"{id_sql} IS NOT NULL"),
            ]
        )

    def order(self, table: str) -> Condition:
        direction = self.rng.choice(["asc", "desc"])
        if self.rng.random() < 0.25 and (back := self.referring(table, "own", -1, False)):
            return f"count({back[0]}) {direction}, id asc", f"(SELECT count(*) {back[1]}) {direction}, id"
        path, sql = self.path(table, "own", self.rng.choice(list(VALUES)))
        rest = f"{direction} nulls {self.rng.choice(['first', 'last'])}, id asc"
        return (f"{path} {rest}", f"{sql} {rest}") if self.rng.random() < 0.7 else ("", "id")

    def definitions(self) -> tuple[Json, list[str]]:
        """Returns our tables, and the statements that create the same in PostgreSQL."""
        tables, statements, policies = {}, [], []
        for table, targets in self.targets.items():
            rule, sql = self.condition(table, "own", 2, True)
            if self.rng.random() < 0.6:
                rule, sql = f"owner == $user or ({rule})", f"own.owner = {ME} OR ({sql})"
            names = [*VALUES, *targets]
            properties = {name: {"type": ["integer" if name == "n" else "string", "null"]} for name in names}
            indexed = {tuple(self.rng.sample(names, self.rng.choice([1, 1, 2]))) for _ in range(self.rng.randrange(4))}
            tables[table] = {
                "schema": {"properties": properties, "additionalProperties": False},
                "rules": {"read": rule},
                "references": {name: f"{to} unset" for name, to in targets.items()},
                "indexes": [{"fields": list(fields)} for fields in sorted(indexed)],
            }
            statements.append(
                f"CREATE TABLE {table} (id text PRIMARY KEY, owner text, n int, word text, p text, q text)"
            )
            head = f"CREATE FUNCTION may_read(own {table}) RETURNS bool LANGUAGE sql STABLE SECURITY DEFINER"
            policies += [
                f"{head} AS $$ SELECT {sql} $$",
                f"ALTER TABLE {table} ENABLE ROW LEVEL SECURITY",
                f"GRANT SELECT ON {table} TO end_user",
                f"CREATE POLICY r ON {table} FOR SELECT USING (may_read({table}))",
            ]
        return tables, ["SET jit = off", *statements, *policies]


class Paths(WithPostgres):
    def fill(self, rng: random.Random, schema: Schema) -> None:
        """Creates all records before it sets their fields, so that they can refer to each other."""
        ids, creations, updates = [f"i{number:02}" for number in range(RECORDS)], [], []
        for table, id in itertools.product(TABLES, ids):
            choices = VALUES | dict.fromkeys(schema.targets[table], ids)
            record = {name: rng.choice(values) if rng.random() < 0.9 else None for name, values in choices.items()}
            record = {"id": id} | {name: value for name, value in record.items() if rng.random() < 0.9}
            creations.append({"table": table, "record": {"id": id}})
            updates.append({"op": "update", "table": table, "record": record})
            marks = ", ".join(["%s"] * len(record))
            self.postgres.run(f"INSERT INTO {table} ({', '.join(record)}) VALUES ({marks})", list(record.values()))
        self.node.call("db/Transact", database="app", writes=creations + updates)

    def ask(self, user: str, endpoint: str, **request: Any) -> Json:
        reply = self.call(user, endpoint, **request)
        self.assertNotIn("reason", reply, f"{user!r} calls {endpoint} with {request}")
        return reply

    def compare(self, rng: random.Random, schema: Schema, tables: Json, seen: Counter[str]) -> None:
        """Compares all pages of a sorted query with a nested expansion, its count, and its groups."""
        user, table = rng.choice([*USERS, ""]), rng.choice(TABLES)
        (query, where), (order, order_sql) = schema.condition(table, "own", 2, False), schema.order(table)
        prefix, _, expanded = schema.walk(table, "own", rng.randint(1, 3))
        request, source = {"table": f"app/{table}", "query": query}, f"FROM {table} own WHERE {where}"
        about = f"{user!r} reads {request} by {order!r}, expanding {prefix} under {tables}"
        select = f"SELECT ARRAY[own.id, {expanded.format('id')}] {source} ORDER BY {order_sql}"
        expected, found = self.postgres.select(user, select), []
        page = {"orderBy": order, "expand": [prefix[:-1]], "limit": rng.choice([2, 5, 25])}
        while page.get("cursor") != "":
            reply = self.ask(user, "Read", **request, **page)
            page["cursor"] = reply["cursor"]
            for record in reply["records"]:
                related = record
                for name in prefix[:-1].split("."):
                    related = related.get("_expand", {}).get(name) or {}
                found.append([record["id"], related.get("id")])
        self.assertEqual(found, expected, about)
        self.assertEqual(self.ask(user, "Count", **request), {"count": len(expected)}, about)

        (key, key_sql), (field, field_sql) = schema.path(table, "own", "word"), schema.path(table, "own", "n")
        rows = f"(SELECT {key_sql} AS key, {field_sql} AS n {source}) AS matching"
        sums = self.postgres.select(
            user, f"SELECT jsonb_build_array(key, coalesce(sum(n), 0)) FROM {rows} GROUP BY key"
        )
        groups = self.ask(user, "Aggregate", **request, field=field, group_by=[key])["groups"]
        self.assertCountEqual(
            [[group["key"][key], group["sum"]] for group in groups], sums, f"{field} by {key}: {about}"
        )
        seen["queries"] += 1
        seen["queries that match"] += bool(expected)
        unrestricted = self.postgres.select("", select)
        seen["answers that a hidden record changes"] += any(row not in unrestricted for row in expected)

    def test_random_queries_through_references_give_the_same_results(self) -> None:
        seen: Counter[str] = Counter()
        for seed in range(int(os.environ.get("DB_SEEDS", "30"))):
            with self.subTest(seed=seed):
                rng = random.Random(seed)
                schema = Schema(rng)
                tables, statements = schema.definitions()
                self.reset(statements, tables=tables)
                self.fill(rng, schema)
                for _ in range(QUERIES):
                    self.compare(rng, schema, tables, seen)
        print(dict(seen))
        self.assertGreater(seen["answers that a hidden record changes"], seen["queries"] / 10)
