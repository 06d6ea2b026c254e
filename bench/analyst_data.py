"""Sales of a year, roughly in time order, with keys of 100, 10,000 and 100,000 values."""

import made
import numpy as np  # type: ignore[import-not-found]
import pyarrow as pa  # type: ignore[import-not-found]

START = int(np.datetime64("2026-01-01", "us").astype(np.int64))
MICROSECONDS = 365 * 86400 * 1_000_000
# A sale is recorded up to this many rows late. The times are distinct, so that every order has one answer.
DELAY_ROWS = 50_000
CHANNELS = ["web", "app", "store", "phone", "partner"]
CITIES = made.words(made.LATIN, 300, 4, 1)

CREATE = """CREATE TABLE sales (
    id bigint NOT NULL, sold_at timestamp NOT NULL, store integer NOT NULL, product integer NOT NULL,
    customer bigint NOT NULL, quantity integer NOT NULL, price double precision NOT NULL, discount double precision,
    amount numeric(12,2) NOT NULL, channel text NOT NULL, city text NOT NULL
);
"""


def generate_chunk(first: int, count: int, rows: int) -> pa.Table:
    rng = np.random.default_rng([made.SEED, first])
    ids = np.arange(first, first + count)
    turns = first + np.argsort(ids + rng.integers(0, DELAY_ROWS, count), kind="stable")
    quantity = 1 + made.skewed(rng.random(count), 20)
    price = np.round(rng.lognormal(3.0, 1.0, count), 2)
    columns = {
        "id": ids,
        "sold_at": pa.array(START + turns * (MICROSECONDS // rows)).cast(pa.timestamp("us")),
        "store": rng.integers(0, 100, count).astype(np.int32),
        "product": rng.integers(0, 10_000, count).astype(np.int32),
        "customer": made.positive(made.mix(rng.integers(0, 100_000, count), 1)),
        "quantity": quantity.astype(np.int32),
        "price": price,
        "discount": pa.array(rng.random(count) * quantity / 40, mask=rng.random(count) < 0.2),
        "amount": pa.array(np.round(price * quantity, 2)).cast(pa.decimal128(12, 2)),
        "channel": made.take(CHANNELS, made.skewed(rng.random(count), len(CHANNELS))),
        "city": made.take(CITIES, made.skewed(rng.random(count), len(CITIES))),
    }
    return pa.table(columns)


if __name__ == "__main__":
    made.write_chunks(generate_chunk)
