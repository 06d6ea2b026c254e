"""A cluster stores the paths of documents as columns only once all its nodes can read them."""

from cluster import LEVEL, Cluster, ClusterTest, wait_until


class ClusterShredding(ClusterTest):
    def test_parts_gain_paths_after_the_last_upgrade(self):
        cluster = self.enterContext(Cluster(0))
        cluster.start_first(cluster.new_node({"SIGHTLINE_TEST_LEVEL": "14"}))
        cluster.grow(2)
        old, new = cluster.nodes
        cluster.move_all_groups(new)
        cluster.run("CREATE TABLE t AS SELECT jsonb_build_object('n', i) AS doc FROM generate_series(1, 2000) i")

        def optimize():
            """The table's part, and whether the old node's copy has a column for the path."""
            cluster.run("OPTIMIZE TABLE t")
            self.assertEqual(cluster.run("SELECT sum((doc->>'n')::int), min(doc::text) FROM t"), '2001000|{"n": 1000}')
            path = cluster.run("SELECT path FROM sys.parts WHERE table_name = 't' AND tier = 'cold'")
            wait_until((old.data / path).exists, "the copy of the part")
            return path, b"_1_0" in (old.data / path).read_bytes()

        before = optimize()
        self.assertFalse(before[1])
        self.assertEqual(optimize(), before)
        old.terminate()
        old.environment = {}
        old.start()
        wait_until(lambda: (old.data / "FORMAT").read_text().split()[-1] == str(LEVEL), "the new format")
        cluster.wait_settled()
        after = optimize()
        self.assertTrue(after[1])
        self.assertEqual(optimize(), after)
