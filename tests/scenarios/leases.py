"""What the tests of leases share: a cluster with a bucket and compute nodes."""

import re

from bucket import Bucket
from cluster import Cluster, ClusterTest, wait_until

LOADED, COMPACTED = "sightline_fragments_loaded_rows_total", "sightline_fragments_compactions_total"
RETRIED = "sightline_fragments_retried_total"
# The uuid and the id of a lease.
LEASED = re.compile(r"-[0-9a-f]{48}-t\d+\.parquet$")


class LeaseTest(ClusterTest):
    def start_cluster(self, size=1, compute_nodes=2, **settings):
        self.bucket = Bucket()
        self.addCleanup(self.bucket.close)
        settings = self.bucket.settings | {"parts_url": "s3://parts/data", "s3_files": "s3://parts/in"} | settings
        self.cluster = self.enterContext(Cluster(size, **settings))
        self.nodes = [self.cluster.add_compute_node() for _ in range(compute_nodes)]
        self.db = self.connect()
        self.wait_listed()
        return self.cluster

    def connect(self, mode="force", tenant="sightline", **parameters):
        wire = self.enterContext(self.cluster.home(tenant).wire(tenant, **parameters))
        wire.run(f"SET distributed_queries = {mode}")
        return wire

    def wait_listed(self):
        running = [node for node in self.cluster.live() + self.cluster.compute_nodes if node.running]
        sql = "SELECT count(*) FROM sys.nodes WHERE reachable AND problem IS NULL"
        wait_until(lambda: self.db.run(sql) == str(len(running)), "all nodes")

    def add_doomed_node(self, place):
        """A compute node that dies when it has written its parts, before it reports them."""
        node = self.cluster.add_compute_node(environment={"SIGHTLINE_TEST_DIE_AT": place})
        self.wait_listed()
        return node

    def add_stuck_node(self):
        """A compute node that answers its peers, but whose writes hang for longer than any test."""
        node = self.cluster.add_compute_node(s3_access_key="stuck", s3_timeout="1h")
        self.wait_listed()
        self.enterContext(self.bucket.hold_writes(access_key="stuck"))
        return node

    def count_loaded(self):
        return [node.metric(LOADED) for node in self.nodes]

    def run_shared(self, sql, db=None):
        """Runs a load of which every compute node must write some rows."""
        before = self.count_loaded()
        (db or self.db).run(sql)
        self.assertTrue(all(new > old for old, new in zip(before, self.count_loaded(), strict=True)), sql)

    def run_at_home(self, sql, db=None):
        before = self.count_loaded()
        result = (db or self.db).run(sql)
        self.assertEqual(self.count_loaded(), before, sql)
        return result

    def list_files(self):
        return {key.removeprefix("data/") for key in self.bucket.objects.copy() if key.startswith("data/cold/")}

    def wait_no_orphans(self, seconds=30):
        def find_orphans():
            return self.list_files() - set(self.cluster.run("SELECT path FROM sys.parts").split())

        wait_until(lambda: not find_orphans() and not self.bucket.uploads, "a bucket with only listed parts", seconds)
