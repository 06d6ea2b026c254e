"""Three years of orders, roughly in time order, with the times at which they were shipped."""

import made
import numpy as np  # type: ignore[import-not-found]
import pyarrow as pa  # type: ignore[import-not-found]

START = int(np.datetime64("2024-01-01", "us").astype(np.int64))
HOUR_US = 3600 * 1_000_000
MICROSECONDS = 3 * 365 * 24 * HOUR_US
STORES = 200
CHANNELS = ["web", "app", "store", "小程序"]

CREATE = """CREATE TABLE orders (
    id bigint NOT NULL, ordered_at timestamp NOT NULL, shipped_at timestamp, due_on date NOT NULL,
    store integer NOT NULL, customer bigint NOT NULL, channel text NOT NULL, quantity integer NOT NULL,
    amount numeric(12,2) NOT NULL, cost numeric NOT NULL
);
"""


def generate_chunk(first: int, count: int, rows: int) -> pa.Table:
    rng, ids = np.random.default_rng([made.SEED, first]), np.arange(first, first + count)
    ordered = START + ids * (MICROSECONDS // rows) + rng.integers(0, HOUR_US, count)
    shipped = ordered + (rng.lognormal(3.0, 1.0, count) * HOUR_US).astype(np.int64)
    amount = np.round(rng.lognormal(4.0, 1.0, count), 2)
    due = (ordered // (24 * HOUR_US) + rng.integers(7, 60, count)).astype(np.int32)
    columns = {
        "id": ids,
        "ordered_at": pa.array(ordered).cast(pa.timestamp("us")),
        "shipped_at": pa.array(shipped, mask=rng.random(count) < 0.05).cast(pa.timestamp("us")),
        "due_on": pa.array(due).cast(pa.date32()),
        "store": rng.integers(0, STORES, count).astype(np.int32),
        "customer": made.skewed(rng.random(count), 100_000),
        "channel": made.take(CHANNELS, made.skewed(rng.random(count), len(CHANNELS))),
        "quantity": (1 + made.skewed(rng.random(count), 10)).astype(np.int32),
        "amount": pa.array(amount).cast(pa.decimal128(12, 2)),
        "cost": pa.array(np.round(amount * rng.uniform(0.4, 0.9, count), 3)).cast(pa.decimal128(13, 3)),
    }
    return pa.table(columns)


if __name__ == "__main__":
    made.write_chunks(generate_chunk)
