"""A copy of a data directory cannot delete the parts that the original has in a bucket."""

import copy
import shutil
import signal
import unittest

from bucket import Bucket
from cluster import Cluster, ClusterTest
from harness import Server, wait_for


class Copies(unittest.TestCase):
    def setUp(self):
        self.bucket = Bucket()
        self.addCleanup(self.bucket.close)
        self.server = Server(part_cache_size=0, **self.bucket.settings)
        self.addCleanup(self.server.close)
        self.load(self.server, "old")

    def run_sql(self, server, sql):
        db = server.connect()
        self.addCleanup(db.close)
        return db.run(sql)

    def load(self, server, table):
        self.run_sql(server, f"CREATE TABLE {table} AS SELECT generate_series(1, 10) AS n")
        self.run_sql(server, f"VACUUM FULL {table}")

    def list_parts(self):
        return {key for key in self.bucket.objects.copy() if key.startswith("cold/")}

    def copy_server(self):
        """A server that is not started, on an atomic copy of the directory."""
        other = copy.copy(self.server)
        other.data, other.log = self.server.data.with_name("copy"), self.server.log.with_name("copy.log")
        self.server.process.send_signal(signal.SIGSTOP)
        shutil.copytree(self.server.data, other.data)
        self.server.process.send_signal(signal.SIGCONT)
        return other

    def test_an_outdated_copy_starts_only_after_a_take_over(self):
        self.server.kill()
        old, parts = self.copy_server(), self.list_parts()
        self.server.start()
        self.load(self.server, "new")
        newer = self.list_parts() - parts
        self.assertTrue(parts and newer)
        with self.assertRaisesRegex(RuntimeError, "is outdated: another copy has used the parts"):
            old.start()
        self.assertRegex(old.command("take-over")[1], "in use by another server")
        self.assertEqual(self.list_parts(), parts | newer)

        self.server.restart()
        self.assertEqual(self.run_sql(self.server, "SELECT sum(n) FROM new"), "55")
        self.server.kill()
        self.assertEqual(old.command("take-over")[0], 0)
        old.start()
        self.addCleanup(old.kill)
        self.assertEqual((self.run_sql(old, "SELECT sum(n) FROM old"), self.list_parts()), ("55", parts))
        with self.assertRaisesRegex(RuntimeError, "is outdated"):
            self.server.start()

    def test_a_snapshot_of_a_running_server_is_refused(self):
        snapshot = self.copy_server()
        with self.assertRaisesRegex(RuntimeError, "in use by another server"):
            snapshot.start()
        self.load(self.server, "new")
        self.assertEqual(len(self.list_parts()), 2)

    def test_a_server_that_was_replaced_while_it_hung_deletes_nothing(self):
        snapshot, parts = self.copy_server(), self.list_parts()
        self.server.process.send_signal(signal.SIGSTOP)
        snapshot.start()
        self.addCleanup(snapshot.kill)
        self.server.process.send_signal(signal.SIGCONT)
        self.run_sql(self.server, "DROP TABLE old")
        wait_for(lambda: "could not delete parts" in self.server.log.read_text())
        db = self.server.connect()
        self.addCleanup(db.close)
        load = "CREATE TABLE new AS SELECT generate_series(1, 140000)"
        self.assertRegex(db.error(load), "^55000 another data directory has taken over")
        self.assertLessEqual(parts, self.list_parts())
        self.assertEqual(self.run_sql(snapshot, "SELECT sum(n) FROM old"), "55")


class Nodes(ClusterTest):
    def test_a_node_is_not_made_a_cluster_beside_the_others(self):
        bucket = Bucket()
        self.addCleanup(bucket.close)
        with Cluster(3, **bucket.settings) as cluster:
            survivor, *others = cluster.nodes
            survivor.terminate()
            code, output = survivor.command("cluster", "alone")
            self.assertEqual((code, "in use by another server" in output), (1, True), output)
            for node in others:
                node.kill()
            self.assertEqual(survivor.command("cluster", "alone")[0], 0)
            survivor.start()
            self.assertIn("is outdated", others[0].start_refused())
