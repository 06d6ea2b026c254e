"""A join on inequalities tests about as many pairs as it returns, and keeps to limits of time and memory."""

import re

from harness import ServerTest

ROWS = 3000


class RangeJoins(ServerTest):
    def setUp(self):
        super().setUp()
        self.db.run(
            f"""CREATE TABLE spans AS SELECT i, i % 2 AS k, timestamp '2026-01-01' + i * interval '1 minute' AS since
            FROM generate_series(1, {ROWS}) i;
            ALTER TABLE spans ADD until timestamp;
            UPDATE spans SET until = since + interval '1 minute' WHERE i > 1"""
        )

    def test_few_pairs_are_tested(self):
        for condition, pairs in (
            ("b.since BETWEEN a.since AND a.until", 2 * ROWS - 3),
            ("b.since >= a.since AND b.since < a.since + interval '90 seconds'", 2 * ROWS - 1),
            ("a.since <= b.since AND (a.until IS NULL OR b.since < a.until)", 2 * ROWS - 1),
            ("a.k = b.k AND b.i BETWEEN a.i - 2 AND a.i", 2 * ROWS - 2),
            ("b.i > a.i AND b.i <= a.i + 2", 2 * ROWS - 3),
            ("tsrange(a.since, a.until, '[]') @> b.since", 3 * ROWS - 3),
            ("int4range(a.i, a.i + 2) && int4range(b.i, b.i + 2)", 3 * ROWS - 2),
            ("inet '10.0.0.0' + b.i <<= set_masklen(inet '10.0.0.0' + a.i, 30)", 4 * ROWS - 6),
            ("(a.since, a.since + interval '90 seconds') OVERLAPS (b.until, b.since)", 2 * ROWS - 2),
            ("b.since::text BETWEEN a.since::text AND a.since::text", ROWS),
        ):
            with self.subTest(condition):
                query = f"SELECT count(*) FROM spans a JOIN spans b ON {condition}"
                self.assertEqual(self.db.run(query), str(pairs))
                plan = self.db.run(f"EXPLAIN (ANALYZE, VERBOSE) {query}")
                count, unit = re.search(r"tested_pairs=([\d.]+) ?([KM]?)", plan).groups()
                self.assertLess(float(count) * {"": 1, "K": 1e3, "M": 1e6}[unit], 2 * pairs, plan)

    def test_a_join_without_matches_can_time_out(self):
        self.db.run("CREATE TABLE t AS SELECT i FROM generate_series(1, 200000) i")
        self.db.run("SET statement_timeout = '300ms'")
        query = "SELECT count(*) FROM t a JOIN t b ON a.i BETWEEN b.i - 200000 AND b.i + 200000 AND a.i + b.i < 0"
        self.assertIn("57014", self.db.error(query))

    def test_a_side_that_does_not_fit_is_spilled(self):
        self.db.run("CREATE TABLE t AS SELECT i FROM generate_series(1, 400000) i")
        self.db.run("SET statement_memory_limit = '2MB'")
        # The right side is estimated to be the larger one, so the join buffers the table.
        right = "(SELECT i FROM generate_series(1, 500000) i WHERE i IN (10, 400000)) b"
        self.assertEqual(self.db.run(f"SELECT count(*) FROM t a JOIN {right} ON a.i BETWEEN b.i - 4 AND b.i + 1"), "11")
