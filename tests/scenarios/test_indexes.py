"""An index finds the rows that a scan finds.

The reference is a twin table without indexes. A prepared statement runs on the direct path, and a new text in
an ordinary plan.
"""

import itertools
import os
import random
import re

from harness import SOAK, ServerTest, wait_for

SEED = os.environ.get("SIGHTLINE_TEST_SEED", "0") if SOAK else "0"
NUMBERS = itertools.count()
COLD_ROWS = 20_000
COLUMNS = "id bigint, who integer, at timestamp, name text, v float8, price numeric(12,2), tag uuid, big bigint"
ROWS = """SELECT i, nullif(i * 7919 % 1009, 13),
    CASE WHEN i % 97 > 0 THEN timestamp '2026-06-01' + i / 3 * interval '1 s' END,
    CASE WHEN i % 89 > 0 THEN repeat('名', (i % 3 * 5)::int) || i * 31 % 2003 END,
    CASE i % 5000 WHEN 1 THEN '-0' WHEN 2 THEN 'NaN' WHEN 3 THEN NULL ELSE (i * 37 % 9001 / 4.0)::float8 END,
    i * 13 % 5003 / 100.0, md5((i % 1500)::text)::uuid, nullif(i * i * i, 8)
FROM generate_series({}, {}::bigint) i"""
INDEXES = ["(who, at DESC, id)", "(name)", "(v)", "(price, who)", "USING hash (tag)", "(at) WHERE who = 1"]
# Each with the types of its parameters, which are the values of a random row.
QUERIES = [
    ("who", "WHERE who = $1 ORDER BY id"),
    ("who", "WHERE who = $1 ORDER BY at DESC, id LIMIT 5"),
    ("who", "WHERE who = $1 ORDER BY at DESC NULLS LAST, id LIMIT 3 OFFSET 2"),
    ("who", "WHERE who IN ($1, 7, 7, 8) ORDER BY at NULLS FIRST, id DESC LIMIT 9"),
    ("who", "WHERE who = $1::bigint AND id % 7 = 0 ORDER BY at, id LIMIT 4"),
    ("who", "WHERE who IN ($1, 7) AND at IS NOT NULL AND v > 500 ORDER BY at DESC, -id LIMIT 6 OFFSET 1"),
    ("who at", "WHERE who = $1 AND at < $2 ORDER BY at DESC LIMIT 4"),
    ("who at", "WHERE who = $1 AND at > $2 ORDER BY at, id LIMIT 5"),
    ("who at", "WHERE who = $1 AND at <= $2 AND at < '2026-06-01 03:00' ORDER BY id"),
    ("who at id", "WHERE who = $1 AND at IN ($2, '2026-06-01 00:05', '2026-06-01 01:00') AND id <= $3 ORDER BY id"),
    ("name", "WHERE name = $1 ORDER BY id"),
    ("name", "WHERE name >= $1 ORDER BY name, id LIMIT 30"),
    ("name", "WHERE name < $1 ORDER BY name DESC, id LIMIT 30"),
    ("v", "WHERE v <= $1 ORDER BY v DESC, id LIMIT 7"),
    ("", "ORDER BY v, id LIMIT 12"),
    ("", "ORDER BY v DESC, id LIMIT 12"),
    ("price", "WHERE price = $1 ORDER BY who, id LIMIT 4"),
    ("tag", "WHERE tag = $1 ORDER BY id"),
    ("at", "WHERE at >= $1 ORDER BY at, id LIMIT 4"),
]
TYPES = dict(column.split() for column in COLUMNS.split(", "))


class Indexes(ServerTest):
    @classmethod
    def settings(cls):
        return {"result_cache_size": "0"}

    def setUp(self):
        super().setUp()
        self.random = random.Random(f"{SEED} {self.id()}")
        self.change(f"CREATE TABLE @ ({COLUMNS}); INSERT INTO @ {ROWS.format(1, COLD_ROWS)}")
        self.change("OPTIMIZE TABLE @")
        self.db.run("; ".join(f"CREATE INDEX ON e {index}" for index in INDEXES))

    def change(self, sql):
        for table in ("e", "twin"):
            self.db.run(sql.replace("@", table))

    def count(self, name):
        return int(
            re.search(rf"^sightline_{name}_total (\d+)", self.server.http("/metrics")[1].decode(), re.MULTILINE)[1]
        )

    def is_searched_directly(self, sql, db=None):
        before = self.count("index_searches"), self.count("direct_queries")
        (db or self.db).run(sql)
        return self.count("index_searches") > before[0] and self.count("direct_queries") > before[1]

    def prepare(self, names, sql, db=None):
        """Returns a function from a table's name and a row to the statement."""
        number, types = next(NUMBERS), ", ".join(TYPES[name] for name in names)
        for table in ("e", "twin"):
            (db or self.db).run(f"PREPARE {table}{number} {types and f'({types})'} AS {sql.replace('@', table)}")
        return lambda table, row: f"EXECUTE {table}{number} {types and '(' + ', '.join(row[n] for n in names) + ')'}"

    def sample_rows(self, count):
        """Rows as literals by column. The first has no NULL."""
        ids = [9001, *(self.random.randrange(COLD_ROWS) for _ in range(count))]
        quoted = ", ".join(f"quote_nullable({name}::text)" for name in TYPES)
        rows = self.db.rows(f"SELECT {quoted} FROM twin WHERE id = ANY (ARRAY{ids}) ORDER BY id <> 9001")
        return [dict(zip(TYPES, row, strict=True)) for row in rows]

    def test_prepared_queries_across_parts_hot_rows_and_deleted_rows(self):
        self.change(f"INSERT INTO @ {ROWS.format(COLD_ROWS + 1, COLD_ROWS + 9000)}")
        self.change("UPDATE @ SET who = who + 1 WHERE id % 50 = 7; DELETE FROM @ WHERE id % 40 = 3")
        self.change(f"INSERT INTO @ {ROWS.format(-20, 0)}")
        rows = self.sample_rows(200 if SOAK else 3)
        for names, clauses in QUERIES:
            with self.subTest(clauses):
                execute = self.prepare(names.split(), f"SELECT * FROM @ {clauses}")
                wait_for(lambda execute=execute: self.is_searched_directly(execute("e", rows[0])), 10)
                for row in rows:
                    self.assertEqual(self.db.rows(execute("e", row)), self.db.rows(execute("twin", row)), row)

    def test_a_condition_beside_the_index_needs_one_search(self):
        execute = self.prepare(["who"], "SELECT id FROM @ WHERE who = $1 AND id % 3 > 0 ORDER BY at LIMIT 5")
        wait_for(lambda: self.is_searched_directly(execute("e", {"who": "5"})))
        before = self.count("index_searches")
        self.assertEqual(self.db.rows(execute("e", {"who": "5"})), self.db.rows(execute("twin", {"who": "5"})))
        self.assertEqual(self.count("index_searches"), before + 1)

    def test_ordinary_plans_and_writes(self):
        explain = "EXPLAIN (ANALYZE, VERBOSE) SELECT * FROM e WHERE who = 5"
        found = wait_for(lambda: re.search(r"index_rows=(\d+)", self.db.run(explain)))
        self.assertEqual(found[1], self.db.run("SELECT count(*) FROM twin WHERE who = 5"))
        before = self.count("index_searches")
        self.change("UPDATE @ SET v = 1 WHERE who = 5 AND at > '2026-06-01 01:00'")
        self.change("DELETE FROM @ WHERE who IN (6, 7, 2000)")
        self.assertGreater(self.count("index_searches"), before)
        for sql in [
            "SELECT id, v, lag(name) OVER (ORDER BY id) FROM @ WHERE who BETWEEN 4 AND 8 ORDER BY id",
            "SELECT * FROM @ WHERE who = 5 ORDER BY at DESC, id LIMIT 3",
            "SELECT count(*), min(id), max(at) FROM @ WHERE who = 6 OR who = 9",
            "SELECT count(*), min(id) FROM @ WHERE who = 13",
            "SELECT count(*), sum(id), sum(v) FILTER (WHERE v = 1) FROM @",
        ]:
            self.assertEqual(self.db.rows(sql.replace("@", "e")), self.db.rows(sql.replace("@", "twin")), sql)

    def test_transactions_and_changed_columns(self):
        [row, *_] = self.sample_rows(0)
        execute = self.prepare(["who"], "SELECT id FROM @ WHERE who = $1 ORDER BY at DESC, id LIMIT 5")
        for change in [
            "SELECT 1",
            f"BEGIN; UPDATE @ SET at = NULL WHERE id = 9001; INSERT INTO @ (id, who) VALUES (0, {row['who']})",
            "ROLLBACK",
            "ALTER TABLE @ ALTER COLUMN who TYPE bigint",
            "OPTIMIZE TABLE @",
        ]:
            self.change(change)
            wait_for(lambda: self.is_searched_directly(execute("e", row)))
            self.assertEqual(self.db.rows(execute("e", row)), self.db.rows(execute("twin", row)), change)
        # Both attempts give the column and the index the same numbers.
        for default in (1, 2):
            self.db.run(
                f"BEGIN; ALTER TABLE e ADD COLUMN extra integer DEFAULT {default}; CREATE INDEX ON e (extra, id)"
            )
            sql = f"SELECT count(*) FROM e WHERE extra = {default} AND id < 9"
            wait_for(lambda sql=sql: "index_rows=" in self.db.run(f"EXPLAIN (ANALYZE, VERBOSE) {sql}"))
            self.assertEqual(self.db.run(sql), "8")
            self.db.run("ROLLBACK")

    def test_keys_of_a_transaction_that_was_rolled_back(self):
        self.db.run("CREATE TABLE u AS SELECT i AS a, i + 100 AS b FROM generate_series(1, 50) i")
        for maintenance in ("SELECT 1", "OPTIMIZE TABLE u"):
            self.db.run(maintenance)
            for column, key in (("a", 3), ("b", 103)):
                self.db.run(f"BEGIN; CREATE UNIQUE INDEX ON u ({column}); ALTER TABLE u ADD c integer DEFAULT {key}")
                self.assertEqual(self.db.run(f"SELECT * FROM u WHERE {column} = {key}"), f"3|103|{key}")
                self.assertRegex(self.db.error(f"INSERT INTO u ({column}) VALUES ({key})"), "^23505")
                self.db.run("ROLLBACK")

    def test_a_join_looks_up_the_keys_of_its_small_side(self):
        self.db.run(
            "CREATE TABLE teams AS SELECT i % 100 AS team, nullif(i, 105) AS who FROM generate_series(1, 300) i"
        )
        for sql in [
            "SELECT id FROM teams t JOIN @ x USING (who) WHERE team = $1 ORDER BY id",
            "SELECT t.who, count(id) FROM teams t LEFT JOIN @ x ON x.who = t.who AND v > 9 "
            "WHERE team = $1 GROUP BY 1 ORDER BY 1",
            "SELECT who FROM teams t WHERE team = $1 AND NOT EXISTS (SELECT FROM @ x WHERE x.who = t.who) ORDER BY 1",
        ]:
            with self.subTest(sql):
                execute = self.prepare(["who"], sql)
                wait_for(lambda execute=execute: self.is_searched_directly(execute("e", {"who": "5"})), 10)
                for row in ({"who": team} for team in ("5", "13", "100")):
                    self.assertEqual(self.db.rows(execute("e", row)), self.db.rows(execute("twin", row)))

    def test_a_policy_hides_rows_and_their_number(self):
        self.db.run("CREATE ROLE ann; GRANT SELECT ON e, twin TO ann")
        self.change("ALTER TABLE @ ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON @ USING (id % 5 = 0 AND who <> 6)")
        self.db.run(
            "CREATE VIEW seen WITH (security_barrier) AS SELECT * FROM e WHERE who <> 6; GRANT SELECT ON seen TO ann"
        )
        self.db.run("ALTER ROLE ann LOGIN; CREATE QUOTA q FOR '10 years' MAX (read_bytes = '1 TB') TO ROLE ann")
        ann = self.server.connect(self.tenant, "ann")
        self.addCleanup(ann.close)
        execute = self.prepare(["who"], "SELECT id FROM @ WHERE who = $1 ORDER BY at DESC, id LIMIT 3", ann)
        wait_for(lambda: self.is_searched_directly(execute("e", {"who": "5"}), ann))
        for row in ({"who": who} for who in ("5", "6", "7")):
            self.assertEqual(ann.rows(execute("e", row)), ann.rows(execute("twin", row)))

        def measure(sql):
            before = float(ann.run("SELECT used FROM sys.quota_usage"))
            self.assertEqual(ann.rows(sql), [])
            return float(ann.run("SELECT used FROM sys.quota_usage")) - before

        # Rows with 6 are hidden, and none has 13.
        self.assertEqual(measure(execute("e", {"who": "6"})), measure(execute("e", {"who": "13"})))
        for relation in ("e", "seen"):
            sql = f"SELECT id, at FROM {relation} WHERE who = {{0}} LIMIT 1{{0}}"
            before = self.count("index_searches")
            self.assertGreater(min(measure(sql.format(6)), measure(sql.format(13))), 0)
            self.assertEqual(self.count("index_searches"), before)
