"""Dumps of PostgreSQL 18 load with that version's own programs."""

import os
import subprocess

from databases import Postgres18
from harness import ServerTest

SCHEMA = """
CREATE SCHEMA shop;
CREATE EXTENSION citext;
CREATE EXTENSION pg_trgm;
CREATE COLLATION shop.pinyin (provider = icu, locale = 'zh');
CREATE DOMAIN shop.amount AS numeric(10,2) NOT NULL CHECK (VALUE >= 0);
CREATE TYPE shop.address AS (street text, zip int);
COMMENT ON COLUMN shop.address.zip IS 'without the country';
CREATE TABLE shop.clients (
  id bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY, name text COLLATE shop.pinyin NOT NULL, email citext UNIQUE,
  home shop.address
);
-- Its NOT NULL constraints keep their names, so the dump spells those out.
ALTER TABLE shop.clients RENAME TO customers;
CREATE INDEX ON shop.customers USING gin (name gin_trgm_ops);
CREATE TABLE shop.orders (
  day date NOT NULL, customer bigint NOT NULL REFERENCES shop.customers ON DELETE CASCADE, total shop.amount,
  PRIMARY KEY (day, customer)
) PARTITION BY RANGE (day);
CREATE TABLE shop.orders_2026 PARTITION OF shop.orders FOR VALUES FROM ('2026-01-01') TO ('2027-01-01');
CREATE TABLE shop.other_orders PARTITION OF shop.orders DEFAULT;
CREATE STATISTICS shop.habits (ndistinct) ON customer, (extract(dow FROM day)) FROM shop.orders_2026;
ALTER STATISTICS shop.habits SET STATISTICS 200;
COMMENT ON STATISTICS shop.habits IS 'for the weekly report';
CREATE VIEW shop.spending AS
  SELECT c.name, sum(o.total) FROM shop.customers c JOIN shop.orders o ON o.customer = c.id GROUP BY c.id;
INSERT INTO shop.customers (name, email, home)
  VALUES ('张伟', 'Z@example.com', ('Nanjing Road', 200001)), ('李娜', NULL, NULL), ('王芳', NULL, NULL);
INSERT INTO shop.orders VALUES ('2026-03-01', 1, 10), ('2025-03-01', 1, 5), ('2026-04-01', 2, 7);
CREATE MATERIALIZED VIEW shop.daily AS SELECT day, count(*) FROM shop.orders GROUP BY 1;
"""
QUERIES = [
    "SELECT * FROM shop.customers ORDER BY name",
    "SELECT * FROM shop.spending ORDER BY name",
    "SELECT * FROM shop.daily ORDER BY day",
    "SELECT * FROM shop.other_orders",
]


class Version18(ServerTest):
    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.source = Postgres18()
        cls.addClassCleanup(cls.source.close)
        cls.source.run(SCHEMA)

    def setUp(self):
        super().setUp()
        self.db.run("CREATE ROLE postgres")
        self.db.run(f'ALTER TENANT "{self.tenant}" SET enforce_foreign_keys = on')

    def run_program(self, port, user, program, *arguments, script=None):
        address = {"PGHOST": "127.0.0.1", "PGPORT": str(port), "PGUSER": user}
        command = [self.source.bin / program, *arguments]
        done = subprocess.run(command, env=os.environ | address, input=script, capture_output=True, check=False)
        self.assertEqual(done.returncode, 0, done.stderr.decode())
        return done.stdout

    def take_dump(self, *options):
        return self.run_program(self.source.port, "postgres", "pg_dump", *options, "postgres")

    def restore_dump(self, program, *options, script=None):
        self.run_program(self.server.port, "sightline", program, "--dbname", self.tenant, *options, script=script)

    def check_restored(self):
        for sql in QUERIES:
            self.assertEqual(self.db.run(sql), self.source.run(sql))
        self.assertRegex(self.db.error("INSERT INTO shop.orders VALUES ('2026-05-01', 9, 1)"), "^23503 ")
        self.assertRegex(self.db.error("INSERT INTO shop.customers (email) VALUES ('a@example.com')"), "^23502 ")

    def test_a_script_loads_without_an_error(self):
        self.restore_dump("psql", "-XqvON_ERROR_STOP=1", script=self.take_dump())
        self.check_restored()

    def test_an_archive_loads_in_one_transaction(self):
        self.restore_dump("pg_restore", "--single-transaction", script=self.take_dump("--format=custom"))
        self.check_restored()

    def test_an_archive_loads_in_parallel(self):
        archive = self.server.files / "postgres.dump"
        self.take_dump("--format=custom", "--file", archive)
        self.restore_dump("pg_restore", "--exit-on-error", "--jobs=4", archive)
        self.check_restored()
