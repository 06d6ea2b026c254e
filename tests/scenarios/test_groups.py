"""GROUP BY over dictionary codes, and with subtotals, returns SQLite's rows."""

import re
import sqlite3

from harness import SOAK, ServerTest, wait_for

# Subtotals begin after a thread's first 100,000 rows, and a second dictionary after 262,144.
ROWS, CODES = (280_000, 40_009) if SOAK else (26_000, 4001)
COLUMNS = "id bigint, day integer, n integer, f float8, gappy float8, city text, kind text, code text, host text"
# Floats are quarters, so that their sums do not depend on the order.
VALUES = f"""i, CASE WHEN i % 70001 <> 0 THEN i / 20000 - 3 END, i % 19 - 4, i % 1001 / 4.0,
    CASE WHEN i % 30011 <> 0 THEN i % 7 / 4.0 END,
    CASE WHEN i % 23 <> 0 THEN '一个名字很长的城市 ' || (i * 31 % 101 + i / 50000) END,
    CASE i % 5 WHEN 0 THEN '' WHEN 1 THEN 'web' WHEN 2 THEN 'app' WHEN 3 THEN 'shop' END,
    'c' || (i * 7 % {CODES}), 'h' || (i / 3000)"""
TOTALS = "count(*), sum(n), avg(f)"
# The keys, the aggregates, and a condition.
CODED = [
    ("city", f"{TOTALS}, count(day), max(id)", "true"),
    ("kind, city", "count(*), sum(gappy), count(gappy), sum(n) FILTER (WHERE n > 3)", "true"),
    ("day, kind", TOTALS, "n <> 0 AND kind <> 'web'"),
    ("host", TOTALS, "true"),
    ("kind", "count(DISTINCT n), count(*)", "id < 9000 OR id % 400 = 0"),
    ("city, kind", "min(kind)", "id < 30000"),
]
LEVEL = "CASE WHEN f < 10 THEN 'low' WHEN n = 3 THEN 'low' WHEN gappy > 1 THEN 'a level with a long name' END"


def normalize(rows):
    def normalize_cell(cell):
        return repr(float(cell)) if re.fullmatch(r"-?[\d.]+", str(cell)) else repr(cell)

    return sorted(tuple(map(normalize_cell, row)) for row in rows)


class Groups(ServerTest):
    @classmethod
    def settings(cls):
        return {"result_cache_size": 0}

    def change(self, sql):
        self.db.run(sql)
        self.model.execute(sql)

    def compare(self, sql, reference=None):
        self.assertEqual(normalize(self.db.rows(sql)), normalize(self.model.execute(reference or sql)), sql)

    def wait_for_codes(self, sql):
        wait_for(lambda: re.search(r"coded_rows=[1-9]", self.db.run(f"EXPLAIN (ANALYZE, VERBOSE) {sql}")))

    def test_text_keys(self):
        self.model = sqlite3.connect(":memory:")
        self.addCleanup(self.model.close)
        self.change(f"CREATE TABLE t ({COLUMNS})")
        self.db.run(f"INSERT INTO t SELECT {VALUES} FROM generate_series(1, {ROWS}) AS g(i)")
        series = f"WITH RECURSIVE g(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM g WHERE i < {ROWS})"
        self.model.execute(f"{series} INSERT INTO t SELECT {VALUES} FROM g")
        self.db.run("OPTIMIZE TABLE t")
        self.change("DELETE FROM t WHERE id % 100 = 7 AND id < 150000")
        self.change("UPDATE t SET city = 'hot' WHERE id % 997 = 0 AND id < 20000")
        queries = [f"SELECT {keys}, {calls} FROM t WHERE {where} GROUP BY {keys}" for keys, calls, where in CODED]
        # Too many combinations for an array, and in the soak codes beyond 15 bits.
        for keys in ("code", "code, city"):
            groups = f"SELECT code, sum(n) AS s FROM t WHERE id < 90000 GROUP BY {keys}"
            queries.append(f"SELECT s, count(*), min(code), max(code) FROM ({groups}) AS g GROUP BY s")
        for sql in queries:
            self.wait_for_codes(sql)
            self.compare(sql)
        self.compare(f"SELECT {LEVEL}, kind, {TOTALS} FROM t GROUP BY 1, 2")
        by_kind = f"SELECT kind, {TOTALS} FROM t GROUP BY"
        self.compare(f"{by_kind} ROLLUP (kind)", f"{by_kind} kind UNION ALL SELECT NULL, {TOTALS} FROM t")

        self.db.run("CREATE ROLE ann; GRANT SELECT ON t TO ann; ALTER TABLE t ENABLE ROW LEVEL SECURITY")
        self.db.run("CREATE POLICY p ON t USING (kind <> 'app'); SET ROLE ann")
        self.compare(f"{by_kind} kind", f"{by_kind} kind HAVING kind <> 'app'")

    def test_subtotals_beside_batches_with_nulls(self):
        value = "CASE WHEN i NOT BETWEEN 130000 AND 139999 THEN i % 7 END"
        rows = f"SELECT i / 10000 * 2 + i % 2 AS k, {value} AS v FROM generate_series(0, 169999) i"
        sql = f"SELECT k, count(*), count(v), sum(v), avg(v::float8) FROM ({rows}) AS t GROUP BY k"
        wanted = []
        for key in range(34):
            first = key // 2 * 10000 + key % 2
            total = sum(i % 7 for i in range(first, first + 10000, 2))
            wanted.append((key, 5000, 0, None, None) if key // 2 == 13 else (key, 5000, 5000, total, total / 5000))
        self.assertEqual(normalize(self.db.rows(sql)), normalize(wanted))

    def test_subtotals_tell_an_overflow_from_infinity(self):
        def build_query(value):
            summed = f"CASE WHEN i IN (130000, 150000) THEN '{value}'::float8 ELSE 1 END"
            return f"SELECT count(*), sum({summed}) FROM generate_series(1, 170000) i GROUP BY i % 2 ORDER BY i % 2"

        for value in ("Infinity", "NaN"):
            self.assertEqual(self.db.rows(build_query(value)), [("85000", value), ("85000", "85000")])
        self.assertRegex(self.db.error(build_query("1e308")), "^22003")
