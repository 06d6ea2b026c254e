"""Damaged copies of parts on three nodes with local disks."""

import tempfile

from cluster import Cluster, ClusterTest, ServerError, wait_until
from damage import FLIPS, RANDOM, TOTAL, UNCACHED, create_table, flip_bit, overwrite, select_total


class Repairs(ClusterTest):
    @classmethod
    def setUpClass(cls):
        files = cls.enterClassContext(tempfile.TemporaryDirectory())
        cls.cluster = cls.enterClassContext(Cluster(file_root=files, file_root_shared="true", **UNCACHED))
        cls.cluster.balance()

    def setUp(self):
        self.path = create_table(self.cluster.run, "t")
        self.addCleanup(self.cluster.run, "DROP TABLE IF EXISTS t")
        self.home = self.cluster.home()
        self.intact = (self.home.data / self.path).read_bytes()
        self.wait_intact()

    def wait_intact(self):
        files = [node.data / self.path for node in self.cluster.nodes]
        wait_until(lambda: all(file.read_bytes() == self.intact for file in files), "intact copies")

    def damage(self, node, offset=None):
        content = flip_bit((node.data / self.path).read_bytes(), offset)
        overwrite(node.data / self.path, content)
        return content

    def assert_total(self, node):
        with node.wire(options="-c replica_lag=0") as wire:
            self.assertEqual(wire.run(select_total("t")), TOTAL)

    def test_a_query_a_backup_and_a_merge_take_an_intact_copy(self):
        self.cluster.run_once("INSERT INTO t VALUES (0, 0)")
        for sql in (select_total("t"), "BACKUP TENANT sightline TO 'repaired'", "OPTIMIZE TABLE t"):
            damaged = self.damage(self.home, 30_000)
            self.cluster.run(sql)
            self.assertEqual((self.home.data / self.path).read_bytes(), self.intact)
            self.assertEqual((self.home.data / "damaged" / self.path.rsplit("/", 1)[1]).read_bytes(), damaged)
        for node in self.cluster.nodes:
            self.assert_total(node)

    def test_random_flips_give_no_error(self):
        # Nothing reads most of them at once, so they accumulate on several nodes.
        for _ in range(FLIPS):
            self.damage(RANDOM.choice(self.cluster.nodes))
            self.assert_total(RANDOM.choice(self.cluster.nodes))

    def test_three_damaged_copies_make_an_intact_one(self):
        for node in self.cluster.nodes:
            self.damage(node, 30_000 + node.id)
        self.assert_total(self.home)
        self.wait_intact()

    def test_the_scrub_repairs_followers(self):
        flipped, truncated = self.cluster.others(self.home)
        self.damage(flipped)
        (truncated.data / self.path).write_bytes(self.intact[:1000])
        self.cluster.run("ALTER SYSTEM SET scrub_interval = '1s'")
        self.addCleanup(self.cluster.run, "ALTER SYSTEM RESET scrub_interval")
        self.wait_intact()
        repaired = (
            f"SELECT node_id FROM sys.damaged_parts WHERE path = '{self.path}' AND repaired_at IS NOT NULL ORDER BY 1"
        )
        wait_until(lambda: self.cluster.run(repaired) == f"{flipped.id}\n{truncated.id}", "the reports")

    def test_damaged_copies_stay_until_an_intact_one_returns(self):
        follower, absent = self.cluster.others(self.home)
        absent.kill()
        self.cluster.wait_settled()
        contents = {node: self.damage(node, 30_000) for node in (self.home, follower)}
        with self.assertRaisesRegex(ServerError, f'^XX001 part "{self.path}" is damaged: .*could not fetch'):
            self.cluster.run(select_total("t"))
        affected = "SELECT count(*) FROM sys.nodes WHERE missing_parts = 1 AND problem LIKE '%damaged%'"
        wait_until(lambda: self.cluster.run(affected) == "2", "the reports")
        for node, content in contents.items():
            self.assertEqual((node.data / self.path).read_bytes(), content)
        absent.start()
        self.wait_intact()
        wait_until(lambda: self.cluster.run(affected) == "0", "the end of the problem")
        self.cluster.wait_settled()
        self.cluster.balance()


class Recovery(ClusterTest):
    def test_merging_directories_takes_the_intact_copy(self):
        cluster = self.enterContext(Cluster(**UNCACHED))
        path = create_table(cluster.run, "t")
        survivor = cluster.home()
        others, intact = cluster.others(survivor), (survivor.data / path).read_bytes()
        wait_until(lambda: all((node.data / path).exists() for node in others), "three copies")
        for node in cluster.nodes:
            node.kill()
        for node in (survivor, others[0]):
            overwrite(node.data / path, flip_bit(intact, 30_000))
        code, output = survivor.command("cluster", "alone", *(f"--merge={node.data}" for node in others))
        self.assertEqual(code, 0, output)
        cluster.nodes = [survivor]
        survivor.start()
        self.assertEqual(cluster.run(select_total("t")), TOTAL)
