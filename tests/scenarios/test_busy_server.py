"""The server keeps reading its sockets while a statement computes without yielding."""

import unittest
from concurrent.futures import ThreadPoolExecutor, wait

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


if __name__ == "__main__":
    unittest.main()
