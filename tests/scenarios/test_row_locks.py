"""Under READ COMMITTED, writers of a row wait for each other and then see each other's results."""

import random
import threading

import psycopg
from harness import wait_for
from locking import LockTest

ACCOUNTS = """
CREATE TABLE accounts (id int PRIMARY KEY, balance int NOT NULL);
INSERT INTO accounts SELECT n, 100 FROM generate_series(1, 20) n
"""
ADD = "UPDATE accounts SET balance = balance + {1} WHERE id = {0}"


class RowLockTest(LockTest):
    def setUp(self):
        super().setUp()
        self.db.run(ACCOUNTS)

    def read_balance(self, account):
        return self.db.run(f"SELECT balance FROM accounts WHERE id = {account}")

    def move_money(self, seed, ordered):
        """Returns the committed changes and the SQLSTATEs of the transfers that failed."""
        db, numbers, changes, errors = self.connect(), random.Random(seed), [], []
        for _ in range(60):
            amount = numbers.randint(1, 9)
            transfer = list(zip(numbers.sample(range(1, 21), 2), (-amount, amount), strict=True))
            try:
                with db.raw.transaction():
                    for change in sorted(transfer) if ordered else transfer:
                        db.run(ADD.format(*change))
                changes += transfer
            except psycopg.Error as error:
                errors.append(error.sqlstate)
        return changes, errors

    def run_transfers(self, ordered):
        results = list(self.pool.map(self.move_money, range(3), [ordered] * 3))
        balances = dict.fromkeys(range(1, 21), 100)
        for account, amount in (change for changes, _ in results for change in changes):
            balances[account] += amount
        self.assertEqual({int(key): int(value) for key, value in self.db.rows("TABLE accounts")}, balances)
        return {code for _, errors in results for code in errors}

    def test_transfers_in_the_order_of_the_accounts_never_fail(self):
        self.assertEqual(self.run_transfers(ordered=True), set())

    def test_transfers_in_any_order_fail_only_by_deadlock(self):
        self.assertLessEqual(self.run_transfers(ordered=False), {"40P01"})

    def test_every_kind_of_writer_waits_and_sees_the_result(self):
        upsert = "INSERT INTO accounts VALUES ({}, 0) ON CONFLICT (id) DO UPDATE SET balance = accounts.balance * 2"
        merge = "MERGE INTO accounts a USING (VALUES ({})) s (id) ON a.id = s.id WHEN MATCHED THEN UPDATE SET balance ="
        chain = "WITH u AS (UPDATE accounts SET balance = balance * 2 WHERE id = {} RETURNING balance) TABLE u"
        cases = [
            ("UPDATE accounts SET balance = balance * 2 WHERE id = {} RETURNING balance", "202", "202"),
            ("UPDATE accounts SET balance = 0 WHERE id = {} AND balance = 100 RETURNING balance", "", "101"),
            ("DELETE FROM accounts WHERE id = {} RETURNING balance", "101", ""),
            (upsert + " RETURNING balance", "202", "202"),
            (merge + " balance * 2", "", "202"),
            (chain, "202", "202"),
            ("SELECT balance FROM accounts WHERE id = {} FOR UPDATE", "101", "101"),
            ("SELECT balance FROM accounts WHERE id = {} FOR SHARE", "101", "101"),
        ]
        for account, (in_block, (sql, returned, stored)) in enumerate(
            ((b, c) for b in (True, False) for c in cases), 1
        ):
            with self.subTest(sql=sql, in_block=in_block):
                self.first.run("BEGIN; " + ADD.format(account, 1))
                if in_block:
                    self.second.run("BEGIN")
                waiting = self.start_waiting(self.second, sql.format(account))
                self.first.run("COMMIT")
                self.assertEqual(waiting.result(), returned)
                self.second.run("COMMIT")
                self.assertEqual(self.read_balance(account), stored)

    def test_other_rows_and_readers_do_not_wait(self):
        self.first.run("BEGIN; " + ADD.format(1, 1))
        self.second.run("SET lock_timeout = '1ms'")
        self.second.run(ADD.format(2, 2))
        self.assertEqual(self.second.run("SELECT sum(balance) FROM accounts"), "2002")
        self.assertRegex(self.second.error("SELECT * FROM accounts FOR UPDATE NOWAIT"), "^55P03")
        self.assertEqual(self.second.run("SELECT id FROM accounts ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED"), "2")
        self.first.run("COMMIT")
        self.assertEqual(self.db.run("SELECT sum(balance) FROM accounts"), "2003")

    def test_a_new_key_is_awaited(self):
        upsert = "INSERT INTO accounts VALUES ({}, 1) ON CONFLICT (id) DO UPDATE SET balance = accounts.balance + 1"
        for account, end, stored in [(21, "COMMIT", "2"), (22, "ROLLBACK", "1")]:
            self.first.run("BEGIN; " + upsert.format(account))
            self.second.run("BEGIN")
            waiting = self.start_waiting(self.second, upsert.format(account))
            self.first.run(end)
            waiting.result()
            self.second.run("COMMIT")
            self.assertEqual(self.read_balance(account), stored)
        self.first.run("BEGIN; INSERT INTO accounts VALUES (23, 1)")
        waiting = self.start_waiting(self.second, "INSERT INTO accounts VALUES (23, 2)", "error")
        self.first.run("COMMIT")
        self.assertRegex(waiting.result(), "^23505")

    def test_a_rollback_or_a_lost_connection_releases_the_row(self):
        self.first.run("BEGIN; " + ADD.format(1, 1) + "; SAVEPOINT s; " + ADD.format(2, 1))
        waiting = self.start_waiting(self.second, ADD.format(2, 5))
        self.first.run("ROLLBACK TO s")
        waiting.result()
        waiting = self.start_waiting(self.second, ADD.format(1, 5))
        self.first.close()
        waiting.result()
        self.assertEqual([self.read_balance(1), self.read_balance(2)], ["105", "105"])

    def test_a_deadlock_fails_one_and_lets_the_other_finish(self):
        self.first.run("BEGIN; " + ADD.format(1, 1))
        self.second.run("BEGIN; " + ADD.format(2, 10))
        waiting = self.start_waiting(self.first, ADD.format(2, 1))
        self.assertRegex(self.second.error(ADD.format(1, 10)), "^40P01")
        waiting.result()
        self.first.run("COMMIT")
        self.assertEqual([self.read_balance(1), self.read_balance(2)], ["101", "101"])

    def test_timeouts_and_cancel_end_a_wait(self):
        self.first.run("BEGIN; " + ADD.format(1, 1))
        for setting, code in [("lock_timeout", "^55P03"), ("statement_timeout", "^57014")]:
            self.second.run(f"BEGIN; SET LOCAL {setting} = '300ms'")
            self.assertRegex(self.second.error(ADD.format(1, 5)), code)
            self.second.run("ROLLBACK")
        waiting = self.start_waiting(self.second, ADD.format(1, 5), "error")
        self.second.raw.cancel()
        self.assertRegex(waiting.result(), "^57014")
        self.first.run("COMMIT")
        self.assertEqual(self.read_balance(1), "101")
        self.assertEqual(self.db.run("SELECT count(*) FROM pg_locks WHERE locktype IN ('tuple', 'transactionid')"), "0")

    def test_repeatable_read_waits_and_fails_only_if_the_other_commits(self):
        for account, end, method, result in [(1, "COMMIT", "error", "^40001"), (2, "ROLLBACK", "run", "^$")]:
            self.first.run("BEGIN; " + ADD.format(account, 1))
            self.second.run("BEGIN ISOLATION LEVEL REPEATABLE READ")
            waiting = self.start_waiting(self.second, ADD.format(account, 5), method)
            self.first.run(end)
            self.assertRegex(waiting.result(), result)
            self.second.run("COMMIT")
        self.assertEqual([self.read_balance(1), self.read_balance(2)], ["101", "105"])

    def test_a_lock_follows_its_row_through_maintenance(self):
        for account in (1, 2):
            self.first.run("BEGIN; " + ADD.format(account, 1))
            self.db.run(ADD.format(10, 1))
            self.db.run("OPTIMIZE TABLE accounts")
            self.second.run("BEGIN; " + ADD.format(5, 1))
            waiting = self.start_waiting(self.second, ADD.format(account, 5))
            self.first.run("COMMIT")
            waiting.result()
            self.second.run("COMMIT")
            self.assertEqual(self.read_balance(account), "106")

    def test_many_rows_and_statements_take_few_locks(self):
        self.db.run("CREATE TABLE wide AS SELECT n FROM generate_series(1, 100000) n")
        self.first.run("BEGIN; DELETE FROM wide WHERE n > 200")
        for n in range(1, 101):
            self.first.run(f"DELETE FROM wide WHERE n = {n}")
        self.assertLess(int(self.db.run("SELECT count(*) FROM pg_locks")), 20)
        self.second.run("SET lock_timeout = '10ms'")
        for n in (1, 100, 99999):
            self.assertRegex(self.second.error(f"DELETE FROM wide WHERE n = {n}"), "^55P03")
        self.second.run("DELETE FROM wide WHERE n = 150")
        self.first.run("COMMIT")
        self.assertEqual(self.db.run("SELECT count(*) FROM wide"), "99")

    def test_an_update_of_all_rows_finishes_among_busy_writers(self):
        stop = threading.Event()

        def keep_adding(account):
            db, count = self.connect(), 0
            while not stop.is_set():
                db.run("BEGIN; " + ADD.format(account, 1))
                db.run("COMMIT")
                count += 1
            return count

        writers = [self.pool.submit(keep_adding, account) for account in (1, 2, 3)]
        try:
            wait_for(lambda: self.read_balance(3) != "100")
            for _ in range(3):
                self.first.run("BEGIN; UPDATE accounts SET balance = balance + 1")
                self.first.run("COMMIT")
        finally:
            stop.set()
        added = sum(writer.result() for writer in writers)
        self.assertEqual(self.db.run("SELECT sum(balance) FROM accounts"), str(2060 + added))

    def test_locked_rows_count_against_the_statement_limit(self):
        self.db.run("CREATE TABLE notes AS SELECT n, repeat('x', 200) || n AS body FROM generate_series(1, 40000) n")
        self.first.run("SET statement_memory_limit = '6MB'")
        self.assertRegex(self.first.error("SELECT * FROM notes FOR UPDATE"), "^53200")
        self.assertEqual(len(self.first.rows("SELECT * FROM notes")), 40000)
        self.assertEqual(len(self.first.rows("SELECT * FROM notes WHERE n % 100 = 0 FOR UPDATE")), 400)
        self.assertEqual(len(self.second.rows("SELECT FROM notes WHERE n < 3 FOR UPDATE NOWAIT")), 2)
