"""Enforced foreign keys beside other writers, roles and ways in."""

import os
import subprocess

import psycopg
from cluster import Wire
from harness import SOAK
from key_history import SCHEMA, run_round
from locking import LockTest
from pushing import write_lines

TABLES = """
CREATE TABLE p (id int PRIMARY KEY, n int); INSERT INTO p SELECT generate_series(1, 9);
CREATE TABLE c (p int REFERENCES p ENFORCED);
CREATE TABLE follows (p int REFERENCES p ON DELETE CASCADE ON UPDATE CASCADE ENFORCED CHECK (p < 99), secret text)
"""
SNAPSHOT = "BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE p"


def copy_rows(connection, text):
    with connection.raw.cursor().copy("COPY c FROM STDIN") as copy:
        copy.write(text)


class ForeignKeys(LockTest):
    def setUp(self):
        super().setUp()
        self.db.run(TABLES)

    def test_writers_of_one_key_wait_for_each_other(self):
        for first, second, end, method, expected in [
            ("INSERT INTO c VALUES (1)", "DELETE FROM p WHERE id = 1", "COMMIT", "error", "^23503 update or delete"),
            ("DELETE FROM p WHERE id = 2", "INSERT INTO c VALUES (2)", "COMMIT", "error", "^23503 insert or update"),
            ("UPDATE p SET id = 0 WHERE id = 3", "INSERT INTO c VALUES (3) RETURNING p", "ROLLBACK", "run", "^3$"),
            ("INSERT INTO follows VALUES (4)", "DELETE FROM p WHERE id = 4; TABLE follows", "COMMIT", "run", "^$"),
        ]:
            self.first.run(f"BEGIN; {first}")
            waiting = self.start_waiting(self.second, second, method)
            self.first.run(f"UPDATE p SET n = 1; {end}")
            self.assertRegex(waiting.result(), expected)

    def test_for_update_blocks_new_references(self):
        for flush in ["", "OPTIMIZE TABLE p"]:
            self.db.run(flush)
            self.first.run(
                "BEGIN; SELECT n FROM p WHERE id = 1 FOR UPDATE; SELECT n FROM p WHERE id = 2 FOR NO KEY UPDATE"
            )
            self.second.run("BEGIN; INSERT INTO c VALUES (2), (3)")
            self.assertEqual(self.db.run("SELECT id FROM p ORDER BY id LIMIT 1 FOR UPDATE SKIP LOCKED"), "4")
            waiting = self.start_waiting(self.second, "INSERT INTO c VALUES (1); COMMIT")
            self.first.run("COMMIT")
            waiting.result()

    def test_other_keys_and_columns_stay_free(self):
        self.first.run("BEGIN; INSERT INTO c VALUES (1); DELETE FROM p WHERE id = 2")
        self.second.run("UPDATE p SET n = 1 WHERE id = 1; INSERT INTO c VALUES (1); DELETE FROM p WHERE id = 3")
        self.assertEqual(self.first.run("COMMIT; SELECT count(*) FROM c"), "2")

    def test_commit_finds_what_a_snapshot_hides(self):
        for committed, own, code in [
            ("INSERT INTO c VALUES (1)", "DELETE FROM p WHERE id = 1", "23503"),
            ("DELETE FROM p WHERE id = 2", "INSERT INTO c VALUES (2)", "40001"),
            ("INSERT INTO follows VALUES (3)", "DELETE FROM p WHERE id = 3", "40001"),
            (
                "CREATE TABLE d (p int REFERENCES p ENFORCED); INSERT INTO d VALUES (4)",
                "DELETE FROM p WHERE id = 4",
                "40001",
            ),
            ("DELETE FROM p WHERE id = 5", "ALTER TABLE c ADD q int DEFAULT 5 REFERENCES p ENFORCED", "23503"),
            ("TRUNCATE p CASCADE", "INSERT INTO c VALUES (6)", "40001"),
        ]:
            self.first.run(SNAPSHOT)
            self.second.run(committed)
            self.assertRegex(self.first.error(f"{own}; COMMIT"), f"^{code}", own)

    def test_a_write_too_large_to_lock_is_checked_at_commit(self):
        self.first.run("BEGIN; INSERT INTO c SELECT 1 FROM generate_series(1, 9000)")
        self.second.run("DELETE FROM p WHERE id = 1")
        self.assertRegex(self.first.error("COMMIT"), "^23503")

    def test_a_new_key_waits_for_writers_of_the_referenced_table(self):
        self.db.run("CREATE TABLE d (p int CONSTRAINT k REFERENCES p); INSERT INTO d VALUES (1)")
        self.first.run("BEGIN; DELETE FROM p")
        waiting = self.start_waiting(self.second, "ALTER TABLE d ALTER CONSTRAINT k ENFORCED", "error")
        self.first.run("COMMIT")
        self.assertRegex(waiting.result(), "^23503")

    def test_copy_fails_with_the_fields_of_postgresql(self):
        for start in ["", "BEGIN"]:
            self.first.run(start)
            with self.assertRaises(psycopg.errors.ForeignKeyViolation) as raised:
                copy_rows(self.first, "1\n77\n66\n")
            error = raised.exception.diag
            self.assertEqual((error.schema_name, error.table_name, error.constraint_name), ("public", "c", "c_p_fkey"))
            self.assertEqual(error.message_detail, 'Key (p)=(77) is not present in table "p".')
            self.assertEqual(self.first.run("COMMIT; TABLE c"), "")
        self.first.run("ALTER TABLE c ALTER CONSTRAINT c_p_fkey INITIALLY DEFERRED; BEGIN")
        copy_rows(self.first, "77\n")
        self.assertEqual(self.first.run("INSERT INTO p VALUES (77); COMMIT; TABLE c"), "77")

    def test_hidden_rows_count_but_are_not_shown(self):
        self.db.run("""
            CREATE ROLE clerk; GRANT DELETE, UPDATE, REFERENCES, SELECT (n) ON p TO clerk; GRANT INSERT ON c TO clerk;
            UPDATE p SET n = id; INSERT INTO follows VALUES (2, 'hidden'), (3, 'hidden');
            ALTER TABLE follows ENABLE ROW LEVEL SECURITY; ALTER TABLE follows FORCE ROW LEVEL SECURITY""")
        self.first.run("SET ROLE clerk; INSERT INTO c VALUES (1); DELETE FROM p WHERE n = 2")
        self.assertRegex(self.first.error("INSERT INTO c VALUES (77)"), r'\| Key is not present in table "p"\.$')
        self.assertRegex(self.first.error("DELETE FROM p"), r'\| Key is still referenced from table "c"\.$')
        self.assertRegex(self.first.error("UPDATE p SET id = 99 WHERE n = 3"), '^23514 [^|]*"follows_p_check"$')
        self.db.run("""
            CREATE MASKING POLICY zero (v int) RETURNS int AS CASE WHEN current_user = 'clerk' THEN 0 ELSE v END;
            ALTER TABLE p ALTER id SET MASKING POLICY zero; GRANT SELECT ON p TO clerk;
            GRANT CREATE ON SCHEMA public TO clerk""")
        self.assertRegex(self.first.error("DELETE FROM p"), r"\| Key is still")
        self.assertRegex(self.first.error("CREATE TABLE probe (p int REFERENCES p ENFORCED)"), "^42501")
        self.assertRegex(self.first.error("SET session_replication_role = replica"), "^42501")
        self.assertEqual(self.first.run("DELETE FROM p WHERE n = 3 RETURNING *"), "0|3")
        self.assertEqual(self.db.run("TABLE follows"), "")

    def test_an_action_runs_as_the_owner_of_its_table(self):
        self.db.run("CREATE ROLE maker; GRANT REFERENCES ON p TO maker; GRANT CREATE ON SCHEMA public TO maker")
        self.first.run("""
            SET ROLE maker;
            CREATE TABLE d (p int DEFAULT length(current_user) REFERENCES p ON DELETE SET DEFAULT ENFORCED);
            INSERT INTO d VALUES (1)""")
        self.assertEqual(self.db.run("DELETE FROM p WHERE id = 1; TABLE d"), "5")

    def test_orphans_of_a_pipeline_become_dead_letters(self):
        self.db.run("""
            ALTER TABLE c ALTER CONSTRAINT c_p_fkey INITIALLY DEFERRED;
            CREATE TABLE input (p int); INSERT INTO input VALUES (1), (77), (2);
            CREATE PIPELINE load EVERY '1 day' INTO c ON ERROR DEAD LETTER INTO bad AS SELECT p FROM input""")
        self.db.run("EXECUTE PIPELINE load")
        self.db.run("SELECT wait_run(max(run_id)) FROM sys.job_runs")
        self.assertEqual(self.db.run("SELECT p::text FROM c UNION ALL SELECT code FROM bad ORDER BY 1"), "1\n2\n23503")

    def test_a_bad_row_spares_those_that_precede_their_parents(self):
        self.db.run("""
            CREATE TABLE tree (id int PRIMARY KEY, up int REFERENCES tree ENFORCED);
            CREATE TABLE input (id int, up int);
            INSERT INTO input VALUES (3, 2), (6, 5), (2, 1), (5, 99), (4, 3), (1, NULL);
            CREATE PIPELINE load EVERY '1 day' INTO tree ON ERROR DEAD LETTER INTO bad AS SELECT * FROM input""")
        self.db.run("EXECUTE PIPELINE load")
        self.db.run("SELECT wait_run(max(run_id)) FROM sys.job_runs")
        self.assertEqual(self.db.run("SELECT id FROM tree ORDER BY 1"), "1\n2\n3\n4")
        self.assertEqual(self.db.run("SELECT code FROM bad"), "23503\n23503")

    def test_a_pushed_orphan_spares_its_batch(self):
        write_lines(self.server, self.tenant, "m p=1i 1")
        self.db.run("ALTER TABLE m ADD FOREIGN KEY (p) REFERENCES p ENFORCED")
        write_lines(self.server, self.tenant, "m p=77i 2\nm p=3i 3")
        self.assertEqual(self.db.run("SELECT p FROM m ORDER BY p"), "1\n3")

    def test_no_reference_to_an_erased_row_commits(self):
        self.db.run("CREATE ENTITY person ON p KEY (id); INSERT INTO c VALUES (1), (2)")
        self.first.run("BEGIN; INSERT INTO c VALUES (1)")
        self.db.run("ERASE person KEY (1)")
        self.assertRegex(self.first.error("COMMIT"), "^23503")
        self.assertEqual(self.db.run("TABLE c"), "2")

    def test_a_row_that_erasure_keeps_makes_its_key_not_valid(self):
        self.db.run("""
            CREATE ENTITY person ON p KEY (id); ALTER TABLE c ALTER COLUMN p SET (on_erase = 'keep');
            INSERT INTO c VALUES (1); INSERT INTO follows VALUES (1), (2)""")
        self.db.run("ERASE person KEY (1)")
        self.assertEqual(self.db.run("SELECT conname, p FROM pg_constraint, c WHERE NOT convalidated"), "c_p_fkey|1")
        self.assertRegex(self.db.error("INSERT INTO c VALUES (1)"), "^23503")

    def test_shifted_keys_cascade_once_through_duplicate_constraints(self):
        self.db.run("""
            ALTER TABLE follows ADD FOREIGN KEY (p) REFERENCES p ON UPDATE CASCADE ENFORCED;
            INSERT INTO follows VALUES (5); UPDATE p SET id = id - 1""")
        self.assertEqual(self.db.run("SELECT p FROM follows"), "4")

    def test_a_dump_keeps_what_is_enforced(self):
        self.db.run("CREATE TABLE loose (p int REFERENCES p UNIQUE DEFERRABLE); INSERT INTO loose VALUES (77)")
        self.db.run(f"ALTER DATABASE {self.tenant} SET enforce_foreign_keys = on")
        self.connect().run("CREATE TABLE d (p int REFERENCES p)")
        self.db.run("CREATE DATABASE restored")
        address = ["-h", self.server.host, "-p", str(self.server.port), "-U", "sightline"]
        dump = subprocess.check_output(["pg_dump", *address, self.tenant])
        subprocess.check_output(["psql", "-X", "-v", "ON_ERROR_STOP=1", *address, "restored"], input=dump)
        restored = self.server.connect("restored")
        self.addCleanup(restored.close)
        keys = """SELECT constraint_name, is_deferrable, enforced FROM information_schema.table_constraints
                  WHERE table_name IN ('d', 'loose') ORDER BY 1"""
        self.assertEqual(restored.run(keys), "d_p_fkey|NO|YES\nloose_p_fkey|NO|NO\nloose_p_key|YES|YES")

    def test_a_dump_keeps_rows_that_violate_an_unvalidated_check(self):
        self.db.run("""
            CREATE DOMAIN grade int; CREATE TABLE marks (day int, g grade) PARTITION BY LIST (day);
            CREATE TABLE marks_1 PARTITION OF marks FOR VALUES IN (1); INSERT INTO marks VALUES (1, 0);
            ALTER DOMAIN grade ADD CONSTRAINT passed CHECK (VALUE > 0) NOT VALID;
            ALTER TABLE marks ADD CONSTRAINT late CHECK (day > 1) NOT VALID;
            CREATE TABLE marks_2 PARTITION OF marks FOR VALUES IN (2)""")
        self.db.run("CREATE DATABASE unvalidated")
        address = ["-h", self.server.host, "-p", str(self.server.port), "-U", "sightline"]
        dump = subprocess.check_output(["pg_dump", *address, self.tenant])
        subprocess.check_output(["psql", "-X", "-v", "ON_ERROR_STOP=1", *address, "unvalidated"], input=dump)
        self.server.restart()
        restored = self.server.connect("unvalidated")
        self.addCleanup(restored.close)
        self.assertEqual(restored.run("TABLE marks"), "1|0")
        unvalidated = restored.run("SELECT conname FROM pg_constraint WHERE NOT convalidated ORDER BY 1")
        self.assertEqual(unvalidated, "late\nlate\npassed")

    def test_what_cannot_be_enforced_is_refused(self):
        self.db.run("""
            CREATE TABLE days (at timestamptz PRIMARY KEY) PARTITION BY (day(at)) WITH (retention = '1 day');
            CREATE TABLE whole (id int PRIMARY KEY, n int) PARTITION BY LIST (id)""")
        reference = "CREATE TABLE d (at timestamptz REFERENCES days ENFORCED)"
        self.assertRegex(self.db.error(reference), "^0A000.*retention")
        self.db.run(f"ALTER TABLE days RESET (retention); {reference}")
        self.assertRegex(self.db.error("ALTER TABLE days SET (retention = '1 day')"), "^0A000.*retention")
        self.assertRegex(self.db.error("ALTER TABLE days DROP PARTITION '2024-01-01'"), "^0A000.*referenced")
        self.db.run("CREATE TEMP TABLE a (n int PRIMARY KEY) ON COMMIT DELETE ROWS")
        self.db.run("CREATE TEMP TABLE b (n int REFERENCES a ENFORCED)")
        self.assertRegex(self.db.error("INSERT INTO a VALUES (1); INSERT INTO b VALUES (1)"), "^0A000 ON COMMIT")
        self.assertRegex(self.db.error("ALTER TABLE whole ATTACH PARTITION p DEFAULT"), "^0A000.*cannot reference")
        self.assertRegex(self.db.error("ALTER TABLE c ADD UNIQUE (p) NOT ENFORCED"), "^0A000")
        self.db.run("ALTER TABLE c ALTER CONSTRAINT c_p_fkey NOT ENFORCED; INSERT INTO c VALUES (77)")
        self.assertRegex(self.db.error("ALTER TABLE c VALIDATE CONSTRAINT c_p_fkey"), "^55000")

    def test_a_random_history_has_no_orphan(self):
        self.db.run(SCHEMA)
        clients = [self.enterContext(Wire(self.server.host, self.server.port, self.tenant)) for _ in range(4)]
        outcomes = run_round(clients, os.environ.get("SIGHTLINE_TEST_SEED", "0"), 500 if SOAK else 20)
        self.assertGreater(outcomes["committed"], 0)
