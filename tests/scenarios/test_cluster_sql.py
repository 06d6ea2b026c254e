"""SQL and background work in a cluster: catalogs across homes, signals, views, metrics, and what a failover keeps."""

import re
import threading
from concurrent.futures import ThreadPoolExecutor

from cluster import Cluster, ClusterTest, ServerError, wait_until
from mocks import HttpMock


class ClusterSqlTest(ClusterTest):
    """The tests share one cluster and run in the order of their names. `near` and `far` have different homes."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(metrics_interval="2s", outbound_allow="127.0.0.1"))
        cls.cluster.create_tenant("near")
        cls.cluster.create_tenant("far")
        cls.cluster.run("CALL sys.install_pack('cluster'); PAUSE ALERT ALL")
        cls.cluster.balance()
        assert cls.cluster.home("near") is not cls.cluster.home("far")

    def connect(self, tenant):
        """A session at the tenant's home."""
        return self.enterContext(wait_until(lambda: self.cluster.home(tenant).wire(tenant), f"a session in {tenant}"))

    def assert_fails(self, sqlstate, call, *arguments):
        with self.assertRaises(ServerError) as caught:
            call(*arguments)
        self.assertEqual(caught.exception.sqlstate, sqlstate, caught.exception)
        return str(caught.exception)

    def wait_for_result(self, sql, expected, tenant="near"):
        last = [None]

        def check():
            last[0] = self.cluster.run(sql, tenant)
            return last[0] == expected

        try:
            wait_until(check, sql, 60)
        except AssertionError:
            self.assertEqual(last[0], expected, sql)

    def start_sleeping(self, session, tenant):
        """Returns the session's process id once its statement runs."""
        pid = session.run("SELECT pg_backend_pid()")
        session.send("SELECT pg_sleep(600)")
        sleeps = f"SELECT state FROM pg_stat_activity WHERE pid = {pid} AND query LIKE '%pg_sleep%'"
        self.wait_for_result(sleeps, "active", tenant)
        return pid

    def test_1_views_and_metrics(self):
        db, home = self.connect("near"), self.cluster.home("near")
        expected = "\n".join(
            f"{node.id}|{node.peer}|active|{'t' if node is home else 'f'}|t|17" for node in self.cluster.nodes
        )
        self.wait_for_result(
            "SELECT node_id, address, state, is_self, reachable, voter_groups FROM sys.nodes", expected
        )
        self.wait_for_result(
            "SELECT sum(groups_led), max(clock_offset) < '1 s', count(problem) FROM sys.nodes", "17|t|0"
        )
        self.assertEqual(
            db.run("SELECT leader, voters FROM sys.groups WHERE 'near' = ANY (tenants)"), f"{home.id}|{{1,2,3}}"
        )
        self.assert_fails("42704", db.run, "ALTER CLUSTER DRAIN NODE 99")
        self.assert_fails("42704", db.run, "ALTER CLUSTER REMOVE NODE 99")

        page = home.http("/metrics")[1].decode()
        self.assertIn(f'sightline_cluster_nodes_reachable{{node="{home.id}"}} 3\n', page)
        self.assertEqual([line for line in page.splitlines() if not re.match(r'#|.+[{,]node="\d"} ', line)], [])
        wait_until(
            lambda: sum(node.metric("sightline_cluster_groups_led") for node in self.cluster.nodes) == 17, "17 leaders"
        )
        sampled = "SELECT DISTINCT labels ->> 'node' FROM sys.metrics WHERE name = 'sightline_cluster_nodes' ORDER BY 1"
        self.wait_for_result(sampled, "1\n2\n3", "sightline")

        admin = self.connect("sightline")
        names = admin.run("SELECT name FROM sys.alerts WHERE name LIKE 'cluster%'").split()
        self.assertEqual(len(names), 8)
        for name in set(names) - {"cluster_elections"}:
            self.assertEqual(admin.rows(f"EXECUTE ALERT {name} DRY RUN"), [], name)

    def test_2_databases_and_roles_across_homes(self):
        near, far = self.connect("near"), self.connect("far")
        near.run("CREATE ROLE builder CREATEDB")
        far.run("CREATE TABLE owned AS SELECT n FROM generate_series(1, 1000) n; ALTER TABLE owned OWNER TO builder")
        self.assertIn("1 object in database far", self.assert_fails("2BP01", near.run, "DROP ROLE builder"))
        self.assertEqual(near.run("SELECT pg_database_size('far') > 0"), "t")
        far.run("DROP TABLE owned")
        near.run("DROP ROLE builder")
        self.assert_fails("22023", far.run, "SET ROLE builder")

        # Concurrent changes of one definition never overwrite each other.
        def change(session, names):
            for name in names:
                while True:
                    try:
                        session.run(f"ALTER DATABASE far SET test.{name} = 1")
                        break
                    except ServerError as error:
                        self.assertEqual(error.sqlstate, "40001", error)

        with ThreadPoolExecutor() as pool:
            list(pool.map(change, (near, far), ("abcdefgh", "ijklmnop")))
        self.assertEqual(near.run("SELECT cardinality(setconfig) FROM pg_db_role_setting"), "16")

        # A timeout that may hide a commit is reported as an unknown outcome.
        cancelled, hurried = [], self.connect("near")
        for limit in range(1, 20):
            try:
                hurried.run(f"SET statement_timeout = {limit}")
                hurried.run(f"CREATE ROLE hurried_{limit} CREATEDB")
            except ServerError as error:
                self.assertIn(error.sqlstate, ("57014", "08007"), error)
                cancelled += [f"hurried_{limit}"] * (error.sqlstate == "57014")

        near.run("CREATE DATABASE brief")
        self.assertEqual(set(cancelled) & set(far.run("SELECT rolname FROM pg_roles").split()), set())
        victim = self.connect("brief")
        victim.run("CREATE TABLE t (n int)")
        remote = near if self.cluster.home("brief") is self.cluster.home("far") else far
        self.assert_fails("0A000", remote.run, "CREATE DATABASE copy TEMPLATE brief")
        self.assertIn("1 other session", self.assert_fails("55006", remote.run, "DROP DATABASE brief"))
        self.start_sleeping(victim, "brief")
        remote.run("DROP DATABASE brief WITH (FORCE)")
        self.assert_fails("57P01", victim.receive)
        for node in self.cluster.nodes:
            self.assert_fails("3D000", node.wire, "brief")

    def test_3_operators_see_the_activity_of_all_nodes(self):
        near, far = self.connect("near"), self.connect("far")
        far.run("SET log_min_duration_statement = 0")
        far.run("SELECT 1 AS recorded")
        pid = self.start_sleeping(far, "far")
        activity = f"SELECT datname, state, query FROM pg_stat_activity WHERE pid = {pid}"
        slow = f"SELECT tenant, query FROM sys.slow_queries WHERE pid = {pid} AND coalesce(rows, 1) = 1 LIMIT 1"
        self.assertEqual(near.run(activity), "far|active|SELECT pg_sleep(600)")
        self.assertEqual(near.run(slow), "far|SELECT $1 AS recorded")
        near.run("CREATE ROLE watcher CREATEDB")
        near.run("CREATE ROLE member IN ROLE pg_read_all_stats; SET ROLE watcher")
        self.assertEqual(near.run(activity), "far||<insufficient privilege>")
        self.assertEqual(near.run(slow), "far|<insufficient privilege>")
        near.run("SET ROLE member")
        self.assertEqual((near.run(activity), near.run(slow)), ("", ""))
        near.run(f"RESET ROLE; SELECT pg_terminate_backend({pid}, 30000)")

    def test_3_signals_reach_other_nodes(self):
        near, far = self.connect("near"), self.connect("far")
        pid = self.start_sleeping(far, "far")
        self.assertNotEqual(int(pid) >> 23, int(near.run("SELECT pg_backend_pid()")) >> 23)
        near.run("CREATE ROLE signaller CREATEDB")
        near.run("CREATE ROLE stranger IN ROLE pg_signal_backend; SET ROLE stranger")
        self.assertEqual(near.run(f"SELECT pg_cancel_backend({pid})"), "f")
        near.run("SET ROLE signaller")
        self.assert_fails("42501", near.run, f"SELECT pg_terminate_backend({pid})")
        near.run("RESET ROLE")
        self.assertEqual(near.run(f"SELECT pg_cancel_backend({pid})"), "t")
        self.assert_fails("57014", far.receive)
        self.assertEqual(near.run(f"SELECT pg_terminate_backend({pid}, 30000)"), "t")
        self.assert_fails("57P01", far.receive)
        self.assertEqual(near.run(f"SELECT pg_cancel_backend({pid})"), "f")

    def test_4_handover_finishes_transactions_and_leaves_no_gap(self):
        home, idle, busy = self.cluster.home("far"), self.connect("far"), self.connect("far")
        self.assertEqual(idle.run("CREATE TABLE items (id serial)"), "")
        self.assertEqual(busy.run("BEGIN; INSERT INTO items DEFAULT VALUES RETURNING id"), "1")
        self.cluster.run(f"ALTER CLUSTER DRAIN NODE {home.id}")
        self.assert_fails("57P01", idle.receive)
        busy.run("COMMIT")
        self.assert_fails("57P01", busy.receive)
        wait_until(lambda: self.cluster.home("far") is not home, "the handover")
        self.assertEqual(self.connect("far").run("SELECT max(id), nextval('items_id_seq') FROM items"), "1|2")
        self.cluster.run(f"ALTER CLUSTER RESUME NODE {home.id}")
        self.cluster.balance()

    def test_5_failover(self):
        receiver, release = HttpMock(), threading.Event()
        self.addCleanup(receiver.close)
        self.addCleanup(release.set)
        receiver.answers["held"] = lambda _: (release.wait(120), (200, "ok"))[1]
        home, db, waiter = self.cluster.home("near"), self.connect("near"), self.connect("near")
        db.run(f"""
            CREATE TABLE ticks (at timestamptz); CREATE TABLE slow (n int); CREATE SEQUENCE numbers;
            CREATE SECRET held AS '{receiver.url("held")}'; CREATE SECRET pages AS '{receiver.url("pages")}';
            CREATE CHANNEL held TYPE webhook WITH (url = SECRET held);
            CREATE CHANNEL pages TYPE webhook WITH (url = SECRET pages);
            CREATE SCHEDULE tick EVERY '1 second' WITH (catch_up = 'all', on_overlap = 'allow')
              DO INSERT INTO ticks SELECT scheduled_at();
            CREATE SCHEDULE blocked MANUAL DO $$SELECT pg_advisory_xact_lock(1); INSERT INTO slow VALUES (1)$$;
            CREATE SCHEDULE boot CRON '@reboot' DO SELECT 1;
            CREATE ALERT hot MANUAL FOR '10 minutes' NOTIFY pages AS SELECT 1 AS n""")
        db.run("CREATE TEMPORARY TABLE scratch (n int); SELECT pg_advisory_lock(1)")
        drawn = int(db.run("SELECT nextval('numbers')"))
        evaluate = "SELECT wait_run(run_alert('hot', now() - interval '{}'))"
        self.assertEqual(db.run(evaluate.format("11 minutes")), "succeeded")
        self.assertEqual(db.run("SELECT state FROM sys.alerts"), "pending")
        db.run("EXECUTE SCHEDULE blocked; EXECUTE CHANNEL held")
        waiter.send("SELECT pg_advisory_lock(1)")
        self.wait_for_result("SELECT count(*) FROM pg_locks WHERE NOT granted", "2")
        wait_until(
            lambda: receiver.requests["held"] and db.run("SELECT count(*) FROM ticks") != "0", "a delivery and a run"
        )

        # A paused leader wakes up deposed, with its run, its delivery and its sessions still in memory.
        home.pause()
        try:
            wait_until(lambda: len(receiver.requests["held"]) == 2, "the second attempt")
            successor = self.connect("near")
            self.assertEqual(successor.run("SELECT count(*) FROM pg_class WHERE relname = 'scratch'"), "0")
            self.assertGreater(int(successor.run("SELECT nextval('numbers')")), drawn)
            lost = f"SELECT reachable FROM sys.nodes WHERE node_id = {home.id}"
            self.wait_for_result(lost, "f")
            # The alert may run on another node, which notices the loss by itself.
            wait_until(lambda: home.peer in self.cluster.run("EXECUTE ALERT cluster_node_lost DRY RUN"), "the alert")
            self.assert_fails("55000", successor.run, f"ALTER CLUSTER REMOVE NODE {self.cluster.other(home).id}")
            db.send("SELECT nextval('numbers')")
        finally:
            release.set()
            home.resume()
        self.assert_fails("57P01", db.receive)
        self.assert_fails("57P01", waiter.receive)

        self.wait_for_result("SELECT status, attempt FROM sys.job_runs WHERE name = 'blocked'", "succeeded|2")
        self.assertEqual(successor.run("SELECT count(*), pg_try_advisory_lock(1) FROM slow"), "1|t")
        self.wait_for_result("SELECT status, attempts FROM sys.notifications WHERE channel = 'held'", "delivered|2")
        self.assertEqual(len({body["id"] for body in receiver.bodies("held")}), 1)
        self.assertEqual(successor.run(evaluate.format("0")), "succeeded")
        self.assertEqual(
            [body["event"] for body in wait_until(lambda: receiver.bodies("pages"), "the page")], ["firing"]
        )

        now = successor.run("SELECT now()")
        self.wait_for_result(f"SELECT max(at) > '{now}' FROM ticks", "t")
        once = "SELECT count(*) = count(DISTINCT at), count(*) = extract(epoch FROM max(at) - min(at)) + 1 FROM ticks"
        self.assertEqual(successor.run(once), "t|t")
        self.assertEqual(successor.run("SELECT max(consecutive_failures) FROM sys.objects"), "0")
        self.assertEqual(
            successor.run("SELECT count(*) FROM sys.job_runs WHERE name = 'boot' OR status = 'failed'"), "0"
        )
        self.assertGreater(sum(node.metric("sightline_cluster_elections_total") for node in self.cluster.nodes), 0)
        successor.run("DROP SCHEDULE tick")

    def test_6_reboot_runs_once_after_all_nodes_restart(self):
        self.cluster.run("CREATE TABLE IF NOT EXISTS starts (n int)", "far")
        self.cluster.run("CREATE OR REPLACE SCHEDULE boot CRON '@reboot' DO INSERT INTO starts VALUES (1)", "far")
        for step in ("kill", "launch", "wait_started"):
            for node in self.cluster.nodes:
                getattr(node, step)()
        self.wait_for_result("SELECT count(*) FROM starts", "1", "far")
        self.cluster.home("far").kill()
        db = self.connect("far")
        # The scheduler has looked at the tenant by the time that another run ends.
        db.run("CREATE SCHEDULE probe MANUAL DO SELECT 1")
        self.assertEqual(db.run("SELECT wait_run(run_schedule('probe'))"), "succeeded")
        self.assertEqual(db.run("SELECT count(*) FROM sys.job_runs WHERE name = 'boot'"), "1")
