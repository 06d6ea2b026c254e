"""PostgreSQL's partitioned tables with its own programs, and with the features that read or protect a table."""

from pathlib import Path

from harness import ServerTest, wait_for
from test_dumps import restore_script, run_program

DUMP = Path(__file__).with_name("partitions_dump.sql").read_text()
ORDERS = "SELECT tableoid::regclass, id, region, total FROM orders ORDER BY id"
USERS = "SELECT tableoid::regclass, id FROM users ORDER BY id"
TREE = """
SELECT c.relname, c.relkind, i.inhparent::regclass, pg_get_expr(c.relpartbound, c.oid), pg_get_partkeydef(c.oid)
FROM pg_class c LEFT JOIN pg_inherits i ON i.inhrelid = c.oid WHERE c.relnamespace = 'public'::regnamespace ORDER BY 1
"""
READINGS = """
CREATE TABLE readings (at date NOT NULL, sensor text, value int) PARTITION BY RANGE (at);
CREATE TABLE january PARTITION OF readings FOR VALUES FROM ('2026-01-01') TO ('2026-02-01');
CREATE TABLE february PARTITION OF readings FOR VALUES FROM ('2026-02-01') TO ('2026-03-01');
INSERT INTO readings VALUES ('2026-01-05', 'a', 1), ('2026-01-06', 'b', 2), ('2026-02-05', 'a', 4);
"""


class PartitionTest(ServerTest):
    def connect(self, **options):
        connection = self.server.connect(self.tenant, **options)
        self.addCleanup(connection.close)
        return connection

    def assert_restored(self, db):
        self.assertEqual(db.run(ORDERS), "orders_2025|1|de|1.00\norders_2026_eu|2|fr|2.00\norders_2026_rest|3|us|3.00")
        self.assertEqual(db.run(USERS), "users_0|1\nusers_0|2\nusers_1|3\nusers_1|4")
        self.assertRegex(db.error("INSERT INTO users VALUES (3, 'again')"), "^23505")
        self.assertRegex(db.error("INSERT INTO orders VALUES (9, '2027-01-01', 'de', 1)"), "^23514 no partition")

    def test_a_dump_of_postgresql_loads_and_is_described_and_dumped_again(self):
        self.assertEqual(restore_script(self.server, self.tenant, DUMP), "")
        self.assert_restored(self.db)

        commands = "\\d+ orders\n\\d+ orders_2026_eu\n\\d users_0\n\\d orders_region\n\\dP\n"
        described = run_program(self.server, "psql", "-XvON_ERROR_STOP=1", self.tenant, script=commands).stdout
        for line in [
            'Partitioned table "public.orders"',
            "Partition key: RANGE (at)",
            "Partitions: orders_2025 FOR VALUES FROM (MINVALUE) TO ('2026-01-01 00:00:00+00'),",
            "orders_2026 FOR VALUES FROM ('2026-01-01 00:00:00+00') TO ('2027-01-01 00:00:00+00'), PARTITIONED",
            "Partition of: orders_2026 FOR VALUES IN ('de', 'fr')",
            '"orders_2026_eu_region_idx" btree (region)',
            "Partition of: users FOR VALUES WITH (modulus 2, remainder 0)",
            'Partitioned index "public.orders_region"',
            "Number of partitions: 2",
        ]:
            self.assertIn(line, described)

        dump = run_program(self.server, "pg_dump", self.tenant).stdout
        for line in DUMP.splitlines():
            if "ATTACH PARTITION" in line or line.startswith(("PARTITION BY", "COPY", "CREATE INDEX")):
                self.assertIn(line.removesuffix(";"), dump)
        self.db.run("CREATE DATABASE restored")
        self.assertEqual(restore_script(self.server, "restored", dump), "")
        copy = self.server.connect("restored")
        self.addCleanup(copy.close)
        self.assert_restored(copy)
        self.assertEqual(copy.rows(TREE), self.db.rows(TREE))

    def test_copy_routes_rows_and_stores_none_if_one_has_no_partition(self):
        self.db.run(READINGS)

        def copy(table, text):
            script = f"COPY {table} FROM stdin;\n{text}\\.\n"
            return run_program(self.server, "psql", "-Xq", self.tenant, script=script).stderr

        self.assertIn("no partition of relation", copy("readings", "2026-01-09\tc\t8\n2026-03-01\tc\t8\n"))
        self.assertIn("violates partition constraint", copy("january", "2026-01-09\tc\t8\n2026-02-01\tc\t8\n"))
        self.assertEqual(copy("readings", "2026-01-09\tc\t8\n2026-02-09\tc\t16\n"), "")
        self.assertEqual(self.db.run("SELECT (SELECT sum(value) FROM january), sum(value) FROM february"), "11|20")

    def test_a_partition_has_privileges_of_its_own(self):
        self.db.run(READINGS + "CREATE ROLE ann LOGIN PASSWORD 'sesame'; GRANT SELECT, INSERT ON january TO ann")
        ann = self.connect(user="ann", password="sesame")
        ann.run("INSERT INTO january VALUES ('2026-01-07', 'c', 8)")
        self.assertEqual(ann.run("SELECT sum(value) FROM january"), "11")
        for sql in [
            "SELECT * FROM readings",
            "SELECT * FROM february",
            "DELETE FROM january",
            "TRUNCATE january",
            "DROP TABLE january",
            "ALTER TABLE readings DETACH PARTITION january",
        ]:
            self.assertRegex(ann.error(sql), "^42501", sql)
        self.assertRegex(ann.error("INSERT INTO january VALUES ('2026-02-07', 'c', 8)"), "^23514")

    def test_a_partition_is_no_way_around_a_policy_or_a_mask(self):
        self.db.run(READINGS + "CREATE ROLE bob LOGIN PASSWORD 'sesame'; GRANT SELECT ON readings, january TO bob")
        bob = self.connect(user="bob", password="sesame")
        self.assertEqual(bob.run("SELECT count(*) FROM january"), "2")
        self.db.run("ALTER TABLE readings ENABLE ROW LEVEL SECURITY; CREATE POLICY a ON readings USING (sensor = 'a')")
        self.assertEqual(bob.run("SELECT sum(value) FROM readings"), "5")
        self.assertRegex(bob.error("SELECT count(*) FROM january"), "^42501")
        self.db.run("ALTER TABLE readings DISABLE ROW LEVEL SECURITY")
        self.db.run("CREATE MASKING POLICY hidden (v text) RETURNS text AS '*'")
        self.db.run("ALTER TABLE readings ALTER sensor SET MASKING POLICY hidden")
        self.assertEqual(bob.run("SELECT DISTINCT sensor FROM readings"), "*")
        self.assertRegex(bob.error("SELECT sensor FROM january"), "^42501")

    def test_readers_of_a_partition_follow_writes_to_its_parent(self):
        self.db.run(READINGS)
        self.db.run("CREATE MATERIALIZED VIEW total REFRESH ON CHANGE AS SELECT sum(value) FROM january")
        self.assertEqual(self.db.run("SELECT sum(value) FROM january"), "3")
        self.db.run("INSERT INTO readings VALUES ('2026-01-09', 'c', 8), ('2026-02-09', 'c', 16)")
        self.assertEqual(self.db.run("SELECT sum(value) FROM january"), "11")
        wait_for(lambda: self.db.run("TABLE total") == "11")
        self.assertRegex(self.db.error("DROP TABLE january"), "^2BP01")
        self.assertRegex(self.db.error("DROP TABLE readings"), "^2BP01")

    def test_flushed_rows_are_detached_and_attached_across_a_restart(self):
        self.db.run(READINGS)
        self.db.run("INSERT INTO readings SELECT date '2026-01-01' + n % 59, 'c', 0 FROM generate_series(0, 5899) n")
        self.db.run("OPTIMIZE TABLE readings")
        self.db.run("ALTER TABLE readings DETACH PARTITION january")
        self.server.restart()
        db = self.connect()
        counts = "SELECT (SELECT count(*) FROM january), count(*) FROM readings"
        self.assertEqual(db.run(counts), "3102|2801")
        db.run("ALTER TABLE readings ATTACH PARTITION january FOR VALUES FROM ('2026-01-01') TO ('2026-02-01')")
        self.assertEqual(db.run(counts), "3102|5903")
        db.run("DROP TABLE february")
        self.assertEqual(db.run(counts), "3102|3102")
