"""ERASE: what stays in files, restores, pipelines, campaigns and notifications, and how it resumes."""

import contextlib
import shutil
import tempfile
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import campaigns
import psycopg
from bucket import Bucket
from cluster import Cluster, ClusterTest, wait_until
from encrypted import generate_key
from erased import (
    AFTER,
    BEFORE,
    ERASE,
    ERASED,
    KEPT,
    RULES,
    STATES,
    SUMMARY,
    count_in_queries,
    find_in_files,
    find_in_folder,
    load_shop,
)
from harness import Server, ServerTest, wait_for

DETAIL = "SELECT detail FROM sys.erasures"


def wait_done(db, seconds=30):
    wait_for(lambda: db.run(STATES) == "done", seconds)


class OwnServerTest(unittest.TestCase):
    def start_server(self, **settings):
        server = Server(**settings)
        self.addCleanup(server.close)
        return server

    def connect(self, server, *arguments):
        return self.enterContext(contextlib.closing(server.connect(*arguments)))

    def check_erased(self, server, db):
        wait_done(db, 90)
        self.assertEqual((db.run(SUMMARY), count_in_queries(db.run)), (AFTER, "0"))
        self.assertEqual(find_in_folder(server.data), [])


class Files(OwnServerTest):
    def test_the_marker_leaves_the_history_and_every_file(self):
        server = self.start_server(log_min_duration_statement="1h")
        db = self.connect(server)
        load_shop(db.run)
        moment = db.run("SELECT changed_at FROM segment_changes('everybody', 0, 1) LIMIT 1")
        # Its purge writes the hot rows to RocksDB's sorted files.
        db.run("ERASE customer KEY (1000)")
        wait_done(db)
        reader = self.connect(server)
        db.run(f"UPDATE orders SET address = '{ERASED}' WHERE id = 201")
        places = {(name.split("/")[0], name.rpartition(".")[2]) for name in find_in_folder(server.data)}
        self.assertLessEqual({("cold", "parquet"), ("hot", "sst"), ("raft", "log")}, places)
        past = f"SELECT email FROM customers FOR SYSTEM_TIME AS OF '{moment}' WHERE id IN (42, 43) ORDER BY id"
        self.assertEqual(db.run(past), f"{ERASED}\n{KEPT}")

        reader.run("BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE customers")
        db.raw.execute("ERASE customer KEY (%s)", [42])
        self.assertEqual((db.run(past), count_in_queries(db.run)), (KEPT, "0"))
        wait_for(lambda: "to delete old parts" in db.run(DETAIL))
        self.assertIn(b"sightline_erasures_pending 1\n", server.http("/metrics")[1])
        self.assertEqual(reader.run(SUMMARY), BEFORE)
        reader.run("COMMIT")
        self.check_erased(server, db)
        self.assertNotIn(ERASED, db.run("TABLE sys.maintenance"))
        server.restart()
        self.assertEqual(self.connect(server).run(past), KEPT)


class Restores(OwnServerTest):
    def test_an_older_backup_is_erased_on_another_server(self):
        server = self.start_server()
        self.connect(server).run("CREATE DATABASE shop")
        db, key = self.connect(server, "shop"), "CREATE SECRET k AS 'a passphrase of some length'"
        load_shop(db.run, with_rules=False)
        db.run(key)
        db.run("BACKUP TENANT shop TO 'b' WITH (key = SECRET k, keep = '30 days')")
        db.run(RULES)
        db.run(ERASE)
        self.check_erased(server, db)
        self.assertEqual(db.run("SELECT backups_expire_at - done_at FROM sys.erasures"), "30 days")

        other = self.start_server()
        shutil.copytree(server.files / "b", other.files / "b")
        admin = self.connect(other)
        admin.run(key)
        admin.run("RESTORE TENANT shop FROM 'b' WITH (key = SECRET k, trusted = true)")
        self.assertIn('00000 tenant "shop": erasures that were repeated: 1', admin.notices)
        restored = self.connect(other, "shop")
        self.assertEqual((restored.run(SUMMARY), count_in_queries(restored.run)), (AFTER, "0"))
        self.check_erased(other, restored)


class Recovery(OwnServerTest):
    def test_tables_that_were_created_after_the_backup(self):
        server = self.start_server()
        db = self.connect(server)
        load_shop(db.run, with_rules=False)
        db.run("BACKUP TENANT sightline TO 'b'")
        db.run("CREATE TABLE later (id int PRIMARY KEY)")
        oid = db.run("SELECT 'later'::regclass::oid")
        db.run(f"""CREATE TABLE c (email text, id bigint PRIMARY KEY); INSERT INTO c SELECT email, id FROM customers;
            CREATE TABLE o AS SELECT address, customer_id, id FROM orders; DROP TABLE customers, orders CASCADE;
            ALTER TABLE c RENAME TO customers; ALTER TABLE o RENAME TO orders; {RULES}""")
        db.run(ERASE)
        db.run("ERASE later KEY (42)")
        db.run("RESTORE TENANT sightline FROM 'b' INTO earlier")
        self.assertRegex(db.notices[-2], '^01000 .* lacks the table or key of "public.later"')
        wait_done(db)
        restored = self.connect(server, "earlier")
        self.check_erased(server, restored)

        restored.run("CREATE TABLE unrelated (id int PRIMARY KEY)")
        self.assertEqual(restored.run("SELECT 'unrelated'::regclass::oid"), oid)
        restored.run("""CREATE TABLE staging AS SELECT unnest(ARRAY[42, 1000]) AS id;
            CREATE PIPELINE p ON CHANGE INTO unrelated AS TABLE staging;
            CREATE PIPELINE q ON CHANGE INTO customers AS TABLE staging""")
        loaded = "SELECT count(*), (SELECT sum(id) FROM customers WHERE id IN (42, 1000)) FROM unrelated"
        wait_for(lambda: restored.run(loaded) == "2|1000")

    def test_the_work_resumes_after_a_kill_at_each_step(self):
        places = [
            "erasure::committed",
            "erasure::removed",
            "compaction::synced",
            "erasure::rewritten",
            "erasure::purged",
        ]
        for place in places:
            with self.subTest(place):
                server = self.start_server()
                load_shop(self.connect(server).run)
                server.environment = {"SIGHTLINE_TEST_DIE_AT": place}
                server.restart()
                with contextlib.suppress(psycopg.OperationalError):
                    self.connect(server).run(ERASE)
                server.process.wait(60)
                server.environment = {}
                server.restart()
                self.check_erased(server, self.connect(server))

    def test_a_restored_tenant_stays_closed_until_it_is_erased(self):
        server = self.start_server()
        db = self.connect(server)
        load_shop(db.run, with_rules=False)
        db.run("CREATE ROLE clerk LOGIN; ALTER TABLE orders ALTER address SET NOT NULL")
        db.run("BACKUP TENANT sightline TO 'b'")
        shutil.copytree(server.files / "b", server.files / "copy")
        db.run(f"ALTER TABLE orders ALTER address DROP NOT NULL; {RULES}")
        db.run(ERASE)
        # The copy has no ledger, but the original tenant is here.
        db.run("RESTORE TENANT sightline FROM 'copy' INTO earlier")
        self.assertRegex(db.notices[-1], '^01000 tenant "earlier" accepts only superusers .* "address"')
        server.restart()
        with self.assertRaisesRegex(psycopg.OperationalError, "not currently accepting connections"):
            server.connect("earlier", "clerk")
        admin = self.connect(server, "earlier")
        wait_for(lambda: "address" in admin.run(DETAIL))
        admin.run("ALTER TABLE orders ALTER address DROP NOT NULL")
        wait_done(self.connect(server))
        self.check_erased(server, admin)
        self.assertEqual(self.connect(server, "earlier", "clerk").run("SELECT 1"), "1")

    def test_archives_and_a_restore_of_the_whole_server(self):
        server = self.start_server()
        db = self.connect(server)
        db.run("BACKUP CLUSTER TO 'all' WITH (archive = '1 hour')")
        load_shop(db.run)
        moment = db.run("SELECT now()")
        db.run(ERASE)
        wait_for(lambda: "waiting for the archive" in db.run(DETAIL))
        db.run("BACKUP CLUSTER TO 'all' WITH (archive = '1 second')")
        self.check_erased(server, db)
        self.assertEqual(db.run("SELECT backups_expire_at FROM sys.erasures"), "infinity")

        other = self.start_server()
        shutil.copytree(server.files / "all", other.files / "all")
        self.connect(other).run(f"RESTORE CLUSTER FROM 'all' AS OF '{moment}' WITH (trusted = true)")
        self.check_erased(other, self.connect(other))

    def test_a_failing_view_holds_up_only_its_erasure(self):
        server = self.start_server()
        db = self.connect(server)
        load_shop(db.run)
        db.run("CREATE MATERIALIZED VIEW broken AS SELECT 1 / (count(*) - 99) AS n FROM customers")
        db.run(ERASE)
        self.assertRegex(db.notices[0], '^01000 .* view "broken": division by zero')
        self.assertEqual((db.run(STATES), count_in_queries(db.run)), ("removing", "0"))
        db.run("REFRESH MATERIALIZED VIEW broken WITH NO DATA")
        self.check_erased(server, db)

    def test_erasures_beside_writers_and_maintenance(self):
        server = self.start_server()
        db, stop = self.connect(server), threading.Event()
        load_shop(db.run)
        db.run("""CREATE SEGMENT buyers ON customer REFRESH ON CHANGE
            AS SELECT customer_id AS id, count(*) FROM notes GROUP BY 1""")

        def churn(statements):
            writer, rounds = self.connect(server), 0
            while not stop.is_set():
                for sql in statements:
                    writer.run(sql)
                rounds += 1
            return rounds

        with ThreadPoolExecutor(8) as pool:
            inserts = pool.submit(churn, ["INSERT INTO notes VALUES (99, 'x')"])
            pool.submit(
                churn,
                ["UPDATE orders SET address = 'y' WHERE id = 98", "OPTIMIZE TABLE orders", "OPTIMIZE TABLE notes"],
            )
            try:
                list(pool.map(lambda key: self.connect(server).run(f"ERASE customer KEY ({key})"), range(37, 43)))
                wait_done(db, 90)
            finally:
                stop.set()
        self.assertEqual(db.run(SUMMARY), f"202|189|94|{1 + inserts.result()}")
        self.assertEqual(db.run("SELECT count(DISTINCT erasure_id) FROM sys.erasures"), "6")
        self.assertEqual(find_in_folder(server.data), [])


class Stores(OwnServerTest):
    def test_a_bucket_and_its_cache(self):
        bucket = self.enterContext(contextlib.closing(Bucket()))
        server = self.start_server(**bucket.settings)
        db = self.connect(server)
        load_shop(db.run)
        self.assertEqual(count_in_queries(db.run), "6")
        self.assertTrue(find_in_files(dict(bucket.objects)) and find_in_folder(server.data / "cache"))
        db.run(ERASE)
        self.check_erased(server, db)
        self.assertEqual(find_in_files(dict(bucket.objects)), [])

    def test_an_encrypted_server_replaces_its_parts(self):
        key = Path(self.enterContext(tempfile.TemporaryDirectory())) / "key"
        key.write_text(generate_key())
        server = self.start_server(encryption="true", secret_key_file=key)
        db = self.connect(server)
        load_shop(db.run)
        db.run("CREATE SECRET k AS 'a passphrase of some length'")
        db.run("BACKUP TENANT sightline TO 'b' WITH (key = SECRET k)")
        db.run(ERASE)
        self.check_erased(server, db)
        server.restart()
        db = self.connect(server)
        self.assertEqual(db.run("SELECT sum(rows) FROM sys.parts WHERE table_name = 'notes'"), "1")
        db.run("RESTORE TENANT sightline FROM 'b' INTO earlier WITH (key = SECRET k)")
        self.check_erased(server, self.connect(server, "earlier"))


class Objects(ServerTest):
    @classmethod
    def settings(cls):
        return {"outbound_allow": "127.0.0.1", "log_min_duration_statement": "0"}

    def test_pipelines_skip_the_key_and_nothing_shows_it(self):
        self.db.run("""CREATE TABLE users (name text PRIMARY KEY); CREATE TABLE staging (name text, n text);
            CREATE TABLE events (name text REFERENCES users, n int);
            CREATE PIPELINE p ON CHANGE INTO events ON ERROR DEAD LETTER INTO letters
            AS SELECT name, n::int FROM staging""")
        load = "INSERT INTO staging SELECT name, n FROM unnest(ARRAY[reverse('{}'), 'bob']) name, unnest(ARRAY[{}]) n"
        counts = "SELECT count(*), (SELECT count(*) FROM letters) FROM events"
        self.db.run(load.format(ERASED[::-1], "'1', 'bad'"))
        wait_for(lambda: self.db.run(counts) == "2|2")
        self.assertIn("public.staging||not erased", self.db.run(f"ERASE users KEY ('{ERASED}')"))
        self.assertEqual(self.db.run(counts), "1|1")
        self.db.run(load.format(ERASED[::-1], "'2'"))
        wait_for(lambda: self.db.run("SELECT name FROM events WHERE n = 2") == "bob")
        views = ("sys.audit_log", "sys.erasures", "pg_stat_statements", "sys.slow_queries")
        self.assertNotIn(ERASED, self.server.log.read_text() + "".join(self.db.run(f"TABLE {view}") for view in views))

    def test_campaigns_and_alerts_send_nothing_more(self):
        receiver = self.enterContext(contextlib.closing(campaigns.Receiver()))
        released = receiver.hold()
        self.addCleanup(released.set)
        self.db.run(campaigns.SHOP.format(size=3, url=receiver.url))
        self.db.run(campaigns.CONSENT)
        self.db.run("""CREATE CAMPAIGN c FOR SEGMENT everybody MANUAL WITH (concurrency = 1)
            DO (STEP one SEND TEMPLATE hello VIA hook); EXECUTE CAMPAIGN c""")
        self.db.run(f"""CREATE CHANNEL away TYPE webhook WITH (url = 'http://127.0.0.1:{self.server.http_port}/missing');
            CREATE ALERT a EVERY '1 hour' KEYED BY (email) NOTIFY away
                WITH (missing = 'resolve', missing_evals = 1) AS SELECT email FROM customers;
            EXECUTE ALERT a""")
        wait_for(lambda: receiver.messages)
        wait_for(lambda: self.db.run("SELECT count(*) FROM sys.alert_history") == "3")
        key = 1 + receiver.messages[0].key % 3
        result = self.db.run(f"ERASE customer KEY ({key})")
        for line in ("public.c (enrolments)|1|delete", "sys.alert_history|1|delete", "public.a (alert)||not erased"):
            self.assertIn(line, result)
        released.set()
        wait_for(lambda: self.db.run("SELECT enrolled, completed FROM sys.campaigns") == "2|2")
        self.assertEqual({message.key for message in receiver.messages}, {1, 2, 3} - {key})
        self.db.run("EXECUTE ALERT a")
        wait_for(lambda: self.db.run("SELECT count(*) FROM sys.alert_history WHERE labels ->> 'email' IS NULL") == "1")
        self.assertNotIn(f"c{key}@", self.db.run("TABLE sys.notifications") + self.db.run("TABLE sys.alert_history"))


class Replicas(ClusterTest):
    def test_every_node_is_purged_across_a_failover(self):
        self.cluster = cluster = self.enterContext(Cluster(3, part_grace_period="1s"))
        cluster.run("SELECT 1", cluster.create_tenant("shop"))

        def run(sql):
            return cluster.run(sql, "shop")

        load_shop(run)
        wait_until(lambda: all(find_in_folder(node.data / "cold") for node in cluster.nodes), "copies of the parts")
        home = cluster.home("shop")
        home_id = home.id
        run(ERASE)
        home.kill()
        wait_until(
            lambda: f"node {home_id}" in run(DETAIL) and "could not" in run(DETAIL), "the wait for the lost node"
        )
        self.assertEqual((run(STATES), count_in_queries(run)), ("purging", "0"))
        home.start()
        wait_until(lambda: run(STATES) == "done", "the end of the erasure", 180)
        self.assertEqual([find_in_folder(node.data) for node in cluster.nodes], [[]] * 3)
        self.assertEqual(run(SUMMARY), AFTER)
