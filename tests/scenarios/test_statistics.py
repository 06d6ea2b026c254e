"""The statistical functions against SciPy, statsmodels and pandas."""

import math

import numpy as np
import pandas as pd
import statsmodels.api as sm
from harness import ServerTest
from scipy import stats
from statsmodels.stats.proportion import proportions_ztest


class StatisticsTest(ServerTest):
    def setUp(self):
        super().setUp()
        self.random = np.random.default_rng(0)

    def load(self, frame, name="t"):
        frame.to_parquet(self.server.files / f"{self.tenant}-{name}.parquet", index=False)
        self.db.run(f"CREATE TABLE {name} AS SELECT * FROM read_parquet('{self.tenant}-{name}.parquet')")

    def assert_close(self, texts, expected, label=None):
        self.assertEqual(len(texts), len(expected), label)
        for text, value in zip(texts, expected, strict=True):
            if value is None or math.isnan(value):
                self.assertIsNone(text, label)
            else:
                # No relative error is small beside an exact zero.
                is_close = math.isclose(float(text), value, rel_tol=1e-9, abs_tol=0 if value else 1e-15)
                self.assertTrue(is_close, f"{label}: {texts} != {expected}")

    def check_two_samples(self, cases, oracles):
        """Each case is a pair of arrays, and each oracle returns the statistic, the p-value and df."""
        frames = [
            pd.DataFrame({"pair": n, "x": np.r_[a, b], "in_b": np.arange(len(a) + len(b)) >= len(a)})
            for n, (a, b) in enumerate(cases)
        ]
        self.load(pd.concat(frames).sample(frac=1, random_state=0))
        for function, oracle in oracles.items():
            rows = self.db.rows(f"SELECT ({function}(x, in_b)).* FROM t GROUP BY pair ORDER BY pair")
            for row, (a, b) in zip(rows, cases, strict=True):
                self.assert_close(row, oracle(a, b), (function, len(a), len(b)))


def run_t_test(a, b, equal_var):
    result = stats.ttest_ind(a, b, equal_var=equal_var)
    return (*result, result.df)


TWO_SAMPLE_ORACLES = {
    "welch_t_test": lambda a, b: run_t_test(a, b, equal_var=False),
    "student_t_test": lambda a, b: run_t_test(a, b, equal_var=True),
    "mann_whitney_u_test": lambda a, b: (*stats.mannwhitneyu(a, b), None),
    "ks_test": lambda a, b: (*stats.ks_2samp(a, b), None),
}


class Aggregates(StatisticsTest):
    def test_two_samples_of_many_sizes(self):
        normal = self.random.normal
        sizes = [(2, 2), (3, 7), (8, 8), (8, 300), (9, 9), (40, 25), (500, 700)]
        cases = [(normal(0, 1, m), normal(shift, 2, n)) for m, n in sizes for shift in (0, 1.5)]
        cases += [(a.round(), b.round()) for a, b in cases[2:]]
        cases += [(a + 1e4, b + 1e4) for a, b in cases[4:6]]
        self.check_two_samples(cases, TWO_SAMPLE_ORACLES)

    def test_large_samples_use_each_asymptotic_method(self):
        normal = self.random.normal
        a = normal(0, 1, 10_500)
        cases = [(a, normal(shift, 1, n)) for n, shift in [(5, 0), (5, 3), (90, 0.2), (90, 1), (200, 0), (200, 0.2)]]
        cases += [(a, normal(shift, 1, 12_000)) for shift in (0.02, 0.2)]
        self.check_two_samples(cases, TWO_SAMPLE_ORACLES)

    def test_partial_states_merge(self):
        size = 120
        frame = pd.DataFrame(
            {
                "x": self.random.gamma(2, 3, size),
                "y": self.random.integers(0, 9, size),
                "kind": self.random.choice(["a", "b", "c", "rare"], size, p=[0.4, 0.3, 0.27, 0.03]),
                "in_b": self.random.random(size) < 0.4,
                "success": self.random.random(size) < 0.3,
            }
        )
        self.load(frame)
        self.db.run("INSERT INTO t VALUES (NULL, 1, NULL, NULL, true)")
        a, b = frame[~frame.in_b], frame[frame.in_b]

        def run_chi_square(rows, columns):
            return stats.chi2_contingency(pd.crosstab(rows, columns))[:3]

        expected = {
            "skewness(x), kurtosis(x)": (frame.x.skew(), frame.x.kurt()),
            "spearman(x, y)": (stats.spearmanr(frame.x, frame.y).statistic,),
            "(anova(x, kind)).*": (*stats.f_oneway(*(group.x for _, group in frame.groupby("kind"))), 3),
            "(chi_square_test(kind, y)).*": run_chi_square(frame.kind, frame.y),
            "(chi_square_test(in_b, success)).*": run_chi_square(frame.in_b, frame.success),
            "(proportions_z_test(success, in_b)).*": (
                *proportions_ztest([a.success.sum(), b.success.sum()], [len(a), len(b)]),
                None,
            ),
            **{f"({name}(x, in_b)).*": oracle(a.x, b.x) for name, oracle in TWO_SAMPLE_ORACLES.items()},
        }
        counts = [0, *np.histogram(frame.x[frame.x < 10], bins=5, range=(0, 10))[0], (frame.x >= 10).sum()]
        for mode in ("off", "regress"):
            self.db.run(f"SET force_parallel_mode = {mode}")
            for items, values in expected.items():
                self.assert_close(self.db.rows(f"SELECT {items} FROM t")[0], values, (mode, items))
            self.assertEqual(
                self.db.run("SELECT histogram(x, 0, 10, 5) FROM t"), "{" + ",".join(map(str, counts)) + "}"
            )

    def test_moving_and_growing_windows(self):
        frame = pd.DataFrame({"n": range(12), "x": self.random.gamma(2, 3, 12)})
        self.load(frame)
        rows = self.db.rows(
            "SELECT skewness(x) OVER (ORDER BY n ROWS 4 PRECEDING), kurtosis(x) OVER (ORDER BY n) FROM t ORDER BY n"
        )
        for n, row in enumerate(rows):
            self.assert_close(row, (frame.x[max(0, n - 4) : n + 1].skew(), frame.x[: n + 1].kurt()), n)


class Summaries(StatisticsTest):
    def load_measurements(self):
        size = 9000
        frame = pd.DataFrame(self.random.normal(size=(size, 2)), columns=["a", "b"])
        frame["year"] = self.random.integers(2000, 2026, size)
        frame["y"] = 3 + 2 * frame.a - 0.02 * frame.b + 0.01 * frame.year + self.random.normal(size=size)
        frame.loc[::7, "a"] = np.nan
        frame.loc[::11, "y"] = np.nan
        self.load(frame)
        return frame

    def test_describe(self):
        frame = self.load_measurements()
        rows = self.db.rows("SELECT * FROM describe((TABLE t))")
        self.assertEqual([row[0] for row in rows], list(frame))
        for name, _, *numbers in rows:
            column = frame[name]
            counts = [column.count(), column.isna().sum(), column.nunique()]
            self.assert_close(
                numbers, [*counts, *column.quantile([0, 0.25, 0.5, 0.75, 1]), column.mean(), column.std()]
            )

    def test_correlations_use_pairwise_complete_rows(self):
        expected = self.load_measurements().corr()
        rows = self.db.rows("SELECT * FROM correlations((TABLE t))")
        self.assertEqual(len(rows), expected.size)
        for x, y, r in rows:
            self.assert_close([r], [expected[x][y]], (x, y))

    def test_ols(self):
        frame = self.load_measurements().dropna()
        fit = sm.OLS(frame.y, sm.add_constant(frame[["a", "b", "year"]])).fit()
        rows = self.db.rows("SELECT * FROM ols((TABLE t), y => y)")
        self.assertEqual([row[0] for row in rows], ["intercept", "a", "b", "year"])
        for row, *numbers in zip(rows, fit.params, fit.bse, fit.tvalues, fit.pvalues, strict=True):
            self.assert_close(row[1:], [*numbers, fit.rsquared], row[0])
