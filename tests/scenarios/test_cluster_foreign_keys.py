"""Enforced foreign keys through all nodes of a cluster, across a failover, and before an upgrade."""

from cluster import Cluster, ClusterTest, ServerError
from key_history import SCHEMA, run_round


class ClusterForeignKeys(ClusterTest):
    def test_no_orphan_through_all_nodes_and_a_failover(self):
        cluster = self.enterContext(Cluster())
        cluster.run_once(SCHEMA)
        cluster.balance()
        for seed in range(2):
            clients = [self.enterContext(node.wire()) for node in cluster.live() * 2]
            self.assertGreater(run_round(clients, seed, 40)["committed"], 0)
            if seed == 0:
                clients[0].run("BEGIN; DELETE FROM top")
                cluster.home().kill()
                for node in cluster.live():
                    cluster.run("SELECT 1", through=node)

    def test_they_need_all_nodes_upgraded(self):
        cluster = self.enterContext(Cluster(0))
        cluster.start_first(cluster.new_node({"SIGHTLINE_TEST_LEVEL": "13"}))
        cluster.grow(2)
        cluster.run_once("CREATE TABLE t (id int PRIMARY KEY, up int CONSTRAINT up REFERENCES t)")
        for action in ["ALTER CONSTRAINT up ENFORCED", "ADD n int REFERENCES t ENFORCED", "ADD UNIQUE (up) DEFERRABLE"]:
            with self.assertRaisesRegex(ServerError, "^55000"):
                cluster.run_once(f"ALTER TABLE t {action}")
        cluster.run_once("INSERT INTO t VALUES (1, 2)")
        self.assertEqual(cluster.run_once("DELETE FROM t RETURNING up"), "2")
