"""Generates series with the traits of a business's: short, growing, counted, or with a bad day.

The methods were tuned on `TUNING` only. `HELD_OUT` has other seeds, shapes and ranges; keep it for reporting.
"""

import math
import random
from collections.abc import Callable
from dataclasses import dataclass, replace
from datetime import UTC, datetime, timedelta
from zoneinfo import ZoneInfo


@dataclass(frozen=True)
class Ranges:
    """What the parameters of a series are drawn from."""

    seed: int
    # As shares of the level.
    noise: tuple[float, float]
    amplitude: tuple[float, float]
    # The rise over the whole history of a growing series, in levels.
    growth: tuple[float, float]
    weeks: tuple[int, int]
    zone: str
    # Days on which its clocks change.
    changes: tuple[str, str]


TUNING = Ranges(1, (0.02, 0.08), (0.2, 0.5), (0.5, 2.0), (8, 20), "America/New_York", ("2024-03-10", "2024-11-03"))
HELD_OUT = Ranges(2, (0.015, 0.1), (0.15, 0.6), (0.3, 3.0), (6, 26), "Europe/Berlin", ("2025-03-30", "2025-10-26"))


@dataclass(frozen=True)
class Case:
    """A series. Its last `horizon` values are to be forecast."""

    times: list[datetime]
    values: list[float]
    period: int
    horizon: int


class Generator:
    """Each public method returns a new series."""

    def __init__(self, ranges: Ranges, name: str) -> None:
        self.ranges = ranges
        self.random = random.Random(f"{ranges.seed} {name}")

    def _draw_shape(self, period: int) -> list[float]:
        """The factors of a season: a wave, a busy and a quiet part, or a peak."""
        size, start = self.random.uniform(*self.ranges.amplitude), self.random.randrange(period)
        shapes = [
            [1 + size * math.sin(2 * math.pi * n / period) for n in range(period)],
            [1 - size if n < 0.28 * period else 1 + size / 3 for n in range(period)],
            [1 + 2 * size if n < period / 7 else 1.0 for n in range(period)],
        ]
        shape = [factor * self.random.gauss(1, size / 8) for factor in self.random.choice(shapes)]
        return shape[start:] + shape[:start]

    def _draw_values(self, factors: list[float], growth: float = 0.0) -> list[float]:
        """A wandering level times the factors, with noise that does or does not grow with them."""
        level, noise = 10 ** self.random.uniform(2, 5), self.random.uniform(*self.ranges.noise)
        wander = self.random.uniform(0, 1.5) * noise / math.sqrt(len(factors))
        is_compound, is_relative = self.random.random() < 0.5, self.random.random() < 0.5
        values = []
        for n, factor in enumerate(factors):
            level *= math.exp(self.random.gauss(0, wander))
            age = n / len(factors)
            mean = level * factor * ((1 + growth) ** age if is_compound else 1 + growth * age)
            values.append(max(0.0, self.random.gauss(mean, noise * (mean if is_relative else level))))
        return values

    def _draw_count(self, mean: float) -> float:
        """A Poisson count."""
        count, time = 0, self.random.expovariate(1)
        while time < mean:
            count, time = count + 1, time + self.random.expovariate(1)
        return count

    def _draw_days(self, length: int, growth: float = 0.0) -> Case:
        shape = self._draw_shape(7)
        values = self._draw_values([shape[n % 7] for n in range(length + 14)], growth)
        return Case(list_times(len(values), timedelta(days=1)), values, 7, 14)

    def _scale_value(self, case: Case, index: int, factor: float) -> Case:
        return replace(case, values=[value * factor if n == index else value for n, value in enumerate(case.values)])

    def days(self, growth: float = 0.0) -> Case:
        return self._draw_days(7 * self.random.randint(*self.ranges.weeks) + self.random.randrange(7), growth)

    def months(self) -> Case:
        length, shape = self.random.randint(24, 35) + 12, self._draw_shape(12)
        values = self._draw_values([shape[n % 12] for n in range(length)], self.random.uniform(-0.1, 0.4))
        return Case([datetime(2021 + n // 12, 1 + n % 12, 1, tzinfo=UTC) for n in range(length)], values, 12, 12)

    def few_weeks(self) -> Case:
        return self._draw_days(self.random.randint(14, 20))

    def years_of_days(self) -> Case:
        week, size = self._draw_shape(7), self.random.uniform(*self.ranges.amplitude)
        length, start = self.random.randint(730, 900) + 90, self.random.randrange(365)
        factors = [week[n % 7] * (1 + size * math.sin(2 * math.pi * (start + n) / 365.25)) for n in range(length)]
        return Case(list_times(length, timedelta(days=1)), self._draw_values(factors), 364, 90)

    def bad_day(self) -> Case:
        case = self.days()
        index = len(case.values) - case.horizon - self.random.randint(2, 35)
        return self._scale_value(case, index, self.random.choice([0, 0.001, 0.2, 3, 10]))

    def unfinished_day(self) -> Case:
        case = self.days()
        return self._scale_value(case, len(case.values) - case.horizon - 1, self.random.uniform(0.02, 0.7))

    def growth(self) -> Case:
        return self.days(self.random.uniform(*self.ranges.growth))

    def counts(self) -> Case:
        case, mean, shape = self.days(), 10 ** self.random.uniform(-0.7, 1.5), self._draw_shape(7)
        return replace(case, values=[self._draw_count(mean * shape[n % 7]) for n in range(len(case.values))])

    def weekdays(self) -> Case:
        case = self.days()
        rows = [(time, value) for time, value in zip(case.times, case.values, strict=True) if time.weekday() < 5]
        return Case([time for time, _ in rows], [value for _, value in rows], 5, 10)

    def clock_change(self) -> Case:
        """Hours that end shortly before or after the change."""
        length, shape, zone = 24 * self.random.randint(14, 35), self._draw_shape(24), ZoneInfo(self.ranges.zone)
        change = datetime.fromisoformat(self.random.choice(self.ranges.changes)).replace(tzinfo=UTC)
        start = change + timedelta(hours=self.random.randint(-24, 96) - length)
        times = [start + timedelta(hours=n) for n in range(length + 48)]
        return Case(times, self._draw_values([shape[time.astimezone(zone).hour] for time in times]), 24, 48)

    def constant(self) -> Case:
        """Rare events, of which the short history happens to have none."""
        length, mean = self.random.randint(6, 12), self.random.uniform(0.02, 0.4)
        values = [0.0] * length + [self._draw_count(mean) for _ in range(14)]
        return Case(list_times(len(values), timedelta(days=1)), values, 1, 14)

    def metric(self, period: int, is_growing: bool) -> tuple[Case, float]:
        """600 rows to plant anomalies in, and the standard deviation of their noise."""
        shape = self._draw_shape(period) if period > 1 else [1.0]
        growth = self.random.uniform(*self.ranges.growth) if is_growing else 0.0
        # An outage must be distinguishable from a quiet hour.
        noise = 100 * min(self.random.uniform(*self.ranges.noise), min(shape) / 8)
        values = [self.random.gauss(100 * (1 + growth * n / 600) * shape[n % period], noise) for n in range(600)]
        return Case(list_times(600, timedelta(hours=1 if period == 24 else 24)), values, period, 0), noise


def list_times(count: int, step: timedelta) -> list[datetime]:
    return [datetime(2024, 1, 1, tzinfo=UTC) + n * step for n in range(count)]


TRAITS: dict[str, Callable[[Generator], Case]] = {
    "Days with a weekly season": Generator.days,
    "Two to three years of months": Generator.months,
    "Two to three weeks of days": Generator.few_weeks,
    "Two years of days": Generator.years_of_days,
    "One bad day": Generator.bad_day,
    "An unfinished last day": Generator.unfinished_day,
    "Growth": Generator.growth,
    "Counts": Generator.counts,
    "Weekdays only": Generator.weekdays,
    "A change of the clocks": Generator.clock_change,
    "A few zeros": Generator.constant,
}
# The period of each kind of metric, and whether it grows.
METRICS = {
    "Flat": (1, False),
    "Weekly season": (7, False),
    "Daily season, in hours": (24, False),
    "Growing": (1, True),
    "Growing, with a weekly season": (7, True),
}
