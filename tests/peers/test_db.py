"""Random schemas, memberships and calls on a database and on PostgreSQL, with foreign keys and row-level security.

Every write must have the same outcome on both, and every user must then see the same records. DB_SEEDS sets the number
of schemas, which is 30 by default.
"""

import json
import os
import random
from collections import Counter
from typing import Any

from harness import PeerTest, apt, free_port, pip, until

Json = dict[str, Any]
# A condition in the language of rules, and in SQL.
Condition = tuple[str, str]

USERS = ["ann", "bob", "eve"]
IDS = ["a", "b", "c", "d"]
CALLS = 120
COLUMNS = {
    "teams": ["author", "points"],
    "members": ["author", "points", "team"],
    "tasks": ["author", "points", "team"],
    "notes": ["author", "points", "team", "task"],
}
TARGETS = {"team": "teams", "task": "tasks"}
ACTIONS = {"restrict": "NO ACTION", "cascade": "CASCADE", "unset": "SET NULL"}
ME = "current_setting('app.me')"
LOOKUPS = {
    "owned": ("teams.id where author == $user", f"SELECT id FROM teams WHERE author = {ME}"),
    "joined": ("members.team where author == $user", f"SELECT team FROM members WHERE author = {ME}"),
    "senior": (
        "members.team where author == $user and points > 2",
        f"SELECT team FROM members WHERE author = {ME} AND points > 2",
    ),
}
# The outcome for each of our reasons, and for each SQLSTATE.
OUTCOMES = {
    **dict.fromkeys(["not_allowed", "42501"], "forbidden"),
    **dict.fromkeys(["invalid_record", "23514"], "invalid"),
    **dict.fromkeys(["already_exists", "not_unique", "23505"], "duplicate"),
    **dict.fromkeys(["missing_reference", "still_referenced", "23503"], "reference"),
}


def condition(rng: random.Random, table: str, depth: int = 2) -> Condition:
    if depth and rng.random() < 0.6:
        (left, left_sql), (right, right_sql) = (condition(rng, table, depth - 1) for _ in range(2))
        word = rng.choice(["or", "or", "and", "or not", "and not"])
        return f"({left}) {word} ({right})", f"({left_sql}) {word} ({right_sql})"
    field, lookup, bound = "id" if table == "teams" else "team", rng.choice(list(LOOKUPS)), rng.randrange(4)
    # In SQL, a null is not in an empty list. In a rule that is unknown, like every comparison with a missing field.
    inside = f"CASE WHEN {field} IS NOT NULL THEN {field} IN (SELECT {lookup}()) END"
    member = (f"{field} in ${lookup}", inside)
    return rng.choice([member, member, ("author == $user", f"author = {ME}"), (f"points > {bound}",) * 2])


def schema(rng: random.Random) -> tuple[Json, list[str]]:
    """Returns our tables, and the statements that create the same in PostgreSQL."""
    tables, statements, policies = {}, [], []
    for table, columns in COLUMNS.items():
        references = {column: rng.choice(list(ACTIONS)) for column in columns if column in TARGETS}
        rules = {verb: condition(rng, table) for verb in ["read", "create", "update", "delete"]}
        is_unique = table == "members" and rng.random() < 0.5
        indexes = {tuple(rng.sample(columns, rng.randint(1, 2))): False}
        if is_unique:
            indexes["team", "author"] = True
        tables[table] = {
            "schema": {"properties": {"author": {"type": "string"}, "points": {"type": "integer", "minimum": 0}}},
            "rules": {verb: rule for verb, (rule, _) in rules.items()},
            # A foreign key of PostgreSQL can lead to a row that the policies hide.
            "references": {
                column: {"table": TARGETS[column], "on_delete": action, "needs_read": False}
                for column, action in references.items()
            },
            "indexes": [{"fields": list(fields), "unique": unique} for fields, unique in indexes.items()],
        }
        parts = ["id text PRIMARY KEY", "author text", "points int CHECK (points >= 0)"]
        parts += [
            f"{column} text REFERENCES {TARGETS[column]} ON DELETE {ACTIONS[action]} DEFERRABLE INITIALLY DEFERRED"
            for column, action in references.items()
        ]
        if table == "members":
            parts.append(f"CONSTRAINT once UNIQUE ({'team, author' if is_unique else 'team, id'}) INITIALLY DEFERRED")
        statements.append(f"CREATE TABLE {table} ({', '.join(parts)})")
        # A WHERE clause would also need the read policy, so the policy itself picks the row to change.
        chosen = "id = current_setting('app.id') AND "
        policies += [
            f"ALTER TABLE {table} ENABLE ROW LEVEL SECURITY",
            f"GRANT ALL ON {table} TO end_user",
            f"CREATE POLICY r ON {table} FOR SELECT USING ({rules['read'][1]})",
            f"CREATE POLICY c ON {table} FOR INSERT WITH CHECK ({rules['create'][1]})",
            f"CREATE POLICY u ON {table} FOR UPDATE USING ({chosen}({rules['update'][1]}))",
            f"CREATE POLICY d ON {table} FOR DELETE USING ({chosen}({rules['delete'][1]}))",
        ]
    for name, (_, query) in LOOKUPS.items():
        body = f"SELECT value FROM ({query}) AS found (value) WHERE value IS NOT NULL"
        head = f"CREATE FUNCTION {name}() RETURNS SETOF text LANGUAGE sql STABLE SECURITY DEFINER"
        statements.append(f"{head} AS $$ {body} $$")
    return tables, statements + policies


def random_write(rng: random.Random, user: str, stored: dict[str, list[str]]) -> Json:
    """Most writes name ids that fit their operation, so that the rules decide. `stored` has each table's ids."""

    def likely(ids: list[str]) -> str:
        return rng.choice(ids if ids and rng.random() < 0.9 else IDS)

    table = rng.choice(list(COLUMNS)) if stored["teams"] else "teams"
    free = [id for id in IDS if id not in stored[table]]
    op = rng.choice(["create"] * len(free) + ["update", "update", "delete"] * (len(stored[table]) // 2))
    values = {column: likely(stored[target]) for column, target in TARGETS.items()}
    values |= {"author": rng.choice([*USERS, user or USERS[0]]), "points": rng.choice([-1, *range(6), *range(6)])}
    columns = rng.sample(COLUMNS[table], 1 if op == "update" else len(COLUMNS[table]) - (rng.random() < 0.3))
    record = {column: values[column] for column in columns if op != "delete"}
    return {"op": op, "table": table, "id": likely(free if op == "create" else stored[table]), "record": record}


def keys_to(table: str) -> list[str]:
    """Returns the names of the foreign keys that refer to a table."""
    return [f"{child}_{name}_fkey" for child, names in COLUMNS.items() for name in names if TARGETS.get(name) == table]


class Refused(Exception):
    """A write was refused without an error from PostgreSQL."""


class Postgres:
    """The user "" is the operator, to whom no policy applies."""

    def __init__(self, port: int) -> None:
        import psycopg

        self.error = psycopg.Error
        self.connection = psycopg.connect(host="127.0.0.1", port=port, user="postgres", autocommit=True)
        self.run = self.connection.execute

    def become(self, user: str) -> None:
        self.run("SELECT set_config('app.me', %s, true)", [user])
        if user:
            self.run("SET LOCAL ROLE end_user")

    def write(self, user: str, write: Json) -> None:
        table, record = write["table"], write["record"]
        self.run("SELECT set_config('app.id', %s, true)", [write["id"]])
        where = "" if user else " WHERE id = current_setting('app.id')"
        if write["op"] == "create":
            marks = ", ".join(["%s"] * len(record))
            sql = f"INSERT INTO {table} (id, {', '.join(record)}) VALUES (current_setting('app.id'), {marks})"
        elif write["op"] == "update":
            sql = f"UPDATE {table} SET {', '.join(f'{column} = %s' for column in record)}{where}"
        else:
            sql = f"DELETE FROM {table}{where}"
        if self.run(sql, list(record.values())).rowcount == 0 and (user or write["op"] == "update"):
            raise Refused("forbidden" if user else "not_found")
        # Lookups read teams and members, so a user's writes to them are checked at once.
        if user and table == "members":
            self.check(["once", "members_team_fkey"])
        elif user and (table, write["op"]) == ("teams", "delete"):
            self.check(keys_to(table))

    def check(self, constraints: list[str]) -> None:
        for name in constraints:
            self.run(f"SET CONSTRAINTS {name} IMMEDIATE; SET CONSTRAINTS {name} DEFERRED")

    def check_written(self, user: str, write: Json) -> None:
        """Checks what a write must not leave broken when its record is written again."""
        table = write["table"]
        if write["op"] == "delete":
            self.check(keys_to(table))
        elif user:
            # A foreign key would also check the other records, which may still wait for the commit.
            self.run("SET LOCAL ROLE NONE")
            for column in write["record"].keys() & TARGETS.keys():
                missing = f"{column} IS NOT NULL AND {column} NOT IN (SELECT id FROM {TARGETS[column]})"
                if self.run(f"SELECT id FROM {table} WHERE id = %s AND {missing}", [write["id"]]).fetchone():
                    raise Refused("reference")
            self.become(user)

    def transact(self, user: str, writes: list[Json]) -> str:
        try:
            with self.connection.transaction():
                self.become(user)
                for at, write in enumerate(writes):
                    for earlier in writes[:at]:
                        if (earlier["table"], earlier["id"]) == (write["table"], write["id"]):
                            self.check_written(user, earlier)
                    self.write(user, write)
        except Refused as refused:
            return str(refused)
        except self.error as error:
            return OUTCOMES.get(error.sqlstate, repr(error))
        return "done"

    def select(self, user: str, query: str) -> list[Any]:
        with self.connection.transaction():
            self.become(user)
            return [row[0] for row in self.run(query)]


class WithPostgres(PeerTest):
    """Starts PostgreSQL and a node with the same users."""

    @classmethod
    def setUpClass(cls) -> None:
        apt("postgresql")
        pip("psycopg", "psycopg[binary]==3.2.9")
        port = free_port()
        # PostgreSQL refuses to run as root. In a user namespace it is another user, and still owns the folder.
        script = f"""PATH=$(ls -d /usr/lib/postgresql/*/bin | tail -n 1):$PATH
            initdb -D pg -U postgres -A trust -E UTF8 --no-locale --no-sync &&
            exec postgres -D pg -h 127.0.0.1 -p {port} -k '' -F"""
        server = cls.start(["unshare", "--map-user=65534", "sh", "-c", script], cwd=cls.folder)
        until(lambda: "ready to accept connections" in server.output(), "PostgreSQL")
        cls.postgres = Postgres(port)
        cls.addClassCleanup(cls.postgres.connection.close)
        cls.postgres.run("CREATE ROLE end_user")
        cls.node = cls.start_node(settings={"end_users.calls_per_second": 0, "end_users.sign_ins_per_minute": 0})
        for user in USERS:
            cls.node.call("user/Create", id=user, username=user, email=f"{user}@example.com", password="a password")

    def call(self, user: str, endpoint: str, **request: Any) -> Json:
        headers = {"Authorization": f"Bearer {self.tokens[user]}"} if user else {}
        return json.loads(self.node.send(f"db/{endpoint}", request, headers)[1])

    def reset(self, statements: list[str], **schema: Any) -> None:
        """Gives both sides an empty database with a new schema, and signs the users in."""
        sign_in = {user: {"email": f"{user}@example.com", "password": "a password"} for user in USERS}
        self.tokens = {user: self.node.call("user/SignIn", **sign_in[user])["access_token"] for user in USERS}
        self.postgres.run("DROP SCHEMA public CASCADE; CREATE SCHEMA public; GRANT USAGE ON SCHEMA public TO end_user")
        for statement in statements:
            self.postgres.run(statement)
        self.call("", "DropDatabase", database="app")
        self.node.call("db/SetSchema", database="app", **schema)


class Databases(WithPostgres):
    def compare_reads(self, rng: random.Random, user: str, table: str) -> int:
        """Compares a sorted page with its expanded references, and a count. Returns the size of the page."""
        bound, expand = rng.randrange(-1, 3), ["team"] if table != "teams" else []
        query = f"points > {bound}" if bound >= 0 else ""
        where = f"FROM {table} AS own WHERE {query or 'true'}"
        team = "(SELECT to_jsonb(teams) FROM teams WHERE teams.id = own.team)" if expand else "NULL"
        record = f"jsonb_strip_nulls(to_jsonb(own) || jsonb_build_object('expanded', {team}))"
        expected = self.postgres.select(user, f"SELECT {record} {where} ORDER BY points, id")
        page = self.call(user, "Read", table=f"app/{table}", query=query, orderBy="points", expand=expand)
        for found in page.get("records", []):
            if expanded := found.pop("_expand", {}).get("team"):
                found["expanded"] = expanded
        self.assertEqual(page.get("records", page), expected, f"{user!r} reads {table} where {query!r}")
        self.assertEqual(self.call(user, "Count", table=f"app/{table}", query=query), {"count": len(expected)})
        return len(expected)

    def run_seed(self, rng: random.Random, seen: Counter[str]) -> None:
        tables, statements = schema(rng)
        self.reset(statements, lookups={name: text for name, (text, _) in LOOKUPS.items()}, tables=tables)
        for _ in range(CALLS):
            stored = {table: self.postgres.select("", f"SELECT id FROM {table} ORDER BY id") for table in COLUMNS}
            user = rng.choice([*USERS, ""])
            writes = [random_write(rng, user, stored) for _ in range(rng.choice([1, 1, 1, 1, 2, 3]))]
            reason = self.call(user, "Transact", database="app", writes=writes).get("reason", "done")
            ours, theirs = OUTCOMES.get(reason, reason), self.postgres.transact(user, writes)
            # We test a new record's id before its schema, and PostgreSQL after it.
            if (reason, theirs) != ("already_exists", "invalid"):
                self.assertEqual(ours, theirs, f"{user!r} writes {writes} under {tables}")
            seen[f"{ours} for {'a user' if user else 'the operator'}"] += 1
            for table in COLUMNS if ours == "done" else [writes[0]["table"]]:
                self.compare_reads(rng, "", table)
                seen["records that users read"] += self.compare_reads(rng, rng.choice(USERS), table)

    def test_random_calls_give_the_same_results(self) -> None:
        seen: Counter[str] = Counter()
        for seed in range(int(os.environ.get("DB_SEEDS", "30"))):
            with self.subTest(seed=seed):
                self.run_seed(random.Random(seed), seen)
        print(dict(sorted(seen.items())))
        for outcome in ["done", *OUTCOMES.values()]:
            self.assertGreater(seen[f"{outcome} for a user"], 0, outcome)
