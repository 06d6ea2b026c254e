"""Incremental views and segments equal their queries after late, changed and deleted rows; frozen buckets stay."""

import contextlib
import os
import random
import threading

import psycopg
from harness import SOAK, ServerTest, wait_for

# Rows are spread over a few seconds around the limits, so that time moves across some of them in every round.
RECENT = "now() - interval '4 seconds'"
SESSIONS = (
    "SELECT user_id, n, session_start(at, '300 milliseconds') OVER (PARTITION BY user_id ORDER BY at) AS "
    "started FROM events"
)
OF_USER = "SELECT 1 FROM events e WHERE e.user_id = u.id"

VIEWS = {
    "sessions": f"SELECT user_id, started, count(*) AS events, sum(n) AS n FROM ({SESSIONS}) e GROUP BY ALL",
    "recent_sessions": f"WITH e AS ({SESSIONS} WHERE at > {RECENT}) SELECT DISTINCT user_id, started FROM e",
    "running": (
        "SELECT kind, user_id, sum(n) OVER w AS total, lag(n) OVER w AS previous FROM events WINDOW w AS "
        "(PARTITION BY user_id, kind ORDER BY at, id)"
    ),
    "latest": (
        "SELECT user_id, id FROM (SELECT *, row_number() OVER (PARTITION BY user_id ORDER BY at DESC, id) AS "
        "nth FROM events) e WHERE nth = 1"
    ),
    "recent_rows": f"SELECT user_id, kind FROM events WHERE at > {RECENT}",
    "between_rows": (
        f"SELECT kind, at <= now() - interval '1 second' AS settled FROM events WHERE at BETWEEN {RECENT} AND now()"
    ),
    "recent_groups": (
        f"SELECT kind, count(*) AS events, max(n) AS n, count_if(n > 5) AS large FROM events e WHERE {RECENT} "
        "<= e.at GROUP BY ALL"
    ),
    "recent_total": f"SELECT count(*) AS events, sum(n) AS n FROM events WHERE at > {RECENT}",
    "filtered": (
        f"SELECT user_id, count(*) FILTER (WHERE at > {RECENT}) AS recent FROM events GROUP BY 1 HAVING max(at) < now()"
    ),
}
SEGMENTS = {
    "buyers": f"SELECT id FROM users u WHERE EXISTS ({OF_USER} AND kind = 'buy' AND n > 6)",
    "browsers": (
        f"SELECT id FROM users u WHERE level > 0 AND EXISTS ({OF_USER} AND kind = 'view') AND NOT EXISTS "
        f"({OF_USER} AND kind = 'buy' AND at > {RECENT})"
    ),
    "frequent": "SELECT id, (SELECT count(*) FROM events WHERE user_id = u.id AND n > 3) AS events FROM users u",
    "seen": f"SELECT id FROM users WHERE seen_at > {RECENT}",
    "idle": (
        "SELECT user_id AS id FROM events WHERE user_id IS NOT NULL GROUP BY 1 HAVING max(at) < now() - "
        "interval '1 second'"
    ),
    "returning_users": (
        f"SELECT user_id AS id, count(DISTINCT started) AS visits FROM ({SESSIONS}) e WHERE user_id IS NOT "
        "NULL GROUP BY 1"
    ),
}
OBJECTS = [("MATERIALIZED VIEW", *view) for view in VIEWS.items()] + [("SEGMENT", *item) for item in SEGMENTS.items()]
USERS = 25


class RandomChanges(ServerTest):
    def setUp(self):
        super().setUp()
        self.seed = int(os.environ.get("SIGHTLINE_TEST_SEED", random.randrange(1 << 32)))
        self.random, self.next_id = random.Random(self.seed), 0

    def pick_time(self):
        return f"now() + interval '{self.random.randrange(-6000, 2000)} milliseconds'"

    def pick_user(self):
        return self.random.choice(["NULL", *range(USERS)])

    def make_change(self):
        """A statement that changes about one row."""
        pick, number = self.random.random(), self.random.randrange(10)
        event, user = self.next_id - self.random.randrange(60), self.random.randrange(USERS)
        if pick < 0.55:
            self.next_id += 1
            kind, at = self.random.choice(["'view'", "'buy'", "NULL"]), self.pick_time() if pick > 0.02 else "NULL"
            return f"INSERT INTO events VALUES ({self.next_id}, {self.pick_user()}, {at}, {kind}, {number})"
        if pick < 0.75:
            assignment = self.random.choice([f"n = {number}", f"at = {self.pick_time()}", f"user_id = {user}"])
            return f"UPDATE events SET {assignment} WHERE id = {event}"
        if pick < 0.9:
            return f"DELETE FROM events WHERE id = {event}"
        if pick < 0.93:
            return f"DELETE FROM users WHERE id = {user}"
        return (
            f"INSERT INTO users VALUES ({user}, {number % 3}, {self.pick_time()}) "
            "ON CONFLICT (id) DO UPDATE SET level = excluded.level, seen_at = excluded.seen_at"
        )

    def kill_during_refresh(self):
        killer = threading.Timer(self.random.uniform(0, 0.3), self.server.process.kill)
        killer.start()
        with contextlib.suppress(psycopg.OperationalError):
            for kind, name, _ in self.random.sample(OBJECTS, len(OBJECTS)):
                self.db.run(f"REFRESH {kind} {name}")
        killer.join()
        self.db.close()
        self.server.restart()
        self.db = self.server.connect(self.tenant)
        self.addCleanup(self.db.close)

    def compare(self):
        for kind, name, query in OBJECTS:
            # One transaction gives the refresh and the query the same now().
            self.db.run(f"BEGIN; REFRESH {kind} {name}")
            columns = "*" if kind != "SEGMENT" else "* EXCLUDE (entered_at, since_version)"
            stored, wanted = self.db.rows(f"SELECT {columns} FROM {name}"), self.db.rows(query)
            self.db.run("COMMIT")
            self.assertCountEqual(stored, wanted, f"{name}, seed {self.seed}")
        modes = (
            "SELECT last_refresh_mode FROM sys.segments UNION ALL SELECT last_refresh_mode FROM sys.matviews_refresh"
        )
        return self.db.rows(modes).count(("incremental",))

    def test_objects_equal_their_queries(self):
        rounds, changes, kills = (100, 100, 20) if SOAK else (5, 30, 1)
        self.db.run("CREATE TABLE users (id int PRIMARY KEY, level int, seen_at timestamptz)")
        self.db.run("CREATE TABLE events (id int, user_id int, at timestamptz, kind text, n int)")
        self.db.run(
            f"INSERT INTO users SELECT n, n % 3, now() - n * interval '0.1 s' FROM generate_series(0, {USERS - 1}) n"
        )
        for kind, name, query in OBJECTS:
            self.db.run(
                f"CREATE {kind} {name} {'KEY (id)' if kind == 'SEGMENT' else ''} REFRESH INCREMENTAL AS {query}"
            )
        incremental = 0
        for number in range(1, rounds + 1):
            self.db.run("; ".join(self.make_change() for _ in range(changes)))
            if number % (rounds // kills) == 3:
                self.kill_during_refresh()
            incremental += self.compare()
        # Only time has moved.
        self.assertEqual(self.compare(), len(OBJECTS))
        # A refresh is a full one if compaction has removed the deleted rows.
        self.assertGreater(incremental, 0.8 * rounds * len(OBJECTS))


class Freezing(ServerTest):
    def read_state(self, name):
        return self.db.run(f"SELECT late_rows, last_refresh_mode FROM sys.matviews_refresh WHERE name = '{name}'")

    def test_rollup_outlives_retention(self):
        self.db.run("CREATE TABLE events (at timestamptz, n int) PARTITION BY (day(at))")
        self.db.run("INSERT INTO events SELECT now() - d * interval '1 day', d FROM generate_series(0, 20) d")
        query = "SELECT date_trunc('day', at) AS day, sum(n) AS n FROM events GROUP BY 1"
        self.db.run(f"CREATE MATERIALIZED VIEW daily WITH (freeze_after = '5 days') AS {query}")
        self.db.run("ALTER TABLE events SET (retention = '10 days')")
        wait_for(lambda: self.db.run("OPTIMIZE TABLE events") + self.db.run("SELECT max(n) < 12 FROM events") == "t")
        total = "SELECT count(*), sum(n) FROM daily"
        for mode in ("", "FULL"):
            self.db.run(f"REFRESH MATERIALIZED VIEW daily {mode}")
            self.assertEqual(self.db.run(total), "21|210")

        self.db.run("INSERT INTO events VALUES (now() - interval '8 days', 1000), (now() - interval '2 days', 100)")
        self.db.run("DELETE FROM events WHERE n IN (1, 7)")
        self.db.run("REFRESH MATERIALIZED VIEW daily")
        self.assertEqual((self.db.run(total), self.read_state("daily")), ("20|309", "1|incremental"))

        self.server.restart()
        self.db = self.server.connect(self.tenant)
        self.addCleanup(self.db.close)
        self.db.run(
            "INSERT INTO events VALUES (now() - interval '9 days', 1), (now() - interval '9 days', 1), (NULL, 10)"
        )
        self.db.run(
            "ALTER MATERIALIZED VIEW daily SET (freeze_after = '365 days'); REFRESH MATERIALIZED VIEW daily FULL"
        )
        self.assertEqual((self.db.run(total), self.read_state("daily")), ("21|319", "3|full"))

        self.db.run("ALTER MATERIALIZED VIEW daily RESET (freeze_after); REFRESH MATERIALIZED VIEW daily")
        self.assertCountEqual(self.db.rows("TABLE daily"), self.db.rows(query))

    def test_refresh_fails_if_retention_ends_before_buckets_freeze(self):
        self.db.run("CREATE TABLE events (at timestamptz) PARTITION BY (day(at)) WITH (retention = '10 days')")
        self.db.run("INSERT INTO events SELECT now() - d * interval '1 day' FROM generate_series(0, 8) d")
        notices = []
        self.db.raw.add_notice_handler(lambda notice: notices.append(notice.message_primary))
        query = "SELECT at::date AS day, count(*) AS n FROM events GROUP BY 1"
        self.db.run(f"CREATE MATERIALIZED VIEW daily WITH (freeze_after = '30 days') AS {query}")
        self.assertEqual(notices, ['the retention of table "events" is not longer than freeze_after'])
        refresh = "REFRESH MATERIALIZED VIEW daily"
        self.assertRegex(self.db.error(refresh), '^55000 the retention of table "events" ends before')

        self.db.run("ALTER MATERIALIZED VIEW daily SET (freeze_after = '5 days')")
        self.db.run(refresh)
        self.db.run("ALTER TABLE events SET (retention = '2 days')")
        self.db.run("OPTIMIZE TABLE events")
        self.assertRegex(self.db.error(refresh), "^55000")
        self.assertEqual((self.db.run("SELECT sum(n) FROM daily"), len(notices)), ("9", 1))

    def test_replacing_the_view_keeps_frozen_rows(self):
        self.db.run("CREATE TABLE events AS SELECT now() - d * interval '1 day' AS at FROM generate_series(10, 19) d")
        create = "CREATE OR REPLACE MATERIALIZED VIEW daily {} AS SELECT at::date, count({}) n FROM events GROUP BY 1"
        self.db.run(create.format("WITH (freeze_after = '5 days')", "*"))
        self.db.run("TRUNCATE events")
        self.assertRegex(self.db.error(create.format("", "at")), '^55000 materialized view "daily" would lose')
        self.db.run(create.format("WITH (freeze_after = '5 days')", "at"))
        self.db.run("REFRESH MATERIALIZED VIEW daily")
        self.assertEqual(self.db.run("SELECT sum(n) FROM daily"), "10")

    def test_bucket_freezes_after_its_end(self):
        self.db.run("CREATE TABLE events (id int, at timestamptz)")
        queries = {
            "yearly": "SELECT date_trunc('year', at - interval '1 day') AS start, count(*) AS n FROM events GROUP BY 1",
            "hopping": "SELECT start, count(*) AS n FROM events, hop(at, '1 day', '3 days') AS start GROUP BY 1",
            "ranked": "SELECT id, at, count(*) OVER (PARTITION BY id) AS n FROM events",
        }
        for name, query in queries.items():
            self.db.run(f"CREATE MATERIALIZED VIEW {name} WITH (freeze_after = '1 second') AS {query}")
        self.db.run("INSERT INTO events VALUES (1, now() + interval '1 minute'), (1, now() - interval '3 years')")
        for name in queries:
            self.db.run(f"REFRESH MATERIALIZED VIEW {name}")
        sums = [(self.db.run(f"SELECT sum(n) FROM {name}"), self.read_state(name)) for name in queries]
        self.assertEqual(sums, [("1", "1|incremental"), ("3", "3|incremental"), ("2", "1|incremental")])

    def test_needs_time_column(self):
        self.db.run("CREATE TABLE events (id int, at timestamptz)")
        sql = "CREATE MATERIALIZED VIEW v WITH (freeze_after = '1 day') AS SELECT id, max(at) FROM events GROUP BY 1"
        self.assertRegex(self.db.error(sql), "^22023 freeze_after needs a date or timestamp column")


class FullRefresh(ServerTest):
    def test_queries_that_mix_keys_are_refused(self):
        self.db.run("CREATE TABLE users (id int PRIMARY KEY); CREATE TABLE events (a int, b int, at timestamptz)")
        for kind, query in [
            (
                "MATERIALIZED VIEW v",
                (
                    "SELECT a, rank() OVER (PARTITION BY a ORDER BY at), "
                    "rank() OVER (PARTITION BY b ORDER BY at) r FROM events"
                ),
            ),
            ("MATERIALIZED VIEW v", "SELECT b, rank() OVER (PARTITION BY a ORDER BY at) FROM events"),
            (
                "MATERIALIZED VIEW v",
                "SELECT a, rank() OVER (PARTITION BY a ORDER BY at) FROM (SELECT * FROM events LIMIT 5) e",
            ),
            ("MATERIALIZED VIEW v", "SELECT a, now() - at FROM events WHERE at > now() - interval '1 day'"),
            ("MATERIALIZED VIEW v", "SELECT a FROM events WHERE at > now() - b * interval '1 day'"),
            ("MATERIALIZED VIEW v", "SELECT a FROM events WHERE at > clock_timestamp()"),
            (
                "SEGMENT s KEY (id)",
                "SELECT id FROM users u WHERE EXISTS (SELECT 1 FROM events WHERE a = u.id OR b = 1)",
            ),
            (
                "SEGMENT s KEY (id)",
                (
                    "SELECT id FROM users u WHERE EXISTS (SELECT 1 FROM events WHERE a = id) AND EXISTS (SELECT 1 FROM "
                    "events WHERE b = id)"
                ),
            ),
            ("SEGMENT s KEY (id)", "SELECT id FROM users WHERE EXISTS (SELECT 1 FROM users WHERE id = id)"),
        ]:
            with self.subTest(query):
                self.assertRegex(
                    self.db.error(f"CREATE {kind} REFRESH INCREMENTAL AS {query}"),
                    "^0A000 .* cannot be refreshed incrementally",
                )
