"""DuckDB attaches the database with its postgres extension, and reads and changes tables."""

from functools import partial
from importlib.metadata import files

import duckdb  # type: ignore[import-not-found]
from scenarios import psql, say_tables, step

# The table is large enough to be read in several ranges of ctid.
LARGE = """
CREATE TABLE large AS SELECT n, md5(n::text) || md5((-n)::text) AS digest FROM generate_series(1, 400000) n;
VACUUM ANALYZE large;
"""
STATEMENTS = """
SELECT schema, name, column_names, column_types FROM (SHOW ALL TABLES) WHERE schema IN ('public', 'shop') ORDER BY ALL
FROM p.people ORDER BY id
FROM p.shop.products ORDER BY sku
FROM p.shop.orders WHERE total > 10 ORDER BY id
FROM p.shop.sales ORDER BY id
SELECT id FROM p.people WHERE name = 'Ann'
SELECT id FROM p.people WHERE name >= 'B' ORDER BY id
FROM postgres_query('p', 'SELECT name, tags FROM people') ORDER BY name
SELECT count(*) FROM postgres_scan('', 'shop', 'orders')
SELECT count(*), sum(n), max(digest) FROM p.large
DELETE FROM p.large WHERE n % 1000 = 0
UPDATE p.large SET digest = 'changed' WHERE n % 100 = 1
SELECT count(*), sum(n), count(*) FILTER (digest = 'changed') FROM p.large
CREATE SCHEMA p.duck
CREATE TABLE p.duck.t (id integer PRIMARY KEY, name varchar, price decimal(8, 2), tags varchar[], seen timestamp)
INSERT INTO p.duck.t SELECT n, 'n' || n, n / 4, ['a', NULL], '2024-01-01' FROM range(10) r(n)
UPDATE p.duck.t SET price = price * 2, tags = ['b'] WHERE id < 3
DELETE FROM p.duck.t WHERE id IN (4, 5)
MERGE INTO p.duck.t USING (VALUES (1), (20)) s(id) USING (id) WHEN MATCHED THEN UPDATE SET name = 'merged' \
WHEN NOT MATCHED THEN INSERT (id) VALUES (s.id)
BEGIN; INSERT INTO p.duck.t (id) VALUES (30), (31); UPDATE p.duck.t SET name = 'own' WHERE id >= 30
DELETE FROM p.duck.t WHERE id = 31; COMMIT
BEGIN; DELETE FROM p.duck.t; ROLLBACK
ALTER TABLE p.duck.t ADD COLUMN note varchar
CREATE INDEX by_name ON p.duck.t (name)
CREATE TABLE p.duck.copied AS FROM p.shop.orders
CREATE TABLE p.duck.emptied AS FROM range(2)
DELETE FROM p.duck.emptied
CREATE VIEW p.duck.answer AS SELECT 42 AS n
DROP TABLE p.large
"""

# The extension comes from a wheel, so nothing is downloaded.
connection = duckdb.connect(config={"autoinstall_known_extensions": False})
(extension,) = (file for file in files("duckdb-extension-postgres-scanner") or [] if file.suffix == ".duckdb_extension")
connection.load_extension(str(extension.locate()))


def fetch_rows(sql: str) -> object:
    return connection.execute(sql).fetchall()


psql(LARGE)
connection.execute("ATTACH '' AS p (TYPE postgres)")
for statement in STATEMENTS.strip().splitlines():
    step(statement, partial(fetch_rows, statement))
say_tables("at the end", "duck")
