"""Scores `detect_anomalies` and `change_points` on the demo's flights, with planted incidents and changes.

No method was tuned on these series, though the default of `detect_anomalies` was on other airports and months.
Keep it so: tune on other data, and only check the result here.
Real storms and changes of schedule have no label, so finding one counts as a false alarm.
The bounds lie just below the scores in docs/benchmarks.md.
"""

import numpy as np
import pandas as pd
import test_series
from harness import REPOSITORY
from series_scores import score_f1, score_nab


def count_departures(step, airports):
    """A column for each of the busiest airports, and a row for each step."""
    flights = pd.read_parquet(REPOSITORY / "demo/data/flights-3m.parquet", columns=["date", "origin"])
    flights = flights[flights.origin.isin(flights.origin.value_counts().index[:airports])]
    counts = flights.groupby([flights.date.dt.floor(step), "origin"]).size().unstack(fill_value=0)
    return counts.asfreq(step, fill_value=0)[:"2001-06-30"].astype(float)


class Flights(test_series.SeriesTest):
    def test_surges_and_outages_of_hourly_departures(self):
        frames = []
        for airport, counts in count_departures("h", airports=8).items():
            values = counts.to_numpy()[: 60 * 24].copy()
            incidents = np.full(len(values), np.nan)
            for n, factor in enumerate(self.random.permutation([1.5, 2, 0.2])):
                # Twelve hours from one morning of each fortnight. A detection counts for a day.
                start = 24 * (14 * (n + 1) + self.random.integers(10)) + 8
                values[start : start + 12] *= factor
                incidents[start : start + 24] = n
            rows = np.arange(len(values)) + 1
            frames.append(pd.DataFrame({"series": airport, "n": rows, "value": values, "incident": incidents}))
        metrics = pd.concat(frames)
        self.load(metrics[["series", "n", "value"]])
        for method, least in [("'range'", 78), ("NULL", 88)]:
            found = self.db.rows(
                f"SELECT series, ts FROM detect_anomalies((TABLE t), n, value, series, {method}) WHERE is_anomaly"
            )
            score = score_nab(metrics, found)
            print(f"flights, method {method}: standard score {score:.1f}, {len(found)} anomalies")
            self.assertGreaterEqual(score, least)

    def test_shifts_of_daily_departures(self):
        frames, marks = [], {}
        for airport, counts in count_departures("D", airports=24).items():
            values = counts.to_numpy().copy()
            marks[airport] = [int(self.random.integers(20, 80)), int(self.random.integers(100, 160))]
            for day in marks[airport]:
                values[day:] *= self.random.choice([0.85, 1.15])
            frames.append(pd.DataFrame({"series": airport, "n": range(len(values)), "value": values}))
        self.load(pd.concat(frames))
        found = self.db.rows("SELECT series, ts FROM change_points((TABLE t), n, value, series)")
        scores = [
            score_f1([days], [int(n) for series, n in found if series == airport]) for airport, days in marks.items()
        ]
        print(f"flights, {len(frames)} series: F1 {np.mean(scores):.3f}, {len(found)} change points")
        self.assertGreaterEqual(np.mean(scores), 0.67)
