"""The time series functions against statsmodels, ruptures and pandas, and on series with planted properties."""

import numpy as np
import pandas as pd
import ruptures
from harness import ServerTest
from statsmodels.tsa.seasonal import STL


class SeriesTest(ServerTest):
    def setUp(self):
        super().setUp()
        self.random = np.random.default_rng(0)

    def load(self, frame, name="t"):
        frame.to_parquet(self.server.files / f"{self.tenant}-{name}.parquet", index=False)
        self.db.run(f"CREATE TABLE {name} AS SELECT * FROM read_parquet('{self.tenant}-{name}.parquet')")

    def load_values(self, values, name="t"):
        self.load(pd.DataFrame({"n": range(len(values)), "y": values}), name)

    def fetch_columns(self, sql):
        return np.array(self.db.rows(sql), dtype=float).T


def find_changes_with_ruptures(values, cost):
    """The first index of each piece but the first, with a penalty of 3 ln n."""
    values = np.asarray(values, dtype=float)
    signal = ((values - values.mean()) / values.std())[:, None]
    if cost == "linear":
        signal = np.c_[signal, np.arange(len(values)), np.ones(len(values))]
    model = ruptures.Pelt(model={"linear": "linear", "mean": "l2"}[cost], min_size=3, jump=1)
    return model.fit_predict(signal, pen=3 * np.log(len(values)))[:-1]


class Forecasts(SeriesTest):
    def test_weekly_season_and_trend_continue(self):
        days = np.arange(140)
        truth = (200 + days) * np.array([1, 1.05, 1.1, 1.05, 1.2, 0.7, 0.6])[days % 7]
        dates = pd.date_range("2026-01-05", periods=len(days)).date
        self.load(pd.DataFrame({"day": dates, "y": truth + self.random.normal(0, 3, len(days))}))
        forecast, lower, upper, actual = self.fetch_columns(
            "SELECT forecast, lower_bound, upper_bound, actual "
            "FROM forecast((TABLE t), day, y, backtest => 14) ORDER BY ts"
        )
        np.testing.assert_allclose(forecast, truth[-14:], rtol=0.04)
        self.assertGreaterEqual(((lower < actual) & (actual < upper)).sum(), 12)
        self.assertLess((upper - lower).max(), 40)

    def test_three_noisy_years_show_their_season(self):
        days = np.arange(3 * 365 + 180)
        truth = 15 - 10 * np.cos(2 * np.pi * days / 365)
        dates = pd.date_range("2020-01-01", periods=len(days)).date
        self.load(pd.DataFrame({"day": dates, "y": truth + self.random.normal(0, 4, len(days))}))
        [forecast] = self.fetch_columns("SELECT forecast FROM forecast((TABLE t), day, y, backtest => 180) ORDER BY ts")
        self.assertLess(np.abs(forecast - truth[-180:]).mean(), 4)

    def test_a_trend_or_a_step_is_no_season(self):
        for value in ("3 * n + 1", "CASE WHEN n < 60 THEN 1 ELSE 9 END"):
            days = f"SELECT date '2026-01-01' + n AS day, {value} AS y FROM generate_series(0, 99) n"
            notes = self.db.run(f"SELECT DISTINCT seasonal, note FROM decompose(({days}), day, y)")
            self.assertEqual(notes, "0|no season found", value)

    def test_daily_and_weekly_seasons_of_hours(self):
        hours = np.arange(24 * 7 * 5)
        truth = 10 * np.sin(hours * 2 * np.pi / 24) - 8 * (hours // 24 % 7 >= 5)
        times = pd.date_range("2026-01-05", periods=len(hours), freq="h")
        self.load(pd.DataFrame({"at": times, "y": truth + self.random.normal(0, 0.5, len(hours))}))
        (forecast,) = self.fetch_columns("SELECT forecast FROM forecast((TABLE t), at, y, backtest => 168) ORDER BY ts")
        self.assertLess(np.abs(forecast - truth[-168:]).mean(), 1)

    def test_interval_of_noise_has_the_normal_width(self):
        self.load_values(self.random.normal(50, 2, 1000))
        for level, z in [(0.95, 1.96), (0.5, 0.674)]:
            row = self.fetch_columns(
                "SELECT forecast, upper_bound - forecast FROM "
                f"forecast((TABLE t), n, y, horizon => 1, prediction_interval => {level})"
            )
            np.testing.assert_allclose(row[:, 0], [50, 2 * z], atol=0.5)

    def test_every_short_length_and_odd_shape_gives_ordered_bounds(self):
        shapes = [
            lambda n: self.random.normal(size=n),
            lambda n: self.random.gamma(0.2, size=n) + 1e-9,
            lambda n: self.random.normal(size=n) * 1e200,
            lambda n: np.r_[np.zeros(n - 1), 1],
            lambda n: np.r_[1, np.zeros(n - 1)],
            lambda n: np.arange(n) % 2 + 1.0,
        ]
        frames = [
            pd.DataFrame({"k": f"{shape}/{n}", "n": range(n), "y": make(n)})
            for shape, make in enumerate(shapes)
            for n in range(6, 15)
        ]
        self.load(pd.concat(frames))
        for periods in ("NULL", "ARRAY[2, 3]"):
            counts = self.db.run(
                "SELECT count(*), count_if(lower_bound <= forecast AND forecast <= upper_bound) "
                f"FROM forecast((TABLE t), n, y, k, horizon => 2, periods => {periods})"
            )
            self.assertEqual(counts, f"{2 * len(frames)}|{2 * len(frames)}")

    def test_odd_series_with_a_calendar_give_ordered_bounds(self):
        frames = []
        for k in range(150):
            length, step = self.random.integers(6, 80), self.random.choice(["20min", "h", "6h", "D", "2D", "MS"])
            times = pd.date_range("2025-10-23", periods=length, freq=step, tz="UTC")
            values = self.random.choice([0, 1, 1, 1, 5, -3, 1e6][: 2 + k % 6], length) * 10.0 ** (k % 5 * 70 - 140)
            frames.append(pd.DataFrame({"k": k, "at": times, "y": values})[(times.day_of_week < 5) | (k % 2 == 0)])
        self.load(pd.concat(frames))
        self.db.run("SET TimeZone = 'Europe/Berlin'")
        wrong = self.db.run(
            "SELECT count_if(forecast NOT BETWEEN lower_bound AND upper_bound), count(forecast) > 250 "
            "FROM forecast((TABLE t), at, y, k, horizon => 2)"
        )
        self.assertEqual(wrong, "0|t")
        wrong = self.db.run("SELECT count_if(score = 'NaN' OR score < 0) FROM detect_anomalies((TABLE t), at, y, k)")
        self.assertEqual(wrong, "0")

    def test_gaps_are_reported(self):
        self.db.run("SELECT * FROM forecast((SELECT n FROM generate_series(1, 9) n WHERE n <> 4), n, n)")
        self.assertEqual(self.db.notices, ["00000 missing values of a series were interpolated"])

    def test_parameters(self):
        sql = "SELECT ts FROM forecast((SELECT n FROM generate_series(1, 9) n), n, n, horizon => %s)"
        for horizon in (1, 3, 2):
            self.assertEqual(self.db.raw.execute(sql, [horizon], prepare=True).fetchall()[-1], (9 + horizon,))


class Decompositions(SeriesTest):
    def test_equals_statsmodels(self):
        values = np.cumsum(self.random.normal(size=96)) + 5 * np.sin(np.arange(96) * np.pi / 6)
        self.load_values(values)
        stl = STL(values, 12, seasonal=11, seasonal_deg=0, seasonal_jump=2, trend_jump=3, low_pass_jump=2)
        fit = stl.fit(inner_iter=2, outer_iter=0)
        parts = self.fetch_columns(
            "SELECT trend, seasonal, remainder FROM decompose((TABLE t), n, y, periods => ARRAY[12]) ORDER BY ts"
        )
        np.testing.assert_allclose(parts, [fit.trend, fit.seasonal, fit.resid], atol=1e-9)


class Anomalies(SeriesTest):
    def test_range_score_equals_its_definition_in_pandas(self):
        values = pd.Series(self.random.normal(size=9000))
        values[[100, 8740, 8800]] = [30, 20, 25]
        self.load_values(values)
        scores = []
        for length in (1, 12, 48):
            mean = values.rolling(length).mean()
            history = mean.shift().rolling(8640, min_periods=50)
            low, high = history.min(), history.max()
            scores.append(np.maximum(low - mean, mean - high).clip(lower=0) / (high - low))
        expected = pd.concat(scores, axis=1).max(axis=1)
        is_high = expected >= 0.02
        is_first = is_high & (is_high.shift(fill_value=False).rolling(48, min_periods=1).sum() == 0)
        peak = expected.where(is_high, 0).groupby(is_first.cumsum()).cummax().shift()
        is_anomaly = is_first | (is_high & (expected > 10 * peak))

        (window,) = self.fetch_columns("SELECT anomaly_score_range(y) OVER (ORDER BY n) FROM t ORDER BY n")
        score, flags = self.fetch_columns(
            "SELECT score, is_anomaly::int FROM detect_anomalies((TABLE t), n, y, method => 'range') ORDER BY ts"
        )
        np.testing.assert_allclose(window, expected, atol=1e-9)
        np.testing.assert_array_equal(score, window)
        np.testing.assert_array_equal(flags == 1, is_anomaly)

    def test_a_slight_anomaly_does_not_hide_a_large_one(self):
        values = np.arange(300.0) % 12
        values[[200, 210, 220]] = [11.5, 1000, 1500]
        self.load_values(values)
        found = self.db.run("SELECT y FROM detect_anomalies((TABLE t), n, y, method => 'range') WHERE is_anomaly")
        self.assertEqual(found, "11.5\n1000")

    def test_forecast_method_sees_a_value_out_of_season_and_never_the_future(self):
        values = 10 * np.sin(np.arange(600) * np.pi / 12) + self.random.normal(0, 0.3, 600)
        values[498] += 8
        self.load_values(values)
        sql = (
            "SELECT score FROM detect_anomalies((SELECT * FROM t WHERE n < {}), n, y, "
            "method => 'forecast', periods => ARRAY[24]) ORDER BY ts"
        )
        (scores,), (earlier,) = self.fetch_columns(sql.format(600)), self.fetch_columns(sql.format(500))
        self.assertEqual(np.nanargmax(scores), 498)
        self.assertLess((scores > 1).mean(), 0.04)
        np.testing.assert_array_equal(earlier, scores[:500])

    def test_alert_fires_for_the_series_with_a_spike(self):
        self.db.run(
            "CREATE TABLE t AS SELECT host, n, n % 7 + CASE WHEN host = 'b' AND n = 200 THEN 50 ELSE 0 END AS y "
            "FROM generate_series(1, 200) n, (VALUES ('a'), ('b')) v (host)"
        )
        self.db.run(
            "CREATE ALERT spike EVERY '1 hour' KEYED BY (series) AS SELECT series, y "
            "FROM detect_anomalies((TABLE t), time => n, value => y, series => host) WHERE is_anomaly AND ts > 190"
        )
        self.db.run("SELECT wait_run(run_alert('spike'))")
        self.assertEqual(self.db.run("SELECT labels ->> 'series', state FROM sys.alert_instances"), "b|firing")


class ChangePoints(SeriesTest):
    def test_equals_ruptures(self):
        for n in range(3):
            pieces = [level + slope * np.arange(25) for level, slope in self.random.normal(0, (6, 0.4), (4, 2))]
            values = np.concatenate(pieces) + self.random.normal(size=100)
            self.load_values(values, f"t{n}")
            for cost in ("linear", "mean"):
                rows = self.db.rows(
                    f"SELECT ts FROM change_points((TABLE t{n}), n, y, cost => '{cost}', penalty => 3 * ln(100)) "
                    "ORDER BY ts"
                )
                self.assertEqual([int(ts) for (ts,) in rows], find_changes_with_ruptures(values, cost), (n, cost))


class Limits(SeriesTest):
    @classmethod
    def settings(cls):
        return {"memory_limit": "256MiB"}

    def test_timeout_stops_long_computations(self):
        self.db.run("SET statement_timeout = '300ms'")
        for sql in (
            "SELECT count(*) FROM change_points((SELECT n, sin(n * n) AS y FROM generate_series(1, 40000) n), n, y)",
            "SELECT count(*) FROM "
            "(SELECT time_bucket_gapfill(1, n, 0, 500000), n FROM generate_series(1, 9999) n GROUP BY 1, 2) s",
        ):
            self.assertIn("57014", self.db.error(sql))

    def test_a_series_larger_than_memory_is_refused(self):
        sql = "SELECT count(*) FROM detect_anomalies((SELECT n FROM generate_series(1, 1500000) n), n, n)"
        self.assertIn("53200", self.db.error(sql))

    def test_gap_filling_streams(self):
        sql = "SELECT time_bucket_gapfill(1, n, 0, 100000), n FROM generate_series(1, 9999) n GROUP BY 1, 2 LIMIT 2"
        self.assertEqual(self.db.run(sql), "0|1\n1|1")
