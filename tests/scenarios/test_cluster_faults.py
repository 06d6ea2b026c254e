"""A majority keeps serving and loses no run: a broken link, a full disk, a lost disk, and no server-wide group."""

import subprocess
import sys
import time
from pathlib import Path

from cluster import Cluster, ClusterTest, spawn, wait_until
from namespaces import isolate_command
from pushing import write_lines

SCHEDULES = """
CREATE TABLE beats (name text, at timestamptz);
CREATE ALERT watcher ON CHANGE AS SELECT 1 AS n FROM beats WHERE name = '';
CREATE SCHEDULE each_second EVERY '1 second' WITH (catch_up = 'all', on_overlap = 'allow', pause_after_failures = 2)
  DO INSERT INTO beats VALUES ('each', scheduled_at());
CREATE SCHEDULE once AT '{}' WITH (timeout = '5 seconds') DO INSERT INTO beats VALUES ('once', scheduled_at())"""


class Faults(ClusterTest):
    def run_isolated(self, name):
        command = [sys.executable, "-B", Path(__file__).with_name("partial_faults.py"), f"PartialFaults.{name}"]
        process = spawn(isolate_command(command), stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True)
        output = process.communicate()[0]
        self.assertEqual(process.returncode, 0, output)
        print(output)

    def test_a_broken_link_stops_no_tenant(self):
        self.run_isolated("test_broken_link")

    def test_a_full_node_hands_over(self):
        self.run_isolated("test_full_disk")

    def test_a_rebalance_waits_for_a_node_that_is_not_ready(self):
        self.run_isolated("test_rebalance_waits")

    def test_a_replica_that_cannot_fetch_a_part_reports_its_full_disk(self):
        self.run_isolated("test_replica_without_space")

    def test_runs_wait_for_the_server_wide_group(self):
        cluster = self.enterContext(Cluster(5))
        cluster.create_tenant("a")
        cluster.balance()
        group = cluster.groups()[cluster.group_of("a")]
        survivors = {group.leader, min(group.voters - {group.leader})}
        lost = [node for node in cluster.nodes if node.id not in survivors]
        cluster.run_once(SCHEDULES.format(cluster.run("SELECT now() + interval '5 seconds'")), "a")
        for node in lost:
            node.kill()
        # The outage must outlast the barrier's own wait, and several attempts after it.
        time.sleep(30)
        status, error = write_lines(cluster.node(group.leader), "a", "m v=1 1")[:2]
        self.assertEqual((status, error["code"], error["sqlstate"]), (503, "unavailable", "57P03"))
        for node in lost:
            node.start()
        until = cluster.run("SELECT now()")
        each = f"FROM beats WHERE name = 'each' AND at <= '{until}'"
        is_complete = f"SELECT count(*) >= 30 AND count(*) = extract(epoch FROM max(at) - min(at)) + 1 {each}"
        wait_until(lambda: cluster.run(is_complete, "a") == "t", "every occurrence")
        wait_until(lambda: cluster.run("SELECT count(*) FROM beats WHERE name = 'once'", "a") == "1", "the single run")
        self.assertEqual(cluster.run("SELECT sum(total_failures) FROM sys.schedule_stats", "a"), "0")

    def test_removing_a_lost_node_keeps_commits_on_two_disks(self):
        cluster = self.enterContext(Cluster())
        cluster.run("CALL sys.install_pack('cluster'); PAUSE ALERT ALL")
        cluster.balance()
        first, second, third = cluster.nodes
        third.kill()
        db = first.connect()
        self.addCleanup(db.close)
        cluster.wait_groups(lambda _, group: group.leader in (1, 2), "the elections")
        db.run("ALTER CLUSTER REMOVE NODE 3")
        self.assertRegex(db.notices[0], "^01000 fewer than three nodes")
        cluster.remove(third)
        self.assertEqual([group.voters for group in cluster.groups().values()], [{1, 2}] * 17)
        self.assertIn("17", cluster.run("EXECUTE ALERT cluster_few_voters DRY RUN"))
        cluster.run("CREATE TABLE IF NOT EXISTS t AS SELECT generate_series(1, 50) AS n")
        cluster.grow(3)
        first.kill()
        self.assertEqual(cluster.run("SELECT count(*) FROM t", through=second), "50")

    def test_a_first_node_without_its_disk_starts_no_second_cluster_unnoticed(self):
        cluster = self.enterContext(Cluster())
        first = cluster.nodes[0]
        first.wipe()
        self.assertIn("--join, also if this was the first node", first.start_refused())
        first.initialize()
        first.start()
        wait_until(lambda: b"for a member of its cluster" in first.http("/ready")[1], "the refusal in /ready")
        self.assertEqual(first.http("/ready")[0], 503)
