"""ALTER SYSTEM and pg_reload_conf() in a cluster, and stored settings in its backup."""

import unittest
from concurrent.futures import ThreadPoolExecutor

from cluster import Cluster, ClusterTest, wait_until
from harness import Server


def describe(node, name):
    """A session on a replica runs on the node that it connects to."""
    query = f"SELECT setting, source, pending_restart FROM pg_settings WHERE name = '{name}'"

    def ask():
        with node.wire(replica_lag="1min") as wire:
            return wire.run(query)

    return wait_until(ask, f"{name} on {node}")


class ConfigurationTest(ClusterTest):
    def connect(self, node, database="sightline", **options):
        session = node.connect(database, **options)
        self.addCleanup(session.close)
        return session

    def test_a_setting_reaches_three_nodes_and_survives_restarts(self):
        cluster = self.enterContext(Cluster(2))
        cluster.add(queue_timeout="9s")
        cluster.wait_settled()
        cluster.create_tenant("acme")
        cluster.balance()
        nodes = first, second, third = cluster.nodes
        listeners = [self.connect(node, options="-c replica_lag=1min") for node in nodes]
        db = self.connect(cluster.other(cluster.home("acme")), "acme")
        listening = self.connect(second)
        listening.run("LISTEN sightline_config")

        db.run("ALTER SYSTEM SET timezone = 'Asia/Shanghai'")
        self.assertEqual(db.notices, [])
        self.assertEqual([session.run("SHOW timezone") for session in listeners], ["Asia/Shanghai"] * 3)
        self.assertEqual([notice.payload for notice in listening.raw.notifies(timeout=30, stop_after=1)], ["1"])

        db.run("ALTER SYSTEM SET queue_timeout = '7s'")
        self.assertEqual(len(db.notices), 1)
        self.assertRegex(db.notices[0], f"node {third.id} does not use it .* SIGHTLINE_QUEUE_TIMEOUT")
        expected = ["7s|alter system|f"] * 2 + ["9s|environment variable|f"]
        self.assertEqual([describe(node, "queue_timeout") for node in nodes], expected)

        db.run("ALTER SYSTEM SET flush_bytes = '8MiB'")
        self.assertEqual(len(db.notices), 3)
        self.assertEqual([describe(node, "flush_bytes") for node in nodes], ["64MiB|default|t"] * 3)
        self.assertEqual(db.run("SELECT pg_reload_conf()"), "t")
        self.assertEqual([node.output().count("configuration reloaded") for node in nodes], [1] * 3)

        # A node that is down misses a change, and catches up.
        second.kill()
        cluster.wait_groups(lambda _, group: group.leader in (first.id, third.id), "new leaders")
        db = self.connect(first, "acme")
        db.run("ALTER SYSTEM SET lock_timeout = '3s'")
        self.assertRegex(db.notices[0], f"node {second.id} has not confirmed the change")
        self.assertEqual(db.run("SELECT pg_reload_conf()"), "f")
        second.start()
        wait_until(lambda: describe(second, "lock_timeout") == "3000|alter system|f", "the missed change")
        self.assertEqual(describe(second, "flush_bytes"), "8MiB|alter system|f")

        for node in nodes:
            node.kill()
        for node in nodes:
            node.launch()
        self.assertTrue(all(node.wait_started() for node in nodes))
        cluster.wait_settled()
        self.assertEqual([describe(node, "flush_bytes") for node in nodes], ["8MiB|alter system|f"] * 3)
        self.assertEqual([describe(node, "TimeZone") for node in nodes], ["Asia/Shanghai|alter system|f"] * 3)

        # Two homes change the same definition at once.
        cluster.balance()
        tenants = (cluster.create_tenant(f"tenant_{number}") for number in range(20))
        other = next(name for name in tenants if cluster.home(name) is not cluster.home("acme"))

        def change(tenant, name):
            for value in range(1001, 1006):
                cluster.run(f"ALTER SYSTEM SET {name} = {value}", tenant)

        with ThreadPoolExecutor(2) as pool:
            list(pool.map(change, ["acme", other], ["work_mem", "deadlock_timeout"]))
        self.assertEqual(cluster.run("SELECT count(*), max(version) FROM sys.config_history"), "14|14")

        cluster.run("ALTER SYSTEM RESTORE VERSION 1")
        self.assertEqual([describe(node, "lock_timeout") for node in nodes], ["0|default|f"] * 3)
        self.assertEqual([describe(node, "flush_bytes") for node in nodes], ["8MiB|alter system|t"] * 3)

    def test_nothing_is_stored_before_all_nodes_are_upgraded(self):
        cluster = self.enterContext(Cluster(1, environment={"SIGHTLINE_TEST_LEVEL": "3"}))
        db = self.connect(cluster.nodes[0])
        self.assertRegex(db.error("ALTER SYSTEM SET lock_timeout = '1s'"), "level")
        self.assertEqual(db.run("SHOW lock_timeout"), "0")

    def test_a_backup_of_the_server_has_its_settings(self):
        source = Server()
        self.addCleanup(source.close)
        db = self.connect(source)
        db.run("ALTER SYSTEM SET otlp_authorization = 'Bearer 1'")
        db.run("ALTER SYSTEM SET timezone = 'Asia/Shanghai'")
        create_key = "CREATE SECRET backup_key AS 'a long passphrase for the backup'"
        db.run(create_key)
        db.run("BACKUP CLUSTER TO 'all' WITH (key = SECRET backup_key)")

        target = Server(file_root=source.files)
        self.addCleanup(target.close)
        db = self.connect(target)
        db.run(create_key)
        db.run("RESTORE CLUSTER FROM 'all' WITH (key = SECRET backup_key)")
        target.restart()
        db = self.connect(target)
        self.assertEqual(
            [db.run(f"SHOW {name}") for name in ("timezone", "otlp_authorization")], ["Asia/Shanghai", "********"]
        )
        self.assertEqual(db.run("SELECT max(version) FROM sys.config_history"), "2")


if __name__ == "__main__":
    unittest.main()
