"""The purchases of CDNOW's 23,570 customers, against figures from chDB and pandas."""

import os
import unittest
from pathlib import Path

from harness import ServerTest

FILE = Path(os.environ.get("SIGHTLINE_TEST_DATA", "")) / "cdnow.txt"


@unittest.skipUnless(FILE.exists(), "SIGHTLINE_TEST_DATA has no cdnow.txt")
class Cdnow(ServerTest):
    def test_funnel_cohorts_and_sessions(self):
        self.db.run("CREATE TABLE orders (customer int, day date, cds int, dollars numeric(8, 2))")
        with self.db.raw.cursor().copy("COPY orders FROM STDIN") as copy:
            for line in FILE.read_text().splitlines()[1:]:
                copy.write_row(line.split())
        levels = "SELECT window_funnel(90, day, cds = 1, cds = 2, cds >= 3) AS level FROM orders GROUP BY customer"
        counts = self.db.run(f"SELECT count(*) FROM ({levels}) l GROUP BY level ORDER BY level")
        self.assertEqual(counts.split(), ["7831", "13296", "1843", "600"])
        steps = "SELECT entities FROM funnel((TABLE orders), customer, day, least(cds, 3), ARRAY[1, 2, 3], '90 days')"
        self.assertEqual(self.db.run(steps).split(), [str(13296 + 1843 + 600), str(1843 + 600), "600"])
        january = (
            "SELECT entities FROM cohorts((TABLE orders), customer, day) WHERE cohort = '1997-01-01' ORDER BY period"
        )
        self.assertEqual(self.db.run(f"{january} LIMIT 4").split(), ["7846", "1157", "964", "810"])
        sessions = "SELECT count(*), sum(events) FROM sessions((TABLE orders), customer, day, gap => '30 days')"
        self.assertEqual(self.db.run(sessions), "46954|69659")
