"""The two-sample tests on the delays of real flights."""

import os
import unittest
from pathlib import Path

import pandas as pd
import test_statistics

DATA = os.environ.get("SIGHTLINE_TEST_DATA")


@unittest.skipUnless(DATA, "SIGHTLINE_TEST_DATA is not set")
class Flights(test_statistics.StatisticsTest):
    def test_los_angeles_against_san_francisco(self):
        flights = pd.read_parquet(Path(DATA) / "flights-3m.parquet", columns=["origin", "delay"])
        samples = tuple(flights.delay[flights.origin == origin].to_numpy(float) for origin in ("LAX", "SFO"))
        self.check_two_samples([samples], test_statistics.TWO_SAMPLE_ORACLES)
        row = self.db.rows("SELECT (welch_t_test(x, in_b)).statistic, (mann_whitney_u_test(x, in_b)).statistic FROM t")
        self.assert_close(row[0], (7.957158756, 3_795_088_856.5))
