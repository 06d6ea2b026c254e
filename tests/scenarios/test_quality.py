"""Expectations in loads, runs, dumps and restarts, and stored lineage. tests/slt/quality has what a script can test."""

import unittest
from concurrent.futures import ThreadPoolExecutor

from harness import SOAK, ServerTest, wait_for
from pushing import write_lines
from test_dumps import restore_script, run_program

ORDERS = """CREATE TABLE orders (id int PRIMARY KEY, amount int);
INSERT INTO orders VALUES (0, -1);
CREATE EXPECTATION positive ON orders CHECK (amount > 0) ON VIOLATION DEAD LETTER INTO rejected"""
COUNTS = """SELECT (SELECT count(*) FROM orders), (SELECT count(*) FROM rejected),
(SELECT sum(violations) FROM sys.expectation_results)"""
LINEAGE = "SELECT target_name, target_column, source_name, source_column, kind FROM sys.column_lineage ORDER BY 1, 2, 4"


class QualityTest(ServerTest):
    def connect(self, tenant=None):
        db = self.server.connect(tenant or self.tenant)
        self.addCleanup(db.close)
        return db

    def execute(self, name):
        """Runs an expectation, and returns the status of the run."""
        self.db.run(f"EXECUTE EXPECTATION {name}")
        self.db.run(f"SELECT wait_run(max(run_id)) FROM sys.job_runs WHERE name = '{name}'")
        return self.db.run(f"SELECT status FROM sys.job_runs WHERE name = '{name}' ORDER BY run_id DESC LIMIT 1")

    def test_copy_reports_what_it_diverted(self):
        self.db.run(ORDERS)
        self.db.run("CREATE EXPECTATION small ON orders CHECK (amount < 100)")
        with self.db.raw.cursor() as cursor:
            with cursor.copy("COPY orders FROM STDIN (FORMAT csv)") as copy:
                copy.write("1,5\n2,-5\n3,500\n4,0\n")
            self.assertEqual(cursor.rowcount, 2)
        self.assertEqual(
            self.db.notices,
            [
                '01000 2 rows violate expectation "positive" | Such rows are stored as dead letters instead.',
                '01000 1 row violates expectation "small"',
            ],
        )
        letters = self.db.run("SELECT left(position, 5), line FROM rejected ORDER BY 1")
        self.assertEqual(letters, 'row 2|{"id":2,"amount":-5}\nrow 4|{"id":4,"amount":0}')
        self.db.run(
            "INSERT INTO orders SELECT r.id, 1 FROM rejected, jsonb_populate_record(NULL::orders, line::jsonb) r"
        )
        self.assertEqual(self.db.run(COUNTS), "5|2|3")

    def test_large_writes_lose_no_row(self):
        self.db.run(ORDERS)
        values = ", ".join(f"({-n}, {n % 2})" for n in range(1, 10001))
        self.db.run(f"INSERT INTO orders VALUES {values}")
        self.assertEqual(self.db.run(COUNTS), "5001|5000|5000")
        # The table's rows go to parts, and in a soak the letters do too.
        rows, every = (400000, 2) if SOAK else (140000, 1000)
        self.db.run(f"INSERT INTO orders SELECT n, n % {every} FROM generate_series(1, {rows}) n")
        letters = 5000 + rows // every
        self.assertEqual(self.db.run(COUNTS), f"{10001 + rows - letters}|{letters}|{letters}")

    def test_pushed_lines_meet_the_rules(self):
        self.assertEqual(write_lines(self.server, self.tenant, "cpu,host=a load=1 1")[0], 204)
        self.db.run("CREATE EXPECTATION plausible ON cpu CHECK (load <= 100) ON VIOLATION DEAD LETTER INTO odd")
        for lines in [
            "cpu,host=a load=2 2\ncpu,host=a load=300 3",
            "cpu,host=a load=400 1\ncpu,host=a load=4 4",
        ]:
            self.assertEqual(write_lines(self.server, self.tenant, lines)[0], 204)
        self.assertEqual(self.db.run("SELECT load FROM cpu ORDER BY 1"), "1\n2\n4")
        self.assertEqual(self.db.run("SELECT line::jsonb ->> 'load' FROM odd ORDER BY 1"), "300\n400")

    def test_a_pipeline_meets_the_rules_and_has_lineage(self):
        self.db.run(ORDERS)
        self.db.run("CREATE TABLE inbox (n int, v text); INSERT INTO inbox VALUES (1, '$1,200'), (2, '(5)'), (3, '7')")
        self.db.run(
            "CREATE PIPELINE load ON CHANGE INTO orders (amount, id) ON ERROR DEAD LETTER INTO rejected "
            "AS SELECT parse_number(v), n FROM inbox"
        )
        self.db.run("INSERT INTO inbox VALUES (4, '0'), (5, '9')")
        wait_for(lambda: self.db.run("SELECT amount FROM orders WHERE id = 5") == "9")
        self.assertEqual(self.db.run(COUNTS), "4|2|2")
        self.assertEqual(
            self.db.run(LINEAGE),
            "orders|amount|inbox|v|computed\norders|id|inbox|n|copy",
        )
        self.assertEqual(
            self.db.run("SELECT DISTINCT origin, pipeline FROM sys.column_lineage"),
            "pipeline|load",
        )

    def test_a_rule_keeps_its_own_time_zone(self):
        self.db.run("SET TimeZone = 'Asia/Shanghai'; CREATE TABLE visits (at timestamptz)")
        self.db.run("CREATE EXPECTATION daytime ON visits CHECK (extract(hour FROM at) >= 8) ON VIOLATION FAIL")
        self.db.run("SET TimeZone = 'UTC'; INSERT INTO visits VALUES ('2026-01-01 01:00+00')")
        self.assertIn(
            'violates expectation "daytime"',
            self.db.error("INSERT INTO visits VALUES ('2026-01-01 20:00')"),
        )

    def test_runs_count_violations(self):
        self.db.run(ORDERS)
        self.db.run("INSERT INTO orders VALUES (1, NULL), (2, 2)")
        self.db.run("CREATE EXPECTATION many ON orders MANUAL ON VIOLATION FAIL AS SELECT count(*) > 3 FROM orders")
        self.db.run("CREATE EXPECTATION known ON orders MANUAL AS SELECT amount > -5 FROM orders")
        self.assertEqual([self.execute(name) for name in ("positive", "known")], ["succeeded"] * 2)
        self.assertEqual(self.execute("many"), "failed")
        state = "SELECT last_violations, last_error FROM sys.expectations WHERE name = 'many'"
        self.assertEqual(self.db.run(state), '1|23514: expectation "many" is violated by 1 of 1 rows')
        self.db.run("INSERT INTO orders VALUES (3, 3)")
        self.assertEqual(self.execute("many"), "succeeded")
        self.assertEqual(self.db.run(state), "0|")
        results = self.db.run("SELECT name, origin, rows_checked, violations FROM sys.expectation_results ORDER BY at")
        self.assertEqual(results, "positive|run|3|1\nknown|run|3|1\nmany|run|1|1\nmany|run|1|0")

    def test_a_change_runs_an_expectation_and_an_alert_sees_it(self):
        self.db.run("CREATE TABLE stock (item text)")
        self.db.run("CREATE EXPECTATION once ON stock ON CHANGE AS SELECT count(*) = 1 FROM stock GROUP BY item")
        self.db.run("INSERT INTO stock VALUES ('tea'), ('tea'), ('rice')")
        wait_for(lambda: self.db.run("SELECT last_violations FROM sys.expectations") == "1")
        self.db.run(
            "CREATE ALERT bad_data MANUAL KEYED BY (name) AS "
            "SELECT DISTINCT name FROM sys.expectation_results WHERE violations > 0"
        )
        self.db.run("EXECUTE ALERT bad_data")
        wait_for(lambda: self.db.run("SELECT state FROM sys.alert_instances") == "firing")

    def test_concurrent_writers_do_not_conflict(self):
        self.db.run(ORDERS)
        self.db.run("CREATE TABLE staging AS SELECT n FROM generate_series(1, 2) n")
        writers = [self.connect() for _ in range(4)]
        for number, db in enumerate(writers):
            db.run(f"BEGIN; INSERT INTO orders SELECT {number} * 10 + n, n - 1 FROM staging")
        with ThreadPoolExecutor() as pool:
            list(pool.map(lambda db: db.run("COMMIT"), writers))
        self.assertEqual(self.db.run(COUNTS), "5|4|4")
        self.assertEqual(
            self.db.run(LINEAGE),
            "orders|amount|staging|n|computed\norders|id|staging|n|computed",
        )

    def test_a_dump_restores_rules_after_the_rows(self):
        self.db.run(ORDERS)
        self.db.run("INSERT INTO orders VALUES (1, -1)")
        self.db.run("CREATE EXPECTATION filled ON orders EVERY '1 day' AS SELECT count(*) > 0 FROM orders")
        self.db.run("CREATE DATABASE restored_rules")
        restore_script(
            self.server,
            "restored_rules",
            run_program(self.server, "pg_dump", self.tenant).stdout,
        )
        copy = self.connect("restored_rules")
        for query in [
            "SHOW CREATE EXPECTATION positive",
            "TABLE orders",
            "SELECT line FROM rejected",
        ]:
            self.assertEqual(copy.run(query), self.db.run(query))
        self.assertEqual(
            copy.run("SELECT name, state FROM sys.expectations ORDER BY 1"),
            "filled|active\npositive|active",
        )
        copy.run("INSERT INTO orders VALUES (2, -2)")
        self.assertEqual(
            copy.run("SELECT (SELECT count(*) FROM orders), (SELECT count(*) FROM rejected)"),
            "1|2",
        )

    def test_rules_and_lineage_survive_a_kill_and_a_backup(self):
        self.db.run(ORDERS)
        self.db.run("INSERT INTO orders VALUES (1, -1); CREATE TABLE totals AS SELECT sum(amount) FROM orders")
        self.server.restart()
        admin = self.connect("sightline")
        admin.run(f"BACKUP TENANT {self.tenant} TO 'quality'")
        admin.run(f"RESTORE TENANT {self.tenant} FROM 'quality' INTO restored_backup")
        for db in (self.connect(), self.connect("restored_backup")):
            db.run("INSERT INTO orders VALUES (2, -2)")
            self.assertEqual(db.run(COUNTS), "1|2|2")
            self.assertEqual(db.run(LINEAGE), "totals|sum|orders|amount|computed")


if __name__ == "__main__":
    unittest.main()
