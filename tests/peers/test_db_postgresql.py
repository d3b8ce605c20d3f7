"""Generated questions to a database get PostgreSQL's answer, or are refused. See README.md."""

import json
import math
import os
from collections import Counter
from datetime import datetime
from random import Random
from typing import Any

from generated_queries import KINDS, NUMERIC, Question, literal, questions
from generated_records import FIELDS, POSTGRESQL_TYPES, Record, definitions, records
from harness import PeerTest, apt, free_port, run, until

SEED = int(os.environ.get("QUERY_SEED", "1"))
COUNT = int(os.environ.get("QUERY_COUNT", "1000"))
DATABASES = ["plain", "indexed"]
FAILURES_SHOWN = 20

Rows = list[list[Any]]


class Refused(Exception):
    """The node has answered with status 400."""


def is_same_value(kind: str, ours: Any, theirs: Any) -> bool:
    if ours is None or theirs is None:
        return ours is theirs
    if kind == "time":
        return datetime.fromisoformat(ours.upper()) == datetime.fromisoformat(theirs)
    if kind == "number":
        return math.isclose(ours, theirs, rel_tol=1e-12, abs_tol=1e-9)
    return str(ours) == str(theirs) if kind == "id" else ours == theirs


def is_same(question: Question, ours: Rows, theirs: Rows) -> bool:
    if question.endpoint == "Read":
        ranks = {str(number): rank for number, rank in theirs}
        ids = [row[0] for row in ours]
        return sorted(ids) == sorted(ranks) and [ranks[one] for one in ids] == list(ranks.values())
    return len(ours) == len(theirs) and all(
        is_same_value(*cell)
        for rows in zip(ours, theirs, strict=True)
        for cell in zip(question.kinds, *rows, strict=True)
    )


class AgainstPostgresql(PeerTest):
    @classmethod
    def setUpClass(cls) -> None:
        apt("postgresql")
        cls.port = free_port()
        script = f"""PATH=$(ls -d /usr/lib/postgresql/*/bin | tail -n 1):$PATH
            initdb -D pg -U postgres -A trust -E UTF8 --no-locale --no-sync &&
            exec postgres -D pg -h 127.0.0.1 -p {cls.port} -k '' -F -c timezone=UTC -c jit=off"""
        server = cls.start(["unshare", "--map-user=65534", "sh", "-c", script], cwd=cls.folder)
        until(lambda: "ready to accept connections" in server.output(), "PostgreSQL")
        cls.node = cls.start_node()

    def psql(self, statements: list[str]) -> list[str]:
        command = ["psql", "-XqAt", "-v", "ON_ERROR_STOP=1", "-h", "127.0.0.1", "-p", self.port, "-U", "postgres"]
        return run(command, input=";\n".join(statements)).splitlines()

    def load(self, tables: dict[str, list[Record]]) -> None:
        for database in DATABASES:
            defined = definitions(indexed=database == "indexed")
            self.node.call("db/SetSchema", database=database, tables=defined)
        for table, rows in tables.items():
            columns = ", ".join(f"{name} {POSTGRESQL_TYPES[kind]}" for name, kind in FIELDS[table].items())
            source = f"json_populate_recordset(NULL::{table}, {literal(json.dumps(rows))})"
            self.psql([f"CREATE TABLE {table} ({columns})", f"INSERT INTO {table} SELECT * FROM {source}"])
            for database in DATABASES:
                self.node.call("db/Batch", table=f"{database}/{table}", writes=[{"record": row} for row in rows])
        query = "placed > '2025-01-01T00:00:00Z'"
        plans = [self.node.call("db/Explain", table=f"{database}/orders", query=query) for database in DATABASES]
        self.assertEqual([bool(plan["index"]) for plan in plans], [False, True])

    def expected(self, asked: list[Question]) -> list[Rows]:
        lines = self.psql([f"SELECT array_to_json(array(SELECT r FROM ({one.postgresql}) r))" for one in asked])
        return [json.loads(line, object_pairs_hook=lambda pairs: [cell for _, cell in pairs]) for line in lines]

    def call(self, question: Question, **fields: str) -> Record:
        status, body = self.node.send(f"db/{question.endpoint}", {**question.request, **fields})
        if status == 400:
            raise Refused(json.loads(body)["detail"])
        self.assertEqual(status, 200, f"{question.request}: {body}")
        return json.loads(body)

    def answer(self, database: str, question: Question) -> Rows:
        if question.endpoint == "Sql":
            return self.call(question, database=database)["rows"]
        table = f"{database}/orders"
        reply = self.call(question, table=table)
        if question.endpoint == "Count":
            return [[reply["count"]]]
        if question.endpoint == "Read":
            found = reply["records"]
            while reply["cursor"]:
                reply = self.call(question, table=table, cursor=reply["cursor"])
                found += reply["records"]
            return [[record["id"]] for record in found]
        is_numeric = KINDS[question.request["field"]] in NUMERIC
        totals = ["min", "max", "count", "sum", "avg"] if is_numeric else ["min_text", "max_text"]
        keys = question.request["group_by"]
        groups = reply["groups"] if keys else [reply]
        return [[group["key"][key] for key in keys] + [group[total] for total in totals] for group in groups]

    def test_no_answer_differs(self) -> None:
        random = Random(SEED)
        self.load(records(random))
        asked = questions(random, COUNT)
        calls: Counter[str] = Counter()
        refusals: Counter[str] = Counter()
        failures = []
        for question, theirs in zip(asked, self.expected(asked), strict=True):
            # SQL works on a copy, so it is enough to ask either database.
            for database in [random.choice(DATABASES)] if question.endpoint == "Sql" else DATABASES:
                calls[question.endpoint] += 1
                label = f"{question.endpoint} on {database}: {question.request}"
                try:
                    ours = self.answer(database, question)
                except Refused as refusal:
                    refusals[question.endpoint] += 1
                    if not question.may_be_refused:
                        failures.append(f"{label}\n  refused: {refusal}")
                    continue
                if not is_same(question, ours, theirs):
                    failures.append(f"{label}\n  ours:       {ours!s:.300}\n  PostgreSQL: {theirs!s:.300}")
        for endpoint, count in sorted(calls.items()):
            print(f"{endpoint}: {refusals[endpoint]} of {count} refused ({refusals[endpoint] / count:.1%})")
        if failures:
            shortest = sorted(failures, key=lambda failure: failure.index("\n"))[:FAILURES_SHOWN]
            self.fail("\n".join([f"{len(failures)} of {calls.total()} failed with QUERY_SEED={SEED}:", *shortest]))
