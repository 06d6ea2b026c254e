"""Filters and late fetches return SQLite's rows, whether they are in Parquet, cached, hot or deleted."""

import re
import sqlite3
import unittest

from harness import ServerTest

# More than four batches, from which columns are fetched late.
ROWS = 34_000
COLUMNS = "id bigint NOT NULL, n integer, big bigint, price numeric(12, 2), f float8, kind text, url text, note text"
VALUES = """i, nullif(i * 7 % 101 - 50, 3),
    (i % 1000 - 500) * CASE WHEN i < 9000 THEN 1 WHEN i < 20000 THEN 70000 ELSE 5000000000 END,
    nullif(i * 13 % 5000, 7) / 4.0, nullif(i % 41, 5) / 2.0 - 10,
    CASE i % 6 WHEN 0 THEN '' WHEN 1 THEN '12' WHEN 2 THEN 'a kind with a long name'
        WHEN 3 THEN '345' WHEN 4 THEN 'ab' END,
    CASE WHEN i % 17 <> 0 THEN 'ogle.example/页/' || (i * 31 % 3001)
        || CASE WHEN i * 31 % 3001 % 97 = 0 THEN '/google/go' ELSE '/go' END END,
    'special note ' || i || CASE WHEN i % 53 = 0 THEN ' requests' ELSE ' spec' END"""
CONDITIONS = [
    "n BETWEEN -5 AND 20 AND n <> 0 AND price < 600.25",
    "big > 32767 AND big <= 2147483648",
    "big < -5000000000 OR f = 0",
    "f >= -0.0 AND f < 3.5 AND id > 8190 AND id <= 16385",
    "n IN (-50, 1, 2, 3, 49) AND kind <> ''",
    "n NOT IN (-50, 1, 2, 49) AND kind IS NULL",
    "kind IN ('12', 'ab', 'x', 'a kind with a long name') AND url IS NOT NULL",
    "coalesce(kind, 'ab') = 'ab' AND length(url) > 24",
    # Neighbouring strings end with "go" and start with "ogle".
    "url LIKE '%google%'",
    "url NOT LIKE '%google%' AND n = 7",
    "url LIKE '%页/1_/%' OR kind LIKE '%b%'",
    "note LIKE '%special%requests%'",
    "note NOT LIKE '%77%spec%' AND note LIKE '%7%'",
    "n <> 0 AND 100 / n > 9",
    "n = 0 OR 100 / n > 9",
    "kind NOT IN ('', 'ab', 'a kind with a long name') AND CAST(kind AS integer) > 100",
    "id IN (SELECT big + 600 FROM t WHERE id < 900 AND n > 0)",
    "n IN (SELECT id * 3 - 40 FROM t WHERE id < 20)",
]
ROW = "id, n, big, CAST(price * 100 AS integer), kind, url, note"
WIDE = "id, n, big, kind, url, note"
RANKINGS = [
    f"SELECT {WIDE} FROM t ORDER BY id DESC LIMIT 7",
    f"SELECT {WIDE} FROM t WHERE f > 9 ORDER BY n DESC NULLS FIRST, id LIMIT 40 OFFSET 3",
    f"SELECT note, {WIDE}, note FROM t WHERE price = 12.25 ORDER BY id LIMIT 5000",
    f"SELECT {WIDE} FROM t WHERE n = 1000 ORDER BY id LIMIT 5",
    f"SELECT {WIDE} FROM t WHERE url LIKE '%google%' ORDER BY big, id LIMIT 10",
    f"SELECT {ROW} FROM t WHERE kind = '12' AND n < 0 ORDER BY url NULLS LAST, id LIMIT 10",
]


class Uncached(ServerTest):
    is_cached = False

    @classmethod
    def settings(cls):
        return {"result_cache_size": 0} | ({} if cls.is_cached else {"column_cache_size": 0})

    def setUp(self):
        super().setUp()
        self.model = sqlite3.connect(":memory:")
        self.addCleanup(self.model.close)
        self.model.execute("PRAGMA case_sensitive_like = true")
        self.change(f"CREATE TABLE t ({COLUMNS})")
        self.insert(1, ROWS)
        self.db.run("OPTIMIZE TABLE t")

    def change(self, sql):
        self.db.run(sql)
        self.model.execute(sql)

    def insert(self, first, last):
        self.db.run(f"INSERT INTO t SELECT {VALUES} FROM generate_series({first}, {last}) AS g(i)")
        series = f"WITH RECURSIVE g(i) AS (SELECT {first} UNION ALL SELECT i + 1 FROM g WHERE i < {last})"
        self.model.execute(f"{series} INSERT INTO t SELECT {VALUES} FROM g")

    def compare(self, queries):
        for query in queries:
            wanted = [tuple(None if cell is None else str(cell) for cell in row) for row in self.model.execute(query)]
            self.assertEqual(self.db.rows(query), wanted, query)

    def compare_all(self):
        totals = "count(*), sum(id), sum(big), count(n), min(url), max(kind)"
        self.compare(f"SELECT {totals} FROM t WHERE {condition}" for condition in CONDITIONS)
        self.compare(RANKINGS)
        # Functions are called once for each distinct value.
        keys = "upper(kind), replace(kind, 'a', 'xyz'), substr(url, 14, 4)"
        self.compare([f"SELECT {keys}, sum(id) FROM t GROUP BY 1, 2, 3 ORDER BY 1 NULLS LAST, 3 NULLS LAST"])
        self.compare(["SELECT count(*) FROM (SELECT id FROM t WHERE n > 40 LIMIT 1234) AS some_rows"])

    def test_rows(self):
        # It reads every column to its end, so the first run caches them.
        everything = "SELECT sum(id + n + big), sum(price), sum(f), max(kind || url || note) FROM t"
        plan = self.db.run(f"EXPLAIN ANALYZE {everything}")
        self.assertEqual(re.search(r"decoded_rows=(\d+)", plan)[1], str(ROWS // 1000) if self.is_cached else "0")
        self.assertIn("FetchColumnsExec: columns=[n, big, kind, url, note]", self.db.run(f"EXPLAIN {RANKINGS[0]}"))
        self.compare_all()
        self.assertRegex(self.db.error("SELECT count(*) FROM t WHERE n <> 1 AND 100 / n > 9"), "^22012")
        self.assertRegex(self.db.error("SELECT count(*) FROM t WHERE kind <> '' AND kind::integer > 9"), "^22P02")

        self.change("DELETE FROM t WHERE id % 100 = 0 OR id BETWEEN 8000 AND 17000 OR n = 0")
        self.insert(ROWS + 1, ROWS + 10_000)
        self.change("UPDATE t SET url = 'a google of its own' WHERE id % 997 = 0")
        self.compare_all()
        self.change("DELETE FROM t WHERE n = 0")
        self.compare(["SELECT count(*) FROM t WHERE 100 / n > 9"])

        self.change("ALTER TABLE t RENAME COLUMN note TO remark")
        self.change("ALTER TABLE t ADD COLUMN note text DEFAULT 'added after the part was written'")
        self.compare([f"SELECT remark, {WIDE} FROM t WHERE note LIKE '%after%' ORDER BY big, id LIMIT 9", *RANKINGS])
        self.db.run("BEGIN")
        self.change("INSERT INTO t (id, url) VALUES (1000000, 'not committed')")
        self.compare(RANKINGS[:1])
        self.db.run("ROLLBACK")


class Cached(Uncached):
    is_cached = True

    def test_the_latest_rows_are_read_first(self):
        query = "SELECT id, n FROM t WHERE n <> 3 AND note LIKE '%spec' ORDER BY id DESC LIMIT 20"
        self.db.run("SELECT sum(id + n), max(note) FROM t")
        self.db.run("SET force_parallel_mode = off")
        self.assertIn("decoded_chunks_pruned=4,", self.db.run(f"EXPLAIN ANALYZE {query}"))
        self.compare([query])
        for first in range(ROWS, ROWS + 27_000, 9000):
            self.insert(first + 1, first + 9000)
        self.assertRegex(self.db.run(f"EXPLAIN ANALYZE {query}"), "hot_chunks_pruned=[1-9]")
        self.compare([query])


if __name__ == "__main__":
    unittest.main()
