"""Draining, replacing and upgrading nodes, crashes during a join, and recovery after the loss of a majority."""

import signal
import tempfile
import unittest

from cluster import GROUPS, LEVEL, Cluster, ClusterTest, ServerError, wait_until
from harness import SOAK

CHECKSUM = "SELECT count(*), sum(n) FROM numbers"
EXPECTED = "901|452001"


def fill(cluster):
    """Leaves a part with deleted rows, and a recent row, in the default tenant."""
    cluster.run_once("CREATE TABLE numbers AS SELECT n FROM generate_series(1, 1000) n")
    cluster.run_once("OPTIMIZE TABLE numbers")
    cluster.run_once("DELETE FROM numbers WHERE n % 10 = 0; INSERT INTO numbers VALUES (2001)")


class Operations(ClusterTest):
    def test_drain_resume_rebalance_and_replace(self):
        cluster = self.enterContext(Cluster())
        cluster.balance()
        fill(cluster)
        home = cluster.home()
        session = self.enterContext(home.wire())
        session.run("CREATE SEQUENCE ids; SELECT nextval('ids')")
        session.run("BEGIN; INSERT INTO numbers VALUES (0)")

        cluster.run(f"ALTER CLUSTER DRAIN NODE {home.id}")
        session.run("DELETE FROM numbers WHERE n = 0; COMMIT")
        cluster.wait_groups(lambda _, group: group.leader not in (None, home.id), "the drain")
        with self.assertRaisesRegex(ServerError, "^57P01 "):
            session.run("SELECT 1")
        # A drained node still votes and relays. Unlike a failover, a handover leaves no gap in a sequence.
        state = f"SELECT state, voter_groups, nextval('ids') FROM sys.nodes WHERE node_id = {home.id}"
        self.assertEqual(cluster.run(state, through=home), f"draining|{GROUPS}|2")

        cluster.run(f"ALTER CLUSTER RESUME NODE {home.id}")
        cluster.balance()
        self.assertIs(cluster.home(), home)

        new = cluster.add()
        cluster.wait_settled()
        self.assertEqual(cluster.groups()[0].learners, {new.id})
        self.assertEqual(cluster.run(CHECKSUM, through=new), EXPECTED)
        cluster.remove(home)
        cluster.wait_settled()
        cluster.move_all_groups(new)
        self.assertEqual(cluster.run(CHECKSUM), EXPECTED)
        for statement, sqlstate in [
            (f"DRAIN NODE {new.id}", "55000"),
            (f"RESUME NODE {home.id}", "42704"),
            ("REMOVE NODE 99", "42704"),
        ]:
            with self.subTest(statement), self.assertRaisesRegex(ServerError, f"^{sqlstate} "):
                cluster.run(f"ALTER CLUSTER {statement}")

    @unittest.skipUnless(SOAK, "long")
    def test_five_voters_survive_the_loss_of_two(self):
        cluster = self.enterContext(Cluster(5, cluster_replicate_all="true"))
        cluster.balance()
        fill(cluster)
        home = cluster.home()
        lost = [home, cluster.other(home)]
        for node in lost:
            node.kill()
        self.assertEqual(cluster.run(CHECKSUM), EXPECTED)
        for node in lost:
            cluster.remove(node)
        cluster.wait_settled()
        self.assertEqual(cluster.run(CHECKSUM), EXPECTED)

    def test_new_channels_and_sources_wait_for_the_last_upgrade(self):
        files = self.enterContext(tempfile.TemporaryDirectory())
        cluster = self.enterContext(Cluster(0, file_root=files, file_root_shared="true"))
        cluster.start_first(cluster.new_node({"SIGHTLINE_TEST_LEVEL": "10"}))
        cluster.grow(2)
        old, new = cluster.nodes
        cluster.run("CREATE SOURCE plain (id int) TYPE file FORMAT csv WITH (path = '*.csv')")
        statements = (
            "CREATE CHANNEL w TYPE wechat WITH (url = 'https://gateway.example')",
            "CREATE CHANNEL p TYPE push WITH (url = 'https://gateway.example')",
            "CREATE SOURCE books (id int) TYPE file FORMAT xlsx WITH (path = '*.xlsx')",
            "ALTER SOURCE plain SET (max_bytes = '1MB')",
        )
        for sql in statements:
            with self.assertRaisesRegex(ServerError, "^55000 .*(level|upgraded)", msg=sql):
                cluster.run_once(sql, through=new)
        old.terminate()
        old.environment = {}
        old.start()
        wait_until(lambda: (old.data / "FORMAT").read_text().split()[-1] == str(LEVEL), "the new format")
        for sql in statements:
            cluster.run(sql)

    def test_activity_warns_of_a_silent_node(self):
        cluster = self.enterContext(Cluster())
        home = cluster.nodes[0]
        cluster.move_all_groups(home)
        db, silent = home.connect(), cluster.other(home)
        self.addCleanup(db.close)
        own = "SELECT count(*) FROM pg_stat_activity WHERE pid = pg_backend_pid()"
        warning = f"01000 node {silent.id} did not answer, so its rows are missing"
        silent.pause()
        try:
            self.assertEqual((db.run(own), db.notices), ("1", [warning]))
        finally:
            silent.resume()
        wait_until(lambda: (db.run(own), db.notices) == ("1", []), "the answer of all nodes")

    @unittest.skipUnless(SOAK, "long")
    def test_rolling_upgrade(self):
        cluster = self.enterContext(Cluster())
        fill(cluster)
        newer = {"SIGHTLINE_TEST_LEVEL": str(LEVEL + 1)}

        def restart(node, environment):
            node.terminate()
            self.assertEqual(cluster.run(CHECKSUM), EXPECTED)
            node.environment = environment
            node.start()
            level = f"SELECT level FROM sys.nodes WHERE node_id = {node.id} AND reachable AND lag = 0"
            wait_until(lambda: cluster.run(level) == str(LEVEL + bool(environment)), f"the level of {node}")
            cluster.wait_settled()

        first, second, third = cluster.nodes
        # A node can go back for as long as one other node has not been upgraded.
        for node, environment in [(first, newer), (second, newer), (first, {}), (first, newer), (third, newer)]:
            restart(node, environment)
        too_old = f"feature level {LEVEL + 1}, but the server supports only level {LEVEL}"
        self.assertIn(too_old, cluster.new_node().start_refused())
        # Only once the node has applied the new level does its own directory refuse the older binary.
        cluster.move_all_groups(first)
        cluster.run(f"ALTER CLUSTER RESUME NODE {second.id}")
        first.terminate()
        first.environment = {}
        self.assertIn(too_old, first.start_refused())
        self.assertEqual(cluster.run(CHECKSUM), EXPECTED)

    @unittest.skipUnless(SOAK, "long")
    def test_cluster_alone_after_the_loss_of_a_majority(self):
        cluster = self.enterContext(Cluster())
        cluster.balance()
        fill(cluster)
        home = cluster.home()
        survivor, other = cluster.others(home)
        # A majority of two now needs the survivor, so it has every commit and part from here on.
        other.kill()
        cluster.run("DELETE FROM numbers WHERE n = 0; INSERT INTO numbers VALUES (0)")
        fetched = f"SELECT missing_parts FROM sys.nodes WHERE node_id = {survivor.id}"
        wait_until(lambda: cluster.run(fetched) == "0", "the survivor's parts")
        home.kill()

        code, output = survivor.command("cluster", "alone")
        self.assertEqual(code, 1, "the command must refuse a directory that is in use")
        self.assertIn("in use", output)
        survivor.terminate()
        code, output = survivor.command("cluster", "alone")
        self.assertEqual(code, 0, output)
        self.assertIn(home.peer, output)
        cluster.nodes = [survivor]
        survivor.start()
        self.assertEqual(cluster.run(CHECKSUM), "902|452001")

        # The lost nodes must not come back, but one that does cannot disturb the cluster.
        home.launch()
        wait_until(lambda: "removed" in home.output(), "the refusal of the old node")
        home.kill()
        cluster.grow(3)
        self.assertEqual([node.id for node in cluster.nodes[1:]], [4, 5])
        cluster.move_all_groups(cluster.nodes[2])
        self.assertEqual(cluster.run(CHECKSUM), "902|452001")


@unittest.skipUnless(SOAK, "long")
class Crashes(ClusterTest):
    def test_a_crash_at_each_step_of_a_join(self):
        cluster = self.enterContext(Cluster(1))
        fill(cluster)
        node = cluster.new_node()
        # Each start repeats or continues the installation that the previous crash interrupted.
        for place in ("install::marked 1", "install::cleared 2", "install::written 2"):
            node.environment = {"SIGHTLINE_TEST_DIE_AT": place}
            node.launch()
            self.assertEqual(node.process.wait(90), -signal.SIGABRT, place)
        node.environment = {}
        node.start()
        cluster.nodes.append(node)
        cluster.grow(3)
        self.assertEqual(node.id, 2)
        cluster.move_all_groups(node)
        self.assertEqual(cluster.run(CHECKSUM), EXPECTED)
