"""Pushed data on three nodes: any node accepts it, and it survives the loss of the tenant's home exactly once."""

from concurrent.futures import ThreadPoolExecutor

from cluster import Cluster, ClusterTest, wait_until
from pushing import create_standard_source, encode_series, post, sign_standard, write_lines, write_samples

TENANT = "pushed"
LINES = "\n".join(f"m,host=h{n % 50} v={n}i {n // 50}" for n in range(2500))
SERIES = encode_series({"__name__": "up"}, [(1000, 1.0)])
COUNTS = (
    "SELECT (SELECT count(*) || '/' || sum(v) FROM m), (SELECT count(*) FROM samples), (SELECT count(*) FROM payments)"
)


def push_all(node):
    """Returns the statuses."""
    return [
        write_lines(node, TENANT, LINES)[0],
        write_samples(node, TENANT, SERIES)[0],
        post(node, f"/hooks/{TENANT}/payments", "{}", headers=sign_standard("once", "{}"))[0],
    ]


class Push(ClusterTest):
    def test_every_node_accepts_and_a_failover_adds_no_row(self):
        cluster = self.enterContext(Cluster())
        cluster.create_tenant(TENANT)
        create_standard_source(lambda sql: cluster.run_once(sql, TENANT))
        with ThreadPoolExecutor(3) as pool:
            self.assertEqual(list(pool.map(push_all, cluster.live())), [[204, 204, 200]] * 3)
        home = cluster.home(TENANT)
        other = cluster.other(home)
        self.assertEqual(write_lines(other, TENANT, "late v=1 1\nbroken")[1]["rejected"][0]["line"], 2)
        home.kill()
        expected = f"2500/{sum(range(2500))}|1|1"
        self.assertEqual(cluster.run(COUNTS, TENANT), expected)
        self.assertEqual(cluster.run("SELECT v, line FROM late, _dead_letters", TENANT), "1|broken")
        for node in cluster.live():
            wait_until(lambda node=node: push_all(node) == [204, 204, 200], "a write at the new home")
        self.assertEqual(cluster.run(COUNTS, TENANT), expected)
