"""A week of log lines from 40 services, in time order. One message in ten is Chinese."""

from typing import Any

import made
import numpy as np  # type: ignore[import-not-found]
import pyarrow as pa  # type: ignore[import-not-found]

START = int(np.datetime64("2026-03-02", "us").astype(np.int64))
MICROSECONDS = 7 * 86400 * 1_000_000
LEVELS = ["info", "debug", "warn", "error"]
SERVICES = made.words(made.LATIN, 40, 3, 1)
WORDS = made.words(made.LATIN, 2000, 4, 2)
CHINESE_WORDS = made.words(made.CHINESE, 500, 4, 3)
FAILURES = ["Connection reset by peer", "Timeout waiting for lock", "Disk quota exceeded", "Invalid TOKEN signature"]
TRACE_LINES = 8

CREATE = """CREATE TABLE logs (
    id bigint NOT NULL, logged_at timestamp NOT NULL, service text NOT NULL, level text NOT NULL,
    trace_id text NOT NULL, message text NOT NULL
);
"""
CLICKHOUSE_CREATE = """CREATE TABLE logs (
    id Int64, logged_at DateTime64(6, 'UTC'), service LowCardinality(String), level LowCardinality(String),
    trace_id String, message String
) ENGINE = MergeTree ORDER BY logged_at"""


def build_trace_ids(ids: Any) -> Any:
    return made.number(made.positive(made.mix(ids // TRACE_LINES, 4)))


def generate_messages(rng: Any, is_error: Any) -> Any:
    count = len(is_error)

    def pick(vocabulary: list[str]) -> Any:
        return made.take(vocabulary, made.skewed(rng.random(count), len(vocabulary)))

    def draw(end: int) -> Any:
        return made.number(rng.integers(0, end, count))

    path = made.joined("/api/", pick(WORDS[:60]), "/", draw(100_000))
    outcome = made.joined(" status=", pick(["200", "201", "304", "404", "500"]), " took=", draw(3000), "ms")
    client = made.joined(" from 10.", draw(4), ".", draw(256), ".", draw(256), " user=", pick(WORDS))
    request = made.joined(pick(["GET ", "POST ", "PUT "]), path, outcome, client)
    chinese = made.joined(
        "用户", draw(100_000), pick(CHINESE_WORDS), "，", pick(CHINESE_WORDS), " OrderID=", draw(10**9)
    )
    failure = made.joined(pick(FAILURES), " in ", pick(WORDS), ".rs:", draw(900), " while serving ", path, client)
    return made.when(is_error, failure, made.when(rng.random(count) < 0.1, chinese, request))


def generate_chunk(first: int, count: int, rows: int) -> pa.Table:
    rng, ids = np.random.default_rng([made.SEED, first]), np.arange(first, first + count)
    levels = made.skewed(rng.random(count), len(LEVELS), 6.0)
    columns = {
        "id": ids,
        "logged_at": pa.array(START + ids * (MICROSECONDS // rows)).cast(pa.timestamp("us")),
        "service": made.take(SERVICES, made.skewed(rng.random(count), len(SERVICES))),
        "level": made.take(LEVELS, levels),
        "trace_id": build_trace_ids(ids),
        "message": generate_messages(rng, levels == LEVELS.index("error")),
    }
    return pa.table(columns)


if __name__ == "__main__":
    made.write_chunks(generate_chunk)
