"""Injects faults into a cluster while a Workload runs. As a script, it runs all of them for SECONDS:

    unshare --net --mount python nemesis.py SECONDS [bucket] [spread] [disks]

Tenants move between groups all the while.
With `bucket` the cluster also has two compute nodes, which have faults of their own, and all nodes load files.
With `disks` each node has a file system in memory, which gets full.
With `spread` the cluster has five nodes, and replaces a lost one so soon that groups move during the faults.
SIGHTLINE_TEST_SEED repeats the order of the faults, but not their timing. SIGHTLINE_TEST_FAULTS selects some by name.
"""

import os
import random
import sys
import time
from contextlib import closing
from functools import partial

from bucket import Bucket
from cluster import Cluster, wait_until
from disks import ClusterOnDisks, fill_disk, free_disk
from namespaces import CLIENTS, Namespaces
from workload import Workload

FAULTS = [
    "kill_leader",
    "kill_majority",
    "kill_all",
    "stop_leader",
    "pause_leader",
    "pause_briefly",
    "cut_from_peers",
    "cut_from_all",
    "cut_one_link",
    "drop_inbound",
    "drop_outbound",
    "block_inbound_connections",
    "block_outbound_connections",
    "drain",
    "rebalance",
    "add_and_remove",
    "wipe",
]
COMPUTE_FAULTS = ["kill_compute_node", "replace_compute_node", "pause_compute_node", "cut_compute_node"]
# Flushes, transfers, compactions and deletions of parts should meet the faults too.
SETTINGS = {"flush_bytes": "64KiB", "part_grace_period": "5s"}
SERVED = "sightline_fragments_served_total"


def choose_seed():
    return int(os.environ.get("SIGHTLINE_TEST_SEED") or random.randrange(1 << 32))


class Nemesis:
    """Each fault is a method that injects it, holds it for up to `hold` seconds, and ends it."""

    def __init__(self, cluster, workload, seed, hold):
        self.cluster, self.workload, self.network = cluster, workload, cluster.network
        self.random, self.hold = random.Random(seed), hold

    def inject(self, fault):
        groups = [0, *(self.cluster.group_of(tenant.name) for tenant in self.workload.tenants)]
        leader = self.cluster.leader(self.random.choice(groups))
        others = self.cluster.others(leader)
        self.random.shuffle(others)
        started = time.monotonic()
        print(f"{time.strftime('%H:%M:%S', time.gmtime())} {fault} {leader}", end="", flush=True)
        getattr(self, fault)(leader, others)
        self.cluster.wait_settled()
        self.workload.wait_progress()
        for node in self.cluster.compute_nodes:
            wait_until(partial(self._has_work, node, node.metric(SERVED)), f"work for {node}")
        print(f": {time.monotonic() - started:.1f} s", flush=True)
        self._linger()

    def _has_work(self, node, served):
        return node.metric(SERVED) > served

    def _linger(self):
        time.sleep(self.random.uniform(0, self.hold))

    def _expect_service(self, nodes):
        """These nodes are a connected majority, so they must commit while the fault lasts."""
        self.workload.wait_progress(nodes)
        self._linger()

    def _crash(self, nodes):
        for node in nodes:
            node.kill()
        self._linger()
        for node in nodes:
            node.start()

    def kill_leader(self, leader, others):
        leader.kill()
        self._expect_service(others)
        leader.start()

    def lose_until_replaced(self, leader, others):
        leader.kill()
        self._expect_service(others)
        self.cluster.wait_groups(lambda number, group: not number or leader.id not in group.voters, "the replacements")
        self._linger()
        leader.start()

    def kill_majority(self, leader, others):
        self._crash(self.random.sample([leader, *others], 2))

    def kill_all(self, leader, others):
        self._crash([leader, *others])

    def stop_leader(self, leader, others):
        leader.terminate()
        self._expect_service(others)
        leader.start()

    def pause_leader(self, leader, others):
        leader.pause()
        self._expect_service(others)
        leader.resume()

    def pause_briefly(self, leader, _):
        """For about an election timeout, so that the leader returns during the election."""
        leader.pause()
        time.sleep(self.random.uniform(0.8, 2.5))
        leader.resume()

    def cut_from_peers(self, leader, others):
        for other in others:
            self.network.cut(leader.host, other.host)
        self._expect_service(others)
        self.network.heal()

    def cut_from_all(self, leader, others):
        self.network.drop(CLIENTS, leader.host)
        self.cut_from_peers(leader, others)

    def cut_one_link(self, leader, others):
        self.network.cut(leader.host, others[0].host)
        for node in (leader, others[0]):
            self._expect_service([node])
        self.network.heal()

    def fill_disk(self, leader, others, free=4 << 20):
        self.workload.expected_states.add("53100")
        fill_disk(leader, free)
        self._expect_service(others)
        free_disk(leader)

    def exhaust_disk(self, leader, others):
        """Also takes the reserve, so that writes to the log fail."""
        self.fill_disk(leader, others, free=0)

    def drop_inbound(self, leader, others):
        for other in others:
            self.network.drop(other.host, leader.host)
        self._expect_service(others)
        self.network.heal()

    def drop_outbound(self, leader, others):
        for other in others:
            self.network.drop(leader.host, other.host)
        self._expect_service(others)
        self.network.heal()

    def block_inbound_connections(self, leader, others):
        for other in others:
            self.network.drop(other.host, leader.host, only_connections=True)
        self._expect_service(others)
        self.network.heal()

    def block_outbound_connections(self, leader, others):
        for other in others:
            self.network.drop(leader.host, other.host, only_connections=True)
        self._expect_service(others)
        self.network.heal()

    def drain(self, leader, _):
        self.cluster.run(f"ALTER CLUSTER DRAIN NODE {leader.id}")
        self.cluster.wait_groups(lambda _, group: group.leader not in (None, leader.id), f"the drain of {leader}")
        self._expect_service([leader])
        self.cluster.run(f"ALTER CLUSTER RESUME NODE {leader.id}")

    def rebalance(self, *_):
        self.cluster.balance()

    def add_and_remove(self, leader, _):
        self.cluster.add()
        self._linger()
        self.cluster.remove(leader)

    def wipe(self, leader, others):
        node_id = leader.id
        self.cluster.nodes.remove(leader)
        leader.wipe()
        self._expect_service(others)
        self.cluster.add()
        self.cluster.remove(leader, node_id)

    def kill_compute_node(self, *_):
        node = self.random.choice(self.cluster.compute_nodes)
        # It remembers no member, and all that it once joined through may have been replaced.
        node.seeds = [member.peer for member in self.cluster.live()]
        self._crash([node])

    def replace_compute_node(self, *_):
        self.cluster.add_compute_node()
        old = self.cluster.compute_nodes.pop(0)
        self.random.choice([old.kill, old.terminate])()

    def pause_compute_node(self, *_):
        node = self.random.choice(self.cluster.compute_nodes)
        node.pause()
        time.sleep(self.random.uniform(1, 8))
        node.resume()

    def cut_compute_node(self, leader, others):
        """From some of the other nodes, of either kind."""
        node, *rest = self.random.sample(self.cluster.compute_nodes, len(self.cluster.compute_nodes))
        rest += [leader, *others]
        for other in self.random.sample(rest, self.random.randint(1, len(rest))):
            self.network.cut(node.host, other.host)
        time.sleep(self.random.uniform(1, 12))
        self.network.heal()


def main(seconds, with_bucket, spread, with_disks):
    every_fault = FAULTS + ["lose_until_replaced"] * spread + ["fill_disk", "exhaust_disk"] * 3 * with_disks
    every_fault += COMPUTE_FAULTS * with_bucket
    seed, faults = choose_seed(), os.environ.get("SIGHTLINE_TEST_FAULTS", "").split() or every_fault
    print(f"SIGHTLINE_TEST_SEED={seed}", flush=True)
    network = Namespaces()
    bucket = Bucket(CLIENTS) if with_bucket else None
    settings = SETTINGS | (bucket.settings | {"s3_files": "s3://parts/in"} if bucket else {})
    settings |= {"size": 5, "cluster_replace_after": "2s"} if spread else {}
    kind = ClusterOnDisks if with_disks else Cluster
    with closing(network), kind(network=network, optimised=True, trust_remote="true", **settings) as cluster:
        for _ in range(2 * with_bucket):
            cluster.add_compute_node()
        with Workload(cluster, seed, bucket=bucket, with_moves=True) as workload:
            nemesis, order, deadline = Nemesis(cluster, workload, seed, hold=5), [], time.monotonic() + seconds
            shuffler = random.Random(seed)
            while time.monotonic() < deadline:
                order = order or shuffler.sample(faults, len(faults))
                nemesis.inject(order.pop())
        for node in cluster.nodes:
            cluster.move_all_groups(node)
            workload.check()
        if bucket:
            workload.check_files()
        print(workload.summarize())


if __name__ == "__main__":
    main(float(sys.argv[1]), *(word in sys.argv[2:] for word in ("bucket", "spread", "disks")))
