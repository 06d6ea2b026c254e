"""A tenant moves to another group whole, or stays where it was."""

import tempfile
from concurrent.futures import ThreadPoolExecutor

from bucket import Bucket
from cluster import LEVEL, Cluster, ClusterTest, ServerError, wait_until
from encrypted import EXPECTED, MARKER, SUMMARY, find_marker, generate_key, load_people, read_files

SCHEMA = """
    CREATE TABLE t (id serial PRIMARY KEY, day int, note text) WITH (partition_by = 'day', history = '1 hour');
    CREATE TABLE beats (at timestamptz);
    CREATE SCHEDULE beat EVERY '1 second' WITH (catch_up = 'all', catch_up_window = '1 hour', on_overlap = 'allow')
        DO INSERT INTO beats VALUES (scheduled_at())
"""
ADD = "INSERT INTO t (day, note) SELECT n % 3, md5(n::text) FROM generate_series(1, {}) n"
DIGEST = "SELECT count(*), md5(string_agg(id || note, ',' ORDER BY id)) FROM t"
# Each second has one row, and none is missing.
BEATS = "SELECT count(*) = count(DISTINCT at) AND count(*) = 1 + extract(epoch FROM max(at) - min(at)) FROM beats"


class MoveTest(ClusterTest):
    def start_cluster(self, size=3, **settings):
        self.cluster = cluster = self.enterContext(Cluster(size, part_grace_period="1s", **settings))
        cluster.balance()
        cluster.create_tenant("acme")
        self.run_all(SCHEMA, ADD.format(300), "OPTIMIZE TABLE t", "DELETE FROM t WHERE id % 7 = 0", ADD.format(20))
        self.run_all("UPDATE t SET note = 'changed' WHERE id IN (2, 310)")
        self.digest = cluster.run(DIGEST, "acme")
        return cluster

    def start_with_bucket(self, size=3, **settings):
        self.bucket = Bucket()
        self.addCleanup(self.bucket.close)
        return self.start_cluster(size, **self.bucket.settings, **settings)

    def run_all(self, *statements):
        for sql in statements:
            self.cluster.run_once(sql, "acme")

    def choose_group(self, condition=lambda *_: True):
        """A group with another leader, which does not lead the default tenant either."""
        groups, own = self.cluster.groups(), self.cluster.group_of("acme")
        busy = {groups[1].leader, groups[own].leader}
        return next(n for n, group in groups.items() if group.leader not in busy and condition(groups[own], group))

    def move(self, group, tenant="acme"):
        self.cluster.run_once(f"ALTER CLUSTER MOVE DATABASE {tenant} TO GROUP {group}")
        self.assertEqual(self.cluster.group_of(tenant), group)

    def assert_fails(self, sqlstate, sql, database="sightline"):
        with self.assertRaises(ServerError) as caught:
            self.cluster.run_once(sql, database)
        self.assertEqual(caught.exception.sqlstate, sqlstate, caught.exception)

    def check_tenant(self):
        """It has its rows, takes new ones, and its schedule runs each second once."""
        cluster = self.cluster
        wait_until(lambda: cluster.run("SELECT count(moving_to) FROM sys.tenants") == "0", "the end of the move")
        self.assertEqual(cluster.run(DIGEST, "acme"), self.digest)
        now = cluster.run("SELECT now()", "acme")
        wait_until(lambda: cluster.run(f"SELECT max(at) > '{now}' FROM beats", "acme") == "t", "a run")
        wait_until(lambda: cluster.run(BEATS, "acme") == "t", "one row for each second", 20)
        cluster.run("INSERT INTO t VALUES (-1, 0, 'new') ON CONFLICT (id) DO UPDATE SET note = t.note || 'er'", "acme")
        self.digest = cluster.run(DIGEST, "acme")

    def wait_only_listed_files(self):
        """The files of table `t` are its parts, and with local disks each holder has them."""
        cluster = self.cluster
        oid = cluster.run("SELECT oid FROM sys.tenants WHERE name = 'acme'")
        folder = f"cold/{oid}/" + cluster.run("SELECT 't'::regclass::oid", "acme")

        def is_clean():
            listed = set(cluster.run("SELECT path FROM sys.parts WHERE table_name = 't'", "acme").split())
            if hasattr(self, "bucket"):
                return {key for key in self.bucket.objects.copy() if key.startswith(folder)} == listed
            holders = cluster.groups()[cluster.group_of("acme")].voters
            return all(
                {str(path.relative_to(node.data)) for path in (node.data / folder).rglob("*.parquet")}
                == (listed if node.id in holders else set())
                for node in cluster.live()
            )

        wait_until(is_clean, "the deletion of unlisted files")


class Moves(MoveTest):
    def test_a_tenant_moves_with_its_rows_history_and_jobs(self):
        cluster = self.start_cluster()
        then, past = cluster.run("SELECT clock_timestamp()", "acme"), self.digest
        self.run_all("DELETE FROM t WHERE id IN (3, 311)", "UPDATE t SET note = 'later' WHERE id = 4")
        self.digest, first = cluster.run(DIGEST, "acme"), cluster.group_of("acme")
        transaction = int(cluster.run("SELECT pg_current_xact_id()", "acme"))
        session = self.enterContext(cluster.home("acme").wire("acme"))
        replica = self.enterContext(cluster.other(cluster.home("acme")).wire("acme", replica_lag=0))

        for number, group in enumerate((self.choose_group(), first), 321):
            self.move(group)
            self.check_tenant()
            self.assertEqual(cluster.run(f"{DIGEST} FOR SYSTEM_TIME AS OF '{then}'", "acme"), past)
            self.assertEqual(cluster.run("SELECT nextval('t_id_seq')", "acme"), str(number))
            self.assertGreater(int(cluster.run("SELECT pg_current_xact_id()", "acme")), transaction)
            self.assert_fails("23505", "INSERT INTO t VALUES (1, 1, '')", "acme")
            self.wait_only_listed_files()
        for wire in (session, replica):
            with self.assertRaisesRegex((ServerError, OSError), "57P01|closed|reset|pipe"):
                wire.run("SELECT 1")

    def test_a_moved_tenant_survives_restarts_and_reaches_a_new_node(self):
        cluster = self.start_cluster()
        self.move(self.choose_group())
        self.run_all(ADD.format(50), "OPTIMIZE TABLE t", "DELETE FROM t WHERE id = 5")
        self.digest = cluster.run(DIGEST, "acme")
        for node in cluster.nodes:
            node.kill()
        for node in cluster.nodes:
            node.start()
        self.check_tenant()
        new = cluster.add()
        cluster.remove(cluster.nodes[0])
        cluster.wait_settled()
        cluster.move_all_groups(new)
        self.check_tenant()
        self.wait_only_listed_files()

    def test_a_tenant_moves_to_nodes_that_did_not_hold_it(self):
        cluster = self.start_cluster(5)
        self.move(self.choose_group(lambda own, group: group.leader not in own.voters))
        self.check_tenant()
        self.wait_only_listed_files()
        cluster.home("acme").kill()
        self.check_tenant()

    def test_parts_in_a_bucket_move_and_other_nodes_go_on_writing_them(self):
        cluster = self.start_with_bucket(5)
        worker = cluster.add_compute_node()
        group = self.choose_group(lambda own, group: group.leader not in own.voters)
        self.move(group)
        self.check_tenant()
        self.run_all(ADD.format(50), "OPTIMIZE TABLE t")
        self.assertGreater(worker.metric("sightline_fragments_compactions_total"), 0)
        self.assertEqual(cluster.run(f"SELECT bool_and(path LIKE '%-g{group}.parquet') FROM sys.parts", "acme"), "t")
        self.wait_only_listed_files()
        prefix = "cold/" + cluster.run("SELECT oid FROM sys.tenants WHERE name = 'acme'")
        cluster.run_once("DROP DATABASE acme WITH (FORCE)")
        wait_until(lambda: not any(key.startswith(prefix) for key in self.bucket.objects.copy()), "an empty folder")

    def test_long_lists_and_large_parts_arrive_whole(self):
        """Both take several calls, and an encrypted store has another order of keys."""
        cluster = self.start_cluster(encryption="true")
        self.run_all(ADD.format(150_000), "OPTIMIZE TABLE t", "DELETE FROM t WHERE id % 11 = 0", ADD.format(40_000))
        for number in range(4):
            self.run_all(f"CREATE TABLE hot{number} (note text)")
            self.run_all(*[f"INSERT INTO hot{number} SELECT md5(n::text) FROM generate_series(1, 1000) n"] * 12)
        self.digest = cluster.run(DIGEST, "acme")
        self.move(self.choose_group())
        self.check_tenant()
        counts = [cluster.run(f"SELECT count(*) FROM hot{number}", "acme") for number in range(4)]
        self.assertEqual(counts, ["12000"] * 4)

    def test_an_open_transaction_commits_and_a_login_waits(self):
        cluster = self.start_cluster()
        session = self.enterContext(cluster.home("acme").wire("acme"))
        session.run("CREATE TEMP TABLE scratch (n int); BEGIN; INSERT INTO t VALUES (-5, 0, 'open')")
        idle = self.enterContext(cluster.home("acme").wire("acme"))
        with ThreadPoolExecutor() as pool:
            moving = pool.submit(self.move, self.choose_group())
            with self.assertRaisesRegex(ServerError, "57P01"):
                idle.receive()
            logins = [
                pool.submit(cluster.run_once, "SELECT note FROM t WHERE id = -5", "acme", n) for n in cluster.nodes
            ]
            session.run("COMMIT")
            moving.result()
            self.assertEqual([login.result() for login in logins], ["open"] * 3)
        self.assertEqual(cluster.run("SELECT count(*) FROM pg_class WHERE relname = 'scratch'", "acme"), "0")

    def test_logins_and_jobs_outlast_a_drain_that_takes_its_full_time(self):
        cluster = self.start_cluster()
        self.run_all(
            "CREATE TABLE slow (n int)",
            "CREATE SCHEDULE once MANUAL DO INSERT INTO slow SELECT 1 FROM pg_sleep(13)",
            "EXECUTE SCHEDULE once",
        )
        runs = "SELECT status, attempt FROM sys.job_runs WHERE name = 'once'"
        wait_until(lambda: cluster.run(runs, "acme") == "running|1", "the run")
        idle, target = self.enterContext(cluster.home("acme").wire("acme")), self.choose_group()
        with ThreadPoolExecutor() as pool:
            moving = pool.submit(self.move, target)
            self.assertRaisesRegex(ServerError, "57P01", idle.receive)
            logins = [pool.submit(cluster.run_once, DIGEST, "acme", node) for node in cluster.nodes]
            renaming = pool.submit(cluster.run_once, "ALTER DATABASE acme RENAME TO other")
            self.assertEqual([login.result() for login in logins], [self.digest] * 3)
            moving.result()
            self.assertIn(renaming.exception().sqlstate, ("55006", "40001"))
        wait_until(lambda: cluster.run(runs, "acme") == "succeeded|2", "the second attempt")
        self.assertEqual(cluster.run("TABLE slow", "acme"), "1")

    def test_wrong_requests_are_refused(self):
        cluster = self.start_cluster(1)
        cluster.run("CREATE ROLE analyst LOGIN")
        for sqlstate, sql, database in [
            ("22023", "MOVE DATABASE acme TO GROUP 0", "sightline"),
            ("22023", "MOVE DATABASE acme TO GROUP 4294967299", "sightline"),
            ("3D000", "MOVE DATABASE nobody TO GROUP 5", "sightline"),
            ("55006", "MOVE DATABASE acme TO GROUP 5", "acme"),
            ("55006", "MOVE DATABASE sightline TO GROUP 5", "acme"),
            ("55006", "ISOLATE DATABASE sightline", "acme"),
            ("25001", "REBALANCE; ALTER CLUSTER MOVE DATABASE acme TO GROUP 5", "sightline"),
        ]:
            self.assert_fails(sqlstate, f"ALTER CLUSTER {sql}", database)
        with cluster.nodes[0].wire(user="analyst") as wire, self.assertRaisesRegex(ServerError, "42501"):
            wire.run("ALTER CLUSTER ISOLATE DATABASE acme")
        self.move(cluster.group_of("acme"))
        self.check_tenant()

    def test_a_move_waits_for_the_upgrade_of_every_node(self):
        self.start_cluster(1, environment={"SIGHTLINE_TEST_LEVEL": "15"})
        self.assert_fails("55000", "ALTER CLUSTER MOVE DATABASE acme TO GROUP 5")
        node = self.cluster.nodes[0]
        node.environment = {}
        node.restart()
        wait_until(lambda: (node.data / "FORMAT").read_text().split()[-1] == str(LEVEL), "the new level")
        self.move(5)
        self.check_tenant()


class Isolation(MoveTest):
    def list_neighbours(self):
        return self.cluster.run(
            f"SELECT name FROM sys.tenants WHERE replication_group = {self.cluster.group_of('acme')} AND name <> 'acme'"
        ).split()

    def test_the_others_leave_and_no_new_tenant_comes(self):
        cluster = self.start_cluster(1)
        group = cluster.group_of("acme")
        for name in "ab":
            cluster.run_once(f"CREATE TABLE own AS SELECT '{name}' AS name", cluster.create_tenant(name))
            self.move(group, name)
        self.assert_fails("55006", "ALTER CLUSTER ISOLATE DATABASE acme", "a")
        session = self.enterContext(cluster.home("acme").wire("acme"))
        session.run("BEGIN; INSERT INTO t VALUES (-5, 0, 'open')")
        cluster.run_once("ALTER CLUSTER ISOLATE DATABASE acme")
        session.run("COMMIT")
        self.assertEqual([cluster.run("TABLE own", name) for name in "ab"], ["a", "b"])
        self.assertNotEqual(cluster.group_of("a"), cluster.group_of("b"))

        for number in range(16):
            cluster.create_tenant(f"new{number}")
        self.assertEqual((cluster.group_of("acme"), self.list_neighbours()), (group, []))
        self.assertEqual(cluster.run("SELECT name FROM sys.tenants WHERE is_isolated"), "acme")
        self.assert_fails("55000", f"ALTER CLUSTER MOVE DATABASE a TO GROUP {group}")
        self.assert_fails("55000", "ALTER CLUSTER MOVE DATABASE acme TO GROUP 1")
        cluster.run_once("ALTER CLUSTER SHARE TENANT acme")
        self.move(group, "a")

    def test_a_tenant_leaves_the_group_of_the_default_tenant(self):
        cluster = self.start_cluster(1)
        self.move(1)
        cluster.run_once("ALTER CLUSTER ISOLATE DATABASE acme")
        self.assertEqual(self.list_neighbours(), [])
        self.check_tenant()


class Faults(MoveTest):
    def test_the_death_of_the_targets_home_at_each_step_loses_nothing(self):
        cluster = self.start_cluster()
        for step in ("copied", "fenced", "imported", "ended"):
            with self.subTest(step):
                source, target = cluster.group_of("acme"), self.choose_group()
                node = cluster.leader(target)
                node.environment = {"SIGHTLINE_TEST_DIE_AT": f"move::{step} 1"}
                node.restart()
                cluster.wait_settled()
                cluster.balance()
                with cluster.home().wire() as admin:
                    sql = f"ALTER CLUSTER MOVE DATABASE acme TO GROUP {target}"
                    if step == "ended":
                        admin.run(sql)
                    else:
                        self.assertRaisesRegex(ServerError, "40001", admin.run, sql)
                node.process.wait(60)
                self.check_tenant()
                self.assertEqual(cluster.group_of("acme"), target if step == "ended" else source)
                node.environment = {}
                node.start()
                cluster.wait_settled()
                cluster.balance()
                self.wait_only_listed_files()

    def start_held_move(self):
        """Returns the session of a move that waits for the bucket, and its target."""
        target, admin = self.choose_group(), self.enterContext(self.cluster.home().wire())
        admin.send(f"ALTER CLUSTER MOVE DATABASE acme TO GROUP {target}")
        wait_until(lambda: any(f"-g{target}." in key for key in self.bucket.held), "a copy")
        return admin, target

    def test_the_tenant_works_while_parts_are_copied(self):
        cluster = self.start_with_bucket()
        with self.bucket.hold_writes():
            admin, target = self.start_held_move()
            self.assertEqual(cluster.run("SELECT moving_to FROM sys.tenants WHERE name = 'acme'"), str(target))
            self.assert_fails("55006", "ALTER CLUSTER MOVE DATABASE acme TO GROUP 1")
            self.run_all("DELETE FROM t WHERE id < 50", "ALTER TABLE t ADD extra int DEFAULT 1", ADD.format(9))
            self.digest = cluster.run(DIGEST, "acme")
            cluster.home("acme").kill()
        admin.receive()
        self.assertEqual(cluster.group_of("acme"), target)
        self.check_tenant()
        self.wait_only_listed_files()

    def test_a_cancel_or_a_drop_ends_a_move(self):
        cluster = self.start_with_bucket()
        source = cluster.group_of("acme")
        with self.bucket.hold_writes():
            admin, _ = self.start_held_move()
            admin.cancel(cluster.home().host, cluster.home().port)
            self.assertRaisesRegex(ServerError, "57014", admin.receive)
            self.check_tenant()
        self.assertEqual(cluster.group_of("acme"), source)
        self.wait_only_listed_files()

        prefix = "cold/" + cluster.run("SELECT oid FROM sys.tenants WHERE name = 'acme'")
        with self.bucket.hold_writes():
            admin, _ = self.start_held_move()
            cluster.run_once("DROP DATABASE acme WITH (FORCE)")
            self.assertRaisesRegex(ServerError, "3D000", admin.receive)
        wait_until(lambda: not any(key.startswith(prefix) for key in self.bucket.objects.copy()), "an empty folder")


class Features(MoveTest):
    def test_an_erasure_reaches_the_groups_that_the_tenant_has_left(self):
        cluster = self.start_cluster()
        self.run_all(
            "CREATE TABLE people (id int PRIMARY KEY, email text); CREATE ENTITY person ON people KEY (id)",
            f"INSERT INTO people VALUES (1, '{MARKER}'), (2, 'other')",
        )

        def list_traces():
            return [path for node in cluster.nodes for path in find_marker(read_files(node.data))]

        for _ in range(2):
            self.move(self.choose_group())
        self.assertTrue(list_traces())
        self.run_all("ERASE person KEY (1)")
        wait_until(lambda: cluster.run("SELECT state FROM sys.erasures", "acme") == "done", "the erasure")
        self.assertEqual((list_traces(), cluster.run("TABLE people", "acme")), ([], "2|other"))

    def test_an_archive_continues_with_a_new_base(self):
        files = self.enterContext(tempfile.TemporaryDirectory())
        cluster = self.start_cluster(file_root=files, file_root_shared="true")
        cluster.run_once("BACKUP TENANT acme TO 'acme' WITH (archive = '1 hour')")
        self.run_all(ADD.format(5))
        early = cluster.run("SELECT clock_timestamp()", "acme"), cluster.run(DIGEST, "acme")
        self.move(self.choose_group())
        wait_until(lambda: cluster.run("SELECT gaps FROM sys.backups") == "1", "a new base")
        self.run_all(ADD.format(5), "OPTIMIZE TABLE t", "DELETE FROM t WHERE id = 9")
        late = cluster.run("SELECT clock_timestamp()", "acme"), cluster.run(DIGEST, "acme")
        cluster.run_once("STOP ARCHIVE OF TENANT acme TO 'acme'")
        for name, (time, digest) in {"early": early, "late": late}.items():
            cluster.run_once(f"RESTORE TENANT acme FROM 'acme' AS OF '{time}' INTO {name}")
            self.assertEqual(cluster.run(DIGEST, name), digest)

    def test_an_encrypted_tenant_moves_and_its_keys_rotate(self):
        cluster = self.start_cluster(encryption="true")
        with cluster.home("acme").wire("acme") as wire:
            load_people(wire.run)
        self.move(self.choose_group())
        self.check_tenant()
        cluster.key.write_text(cluster.key.read_text() + generate_key())
        cluster.run_once("ALTER SYSTEM ROTATE KEY")
        self.move(self.choose_group())
        self.check_tenant()
        self.assertEqual(cluster.run(SUMMARY, "acme"), EXPECTED)
        self.assertFalse(any(find_marker(read_files(node.data)) for node in cluster.nodes))

    def test_quotas_and_the_audit_chain_continue(self):
        cluster = self.start_cluster(usage_interval="1h")
        self.run_all("CREATE ROLE analyst LOGIN", "CREATE QUOTA few FOR '10 years' MAX (queries = 3) TO ROLE analyst")
        for _ in range(3):
            with cluster.home("acme").wire("acme", user="analyst") as wire:
                wire.run("SELECT 1")
            self.move(self.choose_group())
        with cluster.home("acme").wire("acme", user="analyst") as wire:
            self.assertRaisesRegex(ServerError, "53400", wire.run, "SELECT 1")
        self.assertEqual(cluster.run("SELECT bool_and(ok) FROM sys.verify_audit()", "acme"), "t")
