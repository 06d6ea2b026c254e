"""Quotas on one node: each metric and limit, HTTP, restarts, usage and the closing of months."""

import json
import subprocess
import time
import unittest
import urllib.error
import urllib.request
from base64 import b64encode
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, suppress
from datetime import datetime
from decimal import Decimal
from pathlib import Path

import psycopg
from harness import Server, ServerTest, wait_for
from mocks import HttpMock

# A window that does not end during a test.
LONG = "FOR '10 years' MAX"


def stop_cleanly(server):
    if Path(server.process.args[0]).name == "sightline":
        server.process.terminate()
    # The test binary stops at the end of its input.
    server.process.communicate()
    assert server.process.returncode == 0, server.log.read_text()


def set_clock(server_environment, moment):
    offset = datetime.fromisoformat(moment + "+00:00").timestamp() - time.time()
    server_environment["SIGHTLINE_TEST_CLOCK_OFFSET_MS"] = str(int(offset * 1000))
    return server_environment


class QuotaTest(ServerTest):
    def setUp(self):
        super().setUp()
        self.db.run("""CREATE ROLE staff; CREATE ROLE ann LOGIN IN ROLE staff; CREATE ROLE bob LOGIN IN ROLE staff;
            GRANT ALL ON SCHEMA public TO staff; ALTER DEFAULT PRIVILEGES GRANT ALL ON TABLES TO staff;
            CREATE TABLE numbers AS SELECT n::bigint, n % 10::bigint AS digit FROM generate_series(1, 100) n""")
        self.ann = self.connect("ann")

    def connect(self, user):
        session = self.server.connect(self.tenant, user)
        self.addCleanup(session.close)
        return session

    def limit(self, clauses):
        self.db.run(f'CREATE OR REPLACE QUOTA "{self.tenant}" {clauses} TO TENANT "{self.tenant}"')

    def used(self, metric):
        return float(self.db.run(f"SELECT used FROM sys.quota_usage WHERE metric = '{metric}'"))

    def assert_refused(self, session, sql, metric):
        error = session.error(sql)
        self.assertRegex(error, f'^53400 quota ".*" exceeded: {metric} is limited to ')
        return error

    def request(self, path, body=None):
        """Returns the status, Retry-After and the body."""
        headers = {"Authorization": "Basic " + b64encode(b"ann:").decode(), "Content-Type": "text/csv"}
        url = f"http://{self.server.host}:{self.server.http_port}{path}"
        request = urllib.request.Request(url, body, headers, method="PUT" if body else "GET")
        try:
            response = urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request)
        except urllib.error.HTTPError as error:
            response = error
        with response:
            return response.status, response.headers["Retry-After"], response.read()


class Enforcement(QuotaTest):
    @classmethod
    def settings(cls):
        return {"queue_timeout": "1s", "usage_interval": "200ms", "outbound_allow": "127.0.0.1"}

    def test_queries_count_until_the_window_ends(self):
        self.limit(f"{LONG} (queries = 5)")
        self.ann.run("SELECT count(*) FROM pg_class")
        self.assertRegex(self.ann.error("SELECT * FROM missing"), "^42P01")
        self.assertRegex(self.ann.error("SELECT 1 / (n - 1) FROM numbers"), "^22012")
        self.ann.run("INSERT INTO numbers VALUES (0, 0)")
        self.assertRegex(self.ann.notices[0], "80% of queries is used")
        self.connect("bob").run("SELECT 1")
        error = self.assert_refused(self.ann, "SELECT 1", "queries")
        self.assertRegex(
            error, r"5 in 120 months, and resets at 20\d0-01-01 00:00:00\+00 \| The usage is 5. \| Try again"
        )
        self.assertEqual(self.used("queries"), 5)
        self.ann.run("BEGIN; SET ROLE staff; CREATE TABLE not_a_query (n int); COMMIT")
        self.assert_refused(self.ann, "SELECT 1", "queries")
        self.assertEqual(self.db.run("SELECT 'a superuser'"), "a superuser")
        self.assertIn(
            f'sightline_quota_refusals_total{{tenant="{self.tenant}"}} 2', self.server.http("/metrics")[1].decode()
        )

        self.db.run(f'ALTER QUOTA "{self.tenant}" {LONG} (queries = 6)')
        self.ann.run("SELECT 1")
        self.assert_refused(self.ann, "SELECT 1", "queries")
        self.db.run(f'DROP QUOTA "{self.tenant}"')
        self.ann.run("SELECT 1")

    def test_a_bucket_refills(self):
        self.limit("FOR '1 minute' MAX (requests = 2)")
        self.ann.run("SELECT 1; SELECT 2")
        self.assertRegex(self.assert_refused(self.ann, "CREATE TABLE t ()", "requests"), r"Try again in ([12]?\d|30) s")
        self.limit("FOR '1 second' MAX (requests = 2)")

        def is_admitted():
            try:
                return self.ann.run("SELECT 1")
            except psycopg.errors.ConfigurationLimitExceeded:
                return False

        wait_for(lambda: not (is_admitted() and is_admitted() and is_admitted()))
        wait_for(is_admitted)

    def test_roles_share_or_have_their_own_budget(self):
        bob = self.connect("bob")
        self.db.run(f"CREATE ROLE eve LOGIN; CREATE QUOTA q {LONG} (queries = 1) TO ROLE staff")
        self.ann.run("SELECT 1")
        self.assert_refused(bob, "SELECT 1", "queries")
        self.connect("eve").run("SELECT 1; SELECT 2")
        self.db.run("ALTER QUOTA q KEYED BY user")
        bob.run("SELECT 1")
        self.assert_refused(bob, "SELECT 1", "queries")
        self.ann.run("SELECT 1")
        self.db.run("REVOKE staff FROM bob")
        self.assertEqual(bob.run("SELECT count(*) FROM sys.quota_usage"), "0")

    def test_an_owner_cannot_lift_or_hide_the_operators_quota(self):
        self.db.run(f'ALTER DATABASE "{self.tenant}" OWNER TO ann')
        self.limit(f"{LONG} (queries = 1)")
        self.assertRegex(self.ann.error(f'DROP QUOTA "{self.tenant}"'), "^42501 must be superuser")
        self.ann.run(f'CREATE QUOTA "{self.tenant}" {LONG} (queries = 100) TO ROLE ann')
        self.assertEqual(self.ann.run("SELECT max, tenants FROM sys.quotas"), f"1|{{{self.tenant}}}\n100|")
        self.assert_refused(self.ann, "SELECT 1", "queries")
        self.assertRegex(self.db.error(f'BEGIN; DROP QUOTA "{self.tenant}"'), "^25001")

    def test_read_bytes_are_the_same_from_every_tier(self):
        self.limit(f"{LONG} (read_bytes = '1 GB')")

        def measure(sql):
            before = self.used("read_bytes")
            self.ann.run(sql)
            return self.used("read_bytes") - before

        self.assertEqual(measure("SELECT sum(n) FROM numbers"), 800)
        self.db.run("OPTIMIZE TABLE numbers")
        self.assertEqual(measure("SELECT sum(n + 1) FROM numbers"), 800)
        self.assertEqual(measure("SELECT sum(n) FROM numbers WHERE digit = 3"), 1600)
        self.assertEqual(measure("SELECT sum(n) FROM numbers WHERE n > 100"), 0)
        self.assertEqual([measure("SELECT sum(digit) FROM numbers") for _ in range(4)][::3], [800, 0])
        self.db.run("CREATE TABLE keyed (id bigint PRIMARY KEY, note text); INSERT INTO keyed VALUES (1, 'abc')")
        self.assertEqual(measure("SELECT * FROM keyed WHERE id = 1"), 11)

    def test_a_scan_stops_at_the_batch_that_does_not_fit(self):
        self.db.run("CREATE TABLE large AS SELECT n::bigint FROM generate_series(1, 50000) n")
        for step in (1, 2):
            self.limit(f"{LONG} (read_bytes = {200_000 * step})")
            self.assert_refused(self.ann, "SELECT sum(n) FROM large", "read_bytes")
            self.assertTrue(200_000 * step - 65_536 <= self.used("read_bytes") <= 200_000 * step)
            self.db.run("OPTIMIZE TABLE large")
        self.assertEqual(self.ann.run("SELECT metric FROM sys.quota_usage"), "read_bytes")

    def test_written_and_result_bytes(self):
        self.limit(f"{LONG} (written_bytes = '2 kB', result_bytes = '2 kB')")
        self.ann.run("UPDATE numbers SET digit = 0")
        self.assert_refused(self.ann, "INSERT INTO numbers SELECT * FROM numbers", "written_bytes")
        self.assertEqual((self.used("written_bytes"), self.db.run("SELECT count(*) FROM numbers")), (1600, "100"))
        self.assertEqual(len(self.ann.rows("SELECT * FROM numbers")), 100)
        self.assert_refused(self.ann, "BEGIN; DECLARE c CURSOR FOR SELECT * FROM numbers; FETCH ALL c", "result_bytes")
        self.ann.run("ROLLBACK")

    def test_execution_time_stops_a_statement_that_returns_nothing(self):
        self.limit(f"{LONG} (execution_time = '300 ms')")
        self.assert_refused(self.ann, "SELECT pg_sleep(600)", "execution_time")
        self.assertGreaterEqual(self.used("execution_time"), 0.299)
        self.assert_refused(self.ann, "SELECT 1", "execution_time")
        self.ann.run("BEGIN; DROP TABLE IF EXISTS missing; COMMIT")

    def test_execution_time_stops_a_join_that_does_not_yield(self):
        self.db.run("CREATE TABLE ev AS SELECT generate_series(1, 60000) AS id")
        self.limit(f"{LONG} (execution_time = '300 ms')")
        self.ann.run("SET statement_timeout = '60s'")
        join = "SELECT count(*) FROM ev a, ev b WHERE md5((a.id + b.id)::text) = 'x'"
        self.assert_refused(self.ann, join, "execution_time")
        self.ann.run("BEGIN; ROLLBACK")

    def test_concurrent_queries_wait_but_not_for_a_lock_or_a_client(self):
        self.limit("LIMIT (concurrent_queries = 1)")
        # Otherwise a small query, even a join, may run without a slot.
        self.ann.run("SET force_parallel_mode = on")
        bob, pool = self.connect("bob"), self.enterContext(ThreadPoolExecutor(1))
        sleeping = pool.submit(bob.error, "SELECT pg_sleep(600)")
        self.addCleanup(bob.raw.cancel)
        wait_for(lambda: self.used("concurrent_queries") == 1)
        self.assert_refused(self.ann, "SELECT sum(n) FROM numbers JOIN numbers b USING (n)", "concurrent_queries")
        bob.raw.cancel()
        self.assertRegex(sleeping.result(), "^57014")

        self.ann.run("SELECT pg_advisory_lock(1)")
        locking = pool.submit(bob.run, "SELECT pg_advisory_lock(1)")
        wait_for(lambda: self.db.run("SELECT count(*) FROM pg_locks WHERE NOT granted") == "1")
        self.assertEqual(self.ann.run("SELECT pg_advisory_unlock(1)"), "t")
        locking.result()
        bob.run("BEGIN; DECLARE c CURSOR FOR SELECT n FROM numbers ORDER BY n; FETCH c")
        self.assertEqual(self.ann.run("SELECT sum(n + 1) FROM numbers"), "5150")

    def test_over_storage_rows_can_be_read_and_removed(self):
        self.db.run("CREATE TABLE large AS SELECT n::bigint FROM generate_series(1, 20000) n")
        self.limit("LIMIT (storage = '100 kB')")
        self.assertGreater(self.used("storage"), 102_400)
        for sql in ("INSERT INTO numbers VALUES (1, 1)", "UPDATE numbers SET n = 0", "CREATE TABLE t AS SELECT 1"):
            self.assert_refused(self.ann, sql, "storage")
        cursor = self.ann.raw.cursor()
        with (
            self.assertRaises(psycopg.errors.ConfigurationLimitExceeded),
            cursor.copy("COPY numbers FROM STDIN") as copy,
        ):
            copy.write("1\t1\n")
        self.assertEqual(self.request(f"/api/v1/tables/{self.tenant}/numbers", b"n,digit\n1,1\n")[0], 507)
        self.assertEqual(self.ann.run("SELECT count(*) FROM numbers"), "100")
        self.ann.run("DELETE FROM large WHERE n > 100")
        self.ann.run("INSERT INTO numbers VALUES (1, 1)")
        self.assert_refused(self.ann, "INSERT INTO large SELECT generate_series(1, 20000)", "storage")
        self.assertEqual(self.ann.run("SELECT count(*) FROM large"), "100")

    def test_request_bytes(self):
        self.limit("LIMIT (request_bytes = '1 kB')")
        self.assertEqual(self.ann.run(f"SELECT length('{'x' * 900}')"), "900")
        self.assert_refused(self.ann, f"SELECT length('{'x' * 1100}')", "request_bytes")
        with self.assertRaises(psycopg.errors.ConfigurationLimitExceeded) as caught:
            self.ann.raw.execute("SELECT length(%s)", ["x" * 1100])
        self.assertEqual(caught.exception.diag.constraint_name, "request_bytes")
        self.assertEqual(self.request(f"/api/v1/tables/{self.tenant}/numbers", b"n,digit\n" + b"1,1\n" * 300)[0], 413)

    def test_http_reports_when_to_try_again(self):
        self.ann.run("CREATE CHART total AS SELECT sum(n) AS n FROM numbers")
        self.limit(f"{LONG} (requests = 2)")
        chart, table = f"/charts/{self.tenant}/total.svg", f"/api/v1/tables/{self.tenant}/numbers"
        self.assertEqual((self.request(chart)[0], self.request(table, b"n,digit\n1,1\n")[0]), (200, 200))
        left = float(self.db.run("SELECT extract(epoch FROM interval_end - now()) FROM sys.quota_usage"))
        for status, retry_after, body in (self.request(chart), self.request(table, b"n,digit\n1,1\n")):
            self.assertEqual((status, json.loads(body)["error"]["code"]), (429, "53400"))
            self.assertAlmostEqual(int(retry_after), left, delta=60)

    def test_jobs_and_notifications_are_charged_to_their_owner(self):
        self.db.run(f'ALTER DATABASE "{self.tenant}" OWNER TO ann')
        receiver = HttpMock()
        self.addCleanup(receiver.close)
        self.ann.run(f"""CREATE CHANNEL hook TYPE webhook WITH (url = '{receiver.url("hook")}');
            CREATE ALERT one MANUAL NOTIFY hook AS SELECT 1 AS n; CREATE ALERT two MANUAL NOTIFY hook AS SELECT 1 AS n;
            CREATE SCHEDULE job MANUAL DO INSERT INTO numbers VALUES (0, 0)""")
        self.limit(f"{LONG} (notifications = 1, written_bytes = 0)")

        def run(kind, name):
            self.db.run(f"EXECUTE {kind} {name}")
            ended = (
                f"SELECT status, sqlstate FROM sys.job_runs WHERE name = '{name}' AND status IN ('succeeded', 'failed')"
            )
            return wait_for(lambda: self.db.run(ended))

        self.assertEqual(run("ALERT", "one"), "succeeded|")
        self.assertEqual([run("ALERT", "two"), run("SCHEDULE", "job")], ["failed|53400"] * 2)
        self.assertEqual(self.db.run("SELECT sum(notifications) FROM sys.usage WHERE role = 'ann'"), "1")

    def test_saving_usage_does_not_fail_a_transaction_that_defines_something(self):
        self.ann.run("BEGIN; CREATE TABLE fresh AS SELECT 1")
        entries = count_log_entries(self.server)
        wait_for(lambda: self.db.run("SELECT 1") and count_log_entries(self.server) > entries + 2)
        self.ann.run("COMMIT")

    def test_a_dump_restores_the_quotas_of_roles(self):
        self.db.run("""CREATE QUOTA "配额" KEYED BY user
            FOR '1 month' MAX (execution_time = '1.5 s', read_bytes = '1 GB')
            LIMIT (concurrent_queries = 3) TO ROLE staff, ann""")
        options = ["--host", self.server.host, "--port", str(self.server.port), "--username", "sightline"]
        dump = subprocess.run(["pg_dump", *options, self.tenant], capture_output=True, check=True).stdout
        self.db.run("CREATE DATABASE restored")
        subprocess.run(
            ["psql", *options, "-v", "ON_ERROR_STOP=1", "restored"], input=dump, capture_output=True, check=True
        )
        restored = self.server.connect("restored")
        self.addCleanup(restored.close)
        quotas = "SELECT * FROM sys.quotas WHERE roles IS NOT NULL"
        self.assertEqual(len(restored.rows(quotas)), 3)
        self.assertEqual(restored.rows(quotas), self.db.rows(quotas))


def count_log_entries(server):
    lines = server.http("/metrics")[1].decode().splitlines()
    return next(int(line.split()[1]) for line in lines if line.startswith("sightline_log_entries_total"))


def has_overflow_threads(server):
    for path in Path(f"/proc/{server.process.pid}/task").glob("*/comm"):
        # A thread may end meanwhile.
        with suppress(OSError):
            if "overf" in path.read_text():
                return True
    return False


class FairTurns(unittest.TestCase):
    def test_a_free_slot_goes_to_the_tenant_that_holds_the_fewest(self):
        """Tenants with three slots each compete for the node's six. With one thread, most queries overflow."""
        pool, admins, queries = self.enterContext(ThreadPoolExecutor(16)), {}, []
        server = Server(concurrent_queries=3, threads=1, queue_timeout="0")
        self.addCleanup(server.close)
        operator = server.connect()
        # This limit is never reached. It shows that a query has got as far as the node's queue.
        operator.run("CREATE QUOTA arrivals LIMIT (concurrent_queries = 100) TO ALL")
        for tenant in "abcd":
            operator.run(f"CREATE DATABASE {tenant}")
            admins[tenant] = server.connect(tenant)
            admins[tenant].run("CREATE ROLE ann LOGIN; SELECT pg_advisory_lock(n) FROM generate_series(1, 3) n")

        def count_holders():
            own = "pid IN (SELECT pid FROM pg_stat_activity WHERE datname = current_database())"
            return [int(db.run(f"SELECT count(*) FROM pg_locks WHERE NOT granted AND {own}")) for db in admins.values()]

        def start(tenant, lock):
            """Starts a large query that keeps its slot until the lock is free."""
            session = server.connect(tenant, "ann")
            session.run("SET force_parallel_mode = on")
            sql = f"SELECT pg_advisory_lock_shared(n) FROM generate_series({lock}, {lock}) n"
            queries.append(pool.submit(lambda: (session.run(sql), session.close())))

        for tenant, lock in (("a", 1), ("a", 2), ("b", 1), ("b", 2), ("b", 3), ("c", 1)):
            start(tenant, lock)
        wait_for(lambda: count_holders() == [2, 3, 1, 0])
        for tenant in "ac":
            start(tenant, 3)
            wait_for(lambda db=admins[tenant]: db.run("SELECT used FROM sys.quota_usage") == "1")
        self.assertEqual(count_holders(), [2, 3, 1, 0])
        admins["b"].run("SELECT pg_advisory_unlock(1)")
        wait_for(lambda: count_holders() == [2, 2, 2, 0])
        # The node is full, and yet a tenant's first query starts.
        start("d", 1)
        wait_for(lambda: count_holders() == [2, 2, 2, 1])
        for session in (operator, *admins.values()):
            session.close()
        for query in queries:
            query.result(30)

    def test_an_overloaded_tenant_gets_right_answers_on_other_threads(self):
        pool = self.enterContext(ThreadPoolExecutor(8))
        server = Server(concurrent_queries=2, threads=2, queue_timeout="0")
        self.addCleanup(server.close)
        neighbour = self.enterContext(closing(server.connect()))
        neighbour.run("CREATE DATABASE busy")
        db = self.enterContext(closing(server.connect("busy")))
        db.run("CREATE TABLE t AS SELECT n FROM generate_series(1, 100) n; SELECT pg_advisory_lock(1)")

        def run_large_query():
            with closing(server.connect("busy")) as session:
                session.run("SET force_parallel_mode = regress")
                return session.run("SELECT sum(n) FROM t WHERE pg_advisory_lock_shared(n / n) IS NOT NULL")

        queries = [pool.submit(run_large_query) for _ in range(8)]
        running = "SELECT count(*) FROM pg_stat_activity WHERE state = 'active' AND query LIKE 'SELECT sum%'"
        wait_for(lambda: neighbour.run(running) == "8")
        db.run("SELECT pg_advisory_unlock_all()")
        self.assertEqual([query.result(30) for query in queries], ["5050"] * 8)
        self.assertTrue(has_overflow_threads(server))

    def test_long_computations_without_a_table_move_too_and_can_be_cancelled(self):
        pool = self.enterContext(ThreadPoolExecutor(2))
        server = Server(threads=1)
        self.addCleanup(server.close)
        sessions = [self.enterContext(closing(server.connect())) for _ in range(2)]
        sessions[0].run("SELECT sum(n) FROM generate_series(1, 1000000) n")
        self.assertFalse(has_overflow_threads(server))
        endless = "SELECT sum(n % 7) FROM generate_series(1, 1000000000000) n"
        queries = [pool.submit(session.error, endless) for session in sessions]
        wait_for(lambda: has_overflow_threads(server))
        for session, query in zip(sessions, queries, strict=True):
            session.raw.cancel()
            self.assertRegex(query.result(30), "^57014")


class Persistence(unittest.TestCase):
    def start(self, moment, usage_interval):
        self.server = Server(set_clock({}, moment), usage_interval=usage_interval)
        self.addCleanup(self.server.close)
        self.run_sql("CREATE DATABASE acme", "sightline")
        self.run_sql("CREATE ROLE ann LOGIN; CREATE TABLE t AS SELECT n::bigint FROM generate_series(1, 10000) n")

    def run_sql(self, sql, database="acme", user="sightline"):
        with closing(self.server.connect(database, user)) as session:
            return session.run(sql)

    def test_a_shutdown_saves_everything_and_a_month_is_closed_once(self):
        self.start("2031-01-31 21:30", "1h")
        self.run_sql("CREATE QUOTA q FOR '1 month' MAX (queries = 5) TO TENANT acme")
        self.run_sql("""ALTER TENANT acme SET (prices = '{"queries": 0.25, "storage": 1000}')""")
        self.run_sql("SELECT 1; SELECT 2", user="ann")
        self.run_sql("""ALTER TENANT acme SET (prices = '{"queries": 0.1, "storage": 1000}')""")
        self.run_sql("SELECT 1; SELECT 2; SELECT 3", user="ann")
        stop_cleanly(self.server)
        self.server.start()
        with self.assertRaisesRegex(psycopg.errors.ConfigurationLimitExceeded, "resets at 2031-02-01 00:00:00"):
            self.run_sql("SELECT 1", user="ann")
        stop_cleanly(self.server)

        # The tenant is idle when its month ends.
        set_clock(self.server.environment, "2031-02-01 02:30")
        self.server.settings["usage_interval"] = "100ms"
        self.server.start()
        columns = "metric, quantity, unit, unit_price, amount"
        copies = f"SELECT {columns} FROM sys.tenant_statements WHERE tenant = 'acme' AND month = '2031-01'"
        copied = wait_for(lambda: self.run_sql(copies, "sightline"))
        self.assertIn("queries|1|each||\nqueries|2|each|0.25|0.5\nqueries|3|each|0.1|0.3\n", copied)
        self.assertEqual(self.run_sql("SELECT * FROM sys.usage_statement('2031-01')"), copied)
        self.assertEqual(self.run_sql("SELECT 1", user="ann"), "1")
        by_hour = "SELECT to_char(hour AT TIME ZONE 'UTC', 'DD HH24'), queries FROM sys.usage WHERE role = 'ann'"
        # A read that overlaps two saves can lack the newest usage.
        wait_for(lambda: self.run_sql(f"{by_hour} ORDER BY hour") == "31 21|5\n01 02|1")
        self.assertEqual(self.run_sql("SELECT DISTINCT role FROM sys.usage", user="ann"), "ann")

        self.run_sql("CREATE QUOTA size LIMIT (storage = '1 GB') TO TENANT acme")
        size = float(self.run_sql("SELECT used FROM sys.quota_usage WHERE metric = 'storage'"))
        hours = self.run_sql("SELECT storage_byte_hours FROM sys.usage WHERE role IS NULL ORDER BY hour").split()
        self.assertEqual(len(hours), 6)
        self.assertAlmostEqual(float(hours[2]) / size, 1, delta=0.2)
        _, quantity, unit, _, amount = copied.splitlines()[-1].split("|")
        self.assertAlmostEqual(float(quantity) * 2**30, sum(map(float, hours[:3])), delta=2)
        self.assertEqual((unit, Decimal(amount)), ("GB-hour", Decimal(quantity) * 1000))

        self.server.restart()
        self.assertEqual(self.run_sql("SELECT * FROM sys.usage_statement('2031-01')"), copied)
        self.run_sql("DROP DATABASE acme WITH (FORCE)", "sightline")
        self.run_sql("CREATE ROLE clerk LOGIN", "sightline")
        self.assertEqual([self.run_sql(copies, "sightline", user) for user in ("sightline", "clerk")], [copied, ""])

    def test_an_idle_server_writes_nothing_and_a_crash_keeps_what_was_saved(self):
        self.start("2031-01-15 12:10", "50ms")
        self.run_sql("CREATE QUOTA q FOR '1 day' MAX (queries = 3) TO ROLE ann")
        self.run_sql("SELECT 1; SELECT 2; SELECT 3", user="ann")

        def is_quiet():
            """For longer than logins take to reach the audit log, and than a sweep of idle tenants."""
            before = count_log_entries(self.server)
            time.sleep(1.5)
            return count_log_entries(self.server) == before

        wait_for(is_quiet)
        self.server.restart()
        self.assertEqual(self.run_sql("SELECT sum(queries) FROM sys.usage WHERE role = 'ann'"), "3")
        with self.assertRaises(psycopg.errors.ConfigurationLimitExceeded):
            self.run_sql("SELECT 1", user="ann")


if __name__ == "__main__":
    unittest.main()
