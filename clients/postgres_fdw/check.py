"""A real PostgreSQL whose foreign tables are those of the server under test: it reads them, and writes them."""

import os

from scenarios import psql, step

SETUP = """
CREATE EXTENSION postgres_fdw;
CREATE SERVER far FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '{PGHOST}', port '{PGPORT}', dbname '{PGDATABASE}', fetch_size '2');
CREATE USER MAPPING FOR CURRENT_USER SERVER far OPTIONS (user '{PGUSER}');
CREATE SCHEMA shop;
CREATE TYPE mood AS ENUM ('sad', 'ok', 'happy');
CREATE DOMAIN shop.price AS numeric(10,2);
CREATE TABLE near AS SELECT 1 AS id;
"""
JOIN = "SELECT p.name, o.total FROM people p LEFT JOIN shop.orders o ON o.person = p.id ORDER BY 1, 2"
STEPS = {
    "import": "IMPORT FOREIGN SCHEMA shop FROM SERVER far INTO shop",
    "import some": 'IMPORT FOREIGN SCHEMA public LIMIT TO (people, "Mixed Case") FROM SERVER far INTO public',
    "imported": r"\d shop.*",
    "read": "SELECT * FROM people ORDER BY id; SELECT * FROM shop.sales ORDER BY id",
    "filter": "SELECT id FROM shop.orders WHERE total > 10 AND person IN (1, 2) AND sku LIKE 'A%' ORDER BY placed DESC LIMIT 2",
    "aggregate": "SELECT person, sum(total), count(*) FILTER (WHERE note IS NULL) FROM shop.orders GROUP BY 1 HAVING count(*) > 0 ORDER BY 1",
    "join": JOIN,
    "parameter": "SELECT (SELECT name FROM people p WHERE p.id = near.id) FROM near",
    "scan again": "SELECT (SELECT count(*) FROM people WHERE id + 0 * random() > n) FROM generate_series(1, 2) AS n",
    "lock": "SELECT name FROM people WHERE id = 1 FOR UPDATE",
    "estimates": f"BEGIN; ALTER SERVER far OPTIONS (use_remote_estimate 'true'); {JOIN}; SELECT name FROM near JOIN people USING (id); ROLLBACK",
    "analyze": "ANALYZE people; SELECT reltuples FROM pg_class WHERE relname = 'people'",
    "insert": "INSERT INTO people (id, name, feels, tags) VALUES (10, 'Eve', 'sad', '{x}') RETURNING *",
    "insert or not": "INSERT INTO people (id, name) VALUES (10, 'Eve') ON CONFLICT DO NOTHING",
    "insert batches": "ALTER SERVER far OPTIONS (batch_size '3'); INSERT INTO people (id, name) SELECT n, 'No. ' || n FROM generate_series(20, 24) AS n",
    "copy": "COPY people (id, name) FROM STDIN;\n30\tMax\n\\.\n",
    "update": "UPDATE people SET height = 2 WHERE id = 10 RETURNING name",
    "update by a join": "UPDATE shop.orders o SET note = p.name FROM people p WHERE p.id = o.person",
    "delete": "DELETE FROM people WHERE id > 22",
    "savepoint": "BEGIN; DELETE FROM people WHERE id = 20; SAVEPOINT s; DELETE FROM people WHERE id = 21; ROLLBACK TO s; COMMIT",
    "error": "INSERT INTO people (id, name) VALUES (1, 'Twin')",
    "truncate": 'TRUNCATE "Mixed Case"',
    "written": "SELECT id, name, height FROM people ORDER BY id",
    "update row by row": "UPDATE people p SET height = 1 FROM near WHERE near.id = p.id",
    "delete row by row": "DELETE FROM shop.orders o USING near WHERE near.id = o.id",
}


def peer(script, database="federated"):
    return psql(script, "-p", os.environ["SIGHTLINE_PEER_PORT"], "-d", database)


peer("CREATE DATABASE federated", "postgres")
try:
    peer(SETUP.format(**os.environ))
    for name, script in STEPS.items():
        step(name, lambda: peer(script))
finally:
    peer("DROP DATABASE federated WITH (FORCE)", "postgres")
