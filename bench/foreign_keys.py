"""COPY into a table with two enforced foreign keys, and a cascading delete, beside PostgreSQL 15."""

import statistics
import time
from contextlib import closing
from typing import Any

from common import SCALE, copy_in, load
from engines import Sightline, verdict
from ingest import SETTINGS
from postgres import Postgres

ROWS = int(5_000_000 * SCALE)
CUSTOMERS = max(1, ROWS // 10)
PRODUCTS = max(1, ROWS // 100)
PIECE_ROWS = 20_000
ROUNDS = 3
TABLES = f"""
DROP TABLE IF EXISTS sales, customers, products;
CREATE TABLE customers (id bigint PRIMARY KEY);
CREATE TABLE products (code text PRIMARY KEY);
INSERT INTO customers SELECT generate_series(0, {CUSTOMERS - 1});
INSERT INTO products SELECT 'sku-' || n FROM generate_series(0, {PRODUCTS - 1}) n;
CREATE TABLE sales (
  id bigint, customer bigint REFERENCES customers ON DELETE CASCADE, product text REFERENCES products, quantity int
);
ANALYZE customers, products
"""


def build_piece(start: int) -> bytes:
    numbers = range(start, min(ROWS, start + PIECE_ROWS))
    return "".join(f"{n},{n * 7919 % CUSTOMERS},sku-{n * 104729 % PRODUCTS},{n % 9}\n" for n in numbers).encode()


def measure_round(connection: Any, pieces: list[bytes]) -> tuple[float, float, object]:
    """Returns the seconds of the COPY and of the delete, and a summary of the rows that are left."""
    connection.execute(TABLES)
    copy_seconds = copy_in(connection, "COPY sales FROM STDIN (FORMAT csv)", pieces)
    # Without it PostgreSQL scans the table for each deleted customer.
    connection.execute("CREATE INDEX ON sales (customer); ANALYZE sales")
    start = time.perf_counter()
    connection.execute("DELETE FROM customers WHERE id % 100 = 0")
    delete_seconds = time.perf_counter() - start
    return copy_seconds, delete_seconds, connection.execute("SELECT count(*), sum(id) FROM sales").fetchone()


def compare_servers(ours: Any, theirs: Any) -> None:
    ours.execute("SET enforce_foreign_keys = on")
    pieces = [build_piece(start) for start in range(0, ROWS, PIECE_ROWS)]
    copies, deletes = [], []
    for _ in range(ROUNDS):
        (copy, delete, rows), (peer_copy, peer_delete, peer_rows) = (measure_round(c, pieces) for c in (ours, theirs))
        if rows != peer_rows:
            raise SystemExit(f"bench: the tables differ: {rows} and {peer_rows}")
        print(
            f"COPY {copy:.2f} s to {peer_copy:.2f} s, delete {delete:.3f} s to {peer_delete:.3f} s; {load()}",
            flush=True,
        )
        copies.append(copy / peer_copy)
        deletes.append(delete / peer_delete)
    verdict(f"COPY of {ROWS} rows with two foreign keys, time to PostgreSQL", statistics.median(copies), 0.5)
    print(f"cascading delete of one customer in 100, time to PostgreSQL: {statistics.median(deletes):.2f}")


def main() -> None:
    ours = Sightline()
    try:
        with Postgres(**SETTINGS) as postgres, closing(ours.server.connect()) as connection:
            compare_servers(connection, postgres.connect())
    finally:
        ours.stop()


if __name__ == "__main__":
    main()
