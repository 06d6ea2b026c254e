"""Long statements of the kinds that BI tools and ORMs generate, beside PostgreSQL 15.

The table is small, so the time is that of parsing and planning. Each run has one more item than the one before, so no
engine can reuse a plan. All answers are compared."""

import statistics
import time
from collections.abc import Callable
from typing import Any

import answers
from common import ROUNDS, SCALE, Server, load
from engines import verdict
from postgres import Postgres

LIMIT = 3
TABLE = """CREATE TABLE t AS SELECT i AS id, i % 50 AS a, i % 37 AS b, 'name ' || i AS name
FROM generate_series(1, 1000) AS g(i)"""


def repeat(count: int, item: str, separator: str = ", ") -> str:
    return separator.join(item.format(i=i) for i in range(count))


# By name: the number of items, and the statement with that many.
STATEMENTS: dict[str, tuple[int, Callable[[int], str]]] = {
    "ORed conditions": (2000, lambda n: f"SELECT count(*) FROM t WHERE {repeat(n, '(id = {i} AND a < {i})', ' OR ')}"),
    "ORed equalities": (2000, lambda n: f"SELECT count(*) FROM t WHERE {repeat(n, 'id = {i}0', ' OR ')}"),
    "aggregates": (1000, lambda n: f"SELECT {repeat(n, 'sum(CASE WHEN id > {i} THEN a ELSE b END)')} FROM t"),
    "IN list": (100_000, lambda n: f"SELECT count(*) FROM t WHERE id IN ({repeat(n, '{i}0')})"),
    "VALUES rows": (
        100_000,
        lambda n: "SELECT count(*), sum(k), max(s) FROM (VALUES " + repeat(n, "({i}, 'v{i}')") + ") AS v(k, s)",
    ),
    "UNION ALL": (1000, lambda n: repeat(n, "SELECT {i} AS n, name FROM t WHERE id = {i}", " UNION ALL ")),
}


def time_query(connection: Any, sql: str) -> tuple[float, list[Any]]:
    start = time.perf_counter()
    rows = connection.execute(sql).fetchall()
    return time.perf_counter() - start, rows


def measure(ours: Any, theirs: Any, name: str) -> None:
    full_count, write_statement = STATEMENTS[name]
    count = max(2, int(full_count * min(SCALE, 1)))
    our_times, their_times = [], []
    for number in range(3 * ROUNDS):
        sql = write_statement(count + number)
        their_time, expected = time_query(theirs, sql)
        try:
            our_time, rows = time_query(ours, sql)
        except ours.Error as error:
            print(f"limit of {count} {name}: MISSED, the statement failed: {error}", flush=True)
            return
        if not answers.equal(rows, expected):
            raise SystemExit(f"bench: the answers to {count + number} {name} differ")
        our_times.append(our_time)
        their_times.append(their_time)
    our_time, their_time = statistics.median(our_times), statistics.median(their_times)
    print(f"{count} {name}: sightline {our_time * 1000:.0f} ms, PostgreSQL {their_time * 1000:.0f} ms; {load()}")
    verdict(f"of {name} to PostgreSQL", our_time / their_time, LIMIT)


def measure_growth(ours: Any, theirs: Any) -> None:
    """Ten times as many conditions with an expression, which are not packed, should take ten times as long."""
    times: dict[int, list[float]] = {200: [], 2000: []}
    for number in range(3 * ROUNDS):
        for count, taken in times.items():
            sql = f"SELECT count(*) FROM t WHERE {repeat(count + number, '(a = {i} AND b + 1 > {i})', ' OR ')}"
            seconds, rows = time_query(ours, sql)
            if rows != theirs.execute(sql).fetchall():
                raise SystemExit(f"bench: the answers to {count + number} ORed pairs differ")
            taken.append(seconds / (count + number) * count)
    few, many = (statistics.median(taken) for taken in times.values())
    print(f"ORed pairs with an expression: 200 in {few * 1000:.0f} ms, 2000 in {many * 1000:.0f} ms; {load()}")
    verdict("of 2000 ORed pairs to 200", many / few, 10)


def main() -> None:
    with Postgres() as postgres, Server() as server, postgres.connect() as theirs, server.connect() as ours:
        for connection in (ours, theirs):
            connection.execute(TABLE)
            connection.execute("ANALYZE t")
        for name in STATEMENTS:
            measure(ours, theirs, name)
        measure_growth(ours, theirs)


if __name__ == "__main__":
    main()
