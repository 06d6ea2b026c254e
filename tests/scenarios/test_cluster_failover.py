"""What clients see when a leader or a majority is lost."""

import itertools
import threading
from concurrent.futures import ThreadPoolExecutor

import psycopg
from cluster import Cluster, ClusterTest, ServerError, wait_until
from harness import Connection


class Failover(ClusterTest):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster())

    def setUp(self):
        for node in self.cluster.nodes:
            if not node.running:
                node.start()
            node.resume()
        self.cluster.wait_settled()
        self.tenant = self.cluster.create_tenant(self._testMethodName[-60:])
        self.cluster.balance()
        self.cluster.run_once("CREATE TABLE ledger (n integer)", self.tenant)
        self.home = self.cluster.home(self.tenant)
        self.others = self.cluster.others(self.home)

    def read_ledger(self, through=None):
        return list(map(int, self.cluster.run("SELECT n FROM ledger ORDER BY n", self.tenant, through).split()))

    def test_a_client_with_a_host_list_loses_no_commit(self):
        nodes = [self.home, *self.others]
        hosts = {"host": ",".join(node.host for node in nodes), "port": ",".join(str(node.port) for node in nodes)}
        acknowledged, unknown, stopping = [], set(), threading.Event()

        def load():
            session = None
            for n in itertools.takewhile(lambda _: not stopping.is_set(), itertools.count()):
                try:
                    session = session or Connection(
                        **hosts, dbname=self.tenant, user="sightline", target_session_attrs="read-write"
                    )
                    session.run(f"INSERT INTO ledger VALUES ({n})")
                    acknowledged.append(n)
                except psycopg.OperationalError as error:
                    if session and error.sqlstate in (None, "08007"):
                        unknown.add(n)
                    session = session and session.close()
            return session and session.close()

        relayed = self.enterContext(self.others[0].wire(self.tenant))
        relayed.run("CREATE TEMP TABLE scratch (n integer); SELECT pg_advisory_lock(1)")
        relayed.run("BEGIN; INSERT INTO ledger VALUES (-1)")
        with ThreadPoolExecutor() as pool:
            loader = pool.submit(load)
            try:
                wait_until(lambda: len(acknowledged) > 20, "commits before the kill")
                self.home.kill()
                before = len(acknowledged)
                wait_until(lambda: len(acknowledged) > before + 20, "commits after the kill")
            finally:
                stopping.set()
        loader.result()
        self.assertEqual([n for n in self.read_ledger() if n not in unknown], acknowledged)
        with self.assertRaises((ServerError, OSError)):
            relayed.run("COMMIT")
        leftovers = "SELECT pg_try_advisory_lock(1), (SELECT count(*) FROM pg_class WHERE relname = 'scratch')"
        self.assertEqual(self.cluster.run(leftovers, self.tenant), "t|0")
        lost = f"SELECT NOT reachable AND problem IS NOT NULL FROM sys.nodes WHERE node_id = {self.home.id}"
        wait_until(lambda: self.cluster.run(lost) == "t", "sys.nodes to show the lost node")

    def test_a_deposed_leader_returns_no_old_rows_and_commits_nothing(self):
        reader, writer = (self.enterContext(self.home.wire(self.tenant)) for _ in range(2))
        self.assertEqual(reader.run("SELECT count(*) FROM ledger"), "0")
        self.home.pause()
        self.cluster.run("DELETE FROM ledger; INSERT INTO ledger VALUES (1)", self.tenant)
        # The old leader finds these waiting before it has heard of its successor.
        reader.send("SELECT count(*) FROM ledger")
        writer.send("INSERT INTO ledger VALUES (2)")
        self.home.resume()
        for session in (reader, writer):
            with self.assertRaisesRegex(ServerError, "^57P0[13] "):
                session.receive()
        self.assertEqual(self.read_ledger(self.home), [1])

    def test_a_node_without_a_majority(self):
        self.cluster.run_once("INSERT INTO ledger VALUES (1)", self.tenant)
        reader, writer = self.enterContext(self.home.wire(self.tenant)), self.home.connect(self.tenant)
        self.addCleanup(writer.close)
        # Writes the waiting audit events, behind which the commit would not be proposed at all.
        writer.run("SET audit_sync = on; SET audit = read; SELECT FROM ledger; RESET audit")
        # COPY has passed its barrier when it asks for data, so its commit is proposed and can get no confirmation.
        with self.assertRaises(psycopg.Error) as caught, writer.raw.cursor().copy("COPY ledger FROM STDIN") as copy:
            copy.write("2\n3\n")
            for node in self.others:
                node.kill()
        self.assertEqual(caught.exception.sqlstate, "08007", caught.exception)
        with self.assertRaisesRegex(ServerError, "^57P0[13] "):
            reader.run("SELECT n FROM ledger")
        wait_until(lambda: self.home.http("/ready")[0] == 503, "/ready to fail")

        self.home.terminate()
        self.home.start()
        with ThreadPoolExecutor() as pool:
            upload = pool.submit(self.home.http, f"/api/v1/tables/{self.tenant}/ledger?format=csv", "PUT", b"n\n4\n")
            with self.assertRaisesRegex(ServerError, "^57P03 "):
                self.home.wire(self.tenant)
        self.assertEqual(upload.result()[0], 503)
        status, body = self.home.http("/ready")
        self.assertEqual((status, self.home.http("/health")[0]), (503, 200))
        self.assertIn(b"majority", body)

        self.others[0].start()
        self.home.wait_ready()
        self.assertIn(self.read_ledger(), ([1], [1, 2, 3]))
