"""A hash join that is larger than its memory returns the same rows by way of temporary files, and leaves none."""

import unittest

from harness import ServerTest, wait_for

ROWS = 30_000
# Half of the rows have one value of `heavy`, and half have NULL in `sparse`.
TABLE = f"""CREATE TABLE t AS SELECT i, i * 7919 % {ROWS + 11} AS k, i % 2 * i AS heavy, nullif(i % 2, 0) * i AS sparse,
    repeat('长文本 ', 30) || i AS s, ARRAY[i / 2, 7] AS list FROM generate_series(1, {ROWS}) i"""
LIMIT = "SET statement_memory_limit = '4MB'"
DIGEST = "SELECT count(*), sum(hashtext(concat_ws(',', x, y))) FROM ({}) r (x, y)"
SPILLED = r"HashJoinExec[^\n]*spill_count=[1-9]"

HEAVY = "SELECT a.s, b.s FROM t a FULL JOIN t b ON a.heavy = b.k AND a.i % 3 > b.i % 2"
KINDS = [
    "SELECT a.s, b.s FROM t a JOIN t b ON a.i = b.k",
    "SELECT s, i FROM t a WHERE i < 9 OR EXISTS (SELECT FROM t b WHERE b.s = a.s || 0)",
    "SELECT a.s, b.s FROM t a LEFT JOIN t b ON a.sparse = b.sparse + 2",
    "SELECT a.s, b.s FROM t a RIGHT JOIN t b ON a.heavy = b.k",
    "SELECT a.s, b.s FROM t a LEFT JOIN t b ON a.heavy = b.k",
    "SELECT a.s, b.s FROM t a FULL JOIN t b ON a.k = b.heavy",
    "SELECT a.s, b.s FROM t a JOIN t b USING (list)",
    "SELECT a.s, b.s FROM t a JOIN t b ON a.i % 100 = b.k % 100 AND a.i BETWEEN b.i AND b.i + 150",
    "SELECT s, i FROM t a WHERE NOT EXISTS (SELECT FROM t b WHERE b.heavy = a.heavy AND b.s = a.s || 0)",
    "SELECT s, i FROM t WHERE sparse NOT IN (SELECT k / 2 FROM t)",
    "SELECT s, i FROM t WHERE k NOT IN (SELECT sparse FROM t)",
    "SELECT s, sparse FROM t INTERSECT SELECT s, nullif(heavy, 0) FROM t",
]


class JoinRules:
    """What holds for both ways to divide a join among threads."""

    @classmethod
    def settings(cls):
        return {"result_cache_size": "0", "threads": str(cls.threads)}

    def setUp(self):
        super().setUp()
        self.db.run(TABLE)
        self.db.run("SET force_parallel_mode = on")

    def tearDown(self):
        wait_for(lambda: not any((self.server.data / "tmp").glob("*.spill")))

    def check_spills(self, query):
        self.db.run("RESET statement_memory_limit")
        expected = self.db.run(query)
        self.db.run(LIMIT)
        self.assertEqual(self.db.run(query), expected)
        plan = self.db.run(f"EXPLAIN ANALYZE {query}")
        self.assertRegex(plan, SPILLED)
        return plan

    def test_one_key_with_half_of_the_rows(self):
        self.assertIn(f"HashJoinExec: mode={self.mode}", self.check_spills(DIGEST.format(HEAVY)))
        self.db.run("SET temp_file_limit = '1MB'")
        self.assertIn("53400", self.db.error(DIGEST.format(HEAVY)))

    def test_kinds_and_keys(self):
        for query in KINDS:
            with self.subTest(query):
                self.check_spills(DIGEST.format(query))

    def test_operators_above_get_their_partitions_and_limit(self):
        for query in (
            DIGEST.format("SELECT a.k, max(length(a.s || b.s)) FROM t a JOIN t b ON a.k = b.heavy GROUP BY 1"),
            DIGEST.format("SELECT a.s || b.s, c.s FROM t a JOIN t b ON a.i = b.k LEFT JOIN t c ON c.heavy = b.k"),
            "SELECT count(x || y) FROM (SELECT a.s x, b.s y FROM t a JOIN t b ON a.i = b.k LIMIT 12345) l",
        ):
            with self.subTest(query):
                self.check_spills(query)

    def test_a_timeout_stops_the_blocks_of_one_key(self):
        self.db.run(f"{LIMIT}; SET statement_timeout = '3s'")
        query = "SELECT count(*) FROM t a JOIN t b ON a.heavy = b.heavy AND md5(a.s || b.s) = ''"
        self.assertIn("57014", self.db.error(query))


class SharedBuildSide(JoinRules, ServerTest):
    threads, mode = 2, "CollectLeft"

    def test_the_order_of_the_probe_side_is_kept(self):
        self.db.run("SET force_parallel_mode = off")
        probe = f"(SELECT -i AS n, i % {ROWS} AS k FROM generate_series(1, {2 * ROWS}) i ORDER BY 1 OFFSET 1) b"
        query = f"SELECT a.i, length(a.s || b.k) FROM t a JOIN {probe} ON a.k = b.k ORDER BY b.n"
        for limit in ("", " LIMIT 9"):
            plan = self.check_spills(query + limit)
            self.assertNotIn("Sort", plan.split("HashJoinExec")[0])


class Partitioned(JoinRules, ServerTest):
    """With more than four threads, each builds a part of a large side."""

    threads, mode = 5, "Partitioned"


if __name__ == "__main__":
    unittest.main()
