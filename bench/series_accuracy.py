"""Scores `forecast` and `detect_anomalies`, with their defaults, on generated series that they were not tuned on."""

from dataclasses import replace
from statistics import fmean
from typing import Any, TypeAlias

import psycopg  # type: ignore[import-not-found]
from business_series import HELD_OUT, METRICS, TRAITS, Case, Generator
from common import SCALE, Server

SERIES = max(5, int(200 * SCALE))
Connection: TypeAlias = psycopg.Connection[tuple[Any, ...]]


def load_cases(connection: Connection, cases: list[Case], zone: str = "UTC") -> None:
    connection.execute("SELECT set_config('TimeZone', %s, false)", [zone])
    connection.execute("DROP TABLE IF EXISTS cases")
    connection.execute("CREATE TABLE cases (k int, at timestamptz, y double precision)")
    with connection.cursor() as cursor, cursor.copy("COPY cases FROM STDIN") as copy:
        for key, case in enumerate(cases):
            for time, value in zip(case.times, case.values, strict=True):
                copy.write_row((key, time, value))


def score_trait(connection: Connection, cases: list[Case]) -> tuple[float, float]:
    """The mean error as a multiple of that of repeating the last season, and the share inside the interval."""
    horizon, period = cases[0].horizon, cases[0].period
    load_cases(connection, cases, HELD_OUT.zone if period == 24 else "UTC")
    rows = connection.execute(
        "SELECT series, avg(abs(forecast - actual)), avg((actual BETWEEN lower_bound AND upper_bound)::int)::float8 "
        "FROM forecast((TABLE cases), at, y, k, backtest => %s) GROUP BY 1 ORDER BY 1",
        [horizon],
    ).fetchall()
    ours = naive = 0.0
    for case, (_, error, _) in zip(cases, rows, strict=True):
        # Each series counts in units of its own size.
        size = fmean(case.values) or 1
        season, future = case.values[-horizon - period : -horizon], case.values[-horizon:]
        naive += fmean(abs(value - season[n % period]) for n, value in enumerate(future)) / size
        ours += error / size
    return ours / naive, fmean(coverage for _, _, coverage in rows)


def score_forecasts() -> None:
    print(f"{SERIES} series each. Limits: an error of at most 1 times the last season's; 90 to 98 % in the interval")
    with Server() as server, server.connect() as connection:
        for name, draw in TRAITS.items():
            generator = Generator(HELD_OUT, name)
            ratio, coverage = score_trait(connection, [draw(generator) for _ in range(SERIES)])
            verdict = "met" if ratio <= 1 and 0.9 <= coverage <= 0.98 else "MISSED"
            print(f"{name:30} error {ratio:.2f}, interval {coverage:.1%}: {verdict}", flush=True)


def find_anomalies(connection: Connection, cases: list[Case]) -> list[set[int]]:
    """The indexes of the flagged rows of each series."""
    load_cases(connection, cases)
    found: list[set[int]] = [set() for _ in cases]
    sql = "SELECT series, ts FROM detect_anomalies((TABLE cases), at, y, k) WHERE is_anomaly"
    for key, time in connection.execute(sql):
        found[key].add(cases[key].times.index(time))
    return found


def score_metric(connection: Connection, generator: Generator, period: int, is_growing: bool) -> list[float]:
    """The shares of first outages, second outages and spikes that are found, and of other rows that are flagged."""
    cases, events = [], []
    for _ in range(SERIES):
        case, noise = generator.metric(period, is_growing)
        first, second, spike = generator.random.sample(range(60, len(case.values)), 3)
        first, second = sorted([first, second])
        cases.append(replace(case, values=[0 if n in (first, second) else y for n, y in enumerate(case.values)]))
        cases.append(replace(case, values=[y + 6 * noise if n == spike else y for n, y in enumerate(case.values)]))
        events.append((first, second, spike))
    found = find_anomalies(connection, cases)
    scored = len(cases[0].values) - 50 - 2
    scores = [
        (first in outages, second in outages, spike in spikes, len(outages - {first, second}) / scored)
        for (first, second, spike), outages, spikes in zip(events, found[::2], found[1::2], strict=True)
    ]
    return [fmean(column) for column in zip(*scores, strict=True)]


def score_anomalies() -> None:
    print(f"{SERIES} series each. Limits: 95 % of outages found; false alarms in at most 0.5 % of rows")
    with Server() as server, server.connect() as connection:
        for name, (period, is_growing) in METRICS.items():
            first, second, spikes, alarms = score_metric(connection, Generator(HELD_OUT, name), period, is_growing)
            verdict = "met" if min(first, second) >= 0.95 and alarms <= 0.005 else "MISSED"
            print(
                f"{name:30} outages {first:.1%}, second outages {second:.1%}, spikes of 6 σ {spikes:.1%}, "
                f"false alarms {alarms:.3%}: {verdict}",
                flush=True,
            )
