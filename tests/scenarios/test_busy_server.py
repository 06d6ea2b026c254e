"""The server keeps reading its sockets while a statement computes without yielding."""

import os
import time
import unittest
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import closing
from pathlib import Path

from harness import ServerTest, wait_for

# Small enough for a serial plan, which runs in the session's task.
JOIN_WITHOUT_MATCHES = "SELECT count(*) FROM t a LEFT JOIN t b ON md5((a.n + b.n)::text) = ''"
# For one batch, each takes minutes in a single function.
SLOW_CONDITIONS = [
    r"repeat('line ', 50) ~ ('\w{90}' || n)",
    "(n / 7.0)::numeric(38, 10) ^ 500.5 < 0",
    "regexp_replace(n || repeat('line ', 1000), '(.)(?=l?)', '\\1\\1', 'g') = ''",
    "repeat('line ', 1000) LIKE '%' || repeat('_', 2000) || n || '%q'",
    "jsonb_path_exists((repeat('[', 60) || n || repeat(']', 60))::jsonb, 'strict $.**.**.**.** ? (@ == 0)')",
]


class BusyServer(ServerTest):
    def test_a_join_without_matches_is_cancelled(self):
        pool = self.enterContext(ThreadPoolExecutor(1))
        self.db.run("CREATE TABLE t AS SELECT n FROM generate_series(1, 20000) n")
        self.db.run("SET statement_timeout = '20s'")
        # Which worker receives the statement varies.
        for _ in range(8):
            query = pool.submit(self.db.error, JOIN_WITHOUT_MATCHES)
            while wait([query], timeout=0.2).not_done:
                self.db.raw.cancel()
            self.assertRegex(query.result(), "^57014 .*user request")

    def test_joins_on_all_workers_leave_the_server_responsive(self):
        count = max(len(os.sched_getaffinity(0)), 2)
        pool = self.enterContext(ThreadPoolExecutor(count))
        self.db.run("CREATE TABLE t AS SELECT n FROM generate_series(1, 20000) n")
        clients = [self.enterContext(closing(self.server.connect(self.tenant))) for _ in range(count)]
        shared = f"WITH m AS MATERIALIZED ({JOIN_WITHOUT_MATCHES}) SELECT * FROM m a, m b"
        for mode, sql in [("off", JOIN_WITHOUT_MATCHES), ("regress", JOIN_WITHOUT_MATCHES), ("off", shared)]:
            with self.subTest(sql, mode=mode):
                for client in clients:
                    client.run(f"SET statement_timeout = '20s'; SET force_parallel_mode = {mode}")
                queries = [pool.submit(client.error, sql) for client in clients]
                self.assertFalse(wait(queries, timeout=1).done)
                self.assertEqual(self.db.run("SELECT count(*) FROM t WHERE n < 3"), "2")
                for client, query in zip(clients, queries, strict=True):
                    while wait([query], timeout=0.1).not_done:
                        client.raw.cancel()
                    self.assertRegex(query.result(), "^57014 .*user request")

    def test_a_slow_function_is_stopped_within_its_batch(self):
        self.db.run("CREATE TABLE t AS SELECT n FROM generate_series(1, 8000) n; SET statement_timeout = '200ms'")
        for condition in SLOW_CONDITIONS:
            with self.subTest(condition):
                started = time.monotonic()
                self.assertRegex(self.db.error(f"SELECT count(*) FROM t WHERE {condition}"), "^57014 .*timeout")
                self.assertLess(time.monotonic() - started, 15)

    def test_slow_functions_on_all_workers_leave_the_server_responsive(self):
        pool = self.enterContext(ThreadPoolExecutor(1))
        self.db.run("CREATE TABLE t AS SELECT n FROM generate_series(1, 200000) n")
        client = self.enterContext(closing(self.server.connect(self.tenant)))
        client.run("SET statement_timeout = '60s'; SET force_parallel_mode = on")
        query = pool.submit(client.error, f"SELECT count(*) FROM t WHERE {SLOW_CONDITIONS[0]}")
        self.assertFalse(wait([query], timeout=1).done)
        self.assertEqual(self.db.run("SELECT count(*) FROM t WHERE n < 3"), "2")
        while wait([query], timeout=0.1).not_done:
            client.raw.cancel()
        self.assertRegex(query.result(), "^57014 .*user request")

        def is_idle():
            before = self.measure_cpu_ticks()
            time.sleep(0.5)
            return self.measure_cpu_ticks() - before < os.sysconf("SC_CLK_TCK") / 10

        wait_for(is_idle, 20)

    def measure_cpu_ticks(self):
        return sum(map(int, Path(f"/proc/{self.server.process.pid}/stat").read_text().split()[13:15]))

    def test_a_cursor_outlives_the_timeout_of_another_statement(self):
        self.db.run("CREATE TABLE t AS SELECT n FROM generate_series(1, 200000) n; SET force_parallel_mode = on")
        self.db.run("BEGIN; DECLARE c CURSOR FOR SELECT n FROM t WHERE md5(n::text) ~ '.'; FETCH 1 FROM c")
        self.db.run("SAVEPOINT s; SET LOCAL statement_timeout = '200ms'")
        self.assertRegex(self.db.error(f"SELECT count(*) FROM t WHERE {SLOW_CONDITIONS[0]}"), "^57014")
        self.db.run("ROLLBACK TO s")
        self.assertEqual(len(self.db.rows("FETCH ALL FROM c")), 199999)
        self.db.run("COMMIT")


if __name__ == "__main__":
    unittest.main()
