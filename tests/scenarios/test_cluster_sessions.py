"""Read-only sessions on replicas, and inserts that run ahead of their read barrier."""

from concurrent.futures import ThreadPoolExecutor
from contextlib import closing

import psycopg
from cluster import Cluster, ClusterTest, ServerError, wait_until
from harness import SOAK, Connection

REPLICA = "-c replica_lag=0"


class Sessions(ClusterTest):
    """The tests share a cluster and run in the order of their names. The home of `acme` leads no other tenant."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = cluster = cls.enterClassContext(Cluster())
        cluster.create_tenant("acme")
        cluster.balance()
        cls.home = cluster.home("acme")
        assert cls.home not in (cluster.leader(0), cluster.home())
        cls.others = cluster.others(cls.home)
        cluster.run_once("CREATE TABLE t (id serial PRIMARY KEY, n integer CHECK (n > 0))", "acme")

    def setUp(self):
        self.writer = self.enterContext(self.home.wire("acme"))
        self.writer.run("TRUNCATE t RESTART IDENTITY")

    def connect(self, node, options=REPLICA):
        return self.enterContext(closing(node.connect("acme", options=options)))

    def test_1_a_replica_session_stays_on_its_node_and_reads_every_commit(self):
        readers = [self.connect(node) for node in self.cluster.nodes]
        self.assertEqual(len({reader.raw.info.backend_pid >> 23 for reader in readers}), 3)
        for count in range(1, 31):
            self.writer.run("INSERT INTO t (n) VALUES (1)")
            self.assertEqual(readers[count % 3].run("SELECT count(*) FROM t"), str(count))
        self.writer.run("CREATE TABLE later AS SELECT 7 AS n")
        state = "pg_is_in_recovery(), current_setting('transaction_read_only'), current_setting('replica_lag')"
        for reader in readers:
            self.assertEqual(reader.run(f"SELECT n, {state} FROM later"), "7|t|on|0")
            self.assertEqual(reader.raw.info.parameter_status("in_hot_standby"), "on")
        for options in ("", "-c replica_lag=-1"):
            self.assertEqual(self.connect(self.others[0], options).run(f"SELECT {state}"), "f|off|-1")

    def test_1_a_replica_session_refuses_what_needs_the_home(self):
        refused = [
            "INSERT INTO t (n) VALUES (1)",
            "INSERT INTO t SELECT * FROM t",
            "WITH gone AS (DELETE FROM t RETURNING n) SELECT * FROM gone",
            "DO $$ BEGIN INSERT INTO t VALUES (1, 1); END $$",
            "COPY t FROM STDIN",
            "CREATE TEMPORARY TABLE own (n integer)",
            "SELECT 1 AS n INTO other",
            "CREATE DATABASE other",
            "SELECT nextval('t_id_seq')",
            "SELECT txid_current()",
            "SELECT setval('t_id_seq', 5)",
            "SELECT * FROM t FOR UPDATE",
            "SELECT pg_advisory_lock(1)",
            "SELECT pg_try_advisory_lock(1)",
            "SELECT 1; LOCK TABLE t",
            "LISTEN news",
            "NOTIFY news",
            "SELECT pg_notify('news', '')",
            "VACUUM t",
            "OPTIMIZE TABLE t",
        ]
        for node in (self.home, self.others[0]):
            reader = self.connect(node)
            reader.run("SET default_transaction_read_only = off; RESET ALL")
            reader.run("DISCARD ALL")
            for sql in refused:
                self.assertEqual(reader.error(sql)[:5], "25006", sql)
            for sql in ("BEGIN READ WRITE", "SELECT set_config('transaction_read_only', 'off', false)"):
                self.assertRegex(reader.error(sql), "^0A000 .*during recovery")
                reader.run("ROLLBACK")
            self.assertEqual(reader.error("SET replica_lag = -1")[:5], "55P02")
            reader.run("BEGIN; LOCK TABLE t IN ACCESS SHARE MODE; DECLARE c CURSOR FOR SELECT count(*) FROM t")
            self.writer.run("BEGIN; LOCK TABLE t NOWAIT; COMMIT")
            self.assertEqual(reader.run("FETCH c"), "0")
            reader.run("COMMIT")
        with self.assertRaisesRegex(ServerError, "^22023 "):
            self.others[0].wire("acme", replica_lag="soon")

    def test_1_libpq_finds_a_standby_only_with_the_option(self):
        hosts = {key: ",".join(str(getattr(node, key)) for node in self.cluster.nodes) for key in ("host", "port")}

        def is_standby(wanted, options):
            login = {"dbname": "acme", "user": "sightline", "target_session_attrs": wanted, "options": options}
            with closing(Connection(**hosts, **login)) as db:
                return db.run("SELECT pg_is_in_recovery()")

        for wanted in ("standby", "prefer-standby", "read-only"):
            self.assertEqual(is_standby(wanted, REPLICA), "t")
        self.assertEqual(is_standby("prefer-standby", ""), "f")
        for wanted, options in (("standby", ""), ("read-write", REPLICA)):
            self.assertRaises(psycopg.OperationalError, is_standby, wanted, options)

    def test_1_dropping_a_database_ends_its_replica_sessions(self):
        self.cluster.create_tenant("brief")
        readers = [self.enterContext(node.wire("brief", replica_lag=0)) for node in self.cluster.nodes]
        self.cluster.run_once("DROP DATABASE brief")
        for reader in readers:
            with self.assertRaisesRegex(ServerError, "^57P01 "):
                reader.receive()

    def test_2_an_insert_runs_once_whatever_its_outcome(self):
        for sql, code in [("(n) VALUES (0)", "23514"), ("VALUES (1, 1)", "23505"), ("(m) VALUES (1)", "42703")]:
            self.writer.run("INSERT INTO t (n) VALUES (1)")
            with self.assertRaisesRegex(ServerError, f"^{code} "):
                self.writer.run(f"INSERT INTO t {sql}")
        self.assertEqual(self.writer.run("SELECT id FROM t ORDER BY id").split(), ["1", "3", "4"])

    def test_2_changes_of_the_meta_group_fail_no_insert_and_skip_no_number(self):
        def insert(sql):
            with self.home.wire("acme") as wire:
                for _ in range(40):
                    wire.run(sql)

        with ThreadPoolExecutor(4) as pool:
            # Plain inserts, and others that share their entries.
            statements = ["INSERT INTO t (n) VALUES (1)"] * 3 + ["INSERT INTO t (n) VALUES (1) RETURNING id"]
            running = [pool.submit(insert, sql) for sql in statements]
            while not all(each.done() for each in running):
                self.cluster.run_once("ALTER DATABASE sightline SET lock_timeout = 0")
        for each in running:
            each.result()
        self.assertEqual(self.writer.run("SELECT count(*), max(id) FROM t"), "160|160")

    def test_3_an_insert_obeys_a_revocation_that_its_home_has_not_seen(self):
        admin = self.enterContext(self.cluster.home().wire())
        admin.run("CREATE ROLE operator LOGIN SUPERUSER")
        for _ in range(3):
            admin.run("ALTER ROLE operator SUPERUSER")
            session = wait_until(lambda: self.home.wire("acme", user="operator"), "a session")
            with session:
                session.run("INSERT INTO t (n) VALUES (1)")
                self.home.pause()
                try:
                    admin.run("ALTER ROLE operator NOSUPERUSER")
                    session.send("INSERT INTO t (n) VALUES (2)")
                finally:
                    self.home.resume()
                # On a slow machine the pause may cost the home its tenure.
                with self.assertRaisesRegex(ServerError, "^(42501|57P01) "):
                    session.receive()
        self.assertEqual(self.cluster.run("SELECT count(*), max(n) FROM t", "acme"), "3|1")

    def test_4_a_replica_session_survives_a_failover_but_needs_a_majority(self):
        node, other = self.others
        self.writer.run("INSERT INTO t (n) VALUES (1)")
        current, fixed, lagging = self.connect(node), self.connect(node), self.connect(node, "-c replica_lag=1h")
        count = "SELECT count(*) FROM t"
        self.assertEqual(fixed.run(f"BEGIN ISOLATION LEVEL REPEATABLE READ; {count}"), "1")
        last_id = max(int(self.writer.run("SELECT txid_current()")) for _ in range(20))
        self.home.kill()
        self.assertEqual(current.run(count), "1")
        self.cluster.run("INSERT INTO t VALUES (100, 1) ON CONFLICT DO NOTHING", "acme")
        self.assertEqual((current.run(count), fixed.run(count), lagging.run(count)), ("2", "1", "2"))
        self.assertGreater(int(self.cluster.run("SELECT txid_current()", "acme")), last_id)
        other.kill()
        self.assertEqual(lagging.run(count), "2")
        if SOAK:
            self.assertEqual(current.error(count)[:5], "57P03")
