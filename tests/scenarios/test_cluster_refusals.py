"""A node that does not fit its cluster is refused with a clear message, and nothing is damaged."""

import shutil
import time
import unittest

from cluster import Cluster, ClusterTest, ServerError, wait_until, write_key
from harness import SOAK
from mocks import HttpMock

ONE_HOUR_FAST = {"SIGHTLINE_TEST_CLOCK_OFFSET_MS": "3600000"}


def read_files(folder):
    return {path: path.read_bytes() for path in folder.rglob("*") if path.is_file() and path.name != "LOCK"}


class Refusals(ClusterTest):
    """After each test the same three nodes must hold the same rows."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster())
        # The tests use this node. Drained, it can stop without an election.
        cls.spare = cls.cluster.nodes[2]
        cls.cluster.run(f"ALTER CLUSTER DRAIN NODE {cls.spare.id}")
        cls.cluster.wait_groups(lambda _, group: group.leader in (1, 2), "the drain")
        cls.cluster.run("CREATE TABLE IF NOT EXISTS numbers AS SELECT n FROM generate_series(1, 100) n")
        cls.cluster.run("OPTIMIZE TABLE numbers")

    def tearDown(self):
        self.spare.settings, self.spare.environment = dict(self.cluster.settings), {}
        if not self.spare.running:
            self.spare.start()
        self.cluster.wait_settled()
        self.assertEqual(self.cluster.run("SELECT count(*) FROM sys.nodes WHERE state <> 'removed'"), "3")
        self.assertEqual(self.cluster.run("SELECT sum(n) FROM numbers", through=self.spare), "5050")

    def wait_for_problem(self, node_id, text):
        problem = f"SELECT problem FROM sys.nodes WHERE node_id = {node_id}"
        wait_until(lambda: text in self.cluster.run(problem, through=self.cluster.nodes[0]), f"the problem {text!r}")

    def expect_unavailable(self, node, reason):
        wait_until(lambda: reason in node.http("/ready")[1].decode(), f"/ready to report {reason!r}")
        self.assertEqual(node.http("/ready")[0], 503)
        with self.assertRaisesRegex(ServerError, "^57P03 "):
            node.wire()

    def test_a_join_with_a_wrong_key(self):
        node = self.cluster.new_node(secret_key_file=write_key(self.cluster.folder / "wrong-key"))
        output = node.start_refused()
        self.assertIn("has a different secret key", output)
        self.assertNotIn(self.cluster.key.read_text().strip(), output)

    def test_a_join_without_a_key(self):
        node = self.cluster.new_node(secret_key_file="")
        self.assertIn("Copy the file from another node", node.start_refused())
        self.assertFalse((node.data / "secret.key").exists())

    def test_a_join_with_a_different_parts_url(self):
        bucket = HttpMock()
        self.addCleanup(bucket.close)
        s3 = {"s3_endpoint": bucket.url(""), "s3_allow_http": "true", "s3_access_key": "a", "s3_secret_key": "b"}
        node = self.cluster.new_node(parts_url="s3://bucket/prefix", **s3)
        self.assertIn("differ in parts_url", node.start_refused())
        self.assertEqual(bucket.requests, {})

    def test_a_join_with_a_skewed_clock(self):
        self.assertRegex(self.cluster.new_node(ONE_HOUR_FAST).start_refused(), r"clock .* is \+3\d{3}\.\d s off")

    def test_a_newer_format(self):
        self.spare.kill()
        marker = self.spare.data / "FORMAT"
        original = marker.read_text()
        marker.write_text(original.rsplit(maxsplit=1)[0] + " 999\n")
        before = read_files(self.spare.data)
        self.assertIn("999", self.spare.start_refused())
        for command in ("init", "alone"):
            code, output = self.spare.command("cluster", command)
            self.assertEqual((code, "999" in output), (1, True), output)
        self.assertTrue(read_files(self.spare.data) == before, "the directory has changed")
        marker.write_text(original)

    def test_a_wiped_node(self):
        node, saved = self.spare, self.cluster.folder / "saved"
        node_id = node.id
        node.kill()
        node.data.rename(saved)
        self.assertRegex(node.start_refused(), f"(?s)node {node_id} .*REMOVE NODE {node_id}")
        shutil.copy(saved / "CLUSTER", node.data)
        self.assertRegex(node.start_refused(), f"(?s)its data is gone.*REMOVE NODE {node_id}")
        node.wipe()
        saved.rename(node.data)

    def test_a_node_of_another_cluster_at_a_member_address(self):
        self.spare.kill()
        stranger = self.cluster.new_node()
        stranger.host, stranger.peer_port, stranger.seeds = self.spare.host, self.spare.peer_port, []
        self.addCleanup(stranger.kill)
        stranger.initialize()
        stranger.start()
        self.wait_for_problem(self.spare.id, "belong to different clusters")
        own = "SELECT count(*), to_regclass('numbers') FROM sys.nodes"
        self.assertEqual(self.cluster.run(own, through=stranger), "1|")
        stranger.kill()

    @unittest.skipUnless(SOAK, "long")
    def test_a_member_with_a_wrong_key(self):
        self.spare.kill()
        self.spare.settings["secret_key_file"] = write_key(self.cluster.folder / "wrong-key")
        self.spare.start()
        self.wait_for_problem(self.spare.id, "different secret key")
        self.expect_unavailable(self.spare, "different secret key")
        self.spare.kill()

    @unittest.skipUnless(SOAK, "long")
    def test_a_member_with_a_skewed_clock_leads_nothing(self):
        self.spare.kill()
        self.spare.environment = ONE_HOUR_FAST
        self.spare.start()
        self.wait_for_problem(self.spare.id, "clock")
        drained = self.cluster.nodes[0]
        self.cluster.run(f"ALTER CLUSTER RESUME NODE {self.spare.id}")
        self.cluster.run(f"ALTER CLUSTER DRAIN NODE {drained.id}")
        self.cluster.wait_groups(lambda _, group: group.leader == 2, "the only node that may lead")
        now = self.cluster.run(
            "UPDATE numbers SET n = n WHERE n = 1 RETURNING extract(epoch FROM now())", through=self.spare
        )
        self.assertLess(float(now), time.time() + 60)
        self.cluster.run(f"ALTER CLUSTER DRAIN NODE {self.spare.id}")
        self.cluster.run(f"ALTER CLUSTER RESUME NODE {drained.id}")
        self.spare.kill()


@unittest.skipUnless(SOAK, "long")
class Restore(ClusterTest):
    def test_a_node_from_an_old_copy_stops_and_can_be_replaced(self):
        cluster = self.enterContext(Cluster())
        cluster.balance()
        cluster.run_once("CREATE TABLE numbers (n integer)")
        home, copy = cluster.home(), cluster.folder / "copy"
        node, third = cluster.others(home)
        node.kill()
        shutil.copytree(node.data, copy)
        node.start()
        cluster.wait_settled()
        # Without the third node, this commit needs the acknowledgement that the copy does not remember.
        third.terminate()
        cluster.run("DELETE FROM numbers; INSERT INTO numbers VALUES (1)")
        third.start()
        cluster.wait_settled()
        node_id = node.id
        node.wipe()
        copy.rename(node.data)
        node.start()
        wait_until(lambda: b"restore from an old copy" in node.http("/ready")[1], "the node to notice")
        with self.assertRaisesRegex(ServerError, "^57P03 "):
            node.wire()
        self.assertEqual(cluster.run("SELECT n FROM numbers", through=third), "1")

        cluster.remove(node, node_id)
        node.wipe()
        node.seeds = [home.peer]
        node.start()
        cluster.nodes.append(node)
        cluster.wait_settled()
        self.assertEqual(node.id, 4)
        cluster.move_all_groups(node)
        self.assertEqual(cluster.run("SELECT n FROM numbers"), "1")
