"""ERASE: what stays in files, restores, pipelines, campaigns, results and errors, and how it resumes. Also EXPORT."""

import contextlib
import shutil
import tempfile
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import campaigns
import psycopg
import pyarrow.parquet
from bucket import Bucket
from cluster import Cluster, ClusterTest, wait_until
from databases import Postgres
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
from mocks import SmtpMock
from task_client import Client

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
    def test_the_marker_leaves_the_paths_of_documents(self):
        server = self.start_server()
        db = self.connect(server)
        db.run(f"""CREATE TABLE customers (id int PRIMARY KEY, doc jsonb); CREATE ENTITY customer ON customers KEY (id);
            INSERT INTO customers SELECT i, jsonb_build_object('kind', 'k' || i % 3, 'pad', md5(i::text),
                'name', CASE i WHEN 42 THEN '{ERASED}' ELSE 'n' || i END) FROM generate_series(1, 6000) i""")
        db.run("OPTIMIZE TABLE customers")
        by_path = f"SELECT count(*) FROM customers WHERE doc->>'name' = '{ERASED}'"
        digest = "SELECT md5(string_agg(doc::text, '' ORDER BY id)) FROM customers WHERE id <> 42"
        self.assertEqual(db.run(by_path), "1")
        fields = [field for part in Path(server.data).rglob("*.parquet") for field in pyarrow.parquet.read_schema(part)]
        self.assertTrue(any(b"sightline.path" in (field.metadata or {}) for field in fields), "paths are stored")
        others = db.run(digest)
        db.run(ERASE)
        wait_done(db, 90)
        self.assertEqual((db.run(by_path), db.run(digest), find_in_folder(server.data)), ("0", others, []))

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


class Results(OwnServerTest):
    def test_the_files_of_reports_go_with_a_person_or_their_report(self):
        server = self.start_server(outbound_allow="127.0.0.1")
        db, receiver = self.connect(server), self.enterContext(contextlib.closing(SmtpMock()))
        db.run(f"""CREATE TABLE customers (id bigint PRIMARY KEY, email text);
            INSERT INTO customers VALUES (42, '{ERASED}');
            CREATE CHANNEL mail TYPE email WITH (host = '127.0.0.1', port = {receiver.port}, tls = 'none',
                sender = 'db@example.com', recipients = 'a@example.com');
            CREATE REPORT listed AS TABLE (TABLE customers); CREATE REPORT replaced AS TABLE (TABLE customers);
            CREATE REPORT dropped AS TABLE (TABLE customers); CREATE REPORT other AS TABLE (SELECT '{KEPT}')""")
        db.run("EXECUTE CHANNEL mail WITH (report = 'listed.csv, replaced.csv, dropped.csv, other.csv')")
        wait_for(lambda: db.run("SELECT status FROM sys.notifications") == "delivered")
        runs = dict(db.rows("SELECT name, run_id FROM sys.report_runs"))
        db.run("DROP REPORT dropped; CREATE OR REPLACE REPORT replaced AS TABLE (SELECT 1)")
        wait_for(lambda: db.run("SELECT count(*) FROM sys.report_runs") == "3")

        self.assertIn("sys.report_runs|not searched|", db.run("EXPORT customers KEY (42)"))
        self.assertEqual(
            db.run("ERASE customers KEY (42)"), "public.customers|1|delete|0|1\nsys.report_runs|2|delete|0|1"
        )
        self.assertRegex(db.error(f"SELECT * FROM report('listed', run => '{runs['listed']}')"), "^42704")
        self.assertIn(KEPT.encode().hex(), db.run(f"SELECT * FROM report('other', run => '{runs['other']}')"))
        wait_done(db)
        self.assertEqual(find_in_folder(server.data), [])

    def test_the_errors_of_alerts(self):
        server = self.start_server()
        db = self.connect(server)
        db.run(f"""CREATE TABLE customers (id bigint PRIMARY KEY, street text);
            INSERT INTO customers VALUES (42, '{ERASED}'), (43, '{KEPT}'); CREATE CHANNEL c TYPE log""")
        for key in (42, 43):
            db.run(f"CREATE ALERT a{key} MANUAL NOTIFY c AS SELECT street::int FROM customers WHERE id = {key}")
            db.run(f"SELECT wait_run(run_alert('a{key}'))")
        wait_for(lambda: db.run("SELECT count(delivered_at) FROM sys.notifications") == "2")
        self.assertIn("sys.alert_history|current|", db.run("EXPORT customers KEY (42)"))
        db.run("ERASE customers KEY (42)")
        for view in ("alert_history", "notifications"):
            rows = db.run(f"TABLE sys.{view}")
            self.assertEqual((ERASED in rows, KEPT in rows), (False, True))
        wait_done(db)
        self.assertEqual(find_in_folder(server.data), [])

    def test_tasks_responses_and_errors(self):
        server = self.start_server()
        db, client = self.connect(server), Client(server, "sightline")
        db.run(f"""CREATE TABLE customers (id bigint PRIMARY KEY, street text, visits int DEFAULT 0);
            INSERT INTO customers VALUES (42, '{ERASED}'), (43, '{KEPT}'); CREATE TABLE numbers (n int);
            CREATE PIPELINE p ON CHANGE INTO numbers AS SELECT street::int FROM customers WHERE id = 42""")
        convert = "SELECT street::int FROM customers WHERE id = {}"
        for key in (42, 43):
            db.run(f"CREATE SCHEDULE s{key} EVERY '1 day' DO ({convert.format(key)})")
            db.run(f"SELECT sys.wait_run({db.run(f'EXECUTE SCHEDULE s{key}')})")
        wait_for(lambda: ERASED in db.run("SELECT reason FROM sys.pipelines"))
        finished, failed = client.start_task("TABLE customers"), client.start_task(convert.format(42))
        self.assertEqual([client.wait_for_task(task)["state"] for task in (finished, failed)], ["succeeded", "failed"])
        db.run("SELECT pg_advisory_lock(1)")
        running = client.start_task("SELECT street, pg_advisory_xact_lock(1) FROM customers")
        visit = "UPDATE customers SET visits = visits + 1 WHERE id = {} RETURNING id, street"
        bodies = {key: client.run(visit.format(key), key=str(key)).body for key in (42, 43)}

        result = db.run("ERASE customers KEY (42)")
        for line in (
            "sys.tasks (results)|1|",
            "sys.tasks (errors)|1|",
            "idempotent responses|1|",
            "sys.job_runs (errors)",
        ):
            self.assertIn(line, result)
        db.run("SELECT pg_advisory_unlock(1)")
        for task in (finished, running):
            self.assertEqual(client.wait_for_task(task)["state"], "succeeded")
            self.assertEqual(client.get(f"{task}/result").status, 409)
        self.assertEqual(client.get(failed).data["error"]["message"], "removed by ERASE")
        self.assertEqual(client.run(visit.format(42), key="42").json, {"data": None, "success": True, "erased": True})
        self.assertEqual(client.run(visit.format(43), key="43").body, bodies[43])
        later = client.start_task("SELECT visits FROM customers")
        client.wait_for_task(later)
        self.assertEqual(client.get(f"{later}/result").data, [{"visits": 1}])
        erasure = client.start_task("ERASE customers KEY (44)")
        client.wait_for_task(erasure)
        self.assertEqual(client.get(f"{erasure}/result").data[0]["erasure_id"], 2)
        errors = "".join(db.run(f"TABLE sys.{view}") for view in ("job_runs", "schedules", "pipelines", "load_history"))
        self.assertEqual((ERASED in errors, KEPT in errors), (False, True))
        wait_done(db)
        self.assertEqual(find_in_folder(server.data), [])


class Restores(OwnServerTest):
    def test_a_tenant_that_replaces_its_original_writes_to_the_old_backup(self):
        server = self.start_server()
        admin, key = self.connect(server), "WITH (key = SECRET k)"
        admin.run("CREATE DATABASE shop")
        admin.run("CREATE SECRET k AS 'a passphrase of some length'")
        with contextlib.closing(server.connect("shop")) as db:
            db.run("CREATE TABLE customers (id int PRIMARY KEY); INSERT INTO customers VALUES (41), (42), (43), (44)")
            admin.run(f"BACKUP TENANT shop TO 'b' {key}")
            for name in ("trial", "spare"):
                admin.run(f"RESTORE TENANT shop FROM 'b' INTO {name} {key}")
            # From here on, the ledgers have different secrets, and the same ids.
            db.run("ERASE customers KEY (41)")
            wait_done(db)
        self.assertIn("b (backup)||not erased", self.connect(server, "trial").run("ERASE customers KEY (42)"))
        admin.run("ALTER TENANT shop SWAP WITH spare")
        self.assertEqual(self.connect(server, "shop").run("ERASE customers KEY (43)"), "public.customers|1|delete|0|1")

        admin.run(f"RESTORE TENANT shop FROM 'b' INTO again {key}")
        db = self.connect(server, "again")
        self.assertEqual(db.run("TABLE customers ORDER BY id"), "42\n44")
        db.run("""CREATE TABLE staging AS SELECT unnest(ARRAY[41, 43, 45]) AS id;
            CREATE PIPELINE p ON CHANGE INTO customers AS TABLE staging""")
        wait_for(lambda: db.run("TABLE customers ORDER BY id") == "42\n44\n45")

    def test_a_table_that_is_renamed_after_a_recovery_is_found_in_the_old_backup(self):
        server = self.start_server()
        admin = self.connect(server)
        admin.run("CREATE DATABASE shop")
        with contextlib.closing(server.connect("shop")) as db:
            db.run("""CREATE TABLE customers (id int PRIMARY KEY); INSERT INTO customers VALUES (41), (42);
                CREATE TABLE visits (customer_id int REFERENCES customers); INSERT INTO visits VALUES (41), (42)""")
        for sql in ("BACKUP TENANT shop TO 'b'", "RESTORE TENANT shop FROM 'b' INTO spare"):
            admin.run(sql)
        admin.run("ALTER TENANT shop SWAP WITH spare")
        db = self.connect(server, "shop")
        db.run("ALTER TABLE customers RENAME TO people; ALTER TABLE people RENAME id TO number")
        db.run("ALTER TABLE visits RENAME customer_id TO person")
        db.run("ERASE people KEY (41)")
        wait_done(db)

        admin.run("RESTORE TENANT shop FROM 'b' INTO again")
        self.assertEqual(self.connect(server, "again").run("TABLE customers UNION ALL TABLE visits"), "42\n42")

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
                db = self.connect(server)
                load_shop(db.run)
                db.run("""ALTER TABLE customers ALTER email SET (pii = 'email');
                    CREATE ALERT a EVERY '1 day' KEYED BY (address) AS SELECT DISTINCT address FROM orders
                    WHERE customer_id = 42""")
                db.run("EXECUTE ALERT a")
                wait_for(lambda db=db: ERASED in db.run("TABLE sys.alert_instances"))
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

    def load_file(self, table, columns, lines):
        """Creates a pipeline for a file, and returns the function that writes it and loads it from the start."""
        name, names = f"{self.tenant}-{table}.csv", [column.split()[0] for column in columns.split(",")]
        self.db.run(f"""CREATE SOURCE {table}_file ({columns}) TYPE file FORMAT csv
            WITH (path = '{name}', settle_time = '0 s');
            CREATE PIPELINE {table} MANUAL INTO {table} ON ERROR DEAD LETTER INTO letters WITH (mode = 'replace')
            AS SELECT {", ".join(names)} FROM {table}_file""")

        def load(lines=lines):
            (self.server.files / name).write_text("\n".join([",".join(names), *lines, ""]))
            self.db.run(f"ALTER PIPELINE {table} RESTART")
            self.assertEqual(
                self.db.run(f"SELECT sys.wait_run({self.db.run(f'EXECUTE PIPELINE {table}')})"), "succeeded"
            )
            return self.db.run(f"TABLE {table} ORDER BY 1").split("\n")

        load()
        return load

    def test_a_pipeline_sets_the_nulls_of_the_erasure(self):
        self.db.run("""CREATE TABLE customers (id bigint PRIMARY KEY, email text);
            INSERT INTO customers VALUES (42, 'li@x.cn');
            CREATE ENTITY customer ON customers KEY (id) CONTACT (email = email);
            CREATE TABLE orders (id int PRIMARY KEY, customer_id bigint REFERENCES customers, address text,
                amount int CHECK (amount > 0));
            CREATE TABLE parcels (id int PRIMARY KEY, customer_id bigint REFERENCES customers ON DELETE SET NULL,
                address text, amount int);
            ALTER TABLE orders ALTER address SET (on_erase = 'null'), ALTER customer_id SET (on_erase = 'null');
            ALTER TABLE parcels ALTER address SET (on_erase = 'null')""")
        columns, lines = "id int, customer_id bigint, address text, amount int", ["1,42,Main St,120", "2,43,Side St,80"]
        loads = [self.load_file(table, columns, [*lines, "3,42,li@x.cn,bad"]) for table in ("orders", "parcels")]
        self.assertIn("public.letters|2|delete", self.db.run(ERASE))
        for load in loads:
            self.assertEqual(load(), ["1|||120", "2|43|Side St|80"])
            # The source has deleted the customer, and kept the address.
            self.assertEqual(load(["1,,Main St,120", "4,,Guest St,5"]), ["1|||120", "4||Guest St|5"])
        self.assertEqual(self.db.run("TABLE letters"), "")
        loads[0]([*lines, "5,42,Main St,-1"])
        self.assertEqual(self.db.run("SELECT line, reason FROM letters"), "|a row of an erased person cannot be stored")

    def test_a_pipeline_skips_rows_at_any_distance(self):
        self.db.run("""CREATE EXTENSION citext; CREATE TABLE customers (id bigint PRIMARY KEY, email citext UNIQUE);
            INSERT INTO customers VALUES (42, 'li@x.cn'), (43, 'wang@x.cn');
            CREATE TABLE tickets (id int PRIMARY KEY, customer_id bigint REFERENCES customers);
            CREATE TABLE items (ticket_id int REFERENCES tickets, note text);
            CREATE TABLE mails (address citext REFERENCES customers (email))""")
        tickets = self.load_file("tickets", "id int, customer_id bigint", ["1,42", "2,43"])
        items = self.load_file("items", "ticket_id int, note text", ["1,a", "2,b"])
        mails = self.load_file("mails", "address text", ["LI@x.cn", "wang@x.cn"])
        self.db.run("ERASE customers KEY (42)")
        self.assertEqual((items(), tickets(), mails()), (["2|b"], ["2|43"], ["wang@x.cn"]))
        # Ticket 3 is new, and ticket 1 has passed to somebody else.
        self.assertEqual(tickets(["1,43", "3,42"]), ["1|43"])
        self.assertEqual(items(["1,c", "3,d", "4,e"]), ["1|c", "4|e"])

    def test_a_pipeline_knows_a_person_under_another_key(self):
        self.db.run("""CREATE TABLE customers (id bigint PRIMARY KEY, email text NOT NULL);
            CREATE ENTITY customer ON customers KEY (email)""")
        load = self.load_file("customers", "id bigint, email text", ["42,li@x.cn", "43,wang@x.cn"])
        self.db.run("ERASE customer KEY ('li@x.cn')")
        self.assertEqual(load(["42,deleted-42@x.cn", "43,wang@y.cn", "44,li@x.cn"]), ["43|wang@y.cn"])

    def test_a_pipeline_follows_a_generated_reference(self):
        self.db.run("""CREATE TABLE customers (id bigint PRIMARY KEY);
            CREATE TABLE events (n int, body text, customer_id bigint REFERENCES customers
                GENERATED ALWAYS AS (split_part(body, ':', 1)::bigint) STORED)""")
        load = self.load_file("events", "n int, body text", ["1,42:a", "2,43:b"])
        self.db.run("ERASE customers KEY (42)")
        self.assertEqual(load(["1,42:a", "2,43:b", "3,bad", "4,42:c", "5,"]), ["2|43:b|43", "5||"])
        self.assertEqual(self.db.run("SELECT count(*) FROM letters"), "1")

    def subscribe(self, tables):
        """Returns a connection to a source with these tables, once they are copied."""
        pg = self.enterContext(contextlib.closing(Postgres()))
        remote = self.enterContext(contextlib.closing(pg.create_database(self.tenant)))
        remote.run(f"{tables}; CREATE PUBLICATION p FOR ALL TABLES")
        self.db.run(f"""CREATE SECRET pw AS '{pg.password}';
            CREATE SERVER pg FOREIGN DATA WRAPPER postgres_fdw OPTIONS ({pg.format_options(self.tenant, "pw")})""")
        self.db.run("CREATE SUBSCRIPTION s SERVER pg PUBLICATION p")
        self.addCleanup(self.db.run, "DROP SUBSCRIPTION s")
        wait_for(lambda: self.db.run("SELECT state FROM sys.subscriptions") == "running")
        return remote

    def test_a_new_copy_keeps_the_rows_of_a_value_that_has_passed_on(self):
        remote = self.subscribe("""CREATE TABLE calls (id int PRIMARY KEY, phone text);
            CREATE TABLE customers (id int PRIMARY KEY, phone text); INSERT INTO customers VALUES (42, '555')""")
        self.db.run("""ALTER TABLE customers ADD UNIQUE (phone);
            ALTER TABLE calls ADD FOREIGN KEY (phone) REFERENCES customers (phone)""")
        self.db.run("ERASE customers KEY (42)")
        remote.run(
            "DELETE FROM customers; INSERT INTO customers VALUES (43, '555'); INSERT INTO calls VALUES (1, '555')"
        )
        wait_for(lambda: self.db.run("TABLE calls") == "1|555")
        self.db.run("PAUSE SUBSCRIPTION s")
        remote.run("INSERT INTO calls VALUES (2, '777')")
        self.db.run("ALTER SUBSCRIPTION s RESTART; RESUME SUBSCRIPTION s")
        wait_for(lambda: "777" in self.db.run("TABLE calls"))
        self.assertEqual(self.db.run("TABLE calls ORDER BY id"), "1|555\n2|777")

    def test_a_subscription_brings_nobody_back(self):
        # The large value is omitted from updates, and then taken from the stored row.
        remote = self.subscribe("""CREATE TABLE customers (id int PRIMARY KEY, seen int, big text);
            CREATE TABLE orders (id int PRIMARY KEY, customer_id int, address text, seen int);
            CREATE TABLE items (id int PRIMARY KEY, order_id int, seen int);
            INSERT INTO customers SELECT id, 0, string_agg(md5(id || '-' || n), '')
            FROM generate_series(42, 43) id, generate_series(1, 300) n GROUP BY id;
            INSERT INTO orders VALUES (1, 42, 'Main St', 0), (2, 43, 'Side St', 0);
            INSERT INTO items VALUES (10, 1, 0), (20, 2, 0)""")
        self.db.run("""ALTER TABLE orders ADD FOREIGN KEY (customer_id) REFERENCES customers;
            ALTER TABLE items ADD FOREIGN KEY (order_id) REFERENCES orders;
            ALTER TABLE orders ALTER address SET (on_erase = 'null'), ALTER customer_id SET (on_erase = 'null')""")
        self.db.run("ERASE customers KEY (42)")
        self.assertRegex(self.db.notices[0], 'subscription "s" .* its source may still have')
        rows = """SELECT id, NULL::int, NULL, seen FROM customers UNION ALL TABLE orders
            UNION ALL SELECT id, order_id, NULL, seen FROM items ORDER BY 1"""
        expected = "1|||{0}\n2|43|Side St|{0}\n3|||{0}\n20|2||{0}\n43|||{0}"
        update = "UPDATE customers SET seen = {0}; UPDATE orders SET seen = {0}; UPDATE items SET seen = {0}"
        remote.run(f"INSERT INTO orders VALUES (3, 42, 'New St'); INSERT INTO items VALUES (30, 3); {update.format(1)}")
        wait_for(lambda: self.db.run(rows) == expected.format(1))
        self.db.run("PAUSE SUBSCRIPTION s")
        remote.run(update.format(2))
        self.db.run("ALTER SUBSCRIPTION s RESTART; RESUME SUBSCRIPTION s")
        wait_for(lambda: self.db.run(rows) == expected.format(2))
        remote.run("DELETE FROM customers WHERE id = 42; UPDATE orders SET customer_id = NULL WHERE id = 1")
        remote.run(update.format(3))
        wait_for(lambda: self.db.run(rows) == expected.format(3))

    def test_an_erasure_counts_as_a_withdrawal_of_consent(self):
        receiver = self.enterContext(contextlib.closing(campaigns.Receiver()))
        self.db.run(campaigns.SHOP.format(size=3, url=receiver.url))
        # Consent may also be given by another key than the one that is erased.
        self.db.run("""CREATE TABLE devices (id int PRIMARY KEY, customer_id bigint REFERENCES customers);
            INSERT INTO devices VALUES (11, 1), (13, 3);
            CREATE ENTITY device ON devices KEY (id); CREATE SEGMENT all_devices ON device WHERE true""")
        self.db.run("SELECT sys.set_consent('customer', 1, 'marketing', false)")
        for key in (1, 2):
            self.db.run(f"ERASE customer KEY ({key})")
        self.db.run("INSERT INTO customers (id) VALUES (1), (2); INSERT INTO devices VALUES (11, 1)")
        self.db.run("SELECT sys.set_consent('customer', 2, 'marketing', true)")
        self.db.run("CREATE TEMPLATE plain FOR CAMPAIGN BODY 'Hello'")
        for segment in ("everybody", "all_devices"):
            self.db.run(f"REFRESH SEGMENT {segment}")
            self.db.run(f"""CREATE CAMPAIGN to_{segment} FOR SEGMENT {segment} MANUAL WITH (consent = 'opt_out')
                DO (STEP one SEND TEMPLATE plain VIA hook); EXECUTE CAMPAIGN to_{segment}""")
        wait_for(lambda: self.db.run("SELECT sum(completed) FROM sys.campaigns") == "5")
        self.assertEqual({message.key for message in receiver.messages}, {2, 3, 13})

    def test_an_export_has_consent_segments_and_campaigns(self):
        receiver = self.enterContext(contextlib.closing(campaigns.Receiver()))
        self.db.run(campaigns.SHOP.format(size=2, url=receiver.url))
        self.db.run(campaigns.CONSENT)
        self.db.run("""ALTER TABLE orders ADD FOREIGN KEY (customer_id) REFERENCES customers;
            INSERT INTO orders SELECT 2 FROM generate_series(1, 10000)""")
        self.db.run("""CREATE CAMPAIGN c FOR SEGMENT everybody MANUAL DO (STEP one SEND TEMPLATE hello VIA hook);
            EXECUTE CAMPAIGN c""")
        wait_for(lambda: self.db.run("SELECT completed FROM sys.campaigns") == "2")
        exported = self.db.raw.execute("EXPORT customer KEY (%s)", [1]).fetchall()
        rows = [row for row in exported if row[1] != "past"]
        members = {
            "customers": ("email", "c1@x.example"),
            "customer (consents)": ("granted", True),
            "everybody": ("id", 1),
            "everybody (changes)": ("id", 1),
            "c (enrolments)": ("entity_key", "1"),
            "c (actions)": ("step", "one"),
        }
        self.assertCountEqual([row[:2] for row in rows], [(f"public.{name}", "current") for name in members])
        for name, _, data in rows:
            member, value = members[name.removeprefix("public.")]
            self.assertEqual(data[member], value)
        over_http = Client(self.server, self.tenant).query("EXPORT customer KEY ($1)", 2).data
        self.assertEqual(
            (sum(row["state"] == "current" for row in over_http), over_http[0]["data"]["name"]), (10006, "c2")
        )
        events = "SELECT object, rows, statement FROM sys.audit_log WHERE event_type = 'export' ORDER BY seq"
        wait_for(lambda: len(self.db.rows(events)) == 2)
        self.assertEqual(
            [row[:2] for row in self.db.rows(events)],
            [("public.customer", str(len(result))) for result in (exported, over_http)],
        )
        self.assertNotRegex(self.db.run(events), r"KEY \(\d")
        self.db.run("SET statement_timeout = 1")
        self.assertRegex(self.db.error("EXPORT customer KEY (2)"), "^57014")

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
