"""Joins of 110,000 readings and 30,000 intervals on inequalities, beside PostgreSQL 15 with indexes on the bounds."""

import statistics
from contextlib import closing
from functools import partial
from typing import Any

import answers
from common import HERE, ROUNDS, SCALE, best, load
from engines import Sightline, chosen, verdict
from postgres import Postgres

READINGS, SHIFTS = int(110_000 * SCALE), int(30_000 * SCALE)
SECONDS = 300 * SHIFTS
SETUP = f"""
CREATE TABLE readings AS
SELECT n AS id, n % 20 AS site, n::bigint * 7919 % {SECONDS} AS address,
       timestamp '2026-01-01' + n::bigint * 104729 % {SECONDS} * interval '1 second' AS taken_at
FROM generate_series(1, {READINGS}) n;
CREATE TABLE shifts AS
SELECT n AS id, n % 20 AS site, n * 300::bigint AS first_address, n * 300::bigint + 249 AS last_address,
       timestamp '2026-01-01' + n * interval '300 seconds' AS started_at,
       timestamp '2026-01-01' + (n * 300 + 60 + n * 37 % 900) * interval '1 second' AS ended_at
FROM generate_series(1, {SHIFTS}) n;
CREATE INDEX ON readings (taken_at);
CREATE INDEX ON readings (address);
CREATE INDEX ON shifts (started_at);
ANALYZE
"""


def fetch_rows(connection: Any, sql: str) -> Any:
    return connection.execute(sql, prepare=False).fetchall()


def compare_servers(ours: Any, theirs: Any, setup: str, name: str) -> list[float]:
    for connection in (ours, theirs):
        for statement in setup.split(";\n"):
            connection.execute(statement)
    ratios = []
    for number, query in chosen(answers.read(HERE / name / "queries.sql", {})).items():
        runs = [partial(fetch_rows, connection, query.text) for connection in (ours, theirs)]
        if not answers.equal(runs[0](), runs[1]()):
            raise SystemExit(f"bench: the answers to q{number} differ")
        rounds = [[best(run) for run in runs] for _ in range(ROUNDS)]
        own, peer = (statistics.median(times) for times in zip(*rounds, strict=True))
        print(f"q{number}: {own * 1000:.1f} ms to {peer * 1000:.1f} ms, {own / peer:.2f}; {load()}", flush=True)
        ratios.append(own / peer)
    return ratios


def compare_with_postgres(setup: str, name: str) -> list[float]:
    """Returns the ratio of each query in the folder `name`."""
    ours = Sightline()
    try:
        with Postgres() as postgres, closing(postgres.connect()) as connection:
            return compare_servers(ours.connection, connection, setup, name)
    finally:
        ours.stop()


if __name__ == "__main__":
    verdict("the worst range join to PostgreSQL", max(compare_with_postgres(SETUP, "ranges")), 0.3)
