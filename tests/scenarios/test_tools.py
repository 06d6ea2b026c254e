"""What BI tools and migrations rely on: readable errors, column origins, and objects that follow a changed table."""

import re

from harness import ServerTest

# Debug output of Rust values, Arrow's type names, and words of the planner.
INTERNALS = re.compile(
    r"\w \{ \w+:|\b[A-Z][a-z]+\w*\(|\b(U?Int\d+|Float\d+|Utf8\w*|Date32|Boolean|Decimal\d+|Binary|[Ss]truct)\b"
    r"|DataFusion|Arrow|sqltorel|ExprPlanner|[Pp]hysical|[Ll]ogical (plan|expr)|XX000|[\x01-\x03]|metadata|\"UTC"
)

WRONG = """
SELECT * FROM create_hypertable('t', 'time', chunk_time_interval => interval '7 days')
SELECT * FROM generate_series(start => 1, stop => 3)
SELECT * FROM nosuch(a => 1)
SELECT * FROM generate_series(*)
SELECT * FROM t PIVOT (sum(b) FOR s IN ('x')) p
SELECT * FROM JSON_TABLE('[]', '$[*]' COLUMNS (a int PATH '$.a')) x
SELECT * FROM t CROSS APPLY generate_series(1, i) g
SELECT s REGEXP 'a' FROM t
SELECT s @@ 'a' FROM t
SELECT !! s FROM t
SELECT B'101'
SELECT X'1G'
SELECT CONVERT(s USING utf8) FROM t
SELECT i IN UNNEST(a) FROM t
SELECT INTERVAL (i + 1) DAY FROM t
SELECT t.j.a.b FROM t
SELECT count(a.b.c.d.*) FROM t
SELECT t + 1 FROM t
SELECT t || t FROM t
SELECT t @> t FROM t
SELECT ~ t FROM t
SELECT t::bytea FROM t
SELECT ARRAY[t]::int FROM t
SELECT ARRAY[t] & 1 FROM t
SELECT sum(t) FROM t
SELECT t IN (1, t) FROM t
SELECT lag(t, 1, 1) OVER () FROM t
DELETE FROM t WHERE t
SELECT time_bucket('1 day', at) = i FROM t
SELECT time_bucket('1 day', at) IS TRUE FROM t
SELECT NOT time_bucket('1 day', at) FROM t
SELECT 1 FROM t JOIN t u ON time_bucket('1 day', t.at)
SELECT count(*) FILTER (WHERE time_bucket('1 day', at)) FROM t
SELECT 1 FROM t LIMIT time_bucket('1 day', now())
VALUES (time_bucket('1 day', now())), (true)
""".strip().splitlines()


class Messages(ServerTest):
    def test_errors_show_no_internals(self):
        self.db.run("CREATE TABLE t (i int, s text, at timestamptz, a int[], j jsonb, b bool, n numeric)")
        self.db.run("INSERT INTO t VALUES (1, 'x', now(), '{1}', '{}', true, 1)")
        for sql in WRONG:
            with self.subTest(sql):
                self.assertNotRegex(self.db.error(sql), INTERNALS)
        self.assertIn("timestamp with time zone = integer", self.db.error("SELECT time_bucket('1 day', at) = i FROM t"))
        self.assertEqual(self.db.error("SELECT t::bytea FROM t"), "42846 cannot cast type record to bytea")

    def test_text_of_the_user_stays_in_an_error(self):
        error = self.db.error("SELECT s::int FROM (VALUES ('Int64(Some { a: 1 })')) v(s)")
        self.assertEqual(error, '22P02 invalid input syntax for type integer: "Int64(Some { a: 1 })"')

    def test_timescale_functions_name_their_replacement(self):
        for sql, hint in [
            ("SELECT * FROM set_chunk_time_interval('t', chunk_time_interval => interval '7 days')", "PARTITION BY"),
            ("SELECT add_dimension('t', by_range('time'))", "PARTITION BY"),
            ("SELECT public.drop_chunks('t', older_than => interval '1 day')", "retention = "),
        ]:
            self.assertRegex(self.db.error(sql), f"^42883 function .* does not exist .*{hint}")

    def test_failing_row_has_the_style_of_the_session(self):
        self.db.run("CREATE TABLE t (at timestamptz, d date, n int NOT NULL CHECK (n > 0))")
        self.db.run("SET TIME ZONE 'America/New_York'; SET DateStyle = ISO")
        for value in ("0", "null"):
            error = self.db.error(f"INSERT INTO t VALUES ('2025-01-01 12:00Z', '2025-01-02', {value})")
            self.assertIn(f"Failing row contains (2025-01-01 07:00:00-05, 2025-01-02, {value}).", error)

    def test_foreign_key_warns(self):
        severities = []
        self.db.raw.add_notice_handler(lambda notice: severities.append(notice.severity))
        self.db.run("CREATE TABLE p (id int PRIMARY KEY); CREATE TABLE c (p int REFERENCES p)")
        self.assertEqual(severities, ["WARNING"])
        self.assertIn('"c_p_fkey" is not enforced', self.db.notices[0])


class Drivers(ServerTest):
    def test_set_config_reaches_the_next_statement_of_a_message(self):
        self.db.run("CREATE SCHEMA other; CREATE TABLE other.same AS SELECT 'x'; CREATE TABLE same AS SELECT 1")
        self.assertEqual(self.db.run("SELECT set_config('search_path', 'other', true); SELECT * FROM same"), "x")
        self.assertEqual(self.db.run("SELECT * FROM same"), "1")

    def test_columns_keep_their_origin(self):
        self.db.run("CREATE TABLE t (x int, id serial); CREATE TABLE u (id int); CREATE VIEW v AS SELECT id FROM t")
        names = dict(self.db.rows("SELECT oid, relname FROM pg_class"))
        for sql, expected in [
            ("SELECT s.id FROM (SELECT id FROM t) s", ("t", 2)),
            ("SELECT k FROM (SELECT * FROM (SELECT id AS k FROM t WHERE x > 0 LIMIT 5) a) b ORDER BY 1", ("t", 2)),
            ("WITH c AS (SELECT id, count(*) FROM t GROUP BY id) SELECT c.id FROM u JOIN c ON true", ("t", 2)),
            ("SELECT t.id FROM (SELECT id FROM u) t", ("u", 1)),
            ("SELECT id FROM v", ("v", 1)),
            ("SELECT x.id FROM v x", ("v", 1)),
            ("SELECT id FROM (SELECT id + 1 AS id FROM t) s", (None, 0)),
            ("SELECT id FROM (SELECT id FROM t UNION ALL SELECT id FROM u) s", (None, 0)),
        ]:
            result = self.db.raw.execute(sql).pgresult
            self.assertEqual((names.get(str(result.ftable(0))), result.ftablecol(0)), expected, sql)

    def test_time_bucket_takes_parameters(self):
        time = "timestamptz '2025-03-30 23:30Z'"
        for arguments, values, expected in [
            (f"%s, {time}, %s", ["1 day", "Europe/Berlin"], "2025-03-30 22:00:00+00"),
            (f"'1 day', {time}, origin => %s", ["2025-01-01 06:00Z"], "2025-03-30 06:00:00+00"),
            (f"'1 day', {time}, \"offset\" => %s", ["2 hours"], "2025-03-30 02:00:00+00"),
        ]:
            # A prepared statement is planned again, with the types that were inferred.
            for prepare in (False, True, True):
                cursor = self.db.raw.execute(f"SELECT time_bucket({arguments})::text", values, prepare=prepare)
                self.assertEqual(cursor.fetchone(), (expected,))
        self.db.run("CREATE TABLE t (at timestamptz)")
        self.db.raw.execute(f"INSERT INTO t SELECT time_bucket(%s, {time})", ["1 hour"])
        self.db.raw.execute("UPDATE t SET at = time_bucket(%s, at)", ["1 day"])
        self.assertEqual(self.db.run("TABLE t"), "2025-03-30 00:00:00+00")

    def test_sys_is_reachable_but_not_listed(self):
        self.assertEqual(self.db.run("SELECT count(*) >= 0 FROM pg_stat_statements"), "t")
        self.assertEqual(self.db.run("SELECT count(*) FROM sys.alerts"), "0")
        visible = "SELECT pg_table_is_visible('sys.pg_stat_statements'::regclass)"
        self.assertEqual(self.db.run(visible), "f")
        self.assertEqual(self.db.run(f"SET search_path = sys; {visible}"), "t")


class Readers(ServerTest):
    def setUp(self):
        super().setUp()
        self.db.run("""
            CREATE TABLE weather (id int PRIMARY KEY, weather text, mm int, mail text, at timestamptz);
            INSERT INTO weather SELECT n, (ARRAY['sun', 'rain'])[n % 2 + 1], n * 10, n || '@example.com', '2025-01-01'
            FROM generate_series(1, 3) n""")

    def show(self, what):
        return self.db.rows(f"SHOW CREATE {what}")[0][-1]

    def test_charts_draw_the_same_after_a_rename(self):
        charts = {
            "plain": "AS SELECT weather, count(*) FROM weather GROUP BY 1 ORDER BY 1",
            "mapped": "AS SELECT weather, mm FROM weather -- rain\nVISUALISE weather AS x, mm AS y DRAW bar",
            "star": "AS SELECT * FROM weather VISUALISE weather AS x, mm AS y DRAW bar",
            "short": "AS VISUALISE weather AS x, mm AS y FROM weather DRAW bar",
            "called": "AS SELECT * FROM bar_chart((SELECT weather, mm FROM weather), x => weather, y => mm)",
            "given": "(wanted text DEFAULT 'rain') AS SELECT weather, mm FROM weather WHERE weather = wanted",
        }
        for name, definition in charts.items():
            self.db.run(f"CREATE CHART {name} {definition}")

        def draw():
            return {name: self.db.run(f"SELECT * FROM chart_text('{name}')") for name in charts}

        before = draw()
        self.assertRegex(self.db.error("ALTER TABLE weather RENAME mm TO wanted"), '^2BP01 .*parameter "wanted"')
        self.db.run("ALTER TABLE weather RENAME COLUMN weather TO kind")
        names = ", ".join(f"chart {name}" for name in sorted(charts))
        self.assertIn(f"objects that follow the renamed column: {names} |", self.db.notices[0])
        self.assertEqual(draw(), before)
        self.assertIn(
            "SELECT kind AS weather, mm FROM weather -- rain\nVISUALISE weather AS x", self.show("CHART mapped")
        )
        self.db.run("ALTER TABLE weather RENAME mm TO weather; ALTER TABLE weather RENAME TO days")
        self.assertEqual(draw(), before)

    def test_alerts_and_materialized_views_follow_a_column(self):
        self.db.run("""
            CREATE ALERT wet EVERY '1 hour' KEYED BY (id) WHEN mm > (SELECT min(mm) FROM weather) THEN CRITICAL
              AS SELECT id, mm FROM weather;
            CREATE MATERIALIZED VIEW totals REFRESH INCREMENTAL
              AS SELECT weather, sum(mm), last(mm, id) FROM weather GROUP BY 1;
            CREATE MATERIALIZED VIEW copied AS TABLE weather;
            CREATE MATERIALIZED VIEW hops AS SELECT s, sum(mm) FROM weather, hop(at, '1 day', '1 day') s GROUP BY s""")
        before = self.db.run("EXECUTE ALERT wet DRY RUN")
        for old, new in [("mm", "rain"), ("weather", "kind"), ("at", "seen"), ("id", "day")]:
            self.db.run(f"ALTER TABLE weather RENAME {old} TO {new}")
        self.assertEqual(self.db.run("EXECUTE ALERT wet DRY RUN"), before)
        self.db.run("INSERT INTO weather VALUES (4, 'sun', 5, NULL, '2025-01-01')")
        for name in ("totals", "copied", "hops"):
            self.db.run(f"REFRESH MATERIALIZED VIEW {name}")
        self.assertEqual(self.db.run("SELECT weather, sum, last FROM totals ORDER BY 1"), "rain|40|30\nsun|25|5")
        self.assertEqual(self.db.run("SELECT sum(mm), max(id) FROM copied"), "65|4")
        self.assertEqual(self.db.run("SELECT sum FROM hops"), "65")
        modes = "SELECT refresh_mode FROM sys.matviews_refresh WHERE name = 'totals'"
        self.assertEqual(self.db.run(modes), "incremental")
        self.db.run("CREATE VIEW top AS SELECT max(sum) FROM totals; ALTER TABLE totals RENAME sum TO total")
        self.db.run("REFRESH MATERIALIZED VIEW totals")
        self.assertEqual(self.db.run("SELECT max, (SELECT min(total) FROM totals) FROM top"), "40|25")

    def test_segments_and_entities_follow_a_column(self):
        self.db.run("""
            CREATE ENTITY station ON weather KEY (id) CONTACT (email = mail);
            CREATE SEGMENT wet ON station WHERE mm > 15;
            CREATE SEGMENT picked ON station STATIC;
            INSERT INTO picked (id) VALUES (1);
            ALTER SEGMENT wet EXCLUDE VALUES (2);
            CREATE VIEW members AS SELECT id FROM wet UNION SELECT id FROM picked JOIN weather USING (id)""")
        self.db.run("ALTER TABLE weather RENAME mm TO rain; ALTER TABLE weather RENAME mail TO address")
        self.assertIn("WHERE rain > 15", self.show("SEGMENT wet"))
        self.db.run("ALTER TABLE weather RENAME id TO code")
        self.assertIn("segment picked is also renamed", self.db.notices[0])
        self.assertRegex(self.show("ENTITY station"), r"(?s)KEY \(code\).*CONTACT \(email = address\)")
        self.db.run("INSERT INTO weather VALUES (4, 'rain', 99), (5, 'sun', 0); INSERT INTO picked (code) VALUES (5)")
        self.db.run("REFRESH SEGMENT wet")
        self.assertEqual(self.db.run("SELECT id FROM members ORDER BY 1"), "1\n3\n4\n5")
        for name in ("ENTITY station", "SEGMENT wet", "SEGMENT picked"):
            self.db.run(self.show(name).replace("CREATE", "CREATE OR REPLACE", 1))

    def test_renamed_table_names_its_followers(self):
        self.db.run("CREATE VIEW v AS SELECT mm FROM weather")
        self.db.run("ALTER TABLE weather RENAME TO w; ALTER TABLE w RENAME mm TO rain; ALTER TABLE w RENAME TO weather")
        self.assertEqual(self.db.notices, [])
        self.db.run("""
            CREATE ALERT a EVERY '1 hour' AS SELECT mm FROM v;
            CREATE MATERIALIZED VIEW m AS SELECT rain FROM weather;
            CREATE SEGMENT s ON weather WHERE weather.rain > (SELECT min(rain) FROM weather);
            CREATE CHART c AS SELECT id, rain FROM weather""")
        self.db.run("ALTER TABLE weather RENAME TO old")
        expected = "00000 objects that follow the renamed relation: alert a, chart c, materialized view m, segment s"
        self.assertEqual([notice.split(" | ")[0] for notice in self.db.notices], [expected])
        self.assertEqual(self.db.run("REFRESH SEGMENT s; SELECT count(*) FROM s"), "2")

    def test_impossible_rename_changes_nothing(self):
        self.db.run("""
            CREATE VIEW v AS SELECT mm FROM weather;
            CREATE SEGMENT picked ON weather STATIC;
            CREATE MATERIALIZED VIEW m AS SELECT id FROM segment('picked')""")
        self.assertRegex(self.db.error("ALTER TABLE weather RENAME id TO code"), "^2BP01 .*materialized view m depends")
        self.assertEqual(self.db.run("SELECT count(id), (SELECT count(id) FROM picked) FROM weather"), "3|0")

    def test_other_changes_do_not_alter_a_chart_in_silence(self):
        self.db.run("CREATE CHART named AS SELECT weather, count(*) FROM weather GROUP BY 1")
        error = self.db.error("ALTER TABLE weather DROP COLUMN weather")
        self.assertRegex(error, "^2BP01 .*chart named depends on column weather of table weather")
        self.db.run("ALTER TABLE weather DROP COLUMN mail, ALTER mm TYPE bigint, ADD extra int")
        self.assertEqual(self.db.notices, [])
        self.db.run("ALTER TABLE weather ALTER weather TYPE int USING length(weather)")
        self.assertRegex(self.db.notices[0], "^01000 chart named reads column weather .* now integer")
        self.db.run("CREATE CHART star AS SELECT * FROM weather")
        for change, warning in [("DROP extra", "which is dropped"), ("ADD more int", "only the columns that it had")]:
            self.db.run(f"ALTER TABLE weather {change}")
            self.assertRegex(self.db.notices[0], f"^01000 chart star reads .*{warning}")

    def test_new_name_is_quoted_where_needed(self):
        self.db.run("CREATE MATERIALIZED VIEW m AS SELECT mm::text FROM weather FOR SYSTEM_TIME AS OF now()")
        self.db.run("ALTER TABLE weather RENAME mm TO trim")
        self.assertIn('SELECT "trim"::text AS mm FROM weather', self.show("MATERIALIZED VIEW m"))

    def test_dropped_column_does_not_shift_a_view(self):
        self.db.run("CREATE TABLE t (a int, b int); CREATE VIEW v AS SELECT * FROM t; ALTER TABLE t ADD c int")
        self.assertRegex(self.db.error("ALTER TABLE t DROP b"), "^2BP01 .*view v depends on column b")
        self.db.run("ALTER TABLE t DROP c")
