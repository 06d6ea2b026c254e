"""Concurrent DDL through all nodes of a cluster, across a failover, and during an upgrade."""

from cluster import LEVEL, Cluster, ClusterTest, ServerError, wait_until
from ddl_history import find_anomalies, run_round


class ClusterDdl(ClusterTest):
    def test_a_history_through_all_nodes_survives_a_failover(self):
        cluster, committed = self.enterContext(Cluster()), set()
        cluster.balance()
        for seed in range(2):
            clients = [self.enterContext(node.wire()) for node in cluster.live() * 2]
            committed |= run_round(clients, seed, 15)
            self.assertEqual(find_anomalies(clients[0], committed), {})
            if seed == 0:
                clients[0].run("BEGIN; CREATE SEQUENCE block_unfinished")
                cluster.home().kill()
                for node in cluster.live():
                    cluster.run("SELECT 1", through=node)

    def test_blocks_create_side_by_side_once_all_nodes_are_upgraded(self):
        cluster = self.enterContext(Cluster(0))
        cluster.start_first(cluster.new_node({"SIGHTLINE_TEST_LEVEL": "12"}))
        cluster.grow(2)
        old, new = cluster.nodes

        def create_beside(other):
            with new.wire() as db:
                db.run("BEGIN; CREATE TABLE own (id serial PRIMARY KEY); INSERT INTO own DEFAULT VALUES")
                cluster.run_once(f"CREATE TABLE {other} (id serial PRIMARY KEY)")
                db.run("COMMIT")

        with self.assertRaisesRegex(ServerError, "^40001"):
            create_beside("earlier")
        old.terminate()
        old.environment = {}
        old.start()
        wait_until(lambda: (old.data / "FORMAT").read_text().split()[-1] == str(LEVEL), "the new format")
        cluster.wait_settled()
        create_beside("later")
        self.assertEqual(cluster.run("TABLE own UNION ALL TABLE earlier UNION ALL TABLE later"), "1")
