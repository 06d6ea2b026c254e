"""Transactions with DDL wait for those that use the same objects, and for no others."""

import os

from cluster import Wire
from ddl_history import find_anomalies, run_round
from harness import SOAK
from locking import LockTest
from pushing import write_lines

OBJECTS = """
CREATE TABLE t (id int PRIMARY KEY, n int); INSERT INTO t VALUES (1, 1);
CREATE VIEW v AS SELECT 1 AS n; CREATE VIEW w AS SELECT 2 AS n; CREATE SEQUENCE s;
CREATE TYPE mood AS ENUM ('ok'); CREATE FUNCTION one() RETURNS int RETURN 1; CREATE COLLATION own FROM "C"
"""
EVERY_KIND = [
    "CREATE TABLE @ (id serial PRIMARY KEY, n int REFERENCES t, m mood DEFAULT 'ok')",
    "INSERT INTO @ (n) VALUES (one())",
    "CREATE TEMP TABLE scratch AS TABLE t",
    "CREATE UNIQUE INDEX ON @ (n)",
    "CREATE SCHEMA @",
    "CREATE TYPE @.kind AS ENUM ('a')",
    "CREATE FUNCTION @() RETURNS int RETURN one()",
    "CREATE VIEW @.v AS SELECT @() AS n, 'a'::@.kind FROM @, t",
    "CREATE MATERIALIZED VIEW @.m AS TABLE @.v",
    "CREATE CHART @ AS SELECT n FROM t",
    "CREATE ROLE @",
    "GRANT SELECT ON @ TO @",
    "ALTER DEFAULT PRIVILEGES IN SCHEMA @ GRANT SELECT ON TABLES TO @",
    "CREATE POLICY p ON @ TO @ USING (n = @())",
    "COMMENT ON TABLE @ IS 'new'",
]
# Two statements that exclude each other, and the SQLSTATE of each if it comes second.
CONFLICTS = [
    ("CREATE TABLE x (a int)", "42P07", "CREATE INDEX x ON t (n)", "42P07"),
    ("CREATE VIEW x AS TABLE t", "42P01", "DROP TABLE t", "2BP01"),
    ("CREATE OR REPLACE VIEW v AS SELECT n FROM t", "42703", "ALTER TABLE t DROP n", "2BP01"),
    ("CREATE OR REPLACE VIEW v AS TABLE w", "42P17", "CREATE OR REPLACE VIEW w AS TABLE v", "42P17"),
    ("CREATE TABLE x (a mood)", "42704", "DROP TYPE mood", "2BP01"),
    ("CREATE TABLE x (a text COLLATE own)", "42704", "DROP COLLATION own", "2BP01"),
    ("CREATE INDEX ON t ((n::text) COLLATE own)", "42704", "DROP COLLATION own", "2BP01"),
    ("CREATE DOMAIN x text CHECK (VALUE > '' COLLATE own)", "42704", "DROP COLLATION own", "2BP01"),
    ("CREATE TABLE x (a int DEFAULT nextval('s'))", "42P01", "DROP SEQUENCE s", "2BP01"),
    ("CREATE TABLE x (a int CHECK (a > one()))", "42883", "DROP FUNCTION one", "2BP01"),
    ("CREATE FUNCTION f() RETURNS int RETURN (TABLE v)", "42P01", "DROP VIEW v", "2BP01"),
    ("CREATE POLICY p ON t USING (n IN (TABLE v))", "42P01", "DROP VIEW v", "2BP01"),
    ("CREATE CHART c AS SELECT n FROM t", "42P01", "DROP TABLE t", "2BP01"),
    ("CREATE TABLE @_empty.x (a int)", "3F000", "DROP SCHEMA @_empty", "2BP01"),
    ("GRANT SELECT ON t TO @", "42704", "DROP ROLE @", "2BP01"),
    ("GRANT @ TO @_other", "0LP01", "GRANT @_other TO @", "0LP01"),
]
SWAP = (
    "CREATE TABLE new_{0} AS SELECT {0} AS id, 0 AS n; ALTER TABLE t RENAME TO old_{0}; ALTER TABLE new_{0} RENAME TO t"
)


class ConcurrentDdl(LockTest):
    def setUp(self):
        super().setUp()
        self.db.run(OBJECTS)

    def run_behind(self, first, second, method="run", end="COMMIT"):
        """The result of `second`, which must wait for a block with `first`."""
        self.first.run(f"BEGIN; {first}")
        waiting = self.start_waiting(self.second, second, method)
        self.first.run(end)
        return waiting.result()

    def test_blocks_create_every_kind_side_by_side(self):
        self.first.run("BEGIN")
        self.second.run("BEGIN")
        for sql in EVERY_KIND:
            for db, name in ((self.first, "a"), (self.second, "b"), (self.db, "c")):
                db.run(sql.replace("@", name))
        oid = self.first.run("SELECT 'a'::regclass::oid")
        self.second.run("COMMIT")
        self.first.run("COMMIT")
        self.server.restart()
        db = self.connect()
        self.assertEqual(db.run("SELECT 'a'::regclass::oid"), oid)
        for name in "abc":
            self.assertEqual(db.run(f"SELECT * FROM {name}, {name}.v, {name}.m"), "1|1|ok|1|a|1|a")

    def test_the_second_of_two_conflicting_statements_waits_and_is_refused(self):
        cases = [case for a, a_code, b, b_code in CONFLICTS for case in ((a, b, b_code), (b, a, a_code))]
        for number, (first, second, code) in enumerate(cases):
            with self.subTest(first=first, second=second):
                name = f"case_{number}"
                self.second.run(f"SET search_path = {name}")
                names = "CREATE SCHEMA @; CREATE SCHEMA @_empty; CREATE ROLE @; CREATE ROLE @_other"
                self.first.run(f"ROLLBACK; {names}; SET search_path = @; {OBJECTS}".replace("@", name))
                error = self.run_behind(first.replace("@", name), second.replace("@", name), "error")
                self.assertRegex(error, f"^{code}")

    def test_swaps_and_writers_find_the_table_that_has_the_name(self):
        self.run_behind(SWAP.format(2), SWAP.format(3))
        self.run_behind(SWAP.format(4), "BEGIN; INSERT INTO t VALUES (40, 0)")
        waiting = self.start_waiting(self.first, SWAP.format(5))
        self.second.run("COMMIT")
        waiting.result()
        tables = [self.db.run(f"SELECT sum(id) FROM {name}") for name in ("old_2", "old_3", "old_4", "old_5", "t")]
        self.assertEqual(tables, ["1", "2", "3", "44", "5"])

    def test_validation_and_concurrent_indexes_do_not_meet_writers(self):
        self.db.run("""
            CREATE TABLE c (t int); INSERT INTO c VALUES (1);
            ALTER TABLE c ADD CONSTRAINT positive CHECK (t > 0) NOT VALID;
            ALTER TABLE c ADD CONSTRAINT known FOREIGN KEY (t) REFERENCES t ENFORCED NOT VALID""")
        for db in (self.db, self.first, self.second):
            db.run("SET lock_timeout = '5s'")
        self.first.run("BEGIN; INSERT INTO c VALUES (1); INSERT INTO t VALUES (2, 2)")
        self.second.run("BEGIN; ALTER TABLE c VALIDATE CONSTRAINT positive, VALIDATE CONSTRAINT known")
        self.db.run("INSERT INTO c VALUES (1); UPDATE t SET n = 5 WHERE id = 1")
        self.assertRegex(self.db.error("INSERT INTO c VALUES (77)"), "^23503")
        self.second.run("COMMIT")
        for sql in ("CREATE INDEX CONCURRENTLY gone ON c (t)", "DROP INDEX CONCURRENTLY gone"):
            self.second.run(sql)
        self.second.run("CREATE INDEX CONCURRENTLY ON c (t)")
        self.assertEqual(self.db.run("SELECT count(*) FROM c WHERE t = 1"), "2")
        self.first.run("COMMIT")
        self.server.restart()
        db = self.connect()
        self.assertEqual(db.run("SELECT count(*) FROM c WHERE t = 1"), "3")
        self.assertEqual(db.run("SELECT indexname FROM pg_indexes WHERE tablename = 'c'"), "c_t_idx")
        self.assertEqual(db.run("SELECT count(*) FROM pg_constraint WHERE NOT convalidated"), "0")

    def test_writers_never_fail_beside_repeated_swaps(self):
        def repeat(sql):
            db = self.connect()
            return {db.run(f"BEGIN; {sql}; COMMIT") for _ in range(10)}

        self.db.run("CREATE TABLE x (n int)")
        swap, write = "DROP TABLE x; CREATE TABLE x (n int)", "INSERT INTO x VALUES (1); DELETE FROM x"
        self.assertEqual(list(self.pool.map(repeat, [swap, swap, write, write])), [{""}] * 4)

    def test_a_long_migration_sees_its_own_rows_and_later_ones(self):
        self.first.run("BEGIN")
        for n in range(2, 22):
            self.first.run(f"CREATE TABLE x{n} (id serial, n int); INSERT INTO x2 (n) SELECT count(*) FROM t")
            self.db.run(f"INSERT INTO t VALUES ({n}, nextval('s'))")
        self.first.run("DELETE FROM t WHERE id = 21")
        self.db.run("INSERT INTO t VALUES (0, 0)")
        counts = "SELECT (SELECT count(*) FROM x2 WHERE id = n), min(id), max(id) FROM t"
        self.assertEqual([self.first.run(counts), self.first.run(f"COMMIT; {counts}")], ["20|0|20"] * 2)

    def test_ddl_waits_for_a_copy(self):
        with self.first.raw.cursor().copy("COPY t FROM STDIN") as copy:
            waiting = self.start_waiting(self.second, "ALTER TABLE t ALTER n TYPE text")
            copy.write_row((2, 2))
        waiting.result()
        self.assertEqual(self.db.run("SELECT string_agg(n, '' ORDER BY n) FROM t"), "12")

    def test_a_view_follows_renames_that_overlap_with_it(self):
        self.run_behind("CREATE VIEW x AS SELECT t.id, w.n FROM t, w", "ALTER TABLE t RENAME TO t2")
        self.run_behind("ALTER TABLE t2 RENAME TO t3", "BEGIN; ALTER VIEW w RENAME TO w2; COMMIT")
        self.assertEqual(self.db.run("TABLE x"), "1|2")

    def test_no_change_of_one_object_is_lost(self):
        self.db.run("CREATE ROLE a; CREATE ROLE b")
        self.run_behind("GRANT SELECT ON t TO a", "GRANT SELECT ON t TO b")
        self.run_behind("ALTER TABLE t ADD x int DEFAULT 2", "ALTER TABLE t ADD y int DEFAULT 3 CHECK (y > x)")
        self.run_behind("COMMENT ON TABLE t IS NULL", "COMMENT ON COLUMN t.id IS 'key'")
        granted = "has_table_privilege('a', 't', 'select'), has_table_privilege('b', 't', 'select')"
        self.assertEqual(
            self.db.run(f"SELECT x, y, {granted}, col_description('t'::regclass, 1) FROM t"), "2|3|t|t|key"
        )
        self.run_behind("TRUNCATE t", "INSERT INTO t VALUES (1, 7)")
        self.assertEqual(self.db.run("SELECT n FROM t"), "7")

    def test_a_name_is_free_again_after_a_rollback(self):
        self.run_behind("CREATE TABLE x AS SELECT 1 AS a", "CREATE TABLE IF NOT EXISTS x AS SELECT 2 AS b")
        self.run_behind("SAVEPOINT s; CREATE TABLE y (a int)", "CREATE TABLE y AS SELECT 3 AS c", end="ROLLBACK TO s")
        self.assertEqual(self.first.run("CREATE VIEW z AS SELECT a, c FROM x, y; COMMIT; TABLE z"), "1|3")

    def test_a_refused_operation_does_not_fail_the_rollback(self):
        self.db.run("CREATE SCHEMA side; CREATE SEQUENCE side.t_pkey")
        self.assertRegex(self.first.error("BEGIN; ALTER TABLE t SET SCHEMA side"), "^42P07")
        self.db.run("CREATE TABLE later (n int)")
        self.assertEqual(self.first.run("ROLLBACK; TABLE t"), "1|1")

    def test_a_block_with_ddl_sees_later_commits(self):
        self.second.run("BEGIN; CREATE TEMP TABLE scratch AS TABLE t")
        self.assertEqual(self.run_behind("UPDATE t SET n = 5", "UPDATE t SET n = n * 2 RETURNING n"), "10")
        self.db.run("CREATE TABLE later AS SELECT 3 AS n")
        self.second.run("INSERT INTO scratch SELECT 2, n FROM later; COMMIT")
        self.assertEqual(self.second.run("SELECT sum(n) FROM scratch"), "4")

    def test_an_old_snapshot_conflicts_only_over_the_same_objects(self):
        self.first.run("BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE t")
        self.db.run("CREATE TABLE a AS SELECT 2 AS n")
        self.assertEqual(self.first.run("CREATE TABLE b AS TABLE t; COMMIT; SELECT * FROM a, b"), "2|1|1")
        self.first.run("BEGIN ISOLATION LEVEL REPEATABLE READ; TABLE t")
        self.db.run("ALTER TABLE t RENAME TO t2")
        self.assertRegex(self.first.error("CREATE VIEW x AS TABLE t; COMMIT"), "^40001")

    def test_a_wait_ends_by_timeout_or_deadlock(self):
        self.first.run("BEGIN; CREATE TABLE x (a int)")
        self.second.run("BEGIN; CREATE TABLE y (a int); SAVEPOINT s")
        for setting, code in (("lock_timeout", "^55P03"), ("statement_timeout", "^57014")):
            self.second.run(f"SET LOCAL {setting} = 200")
            self.assertRegex(self.second.error("CREATE TABLE x (b int)"), code)
            self.second.run("ROLLBACK TO s")
        waiting = self.start_waiting(self.second, "CREATE TABLE x (b int); COMMIT")
        self.assertRegex(self.first.error("CREATE TABLE y (b int)"), "^40P01")
        waiting.result()
        self.assertEqual(self.db.run("SELECT count(*) FROM x JOIN y ON x.b = y.a"), "0")

    def test_a_writer_passes_waiting_ddl_instead_of_deadlocking(self):
        self.first.run("BEGIN; INSERT INTO t VALUES (2, 0)")
        self.second.run("BEGIN; SELECT pg_advisory_xact_lock(1)")
        altering = self.start_waiting(self.connect(), "ALTER TABLE t ADD x int DEFAULT 1")
        writing = self.start_waiting(self.second, "INSERT INTO t VALUES (3, 0); COMMIT")
        self.first.run("SELECT pg_advisory_xact_lock(1); COMMIT")
        self.assertEqual((writing.result(), altering.result(), self.db.run("SELECT sum(x) FROM t")), ("", "", "3"))

    def test_a_function_does_not_wait_for_its_own_caller(self):
        self.db.run(
            "BEGIN; ALTER TABLE t ADD x int; SELECT cron.schedule('clean', '0 0 1 1 *', 'DELETE FROM t'); COMMIT"
        )
        self.first.run("BEGIN; DROP SCHEDULE clean")
        self.assertRegex(self.first.error("SELECT sys.pause_schedule('clean')"), "^40P01")

    def test_pushed_data_adds_columns_beside_a_block(self):
        def push(number):
            return write_lines(self.server, self.tenant, f"m f{number}=1 {number}")

        push(0)
        self.first.run("BEGIN; CREATE TABLE copy AS TABLE m")
        self.assertEqual(list(self.pool.map(push, range(1, 25))), [(204, None)] * 24)
        self.first.run("ALTER TABLE m ADD note text; COMMIT")
        self.assertEqual(self.db.run("SELECT count(*), count(f24), count(note) FROM m"), "25|1|0")

    def test_a_random_history_leaves_a_sound_catalog(self):
        clients = [self.enterContext(Wire(self.server.host, self.server.port, self.tenant)) for _ in range(4)]
        committed, first = set(), int(os.environ.get("SIGHTLINE_TEST_SEED", "1"))
        for seed in range(first, first + (60 if SOAK else 3)):
            committed |= run_round(clients, seed, 8)
            self.assertEqual(find_anomalies(clients[0], committed), {})
