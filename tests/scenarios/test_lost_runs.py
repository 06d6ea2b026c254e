"""A run that outlives none of its attempts is given up, and reported."""

import unittest
from contextlib import closing

from harness import Server, wait_for


class LostRuns(unittest.TestCase):
    def test_a_run_is_lost_after_eleven_crashes(self):
        server = self.enterContext(closing(Server()))

        def run(sql):
            with closing(server.connect()) as db:
                return db.run(sql)

        run("CREATE CHANNEL ops TYPE log; CREATE SCHEDULE s EVERY '100 days' NOTIFY ops DO SELECT pg_sleep(600)")
        run("EXECUTE SCHEDULE s")
        for attempt in range(1, 12):
            wait_for(lambda attempt=attempt: run("SELECT status, attempt FROM sys.job_runs") == f"running|{attempt}")
            server.restart()
        wait_for(lambda: run("SELECT status FROM sys.job_runs") == "lost")
        self.assertEqual(run("SELECT channel FROM sys.notifications"), "ops")
        self.assertEqual(run("SELECT total_failures FROM sys.schedule_stats"), "1")
        self.assertIn("run lost", server.log.read_text())
