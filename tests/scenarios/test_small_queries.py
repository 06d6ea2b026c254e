"""Texts that share a plan, and small plans that skip the physical planner, return what the ordinary path returns.

The reference for each query is the same text with a new comment inside, which no cache has seen.
"""

import itertools
import re
import threading

from harness import SOAK, ServerTest, wait_for
from psycopg.pq import DiagnosticField, ExecStatus

COMMENTS = itertools.count()
ERROR_FIELDS = (DiagnosticField.SQLSTATE, DiagnosticField.MESSAGE_PRIMARY, DiagnosticField.STATEMENT_POSITION)
TABLE = """CREATE TABLE m (id bigint PRIMARY KEY, at timestamptz, ts timestamp, day date,
    host text, code char(3), small smallint,
    n integer, v float8, price numeric(10,2), tag uuid)"""
ROWS = """INSERT INTO m SELECT i, timestamptz '2026-06-01 00:00+00' + i * interval '10 s',
    timestamp '2026-06-01' + i * interval '10 s',
    date '2026-06-01' + (i / 8640)::int, CASE WHEN i % 11 > 0 THEN 'host''s ' || i % 5 END,
    'c' || i % 3, i % 100, nullif(i % 7, 3),
    i % 64 / 4.0, i % 1000 / 100.0, md5((i % 4)::text)::uuid FROM generate_series({}, {}::bigint) i"""
PANEL = """SELECT date_trunc('minute', at) AS time, count(*), avg(v) FROM m
    WHERE at BETWEEN '2026-06-{}Z' AND '2026-06-{}Z' GROUP BY 1 ORDER BY 1"""
WINDOWS = [(f"01T{hour:02}:10:00", f"01T{hour:02}:14:30.5") for hour in range(4)]


def outcome(result):
    """The columns and rows of a result, or its error."""
    if result.status == ExecStatus.FATAL_ERROR:
        return ("error", *(result.error_field(field) for field in ERROR_FIELDS))
    columns = range(result.nfields)
    described = [(result.fname(n), result.ftype(n), result.fmod(n), result.ftable(n)) for n in columns]
    return ("rows", described, [[result.get_value(row, n) for n in columns] for row in range(result.ntuples)])


def commented(sql, comment):
    """All comments have one length, so that error positions agree."""
    return re.sub("SELECT", f"SELECT/*{comment:>8}*/", sql, count=1).encode()


class SmallQueries(ServerTest):
    @classmethod
    def settings(cls):
        return {"result_cache_size": "0"}

    def setUp(self):
        super().setUp()
        self.db.run(TABLE)
        self.db.run(ROWS.format(0, 1999))
        self.comment = next(COMMENTS)

    def count(self, name):
        return int(
            re.search(rf"^sightline_{name}_total (\d+)", self.server.http("/metrics")[1].decode(), re.MULTILINE)[1]
        )

    def counts(self):
        return self.count("shared_plan_queries"), self.count("direct_queries")

    def send(self, sql, comment, db=None, extended=False):
        wire, text = (db or self.db).raw.pgconn, commented(sql, comment)
        return outcome(wire.exec_params(text, []) if extended else wire.exec_(text))

    def compare(self, sql, db=None, extended=False):
        found = self.send(sql, self.comment, db, extended)
        self.assertEqual(found, self.send(sql, next(COMMENTS), db), sql)
        return found

    def warm(self, pattern, values, db=None):
        """Sends three texts, after which a plan is shared if it can be."""
        for value in values[:3]:
            (db or self.db).raw.pgconn.exec_(commented(pattern.format(*value), self.comment))

    def check(self, pattern, values, db=None, extended=False):
        """Compares all but the first two texts. Returns how many shared a plan, and how many ran directly."""
        self.warm(pattern, values, db)
        before, texts = self.counts(), [pattern.format(*value) for value in values[2:]]
        results = [self.send(sql, self.comment, db, extended) for sql in texts]
        # Before the references: one is planned twice, and then runs directly, if a commit comes in between.
        counts = tuple(now - then for now, then in zip(self.counts(), before, strict=True))
        for sql, found in zip(texts, results, strict=True):
            self.assertEqual(found, self.send(sql, next(COMMENTS), db), sql)
        return counts

    def test_dashboard_conditions_share_a_direct_plan(self):
        numbers = [(n,) for n in (3, 14, 15, 92)]
        times = [(f"2026-06-01 0{n}:00:00",) for n in range(4)]
        totals = "SELECT count(*), sum(price), min(host), max(v) FROM m WHERE "
        for pattern, values in [
            (PANEL, WINDOWS),
            (PANEL.replace("date_trunc('minute', at)", "floor(extract(epoch FROM at) / 60) * 60"), WINDOWS),
            (PANEL.replace("date_trunc('minute', at)", "time_bucket('2 min', at)") + " DESC LIMIT 2 OFFSET 1", WINDOWS),
            (
                totals
                + "ts >= timestamp '2026-06-01' + {0} * interval '1 minute' "
                + "AND ts < '2026-06-01'::date + ({0} + 9) * interval '1 min'",
                numbers,
            ),
            (totals + "at >= to_timestamp(17802720{0:02}) AND at < to_timestamp(17802729{0:02}.5)", numbers),
            (totals + "at < timestamp with time zone '{}+02'", times),
            (totals + "ts > CAST('{}' AS timestamp) AND day <= date '2026-06-02'", times),
            (totals + "at > now() - interval '{} years'", numbers),
            (totals + "id >= {0} AND id <= 1{0} AND n <> -{0}", numbers),
            (totals + "v < {}.25 AND (n = 1 OR n IS NULL)", numbers),
            (totals + "host IN ('host''s {}', 'a', 'b', 'c', 'host''s 4')", [(n,) for n in range(4)]),
            (
                "SELECT host, count(DISTINCT n), count(*) FILTER (WHERE v > 3) FROM m "
                + "WHERE id < {0}0 GROUP BY 1 HAVING count(*) > {0} ORDER BY 1",
                numbers,
            ),
            ("SELECT DISTINCT n FROM (SELECT * FROM m WHERE id > {}) s ORDER BY n NULLS FIRST", numbers),
            ("SELECT n, id FROM m WHERE id < {} ORDER BY n", numbers),
        ]:
            with self.subTest(pattern):
                self.assertEqual(self.check(pattern, values), (2, 2))

    def test_extended_protocol_shares_too(self):
        self.assertEqual(self.check(PANEL, WINDOWS, extended=True), (2, 2))
        self.assertEqual(self.compare(PANEL.format("31T00:00:00", "01T00:00:00"), extended=True)[1], b"22008")

    def test_joins_share_a_direct_plan(self):
        pattern = "SELECT a.host, count(*) FROM m a JOIN m b ON a.id = b.small WHERE a.id < {} GROUP BY 1 ORDER BY 1"
        self.assertEqual(self.check(pattern, [(5,), (6,), (7,), (8,)]), (2, 2))

    def test_series_share_a_direct_plan(self):
        start = "timestamptz '2026-06-01 0{0}:00+00'"
        series = f"generate_series({start}, {start} + interval '20 min', interval '5 min') AS s"
        window = f"at >= {start} AND at < {start} + interval '12 min'"
        for pattern in [
            f"SELECT s, count(id) FROM {series} LEFT JOIN m ON date_trunc('minute', at) = s AND {window} GROUP BY 1",
            f"SELECT s, sum(n) FROM {series} LEFT JOIN m ON at BETWEEN s AND s + interval '1 min' GROUP BY 1",
            "SELECT s, max(id) FROM generate_series(8, 0, -2) s LEFT JOIN m ON n = s AND id < 1{0} GROUP BY 1",
            "SELECT s - now(), count(id) FROM generate_series(now() - interval '1 day', now(), '1 hour') s "
            "LEFT JOIN m ON at = s AND id > {0} GROUP BY 1",
        ]:
            with self.subTest(pattern):
                counts = self.check(pattern + " ORDER BY 1", [(n,) for n in range(4)])
                self.assertEqual(counts, (0, 0) if "s - now()" in pattern else (2, 2))

    def test_a_series_follows_the_clock_and_the_time_zone(self):
        sql = (
            "SELECT count(*), count(id) FROM generate_series(now() - interval '1 day', now(), '1 hour') s "
            "LEFT JOIN m ON at = s AND at <= now()"
        )
        before = self.count("direct_queries")
        for n in range(1, 5):
            self.db.run(f"BEGIN; INSERT INTO m (id, at) VALUES (-{n}, now())")
            self.assertEqual(self.db.run(sql), "25|1")
            self.db.run("COMMIT")
        self.assertGreaterEqual(self.count("direct_queries") - before, 3)
        self.db.run("SET TimeZone = 'Europe/Berlin'")
        pattern = (
            "SELECT s, id FROM generate_series(timestamptz '2026-03-2{}', timestamptz '2026-04-01', '1 day') s "
            "LEFT JOIN m ON at = s ORDER BY 1"
        )
        self.assertEqual(self.check(pattern, [(n,) for n in range(4)]), (2, 2))
        self.assertEqual(self.compare(pattern.replace("03-2{}", "05-01"))[2], [])

    def test_joins_of_every_kind(self):
        self.db.run(
            "CREATE TABLE d AS SELECT id, nullif(id % 9, 4) AS k, host, price, v, tag, ARRAY[id] AS list "
            "FROM m LIMIT 30"
        )
        conditions = [
            "a.n = d.k",
            "a.host = d.host AND a.n = d.k",
            "a.n IS NOT DISTINCT FROM d.k",
            "a.v = -d.v",
            "a.price = d.price AND a.id + d.id > 9",
            "a.tag = d.tag AND a.n <> d.k",
            "a.n > d.k",
            "a.id >= d.k AND a.id < d.k + 3",
            "d.host <= a.host AND a.id % 2 = 0",
            "a.n = d.k OR a.id = d.id",
            "true",
        ]
        left = "(SELECT * FROM m WHERE id < {}) a"
        joins = [
            f"SELECT a.id, d.id, list FROM {left} {kind} JOIN d ON @ ORDER BY 1, 2" for kind in ("", "LEFT", "RIGHT")
        ]
        joins += [f"SELECT a.id FROM {left} WHERE {no} EXISTS (SELECT FROM d WHERE @) ORDER BY 1" for no in ("", "NOT")]
        patterns = [join.replace("@", condition) for join in joins for condition in conditions[:-1]]
        patterns += [joins[1].replace("LEFT", "FULL").replace("@", conditions[n]) for n in (0, 1, 4, -1)]
        for pattern in patterns if SOAK else patterns[::3]:
            with self.subTest(pattern):
                self.assertEqual(self.check(pattern, [(5,), (6,), (7,), (0,), (45,)]), (3, 3))

    def test_joins_that_the_planner_runs(self):
        for pattern in [
            "SELECT count(*) FROM m WHERE id < {} AND small NOT IN (SELECT n FROM m)",
            "SELECT count(*) FROM m a JOIN m b ON a.n = b.n WHERE a.id > {}",
            "SELECT count(*) FROM m a JOIN m b ON a.id / b.n = b.id WHERE a.id < {}",
        ]:
            with self.subTest(pattern):
                self.assertEqual(self.check(pattern, [(5,), (6,), (7,), (8,)])[1], 0)

    def test_limits_as_parameters(self):
        sql = "SELECT id FROM m WHERE n = 1 ORDER BY id DESC LIMIT {} OFFSET {}"
        self.db.run("PREPARE page (bigint, bigint) AS " + sql.format("$1", "$2"))
        wire, before = self.db.raw.pgconn, self.count("direct_queries")
        for values in [(1, 1), (2, 2), (3, 0), (0, 0), ("NULL", 280), (2, "NULL"), (2**63 - 1, 283), (-1, 0), (1, -1)]:
            found = outcome(wire.exec_("EXECUTE page ({}, {})".format(*values).encode()))
            self.assertEqual(found[:3], outcome(wire.exec_(commented(sql.format(*values), next(COMMENTS))))[:3], values)
        self.assertGreaterEqual(self.count("direct_queries") - before, 6)

    def test_other_literals_stay_in_the_key(self):
        for pattern, values in [
            ("SELECT {} FROM m WHERE id < 2", ["1", "2", "3", "4"]),
            ("SELECT n, id FROM m WHERE id < 9 ORDER BY {}, id LIMIT 4", ["1", "2", "1", "3"]),
            ("SELECT id FROM m WHERE id < 9 ORDER BY id LIMIT {}", ["1", "2", "3", "4"]),
            (
                "SELECT date_trunc('{}', ts), count(*) FROM m WHERE id < 9 GROUP BY 1 ORDER BY 1",
                ["day", "hour", "minute", "x"],
            ),
            ("SELECT count(*) FROM m WHERE code = '{}'", ["c0", "c1", "c2 ", "c1  x"]),
            ("SELECT count(*) FROM m WHERE host LIKE '{}'", ["a", "b", "%1", "_"]),
            ("SELECT count(*) FROM m WHERE 'All' = '{}' OR id = 1", ["a", "b", "All", "c"]),
            ("SELECT count(*) FROM m WHERE host = E'host\\'s {}'", ["0", "1", "2", "3"]),
            ("SELECT count(*) FROM m WHERE id < 5 -- {}\n AND true", ["0", "1", "'", "3"]),
            ("SELECT count(*) FROM m WHERE ts < timestamp '2026-06-01' + interval '{}' minute", ["1", "2", "3", "4"]),
            ("SELECT count(*) FROM m WHERE v > 1.55::numeric(5, {})", ["0", "1", "2", "3"]),
        ]:
            with self.subTest(pattern):
                self.assertEqual(self.check(pattern, [(value,) for value in values])[0], 0)

    def test_values_at_their_limits_and_bad_values(self):
        integers = [
            "0",
            "-1",
            "32768",
            "2147483647",
            "2147483648",
            "-2147483648",
            "9223372036854775807",
            "9223372036854775808",
            "1.5",
            "NULL",
        ]
        times = [
            "infinity",
            "-infinity",
            "epoch",
            "today",
            "2026-06-01 02:00+02",
            "0001-01-01 BC",
            "2026-02-30",
            "",
            "x",
        ]
        step = 1 if SOAK else 3
        for condition, good, others in [
            ("id <= {}", "123", integers),
            ("small >= {}", "123", integers[2::step]),
            ("price > {}", "123", integers[::step]),
            ("id < {} + 2147483000", "123", ["647", "648"]),
            ("id < 1000 / {}", "123", ["7", "0"]),
            ("10 / n > {}", "123", ["4"]),
            ("n <> 0 AND 10 / n > {}", "123", ["4"]),
            ("(n = 0 OR 10 / n > {})", "123", ["4"]),
            ("n = '{}'", "123", [" 4 ", "4.0", "99999999999", "x"]),
            ("v >= '{}'", "123", ["NaN", "-0", "-Infinity", "1e999"]),
            ("at <= '{}'", ["2026-06-01", "2026-06-02", "2026-06-03"], times),
            ("ts <= '{}'", ["2026-06-01", "2026-06-02", "2026-06-03"], times[1::step]),
            ("day >= '{}'", ["2026-06-01", "2026-06-02", "2026-06-03"], times[1::step]),
            ("at < to_timestamp({})", ["3000000001", "3000000002", "3000000003"], ["9223372036854775807"]),
            ("host >= '{}'", "abc", ["", "host''s 3", "now", "\\", "中文", "--", "$1", ";"]),
            ("tag = '{}'", [f"{n:032}" for n in range(3)], ["c4ca4238-a0b9-2382-0dcc-509a6f75849b", "x"]),
        ]:
            with self.subTest(condition):
                self.check(
                    "  SELECT count(*), max(id) FROM m WHERE " + condition + ";",
                    [(value,) for value in [*good, *others]],
                )

    def test_lookups_by_key(self):
        self.db.run("DELETE FROM m WHERE id = 7")
        self.assertEqual(self.check("SELECT * FROM m WHERE id = {}", [(n,) for n in (1, 2, 3, 7, 1999, 2000)]), (4, 0))
        self.db.run("BEGIN; UPDATE m SET host = 'new' WHERE id = 5")
        self.assertIn(b"new", self.compare("SELECT * FROM m WHERE id = 5")[2][0])
        self.db.run("ROLLBACK; ALTER TABLE m DROP COLUMN host")
        self.assertEqual(len(self.compare("SELECT * FROM m WHERE id = 6")[1]), 10)

    def test_parts_hot_rows_and_deleted_rows(self):
        self.db.run(ROWS.format(2000, 19999))
        self.db.run("OPTIMIZE TABLE m")
        self.db.run(ROWS.format(20000, 20099))
        self.db.run("DELETE FROM m WHERE id % 10 = 3")
        self.db.run("ALTER TABLE m ADD COLUMN extra integer DEFAULT 2")
        pattern = (
            "SELECT host, count(*), sum(extra), min(id), max(id) FROM m "
            "WHERE id >= {} AND id <= {} GROUP BY 1 ORDER BY 1"
        )
        ranges = [
            (1, 2),
            (2, 4),
            (3, 6),
            (8191, 8191),
            (8192, 8192),
            (8100, 16400),
            (19990, 20010),
            (20099, 30000),
            (9, 1),
        ]
        wait_for(lambda: self.check(pattern, ranges[:3]) == (1, 1))
        self.assertEqual(self.check(pattern, ranges), (7, 7))
        self.db.run(
            "BEGIN; DELETE FROM m WHERE id = 8192;"
            + ROWS.format(20100, 20100).replace(
                "INTO m", "INTO m (id, at, ts, day, host, code, small, n, v, price, tag)"
            )
        )
        self.assertEqual(self.compare(pattern.format(8192, 8192))[2], [])
        self.assertEqual(len(self.compare(pattern.format(20100, 30000))[2]), 1)
        self.db.run("ROLLBACK")

    def test_many_rows_go_to_the_planner(self):
        self.db.run("CREATE TABLE big AS SELECT i FROM generate_series(1, 120000) i")
        self.assertEqual(self.check("SELECT count(*), sum(i) FROM big WHERE i > {}", [(1,), (2,), (3,), (4,)]), (2, 0))

    def test_definitions_settings_and_tenants(self):
        pattern, values = (
            "SELECT count(*), max(ts) FROM m WHERE ts < '2026-06-01 0{}:00+01'",
            [(n,) for n in range(1, 5)],
        )
        for change in [
            "SET TimeZone = 'UTC'",
            "ALTER TABLE m ALTER COLUMN ts TYPE timestamptz",
            "SET TimeZone = 'Asia/Shanghai'",
            "CREATE SCHEMA s; CREATE TABLE s.m AS SELECT ts::text FROM m WHERE id < 9; SET search_path = s, public",
            "RESET search_path; CREATE TEMPORARY TABLE m AS SELECT ts FROM m WHERE id < 3",
            "DROP TABLE m; ALTER TABLE m RENAME COLUMN ts TO gone",
        ]:
            with self.subTest(change):
                self.db.run(change)
                self.compare(pattern.format(5))
                self.check(pattern, values)
        other = self.server.connect()
        self.addCleanup(other.close)
        self.assertEqual(self.compare(pattern.format(6), other)[1], b"42P01")

    def test_a_temporary_table_is_private(self):
        other = self.server.connect(self.tenant)
        self.addCleanup(other.close)
        other.run("CREATE TEMPORARY TABLE m (id bigint PRIMARY KEY); INSERT INTO m VALUES (9)")
        pattern, values = "SELECT * FROM m WHERE id = {}", [(n,) for n in (1, 2, 3, 4)]
        self.assertEqual(self.check(pattern, values)[0], 2)
        self.assertEqual(self.compare(pattern.format(9), other)[2], [[b"9"]])

    def test_privileges(self):
        self.db.run("CREATE ROLE reader; GRANT SELECT ON m TO reader")
        reader = self.server.connect(self.tenant)
        self.addCleanup(reader.close)
        reader.run("SET ROLE reader")
        patterns = ["SELECT max(host) FROM m WHERE id < {}", "SELECT host FROM m WHERE id = {}"]
        for pattern in patterns:
            self.assertEqual(self.check(pattern, [(1,), (2,), (3,), (4,)], reader)[0], 2)
        for n, change in enumerate(["REVOKE SELECT ON m FROM reader", "GRANT SELECT (id) ON m TO reader"]):
            self.db.run(change)
            for pattern in patterns:
                self.check(pattern, [(10 * n + k,) for k in (11, 12, 13)])
                for key in (14, 15, 16):
                    self.assertEqual(self.compare(pattern.format(10 * n + key), reader)[1], b"42501")

    def test_an_error_fails_the_transaction(self):
        self.warm(PANEL, WINDOWS)
        wire = self.db.raw.pgconn
        self.db.run("BEGIN")
        self.assertEqual(outcome(wire.exec_(commented(PANEL.format("x", "y"), self.comment)))[0], "error")
        self.assertEqual(self.compare(PANEL.format(*WINDOWS[3]))[1], b"25P02")
        self.db.run("ROLLBACK")
        self.assertEqual(self.compare(PANEL.format(*WINDOWS[3]))[0], "rows")

    def test_now_advances(self):
        sql = "SELECT count(*) FROM m WHERE id < 0 AND at <= now()"
        # Not counted: after a commit or a pause, a first run is planned twice, and then runs directly too.
        self.assertEqual(self.db.run(sql), "0")
        before = self.count("direct_queries")
        for n in range(1, 5):
            self.db.run(f"INSERT INTO m (id, at) VALUES (-{n}, now())")
            self.assertEqual(self.db.run(sql), str(n))
        self.assertEqual(self.count("direct_queries") - before, 4)

    def test_prepared_statements_run_directly(self):
        self.db.run(
            "PREPARE p (bigint, text, integer[]) AS SELECT count(*), sum(v) FROM m "
            "WHERE id < $1 AND host <> $2 AND n = ANY ($3)"
        )
        wire, plain = (
            self.db.raw.pgconn,
            "SELECT count(*), sum(v) FROM m WHERE id < {} AND host <> {} AND n = ANY ({}::integer[])",
        )
        before = self.count("direct_queries")
        for values in [
            ("5", "'a'", "'{1}'"),
            ("50", "'a'", "'{1,2}'"),
            ("500", "'host''s 1'", "'{2,NULL}'"),
            ("NULL", "'a'", "'{1}'"),
            ("9", "NULL", "NULL"),
        ]:
            expected = outcome(wire.exec_(commented(plain.format(*values), next(COMMENTS))))
            self.assertEqual(outcome(wire.exec_(f"EXECUTE p ({', '.join(values)})".encode())), expected)
        self.assertGreaterEqual(self.count("direct_queries") - before, 3)

    def test_activity_and_statistics_show_the_text(self):
        pattern = "SELECT max(id) AS shown FROM m WHERE id < {} AND n > -1"
        before = self.count("shared_plan_queries")
        for n in range(5):
            self.db.run(f"/* before */ {pattern.format(n)} ;")
        self.assertEqual(self.count("shared_plan_queries") - before, 3)
        other = self.server.connect(self.tenant)
        self.addCleanup(other.close)
        self.assertEqual(
            other.run(f"SELECT query FROM pg_stat_activity WHERE pid = {self.db.raw.info.backend_pid}"),
            pattern.format(4),
        )
        counted = other.rows("SELECT query, calls FROM pg_stat_statements WHERE query LIKE '% AS sh' || 'own %'")
        self.assertEqual(counted, [("SELECT max(id) AS shown FROM m WHERE id < $1 AND n > $2", "5")])

    def test_sessions_share_concurrently(self):
        wrong = []

        def ask(first):
            db = self.server.connect(self.tenant)
            for n in range(first, 80, 4):
                if db.run(f"SELECT count(*) AS concurrent FROM m WHERE id < {n}") != str(n):
                    wrong.append(n)
            db.close()

        threads = [threading.Thread(target=ask, args=(n,)) for n in range(4)]
        before = self.count("shared_plan_queries")
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        self.assertEqual(wrong, [])
        self.assertGreater(self.count("shared_plan_queries") - before, 60)


class Results(ServerTest):
    def test_shared_texts_use_the_result_cache_until_a_write(self):
        def hits():
            return int(
                re.search(
                    r"^sightline_result_cache_hits_total (\d+)", self.server.http("/metrics")[1].decode(), re.MULTILINE
                )[1]
            )

        self.db.run("CREATE TABLE t AS SELECT i FROM generate_series(1, 9) i")
        for n in (1, 2, 3, 4, 5, 4, 5):
            self.assertEqual(self.db.run(f"SELECT count(*) FROM t WHERE i <= {n}"), str(n))
        self.assertEqual(hits(), 2)
        self.db.run("INSERT INTO t VALUES (0)")
        self.assertEqual(self.db.run("SELECT count(*) FROM t WHERE i <= 4"), "5")
        self.assertEqual(hits(), 2)
