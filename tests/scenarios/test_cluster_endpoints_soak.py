"""Endpoints, tasks and idempotent requests on a cluster: through any node, across a failover, and during an upgrade."""

from concurrent.futures import ThreadPoolExecutor

from cluster import LEVEL, Cluster, ClusterTest, wait_until
from task_client import ASYNC, Client


def read_format(node):
    return int((node.data / "FORMAT").read_text().split()[-1])


class Endpoints(ClusterTest):
    def test_any_node_and_failover(self):
        cluster = self.enterContext(Cluster())
        cluster.run("CREATE TABLE log (n int); CREATE ENDPOINT total AS SELECT count(*) FROM log")
        clients = [Client(node, "sightline") for node in cluster.nodes]
        insert = "INSERT INTO log VALUES ({}) RETURNING random()"
        with ThreadPoolExecutor(3) as pool:
            for n in range(10):
                replies = list(pool.map(lambda client, n=n: client.run(insert.format(n), key=f"k{n}"), clients))
                self.assertEqual({(reply.status, reply.body) for reply in replies}, {(200, replies[0].body)})
        totals = [client.get("endpoints/total") for client in clients]
        self.assertEqual([total.data for total in totals], [[{"count": 10}]] * 3)
        (etag,) = {total.headers["ETag"] for total in totals}

        large = "SELECT repeat('x', 1000) FROM generate_series(1, 2000)"
        done = clients[1].wait_for_task(clients[0].start_task(large))["result"]["path"]
        (result,) = {client.get(done).body for client in clients}
        self.assertEqual(len(clients[2].get(done).data), 2000)
        slow = "INSERT INTO log VALUES (-1); SELECT pg_sleep(600)"
        cancelled, interrupted = clients[0].start_task(slow), clients[1].start_task(slow)
        self.assertEqual(clients[2].request("POST", cancelled + "/cancel").data["state"], "cancelled")
        self.assertEqual([client.get(interrupted).data["state"] for client in clients], ["running"] * 3)

        cluster.home().kill()
        for client in [Client(node, "sightline") for node in cluster.live()]:
            wait_until(lambda client=client: client.get(interrupted).status == 200, "a new home")
            task = client.get(interrupted).data
            self.assertEqual((task["state"], task["error"]["code"]), ("failed", "57P01"))
            self.assertTrue(client.get(done).body == result)
            self.assertEqual(client.run(insert.format(9), key="k9").body, replies[0].body)
            self.assertEqual(client.get("endpoints/total", {"If-None-Match": etag}).status, 304)

    def test_nothing_new_is_stored_until_all_nodes_are_upgraded(self):
        cluster = self.enterContext(Cluster(0))
        older = {"SIGHTLINE_TEST_LEVEL": "3"}
        cluster.start_first(cluster.new_node(older))
        cluster.grow(2)
        old, new = cluster.nodes
        client, create = Client(new, "sightline"), "CREATE ENDPOINT one AS SELECT 1 AS n"
        cluster.run("CREATE TABLE log (n int); CREATE POLICY p ON log USING (true); CREATE CHART c AS SELECT 1 AS n")
        insert = "INSERT INTO log VALUES (1)"
        for reply in (client.run(create), client.run(insert, ASYNC), client.run(insert, key="a")):
            self.assertEqual(reply.refusal[:2], (409, "55000"))
        self.assertEqual(cluster.run("TABLE log"), "")
        # A follower raises its format only when it applies the entry that raised the level.
        wait_until(lambda: read_format(new) >= 3, "the format of level 3")
        self.assertEqual(read_format(new), 3)

        old.terminate()
        old.environment = {}
        old.start()
        wait_until(lambda: (read_format(old), read_format(new)) == (LEVEL, LEVEL), "the new format")
        cluster.run(create.replace("CREATE", "CREATE OR REPLACE"))
        self.assertEqual(client.get("endpoints/one").data, [{"n": 1}])
