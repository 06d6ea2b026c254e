"""The parallel sorts, windows and sorted aggregates return PostgreSQL's rows, in memory and when they spill.

Under `force_parallel_mode = regress` a batch has three rows, so a few hundred rows fill many buckets.
"""

import os
import random
import re
import unittest

from databases import Postgres
from harness import SOAK, ServerTest

SEED = os.environ.get("SIGHTLINE_TEST_SEED", "0") if SOAK else "0"
QUERIES = 400 if SOAK else 12

# Floats are multiples of 1/8, so their sums do not depend on the order.
TABLE = """CREATE TABLE t AS SELECT i,
    nullif(h % 7, 3)::smallint AS small, (h % 40 - 20)::int AS n, h AS wide,
    CASE WHEN h % 9 > 0 THEN i / 4 END AS rising,
    (ARRAY[9223372036854775807, -9223372036854775807, NULL, 0, -1])[h % 5 + 1] AS extreme,
    nullif(h % 3, 2) = 0 AS flag, date '2026-01-01' + (h % 50)::int AS day,
    timestamp '2026-01-01' + nullif(h % 300, 7) * interval '37 minutes' AS at,
    nullif(h % 1000 - 500, 3) / 8.0::float8 AS x, (h % 64 / 8.0)::real AS r,
    (ARRAY[0, 1.5, 'NaN', 'Infinity', '-Infinity', NULL, -2]::float8[])[h % 7 + 1] AS special,
    (nullif(h % 900, 5) / 4.0 - 100)::numeric(12, 2) AS price, (h % 11 - 5) / 2.0 AS ratio,
    (ARRAY['', 'a', NULL, 'seven b', 'eight by', 'twelve bytes', 'thirteen byte', 'thirteen bytf', '上海市浦东新区',
        'fourteen bytes', 'fourteen bytes!'])[h % 11 + 1] AS word,
    'https://example.com/' || repeat('path/', (h % 3 * 30)::int) || h % 170 AS url,
    CASE WHEN h % 13 > 0 THEN md5((h % 60)::text)::uuid END AS id, decode(repeat('00', (h % 17)::int), 'hex') AS bytes
FROM (SELECT i, i::bigint * i * 7919 % 1000003 AS h FROM generate_series(1, {rows}) i) s"""
SUMMED = ["small", "n", "wide", "x", "price", "special"]
ORDERED = [*SUMMED, "day", "at", "r", "extreme"]
VALUES = [*ORDERED, "word", "url", "ratio", "flag", "bytes"]
KEYS = [*VALUES, "rising", "id", "n % 3", "lower(word)"]
RANGES = {"n": "3", "rising": "5", "x": "10.5", "price": "2.25", "at": "interval '1 day'", "day": "interval '2 days'"}


class Generator:
    def __init__(self, name):
        self.random = random.Random(f"{SEED} {name}")
        self.pick = self.random.choice

    def list_keys(self, least, most):
        return self.random.sample(KEYS, self.random.randint(least, most))

    def order_by(self, keys):
        return ", ".join(
            key + self.pick(["", " DESC"]) + self.pick(["", " NULLS FIRST", " NULLS LAST"]) for key in keys
        )

    def make_frame(self, unit, offsets):
        starts = ["UNBOUNDED PRECEDING", "CURRENT ROW"] + [f"{offset} PRECEDING" for offset in offsets]
        ends = ["UNBOUNDED FOLLOWING", "CURRENT ROW"] + [f"{offset} FOLLOWING" for offset in offsets]
        bounds = [(self.pick(starts), self.pick(ends))] * 3
        if offsets:
            side = self.pick(["PRECEDING", "FOLLOWING"])
            bounds.append((f"{self.pick(offsets)} {side}", f"{self.pick(offsets)} {side}"))
        return "{} BETWEEN {} AND {}".format(unit, *self.pick(bounds))

    def make_aggregate(self):
        summed, ordered = self.pick(SUMMED), self.pick(ORDERED)
        call = self.pick([f"sum({summed})", f"avg({summed})", f"min({ordered})", f"max({ordered})", "count(*)"])
        call = self.pick([call] * 8 + ["count(word)", "bool_or(flag)", "max(word)"])
        return call + self.pick(["", "", " FILTER (WHERE flag)"])

    def make_window_call(self, partition):
        value, count = self.pick(VALUES), self.pick([1, 2, 7])
        ties, unique = self.order_by(self.list_keys(1, 2)), self.order_by([*self.list_keys(0, 2), "i"])
        key = self.pick(list(RANGES))
        rows = self.pick(["", self.make_frame("ROWS", [0, 1, 5, 150])])
        peers = self.pick(["", self.make_frame("GROUPS", [0, 2]), self.make_frame("RANGE", [])])
        shifts = [f"lag({value})", f"lead({value}, {count})", f"lag(n, {count}, -1)", f"lead(wide, -{count}, wide)"]
        picks = [f"first_value({value})", f"last_value({value})", f"nth_value({value}, {count})"]
        call, order = self.pick(
            [
                (self.pick(["rank()", "dense_rank()", "percent_rank()", "cume_dist()"]), ties),
                (self.pick(["row_number()", f"ntile({count})", *shifts]), unique),
                (self.pick([*shifts, *picks]), self.pick(["i", "i DESC"])),
                (self.pick(picks), f"{unique} {rows}"),
                (self.make_aggregate(), f"{unique} {rows}"),
                (self.make_aggregate(), f"{ties} {peers}"),
                (self.make_aggregate(), f"{self.order_by([key])} {self.make_frame('RANGE', [RANGES[key]])}"),
                (self.make_aggregate(), ""),
                (
                    self.pick(["stddev(x)", "corr(x, r)", "var_pop(x) FILTER (WHERE flag)", "bit_or(n)"]),
                    f"{unique} {rows}",
                ),
            ]
        )
        clauses = [f"PARTITION BY {', '.join(partition)}"] * bool(partition) + [f"ORDER BY {order}"] * bool(order)
        return f"{call} OVER ({' '.join(clauses)})"

    def make_window_query(self):
        partition = self.list_keys(0, 2)
        partitions = [self.pick([partition, partition, partition[:1], self.list_keys(0, 1)]) for _ in range(3)]
        calls = [self.make_window_call(keys) for keys in partitions[: self.random.randint(1, 3)]]
        order = self.pick(["", "", f"ORDER BY {', '.join([*partition, 'i'])}"])
        return f"SELECT i, {', '.join(calls)} FROM t {self.pick(['', '', 'WHERE n = 1', 'WHERE i < 0'])} {order}"

    def make_sort_query(self):
        limit = self.pick(["", "", "LIMIT 90", "OFFSET 77", "LIMIT 20 OFFSET 130", "LIMIT 5 OFFSET 100000"])
        return (
            f"SELECT i, {self.pick(VALUES)} AS v FROM t ORDER BY {self.order_by([*self.list_keys(1, 3), 'i'])} {limit}"
        )

    def make_group_query(self):
        order, direction = self.order_by([*self.list_keys(0, 2), "i"]), self.pick(["", " DESC"])
        fraction = self.pick([0, 0.25, 0.5, 0.75, 1])
        collecting = [
            f"percentile_cont({fraction}) WITHIN GROUP (ORDER BY {self.pick(['x', 'n', 'price'])}{direction})",
            f"percentile_disc({fraction}) WITHIN GROUP (ORDER BY {self.pick(VALUES)}{direction})",
            f"mode() WITHIN GROUP (ORDER BY {self.pick(VALUES)})",
            f"string_agg({self.pick(['word', 'url'])}, {self.pick(['word', 'NULL', 'chr(44)'])} ORDER BY {order})",
            f"string_agg(word, '' ORDER BY {self.order_by(['i'])})",
            f"array_agg({self.pick(VALUES)} ORDER BY {order})",
            f"array_agg(n ORDER BY {self.order_by(['i'])})",
            "string_agg(DISTINCT word, ',' ORDER BY word)",
        ]
        others = [self.make_aggregate(), "count(DISTINCT word)", "stddev(x)::numeric(20, 5)", "regr_count(x, n)"]
        others += ["stddev(n)", "covar_pop(x, r)::numeric(20, 5)", self.pick(collecting) + " FILTER (WHERE n > 15)"]
        keys = ", ".join(self.list_keys(1, 2))
        calls = self.random.sample(collecting, self.pick([0, 1, 1, 2])) + self.random.sample(others, 2)
        return f"SELECT {keys}, {', '.join(calls)} FROM t GROUP BY {keys}"


class LikePostgres(ServerTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        postgres = Postgres()
        cls.addClassCleanup(postgres.close)
        cls.oracle = postgres.connect()
        cls.addClassCleanup(cls.oracle.close)
        cls.oracle.run(TABLE.format(rows=300))

    def setUp(self):
        super().setUp()
        self.db.run(TABLE.format(rows=300))
        self.db.run("SET force_parallel_mode = regress")

    def check_query(self, query):
        is_ordered = " ORDER BY " in query.rsplit(" FROM t", 1)[1]
        found, expected = (db.rows(query) for db in (self.db, self.oracle))
        self.assertEqual(len(found), len(expected))
        for pair in zip(*(rows if is_ordered else sorted(rows, key=str) for rows in (found, expected)), strict=True):
            self.assertEqual(*pair)

    def check_generated(self, make_query, count):
        generator = Generator(make_query.__name__)
        for _ in range(count):
            query = make_query(generator)
            with self.subTest(query):
                self.db.run(f"SET force_parallel_mode = {generator.pick(['regress', 'regress', 'on'])}")
                self.check_query(query)

    def test_windows(self):
        self.check_generated(Generator.make_window_query, 3 * QUERIES)

    def test_sorts(self):
        self.check_generated(Generator.make_sort_query, QUERIES)

    def test_groups(self):
        self.check_generated(Generator.make_group_query, QUERIES)

    def test_operators_above_a_window_get_the_order_and_partitions_that_they_planned_for(self):
        numbered = "(SELECT i, n, small, x, row_number() OVER (PARTITION BY n ORDER BY i) AS k FROM t) w"
        for query in [
            f"SELECT n, k / 3, sum(i) FROM {numbered} GROUP BY 1, 2",
            f"SELECT n, array_agg(k ORDER BY i) FROM {numbered} GROUP BY 1",
            f"SELECT i, sum(k) OVER (PARTITION BY n, small) FROM {numbered} WHERE k > 1",
            f"SELECT i, sum(k) OVER (PARTITION BY n ORDER BY x, i) FROM {numbered}",
            f"SELECT w.i, b.i FROM {numbered} JOIN t b ON b.n = w.n AND k = 2",
            f"SELECT array_agg(k) FROM (SELECT k FROM {numbered} ORDER BY n, x, i LIMIT 11) o",
            "SELECT i, sum(x) OVER (), max(at) OVER () FROM (TABLE t UNION ALL SELECT * FROM t WHERE flag) u",
            "SELECT n, small, rank() OVER (PARTITION BY n ORDER BY sum(i), small) FROM t GROUP BY n, small",
            "SELECT n, count(*) OVER (PARTITION BY n), mode() WITHIN GROUP (ORDER BY i) FROM t GROUP BY n, small",
        ]:
            with self.subTest(query):
                found, expected = (sorted(db.rows(query), key=str) for db in (self.db, self.oracle))
                self.assertEqual(found, expected)

    def test_both_zeros_are_one_key(self):
        rows = "(SELECT i, n, (x * 0)::real AS zero FROM t) t"
        for query in [
            f"SELECT count(*), percentile_disc(0.5) WITHIN GROUP (ORDER BY i) FROM {rows} GROUP BY zero",
            f"SELECT string_agg(i::text, ',' ORDER BY zero, i) FROM {rows} GROUP BY n",
            f"SELECT array_agg(i ORDER BY zero, i) FROM {rows} GROUP BY n",
            f"SELECT i, count(*) OVER (PARTITION BY zero), rank() OVER (PARTITION BY n ORDER BY zero) FROM {rows}",
            f"SELECT i, row_number() OVER (PARTITION BY zero ORDER BY i) FROM {rows}",
        ]:
            with self.subTest(query):
                self.check_query(query)

    def test_a_moving_sum_reports_an_overflow(self):
        query = "SELECT sum(1e308::float8 + x) OVER (PARTITION BY n ORDER BY i ROWS 1 PRECEDING) FROM t"
        self.assertEqual(self.db.error(query), self.oracle.error(query))

    def test_each_kind_of_query_gets_its_operator(self):
        for query, operators in {
            "SELECT lag(x) OVER (PARTITION BY n ORDER BY at) FROM t": ["WindowExec", "SortExec: mode=Clusters"],
            "SELECT avg(x) OVER (ORDER BY at ROWS 3 PRECEDING) FROM t": ["WindowExec", "SortExec: mode=Ranges"],
            "SELECT max(x) OVER (PARTITION BY word) FROM t": ["WindowExec: mode=Totals"],
            "SELECT i FROM t ORDER BY x LIMIT 1 OFFSET 100": ["SortExec: mode=Ranges"],
            "SELECT median(x), stddev(x) FROM t GROUP BY n": ["SortedAggregateExec: mode=Adaptive"],
            "SELECT array_agg(x ORDER BY i) FROM t GROUP BY n": ["SortedAggregateExec", "SortExec: mode=Clusters"],
            "SELECT count(*) FILTER (WHERE flag) OVER () FROM (TABLE t UNION ALL TABLE t) u": [
                "WindowExec: mode=Totals"
            ],
            "SELECT stddev(x) OVER (ORDER BY i ROWS 9 PRECEDING) FROM t": ["WindowExec", "SortExec: mode=Ranges"],
        }.items():
            with self.subTest(query):
                plan = self.db.run(f"EXPLAIN {query}").split("Logical plan:")[0]
                found = re.findall(r"(\w*(?:Window|Sort)\w*Exec(?:: mode=\w+)?)", plan)
                self.assertEqual(found, operators)


class Spilling(ServerTest):
    @classmethod
    def settings(cls):
        return {"result_cache_size": "0"}

    def test_results_do_not_depend_on_the_memory_limit(self):
        self.db.run("""CREATE TABLE t AS SELECT i, i * 7919 % 1009 AS k, least(i % 10, 2) AS skewed,
            repeat('long text ', 20) || i % 977 AS s FROM generate_series(1, 40000) i""")
        self.db.run("SET force_parallel_mode = on")
        digest = "SELECT count(*), sum(hashtext(r::text)) FROM ({}) r"
        for query, sign in [
            ("SELECT i, lag(s) OVER (PARTITION BY k ORDER BY s, i) FROM t", "spill_count=[1-9]"),
            ("SELECT s, row_number() OVER (PARTITION BY skewed ORDER BY k, i) FROM t", "fallbacks=[1-9]"),
            ("SELECT s, sum(i) OVER (PARTITION BY k) FROM t", "fallbacks=[1-9]"),
            ("SELECT i, s FROM t ORDER BY s, i LIMIT 10 OFFSET 35000", "spill_count=[1-9]"),
            ("SELECT s, row_number() OVER (ORDER BY skewed, k DESC, i) FROM t", "spill_count=[1-9]"),
            ("SELECT skewed FROM (SELECT * FROM t ORDER BY skewed OFFSET 7000) o WHERE s > ''", "fallbacks=[1-9]"),
            ("SELECT k, md5(string_agg(s, ',' ORDER BY i DESC)), sum(i) FROM t GROUP BY k", "spill_count=[1-9]"),
            ("SELECT skewed, median(k), max(s) FROM t GROUP BY skewed", "hashed_runs=1"),
            ("SELECT skewed, md5(string_agg(k::text, '' ORDER BY i)), max(s) FROM t GROUP BY 1", "fallbacks=[1-9]"),
        ]:
            with self.subTest(query):
                self.db.run("RESET statement_memory_limit")
                expected = self.db.run(digest.format(query))
                self.db.run("SET statement_memory_limit = '16MB'")
                self.assertEqual(self.db.run(digest.format(query)), expected)
                self.assertRegex(self.db.run(f"EXPLAIN ANALYZE {digest.format(query)}"), sign)


if __name__ == "__main__":
    unittest.main()
