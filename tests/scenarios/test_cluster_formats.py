"""The stored directories of `tests/released` work as nodes of a cluster."""

import os
import shutil
import signal
import subprocess

from cluster import Cluster, ClusterTest, write_key
from harness import REPOSITORY, SOAK

RELEASED = REPOSITORY / "tests/released"


class Formats(ClusterTest):
    def unpack(self, archive):
        """Returns a node on the stored directory, in an empty cluster that has the directory's key."""
        self.cluster = self.enterContext(Cluster(0))
        node = self.cluster.new_node()
        node.data.mkdir()
        subprocess.run(["tar", "--no-same-owner", "-xzf", archive, "-C", node.data], check=True)
        shutil.copy(node.data / "secret.key", self.cluster.key)
        return node

    def check_on_new_nodes(self, folder):
        """Runs check.sql through the third node at the second, whose data came by snapshots and fetched parts."""
        self.cluster.grow(3)
        self.cluster.move_all_groups(self.cluster.nodes[1])
        self.check(folder, self.cluster.nodes[2])

    def check(self, folder, node):
        result = subprocess.run(
            ["psql", "-XAtq", "-h", node.host, "-p", str(node.port), "-U", "sightline", "-d", "sightline", "-f", "-"],
            input=(folder / "check.sql").read_bytes(),
            env=os.environ | {"PGCLIENTENCODING": "UTF8"},
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
        )
        self.assertEqual(result.stdout.decode(), (folder / "check.out").read_text())

    def test_a_directory_without_peers_becomes_the_first_node_despite_a_crash(self):
        node = self.unpack(RELEASED / "format-1/data.tar.gz")
        node.environment = {"SIGHTLINE_TEST_DIE_AT": "init::formatted 1"}
        self.assertEqual(node.command("cluster", "init")[0], -signal.SIGABRT, node.output())
        node.environment = {}
        self.cluster.start_first(node)
        newest = max(int(folder.name.removeprefix("format-")) for folder in RELEASED.glob("format-*"))
        self.assertEqual((node.data / "FORMAT").read_text().split()[-1], str(newest))
        self.check_on_new_nodes(RELEASED / "format-1")

    def test_functions_models_and_partitions_reach_new_nodes(self):
        node = self.unpack(RELEASED / "format-5/data.tar.gz")
        self.cluster.start_first(node)
        self.check_on_new_nodes(RELEASED / "format-5")

    def test_campaigns_consent_and_reports_reach_new_nodes(self):
        node = self.unpack(RELEASED / "format-6/data.tar.gz")
        self.cluster.start_first(node)
        self.check_on_new_nodes(RELEASED / "format-6")

    def test_pipelines_expectations_and_subscriptions_reach_new_nodes(self):
        node = self.unpack(RELEASED / "format-7/data.tar.gz")
        self.cluster.start_first(node)
        self.check_on_new_nodes(RELEASED / "format-7")
        state = "SELECT state, position IS NOT NULL, table_name, v FROM sys.subscriptions, sys.subscription_tables, t"
        self.assertEqual(self.cluster.run(state, "live"), "paused|t|public.t|b")

    def test_init_refuses_a_key_that_is_not_the_directorys(self):
        node = self.unpack(RELEASED / "format-1/data.tar.gz")
        before = {path: path.read_bytes() for path in node.data.rglob("*") if path.is_file()}
        write_key(self.cluster.key)
        code, output = node.command("cluster", "init")
        self.assertEqual(code, 1, output)
        self.assertIn("secret_key_file differs from", output)
        self.assertNotIn(self.cluster.key.read_text().strip(), output)
        self.assertTrue(before == {path: path.read_bytes() for path in node.data.rglob("*") if path.is_file()})
        shutil.copy(node.data / "secret.key", self.cluster.key)
        node.initialize()

    def test_stored_nodes_open(self):
        archives = sorted(RELEASED.glob("*/node.tar.gz"))
        self.assertTrue(archives)
        for archive in archives:
            node = self.unpack(archive)
            node.start()
            self.cluster.nodes.append(node)
            self.cluster.wait_settled()
            if SOAK:
                self.check_on_new_nodes(archive.parent)
            else:
                self.check(archive.parent, node)
            # The stored cluster has had a second node, whose id stays taken.
            self.assertEqual(self.cluster.run("SELECT count(*) FROM sys.nodes WHERE node_id = 2"), "0")
            self.assertEqual(self.cluster.add().id, len(self.cluster.nodes) + 1)
