"""Thirty days of a shop's events in time order, with a hundred events for each user on average."""

import sys
from pathlib import Path

import made
import numpy as np  # type: ignore[import-not-found]
import pyarrow as pa  # type: ignore[import-not-found]

START = int(np.datetime64("2026-01-01", "s").astype(np.int64))
SECONDS = 30 * 86400
EVENTS_PER_USER = 100
SHARES = {"view": 0.60, "click": 0.25, "cart": 0.10, "buy": 0.04, "rate": 0.01}

CREATE = "CREATE TABLE events (user_id bigint NOT NULL, at timestamp NOT NULL, kind text NOT NULL);\n"


def generate_chunk(first: int, count: int, rows: int) -> pa.Table:
    rng = np.random.default_rng([made.SEED, first])
    seconds = START + (np.arange(first, first + count) * (SECONDS / rows)).astype(np.int64)
    columns = {
        "user_id": rng.integers(max(1, rows // EVENTS_PER_USER), size=count),
        "at": pa.array(seconds * 1_000_000).cast(pa.timestamp("us")),
        "kind": made.take(list(SHARES), rng.choice(len(SHARES), count, p=list(SHARES.values()))),
    }
    return pa.table(columns)


def main() -> None:
    path, rows = Path(sys.argv[1]), int(sys.argv[2])
    firsts = range(0, rows, made.CHUNK_ROWS)
    chunks = (generate_chunk(first, min(made.CHUNK_ROWS, rows - first), rows) for first in firsts)
    made.write(path, generate_chunk(0, 1, rows).schema, chunks)


if __name__ == "__main__":
    main()
