"""Faults that leave every node running. `test_cluster_faults.py` runs these cases in namespaces of their own."""

import time
import unittest
from contextlib import closing

from cluster import ClusterTest, ServerError, wait_until
from disks import ClusterOnDisks, fill_disk, free_disk
from namespaces import Namespaces

TENANTS = ["a", "b", "c"]
PROBLEMS = "SELECT node_id, problem FROM sys.nodes WHERE problem IS NOT NULL ORDER BY 1"
ONE_RUN = """CREATE TABLE done (n int);
CREATE SCHEDULE once AT '2999-01-01' DO INSERT INTO done SELECT length(pg_advisory_xact_lock(1)::text) + 1"""


class PartialFaults(ClusterTest):
    def setUp(self):
        self.network = self.enterContext(closing(Namespaces()))
        self.cluster = self.enterContext(ClusterOnDisks(network=self.network, trust_remote="true"))
        for tenant in TENANTS:
            self.cluster.run("CREATE TABLE IF NOT EXISTS t (n int PRIMARY KEY)", self.cluster.create_tenant(tenant))
        self.cluster.balance()
        self.count = 0

    def expect_service(self):
        """Every tenant writes a part, and reads all rows, through every node."""
        for node in self.cluster.live():
            self.count += 1
            for tenant in TENANTS:
                self.cluster.run(f"INSERT INTO t VALUES ({self.count}) ON CONFLICT DO NOTHING", tenant, node)
                self.cluster.run("OPTIMIZE TABLE t", tenant, node)
                self.assertEqual(self.cluster.run("SELECT count(n + 1) FROM t", tenant, node), str(self.count))
            self.assertEqual(node.http("/ready")[0], 200)

    def wait_for_problems(self, expected):
        wait_until(lambda: self.cluster.run(PROBLEMS) == expected, f"the problems {expected!r}")

    def test_broken_link(self):
        first, second, third = self.cluster.nodes
        self.assertIs(self.cluster.home("a"), second)
        relayed, local = (self.enterContext(node.wire("a", timeout=20)) for node in (first, second))
        self.network.cut(first.host, second.host)
        started = time.monotonic()
        with self.assertRaisesRegex(ServerError, "^(57P01|08007) "):
            relayed.run("SELECT 1")
        self.assertEqual(wait_until(lambda: local.run("SELECT 1"), "the session at the home"), "1")
        print(f"served again after {time.monotonic() - started:.1f} s")
        self.expect_service()
        broken = "the link to node {} is broken; node 3 carries its traffic"
        self.wait_for_problems(f"1|{broken.format(2)}\n2|{broken.format(1)}")
        self.network.heal()
        self.wait_for_problems("")
        third.kill()
        self.expect_service()

    def test_full_disk(self):
        first, second, third = self.cluster.nodes
        self.assertIs(self.cluster.home("a"), second)
        self.cluster.run_once(ONE_RUN, "a")
        with second.wire("a") as blocker:
            blocker.run("SELECT pg_advisory_lock(1)")
            self.cluster.run_once("EXECUTE SCHEDULE once", "a")
            wait_until(lambda: blocker.run("SELECT 1 FROM pg_locks WHERE NOT granted"), "the run")
            fill_disk(second, 6 << 20)
        wait_until(lambda: self.cluster.run("TABLE done", "a") == "1", "the run on another node")
        self.cluster.wait_groups(lambda _, group: group.leader in (1, 3), "the handover")
        self.wait_for_problems("2|the disk is full")
        self.expect_service()
        third.terminate()
        self.cluster.wait_groups(lambda _, group: group.leader == 1, "the only node with space")
        for tenant in TENANTS:
            self.assertEqual(self.cluster.run("SELECT count(n + 1) FROM t", tenant), str(self.count))

        fill_disk(first, 6 << 20)
        with self.assertRaisesRegex(ServerError, "^53100 .*disk of node 1 is full"):
            self.cluster.run("INSERT INTO t VALUES (0)", "a")
        self.assertEqual(self.cluster.run("SELECT count(n + 1) FROM t", "a"), str(self.count))
        for node in (first, second):
            free_disk(node)
        third.start()
        self.wait_for_problems("")
        self.cluster.balance()
        self.expect_service()

    def test_rebalance_waits(self):
        preferred = self.cluster.home("a")
        fill_disk(preferred, 6 << 20)
        self.cluster.wait_groups(lambda _, group: group.leader not in (None, preferred.id), "the handover")
        self.wait_for_problems(f"{preferred.id}|the disk is full")
        self.expect_service()
        # With a session, the group does not move back by itself.
        with self.cluster.home("a").wire("a"):
            self.cluster.run("ALTER CLUSTER REBALANCE")
            # The leader must see the request while its successor is not ready.
            time.sleep(2)
            free_disk(preferred)
            wait_until(lambda: self.cluster.home("a") is preferred, "the move back")

    def test_replica_without_space(self):
        replica = self.cluster.others(self.cluster.home("a"))[0]
        fill_disk(replica, 6 << 20)
        self.wait_for_problems(f"{replica.id}|the disk is full")
        self.cluster.wait_groups(lambda _, group: group.leader not in (None, replica.id), "the handover")
        self.cluster.run("INSERT INTO t SELECT generate_series(1, 1000) ON CONFLICT DO NOTHING", "a")
        self.cluster.run("OPTIMIZE TABLE t", "a")
        with replica.wire("a", replica_lag=0) as session:
            with self.assertRaisesRegex(ServerError, "^53100 could not fetch a part"):
                session.run("SELECT sum(n) FROM t")
            free_disk(replica)
            self.wait_for_problems("")
            self.assertEqual(session.run("SELECT sum(n) FROM t"), "500500")


if __name__ == "__main__":
    unittest.main()
