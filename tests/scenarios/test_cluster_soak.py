"""The long runs of the cluster. SIGHTLINE_TEST_SECONDS overrides the duration of each."""

import os
import subprocess
import sys
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from cluster import Cluster, ClusterTest, spawn
from namespaces import isolate_command


def duration(default):
    return float(os.environ.get("SIGHTLINE_TEST_SECONDS", default))


class Soak(ClusterTest):
    def test_histories_under_all_faults(self):
        self.run_nemesis(duration(30 * 60))

    def test_histories_under_all_faults_with_a_bucket(self):
        self.run_nemesis(duration(30 * 60), "bucket")

    def test_histories_under_all_faults_on_five_nodes(self):
        self.run_nemesis(duration(5 * 60), "spread")

    def test_histories_under_all_faults_and_full_disks(self):
        self.run_nemesis(duration(5 * 60), "disks")

    def run_nemesis(self, *arguments):
        command = [sys.executable, "-B", Path(__file__).with_name("nemesis.py"), *arguments]
        process = spawn(isolate_command(command), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        output = process.communicate()[0]
        self.assertEqual(process.returncode, 0, output)
        print(output)

    def test_full_load_causes_no_election(self):
        cluster = self.enterContext(Cluster(optimised=True))
        tenants = [cluster.create_tenant(f"load_{number}") for number in range(3)]
        for tenant in tenants:
            cluster.run("CREATE TABLE small (n bigint); CREATE TABLE bulk (n bigint, note text)", tenant)
        cluster.balance()
        rows = "INSERT INTO bulk SELECT g, repeat('x', {}) || g FROM generate_series(1, {}) g"
        scripts = [["INSERT INTO small VALUES (1)"]] * 8 + [
            # A load that writes parts, and a transaction that is one log entry of about 40 MB.
            [rows.format(10, 1_000_000), "BEGIN", *[rows.format(1000, 10_000)] * 4, "COMMIT", "TRUNCATE bulk"],
            ["SELECT count(DISTINCT md5(g::text)) FROM generate_series(1, 1000000) g", "SELECT sum(n) FROM small"],
        ]
        stopping = threading.Event()

        def repeat(node, tenant, script):
            rounds = 0
            try:
                with node.wire(tenant, timeout=600) as wire:
                    while not stopping.is_set():
                        for sql in script:
                            wire.rows(sql)
                        rounds += 1
                return rounds
            finally:
                stopping.set()

        before, started = cluster.groups(), time.monotonic()
        with ThreadPoolExecutor(len(tenants) * len(scripts)) as pool:
            clients = {
                tenant: [pool.submit(repeat, cluster.nodes[at % 3], tenant, sql) for at, sql in enumerate(scripts)]
                for tenant in tenants
            }
            stopping.wait(duration(10 * 60))
            stopping.set()
        self.assertEqual(cluster.groups(), before, f"after {time.monotonic() - started:.0f} s")
        for tenant in tenants:
            rounds = [client.result() for client in clients[tenant]]
            self.assertTrue(all(rounds), rounds)
            self.assertEqual(cluster.run("SELECT count(*) FROM small", tenant), str(sum(rounds[:8])))
