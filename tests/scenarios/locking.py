"""Sessions that wait for each other's locks."""

from concurrent.futures import ThreadPoolExecutor

from harness import ServerTest, wait_for


class LockTest(ServerTest):
    def setUp(self):
        super().setUp()
        self.pool = ThreadPoolExecutor(4)
        self.addCleanup(self.pool.shutdown)
        self.first, self.second = self.connect(), self.connect()

    def connect(self):
        connection = self.server.connect(self.tenant, options="-c statement_timeout=60s")
        self.addCleanup(connection.close)
        return connection

    def start_waiting(self, connection, sql, method="run"):
        """The future result of a statement that is seen to wait for a lock."""
        blocked = f"SELECT cardinality(pg_blocking_pids({connection.run('SELECT pg_backend_pid()')})) > 0"
        future = self.pool.submit(getattr(connection, method), sql)
        wait_for(lambda: future.done() or self.db.run(blocked) == "t")
        self.assertFalse(future.done(), sql)
        return future
