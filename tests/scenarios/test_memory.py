"""Each kind of operator stays within 1.3 times memory_limit or fails with 53200, and the server goes on.

The measure is the peak resident size without the pages of the binary, of which a debug build has many. A debug build is
also slow, so the short form runs only the statements that stream quickly or fail early. For the long form on a release
build, set SIGHTLINE_TEST_SIZE=soak and point SIGHTLINE_IT_BINARY at `sightline`.

SIGHTLINE_TEST_STATEMENTS="sort,hash join" runs only the statements of these names, and prints their peaks.
"""

import os
import re
import unittest
from collections import Counter
from pathlib import Path

import psycopg
from harness import SOAK, Server, ServerTest

LIMIT_MIB = 256 if SOAK else 64
ROWS = 3_000_000 if SOAK else 200_000
TABLE_ROWS = ROWS if SOAK else 10_000
# The short form has a limit so low that what an idle debug process has is added to it.
BOUND_MIB = 1.3 * LIMIT_MIB + (0 if SOAK else 32)
CHOSEN = {name.strip() for name in os.environ.get("SIGHTLINE_TEST_STATEMENTS", "").split(",")} - {""}

TABLE = """CREATE TABLE t AS SELECT i AS id, (i % 1000)::int AS k, 'the name of number ' || i AS name,
    (i::bigint * 7919 % 1000003)::float8 AS v FROM generate_series(1, {n}) i"""
# Rows of 1 kB, and many narrow rows. Each source is several times the limit.
WIDE = "(SELECT i, repeat('xxxxxxxxxx', 100) || i AS s FROM generate_series(1, {n}) i) w"
WIDE_TABLE = "(SELECT k, repeat('xxxxxxxxxx', 100) || id AS s FROM t) w"
SORTED = """(SELECT half, i, repeat('xxxxxxxxxx', 100) || i AS s
    FROM (SELECT i, 2 * i / {n} AS half FROM generate_series(1, {n}) i ORDER BY 2) o) w"""
LONG = "generate_series(1, {n}00) i"
ARRAY = "(SELECT array_agg(id) a FROM t WHERE id <= 5000)"

# These stream, so they must succeed. Each has its expected result.
STREAMING = {
    "large constant": (
        "SELECT count((array_fill(1, ARRAY[5000]))[i % 1000 + 1]) FROM generate_series(1, 8000) i",
        8000,
    ),
    "series beside wide rows": (
        f"SELECT count(s) FROM {WIDE}, generate_series(1, 1)",
        ROWS,
    ),
    "array beside wide rows": (
        f"SELECT count(s) FROM {WIDE}, unnest(ARRAY[1, 2]) u",
        2 * ROWS,
    ),
    "series in a hash join": (
        f"SELECT count(s) FROM {WIDE} JOIN generate_series(1, 10) g ON g = i",
        10,
    ),
    "running window": (
        f"SELECT count(s) FROM (SELECT s, row_number() OVER () r FROM {WIDE}) x WHERE r > 1",
        ROWS - 1,
    ),
    "large value in a cross join": (
        f"SELECT count(a[i % 1000 + 1]) FROM {ARRAY} x, generate_series(1, 8000) i",
        8000,
    ),
    "large value in a hash join": (
        (
            f"SELECT count(a[i % 1000 + 1]) FROM {ARRAY} x "
            "JOIN generate_series(1, 8000) i ON cardinality(a) = i / i * 5000"
        ),
        8000,
    ),
}

# These spill, so they must succeed too.
SPILLING = {
    "window by partition": (
        f"SELECT count(s) FROM (SELECT s, count(*) OVER (PARTITION BY i) c FROM {WIDE}) x WHERE c = 1",
        ROWS,
    ),
    "table beside a series": (
        "CREATE TABLE g AS SELECT * FROM t, generate_series(1, 1); SELECT count(*) FROM g",
        ROWS,
    ),
    "group by": (
        "SELECT count(*) FROM (SELECT name, sum(v) FROM t GROUP BY name) x",
        ROWS,
    ),
    "sort": (
        "SELECT count(name) FROM (SELECT name FROM t ORDER BY v OFFSET 1) x",
        ROWS - 1,
    ),
    "hash join": ("SELECT count(a.name || b.name || a.v + b.v) FROM t a JOIN t b USING (id)", ROWS),
    "full join": ("SELECT count(a.v + b.v) FROM t a FULL JOIN t b ON a.name = b.name", ROWS),
    "anti join": ("SELECT count(*) FROM t a WHERE NOT EXISTS (SELECT FROM t b WHERE b.id = a.id + 1)", 1),
    "not in": ("SELECT count(*) FROM t WHERE name NOT IN (SELECT name FROM t WHERE k > 0)", ROWS // 1000),
    "join of one large key": (
        f"SELECT count(w.s || y.s) FROM {WIDE} FULL JOIN (SELECT * FROM {WIDE}) y ON w.i % 2 * w.i = y.i - 1",
        ROWS,
    ),
    "materialized WITH query": (
        f"WITH m AS MATERIALIZED (SELECT * FROM {WIDE}) SELECT count(s) FROM (TABLE m UNION ALL TABLE m) x",
        2 * ROWS,
    ),
}

# Aggregates whose state grows. All groups together are several times the limit, but each one fits.
GROWING = {
    "array_agg by groups": (
        f"SELECT sum(cardinality(a)) FROM (SELECT array_agg(s) a FROM {WIDE} GROUP BY i % 200) x",
        ROWS,
    ),
    "string_agg by groups, with HAVING": (
        f"SELECT count(a) FROM (SELECT string_agg(s, ',') a FROM {WIDE} GROUP BY i % 200 HAVING min(i) > 1) x",
        199,
    ),
    "string_agg of a few rows": (
        (
            f"SELECT count(a) FROM (SELECT string_agg(s, ',') FILTER (WHERE i % 1001 = 0) a FROM {WIDE} "
            "GROUP BY i % 100) x"
        ),
        100,
    ),
    "count distinct by many groups": (
        (
            "SELECT sum(a * b) FROM (SELECT count(DISTINCT 'number ' || i) a, count(DISTINCT -i) b "
            "FROM generate_series(1, {n} / 10) i GROUP BY i / 1) x"
        ),
        ROWS // 10,
    ),
}

# Like GROWING, but slow in a debug build.
GROWING_SLOW = {
    "array_agg by groups in parallel": (
        f"SELECT sum(cardinality(a)) FROM (SELECT array_agg(s) a FROM {WIDE_TABLE} GROUP BY k) x",
        ROWS,
    ),
    "array_agg by sorted groups": (
        (f"SELECT sum(cardinality(a)) FROM (SELECT array_agg(s) a FROM {SORTED} GROUP BY half, i % 200) x"),
        ROWS,
    ),
    "array_agg by grouping sets": (
        (
            f"SELECT sum(cardinality(a)) FROM (SELECT array_agg(s) a FROM {WIDE} WHERE i % 2 = 0 "
            "GROUP BY GROUPING SETS (i % 199, i % 211)) x"
        ),
        ROWS,
    ),
    "json_agg by groups": (
        f"SELECT count(a) FROM (SELECT json_agg(s) a FROM {WIDE} WHERE i % 3 = 0 GROUP BY i % 200) x",
        200,
    ),
    "percentile of text by groups": (
        f"SELECT count(p) FROM (SELECT percentile_disc(.5) WITHIN GROUP (ORDER BY s) p FROM {WIDE} GROUP BY i % 200) x",
        200,
    ),
    "count distinct by groups": (
        "SELECT sum(a + b) FROM (SELECT count(DISTINCT name) a, count(DISTINCT id) b FROM t GROUP BY k) x",
        2 * ROWS,
    ),
}

# These may fail with 53200.
BOUNDED = {
    "large value of a subquery": f"SELECT count({ARRAY}[i % 1000 + 1]) FROM generate_series(1, 8000) i",
    "percentile_cont": f"SELECT percentile_cont(0.5) WITHIN GROUP (ORDER BY i) FROM {LONG}",
    "array_agg": f"SELECT cardinality(array_agg(i)) FROM {LONG}",
    "array_agg of text": f"SELECT cardinality(array_agg(s)) FROM {WIDE}",
    "string_agg": f"SELECT length(string_agg(s, ',')) FROM {WIDE}",
    "array_agg by two groups": f"SELECT max(cardinality(a)) FROM (SELECT array_agg(s) a FROM {WIDE} GROUP BY i % 2) x",
    "sort of large groups": (
        f"SELECT count(a) FROM (SELECT array_agg(s) a FROM {WIDE} GROUP BY i % 200 ORDER BY min(i) OFFSET 1) x"
    ),
    "large limit": f"SELECT count(s) FROM (SELECT * FROM {WIDE} ORDER BY i % 977 LIMIT {{n}} / 2) x",
    "window over all rows": f"SELECT max(length(s) + c) FROM (SELECT s, count(*) OVER () c FROM {WIDE}) x",
    "window over many rows": f"SELECT max(c) FROM (SELECT sum(i) OVER () c FROM {LONG}) x",
    "far lag": f"SELECT count(p) FROM (SELECT lag(s, {{n}}) OVER () p FROM {WIDE}) x",
    "array_agg as a window": "SELECT max(cardinality(a)) FROM (SELECT array_agg(id) OVER (ORDER BY id) a FROM t) x",
    "array_agg over all rows": "SELECT max(cardinality(a)) FROM (SELECT array_agg(k) OVER () a FROM t) x",
    "large value beside its items": (
        "SELECT sum(a[u]) FROM (SELECT a, unnest(a)::int u FROM (SELECT array_agg(id) a FROM t WHERE id <= 10000) x) y"
    ),
    "series in the select list": "SELECT sum(g) FROM (SELECT generate_series(1, 9000000) g) x",
    "scroll cursor": f"BEGIN; DECLARE c SCROLL CURSOR FOR SELECT * FROM {WIDE}; MOVE ALL c; COMMIT",
    "held cursor": f"DECLARE c CURSOR WITH HOLD FOR SELECT * FROM {WIDE}; CLOSE c",
}

# Like BOUNDED, but slow in a debug build.
BOUNDED_SLOW = {
    "cross join": "SELECT a.*, b.* FROM t a, t b LIMIT 1",
    "array_agg in order": "SELECT cardinality(array_agg(name ORDER BY v)) FROM t",
    "window with equal rows": (
        f"SELECT max(length(s) + c) FROM (SELECT s, count(*) OVER (ORDER BY i / {{n}}) c FROM {WIDE}) x"
    ),
    "percentile_cont of a table": "SELECT percentile_cont(0.5) WITHIN GROUP (ORDER BY v) FROM t",
    "percentile_disc of text": "SELECT percentile_disc(0.5) WITHIN GROUP (ORDER BY name) FROM t",
    "percentile by few groups": "SELECT percentile_cont(0.5) WITHIN GROUP (ORDER BY v) FROM t GROUP BY k % 2",
    "percentile by many groups": (
        "SELECT max(p) FROM (SELECT percentile_cont(0.5) WITHIN GROUP (ORDER BY v) p FROM t GROUP BY id % 20000) x"
    ),
    "mode": "SELECT mode() WITHIN GROUP (ORDER BY id) FROM t",
    "dense_rank of a value": "SELECT dense_rank(1000000000) WITHIN GROUP (ORDER BY id) FROM t",
    "array_agg by few groups": (
        f"SELECT max(cardinality(a)) FROM (SELECT array_agg(s) a FROM {WIDE} GROUP BY i % 100) x"
    ),
    "array_agg in order by groups": "SELECT count(a) FROM (SELECT array_agg(name ORDER BY v) a FROM t GROUP BY k) x",
    "array_agg distinct by groups": "SELECT count(a) FROM (SELECT array_agg(DISTINCT name) a FROM t GROUP BY k) x",
    "sum distinct by groups": "SELECT sum(DISTINCT v), count(DISTINCT id) FROM t GROUP BY k % 10",
    "array_agg distinct": "SELECT cardinality(array_agg(DISTINCT name)) FROM t",
    "string_agg in order": "SELECT length(string_agg(DISTINCT name, ',' ORDER BY name)) FROM t",
    "json_agg": "SELECT length(json_agg(t)::text) FROM t",
    "jsonb_object_agg": "SELECT length(jsonb_object_agg(name, v)::text) FROM t",
    "count distinct": "SELECT count(DISTINCT name), count(DISTINCT id), sum(DISTINCT v) FROM t",
    "grouping sets": "SELECT count(*), max(s) FROM (SELECT sum(v) s FROM t GROUP BY ROLLUP (k, name)) x",
    "top groups": "SELECT count(*) FROM (SELECT id, max(v) FROM t GROUP BY id ORDER BY 2 DESC LIMIT {n} / 2) x",
    "distinct on": "SELECT count(name) FROM (SELECT DISTINCT ON (id) id, name FROM t ORDER BY id, v) x",
    "moving window": "SELECT max(a) FROM (SELECT sum(k) OVER (ORDER BY id ROWS 10 PRECEDING) a FROM t) x",
    "cume_dist": "SELECT max(a) FROM (SELECT cume_dist() OVER (ORDER BY id) a FROM t) x",
    "nested loop join": f"SELECT length(w.s) FROM {WIDE} JOIN (SELECT s FROM {WIDE}) y ON w.s < y.s LIMIT 1",
    "nested loop join of tables": "SELECT a.name, b.name FROM t a JOIN t b ON a.v < b.v LIMIT 1",
    "union": "SELECT count(*) FROM (SELECT name FROM t UNION SELECT name || 'x' FROM t) x",
    "except all": "SELECT count(*) FROM (SELECT name FROM t EXCEPT ALL SELECT name FROM t WHERE k = 1) x",
    "intersect": "SELECT count(*) FROM (SELECT name FROM t INTERSECT SELECT name FROM t WHERE k > 1) x",
    "recursive union": (
        "WITH RECURSIVE r(i) AS (SELECT id FROM t UNION SELECT i + {n} FROM r WHERE i < 4 * {n}) SELECT count(*) FROM r"
    ),
    "unnest": "SELECT count(u) FROM t, unnest(string_to_array(name, ' ')) u",
    "update": "BEGIN; UPDATE t SET v = v + 1",
    "update from": "BEGIN; UPDATE t SET v = b.v + 1 FROM t b WHERE b.id = t.id",
    "delete returning": "BEGIN; WITH d AS (DELETE FROM t RETURNING *) SELECT count(*) FROM d",
    "merge": "BEGIN; MERGE INTO t USING t s ON s.id = t.id WHEN MATCHED THEN UPDATE SET v = 0",
    "upsert": (
        "BEGIN; CREATE TABLE u (id bigint PRIMARY KEY, name text); INSERT INTO u SELECT id, name "
        "FROM t ON CONFLICT (id) DO UPDATE SET name = 'x'"
    ),
    "for update": (
        "BEGIN; CREATE TABLE l AS TABLE t; ALTER TABLE l ADD PRIMARY KEY (id); "
        "DECLARE c CURSOR FOR SELECT * FROM l FOR UPDATE; MOVE ALL c"
    ),
}


def choose(quick, slow):
    """The names and statements to run."""
    statements = quick | slow if SOAK else quick
    return [(name, case) for name, case in statements.items() if name in CHOSEN or not CHOSEN]


def status_mib(server, field):
    status = Path(f"/proc/{server.process.pid}/status").read_text()
    return int(re.search(rf"{field}:\s*(\d+) kB", status)[1]) >> 10


def measure(server, sql):
    """Returns the result, or None for 53200, and the peak in MiB."""
    db = server.connect()
    try:
        Path(f"/proc/{server.process.pid}/clear_refs").write_text("5")
        try:
            result = db.run(sql)
        except psycopg.errors.OutOfMemory:
            result = None
        return result, status_mib(server, "VmHWM") - status_mib(server, "RssFile")
    finally:
        db.close()


class MemoryLimit(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        unknown = (
            CHOSEN
            - dict(
                choose(
                    STREAMING | GROWING | BOUNDED,
                    SPILLING | GROWING_SLOW | BOUNDED_SLOW,
                )
            ).keys()
        )
        assert not unknown, f"no such statements at this size: {unknown}"
        cls.server = Server(memory_limit=f"{LIMIT_MIB}MiB")
        cls.addClassCleanup(cls.server.close)
        cls.db = cls.server.connect()
        cls.addClassCleanup(cls.db.close)
        cls.db.run(TABLE.format(n=TABLE_ROWS))

    def run_within_limit(self, name, sql):
        result, peak = measure(self.server, sql.format(n=ROWS))
        if CHOSEN:
            print(
                f"{name}: {peak} MiB, {'53200' if result is None else 'succeeded'}",
                flush=True,
            )
        self.assertLessEqual(peak, BOUND_MIB)
        self.assertEqual(self.db.run("SELECT count(*) FROM t"), str(TABLE_ROWS))
        return result

    def test_streaming_and_spilling_operators_succeed(self):
        for name, (sql, expected) in choose(STREAMING | GROWING, SPILLING | GROWING_SLOW):
            with self.subTest(name):
                self.assertEqual(self.run_within_limit(name, sql), str(expected))

    def test_other_operators_stay_within_the_limit(self):
        for name, sql in choose(BOUNDED, BOUNDED_SLOW):
            with self.subTest(name):
                self.run_within_limit(name, sql)


class Results(ServerTest):
    """The code that saves memory returns the right rows when its input has several batches."""

    @classmethod
    def settings(cls):
        return {"result_cache_size": "0"}

    def test_small_batches_are_stored_in_order(self):
        self.db.run(
            "CREATE TABLE g AS SELECT i, 'row number ' || i AS s "
            "FROM generate_series(1, 140000) i, generate_series(1, 1)"
        )
        self.assertEqual(
            self.db.run("SELECT count(*), sum(i) FROM g WHERE s = 'row number ' || i"),
            "140000|9800070000",
        )

    def test_window_partitions_span_batches(self):
        for size in (3, 8192, 10000):
            rows = (
                f"SELECT i, sum(i) OVER (PARTITION BY i / {size}) s "
                f"FROM generate_series(0, {size * (20000 // size) - 1}) i"
            )
            right = f"s = i / {size} * {size} * {size} + {size * (size - 1) // 2}"
            found = self.db.run(f"SELECT count(*) FROM ({rows}) x WHERE {right}")
            self.assertEqual(found, str(size * (20000 // size)))

    def test_text_stays_with_its_row_in_a_running_window(self):
        self.db.run("CREATE TABLE t AS SELECT i, 'a text of row ' || i AS s FROM generate_series(1, 20000) i")
        rows = "SELECT s, lead(i, 100) OVER (ORDER BY i) n FROM t"
        self.assertEqual(
            self.db.run(f"SELECT count(*) FROM ({rows}) x WHERE s = 'a text of row ' || n - 100"),
            "19900",
        )

    def test_percentiles_of_many_chunks(self):
        calls = """percentile_cont(0.25) WITHIN GROUP (ORDER BY -i),
            percentile_cont(0.25) WITHIN GROUP (ORDER BY i DESC),
            percentile_disc(ARRAY[0, 0.5, NULL, 1]) WITHIN GROUP (ORDER BY date '2000-01-01' + i)"""
        found = self.db.run(f"SELECT {calls} FROM generate_series(1, 20000) i")
        self.assertEqual(found, "-15000.25|15000.25|{2000-01-02,2027-05-19,NULL,2054-10-04}")

    def test_nested_loop_join_spills_without_losing_rows(self):
        self.db.run("CREATE TABLE t AS SELECT i FROM generate_series(1, 400000) i")
        self.db.run("SET statement_memory_limit = '2MB'")
        # The right side is estimated to be the larger one, so the join buffers the table.
        right = "(SELECT i FROM generate_series(1, 500000) i WHERE i IN (1, 400000)) b"
        self.assertEqual(
            self.db.run(f"SELECT count(*) FROM t a JOIN {right} ON a.i <= b.i"),
            "400001",
        )

    def test_spilled_groups_equal_those_in_memory(self):
        self.db.run(
            "CREATE TABLE t AS SELECT i, i / 9000 AS part, nullif(i % 300, 7) AS k, "
            "CASE WHEN i % 11 > 0 THEN repeat('text ', 40) || i % 1700 END AS s FROM generate_series(1, 20000) i"
        )
        calls = """count(DISTINCT s) a, count(DISTINCT s) FILTER (WHERE i % 7 = 0) b, sum(DISTINCT i % 9) c, avg(i) d,
            md5(string_agg(s, ',' ORDER BY i)) e, cardinality(array_agg(s) FILTER (WHERE k > 5)) f,
            percentile_disc(0.5) WITHIN GROUP (ORDER BY s) g"""
        for source, keys in (
            ("t", "k"),
            ("t", "GROUPING SETS (k, i % 200)"),
            ("(SELECT * FROM t ORDER BY part) o", "part, k"),
        ):
            with self.subTest(keys):
                query = f"SELECT k, {calls} FROM {source} GROUP BY {keys}"
                self.db.run("RESET ALL")
                expected = sorted(self.db.rows(query), key=str)
                self.db.run("SET statement_memory_limit = '12MB'")
                self.assertEqual(sorted(self.db.rows(query), key=str), expected)
                self.db.run("SET temp_file_limit = '1kB'")
                self.assertIn("53400", self.db.error(query))

    def test_groups_with_a_null_first_key_are_split_again(self):
        # The groups of one file are still larger than the limit.
        self.db.run("SET statement_memory_limit = '2MB'")
        rows = "SELECT nullif(i, i) AS k, i, repeat('x', 2000) || i AS s FROM generate_series(1, 24000) i"
        query = f"SELECT sum(cardinality(a)) FROM (SELECT array_agg(s) a FROM ({rows}) w GROUP BY k, i % 600) x"
        self.assertEqual(self.db.run(query), "24000")

    def test_many_spilled_groups_equal_those_in_memory(self):
        self.db.run(
            "CREATE TABLE t AS SELECT i, nullif(i % 3, 0) AS k, repeat('long text ', 10) || i % 50000 AS s "
            "FROM generate_series(1, 110000) i"
        )
        for keys, calls in [("k, s", "sum(i), max(s)"), ("k", "count(DISTINCT s), count(*)")]:
            with self.subTest(calls):
                query = f"SELECT {keys}, {calls} FROM t GROUP BY {keys}"
                self.db.run("RESET ALL")
                expected = Counter(self.db.rows(query))
                self.db.run("SET statement_memory_limit = '8MB'")
                self.assertEqual(Counter(self.db.rows(query)), expected)
                self.db.run("SET temp_file_limit = '1kB'")
                self.assertIn("53400", self.db.error(query))

    def test_distinct_texts_are_counted_by_group(self):
        rows = """SELECT i % 3 AS k, CASE WHEN i % 3 > 0 AND i % 5 > 0 THEN 'a longer text ' || i % 50 END AS s, i
            FROM generate_series(1, 300) i"""
        self.db.run(f"CREATE TABLE t AS {rows}")
        calls = "count(DISTINCT s), count(DISTINCT s) FILTER (WHERE i < 10), count(DISTINCT s::bytea)"
        for mode in ("off", "regress"):
            self.db.run(f"SET force_parallel_mode = {mode}")
            found = self.db.run(f"SELECT k, {calls} FROM t GROUP BY ROLLUP (k) ORDER BY k")
            self.assertEqual(found, "0|0|0|0\n1|40|3|40\n2|40|2|40\n|40|5|40")
            found = self.db.run(f"SELECT k, {calls} FROM t GROUP BY k ORDER BY k")
            self.assertEqual(found, "0|0|0|0\n1|40|3|40\n2|40|2|40")
            self.assertEqual(
                self.db.run(f"SELECT k, {calls} FROM t WHERE i < 0 GROUP BY ROLLUP (k)"),
                "|0|0|0",
            )

    def test_groups_of_sorted_rows_stay_in_order(self):
        for size in (3, 8192, 10000):
            rows = f"SELECT i, i / {size} AS part FROM generate_series(0, 19999) i ORDER BY 2"
            query = f"SELECT part, cardinality(array_agg(i)) FROM ({rows}) o GROUP BY part, i % 2 ORDER BY part"
            found = [(int(part), int(count)) for part, count in self.db.rows(query)]
            groups = Counter((i // size, i % 2) for i in range(20000))
            self.assertEqual([part for part, _ in found], sorted(part for part, _ in groups))
            self.assertEqual(
                sorted(found),
                sorted((part, count) for (part, _), count in groups.items()),
            )
