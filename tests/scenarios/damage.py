"""A table whose query reads all of its part, and ways to damage the file."""

import os
import random

from harness import SOAK

ROWS = 20_000
FLIPS = 1000 if SOAK else 12
UNCACHED = {"column_cache_size": 0, "result_cache_size": 0}
TOTAL = str(sum(n + n**4 % 1000000007 for n in range(1, ROWS + 1)))
RANDOM = random.Random(os.environ.get("SIGHTLINE_TEST_SEED", "0"))


def create_table(run, table):
    """Returns the path of its only part."""
    run(
        f"CREATE TABLE IF NOT EXISTS {table} AS SELECT g::bigint AS id, g::bigint * g * g * g % 1000000007 AS x"
        f" FROM generate_series(1, {ROWS}) g"
    )
    run(f"OPTIMIZE TABLE {table}")
    return run(f"SELECT path FROM sys.parts WHERE table_name = '{table}'")


def select_total(table):
    return f"SELECT sum(id + x) FROM {table} WHERE x + random() >= 0"


def flip_bit(content, offset=None):
    """Flips a bit at a random place, unless one is given."""
    changed = bytearray(content)
    changed[RANDOM.randrange(len(content)) if offset is None else offset] ^= 1 << RANDOM.randrange(8)
    return bytes(changed)


def overwrite(file, content):
    """Unlike `write_bytes`, it never lets the server see a short file."""
    with file.open("r+b") as output:
        output.write(content)
