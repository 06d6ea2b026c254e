"""A subscription through a failover of PostgreSQL, and through random migrations and kills of both sides."""

import contextlib
import os
import random
import time
from collections import Counter

import psycopg
from databases import Postgres18, Standby
from harness import SOAK, wait_for
from test_subscriptions import LARGE, SubscriptionTest

SECONDS = int(os.environ.get("SIGHTLINE_TEST_SECONDS") or (1800 if SOAK else 40))
# Each type with a value, and the types that it can become.
TYPES = {
    "int": ("(random() * 1000)::int", ["bigint", "text", "numeric(12, 2)"]),
    "bigint": ("(random() * 1e9)::bigint", ["text", "numeric(14, 2)"]),
    "numeric(12, 2)": ("random() * 1000", ["numeric(14, 2)", "text"]),
    "numeric(14, 2)": ("random() * 1000", ["text"]),
    "varchar(40)": ("md5(random()::text)", ["varchar(80)", "text"]),
    "varchar(80)": ("'文' || md5(random()::text)", ["text"]),
    "text": (f"CASE WHEN random() < 0.05 THEN {LARGE % 'random()'} ELSE random()::text END", []),
    "timestamptz": ("clock_timestamp()", ["text"]),
}
TABLES = "SELECT tablename FROM pg_tables WHERE schemaname = 'public' ORDER BY 1"


class Application:
    """Writes rows and migrates its schema. Names come from small pools, so that they are used again."""

    def __init__(self, numbers):
        self.numbers = numbers

    def list_columns(self, remote, table):
        rows = remote.rows(f"""SELECT attname, format_type(atttypid, atttypmod) FROM pg_attribute
            WHERE attrelid = '{table}'::regclass AND attnum > 1 AND NOT attisdropped ORDER BY attnum""")
        short = {"integer": "int", "timestamp with time zone": "timestamptz"}
        return {name: short.get(ty, ty.replace("character varying", "varchar").replace(",", ", ")) for name, ty in rows}

    def choose_write(self, table, columns):
        key, values = self.numbers.randrange(300), [TYPES[ty][0] for ty in columns.values()]
        name = self.numbers.choice([*columns, "id"])
        value = TYPES[columns[name]][0] if name in columns else "id"
        return self.numbers.choice(
            [
                f"""INSERT INTO {table} SELECT {", ".join(["n", *values])} FROM generate_series({key}, {key + 9}) n
                    ON CONFLICT DO NOTHING""",
                f"UPDATE {table} SET {name} = {value} WHERE id BETWEEN {key} AND {key + 20}",
                f"UPDATE {table} SET id = {self.numbers.randrange(300)} WHERE id = {key}",
                f"DELETE FROM {table} WHERE id BETWEEN {key} AND {key + 5}",
                f"DELETE FROM {table} WHERE ctid = (SELECT min(ctid) FROM {table} WHERE id > {key})",
                f"INSERT INTO {table} SELECT * FROM {table} WHERE id = {key} LIMIT 2 ON CONFLICT DO NOTHING",
            ]
        )

    def choose_migration(self, table, columns):
        choose, alter = self.numbers.choice, f"ALTER TABLE {table}"
        new_table, new, ty = f"t{self.numbers.randrange(6)}", f"c{self.numbers.randrange(12)}", choose(list(TYPES))
        old = choose(list(columns) or [new])
        wider = choose(TYPES[columns.get(old, "text")][1] or ["text"])
        default = "now()" if ty == "timestamptz" else "'7'"
        return choose(
            [
                f"{alter} ADD {new} {ty}",
                f"{alter} ADD {new} {ty} DEFAULT {default}",
                f"{alter} ADD {new} int DEFAULT (random() * 100)::int",
                f"{alter} ADD {new} int; UPDATE {table} SET {new} = id",
                f"{alter} DROP {old}",
                f"{alter} DROP {old}, ADD {old} {ty}",
                f"{alter} RENAME {old} TO {new}",
                f"{alter} RENAME {old} TO swap; {alter} RENAME {new} TO {old}; {alter} RENAME swap TO {new}",
                f"{alter} ALTER {old} DROP DEFAULT, ALTER {old} TYPE {wider}",
                f"{alter} ALTER {old} DROP DEFAULT, ALTER {old} TYPE text USING left({old}::text, 3)",
                f"{alter} ALTER id TYPE bigint",
                f"{alter} RENAME TO {new_table}",
                f"CREATE TABLE {new_table} (id int PRIMARY KEY, {new} {ty}); INSERT INTO {new_table} VALUES (1)",
                f"CREATE TABLE {new_table} (id int PRIMARY KEY); INSERT INTO {new_table} SELECT id FROM {table}",
                f"CREATE TABLE {new_table} AS TABLE {table}; ALTER TABLE {new_table} REPLICA IDENTITY FULL",
                f"{alter} REPLICA IDENTITY FULL, DROP CONSTRAINT {table}_pkey",
                f"{alter} ADD PRIMARY KEY (id)",
                f"""CREATE TABLE shadow (LIKE {table} INCLUDING ALL); INSERT INTO shadow SELECT * FROM {table} LIMIT 50;
                    ALTER TABLE shadow REPLICA IDENTITY FULL;
                    DROP TABLE {table}; ALTER TABLE shadow RENAME TO {table}""",
                f"DROP TABLE {table}" if table != "t0" else f"TRUNCATE {table}",
                f"TRUNCATE {table}",
                f"VACUUM FULL {table}",
            ]
        )

    def step(self, remote):
        """Returns whether a migration has succeeded. A statement may collide with a name or a key."""
        table = self.numbers.choice(remote.run(TABLES).split() or ["missing"])
        if table == "missing":
            remote.run("CREATE TABLE t0 (id int PRIMARY KEY)")
            return True
        is_migration = self.numbers.random() < 0.03
        choose = self.choose_migration if is_migration else self.choose_write
        with contextlib.suppress(psycopg.ProgrammingError, psycopg.IntegrityError):
            remote.run(choose(table, self.list_columns(remote, table)))
            return is_migration
        return False


class Failover(SubscriptionTest):
    source = Postgres18

    def setUp(self):
        super().setUp()
        self.standby = Standby(self.pg)
        self.addCleanup(self.restore_primary)
        self.set_synchronized(f"'{Standby.slot}'")

    def set_synchronized(self, slots):
        self.pg.run(f"ALTER SYSTEM SET synchronized_standby_slots = {slots}")
        self.pg.run("SELECT pg_reload_conf()")

    def restore_primary(self):
        self.standby.close()
        if self.pg.process.poll() is not None:
            self.pg.start()
        self.set_synchronized("''")
        slot = f"FROM pg_replication_slots WHERE slot_name = '{Standby.slot}'"
        wait_for(lambda: self.pg.run(f"SELECT active {slot}") == "f")
        self.pg.run(f"SELECT pg_drop_replication_slot(slot_name) {slot}")

    def wait_for_slot(self):
        def has_slot():
            self.remote.run("SELECT pg_log_standby_snapshot()")
            return self.standby.has_slot()

        wait_for(has_slot, 120)

    def fail_over(self):
        # A promotion drops a synchronised slot that is still temporary.
        self.wait_for_slot()
        self.pg.stop()
        self.db.run(f"ALTER SERVER pg OPTIONS (SET port '{self.standby.port}')")
        wait_for(lambda: self.db.run("SELECT reason FROM sys.subscriptions").startswith("57P03"))
        self.standby.run("SELECT pg_promote()")
        self.remote.close()
        self.remote = self.standby.connect(self.tenant)

    def test_a_promoted_standby_needs_no_new_copy(self):
        self.subscribe()
        self.wait_for_slot()
        copied_at = self.db.run("SELECT copied_at FROM sys.subscription_tables")
        self.remote.run("INSERT INTO t VALUES (2, 'before')")
        self.wait_until_equal()
        self.fail_over()
        self.remote.run("INSERT INTO t VALUES (3, 'after'); DELETE FROM t WHERE id = 1")
        self.wait_for_result("SELECT v FROM t ORDER BY id", "before\nafter")
        self.assertEqual(self.db.run("SELECT copied_at FROM sys.subscription_tables"), copied_at)

    def test_a_standby_that_was_behind_is_refused(self):
        self.subscribe()
        self.wait_for_slot()
        self.set_synchronized("''")
        self.standby.stop()
        self.remote.run("INSERT INTO t VALUES (2, 'lost')")
        self.wait_until_equal()
        self.pg.stop()
        self.standby.start()
        self.standby.run("SELECT pg_promote()")
        # The new log grows past the stored position.
        self.standby.run("INSERT INTO t SELECT n, 'new' FROM generate_series(10, 9999) n", self.tenant)
        self.standby.run("SELECT pg_switch_wal()")
        self.db.run(f"ALTER SERVER pg OPTIONS (SET port '{self.standby.port}')")
        self.wait_for_pause("^HV00M: the source has failed over to a server that lacks the log")

    def assert_copies_end_equal(self, application):
        def find_difference():
            state = "SELECT remote_table, table_name FROM sys.subscription_tables WHERE table_state = 'running'"
            copies, tables = dict(self.db.rows(state)), self.remote.run(TABLES).split()
            if sorted(copies) != tables:
                return tables, self.db.run("TABLE sys.subscription_tables"), self.db.run("TABLE sys.subscriptions")
            for table in tables:
                columns = ", ".join(["id", *application.list_columns(self.remote, table)])
                query = f"SELECT {columns} FROM {{}}"
                try:
                    rows, expected = self.db.rows(query.format(copies[table])), self.remote.rows(query.format(table))
                except psycopg.ProgrammingError as error:
                    return table, str(error)
                rows, expected = Counter(rows), Counter(expected)
                if rows != expected:
                    return table, columns, str(rows - expected)[:300], str(expected - rows)[:300]
            return None

        with contextlib.suppress(AssertionError):
            wait_for(lambda: not find_difference(), 100)
        self.assertIsNone(find_difference(), self.pg.log.read_text()[-1500:] + self.standby.log.read_text()[-1500:])

    def test_random_migrations_and_kills_need_no_person(self):
        numbers = random.Random(os.environ.get("SIGHTLINE_TEST_SEED", "0"))
        application, source, migrations = Application(numbers), self.pg, 0
        keyed = "; ".join(f"CREATE TABLE t{n} (id int PRIMARY KEY, c0 int, c1 text)" for n in range(3))
        self.subscribe(f"{keyed}; CREATE TABLE t3 (id int, c0 int, c1 text); ALTER TABLE t3 REPLICA IDENTITY FULL")
        self.wait_for_slot()
        rounds = max(4, SECONDS // 20)
        for number in range(rounds):
            deadline = time.monotonic() + SECONDS / rounds
            while time.monotonic() < deadline:
                migrations += application.step(self.remote)
                time.sleep(0.02)
            if number == rounds // 2:
                self.fail_over()
                source = self.standby
            elif number % 3 == 0:
                self.server.restart()
                self.db = self.connect(self.tenant)
            elif number % 3 == 1:
                source.stop()
                source.start()
                self.remote.close()
                self.remote = source.connect(self.tenant)
            else:
                # A later copy would hide a wrong row.
                self.assert_copies_end_equal(application)
        self.assert_copies_end_equal(application)
        copies = self.db.run("SELECT count(*) FROM sys.load_history WHERE error LIKE 'HV021%'")
        print(f"{migrations} migrations, {copies} causes of a new copy")
        self.assertGreater(migrations, 0)
