"""Distributed queries: they return what one node returns, and survive or report the loss of a worker."""

import re
import socket
import unittest
from collections import Counter

from bucket import Bucket
from cluster import Cluster, ClusterTest, ServerError, wait_until
from harness import SOAK

slow = unittest.skipUnless(SOAK, "runs in the soak")

SCHEMA = [
    "CREATE TABLE sales (id bigint, shop int, price numeric(9,2), note text, at timestamptz)",
    """INSERT INTO sales SELECT n, nullif(n % 7, 6), n % 500 / 4.0, 'a note of some length ' || n % 11,
       timestamptz '2024-01-01 00:00+00' + n * interval '7 min' FROM generate_series(1, 3000) n""",
    "OPTIMIZE TABLE sales",
    "DELETE FROM sales WHERE id % 13 = 0",
    "INSERT INTO sales SELECT id + 5000, shop, price, note, at FROM sales WHERE id < 400",
    "DELETE FROM sales WHERE id BETWEEN 5100 AND 5120",
    "CREATE TABLE shops (shop int, city text)",
    "INSERT INTO shops VALUES (0, 'Oslo'), (1, 'Oslo'), (2, 'Lima'), (2, 'Pune'), (9, 'Kyiv'), (NULL, NULL)",
]
BY_CITY = "SELECT city, count(*), sum(price) FROM sales JOIN shops USING (shop) GROUP BY city ORDER BY city"
QUERIES = [
    BY_CITY,
    "SELECT count(*), min(at), max(note), avg(price), count(DISTINCT note) FROM sales",
    "SELECT shop, count(DISTINCT id / 100), sum(id) FILTER (WHERE price > 9) FROM sales GROUP BY 1 ORDER BY 1",
    "SELECT string_agg(note, '' ORDER BY id DESC), percentile_disc(0.3) WITHIN GROUP (ORDER BY price) FROM sales",
    "SELECT shop, note, count(*) FROM sales GROUP BY ROLLUP (1, 2) ORDER BY 1, 2, 3",
    "SELECT sum(price * (1 - shop)), sum(price * (1 - shop) * id) FROM sales",
    "SELECT count(*), sum(price) FROM sales WHERE note LIKE '%nothing%'",
    "SELECT city, count(*) FROM sales LEFT JOIN shops USING (shop) GROUP BY 1 ORDER BY 1",
    "SELECT city, count(*), count(id) FROM shops LEFT JOIN sales USING (shop) GROUP BY 1 ORDER BY 1",
    "SELECT count(*) FROM sales s WHERE NOT EXISTS (SELECT FROM shops WHERE shop = s.shop)",
    "SELECT count(*) FROM sales WHERE shop NOT IN (SELECT shop FROM shops)",
    "SELECT count(*), sum(b.price) FROM sales a JOIN sales b ON a.id = b.id + 1",
    "SELECT count(*) FROM sales JOIN (SELECT shop, max(price) price FROM sales GROUP BY 1) m USING (shop, price)",
    "SELECT date_trunc('day', at)::text, count(*) FROM sales WHERE at < now() GROUP BY 1 ORDER BY 1",
    "SELECT id, note FROM sales ORDER BY price DESC, id LIMIT 5 OFFSET 3",
    "SELECT id, price, city FROM sales JOIN shops USING (shop) WHERE price < 1 ORDER BY id, city",
]
# Each shuffles the rows of at least one stage.
SHUFFLED = [
    "SELECT count(*), count(id), count(city) FROM sales FULL JOIN shops USING (shop)",
    "SELECT count(*), count(b.id) FROM sales a FULL JOIN sales b ON a.id::int = b.id + 1 AND a.price > b.price",
    "SELECT shop, id / 9 FROM sales INTERSECT SELECT shop, id / 11 FROM sales ORDER BY 1, 2",
    "SELECT count(*), sum(n) FROM (SELECT id / 2, count(*) n FROM sales GROUP BY 1) g",
    "SELECT count(*) FROM (SELECT DISTINCT price, note FROM sales) d",
    """SELECT upper(note), length(note), extract(day FROM at), array_agg(id ORDER BY id) FROM sales
       GROUP BY 1, 2, 3 ORDER BY 1, 3""",
    "SELECT shop, array_agg(id ORDER BY price, id)::text FROM sales GROUP BY 1 ORDER BY 1",
    """SELECT id, rank() OVER w, sum(price) OVER w, count(*) OVER (PARTITION BY shop, note) FROM sales
       WINDOW w AS (PARTITION BY shop ORDER BY price, id) ORDER BY id""",
    "SELECT DISTINCT ON (note) note, id FROM sales ORDER BY note, at DESC, id",
    """SELECT id FROM (SELECT id, row_number() OVER (PARTITION BY note ORDER BY at, id) n FROM sales) r
       WHERE n <= 2 ORDER BY id""",
    """SELECT step, entities FROM funnel((SELECT id % 97 AS who, at, right(note, 1) AS kind FROM sales),
       entity => who, time => at, event => kind, steps => ARRAY['1', '0', '9'], within => '2 days')""",
    """WITH totals AS (SELECT id / 9 AS k, sum(price) AS total FROM sales GROUP BY 1)
       SELECT k FROM totals WHERE total = (SELECT max(total) FROM totals) ORDER BY k""",
    # Equal values with other bytes must meet, so only `shop` is hashed.
    """SELECT count(*) FROM (SELECT shop, CASE WHEN id > 999 THEN 0.0::float8 ELSE '-0' END,
       round(1::numeric, id::int % 3), array_agg(id ORDER BY id) FROM sales GROUP BY 1, 2, 3) g
       WHERE cardinality(array_agg) > 0""",
]
# The subquery of each is in a step that all nodes run.
WITH_SUBQUERIES = [
    "SELECT count(*) FROM sales WHERE price > (SELECT avg(price) FROM sales)",
    "SELECT id FROM sales WHERE at > (SELECT max(at) FROM sales) - interval '1 hour' ORDER BY id",
    "SELECT note, sum(id) FROM sales WHERE note <> (SELECT upper(min(city)) FROM shops) || shop GROUP BY 1 ORDER BY 1",
    "SELECT count(*) FROM sales WHERE shop IS DISTINCT FROM (SELECT shop FROM shops WHERE city = 'Rome' LIMIT 1)",
    "SELECT id, (SELECT count(*) FROM shops) * id - (SELECT min(id) FROM sales) FROM sales ORDER BY 2 LIMIT 3",
    "SELECT sum(id - (SELECT min(id) FROM sales)), max(id) FILTER (WHERE id > (SELECT count(*) FROM shops)) FROM sales",
    "SELECT count(*) FROM sales WHERE shop >= ALL (SELECT shop FROM shops)",
    """SELECT count(*), count(city) FROM (SELECT * FROM sales WHERE id < (SELECT avg(id) FROM sales
       WHERE price < (SELECT avg(price) FROM sales))) s FULL JOIN shops USING (shop)""",
]
SLOW_SHUFFLE = (
    "SELECT count(*) FROM (SELECT DISTINCT md5(a.id || ' ' || b.id % 7) FROM sales a, sales b WHERE b.id < 99) d"
)
ENDLESS = "SELECT max(a.n + b.n + c.n) FROM wide a, wide b, wide c"
# It is larger than what the home holds back.
LARGE = "SELECT n || repeat('x', 1000) FROM wide, generate_series(1, 10)"


class FragmentRules:
    """What holds for both kinds of storage, and both kinds of workers."""

    @classmethod
    def start_cluster(cls, size, compute_nodes=0, **settings):
        cls.cluster = cls.enterClassContext(Cluster(size=size, result_cache_size=0, **settings))
        if size > 2:
            cls.cluster.balance()
        for statement in SCHEMA:
            cls.cluster.run_once(statement)
        cls.home = cls.cluster.home()
        cls.workers = cls.cluster.others(cls.home) + [cls.cluster.add_compute_node() for _ in range(compute_nodes)]

    def setUp(self):
        self.db = self.connect("force")
        self.wait_for_workers()

    def connect(self, mode):
        wire = self.enterContext(self.home.wire())
        wire.run(f"SET distributed_queries = {mode}")
        return wire

    def explain(self, sql, db=None):
        """The lines that describe the query as a whole, and its stages."""
        plan = (db or self.db).run(f"EXPLAIN {sql}")
        return "\n".join(line for line in plan.splitlines() if re.search("DistributedQueryExec|StageExec", line))

    def wait_for_workers(self):
        sql = "ANALYZE SELECT sum(id) FROM sales"
        wait_until(lambda: self.explain(sql).count("returned") == len(self.workers) + 1, "all workers")

    def count_shares(self):
        """The shares that the home has sent, and those whose query has run again."""
        return tuple(self.home.metric(f"sightline_fragments_{name}_total") for name in ("sent", "retried"))

    def assert_distributed(self, sql):
        self.db.run("SET distributed_queries = off")
        expected = self.db.rows(sql)
        self.db.run("SET distributed_queries = force")
        sent, retried = self.count_shares()
        self.assertEqual(self.db.rows(sql), expected, sql)
        after = self.count_shares()
        self.assertGreater(after[0], sent, sql)
        self.assertEqual(after[1], retried, sql)

    def test_answers_equal_those_of_one_node(self):
        self.db.run("SET TimeZone = 'Asia/Kathmandu'")
        for sql in QUERIES:
            self.assert_distributed(sql)

    def test_shuffles_bring_equal_keys_together(self):
        for sql in SHUFFLED:
            self.assertIn("shuffle by", self.explain(sql), sql)
            self.assert_distributed(sql)

    def test_explain_shows_what_ran_where(self):
        served = [worker.metric("sightline_fragments_served_total") for worker in self.workers]
        summary, shops, sales, *_ = self.explain(f"ANALYZE {BY_CITY}").splitlines()
        self.assertIn(f"DistributedQueryExec: nodes={len(self.workers) + 1}, stages=", summary)
        self.assertIn("stage=1, broadcast", shops)
        for node in (*self.workers, self.home):
            self.assertRegex(sales, rf"node {node.id}: \d+ rows \(returned 3 rows, \d+ bytes in [\d.]+ ms\)")
        for worker, before in zip(self.workers, served, strict=True):
            self.assertEqual(worker.metric("sightline_fragments_served_total"), before + 1)
        shares = map(int, re.findall(r"node \d+: (\d+) rows", sales))
        self.assertEqual(str(sum(shares)), self.connect("off").run("SELECT count(*) FROM sales"))
        self.assertNotIn("returned", self.explain(BY_CITY))
        for mode in ("off", "on", "regress"):
            self.assertEqual(self.explain(BY_CITY, self.connect(mode)), "", mode)


class WorkerRules(FragmentRules):
    """What holds for a home with one worker, whose loss causes no election."""

    @classmethod
    def start_cluster(cls, size, **options):
        super().start_cluster(size, **options)
        (cls.worker,) = cls.workers
        cls.cluster.run_once("CREATE TABLE wide AS SELECT generate_series(1, 90000) n")

    def wait_running(self, count):
        wait_until(lambda: self.worker.metric("sightline_fragments_running") == count, f"{count} running queries")

    def wait_for_free_memory(self):
        gauges = ('sightline_memory_bytes{holder="queries",.*}', "sightline_spilled_bytes")
        nodes = (self.home, self.worker)
        wait_until(lambda: not any(node.metric(gauge) for node in nodes for gauge in gauges), "free memory")

    def assert_fails(self, sqlstate, action, *arguments):
        with self.assertRaises(ServerError) as caught:
            action(*arguments)
        self.assertEqual(caught.exception.sqlstate, sqlstate, caught.exception)
        return str(caught.exception)

    def start_streaming(self, sql=LARGE):
        """Returns a connection that has the worker's first rows waiting, and reads none."""
        db = self.connect("force")
        db.send(sql)
        wait_until(lambda: b"xxx" in db.socket.recv(1000, socket.MSG_PEEK), "the first row")
        return db

    def test_large_queries_are_distributed_by_default(self):
        self.db.run("CREATE TABLE big AS SELECT n, n % 5 k FROM generate_series(1, 1100000) n")
        self.db.run("DELETE FROM big WHERE n IN (7, 600000, 1099999)")
        db = self.connect("on")
        sql = "SELECT k, sum(n) FROM big WHERE n::text LIKE '%1_1%' OR n::text LIKE '%2_2%' GROUP BY k ORDER BY k"
        line = wait_until(lambda: self.explain(sql, db), "the worker's copy of the parts")
        own, other = map(int, re.findall(r"node \d+: (\d+) rows", line))
        self.assertEqual(own + other, 1099997)
        self.assertLess(max(own, other), 1.3 * min(own, other))
        expected = self.connect("off").rows(sql)

        def runs_on_worker():
            sent, retried = self.count_shares()
            self.assertEqual(db.rows(sql), expected)
            return self.count_shares() == (sent + 1, retried)

        # A worker reports missing parts late, so it may be left out for a moment after it seemed ready.
        wait_until(runs_on_worker, "a share that the worker runs")
        for grouped, exchange in (
            ("SELECT max(c) FROM (SELECT cardinality(array_agg(k)) c FROM big GROUP BY n) g", "gather"),
            ("SELECT max(r) FROM (SELECT rank() OVER (PARTITION BY n / 10 ORDER BY k) r FROM big) w", "shuffle by"),
        ):
            self.assertIn(f"stage=1, {exchange}", self.explain(grouped, db), grouped)
            self.assertEqual(db.rows(grouped), self.connect("off").rows(grouped))
        for unprofitable in (
            "SELECT count(*), max(n) FROM big",
            "SELECT * FROM big",
            "SELECT DISTINCT k FROM big LIMIT 2",
            "SELECT sum(k) FROM big WHERE n = 5",
        ):
            self.assertEqual(self.explain(unprofitable, db), "", unprofitable)

    def test_statements_that_hold_a_query_are_distributed(self):
        totals = "SELECT id / 7 AS id, sum(price * 2) AS total FROM sales GROUP BY 1"
        self.db.run("CREATE TABLE users (id bigint PRIMARY KEY); INSERT INTO users SELECT generate_series(0, 999)")
        # Refreshes take the settings of the database, not of the session.
        self.db.run("ALTER DATABASE sightline SET distributed_queries = force")
        self.addCleanup(self.cluster.run, "ALTER DATABASE sightline RESET distributed_queries")
        for statement in (
            f"CREATE TABLE copied AS {totals}",
            f"INSERT INTO copied {totals}",
            f"CREATE MATERIALIZED VIEW viewed AS {totals}",
            "REFRESH MATERIALIZED VIEW viewed FULL",
            f"CREATE SEGMENT spenders ON users AS SELECT id FROM ({totals}) t WHERE total > 900",
            f"SELECT alt_text FROM chart(({totals}), mark => 'line', x => id, y => total)",
            f"{totals} VISUALISE id AS x, total AS y DRAW line",
        ):
            sent, retried = self.count_shares()
            self.db.run(statement)
            after = self.count_shares()
            self.assertGreater(after[0], sent, statement)
            self.assertEqual(after[1], retried, statement)
        db = self.connect("off")
        expected = db.rows(f"{totals} ORDER BY 1")
        self.assertEqual(
            db.rows("SELECT id, min(total) FROM copied GROUP BY 1 HAVING count(*) = 2 ORDER BY 1"), expected
        )
        self.assertEqual(db.rows("TABLE viewed ORDER BY 1"), expected)
        self.assertEqual(
            db.run("SELECT count(*) FROM spenders"), db.run("SELECT count(*) FROM viewed WHERE total > 900")
        )

    def test_no_worker_is_asked_to_plan_the_internal_query_of_a_change(self):
        self.db.run("CREATE TABLE targets AS SELECT generate_series(0, 9) AS id, '' AS tag")
        retried = self.count_shares()[1]
        self.db.run("""UPDATE targets SET tag = s.note || '!'
            FROM (SELECT shop, max(note || shop) AS note FROM sales GROUP BY 1) s WHERE id = shop""")
        self.assertEqual(self.count_shares()[1], retried)
        self.assertEqual(self.db.run("SELECT tag FROM targets WHERE id = 2"), "a note of some length 92!")

    def test_a_transaction_sees_its_own_rows(self):
        self.db.run("BEGIN")
        self.db.run("UPDATE sales SET price = price + 1 WHERE id % 3 = 0")
        self.db.run("DELETE FROM shops WHERE city = 'Pune'")
        self.db.run("INSERT INTO shops VALUES (3, 'Rome')")
        self.assert_distributed(BY_CITY)
        self.assertIn("Rome", self.db.run(BY_CITY))
        # A worker cannot know this definition.
        self.db.run("ALTER TABLE shops ADD size int")
        self.assertIn(f"broadcast, tasks=[node {self.home.id}]", self.explain(BY_CITY))
        self.assert_distributed(BY_CITY)
        self.db.run("ROLLBACK")

    def test_an_old_snapshot_misses_later_commits(self):
        other = self.connect("off")
        other.run("CREATE TABLE facts AS SELECT generate_series(1, 100) n")
        other.run("OPTIMIZE TABLE facts")
        other.run("CREATE TABLE wanted AS SELECT generate_series(1, 10) * 10 n")
        sql = "SELECT sum(n) FROM facts JOIN wanted USING (n)"
        self.db.run("BEGIN ISOLATION LEVEL REPEATABLE READ")
        self.assertEqual(self.db.run(sql), "550")
        other.run("DELETE FROM facts WHERE n = 10; UPDATE wanted SET n = 1 WHERE n = 20")
        self.assertEqual(self.connect("force").run(sql), "521")
        self.assert_distributed(sql)
        self.assertEqual(self.db.run(sql), "550")
        other.run("OPTIMIZE TABLE facts")
        self.assertEqual(self.connect("force").run(sql), "521")
        self.assert_distributed(sql)
        self.assertEqual(self.db.run(sql), "550")

    def test_parameters_reach_the_worker(self):
        self.db.run("PREPARE p (numeric, text[]) AS SELECT count(*) FROM sales WHERE price > $1 AND note <> ALL ($2)")
        for arguments in ("50.5, '{a note of some length 3}'", "1, '{}'", "NULL, NULL"):
            self.db.run(f"EXECUTE p ({arguments})")
        self.assert_distributed("EXECUTE p (50.5, '{a note of some length 3}')")
        self.assert_distributed("EXECUTE p (1, '{}')")
        # From some repetition on, these share a plan whose literals are parameters.
        for price in range(4):
            self.assert_distributed(f"SELECT count(*) FROM sales WHERE price > {price}")

    def test_what_depends_on_the_node_stays_at_home(self):
        self.db.run("SET application_name = 'a note of some length 3'; CREATE SEQUENCE numbers")
        for sql, operator in (
            ("SELECT count(*) FROM sales WHERE random() < 2", "random"),
            ("SELECT count(*) FROM sales WHERE note <> current_setting(shop::text || '.x', true) IS NULL", "setting"),
        ):
            own, _, stages = self.db.run(f"EXPLAIN {sql}").partition("Logical plan")[0].partition("StageExec")
            self.assertIn(operator, own)
            self.assertNotIn(operator, stages)
        for sql in (
            "SELECT count(*) FROM sales JOIN pg_class ON id = relnatts AND relname = 'shops'",
            "SELECT count(*) FROM sales JOIN (SELECT (random() > 2)::int AS shop) s USING (shop)",
            "SELECT count(*) FROM sales JOIN (SELECT shop FROM shops ORDER BY shop LIMIT 1) s USING (shop)",
        ):
            self.assertIn(f"broadcast, tasks=[node {self.home.id}]", self.explain(sql), sql)
            self.assert_distributed(sql)
        self.assertEqual(self.explain("SELECT nextval('numbers') FROM sales"), "")

    def test_the_value_of_a_subquery_reaches_all_nodes(self):
        for sql in WITH_SUBQUERIES:
            with self.subTest(sql):
                stages = self.db.run(f"EXPLAIN {sql}").partition("StageExec")[2]
                self.assertIn(f"broadcast, tasks=[node {self.home.id}]", stages)
                self.assertIn("scalar_subquery", stages)
                self.assert_distributed(sql)
        self.assert_fails("21000", self.db.run, "SELECT count(*) FROM sales WHERE id > (SELECT shop FROM shops)")
        values = "SELECT id, (SELECT random()) AS drawn FROM sales ORDER BY id LIMIT 9999"
        self.assertEqual(len({drawn for _, drawn in self.db.rows(values)}), 1)

    def test_a_role_has_only_its_own_privileges(self):
        self.db.run(f"CREATE ROLE reader; CREATE VIEW cities AS {BY_CITY}; GRANT SELECT ON cities TO reader")
        self.db.run("GRANT SELECT (id) ON sales TO reader; SET ROLE reader")
        self.assert_distributed("SELECT * FROM cities ORDER BY 1")
        self.assert_distributed("SELECT sum(id) FROM sales")
        self.assert_fails("42501", self.db.run, BY_CITY)
        self.assert_fails("42501", self.db.run, "SELECT sum(price) FROM sales")

    def test_errors_keep_their_fields(self):
        # The first rows are the worker's.
        for sqlstate, value in (("22012", "1 / (id - 2)"), ("22003", "(2000 / id)::numeric(3)")):
            sql, (sent, retried) = f"SELECT max({value}) FROM sales", self.count_shares()
            expected = self.assert_fails(sqlstate, self.connect("off").run, sql)
            self.assertEqual(self.assert_fails(sqlstate, self.db.run, sql), expected)
            self.assertEqual(self.count_shares(), (sent + 1, retried))
        self.assertIn("A field with precision 3", expected)

    def test_a_worker_obeys_memory_limits(self):
        sql = "SELECT cardinality(array_agg(n || repeat('x', 200))) FROM wide"
        self.db.run("SET statement_memory_limit = '512kB'")
        sent, retried = self.count_shares()
        self.assert_fails("53200", self.db.run, sql)
        self.assertEqual(self.count_shares(), (sent + 1, retried + 1))
        self.wait_for_free_memory()

    def test_a_join_that_spills_on_one_node_fits_on_two(self):
        self.db.run("CREATE TABLE pairs AS SELECT n, md5(n::text) AS a FROM generate_series(1, 1100000) n")
        # By a shuffle, by slices, and by a share of one side against all of the other.
        joins = ("FULL JOIN pairs y ON x.n = y.n + 1", "JOIN pairs y USING (n)", "JOIN pairs y ON x.n = y.n + 1")
        queries = [f"SELECT count(*), max(x.a || y.a) FROM pairs x {join}" for join in joins]
        alone, shared = self.connect("off"), self.connect("on")
        expected = [alone.rows(sql) for sql in queries]
        for db in (alone, shared):
            db.run("SET statement_memory_limit = '80MB'; SET temp_file_limit = 0")
        wait_until(lambda: "shuffle by" in self.explain(queries[0], shared), "the worker's copy of the parts")
        for sql in queries:
            self.assert_fails("53400", alone.run, sql)
        self.assertEqual([shared.rows(sql) for sql in queries], expected)
        alone.run("RESET temp_file_limit")
        self.assertEqual([alone.rows(sql) for sql in queries], expected)

    def test_one_key_with_half_of_the_rows_spills(self):
        self.db.run("CREATE TABLE skewed AS SELECT n, n % 2 * n AS k FROM generate_series(1, 600000) n")
        window = """SELECT sum(r), max(t)
                    FROM (SELECT lpad(n::text, 40) t, rank() OVER (PARTITION BY k ORDER BY -n) r FROM skewed) w"""
        join = "SELECT count(*), sum(a.n), sum(b.n) FROM skewed a FULL JOIN skewed b ON a.k = b.k - 1"
        wait_until(lambda: "ran again" not in self.explain("ANALYZE SELECT sum(k) FROM skewed"), "the worker's parts")
        self.db.run("SET statement_memory_limit = '8MB'")
        for sql in (window, join):
            with self.subTest(sql):
                self.check_spills(sql)

    def check_spills(self, sql):
        def count_spilled():
            return sum(node.metric("sightline_spilled_bytes") for node in (self.home, self.worker))

        expected = self.connect("off").rows(sql)
        spilled, (sent, retried) = count_spilled(), self.count_shares()
        self.db.send(sql)
        wait_until(lambda: count_spilled() > spilled, "a spill")
        self.assertEqual(self.db.receive(), expected)
        self.assertEqual(self.count_shares(), (sent + 1, retried))
        self.wait_for_free_memory()

    def test_the_first_rows_of_many_parts(self):
        self.db.run("CREATE TABLE slots (slot int, n int) PARTITION BY (slot)")
        self.db.run("INSERT INTO slots SELECT n / 40, nullif(n, 77) FROM generate_series(0, 11999) n")
        self.db.run("OPTIMIZE TABLE slots")
        sql = "SELECT slot, n FROM slots ORDER BY n DESC LIMIT 90"
        wait_until(lambda: "StageExec" in self.explain(f"ANALYZE {sql}"), "the worker's parts")
        self.assertEqual(self.db.run(sql).split()[:2], ["1|", "299|11999"])
        self.assertEqual(self.db.rows(sql), self.connect("off").rows(sql))

    def test_rows_that_nobody_reads_are_freed(self):
        sql = "SELECT a.n FROM wide a FULL JOIN wide b ON a.n = b.n + 1 LIMIT 1"
        self.assertEqual(len(self.db.rows(sql)), 1)
        self.wait_running(0)
        self.wait_for_free_memory()

    def test_cancel_and_timeout_stop_the_worker(self):
        self.db.send(ENDLESS)
        self.wait_running(1)
        self.db.cancel(self.home.host, self.home.port)
        self.assert_fails("57014", self.db.receive)
        self.wait_running(0)
        self.db.run("SET statement_timeout = '1s'")
        self.assertIn("statement timeout", self.assert_fails("57014", self.db.run, ENDLESS))
        self.wait_running(0)
        self.wait_for_free_memory()

    def test_a_lost_share_is_run_again(self):
        expected, (sent, retried) = self.connect("off").rows(BY_CITY), self.count_shares()
        self.worker.pause()
        self.db.send(BY_CITY)
        wait_until(lambda: self.count_shares()[0] > sent, "the request")
        self.worker.kill()
        self.addCleanup(self.worker.start)
        self.assertEqual(self.db.receive(), expected)
        self.assertEqual(self.count_shares(), (sent + 1, retried + 1))
        wait_until(lambda: not self.explain(BY_CITY), "a plan without the worker")

    def test_a_worker_that_dies_in_a_shuffle_costs_a_retry(self):
        expected, (sent, retried) = self.connect("off").rows(SLOW_SHUFFLE), self.count_shares()
        self.db.send(SLOW_SHUFFLE)
        self.wait_running(1)
        self.worker.kill()
        self.addCleanup(self.worker.start)
        self.assertEqual(self.db.receive(), expected)
        self.assertEqual(self.count_shares(), (sent + 1, retried + 1))

    def lose_worker_after_first_rows(self, sql):
        db = self.start_streaming(sql)
        self.worker.kill()
        self.addCleanup(self.worker.start)
        return db

    def test_a_result_continues_after_a_loss(self):
        # Equal rows, and rows that differ only in which column is NULL.
        sql = """SELECT n / 2 || repeat('x', 1000), nullif(g % 2, 0), nullif(1 - g % 2, 0)
                 FROM wide, generate_series(1, 4) g"""
        expected, retried = Counter(self.connect("off").rows(sql)), self.count_shares()[1]
        self.assertTrue(Counter(self.lose_worker_after_first_rows(sql).receive()) == expected)
        self.assertEqual(self.count_shares()[1], retried + 1)

    def test_a_result_that_changes_after_a_loss_is_an_error(self):
        sql = "SELECT max(n || repeat('x', 2000)) OVER (PARTITION BY n), random() FROM wide"
        db = self.lose_worker_after_first_rows(sql)
        self.assertIn("returned other rows", self.assert_fails("08006", db.receive))
        self.assertEqual(db.run("SELECT count(*) FROM wide WHERE n > 0"), "90000")

    def test_explain_shows_the_attempt_that_answered(self):
        self.db.send(f"EXPLAIN ANALYZE {SLOW_SHUFFLE}")
        self.wait_running(1)
        self.worker.kill()
        self.addCleanup(self.worker.start)
        plan = "\n".join(line for (line,) in self.db.receive())
        self.assertRegex(plan, r"DistributedQueryExec: nodes=1, stages=0 \(ran again: .*the home alone\)")
        self.assertNotIn("StageExec", plan)
        self.assertRegex(plan, r"\n  \w+.*output_rows=1\b")

    @slow
    def test_a_frozen_worker_is_given_up(self):
        self.worker.pause()
        self.addCleanup(self.worker.resume)
        retry = rf"ran again: lost the connection to node {self.worker.id}.*; then on (the home alone|nodes \d+, \d+)\)"
        self.assertRegex(self.explain(f"ANALYZE {BY_CITY}"), retry)

    @slow
    def test_a_busy_worker_declines(self):
        streams = []
        while "has declined: it is busy" not in self.explain(f"ANALYZE {BY_CITY}"):
            self.assertLess(len(streams), 300)
            streams.append(self.start_streaming())
        self.assertEqual(self.db.rows(BY_CITY), self.connect("off").rows(BY_CITY))
        for db in streams:
            db.close()
        self.wait_running(0)


class LocalParts(WorkerRules, ClusterTest):
    @classmethod
    def setUpClass(cls):
        cls.start_cluster(2)

    def test_a_drained_node_is_not_used(self):
        self.db.run(f"ALTER CLUSTER DRAIN NODE {self.worker.id}")
        self.addCleanup(self.cluster.run, f"ALTER CLUSTER RESUME NODE {self.worker.id}")
        wait_until(lambda: not self.explain(BY_CITY), "a plan without the worker")


class ComputeWorker(WorkerRules, ClusterTest):
    @classmethod
    def setUpClass(cls):
        bucket = Bucket()
        cls.addClassCleanup(bucket.close)
        cls.start_cluster(1, compute_nodes=1, **bucket.settings)


@slow
class SharedBucket(FragmentRules, ClusterTest):
    @classmethod
    def setUpClass(cls):
        bucket = Bucket()
        cls.addClassCleanup(bucket.close)
        cls.start_cluster(3, compute_nodes=2, **bucket.settings)

    def test_a_retry_uses_the_remaining_workers(self):
        expected, (sent, retried) = self.connect("off").rows(SLOW_SHUFFLE), self.count_shares()
        lost = self.workers[0]
        self.db.send(SLOW_SHUFFLE)
        wait_until(lambda: lost.metric("sightline_fragments_running") == 1, "the running query")
        lost.kill()
        self.addCleanup(lost.start)
        self.assertEqual(self.db.receive(), expected)
        self.assertEqual(self.count_shares(), (sent + 7, retried + 4))
