"""Large queries beyond `concurrent_queries` wait for their turn, and are refused after `queue_timeout`."""

import unittest
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path

import psycopg
from harness import ServerTest, wait_for

LARGE = "SELECT sum(n) FROM numbers"
# Stays in its slot while another session holds the lock.
BLOCKED = "SELECT pg_advisory_lock_shared(n) FROM numbers WHERE n = 1"
# Reads no table, so it needs no slot.
ENDLESS = "SELECT sum(n % 7) FROM generate_series(1, 1000000000000) AS g(n)"


class QueueTest(ServerTest):
    queue_timeout = "0"

    @classmethod
    def settings(cls):
        return {"concurrent_queries": 1, "queue_timeout": cls.queue_timeout, "result_cache_size": 0}

    def setUp(self):
        super().setUp()
        self.db.run("CREATE TABLE numbers AS SELECT n FROM generate_series(1, 100) AS g(n)")
        self.pool = ThreadPoolExecutor(8)
        self.addCleanup(self.pool.shutdown)

    def connect_large(self, database=None):
        """Returns a session whose queries all count as large."""
        session = self.server.connect(database or self.tenant)
        self.addCleanup(session.close)
        session.run("SET force_parallel_mode = on")
        return session

    def occupy_slot(self):
        """Returns the session that holds the only slot, and its pending query."""
        self.db.run("SELECT pg_advisory_lock(1)")
        holder = self.connect_large()
        pending = self.pool.submit(holder.run, BLOCKED)
        self.addCleanup(self.free_slot)
        wait_for(lambda: self.db.run("SELECT count(*) FROM pg_locks WHERE NOT granted") == "1")
        return holder, pending

    def free_slot(self):
        self.db.run("SELECT pg_advisory_unlock_all()")


class Waiting(QueueTest):
    def test_waiting_queries_run_once_the_slot_is_free(self):
        self.occupy_slot()
        waiting = [self.pool.submit(self.connect_large().run, LARGE) for _ in range(4)]
        active = f"SELECT count(*) FROM pg_stat_activity WHERE state = 'active' AND query = '{LARGE}'"
        wait_for(lambda: self.db.run(active) == "4")
        self.assertFalse(any(query.done() for query in waiting))
        self.free_slot()
        self.assertEqual([query.result(30) for query in waiting], ["5050"] * 4)

    def test_small_queries_and_other_tenants_do_not_wait(self):
        self.occupy_slot()
        self.assertEqual(self.db.run(LARGE), "5050")
        self.assertEqual(self.connect_large("sightline").run("SELECT count(*) FROM generate_series(1, 7)"), "7")

    def test_statement_timeout_ends_the_wait(self):
        self.occupy_slot()
        session = self.connect_large()
        session.run("SET statement_timeout = 200")
        self.assertRegex(session.error(LARGE), "^57014 ")
        self.free_slot()
        self.assertEqual(self.connect_large().run(LARGE), "5050")

    def test_a_cancelled_or_failed_query_frees_its_slot(self):
        holder, pending = self.occupy_slot()
        holder.raw.cancel()
        self.assertIsInstance(pending.exception(30), psycopg.errors.QueryCanceled)
        self.assertRegex(holder.error("SELECT sum(1 / (n - 50)) FROM numbers"), "^22012 ")
        self.assertEqual(self.connect_large().run(LARGE), "5050")

    def test_an_idle_cursor_holds_no_slot(self):
        reader = self.connect_large()
        reader.run("BEGIN; DECLARE unread CURSOR FOR SELECT n FROM numbers")
        self.assertEqual(reader.run("DECLARE started CURSOR FOR SELECT n FROM numbers ORDER BY n; FETCH started"), "1")
        self.assertEqual(self.connect_large().run(LARGE), "5050")

    def test_a_nested_query_does_not_wait_for_its_caller(self):
        self.db.run("CREATE TABLE people (id integer PRIMARY KEY); INSERT INTO people VALUES (3), (4), (5)")
        self.db.run("CREATE SEGMENT odd ON people WHERE id % 2 = 1")
        self.assertEqual(self.connect_large().run(f"{LARGE} WHERE in_segment('odd', n)"), "8")


class Refusing(QueueTest):
    queue_timeout = "200ms"

    def test_a_query_that_waits_too_long_is_refused(self):
        _, pending = self.occupy_slot()
        session = self.connect_large()
        self.assertRegex(session.error(LARGE), "^53000 too many large queries .* concurrent_queries allows 1 at once")
        self.assertRegex(session.error("INSERT INTO numbers SELECT n FROM numbers"), "^53000 ")
        self.free_slot()
        pending.result(30)
        self.assertEqual(session.run(LARGE), "5050")


class Overloaded(QueueTest):
    @classmethod
    def settings(cls):
        return super().settings() | {"threads": 2}

    def has_intake_thread(self):
        # The other tenant must be active, and the thread starts with the first query that needs it.
        self.other.run("SELECT 1")
        self.assertEqual(self.db.run("SELECT sum(n % 7) FROM generate_series(1, 7) AS g(n)"), "21")
        for name in Path(f"/proc/{self.server.process.pid}/task").glob("*/comm"):
            with suppress(OSError):
                if name.read_text().startswith("sightline-intak"):
                    return True
        return False

    def test_small_queries_start_on_other_threads_beside_many_computations(self):
        self.other = self.connect_large("sightline")
        self.db.run("CREATE TABLE people (id integer PRIMARY KEY); INSERT INTO people VALUES (3), (4), (5)")
        self.db.run("CREATE SEGMENT odd ON people WHERE id % 2 = 1; CREATE SEQUENCE ids")
        self.assertFalse(self.has_intake_thread())
        sessions = [self.server.connect(self.tenant) for _ in range(3)]
        for session in sessions:
            self.addCleanup(session.close)
            self.addCleanup(session.raw.cancel)
        computations = [self.pool.submit(session.error, ENDLESS) for session in sessions]
        wait_for(self.has_intake_thread)

        self.assertEqual(self.db.run(f"{LARGE} WHERE in_segment('odd', n)"), "8")
        self.assertEqual(self.db.run("SELECT max(nextval('ids')) FROM numbers"), "100")
        self.assertRegex(self.db.error("SELECT sum(1 / (n - 50)) FROM numbers"), "^22012 ")
        self.db.run("SET statement_timeout = 300")
        self.assertRegex(self.db.error(ENDLESS), "^57014 .*timeout")
        for session, computation in zip(sessions, computations, strict=True):
            session.raw.cancel()
            self.assertRegex(computation.result(30), "^57014 .*user request")


if __name__ == "__main__":
    unittest.main()
