"""A subscription to PostgreSQL follows tables without a key, whose copies are multisets."""

import contextlib
import random
import threading

from harness import wait_for
from test_subscription_changes import MigrationTest
from test_subscriptions import LARGE

BAG = "CREATE TABLE bag (n int, v text); ALTER TABLE bag REPLICA IDENTITY FULL"
COUNTS = "SELECT n, v, count(*) FROM bag GROUP BY 1, 2 ORDER BY 1, 2"
COPIED_AT = "SELECT copied_at FROM sys.subscription_tables WHERE remote_table = 'bag'"


def pick_one(condition):
    return f"WHERE ctid = (SELECT min(ctid) FROM bag WHERE {condition})"


class KeylessTest(MigrationTest):
    def add_bag(self, statements=""):
        self.remote.run(f"{BAG}; INSERT INTO bag VALUES (1, 'a'), (1, 'a'), (1, 'a'), (2, NULL), (2, ''); {statements}")
        self.wait_for_table("running", "bag")

    def change(self, statements, query=COUNTS):
        self.remote.run(statements)
        self.wait_for_copy(query)

    @contextlib.contextmanager
    def keep_writing(self):
        """Several sessions write equal rows, in transactions that overlap."""
        stopping = threading.Event()

        def write(n):
            numbers = random.Random(n)
            with contextlib.closing(self.pg.connect(self.tenant)) as remote:
                while not stopping.is_set():
                    one = pick_one(f"n = {n} AND v = '{numbers.choice('xy')}'")
                    change = numbers.choice([f"DELETE FROM bag {one}", f"UPDATE bag SET v = 'y' {one}"])
                    remote.run(f"INSERT INTO bag VALUES ({n}, 'x'); {change}; SELECT pg_sleep({numbers.random() / 50})")

        threads = [threading.Thread(target=write, args=(n,)) for n in (10, 11, 12)]
        for thread in threads:
            thread.start()
        try:
            yield
            self.assertTrue(all(thread.is_alive() for thread in threads))
        finally:
            stopping.set()
            for thread in threads:
                thread.join()

    def copy_again(self):
        earlier = self.db.run(COPIED_AT)
        self.db.run("ALTER SUBSCRIPTION s RESTART TABLE bag")
        wait_for(lambda: self.db.run(COPIED_AT) != earlier, 60)


class Rows(KeylessTest):
    def test_a_change_takes_one_of_several_equal_rows(self):
        self.add_bag()
        self.change(f"DELETE FROM bag {pick_one('n = 1')}; DELETE FROM bag WHERE v IS NULL")
        self.change(f"UPDATE bag SET v = 'b' {pick_one('n = 1')}; UPDATE bag SET n = n")
        self.assertEqual(self.db.run(COUNTS), "1|a|1\n1|b|1\n2||1")
        self.change("TRUNCATE bag; INSERT INTO bag VALUES (1), (1), (2), (2); DELETE FROM bag WHERE n = 1")
        self.assertEqual(self.list_causes(), "")

    def test_a_new_copy_skips_the_changes_that_it_has_seen(self):
        self.add_bag()
        with self.keep_writing():
            self.copy_again()
            self.copy_again()
        self.wait_for_copy(COUNTS)
        self.assertEqual(self.list_causes(), "")


class Changes(KeylessTest):
    def test_rows_are_told_apart_by_their_exact_values(self):
        values = {
            "float8": ["0", "-0", "NaN", "0.30000000000000004", "0.3"],
            "real": ["1.1", "Infinity"],
            "numeric": ["1.5", "1.25"],
            "json": ['{"a":1}', '{"a": 1}'],
            "jsonb": ['{"b": [1, null]}', "null"],
            "interval": ["1 day", "24 hours"],
            "timestamptz": ["2024-01-01 00:00:00.000001+08", "infinity"],
            "date": ["0044-03-15 BC", "2024-02-29"],
            "char(3)": ["a", "b"],
            "varchar(9)": ["a", "a ", "it''s \\"],
            "bytea": ["\\x00", ""],
            "int[]": ["{1,NULL}", "{}"],
            "point": ["(1,2)", "(2,1)"],
        }
        columns = {f"c{at}": pair for at, pair in enumerate(values.items())}
        added = ", ".join(f"ADD {name} {ty}" for name, (ty, _) in columns.items())
        rows = [(name, ty, text) for name, (ty, texts) in columns.items() for text in texts]
        inserts = "; ".join(f"INSERT INTO bag ({name}) VALUES ('{text}'), ('{text}')" for name, _, text in rows)
        self.add_bag(f"ALTER TABLE bag {added}; {inserts}; INSERT INTO bag VALUES (7, {LARGE % 1}), (7, {LARGE % 2})")
        self.db.run("SET TimeZone = 'UTC'")
        self.remote.run("SET TimeZone = 'UTC'")
        query = f"SELECT n, md5(v), {', '.join(columns)} FROM bag"
        changes = [
            f"DELETE FROM bag {pick_one(f'''{name}::text = '{text}'::{ty}::text''')}" for name, ty, text in rows[1::2]
        ]
        changes += [f"UPDATE bag SET n = 8 {pick_one('n = 7')}", "UPDATE bag SET n = 9", "DELETE FROM bag"]
        for change in changes:
            self.remote.run(change)
            self.assert_others_go_on()
            self.assertCountEqual(self.db.rows(query), self.remote.rows(query), change)
        self.assertEqual(self.list_causes(), "")

    def test_columns_change_in_place_and_keys_come_and_go(self):
        self.add_bag()
        self.change(f"ALTER TABLE bag ADD w int DEFAULT 7; UPDATE bag SET v = 'w' {pick_one('n = 1')}")
        self.change(f"ALTER TABLE bag RENAME w TO x; UPDATE bag SET v = 'x', x = 8 {pick_one('n = 2')}")
        self.change("ALTER TABLE bag DROP x; DELETE FROM bag WHERE v IN ('a', 'x')")
        self.assertEqual(self.list_causes(), "")
        key = "SELECT key FROM sys.subscription_tables WHERE remote_table = 'bag' AND table_state = 'running'"
        self.remote.run("ALTER TABLE bag ADD PRIMARY KEY (n); UPDATE bag SET v = 'k'")
        self.wait_for_result(key, "{n}")
        self.remote.run("ALTER TABLE bag DROP CONSTRAINT bag_pkey; INSERT INTO bag TABLE bag")
        self.wait_for_result(key, "{}")
        self.change(f"DELETE FROM bag {pick_one('n = 1')}")

    def test_a_large_transaction_changes_its_own_rows(self):
        self.add_bag()
        self.change("""INSERT INTO bag SELECT n % 50000, 'x' FROM generate_series(1, 150000) n;
            DELETE FROM bag WHERE n % 3 = 0; UPDATE bag SET v = 'y' WHERE n % 3 = 1""")
        self.change("DELETE FROM bag WHERE n > 5")
        self.assertEqual(self.list_causes(), "")

    def test_each_change_is_applied_once_through_crashes_and_copies(self):
        self.add_bag()
        for statement in ["", "ALTER SUBSCRIPTION s RESTART TABLE bag", "ALTER SUBSCRIPTION s RESTART"]:
            with self.keep_writing():
                self.db.run(statement or "SELECT")
                self.server.restart()
                self.db = self.connect(self.tenant)
                self.assert_others_go_on()
                self.wait_for_table("running", "bag")
            self.wait_for_copy(COUNTS)
        self.assertNotIn("HV021", self.list_causes())

    def test_rows_that_were_never_stored_can_go(self):
        self.add_bag("ALTER TABLE bag ADD a int[]")
        self.db.run("ALTER TABLE bag ADD CHECK (n < 100); ALTER SUBSCRIPTION s SET ON ERROR DEAD LETTER INTO letters")
        self.remote.run("INSERT INTO bag VALUES (3, 'c', '[0:0]={1}'), (100, 'd', NULL)")
        self.wait_for_result("SELECT count(*) FROM letters", "2")
        self.change("UPDATE bag SET a = NULL, n = 4 WHERE n > 2")
        self.assertEqual(self.db.run("SELECT count(*) FROM letters WHERE reason LIKE '%lacks a row%'"), "1")

    def test_erased_and_diverted_rows_can_go(self):
        self.add_bag("DELETE FROM bag WHERE v = ''")
        self.db.run("ALTER TABLE bag ADD FOREIGN KEY (n) REFERENCES t NOT ENFORCED")
        self.db.run("ERASE t KEY (1)")
        self.assertEqual(self.db.run(COUNTS), "2||1")
        self.change("DELETE FROM bag WHERE n = 1; UPDATE bag SET v = 'b'")
        self.db.run("CREATE EXPECTATION known ON bag CHECK (v <> '?') ON VIOLATION DEAD LETTER INTO letters")
        self.remote.run("INSERT INTO bag VALUES (2, '?')")
        self.wait_for_result("SELECT count(*) FROM letters", "1")
        self.change("UPDATE bag SET v = 'c'")
        self.assertEqual(self.list_causes(), "")

    def test_a_missing_row_causes_a_new_copy(self):
        self.remote.run(f"{BAG}; CREATE PUBLICATION q FOR TABLE bag WITH (publish = 'insert, delete, truncate')")
        self.db.run("ALTER SUBSCRIPTION s SET PUBLICATION q")
        self.wait_for_table("running", "bag")
        self.change("INSERT INTO bag VALUES (1, 'a'), (2, 'b')")
        self.change("UPDATE bag SET v = 'c' WHERE n = 1; DELETE FROM bag WHERE n = 1")
        self.assertRegex(self.list_causes(), "HV021.*lacks a row")

    def test_partitions_must_log_whole_rows(self):
        self.remote.run("""ALTER PUBLICATION p SET (publish_via_partition_root = true);
            CREATE TABLE bag (n int, v text) PARTITION BY LIST (n); ALTER TABLE bag REPLICA IDENTITY FULL;
            CREATE TABLE rest PARTITION OF bag (PRIMARY KEY (n)) DEFAULT; INSERT INTO bag VALUES (1, 'a'), (2, 'b')""")
        self.wait_for_table("paused", "bag", "(?s)^55000.*only its partitions have.*REPLICA IDENTITY FULL")
        self.remote.run("ALTER TABLE rest REPLICA IDENTITY FULL")
        self.wait_for_table("running", "bag")
        self.change("UPDATE bag SET v = 'c' WHERE n = 1; DELETE FROM bag WHERE n = 2")
