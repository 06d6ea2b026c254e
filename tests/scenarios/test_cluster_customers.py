"""Customers' tokens and budgets on three nodes, and the archive and swap of their tenant."""

import tempfile

from api import Api
from cluster import Cluster, ClusterTest, wait_until
from live import Live, summarize


class Customers(ClusterTest):
    def test_a_budget_follows_its_claim_to_replicas_and_workers(self):
        cluster = self.enterContext(Cluster(usage_interval="200ms", result_cache_size=0))
        cluster.create_tenant("shop")
        cluster.run_once(
            """CREATE ROLE customer IN ROLE pg_read_all_data; ALTER ROLE customer SET distributed_queries = force;
            CREATE TABLE t AS SELECT n::bigint FROM generate_series(1, 3000) n;
            CREATE QUOTA q KEYED BY claim 'org' FOR '10 years' MAX (queries = 3) TO ROLE customer""",
            "shop",
        )
        nodes = cluster.live()
        for org in "ab":
            body = {"role": "customer", "scope": "read", "claims": {"org": org}}
            token = Api(nodes[0], "shop").post("tokens", body).data["token"]
            for node in nodes:
                with Live(node, "shop", token=token, settings={"replica_lag": "0"}) as live:
                    live.user()
                    live.query("SELECT sum(n) FROM t")
            self.assertEqual(Api(nodes[1], "shop", token=token).query("SELECT 1").status, 429)
        usage = "SELECT claims->>'org', sum(queries), sum(read_bytes) FROM sys.key_usage GROUP BY 1 ORDER BY 1"
        wait_until(lambda: cluster.run(usage, "shop") == "a|3|72000\nb|3|72000", "the usage of all nodes")

    def test_customers_stay_apart_across_nodes(self):
        cluster = self.enterContext(Cluster())
        cluster.create_tenant("shop")
        cluster.balance()
        cluster.run_once("CREATE ROLE customer", "shop")
        home = cluster.home("shop")

        def connect_to_each_node(org):
            key = Api(home, "shop").post("keys", {"name": org, "role": "customer", "claims": {"org": org}}).data["key"]
            for node in cluster.nodes:
                live = self.enterContext(Live(node, "shop", token=key, settings={"replica_lag": "0"}))
                live.user()
                yield live

        owners, others = list(connect_to_each_node("a")), list(connect_to_each_node("b"))
        marked = "SELECT pid AS zebra FROM pg_stat_activity WHERE query LIKE '%zebra%'"
        for owner in owners:
            [[pid], _, _] = summarize(owner.query(marked))
            for other in others:
                self.assertNotIn("zebra", str(other.query("TABLE pg_stat_activity")))
                self.assertEqual(summarize(other.query(f"SELECT pg_terminate_backend({pid})")), ["42501", "idle"])

    def test_policies_follow_renames_on_every_node(self):
        cluster = self.enterContext(Cluster())
        cluster.create_tenant("shop")
        cluster.balance()
        cluster.run_once(
            """CREATE TYPE level AS ENUM ('open', 'secret'); CREATE ROLE ann LOGIN IN ROLE pg_read_all_data;
            CREATE TABLE t (id int, l level); INSERT INTO t VALUES (1, 'open'), (2, 'secret');
            ALTER TABLE t ENABLE ROW LEVEL SECURITY;
            CREATE POLICY hide ON t USING (l <> 'secret'::shop.public.level)""",
            "shop",
        )
        cluster.run_once("ALTER TYPE level RENAME VALUE 'secret' TO 'closed'; ALTER TYPE level RENAME TO tier", "shop")
        self.assertIsNot(cluster.home("shop"), cluster.home())
        cluster.run_once("ALTER TENANT shop RENAME TO store")
        for node in cluster.nodes:
            with node.wire("store", user="ann", options="-c replica_lag=0") as wire:
                self.assertEqual(wire.run("TABLE t"), "1|open")

    def test_a_tenant_from_after_a_failover_is_archived_and_replaced(self):
        files = self.enterContext(tempfile.TemporaryDirectory())
        cluster = self.enterContext(Cluster(file_root=files, file_root_shared="true"))
        cluster.balance()
        cluster.run("BACKUP CLUSTER TO 'all' WITH (archive = '200 ms')")
        cluster.home("sightline").kill()
        cluster.create_tenant("shop")
        cluster.run("CREATE TABLE IF NOT EXISTS t AS SELECT 1 AS n", "shop")
        key = cluster.run("CREATE API KEY k", "shop").split("|")[1]
        wait_until(lambda: "tenant|shop|" in cluster.run("SHOW BACKUPS IN 'all'"), "a manifest with the new tenant")
        time = cluster.run("SELECT clock_timestamp()", "shop")
        cluster.run("UPDATE t SET n = 0", "shop")
        archived = f"SELECT 1 FROM sys.backups WHERE tenant = 'shop' AND archived_until > '{time}'"
        wait_until(lambda: cluster.run(archived), "the archive")
        cluster.run(f"RESTORE TENANT shop FROM 'all' AS OF '{time}' INTO spare WITH (api_keys = true)")
        self.enterContext(cluster.home("shop").wire("shop"))
        cluster.run_once("ALTER TENANT shop SWAP WITH spare")
        self.assertEqual(cluster.run("SELECT count(*) FROM pg_stat_activity WHERE datname = 'shop'", "spare"), "0")
        for node in cluster.live():
            self.assertEqual(Api(node, "shop", token=key).query("TABLE t").data, [{"n": 1}])
        wait_until(lambda: cluster.run(archived), "the archive of the replacement")
