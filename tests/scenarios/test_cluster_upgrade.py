"""A cluster of an earlier release is upgraded node by node while clients work.

SIGHTLINE_TEST_RELEASE names the `sightline` binary of that release, which must be 2f8edf2 or later.
"""

import os
import unittest
from contextlib import closing

from bucket import Bucket
from cluster import LEVEL, Cluster, ClusterTest, wait_until
from harness import SOAK
from nemesis import SETTINGS, choose_seed
from workload import Workload

RELEASE = os.environ.get("SIGHTLINE_TEST_RELEASE")


@unittest.skipUnless(SOAK and RELEASE, "runs in the soak, with SIGHTLINE_TEST_RELEASE")
class RollingUpgrade(ClusterTest):
    def test_with_local_parts(self):
        self.run_upgrade(None, {})

    def test_with_a_bucket(self):
        bucket = self.enterContext(closing(Bucket()))
        self.run_upgrade(bucket, bucket.settings | {"s3_files": "s3://parts/in"})

    def run_upgrade(self, bucket, settings):
        self.cluster = cluster = self.enterContext(Cluster(0, optimised=True, **SETTINGS, **settings))
        old, new = [RELEASE], cluster.program
        cluster.program = old
        cluster.start_first(cluster.new_node())
        cluster.grow(3)
        cluster.program = new
        first, second, third = cluster.nodes
        with Workload(cluster, choose_seed(), bucket=bucket) as self.workload:
            self.lead_in_turn([first])
            self.replace_program(first, new)
            self.lead_in_turn([first, second])
            # Until the last node is upgraded, a node can go back.
            self.replace_program(first, old)
            self.replace_program(first, new)
            self.replace_program(second, new)
            self.lead_in_turn([third, second])
            self.replace_program(third, new)
            self.assertEqual(cluster.run("SELECT DISTINCT level FROM sys.nodes"), str(LEVEL))
            if bucket:
                compute = cluster.add_compute_node()
                wait_until(lambda: compute.metric("sightline_fragments_served_total"), "work for the compute node")
            self.lead_in_turn([third])
        cluster.run(f"ALTER CLUSTER MOVE DATABASE {self.workload.tenants[0].name} TO GROUP 9")
        for node in cluster.nodes:
            cluster.move_all_groups(node)
            self.workload.check()
        if bucket:
            self.workload.check_files()
        print(self.workload.summarize())
        third.terminate()
        third.program = old
        self.assertIn("format", third.start_refused())

    def replace_program(self, node, program):
        node.terminate()
        self.workload.wait_progress(self.cluster.others(node))
        node.program = program
        node.start()
        self.cluster.wait_settled()
        self.workload.wait_progress([node])

    def lead_in_turn(self, homes):
        """Makes each the home of all tenants for some reads, and for a commit through every node."""
        for home in homes:
            self.cluster.move_all_groups(home)
            for node in self.cluster.others(home):
                self.cluster.run(f"ALTER CLUSTER RESUME NODE {node.id}")
            for tenant in self.workload.tenants:
                reads = tenant.history.reads
                wanted = len(reads) + 100
                wait_until(lambda reads=reads, wanted=wanted: len(reads) > wanted, f"reads of {tenant.name}")
            for node in self.cluster.nodes:
                self.workload.wait_progress([node])
