"""Encryption in a cluster: enabling it node by node, rotating keys, joins, repairs and recovery."""

from cluster import Cluster, ClusterTest, ServerError, wait_until
from damage import UNCACHED, flip_bit, overwrite
from encrypted import EXPECTED, IS_DONE, SUMMARY, find_marker, generate_key, load_people, read_files

ROTATE = "ALTER SYSTEM ROTATE KEY"
TENANTS = ("a", "b", "c")


class Encryption(ClusterTest):
    def start_cluster(self, size=3, **settings):
        self.cluster = cluster = self.enterContext(Cluster(size, part_grace_period="1s", **UNCACHED, **settings))
        cluster.balance()
        for tenant in TENANTS:
            cluster.run("SELECT 1", cluster.create_tenant(tenant))
            with cluster.home(tenant).wire(tenant) as wire:
                load_people(wire.run)
        return cluster

    def check_data(self):
        self.assertEqual([self.cluster.run(SUMMARY, tenant) for tenant in TENANTS], [EXPECTED] * 3)

    def wait_encrypted(self):
        wait_until(lambda: self.cluster.run(IS_DONE) == "t", "new keys for all parts")
        nodes = self.cluster.nodes
        wait_until(lambda: not any(find_marker(read_files(node.data)) for node in nodes), "the removal of plain files")

    def restart_nodes(self, **settings):
        for node in self.cluster.nodes:
            node.settings |= settings
            node.restart()
            self.cluster.wait_settled()
            self.check_data()

    def test_nodes_are_encrypted_one_by_one(self):
        cluster = self.start_cluster()
        self.restart_nodes(encryption="true")
        self.wait_encrypted()
        self.assertIn("the cluster is encrypted, but the joining node is not", cluster.new_node().start_refused())

        file = cluster.home("a").data / cluster.run("SELECT max(path) FROM sys.parts", "a")
        intact = file.read_bytes()
        overwrite(file, flip_bit(intact, 100))
        self.check_data()
        self.assertEqual(file.read_bytes(), intact)

        for node in cluster.nodes:
            node.kill()
        survivor, other, _ = cluster.nodes
        code, output = survivor.command("cluster", "alone", "--merge", str(other.data))
        self.assertEqual(code, 0, output)
        survivor.start()
        self.check_data()

    def test_the_master_key_changes_without_a_restart(self):
        cluster = self.start_cluster(encryption="true")
        old, new, last = cluster.key.read_text(), generate_key(), cluster.nodes[2]
        own = last.settings["secret_key_file"] = cluster.folder / "own-key"
        own.write_text(old)
        cluster.key.write_text(old + new)
        last.terminate()
        with self.assertRaisesRegex(ServerError, "^55000 .* on node 3"):
            cluster.run_once(ROTATE)
        last.start()
        cluster.wait_settled()
        cluster.balance()
        with self.assertRaisesRegex(ServerError, "^55000 nodes 1 and 3 list different keys"):
            cluster.run_once(ROTATE)
        own.write_text(old + new)
        cluster.run(ROTATE)
        cluster.run("ALTER TENANT b ROTATE KEY")

        joiner = cluster.new_node({"SIGHTLINE_TEST_DIE_AT": "install::marked 3"})
        joiner.launch()
        self.assertLess(joiner.process.wait(90), 0)
        self.assertEqual(find_marker(read_files(joiner.data)), [])
        joiner.environment = {}
        joiner.start()
        cluster.nodes.append(joiner)
        cluster.wait_settled()

        for file in (own, cluster.key):
            file.write_text(new)
        cluster.run(ROTATE)
        outdated = cluster.new_node(secret_key_file="", secret_key_command=f"echo {old}")
        self.assertIn("has a different secret key", outdated.start_refused())
        self.restart_nodes()
        self.wait_encrypted()

    def test_parts_stay_plain_until_all_nodes_can_read_them(self):
        cluster = self.start_cluster(1, environment={"SIGHTLINE_TEST_LEVEL": "7"}, encryption="true")
        self.assertEqual(cluster.run("SELECT plain_parts FROM sys.encryption WHERE tenant = 'a'"), "3")
        with self.assertRaisesRegex(ServerError, "^55000 "):
            cluster.run_once(ROTATE)
        cluster.environment = cluster.nodes[0].environment = {}
        self.restart_nodes()
        self.wait_encrypted()
