"""Subscriptions to a real PostgreSQL: copies, changes, bad rows, schema changes, privileges, restores and crashes."""

import contextlib
import random
import threading

from databases import Postgres, Postgres18
from harness import SOAK, ServerTest, wait_for
from test_dumps import restore_script, run_program

# Too large to stay in a row, also when compressed.
LARGE = "(SELECT string_agg(md5(%s || '-' || n), '') FROM generate_series(1, 300) n)"
BANK = f"""
    CREATE TABLE checking (id int PRIMARY KEY, balance bigint, note text);
    CREATE TABLE savings (id int PRIMARY KEY, balance bigint);
    CREATE TABLE transfers (id serial PRIMARY KEY);
    INSERT INTO checking SELECT id, 100, {LARGE % "id"} FROM generate_series(1, 20) id;
    INSERT INTO savings SELECT id, 100 FROM generate_series(1, 20) id;
    CREATE PUBLICATION p FOR ALL TABLES"""
TOTALS = """SELECT (SELECT sum(balance) FROM checking) + (SELECT sum(balance) FROM savings),
                   (SELECT count(*) FROM transfers)"""
BANK_ROWS = """SELECT id, balance, md5(note) FROM checking UNION ALL SELECT id, balance, NULL FROM savings
               UNION ALL SELECT max(id), count(*), NULL FROM transfers ORDER BY 1, 2, 3"""
SLOTS = "FROM pg_replication_slots WHERE database = current_database()"


@contextlib.contextmanager
def transfer_money(postgres, database):
    """Moves money between the tables of BANK until the block ends."""
    stopping, remote = threading.Event(), postgres.connect(database)

    def transfer():
        numbers = random.Random(1)
        while not stopping.wait(0.005):
            amount = numbers.randint(-9, 9)
            remote.run(f"""UPDATE checking SET balance = balance - ({amount}) WHERE id = {numbers.randint(1, 20)};
                UPDATE savings SET balance = balance + ({amount}) WHERE id = {numbers.randint(1, 20)};
                INSERT INTO transfers DEFAULT VALUES""")

    thread = threading.Thread(target=transfer)
    thread.start()
    try:
        yield
        assert thread.is_alive()
    finally:
        stopping.set()
        thread.join()
        remote.close()


def watch_totals(run, batches):
    """Checks the total until that many different states were seen."""
    counts = set()

    def has_seen_enough():
        total, count = run(TOTALS).split("|")
        assert total == "4000", total
        counts.add(count)
        return len(counts) >= batches

    wait_for(has_seen_enough, 90 + 5 * batches)


class SubscriptionTest(ServerTest):
    source = Postgres

    @classmethod
    def settings(cls):
        return {"outbound_allow": "127.0.0.1"}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.pg = cls.source()
        cls.addClassCleanup(cls.pg.close)

    def setUp(self):
        super().setUp()
        self.remote = self.pg.create_database(self.tenant)
        self.addCleanup(lambda: self.remote.close())
        self.addCleanup(self.drop_subscription)
        self.db.run(f"""CREATE SECRET pw AS '{self.pg.password}';
            CREATE SERVER pg FOREIGN DATA WRAPPER postgres_fdw OPTIONS ({self.pg.format_options(self.tenant, "pw")})""")

    def drop_subscription(self):
        with contextlib.closing(self.server.connect(self.tenant)) as db:
            db.run("DROP SUBSCRIPTION IF EXISTS s")

    def connect(self, tenant):
        db = self.server.connect(tenant)
        self.addCleanup(db.close)
        return db

    def subscribe(self, tables="CREATE TABLE t (id int PRIMARY KEY, v text); INSERT INTO t VALUES (1, 'a')"):
        self.remote.run(f"{tables}; CREATE PUBLICATION p FOR ALL TABLES")
        self.db.run("CREATE SUBSCRIPTION s SERVER pg PUBLICATION p")
        self.wait_for_result("SELECT state FROM sys.subscriptions", "running")

    def wait_for_result(self, query, expected, db=None):
        """Fails at once if the subscription pauses."""
        db = db or self.db

        def is_settled():
            self.assertEqual(db.run("SELECT reason FROM sys.subscriptions WHERE state = 'paused'"), "")
            return db.run("SELECT state FROM sys.subscriptions") == "running" and db.run(query) == expected

        try:
            wait_for(is_settled, 90)
        except AssertionError:
            self.assertEqual(db.run(query), expected, db.run("SELECT state, reason FROM sys.subscriptions"))
            raise

    def wait_until_equal(self, query="SELECT * FROM t ORDER BY id", db=None):
        self.wait_for_result(query, self.remote.run(query), db)

    def wait_for_pause(self, reason):
        wait_for(lambda: self.db.run("SELECT state FROM sys.subscriptions") == "paused", 90)
        self.assertRegex(self.db.run("SELECT reason FROM sys.subscriptions"), reason)


class Version18(SubscriptionTest):
    source = Postgres18

    def test_a_transaction_timeout_does_not_end_a_copy(self):
        self.pg.run(f'ALTER DATABASE "{self.tenant}" SET transaction_timeout = 500')
        self.remote.run("CREATE TABLE t (id int PRIMARY KEY, v text); CREATE PUBLICATION p FOR TABLE t")
        statements = ["CREATE SUBSCRIPTION s SERVER pg PUBLICATION p", "ALTER SUBSCRIPTION s RESTART TABLE t"]
        for key, statement in enumerate(statements):
            # The copy waits for this transaction.
            self.remote.run(f"BEGIN; INSERT INTO t VALUES ({key})")
            self.db.run(statement)
            self.remote.run("SELECT pg_sleep(2); COMMIT")
            self.wait_until_equal()
        self.assertEqual(self.db.run("SELECT error FROM sys.load_history WHERE error IS NOT NULL"), "")

    def test_rows_are_decoded_by_the_columns_that_they_had(self):
        self.subscribe("CREATE TABLE t (id int PRIMARY KEY, gone text, v text)")
        self.db.run("PAUSE SUBSCRIPTION s")
        wait_for(lambda: self.remote.run(f"SELECT active {SLOTS}") == "f")
        self.remote.run("INSERT INTO t VALUES (1, 'kept', 'a')")
        self.remote.run("ALTER TABLE t DROP gone; INSERT INTO t VALUES (2, 'b')")
        self.db.run("RESUME SUBSCRIPTION s")
        self.wait_for_result("TABLE t ORDER BY id", "1|kept|a\n2||b")

    def test_generated_columns_are_copied_if_they_are_published(self):
        published = {"listed": "id, g, n", "stored": "id, g, n", "plain": "id, n"}
        for table in published:
            self.remote.run(f"""CREATE TABLE {table} (id int PRIMARY KEY, g int GENERATED ALWAYS AS (2 * n) STORED,
                                                      v int GENERATED ALWAYS AS (3 * n) VIRTUAL, n int);
                INSERT INTO {table} (id, n) VALUES (1, 1), (2, 2)""")
        self.remote.run("""CREATE PUBLICATION p FOR TABLE listed (id, g, n), plain;
            CREATE PUBLICATION q FOR TABLE stored WITH (publish_generated_columns = stored)""")
        self.db.run("CREATE SUBSCRIPTION s SERVER pg PUBLICATION p, q")
        self.wait_for_result("SELECT state FROM sys.subscriptions", "running")
        for table, columns in published.items():
            self.remote.run(f"UPDATE {table} SET n = 5 WHERE id = 2; INSERT INTO {table} (id, n) VALUES (3, 3)")
            expected = self.remote.run(f"SELECT {columns} FROM {table} ORDER BY id")
            self.wait_for_result(f"SELECT * FROM {table} ORDER BY id", expected)


class Subscriptions(SubscriptionTest):
    def test_an_erased_row_does_not_stop_it(self):
        self.subscribe("CREATE TABLE t (id int PRIMARY KEY, v text); INSERT INTO t VALUES (1, 'a'), (2, 'b')")
        self.wait_until_equal()
        self.assertEqual(self.db.run("ERASE t KEY (1)"), "public.t|1|delete|0|1")
        self.assertEqual(self.db.run("TABLE t"), "2|b")
        self.remote.run("UPDATE t SET v = v || 'x'; DELETE FROM t WHERE id = 1")
        self.wait_until_equal()

    def test_changes_are_merged_by_key_and_unchanged_large_values_stay(self):
        self.subscribe(f"""CREATE TABLE t (id int, "Kind" text, n numeric, big text, PRIMARY KEY ("Kind", id));
            INSERT INTO t SELECT id, 'it''s', id, {LARGE % "id"} FROM generate_series(1, 6) id""")
        self.wait_until_equal()
        # Neither a mask nor a policy may change what the subscription finds.
        self.db.run("""CREATE MASKING POLICY stars (v text) RETURNS text AS '***';
            ALTER TABLE t ALTER COLUMN big SET MASKING POLICY stars;
            ALTER TABLE t ALTER COLUMN "Kind" SET MASKING POLICY stars""")
        self.remote.run(f"""UPDATE t SET n = 10 WHERE id = 1;
            UPDATE t SET id = 20 WHERE id = 2; UPDATE t SET id = 2 WHERE id = 3; UPDATE t SET n = NULL WHERE id = 20;
            INSERT INTO t VALUES (7, '', 7, {LARGE % 7}); UPDATE t SET n = 70 WHERE id = 7;
            DELETE FROM t WHERE id = 4; INSERT INTO t VALUES (4, 'it''s', 40, NULL);
            INSERT INTO t VALUES (8, 'x', 8, 'short'); DELETE FROM t WHERE id IN (5, 8)""")
        self.wait_for_result("SELECT rows_loaded, dead_letters FROM sys.subscriptions", "17|0")
        self.db.run("""ALTER TABLE t ALTER COLUMN big DROP MASKING POLICY;
            ALTER TABLE t ALTER COLUMN "Kind" DROP MASKING POLICY""")
        self.wait_until_equal()
        self.remote.run("INSERT INTO t VALUES (9, 'a'); TRUNCATE t; INSERT INTO t VALUES (1, 'it''s')")
        self.wait_until_equal()
        tables = "SELECT table_name, remote_schema, remote_table, cardinality(key) FROM sys.subscription_tables"
        self.assertEqual(self.db.run(tables), "public.t|public|t|2")
        metric = f'sightline_subscription_rows_total{{tenant="{self.tenant}"}} 19\n'
        self.assertIn(metric, self.server.http("/metrics")[1].decode())

    def test_a_large_transaction_appears_at_once(self):
        self.subscribe()
        rows = 1_000_000 if SOAK else 20_000
        self.remote.run(f"""INSERT INTO t SELECT n, md5(n::text) FROM generate_series(2, {rows}) n;
            UPDATE t SET v = 'b' WHERE id % 10 = 1; DELETE FROM t WHERE id % 10 = 2""")
        query = "SELECT count(*), sum(id), sum(length(v)) FROM t"
        wait_for(lambda: self.db.run(query) != "1|1|1", 900 if SOAK else 120)
        self.assertEqual(self.db.run(query), self.remote.run(query))

    def test_definitions_are_checked(self):
        self.remote.run("""CREATE TABLE t (id int PRIMARY KEY, v text);
            CREATE TABLE keyless (id int PRIMARY KEY, n int);
            INSERT INTO t VALUES (1, 'a'); CREATE SCHEMA other; CREATE TABLE other.t (id int PRIMARY KEY);
            CREATE PUBLICATION p FOR TABLE t; CREATE PUBLICATION q FOR TABLE keyless (n);
            CREATE PUBLICATION empty; CREATE PUBLICATION o FOR TABLE other.t""")
        self.db.run("CREATE TABLE t (own int DEFAULT 7, v text); INSERT INTO t VALUES (1)")
        for clauses, error in {
            "SERVER nowhere PUBLICATION p": "^42704",
            "SERVER pg": "^42601",
            "SERVER pg TABLES (t)": "^22023 .*needs PUBLICATION",
            "SERVER pg PUBLICATION missing": "^42704 publication",
            "SERVER pg PUBLICATION q": '^55000 remote table "public.keyless" has a key that is not published',
            "SERVER pg PUBLICATION empty": "^55000 .*covers no table",
            "SERVER pg PUBLICATION p": "^42P07 .*It has rows",
            "SERVER pg PUBLICATION p, o WITH (schema = 'x')": "^42P07 .*another remote table",
            "SERVER pg PUBLICATION p WITH (colour = 'x')": "^22023",
            "SERVER pg PUBLICATION p WITH (dropped_columns = 'x')": "^22023 .*one of keep, drop",
            "SERVER pg PUBLICATION p WITH (recopy = 'x')": "^22023 .*true or false",
            "SERVER pg PUBLICATION p WITH (exclude = 'public.*')": "^55000 .*covers no table",
            "SERVER pg PUBLICATION p ON ERROR DEAD LETTER INTO t": "^42804",
        }.items():
            with self.subTest(clauses):
                self.assertRegex(self.db.error(f"CREATE SUBSCRIPTION s {clauses}"), error)
        self.assertEqual(self.remote.run(f"SELECT count(*) {SLOTS}"), "0")
        self.db.run("TRUNCATE t; CREATE SUBSCRIPTION s SERVER pg PUBLICATION p; ALTER SERVER pg RENAME TO crm")
        self.wait_for_result("SELECT * FROM t", "7|a|1")
        self.assertRegex(self.db.run("SHOW CREATE SUBSCRIPTION s"), r"SERVER crm\s+PUBLICATION p")
        self.assertRegex(self.db.run("SHOW SUBSCRIPTIONS"), r"s\|crm\|running")
        self.db.run("CREATE SERVER second FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '127.0.0.1', user 'u')")
        for statement, error in {
            "INSERT INTO t VALUES (1, 'b', 2)": "^42809",
            "UPDATE t SET v = 'b'": "^42809",
            "DELETE FROM t": "^42809",
            "TRUNCATE t": "^42809",
            "ALTER TABLE t DROP COLUMN v": "^2BP01",
            "ALTER TABLE t RENAME COLUMN v TO w": "^2BP01",
            "ALTER TABLE t DROP CONSTRAINT t_pkey": "^2BP01",
            "DROP TABLE t": "^2BP01",
            "DROP SERVER crm": "^2BP01",
            "EXECUTE SUBSCRIPTION s": "^55000",
            "ALTER SUBSCRIPTION s RESTART AT '2020-01-01'": "^0A000",
            "ALTER SUBSCRIPTION s RESTART TABLE keyless": '^42P01 subscription "s" has no table "keyless"',
            "CREATE OR REPLACE SUBSCRIPTION s SERVER second PUBLICATION p": "^0A000",
        }.items():
            with self.subTest(statement):
                self.assertRegex(self.db.error(statement), error)
        self.db.run("ALTER TABLE t RENAME TO renamed")
        self.remote.run("UPDATE t SET v = 'b'")
        self.wait_for_result("SELECT v FROM renamed", "b")
        self.db.run("CREATE OR REPLACE SUBSCRIPTION s SERVER crm PUBLICATION o WITH (schema = 'New')")
        self.wait_for_result("SELECT table_name FROM sys.subscription_tables", '"New".t')
        self.db.run("INSERT INTO renamed VALUES (1, 'c', 2)")

    def test_drop_removes_the_slot_and_leaves_the_tables(self):
        self.subscribe()
        slot = self.db.run("SELECT slot_name FROM sys.subscriptions")
        self.assertEqual(self.remote.run(f"SELECT slot_name {SLOTS}"), slot)
        self.db.run("PAUSE SUBSCRIPTION s")
        self.remote.run("INSERT INTO t VALUES (2, 'b')")
        wait_for(lambda: self.remote.run(f"SELECT active {SLOTS}") == "f")
        self.assertEqual(self.db.run("SELECT count(*) FROM t"), "1")
        self.db.run("RESUME SUBSCRIPTION s")
        self.wait_until_equal()
        self.db.run("DROP SUBSCRIPTION s")
        self.assertIn(f"pg_drop_replication_slot('{slot}')", self.db.notices[0])
        wait_for(lambda: not self.remote.run(f"SELECT slot_name {SLOTS}"))
        self.db.run("DELETE FROM t; CREATE SUBSCRIPTION s SERVER pg PUBLICATION p")
        self.wait_until_equal()
        self.db.run("DROP SERVER pg CASCADE; DROP SECRET pw")
        wait_for(lambda: not self.remote.run(f"SELECT slot_name {SLOTS}"))
        self.assertEqual(self.db.run("SELECT count(*) FROM t"), "2")
        self.assertNotIn(self.pg.password, self.server.log.read_text())

    def test_a_bad_row_pauses_or_becomes_a_dead_letter(self):
        self.subscribe()
        self.db.run("ALTER TABLE t ADD CHECK (v <> 'bad')")
        self.remote.run("INSERT INTO t VALUES (2, 'b'), (3, 'bad'), (4, 'd'); UPDATE t SET v = 'bad' WHERE id = 1")
        self.wait_for_pause('^23514: a row of remote table "public.t" cannot be stored')
        self.assertEqual(self.db.run("SELECT * FROM t"), "1|a")
        self.db.run("ALTER SUBSCRIPTION s SET ON ERROR DEAD LETTER INTO bad; RESUME SUBSCRIPTION s")
        self.wait_for_result("SELECT * FROM t ORDER BY id", "2|b\n4|d")
        letters = "SELECT protocol, source, code, convert_from(raw, 'UTF8')::jsonb ->> 'id' FROM bad ORDER BY 4"
        self.assertEqual(self.db.run(letters), "subscription|s|23514|1\nsubscription|s|23514|3")
        self.assertEqual(self.db.run("SELECT dead_letters, dead_letter_table FROM sys.subscriptions"), "2|public.bad")
        self.remote.run("UPDATE t SET v = 'good' WHERE v = 'bad'")
        self.wait_until_equal()
        self.db.run("DROP SUBSCRIPTION s")
        self.db.run("CREATE SUBSCRIPTION o SERVER pg PUBLICATION p ON ERROR DEAD LETTER INTO c.bad WITH (schema = 'c')")
        self.wait_for_result("SELECT (SELECT count(*) FROM c.t), (SELECT count(*) FROM c.bad)", "4|0")

    def test_new_columns_are_added_and_other_changes_copy_the_table_again(self):
        self.subscribe("CREATE TABLE t (id int PRIMARY KEY, v text, gone int); INSERT INTO t VALUES (1, '5', 1)")
        self.db.run("CREATE VIEW ids AS SELECT id FROM t")
        self.remote.run("""INSERT INTO t VALUES (2, '6', 2); ALTER TABLE t ADD COLUMN w text DEFAULT 'it''s';
            INSERT INTO t VALUES (3, '7', 3, 'c')""")
        self.wait_until_equal()
        self.remote.run("INSERT INTO t VALUES (4, '8')")
        self.remote.run("""ALTER TABLE t DROP COLUMN gone, ALTER COLUMN v TYPE int USING v::int,
              DROP CONSTRAINT t_pkey, ADD PRIMARY KEY (v); INSERT INTO t VALUES (4, 9);
            CREATE TABLE u (id int PRIMARY KEY); INSERT INTO u VALUES (1)""")
        self.wait_until_equal("SELECT id, v, w, pg_typeof(v) FROM t ORDER BY v")
        self.wait_for_result("SELECT count(*) FROM sys.subscription_tables WHERE table_state = 'running'", "2")
        self.assertEqual(self.db.run("SELECT (SELECT count(*) FROM ids), id FROM u"), "5|1")

    def subscribe_to_masked_phones(self):
        self.subscribe("CREATE TABLE t (id int PRIMARY KEY, phone text); INSERT INTO t VALUES (1, '13800001111')")
        self.db.run("""ALTER TABLE t ALTER phone SET (pii = 'phone', class = 'confidential');
            CREATE ROLE ann IN ROLE pg_read_all_data""")

    def restart_after(self, change):
        self.db.run("PAUSE SUBSCRIPTION s")
        self.remote.run(change)
        self.db.run("ALTER SUBSCRIPTION s RESTART; RESUME SUBSCRIPTION s")

    def assert_masked(self, query):
        self.wait_for_result(query, "13800001111")
        self.assertEqual(self.db.run(f"SET ROLE ann; {query}"), "***1111")
        self.db.run("RESET ROLE")

    def test_a_mask_follows_a_renamed_column(self):
        self.subscribe_to_masked_phones()
        self.restart_after("ALTER TABLE t RENAME phone TO mobile; UPDATE t SET id = id")
        self.assert_masked("SELECT mobile FROM t")

    def test_a_masked_column_that_may_have_moved_needs_a_decision(self):
        self.subscribe_to_masked_phones()
        self.restart_after("ALTER TABLE t RENAME phone TO fax; ALTER TABLE t ADD phone text; UPDATE t SET id = 1")
        self.wait_for_pause('^2BP01: protected column "phone" of table "t" may be "fax"')
        self.db.run("ALTER TABLE t ADD fax text; ALTER TABLE t ALTER fax SET (pii = 'phone', class = 'secret')")
        self.db.run("ALTER SUBSCRIPTION s RESTART")
        self.assert_masked("SELECT fax FROM t")

    def test_a_masked_column_that_swaps_names_with_an_earlier_one_needs_a_decision(self):
        self.subscribe("CREATE TABLE t (id int PRIMARY KEY, fax text, phone text); INSERT INTO t VALUES (1)")
        self.db.run("ALTER TABLE t ALTER phone SET (pii = 'phone', class = 'confidential')")
        self.restart_after("""ALTER TABLE t RENAME phone TO old; ALTER TABLE t RENAME fax TO phone;
            ALTER TABLE t RENAME old TO fax; UPDATE t SET id = 1""")
        self.wait_for_pause('^2BP01: protected column "phone" of table "t" may be "fax"')

    def test_a_masked_column_that_takes_the_name_of_a_dropped_one_needs_a_decision(self):
        self.subscribe("CREATE TABLE t (id int PRIMARY KEY, note text, phone text); INSERT INTO t VALUES (1)")
        self.db.run("ALTER TABLE t ALTER phone SET (pii = 'phone', class = 'confidential')")
        self.restart_after("ALTER TABLE t DROP note; ALTER TABLE t RENAME phone TO note; UPDATE t SET note = '138'")
        self.wait_for_pause('^2BP01: protected column "phone" of table "t" may be "note"')
        self.db.run("ALTER TABLE t ALTER note SET (pii = 'phone', class = 'confidential')")
        self.db.run("ALTER SUBSCRIPTION s RESTART")
        self.wait_for_result("SELECT id, note, phone FROM t", "1|138|")

    def test_a_protected_table_is_not_copied_bare_under_a_new_name(self):
        self.subscribe_to_masked_phones()
        self.restart_after("ALTER TABLE t RENAME TO u; UPDATE u SET id = id")
        self.wait_for_pause('^2BP01: protected table "t" may be "public.u"')
        self.db.run("ALTER TABLE t RENAME TO u")
        self.db.run("ALTER SUBSCRIPTION s RESTART")
        self.assert_masked("SELECT phone FROM u")

    def test_the_dead_letters_of_a_released_table_stay_protected(self):
        self.subscribe_to_masked_phones()
        self.db.run("ALTER SUBSCRIPTION s SET ON ERROR DEAD LETTER INTO bad; ALTER TABLE t ADD CHECK (id < 2)")
        self.remote.run("INSERT INTO t VALUES (2, '13800002222')")
        self.wait_for_result("SELECT line ~ '13800002222' FROM bad", "t")
        self.restart_after("DROP TABLE t; CREATE TABLE other (n int PRIMARY KEY); INSERT INTO other VALUES (1)")
        self.wait_for_result("SELECT table_name FROM sys.subscription_tables", "public.other")
        self.assertRegex(self.db.error("SET ROLE ann; TABLE bad"), "^42501 .*hidden values")

    def test_an_array_with_another_lower_bound_is_a_bad_row(self):
        self.subscribe("CREATE TABLE t (id int PRIMARY KEY, a int[]); INSERT INTO t VALUES (1, '[1:2]={1,2}')")
        self.wait_until_equal()
        self.remote.run("INSERT INTO t VALUES (2, '[0:1]={1,2}')")
        self.wait_for_pause("lower bound is not 1")

    def test_a_lost_slot_pauses_until_a_restart(self):
        self.subscribe()
        self.db.run("PAUSE SUBSCRIPTION s")
        wait_for(lambda: self.remote.run(f"SELECT active {SLOTS}") == "f")
        self.remote.run(f"SELECT pg_drop_replication_slot(slot_name) {SLOTS}")
        self.remote.run("DELETE FROM t; INSERT INTO t VALUES (2, 'b')")
        self.db.run("RESUME SUBSCRIPTION s")
        self.wait_for_pause("^HV00M: replication slot .* does not exist")
        self.db.run("ALTER SUBSCRIPTION s RESTART")
        self.wait_until_equal()

    def test_a_second_copy_does_not_double_the_rows_of_a_pipeline(self):
        self.subscribe()
        self.db.run("""CREATE TABLE appended (id int, v text); CREATE TABLE merged (id int PRIMARY KEY, v text);
            CREATE PIPELINE appender ON CHANGE INTO appended AS TABLE t;
            CREATE PIPELINE merger ON CHANGE INTO merged ON CONFLICT DO UPDATE AS TABLE t""")
        self.wait_for_result("TABLE appended UNION ALL TABLE merged", "1|a\n1|a")
        self.db.run("PAUSE SUBSCRIPTION s")
        self.remote.run("INSERT INTO t VALUES (2, 'b')")
        self.db.run("ALTER SUBSCRIPTION s RESTART; RESUME SUBSCRIPTION s")
        self.wait_for_result("SELECT count(*) FROM merged", "2")
        self.wait_for_result("SELECT name FROM sys.pipelines WHERE reason ~ 'position in the table'", "appender")
        self.assertEqual(self.db.run("TABLE appended"), "1|a")

    def test_the_owner_needs_the_server(self):
        self.remote.run("CREATE TABLE t (id int PRIMARY KEY, v text); CREATE PUBLICATION p FOR TABLE t")
        self.db.run("CREATE ROLE ann; CREATE ROLE bob; GRANT CREATE ON SCHEMA public TO ann")
        ann, bob = self.connect(self.tenant), self.connect(self.tenant)
        ann.run("SET ROLE ann")
        bob.run("SET ROLE bob")
        create = "CREATE SUBSCRIPTION s SERVER pg PUBLICATION p"
        self.assertRegex(ann.error(create), "^42501 .*foreign server")
        self.db.run("GRANT USAGE ON FOREIGN SERVER pg TO ann; CREATE TABLE t (id int); GRANT ALL ON t TO ann")
        self.assertRegex(ann.error(create), "^42501 must be owner")
        self.db.run("DROP TABLE t")
        ann.run(create)
        self.wait_until_equal()
        for view in ("subscriptions", "subscription_tables"):
            self.assertEqual(bob.run(f"SELECT name FROM sys.{view}"), "")
        for statement in ("SELECT * FROM t", "PAUSE SUBSCRIPTION s", "ALTER SUBSCRIPTION s RESTART"):
            self.assertRegex(bob.error(statement), "^42501")
        self.db.run("REVOKE USAGE ON FOREIGN SERVER pg FROM ann")
        self.remote.run("INSERT INTO t VALUES (1, 'a')")
        self.wait_for_pause("^42501")
        self.assertEqual(self.db.run("SELECT count(*) FROM t"), "0")

    def test_a_change_fires_an_alert(self):
        self.subscribe()
        self.db.run("CREATE ALERT urgent ON CHANGE KEYED BY (id) AS SELECT id FROM t WHERE v = 'urgent'")
        self.remote.run("INSERT INTO t VALUES (2, 'urgent')")
        self.wait_for_result("SELECT firing FROM sys.alerts", "1")

    def check_restore(self, save, restore):
        """The copy must neither use nor remove the slot of the original."""
        self.subscribe()
        saved, name = save(), f"{self.tenant[-50:]}_copy"
        restore(saved, name)
        copy = self.connect(name)
        self.assertEqual(copy.run("SELECT state, position, (SELECT v FROM t) FROM sys.subscriptions"), "paused||a")
        self.remote.run("UPDATE t SET v = 'b'")
        copy.run(f"CREATE OR REPLACE SECRET pw AS '{self.pg.password}'; RESUME SUBSCRIPTION s")
        self.wait_until_equal(db=copy)
        self.assertRegex(copy.error("DROP SERVER pg"), "^2BP01")
        self.assertEqual(self.remote.run(f"SELECT count(*) {SLOTS}"), "2")
        slot = self.db.run("SELECT slot_name FROM sys.subscriptions")
        self.db.run(f'DROP DATABASE "{name}" WITH (FORCE)')
        wait_for(lambda: self.remote.run(f"SELECT slot_name {SLOTS}") == slot)
        self.remote.run("UPDATE t SET v = 'c'")
        self.wait_until_equal()

    def test_restore_of_a_backup(self):
        self.check_restore(
            lambda: self.db.run(f"BACKUP TENANT {self.tenant} TO 'subscriptions'"),
            lambda _, name: self.db.run(f"RESTORE TENANT {self.tenant} FROM 'subscriptions' INTO {name}"),
        )

    def test_restore_of_a_dump(self):
        def restore(dump, name):
            self.db.run(f"CREATE DATABASE {name}")
            restore_script(self.server, name, dump)

        self.check_restore(lambda: run_program(self.server, "pg_dump", self.tenant).stdout, restore)

    def test_totals_hold_across_crashes_of_both_sides(self):
        def crash_at(place):
            print(place, file=self.server.process.stdin, flush=True)
            self.server.process.wait(120)

        self.remote.run(BANK)
        with transfer_money(self.pg, self.tenant):
            self.db.run("CREATE SUBSCRIPTION s SERVER pg PUBLICATION p")
            self.wait_for_result("SELECT count(*) FROM savings", "20")
            watch_totals(self.db.run, 4)
            # Before a commit, between a commit and its acknowledgement, and anywhere.
            for place in ("runner::batch 1", "runner::committed 1", None) * (10 if SOAK else 1):
                if place:
                    crash_at(place)
                self.server.restart()
                self.db = self.connect(self.tenant)
                watch_totals(self.db.run, 3)
        self.pg.stop()
        wait_for(lambda: self.db.run("SELECT state FROM sys.subscriptions") == "retrying")
        wait_for(lambda: self.db.run("SELECT reason FROM sys.subscriptions").startswith("08001"))
        # The retries of the subscription do not open the breaker, but failed statements do.
        self.assertEqual(self.db.run("SELECT failures FROM sys.servers"), "0")
        for _ in range(5):
            self.assertRegex(self.db.error("SELECT * FROM remote_query('pg', 'SELECT 1')"), "^08001 could not connect")
        self.assertEqual(self.db.run("SELECT state FROM sys.servers"), "open")
        self.pg.start()
        self.remote.close()
        self.remote = self.pg.connect(self.tenant)
        self.remote.run("INSERT INTO savings VALUES (21, 0)")
        self.wait_until_equal(BANK_ROWS)
        self.assertEqual(self.db.run("SELECT state FROM sys.servers"), "ok")
