"""Compute nodes: how they come and go, what they cache and leave behind. Their queries are in `cluster_fragments`."""

import re
import time
from concurrent.futures import ThreadPoolExecutor

from bucket import Bucket
from cluster import Cluster, ClusterTest, ComputeNode, ServerError, wait_until, write_key
from encrypted import find_marker, generate_key, load_people, read_files
from erased import ERASE, STATES, find_in_folder, load_shop

PARTS = 48
EVENTS = f"""CREATE TABLE events (day int, who bigint, note text) PARTITION BY (day);
    INSERT INTO events SELECT n % {PARTS}, n / 3, md5(n::text) FROM generate_series(1, 150000) n"""
TOTAL = "SELECT count(*), sum(who), max(note) FROM events"
SHUFFLE = (
    "SELECT count(*), max(n) FROM (SELECT who, array_agg(note) a, count(*) n FROM events GROUP BY 1) g WHERE a <> '{}'"
)
LISTED = "SELECT node_id, reachable, problem FROM sys.nodes WHERE state = 'compute' ORDER BY 1"


class ComputeTest(ClusterTest):
    def start_cluster(self, size=1, **settings):
        self.bucket = Bucket()
        self.addCleanup(self.bucket.close)
        self.cluster = self.enterContext(Cluster(size, result_cache_size=0, **self.bucket.settings, **settings))
        return self.cluster

    def load_events(self):
        self.cluster.run_once(EVENTS)
        self.cluster.run_once("OPTIMIZE TABLE events")
        self.expected = {sql: self.cluster.run(sql) for sql in (TOTAL, SHUFFLE)}

    def connect(self, tenant="sightline", **parameters):
        wire = self.enterContext(self.cluster.home(tenant).wire(tenant, **parameters))
        wire.run("SET distributed_queries = force")
        return wire

    def wait_used(self, db, nodes, sql=TOTAL):
        """Waits until these compute nodes, and no others, have run their share of the query."""

        def list_used():
            plan = db.run(f"EXPLAIN ANALYZE {sql}")
            used = set(map(int, re.findall(r"node (\d{9}): \d+ rows \(returned", plan)))
            return "ran again" not in plan and used == {node.id for node in nodes}

        wait_until(list_used, f"a query on {nodes}")

    def run_on(self, node, db, sql):
        """Returns the result of a query in which the node has taken part."""
        served, retried = node.metric("sightline_fragments_served_total"), self.count_retries()
        result = db.run(sql)
        self.assertEqual(
            (node.metric("sightline_fragments_served_total") > served, self.count_retries()), (True, retried), sql
        )
        return result

    def count_retries(self):
        return sum(node.metric("sightline_fragments_retried_total") for node in self.cluster.live())

    def list_blocks(self, node):
        """The parts of which the node has blocks on its disk."""
        return {file.name.partition(".")[0] for file in (node.data / "tmp/cache").iterdir()}


class Lifecycle(ComputeTest):
    def test_nodes_come_and_go_without_a_commit(self):
        cluster = self.start_cluster()
        self.load_events()
        db, written = self.connect(), len(self.bucket.written)
        commit = "SELECT commit_index FROM sys.groups WHERE group_id = 0"
        before = db.run(commit)
        first, second = nodes = [cluster.add_compute_node() for _ in range(2)]
        self.wait_used(db, nodes, SHUFFLE)
        self.assertEqual(db.run(LISTED), "\n".join(f"{node_id}|t|" for node_id in sorted(node.id for node in nodes)))
        self.assertEqual(cluster.home().metric("sightline_cluster_compute_nodes"), 2)
        self.assertEqual({sql: db.run(sql) for sql in self.expected}, self.expected)
        self.assertEqual({len(group.voters | group.learners) for group in cluster.groups().values()}, {1})
        with self.assertRaisesRegex(ServerError, f"^42809 node {first.id} is a compute node"):
            db.run(f"ALTER CLUSTER REMOVE NODE {first.id}")
        with self.assertRaises(ConnectionRefusedError):
            first.wire()
        self.assertEqual([first.http(path)[0] for path in ("/health", "/console/", "/api/v1/tenants")], [200, 404, 404])

        first.terminate()
        self.assertEqual(db.run(LISTED), f"{second.id}|t|")
        self.assertEqual({file.name for file in first.data.rglob("*") if file.is_file()}, {"COMPUTE", "LOCK"})
        second.kill()
        self.assertEqual(db.run(TOTAL), self.expected[TOTAL])
        wait_until(lambda: db.run(LISTED) == f"{second.id}|f|the node does not respond", "the loss to show")
        second.start()
        self.wait_used(db, [second])
        self.assertEqual(db.run(commit), before)
        self.assertEqual([key for key in self.bucket.written[written:] if key != "owners/1"], [])

    def test_a_node_that_stops_finishes_its_queries(self):
        cluster = self.start_cluster()
        self.load_events()
        node, db = cluster.add_compute_node(), self.connect()
        self.wait_used(db, [node])
        # More than the home holds back, so the node must wait for the client.
        db.send("SELECT who || repeat('x', 400) FROM events")
        wait_until(lambda: node.metric("sightline_fragments_running") == 1, "the running query")
        node.process.terminate()
        wait_until(lambda: cluster.run(LISTED) == f"{node.id}|t|the node is stopping", "the node to decline work")
        self.assertEqual(node.http("/ready")[0], 503)
        self.assertNotIn("DistributedQueryExec", self.connect().run(f"EXPLAIN {TOTAL}"))
        self.assertEqual((len(db.receive()), node.process.wait(30), self.count_retries()), (150000, 0, 0))

    def test_a_vanished_node_leaves_the_list(self):
        node = self.start_cluster().add_compute_node()
        node.kill()
        wait_until(lambda: not self.cluster.run(LISTED), "an empty list", 45)

    def test_queries_continue_while_nodes_are_replaced(self):
        cluster = self.start_cluster()
        self.load_events()
        nodes, deadline = [cluster.add_compute_node() for _ in range(2)], time.monotonic() + 20

        def read():
            db, results = self.connect(), set()
            while time.monotonic() < deadline:
                results.add(db.run(SHUFFLE))
            return results

        with ThreadPoolExecutor() as pool:
            readers = [pool.submit(read) for _ in range(2)]
            while time.monotonic() < deadline:
                nodes.append(cluster.add_compute_node())
                (ComputeNode.kill if len(cluster.created) % 2 else ComputeNode.terminate)(nodes.pop(0))
        self.assertEqual([reader.result() for reader in readers], [{self.expected[SHUFFLE]}] * 2)
        self.wait_used(self.connect(), nodes, SHUFFLE)

    def test_a_node_follows_failovers_and_new_members(self):
        cluster = self.start_cluster(3)
        self.load_events()
        node = cluster.add_compute_node()
        self.wait_used(self.connect(), [node])
        misses = node.metric("sightline_part_cache_misses_total")
        cluster.home().kill()
        self.wait_used(self.connect(), [node])
        replica = self.enterContext(cluster.other(cluster.home()).wire(options="-c replica_lag=0"))
        replica.run("SET distributed_queries = force")
        self.wait_used(replica, [node])
        self.assertLess(node.metric("sightline_part_cache_misses_total"), 2 * misses)

        added = cluster.add()
        wait_until(lambda: added.metric("sightline_cluster_compute_nodes") == 1, "the new member to list it")
        members = cluster.live()
        for member in members:
            member.kill()
        wait_until(lambda: node.http("/ready")[0] == 503, "the node to be unready")
        self.assertIn(b"no member", node.http("/ready")[1])
        for member in cluster.nodes:
            member.start()
        self.wait_used(self.connect(), [node])

    def test_a_node_waits_for_its_cluster_and_ends_with_it(self):
        cluster = self.start_cluster()
        (member,), node = cluster.nodes, cluster.new_node(kind=ComputeNode)
        member.terminate()
        node.launch()
        wait_until(lambda: "waiting for the cluster" in node.output(), "a warning")
        self.assertEqual(node.http("/health")[0], 200)
        self.assertEqual(node.http("/ready")[:2], (503, b"starting: waiting for the cluster\n"))
        member.start()
        node.wait_ready()

        member.wipe()
        self.bucket.objects.clear()
        member.initialize()
        member.start()
        self.assertEqual(node.process.wait(60), 1)
        self.assertIn("belongs to another cluster than before", node.output())
        self.assertEqual(member.http("/ready")[0], 200)
        node.start()
        node.wait_ready()

    def test_wrong_settings_are_refused(self):
        cluster = self.start_cluster()
        other_key = write_key(cluster.folder / "other-key")
        for settings, message in [
            ({"parts_url": ""}, "a compute node needs parts_url"),
            ({"parts_url": "s3://parts/other"}, "differ in parts_url"),
            ({"secret_key_file": other_key}, "has a different secret key"),
            ({"secret_key_file": ""}, "All nodes of a cluster share one secret key"),
        ]:
            self.assertIn(message, cluster.new_node(kind=ComputeNode, **settings).start_refused())
        node = cluster.new_node(kind=ComputeNode)
        node.seeds = []
        self.assertIn("a compute node needs join", node.start_refused())

        unreachable = cluster.new_node(kind=ComputeNode, peer_advertise=f"{node.host}:{node.peer_port}")
        unreachable.start()
        self.assertRegex(cluster.run(LISTED), rf"^{unreachable.id}\|f\|node 1 cannot reach {node.host}")
        self.assertIn(b"node 1 cannot reach", unreachable.http("/ready")[1])
        unreachable.terminate()

        first = cluster.add_compute_node()
        twin = cluster.new_node(kind=ComputeNode, peer_advertise=first.peer)
        twin.start()
        self.assertIn(b"another compute node answers", twin.http("/ready")[1])
        self.assertEqual(cluster.run(LISTED), f"{first.id}|t|")

        first.terminate()
        forgetful = cluster.new_node()
        forgetful.data = first.data
        self.assertIn("belongs to a compute node", forgetful.start_refused())

        (member,), node = cluster.nodes, cluster.new_node(kind=ComputeNode)
        member.terminate()
        node.data, files = member.data, read_files(member.data)
        self.assertIn("holds data, so a compute node cannot use it", node.start_refused())
        self.assertEqual(read_files(member.data).keys(), files.keys())


class Caching(ComputeTest):
    def count_misses(self):
        return [node.metric("sightline_part_cache_misses_total") for node in self.cluster.compute_nodes]

    def test_a_part_goes_to_the_node_that_has_it(self):
        cluster = self.start_cluster(column_cache_size=0)
        self.load_events()
        db, nodes = self.connect(), [cluster.add_compute_node() for _ in range(3)]
        self.wait_used(db, nodes)
        blocks, misses = [self.list_blocks(node) for node in nodes], self.count_misses()
        self.assertEqual(
            ([len(each) for each in blocks], len(set().union(*blocks))), ([PARTS // 4] * 3, 3 * PARTS // 4)
        )
        self.assertEqual((db.run(TOTAL), self.count_misses()), (self.expected[TOTAL], misses))

        self.wait_used(db, [*nodes, cluster.add_compute_node()])
        moved = sum(len(self.list_blocks(node) - old) for node, old in zip(nodes, blocks, strict=True))
        # Dealt anew, 23 parts would be new to these nodes.
        self.assertLess(moved, 12)

    def test_replaced_and_erased_parts_leave_the_cache(self):
        cluster = self.start_cluster(part_grace_period="4s")
        load_shop(cluster.run_once)
        node, db = cluster.add_compute_node(), self.connect()
        sql = "SELECT count(*), max(address) FROM orders"
        self.wait_used(db, [node], sql)
        cached = self.list_blocks(node)
        self.assertTrue(cached)
        self.assertFalse(any(b"PAR1" in content or b"street" in content for content in read_files(node.data).values()))
        self.assertEqual(find_in_folder(node.data), [])
        time.sleep(6)
        self.assertEqual(self.list_blocks(node), cached)

        db.run(ERASE)
        wait_until(lambda: db.run(STATES) == "done", "the purge")
        self.assertEqual(self.list_blocks(node) & cached, set())
        self.assertEqual(self.run_on(node, db, sql), cluster.run(sql))

        # Cut off, it cannot know what has been erased.
        cluster.home().kill()
        wait_until(lambda: not self.list_blocks(node), "an empty cache", 10)
        held = 'sightline_memory_bytes{holder="columns",.*}'
        wait_until(lambda: not node.metric(held), "no decoded columns", 10)

    def test_changed_definitions_reach_the_node(self):
        cluster = self.start_cluster()
        node = cluster.add_compute_node()
        db = self.connect(cluster.create_tenant("late"))
        db.run("CREATE TABLE t AS SELECT n, n % 3 AS k FROM generate_series(1, 900) n")
        db.run("OPTIMIZE TABLE t")
        self.wait_used(db, [node], "SELECT sum(n) FROM t")
        for change, sql, expected in [
            ("ALTER TABLE t ADD extra int DEFAULT 2", "SELECT sum(extra) FROM t", "1800"),
            ("ALTER TABLE t DROP k; ALTER TABLE t RENAME n TO k", "SELECT sum(k) FROM t", "405450"),
            ("DELETE FROM t WHERE k <= 800", "SELECT sum(k) FROM t", "85050"),
            ("CREATE TYPE size AS ENUM ('s', 'l')", "SELECT max((ARRAY['l', 's'])[1 + k % 2]::size) FROM t", "l"),
            ("CREATE MATERIALIZED VIEW v AS TABLE t", "SELECT max(to_char(k, 'FM0000')) FROM v", "0900"),
            ("CREATE ROLE ann; GRANT SELECT ON t TO ann; SET ROLE ann", "SELECT min(k + 1) FROM t", "802"),
        ]:
            db.run(change)
            self.assertEqual(self.run_on(node, db, sql), expected, change)


class Rules(ComputeTest):
    def test_policies_masks_and_quotas_hold(self):
        cluster = self.start_cluster(usage_interval="200ms")
        tenant = cluster.create_tenant("acme")
        node, owner = cluster.add_compute_node(), self.connect(tenant)
        owner.run("""CREATE TABLE t AS SELECT n::bigint, 'secret ' || n AS note FROM generate_series(1, 3000) n;
            CREATE ROLE ann LOGIN; GRANT SELECT ON t TO ann;
            ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY few ON t USING (n <= 100 AND current_user = 'ann');
            CREATE MASKING POLICY hide (v text) RETURNS text AS CASE current_user WHEN 'ann' THEN left(v, 3) ELSE v END;
            ALTER TABLE t ALTER note SET MASKING POLICY hide""")
        owner.run("OPTIMIZE TABLE t")
        self.wait_used(owner, [node], "SELECT sum(n) FROM t")
        ann = self.connect(tenant, user="ann")
        self.assertEqual(self.run_on(node, ann, "SELECT count(*), min(note), max(note) FROM t"), "100|sec|sec")
        owner.run("CREATE MATERIALIZED VIEW v AS SELECT 'secret' AS note FROM generate_series(1, 9)")
        owner.run("GRANT SELECT ON v TO ann; ALTER TABLE v ALTER note SET MASKING POLICY hide")
        self.assertEqual(self.run_on(node, ann, "SELECT max(note) FROM v"), "sec")

        owner.run("CREATE TABLE u AS SELECT n FROM t; CREATE ROLE bob LOGIN IN ROLE pg_read_all_data")
        scanned = 8 * 3000
        cluster.run_once(f"CREATE QUOTA scans FOR '10 years' MAX (read_bytes = {10 * scanned}) TO TENANT acme")
        bob, admitted = self.connect(tenant, user="bob"), 0
        with self.assertRaisesRegex(ServerError, "^53400"):
            while admitted < 50:
                self.run_on(node, bob, "SELECT sum(n) FROM u")
                admitted += 1
        self.assertIn(admitted, (9, 10))
        usage = "SELECT coalesce(sum(read_bytes), 0) FROM sys.usage WHERE role = 'bob'"
        wait_until(lambda: int(owner.run(usage)) >= admitted * scanned, "the usage of both nodes")

    def test_encrypted_parts_are_read_and_keys_are_rotated(self):
        cluster = self.start_cluster(encryption="true")
        load_people(cluster.run_once)
        node, db = cluster.add_compute_node(encryption="false"), self.connect()
        sql = "SELECT count(*), max(people::text) FROM people"
        expected = cluster.run(sql)
        self.wait_used(db, [node], sql)
        self.assertEqual((db.run(sql), find_marker(read_files(node.data))), (expected, []))

        own, old, new = cluster.folder / "own-key", cluster.key.read_text(), generate_key()
        own.write_text(old)
        outdated, absent = cluster.add_compute_node(secret_key_file=own), cluster.add_compute_node()
        absent.pause()
        for keys in (old + new, new):
            cluster.key.write_text(keys)
            db.run("ALTER SYSTEM ROTATE KEY")
        wait_until(lambda: "secret key that this node does not list" in db.run(LISTED), "the outdated node's problem")
        self.wait_used(db, [node], sql)
        wait_until(lambda: re.findall(r"others=(\d)", node.output())[-1] == "0", "the old key to be given up")
        stranger = cluster.new_node(kind=ComputeNode, secret_key_file=own)
        stranger.seeds = [node.peer]
        self.assertIn("has a different secret key", stranger.start_refused())

        # This ends the connections that were made with the old key.
        cluster.home().restart()
        own.write_text(new)
        absent.resume()
        self.wait_used(self.connect(), [node, outdated, absent], sql)

    def test_stored_settings_apply_unless_the_node_has_its_own(self):
        cluster = self.start_cluster()
        cluster.run("ALTER SYSTEM SET part_cache_size = '3MiB'")
        nodes = [cluster.add_compute_node(), cluster.add_compute_node(part_cache_size="5MiB")]
        self.assertEqual([node.metric("sightline_part_cache_max_bytes") for node in nodes], [3 << 20, 5 << 20])
        cluster.run("ALTER SYSTEM SET log_level = 'info'")
        wait_until(lambda: "stored settings applied version=2" in nodes[0].output(), "the change")


class Balance(ComputeTest):
    """Counts work instead of timing it, so that it can have more nodes than cores."""

    QUERIES = (
        "SELECT count(*), max(a.day + b.day) FROM facts a JOIN facts b ON a.id = b.parent",
        "SELECT max(n) FROM (SELECT cardinality(array_agg(note)) n FROM facts GROUP BY parent) g",
        "SELECT max(r) FROM (SELECT rank() OVER (PARTITION BY id / 9 ORDER BY note) r FROM facts) w",
        "SELECT count(*) FROM facts WHERE md5(note) LIKE 'a%'",
    )

    def count_work(self, db, sql):
        """For each node, the rows that it has read of tables, and the rows and bytes that its stages have returned."""
        work, plan = {}, db.run(f"EXPLAIN ANALYZE {sql}")
        self.assertNotIn("ran again", plan)
        for node, *counts in re.findall(r"node (\d+)(?:: (\d+) rows)? \(returned (\d+) rows, (\d+) bytes", plan):
            work[int(node)] = [
                old + int(new or 0) for old, new in zip(work.get(int(node), [0] * 3), counts, strict=True)
            ]
        return work

    def test_work_is_even_on_four_and_eight_nodes(self):
        cluster = self.start_cluster()
        cluster.run_once("""CREATE TABLE facts (day int, id bigint, parent bigint, note text) PARTITION BY (day);
            INSERT INTO facts SELECT sqrt(n % 9000), n, n / 2, md5(n::text) FROM generate_series(1, 4200000) n""")
        db = self.enterContext(cluster.home().wire(timeout=300))
        db.run("OPTIMIZE TABLE facts")
        for size in (4, 8):
            while len(cluster.compute_nodes) < size - 1:
                cluster.add_compute_node()
            for sql in self.QUERIES:
                work = self.count_work(db, sql)
                self.assertEqual(len(work), size, sql)
                for position, counts in enumerate(zip(*work.values(), strict=True)):
                    home_share = work[1][position] / sum(counts)
                    print(f"{size} nodes: spread {max(counts) / min(counts):.3f}, home {home_share:.3f}; {sql}")
                    self.assertLess(max(counts), 1.2 * min(counts), (sql, work))
