"""The server keeps reading its sockets while a statement computes without yielding."""

import os
import unittest
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import closing

from harness import ServerTest

# Small enough for a serial plan, which runs in the session's task.
JOIN_WITHOUT_MATCHES = "SELECT count(*) FROM t a LEFT JOIN t b ON md5((a.n + b.n)::text) = ''"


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


if __name__ == "__main__":
    unittest.main()
