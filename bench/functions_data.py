"""A column for each kind of argument. Nearly all values are distinct, so that no result can be reused."""

import made
import numpy as np  # type: ignore[import-not-found]
import pyarrow as pa  # type: ignore[import-not-found]

START = int(np.datetime64("2024-01-01", "us").astype(np.int64))
DAY_US = 86400 * 1_000_000
WORDS = made.words(made.LATIN, 5000, 4, 1)
CHINESE_WORDS = made.words(made.CHINESE, 2000, 4, 2)

CREATE = """CREATE TABLE samples (
    i integer, big bigint, x double precision, price numeric(12,2), n numeric, t timestamp, later timestamp, d date,
    s text, zh text, digits text, stamp text, doc jsonb
);
"""


def generate_chunk(first: int, count: int, rows: int) -> pa.Table:
    rng = np.random.default_rng([made.SEED, first])
    words, chinese = ([made.take(w, rng.integers(0, len(w), count)) for _ in range(3)] for w in (WORDS, CHINESE_WORDS))
    numbers, times = rng.integers(1, 1_000_000, count), START + rng.integers(0, 1000 * DAY_US, count)
    digits = made.number(numbers)
    members = ['{"n": ', digits, ', "tags": ["a", "', words[0], '"], "user": {"name": "', words[1], '"}}']
    columns = {
        "i": pa.array(numbers.astype(np.int32), mask=rng.random(count) < 0.01),
        "big": rng.integers(0, 10**15, count),
        "x": rng.uniform(0.001, 0.999, count),
        "price": pa.array(np.round(rng.uniform(1, 5000, count), 2)).cast(pa.decimal128(12, 2)),
        "n": pa.array(np.round(rng.uniform(1, 5000, count), 3)).cast(pa.decimal128(13, 3)),
        "t": pa.array(times).cast(pa.timestamp("us")),
        "later": pa.array(times + rng.integers(0, 20 * DAY_US, count)).cast(pa.timestamp("us")),
        "d": pa.array((times // DAY_US).astype(np.int32)).cast(pa.date32()),
        "s": made.joined(" /", words[0], "/", words[1], "?Id=", digits, "&Q=", words[2], " "),
        "zh": made.joined(chinese[0], "，", chinese[1], " No.", digits, chinese[2]),
        "digits": digits,
        "stamp": pa.array(times // 1_000_000).cast(pa.timestamp("s")).cast(pa.string()),
        "doc": made.joined(*members),
    }
    return pa.table(columns)


if __name__ == "__main__":
    made.write_chunks(generate_chunk)
