"""Parts in a cluster, on local disks and in a shared bucket: listed parts are never lost, and the others go."""

import time
import unittest
import uuid
from contextlib import closing

from bucket import Bucket
from cluster import Cluster, ClusterTest, ServerError, wait_until
from harness import SOAK

GRACE_SECONDS = 1
# Just too many rows for the log, so they are written as parts.
BULK_ROWS = 140_000
TENANT = "sightline"
slow = unittest.skipUnless(SOAK, "runs in the soak")


def load(table, rows=BULK_ROWS):
    return f"INSERT INTO {table} SELECT generate_series(1, {rows})"


def totals(*counts):
    """What `read` returns after loads of so many rows."""
    return f"{sum(counts)}|{sum(n * (n + 1) // 2 for n in counts)}"


def read(table):
    # The volatile condition defeats the result cache and answers from statistics.
    return f"SELECT count(*), sum(n) FROM {table} WHERE n + random() > 0"


def local_files(node):
    return {str(path.relative_to(node.data)) for path in node.data.glob("cold/**/*.*")}


class PartRules:
    """What holds for both kinds of storage. The tests of a class share a cluster, and leave all its nodes running."""

    @classmethod
    def start_cluster(cls, **settings):
        """The first node has parts from before the others join."""
        settings |= {"part_grace_period": f"{GRACE_SECONDS}s", "hot_bytes_max": "1MiB", "column_cache_size": 0}
        cls.cluster = cluster = cls.enterClassContext(Cluster(size=0, **settings))
        cluster.start_first(cluster.new_node())
        cluster.run_once("CREATE TABLE early (n bigint)")
        cluster.run_once(load("early"))
        cls.early = cls.listed("early")
        cluster.grow(3)
        cluster.balance()

    @classmethod
    def listed(cls, table, tenant=TENANT):
        return set(cls.cluster.run(f"SELECT path FROM sys.parts WHERE table_name = '{table}'", tenant).split())

    def create_table(self, table, *counts, tenant=TENANT):
        """Flushes each load. Returns the paths of the parts."""
        self.cluster.run(f"CREATE TABLE IF NOT EXISTS {table} (n bigint)", tenant)
        for count in counts:
            self.cluster.run_once(load(table, count), tenant)
            self.cluster.run(f"OPTIMIZE TABLE {table}", tenant)
        return self.listed(table, tenant)

    def wait_stored(self, paths):
        self.assertTrue(paths)
        wait_until(lambda: all(paths <= files for files in self.stores()), f"{paths} in every store")

    def wait_deleted(self, paths):
        self.assertTrue(paths)
        wait_until(lambda: not any(paths & files for files in self.stores()), f"the deletion of {paths}")

    def term(self):
        return self.cluster.groups()[self.cluster.group_of(TENANT)].term

    def orphan(self, suffix):
        """A new path in the folder of a table that exists."""
        return f"{min(self.early).rsplit('/', 1)[0]}/{0:016x}-{0:016x}-{uuid.uuid4().hex}{suffix}.parquet"

    def wait_for_sweeps(self):
        """Returns when every file that was deletable before the call is gone."""
        for _ in range(2):
            path = self.orphan("")
            self.plant(path)
            self.wait_deleted({path})

    def restart(self, *nodes):
        for node in nodes:
            node.start()
        self.cluster.wait_settled()
        self.cluster.balance()

    def test_a_join_deletes_nothing(self):
        self.wait_stored(self.early)
        self.assertEqual(self.listed("early"), self.early)
        self.assertEqual(self.cluster.run(read("early")), totals(BULK_ROWS))

    def test_rows_survive_the_loss_of_their_writer(self):
        cluster, home = self.cluster, self.cluster.home()
        witness, absent = cluster.others(home)
        absent.kill()
        cluster.wait_settled()
        self.create_table("survivors", 1000)
        term = self.term()
        cluster.run_once(load("survivors"), through=home)
        home.kill()
        held = self.files_of(witness)
        # A node's parts cannot move, even though it may list none.
        url = absent.settings.get("parts_url", "")
        absent.settings["parts_url"] = "s3://parts/elsewhere" if not url else ""
        self.assertIn("Set parts_url", absent.start_refused())
        absent.settings["parts_url"] = url
        absent.start()
        self.assertEqual(cluster.run(read("survivors")), totals(1000, BULK_ROWS))
        written = {path for path in held if path.endswith(f"-t{term}.parquet") and "/0000000000000000-" in path}
        self.assertTrue(written - self.early, "the bulk load was on the witness when it committed")
        self.restart(home)
        wait_until(lambda: all(self.listed("survivors") <= files for files in self.stores()), "all parts everywhere")

    def test_a_replaced_part_goes_when_its_last_reader_ends(self):
        old = self.create_table("replaced", 100)
        self.wait_stored(old)
        home = self.cluster.home()
        with home.wire() as reader:
            reader.run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1 FROM early LIMIT 1")
            new = self.create_table("replaced", 200)
            self.assertFalse(old & new)
            self.wait_for_sweeps()
            self.assertLessEqual(old, self.files_of(home))
            self.assertEqual(reader.run(read("replaced")), totals(100))
        self.wait_deleted(old)
        self.wait_stored(new)
        self.cluster.run("DROP TABLE IF EXISTS replaced")
        self.wait_deleted(new)

    def test_a_snapshot_on_a_replica_keeps_its_parts_or_fails_cleanly(self):
        old = self.create_table("outlived", 100)
        self.wait_stored(old)
        home = self.cluster.home()
        node = self.cluster.other(home)
        with node.wire(replica_lag=0) as reader:
            reader.run("BEGIN ISOLATION LEVEL REPEATABLE READ; SELECT 1 FROM early LIMIT 1")
            self.create_table("outlived", 200)
            wait_until(lambda: not old & self.files_of(home), "the home to delete the old part")
            if local_files(node):
                self.wait_for_sweeps()
                self.assertEqual(reader.run(read("outlived")), totals(100))
            else:
                with self.assertRaisesRegex(ServerError, "^40001 .*conflict with recovery"):
                    reader.run(read("outlived"))
            reader.run("ROLLBACK")
            self.assertEqual(reader.run(read("outlived")), totals(100, 200))

    @slow
    def test_the_parts_of_a_dropped_tenant_go(self):
        paths = self.create_table("t", 100, tenant=self.cluster.create_tenant("dropped"))
        self.wait_stored(paths)
        self.cluster.run("DROP DATABASE IF EXISTS dropped WITH (FORCE)")
        self.wait_deleted(paths)
        self.plant(min(paths))
        self.wait_deleted(paths)

    def test_orphans_go_but_not_what_may_still_be_listed(self):
        self.create_table("slow")
        term = self.term()
        orphans = {self.orphan(suffix) for suffix in ("", f"-t{term - 1}", f"-t{term}")}
        others = {self.orphan(f"-t{term + 1000}"), self.orphan("-backup")}
        with self.cluster.home().wire() as writer:
            writer.run(f"BEGIN; {load('slow')}")
            for path in orphans | others:
                self.plant(path)
            self.wait_deleted(orphans)
            self.wait_for_sweeps()
            writer.run("COMMIT")
        self.assertEqual(self.cluster.run(read("slow")), totals(BULK_ROWS))
        self.assertTrue(all(others | self.early <= files for files in self.stores()))


class LocalDisks(PartRules, ClusterTest):
    @classmethod
    def setUpClass(cls):
        cls.start_cluster()

    def files_of(self, node):
        return local_files(node)

    def stores(self):
        return [local_files(node) for node in self.cluster.nodes]

    def plant(self, path):
        for node in self.cluster.nodes:
            (node.data / path).parent.mkdir(parents=True, exist_ok=True)
            (node.data / path).write_bytes(b"orphan")

    def test_a_deleted_file_is_fetched_again_from_an_intact_copy(self):
        (path,) = self.create_table("mislaid", 1000)
        self.wait_stored({path})
        home = self.cluster.home()
        damaged, _ = self.cluster.others(home)
        content = (home.data / path).read_bytes()
        (damaged.data / path).write_bytes(bytes(len(content)))
        with home.wire() as wire:
            (home.data / path).unlink()
            self.assertEqual(wire.run(read("mislaid")), totals(1000))
        self.assertEqual((home.data / path).read_bytes(), content)
        # Nothing reads it on a follower.
        (damaged.data / path).unlink()
        self.wait_stored({path})
        self.assertEqual((damaged.data / path).read_bytes(), content)

    def test_a_part_that_no_node_has_is_reported(self):
        (path,) = self.create_table("lost", 1000)
        self.wait_stored({path})
        self.addCleanup(self.cluster.run, "DROP TABLE IF EXISTS lost")
        missing = "SELECT count(*) FROM sys.nodes WHERE missing_parts > 0"

        def lose():
            for node in self.cluster.nodes:
                (node.data / path).unlink(missing_ok=True)
            return self.cluster.run(missing) == "3"

        wait_until(lose, "a missing part on every node")
        with self.assertRaisesRegex(ServerError, "^58030 .*could not fetch part .* lacks it"):
            self.cluster.run_once(read("lost"))
        self.cluster.run("DROP TABLE IF EXISTS lost")
        wait_until(lambda: self.cluster.run(missing) == "0", "no missing part")

    @slow
    def test_a_load_needs_a_majority_of_copies(self):
        self.cluster.run("CREATE TABLE IF NOT EXISTS blocked (n bigint)")
        home = self.cluster.home()
        folder = f"{min(self.early).rsplit('/', 3)[0]}/" + self.cluster.run("SELECT 'blocked'::regclass::oid")
        # A file in place of the table's folder: these nodes vote, but cannot store its parts.
        obstacles = [node.data / folder for node in self.cluster.others(home)]
        for obstacle in obstacles:
            obstacle.touch()
        with self.assertRaisesRegex(ServerError, "^57P03 .*did not store the parts"):
            self.cluster.run_once(load("blocked"))
        self.assertEqual(self.cluster.run(read("blocked")), "0|")
        wait_until(lambda: not any(path.startswith(folder + "/") for path in local_files(home)), "the discard")
        obstacles[0].unlink()
        self.cluster.run_once(load("blocked"))
        obstacles[1].unlink()
        self.wait_stored(self.listed("blocked"))

    @slow
    def test_a_paused_node_does_not_hold_up_a_load(self):
        self.create_table("unpaused")
        home = self.cluster.home()
        paused = self.cluster.other(home)
        paused.pause()
        try:
            self.cluster.wait_settled()
            self.cluster.run_once(load("unpaused"), through=home)
        finally:
            paused.resume()
        self.restart()
        self.wait_stored(self.listed("unpaused"))

    @slow
    def test_hot_rows_of_all_homes_stay_bounded(self):
        tenants = [self.cluster.create_tenant(f"busy{number}") for number in range(3)]
        for tenant in tenants:
            self.create_table("hot", tenant=tenant)
        for tenant in tenants * 3:
            self.cluster.run_once(load("hot", 30_000), tenant)
        for node in self.cluster.nodes:
            wait_until(lambda node=node: node.metric("sightline_hot_bytes") <= 1 << 20, f"flushes to relieve {node}")
        for tenant in tenants:
            self.assertEqual(self.cluster.run(read("hot"), tenant), totals(*[30_000] * 3))

    @slow
    def test_a_crash_during_a_fetch_leaves_no_partial_file(self):
        for step in ("written", "renamed", "synced"):
            home = self.cluster.home()
            victim = self.cluster.other(home)
            victim.kill()
            paths = self.create_table(f"crash_{step}", 1000)
            victim.environment["SIGHTLINE_TEST_DIE_AT"] = f"fetch::{step} 1"
            victim.launch()
            wait_until(lambda victim=victim: not victim.running, f"the crash at {step}")
            del victim.environment["SIGHTLINE_TEST_DIE_AT"]
            self.restart(victim)
            self.wait_stored(paths)
            self.assertEqual([path for path in local_files(victim) if "#" in path], [])
            for path in paths:
                self.assertEqual((victim.data / path).read_bytes(), (home.data / path).read_bytes())

    @slow
    def test_the_copies_of_a_load_that_was_never_proposed_go(self):
        self.create_table("unproposed")
        home = self.cluster.home()
        home.terminate()
        home.environment["SIGHTLINE_TEST_DIE_AT"] = "part::replicated 1"
        self.restart(home)
        del home.environment["SIGHTLINE_TEST_DIE_AT"]
        folder = "/" + self.cluster.run("SELECT 'unproposed'::regclass::oid") + "/"
        with self.assertRaises(OSError):
            self.cluster.run_once(load("unproposed"), through=home)
        paths = {path for path in local_files(home) if folder in path}
        self.restart(home)
        self.wait_deleted(paths)
        self.assertEqual(self.cluster.run(read("unproposed")), "0|")


class SharedBucket(PartRules, ClusterTest):
    @classmethod
    def setUpClass(cls):
        cls.bucket = Bucket()
        cls.addClassCleanup(cls.bucket.close)
        cls.start_cluster(part_cache_size=0, **cls.bucket.settings)

    def files_of(self, _):
        return set(self.bucket.objects.copy())

    def stores(self):
        return [self.files_of(None)]

    def plant(self, path):
        self.bucket.objects[path] = b"orphan"

    def test_only_the_first_node_claims_the_bucket(self):
        self.assertEqual(self.bucket.written.count("SIGHTLINE"), 1)
        self.assertEqual([local_files(node) for node in self.cluster.nodes], [set()] * 3)
        empty = Bucket()
        self.addCleanup(empty.close)
        stranger = self.cluster.new_node(**empty.settings)
        self.assertIn("there is no object SIGHTLINE", stranger.start_refused())
        self.assertEqual(empty.objects, {})
        self.cluster.remove(stranger)

    def test_the_bucket_can_be_named_after_init_until_the_first_start(self):
        bucket, cluster = self.enterContext(closing(Bucket())), self.enterContext(Cluster(0))
        first = cluster.new_node()
        first.initialize()
        cluster.settings |= bucket.settings
        first.settings |= bucket.settings
        first.start()
        cluster.nodes.append(first)
        first.wait_ready()
        cluster.add_compute_node()
        cluster.run_once("CREATE TABLE t AS SELECT 1 AS n")
        cluster.run_once("OPTIMIZE TABLE t")
        self.assertIn(cluster.run("SELECT path FROM sys.parts"), bucket.objects)
        started = self.enterContext(Cluster(1)).nodes[0]
        started.terminate()
        started.settings |= self.enterContext(closing(Bucket())).settings
        self.assertIn("lie in the data directory", started.start_refused())

    @slow
    def test_one_node_deletes_a_part_after_the_grace_period(self):
        (path,) = self.create_table("once", 100)
        dropped = time.monotonic()
        self.cluster.run("DROP TABLE IF EXISTS once")
        self.wait_deleted({path})
        self.assertGreaterEqual(time.monotonic() - dropped, GRACE_SECONDS)
        self.wait_for_sweeps()
        self.assertEqual(self.bucket.deleted.count(path), 1)

    @slow
    def test_only_uploads_of_earlier_terms_are_aborted(self):
        term = self.term()
        old, current = (self.bucket.begin_upload(self.orphan(f"-t{each}")) for each in (term - 1, term))
        wait_until(lambda: old not in self.bucket.uploads, "the abort")
        self.wait_for_sweeps()
        self.assertIn(current, self.bucket.uploads)
