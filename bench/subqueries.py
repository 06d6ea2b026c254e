"""Subqueries that each of 500,000 rows asks and that do not become joins, beside PostgreSQL 15 with indexes."""

from common import SCALE
from engines import verdict
from ranges import compare_with_postgres

EVENTS, ORDERS, CUSTOMERS = (int(rows * SCALE) for rows in (500_000, 200_000, 50_000))
SETUP = f"""
CREATE TABLE events AS
SELECT n AS id, n::bigint * 7919 % {2 * ORDERS} AS order_id, n % {CUSTOMERS} AS customer, n % 1009 AS amount
FROM generate_series(1, {EVENTS}) n;
CREATE TABLE orders AS
SELECT n AS id, n * 31 % {CUSTOMERS} AS customer, n * 37 % 997 AS total FROM generate_series(1, {ORDERS}) n;
CREATE INDEX ON orders (id);
CREATE INDEX ON orders (customer);
ANALYZE
"""

if __name__ == "__main__":
    verdict("the worst subquery to PostgreSQL", max(compare_with_postgres(SETUP, "subqueries")), 1)
