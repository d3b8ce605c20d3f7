"""Imports generated SQLite files and compares generated queries, and imports workbooks that real libraries write.

IMPORT_SEEDS sets the number of SQLite files, which is 40 by default.
"""

import json
import os
import random
import sqlite3
from collections import Counter
from datetime import date, datetime

from harness import PeerTest, pip

WORDS = ["a", "A", "a ", "b", "B", "é", "10", "9"]
# The declaration of a column, and the values that it gets.
COLUMNS = [
    ("integer", [0, 1, -5, 10, 2**40]),
    ("bigint not null", [1, 2, 3]),
    ("real", [0.5, 1.0, -2.25, 1e20]),
    ("numeric", [1, 2.5, "3", 10]),
    ("", [1, 2.5, "a", "1"]),
    ("int", [1, "many", 2]),
    ("boolean", [0, 1]),
    ("varchar(9)", WORDS),
    ("text collate nocase", WORDS),
    ("text collate rtrim", WORDS),
    ("date", ["2024-01-31", "2023-12-01", "1999-02-28"]),
    ("datetime", ["2024-01-31 09:15:00", "2024-01-31 10:00:00", "1969-07-20 20:17:40"]),
    ("timestamp", ["2024-01-31T09:15:00.250Z", "2021-05-04T10:00:00.000Z"]),
    ("timestamp", [731237400, 1706659200, 202401310915]),
    ("datetime default (unixepoch())", [86400, 1706659200, 1706659260]),
    ("datetime default (julianday('now'))", [2460340.5, 2451545.0]),
]
# The declarations of a key and of a reference to it, its values, and how the references spell them.
KEYS = [
    ("integer primary key", "integer", [1, 2, 10, 11], int),
    ("int primary key", "text", [1, 2, 10, 11], str),
    ("text primary key", "text", ["a", "A", "x:y", "1"], str),
    ("text primary key collate nocase", "text collate nocase", ["DE", "FR", "it"], str.swapcase),
    ("text primary key collate rtrim", "text collate rtrim", ["DE", "FR"], lambda key: key + " "),
    ("real primary key", "real", [0.5, 1.0, 2.25], float),
    ("blob primary key", "blob", [b"\x00\xff", b"ab"], bytes),
    ("date primary key", "date", ["2024-01-31", "2023-12-01"], str),
    ("datetime primary key", "datetime", ["2024-01-31 09:15:00", "2023-12-01 00:00:01"], str),
    ("text unique", "text", ["a", "b"], str),
    ("text", "text", ["a", "b"], str),
]


class Generated:
    """A file with the tables `parent` and `child`, which share the column name `code`."""

    def __init__(self, rng, path):
        self.rng, self.db = rng, sqlite3.connect(path)
        key, reference, keys, spell = rng.choice(KEYS)
        self.columns = {
            table: {f"{table[0]}{at}": rng.choice(COLUMNS) for at in range(4)} for table in ("parent", "child")
        }
        own = {
            table: ", ".join(f"{name} {kind}" for name, (kind, _) in it.items()) for table, it in self.columns.items()
        }
        composite = ", primary key (code, m)" if key == "text" else ""
        layout = " without rowid" if "primary" in key + composite and rng.random() < 0.4 else ""
        self.db.execute(f"create table parent (code {key}, m int, {own['parent']}{composite}){layout}")
        child_key = rng.choice(["integer primary key", "int"])
        self.db.execute(
            f"create table child (code {reference} references parent (code), n {child_key}, {own['child']})"
        )
        for at, code in enumerate(keys):
            self.insert("parent", code, at)
        for at in range(20):
            self.insert("child", rng.choice([None, *map(spell, keys[1:])]), at)
        self.db.commit()

    def insert(self, table, code, number):
        pick = self.rng.choice
        values = [pick(some if "not null" in kind else [None, *some]) for kind, some in self.columns[table].values()]
        self.db.execute(f"insert into {table} values (?, ?, ?, ?, ?, ?)", [code, number, *values])

    def condition(self, table):
        name, (_, values) = self.rng.choice(list(self.columns[table].items()))
        one, other = (repr(self.rng.choice(values)) for _ in range(2))
        sign = self.rng.choice(["=", "=", "!=", "<", ">="])
        tests = [f"{sign} {one}", f"{sign} {one}", f"in ({one}, {other})", f"between {one} and {other}", "is null"]
        return f"{name} {self.rng.choice(tests)}"

    def query(self):
        parent, child = self.condition("parent"), self.condition("child")
        column = self.rng.choice(list(self.columns["child"]))
        return self.rng.choice(
            [
                f"select n from child where {child} order by n",
                f"select n from child order by {column}, n",
                f"select count(distinct {column}), count({column}) from child",
                f"select min(n), count(*) from child group by {column} order by 1",
                f"select n from child where code in (select code from parent where {parent}) order by n",
                f"select m from parent where code in (select code from child where {child}) order by m",
                f"select m, n from parent join child using (code) where {parent} or {child} order by m, n",
                f"select m, n from child c left join parent p on p.code = c.code and {parent} order by n, m",
                "select m, (select count(*) from child where child.code = parent.code) from parent order by m",
                "select count(*) from parent natural join child",
            ]
        )


class Imports(PeerTest):
    @classmethod
    def setUpClass(cls):
        cls.node = cls.start_node()

    def test_generated_queries_agree_with_sqlite_or_are_refused(self):
        seen = Counter()
        for seed in range(int(os.environ.get("IMPORT_SEEDS", "40"))):
            folder = self.folder / f"d{seed}"
            folder.mkdir()
            file = Generated(random.Random(seed), folder / "data.db")
            schema = [sql for (sql,) in file.db.execute("select sql from sqlite_schema where sql is not null")]
            with self.subTest(schema=schema):
                self.node.cli("db", "import", "d", "data.db", cwd=folder)
                for sql in (file.query() for _ in range(40)):
                    status, body = self.node.send("db/Sql", {"database": "d", "sql": sql})
                    reply = json.loads(body)
                    seen["answered" if status == 200 else reply["reason"]] += 1
                    if status == 200:
                        self.assertEqual(reply["rows"], [list(row) for row in file.db.execute(sql)], sql)
            file.db.close()
            self.node.send("db/DropDatabase", {"database": "d"})
        print(dict(seen))
        self.assertEqual(set(seen), {"answered", "bad_sql"})
        self.assertGreater(seen["answered"], 3 * seen["bad_sql"])

    def test_workbooks_of_two_libraries_and_both_epochs_give_the_same_records(self):
        pip("workbooks", "openpyxl==3.1.5", "xlsxwriter==3.2.5")
        import openpyxl
        import xlsxwriter

        rows = [
            ["id", "name", "zip", "price", "paid", "day", "at"],
            [1, ' Zoë "Z"\n<&>', "01067", 1.234, True, date(2024, 2, 29), datetime(2024, 1, 31, 9, 15)],
        ]
        book = openpyxl.Workbook()
        book.create_sheet("Empty")
        for row in rows:
            book.active.append(row)
        book.save(self.folder / "a.xlsx")
        options = {"date_1904": True, "default_date_format": "dd.mm.yyyy"}
        with xlsxwriter.Workbook(self.folder / "b.xlsx", options) as book:
            sheet = book.add_worksheet()
            sheet.write(0, 2, "Customers")
            for at, row in enumerate(rows):
                sheet.write_row(at + 2, 2, row)
            book.add_worksheet("Sums").write_column(0, 0, ["total", "=2*21"])
        with self.assertRaisesRegex(AssertionError, "formula without a result"):
            self.node.cli("db", "import", "sums", self.folder / "b.xlsx", "--sheet", "Sums")
        values = ["1", *rows[1][1:5], "2024-02-29", "2024-01-31 09:15:00"]
        for name, flags in ("a", []), ("b", ["--sheet", "Sheet1"]):
            self.node.cli("db", "import", name, self.folder / f"{name}.xlsx", *flags)
            self.assertEqual(
                self.node.call("db/Read", table=name)["records"], [dict(zip(rows[0], values, strict=True))]
            )
