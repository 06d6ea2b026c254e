"""What is specific to the PostgreSQL connector: types, pushdown, logins, TLS, cancel and the details of pgoutput."""

import contextlib
import socket
import struct
import tempfile
import threading
import unittest
from pathlib import Path

from databases import Postgres
from harness import SOAK, ServerTest, wait_for
from programs import run

RULES = [
    "host all with_md5 127.0.0.1/32 md5",
    "host all with_text 127.0.0.1/32 password",
    "hostnossl all with_tls 127.0.0.1/32 reject",
]
# Each of them changes the text of values.
ODD_SETTINGS = [
    "DateStyle = 'SQL, DMY'",
    "IntervalStyle = sql_standard",
    "TimeZone = 'Asia/Kolkata'",
    "extra_float_digits = -5",
    "bytea_output = escape",
    "standard_conforming_strings = off",
    "client_encoding = LATIN1",
]
# The remote type, the local type if it differs, and a value.
TYPES = [
    ("boolean", None, "t"),
    ("smallint", None, "-32768"),
    ("bigint", None, "9223372036854775807"),
    ("real", None, "1.1754944e-38"),
    ("double precision", None, "0.30000000000000004"),
    ("numeric", None, "NaN"),
    ("numeric(12,3)", None, "-123456789.120"),
    ("numeric(3,-2)", None, "12300"),
    ("text", None, "tab\t line\n \\N \\ ' 上海"),
    ("character varying(5)", None, ""),
    ("character(4)", None, "ab  "),
    ("bytea", None, "\\x005c27ff"),
    ("date", None, "2024-02-03"),
    ("time without time zone", None, "23:59:59.999999"),
    ("timestamp(3) without time zone", None, "0044-03-15 12:00:00.5 BC"),
    ("timestamp with time zone", None, "2024-02-03 04:05:06.789+00"),
    ("interval", None, "-1 days -02:03:04"),
    ("uuid", None, "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11"),
    ("jsonb", None, '{"a": [1, null]}'),
    ("integer[]", None, "{1,NULL,3}"),
    ("inet", None, "192.0.2.1/24"),
    ("oid", "bigint", "4294967295"),
    ("name", "text", "n"),
    ("point", "text", "(1,2)"),
    ("mood", "text", "sad"),
    ("small_price", "numeric(6,2)", "1.50"),
]


def quote(text):
    return "'" + text.replace("'", "''") + "'"


def create_certificates():
    """Returns the PEM texts of an authority, and of its certificate for 127.0.0.1 with the key."""
    with tempfile.TemporaryDirectory() as folder:
        create = ["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:prime256v1", "-nodes"]
        run(*create, "-subj", "/CN=authority", "-keyout", "ca.key", "-out", "ca.crt", cwd=folder)
        create += ["-addext", "subjectAltName=IP:127.0.0.1", "-addext", "basicConstraints=critical,CA:FALSE"]
        create += ["-CA", "ca.crt", "-CAkey", "ca.key", "-subj", "/CN=database"]
        run(*create, "-keyout", "server.key", "-out", "server.crt", cwd=folder)
        return {name: Path(folder, name).read_text() for name in ("ca.crt", "server.crt", "server.key")}


class PostgresSource(ServerTest):
    @classmethod
    def settings(cls):
        return {"outbound_allow": "127.0.0.1"}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.certificates = create_certificates()
        cls.pg = Postgres(rules=RULES, files=cls.certificates, ssl="on")
        cls.addClassCleanup(cls.pg.close)
        for setting in ODD_SETTINGS:
            cls.pg.run(f"ALTER ROLE {cls.pg.user} SET {setting}")

    def setUp(self):
        super().setUp()
        self.remote = self.pg.create_database(self.tenant)
        self.addCleanup(self.remote.close)
        self.db.run(f"CREATE SECRET pw AS '{self.pg.password}'; SET TimeZone = 'UTC'")
        self.create_server("pg")

    def create_server(self, name, password="pw", **changes):
        options = {"host": self.pg.host, "port": self.pg.port, "dbname": self.tenant, "user": self.pg.user} | changes
        written = [f"{key} {quote(str(value))}" for key, value in options.items()]
        written += [f"password SECRET {password}"] if password else []
        self.db.run(f"CREATE SERVER {name} FOREIGN DATA WRAPPER postgres_fdw OPTIONS ({', '.join(written)})")

    def subscribe(self, publications="p"):
        self.db.run(f"CREATE SUBSCRIPTION s SERVER pg PUBLICATION {publications}")
        self.addCleanup(self.db.run, "DROP SUBSCRIPTION s")

    def read_state(self):
        return self.db.run("SELECT state, reason FROM sys.subscriptions")

    def wait_until_equal(self, query, remote_query=None):
        expected = self.remote.rows(remote_query or query)

        def is_equal():
            self.assertNotRegex(self.read_state(), "^paused")
            return self.read_state().startswith("running") and self.db.rows(query) == expected

        wait_for(is_equal, 60)

    def wait_for_pause(self, reason):
        wait_for(lambda: self.read_state().startswith("paused"), 90)
        self.assertIn(reason, self.read_state())

    def list_causes(self):
        """Why tables were copied again or paused."""
        return [error for (error,) in self.db.rows("SELECT error FROM sys.load_history WHERE error > '' ORDER BY at")]

    @contextlib.contextmanager
    def expect_new_copy(self, reason):
        """The block causes a new copy of `t`, which repairs it."""
        known = len(self.list_causes())
        yield
        self.assertIn(reason, wait_for(lambda: self.list_causes()[known:], 90)[0])
        self.wait_until_equal("SELECT * FROM t ORDER BY id")

    def test_values_are_the_same_in_scans_queries_copies_and_changes(self):
        columns = ", ".join(f"c{n} {remote}" for n, (remote, _, _) in enumerate(TYPES))
        values = tuple(value for _, _, value in TYPES)
        insert = f"INSERT INTO t VALUES (%d, {', '.join(map(quote, values))})"
        self.remote.run(f"""CREATE TYPE mood AS ENUM ('sad');
            CREATE DOMAIN price AS numeric(6,2); CREATE DOMAIN small_price AS price CHECK (VALUE < 10);
            CREATE TABLE t (id int PRIMARY KEY, {columns}); {insert % 1}; INSERT INTO t VALUES (2);
            CREATE PUBLICATION p FOR TABLE t""")
        self.db.run("CREATE SCHEMA f; IMPORT FOREIGN SCHEMA public FROM SERVER pg INTO f")
        described = self.db.rows("""SELECT format_type(atttypid, atttypmod) FROM pg_attribute
                                    WHERE attrelid = 'f.t'::regclass AND attnum > 1 ORDER BY attnum""")
        self.assertEqual(described, [(local or remote,) for remote, local, _ in TYPES])
        expected = [("1", *values), ("2", *[None] * len(values))]
        self.assertEqual(self.db.rows("SELECT * FROM f.t ORDER BY id"), expected)
        self.assertEqual(self.db.rows("SELECT * FROM remote_query('pg', 'TABLE t') ORDER BY id"), expected)
        self.subscribe()
        self.wait_until_equal("SELECT * FROM t ORDER BY id")
        self.remote.run(insert % 3)
        self.wait_until_equal("SELECT * FROM t ORDER BY id")

    def test_conditions_lose_no_row_where_the_remote_side_compares_differently(self):
        self.remote.run(r"""
            CREATE COLLATION folded (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
            CREATE TYPE mood AS ENUM ('sad', 'happy'); CREATE TYPE pair AS (a int, b int);
            CREATE TABLE "a ""t" (id int, icu text COLLATE "en-x-icu", folded text COLLATE folded, padded char(3),
                                  digits text, exact numeric, f float8, mood mood, pair pair, flag boolean);
            INSERT INTO "a ""t" VALUES (1, 'a', 'a', 'a', '10', 1.04, 'NaN', 'sad', (NULL, NULL), true),
                (2, 'B', 'A', 'b', '9', 0.96, '-0', 'happy', NULL, false),
                (3, 'x\''%', 'b', NULL, '09', 2, 'Infinity', NULL, (1, NULL), NULL)""")
        self.db.run("""
            CREATE FOREIGN TABLE f (id bigint, icu text, folded text, padded text, digits int, exact numeric(3,1),
                                    f float8, mood text, pair text, flag text) SERVER pg OPTIONS (table_name 'a "t');
            CREATE TABLE l AS SELECT * FROM f""")
        conditions = ["icu < 'a'", "icu > 'B'", r"icu = 'x\''%'", r"icu LIKE 'x\\%'", "folded <> 'a'", "folded = 'A'"]
        conditions += ["folded LIKE 'A%'", "padded = 'a  '", "padded > 'a'", "digits = 9", "digits > 9", "exact = 1.0"]
        conditions += ["f > 1e300", "f >= 0", "mood < 'sad'", "mood <> 'other'", "pair IS NOT NULL", "pair IS NULL"]
        conditions += ["flag = 't'", "id < 5000000000", "digits = 10 OR icu = 'B'"]
        for condition in conditions:
            with self.subTest(condition):
                expected = self.db.rows(f"SELECT id FROM l WHERE {condition} ORDER BY id")
                self.assertTrue(expected)
                self.assertEqual(self.db.rows(f"SELECT id FROM f WHERE {condition} ORDER BY id"), expected)
        self.assertEqual(self.db.run("SELECT id FROM f WHERE folded = 'A' LIMIT 1"), "2")
        self.assertEqual(self.db.run("SELECT id FROM f WHERE digits = 9 AND id > 1 LIMIT 1"), "2")
        self.remote.run(f"ALTER DATABASE \"{self.tenant}\" SET log_statement = 'all'")
        self.db.run("SELECT id FROM f WHERE icu >= 'logged' AND digits = 1")
        self.assertIn("""WHERE "icu" COLLATE "C" >= 'logged'\n""", self.pg.log.read_text())

    def test_a_remote_query_cannot_write(self):
        self.remote.run("""CREATE TABLE t (n int); CREATE SEQUENCE q;
            CREATE PROCEDURE escape(INOUT n int) LANGUAGE plpgsql
            AS 'BEGIN COMMIT; INSERT INTO t VALUES (1); COMMIT; END'""")
        for query, code in [
            ("INSERT INTO t VALUES (1) RETURNING n", "25006"),
            ("SELECT nextval('q')", "25006"),
            ("COMMIT", "25006"),
            ("COMMIT; INSERT INTO t VALUES (1) RETURNING n", "42601"),
            ("SELECT set_config('transaction_read_only', 'off', false)", "HV000"),
            ("CALL escape(1)", "HV000"),
            ("SELECT $1::int", "42P02"),
        ]:
            with self.subTest(query):
                self.assertEqual(self.db.error(f"SELECT * FROM remote_query('pg', {quote(query)})")[:5], code)
        self.assertEqual(self.remote.run("SELECT count(*), (SELECT is_called FROM q) FROM t"), "0|f")

    def test_logins(self):
        self.remote.run(f"""CREATE ROLE with_text LOGIN PASSWORD '{self.pg.password}';
            SET password_encryption = md5; CREATE ROLE with_md5 LOGIN PASSWORD '{self.pg.password}'""")
        self.db.run("CREATE SECRET wrong AS 'wrong-marker'")
        for user in (self.pg.user, "with_md5", "with_text"):
            self.create_server(user, user=user)
            self.assertEqual(self.db.run(f"SELECT * FROM remote_query('{user}', 'SELECT current_user')"), user)
            self.create_server(f"{user}_wrong", user=user, password="wrong")
            self.assertRegex(self.db.error(f"EXECUTE SERVER {user}_wrong"), "^28P01 password authentication failed")
        self.assertRegex(self.db.run("EXECUTE SERVER pg"), r"^PostgreSQL 15.*\|\{\}$")
        self.assertIn("REPLICATION", self.db.run("EXECUTE SERVER with_md5"))
        self.create_server("no_password", password=None)
        self.assertRegex(self.db.error("EXECUTE SERVER no_password"), '^28P01 .*option "password"')
        self.create_server("no_database", dbname="missing")
        self.assertRegex(self.db.error("EXECUTE SERVER no_database"), "^3D000")

    def test_tls(self):
        self.remote.run(f"CREATE ROLE with_tls LOGIN PASSWORD '{self.pg.password}'")
        authority, other = self.certificates["ca.crt"], create_certificates()["ca.crt"]
        for n, (options, error) in enumerate(
            [
                ({}, None),
                ({"sslmode": "require"}, None),
                ({"sslmode": "verify-full", "sslrootcert": authority}, None),
                ({"sslmode": "disable"}, "^28000"),
                ({"sslmode": "verify-full"}, "^08001 TLS"),
                ({"sslrootcert": other}, "^08001 TLS"),
            ]
        ):
            with self.subTest(options):
                self.create_server(f"s{n}", user="with_tls", **options)
                if error:
                    self.assertRegex(self.db.error(f"EXECUTE SERVER s{n}"), error)
                else:
                    self.assertIn("PostgreSQL", self.db.run(f"EXECUTE SERVER s{n}"))

    def test_cancel_stops_the_remote_statement(self):
        sleeping = "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'"
        errors = []
        query = "SELECT * FROM remote_query('pg', 'SELECT 1 AS n FROM pg_sleep(600)')"
        thread = threading.Thread(target=lambda: errors.append(self.db.error(query)))
        thread.start()
        wait_for(lambda: self.remote.run(sleeping) == "1")
        self.db.raw.cancel()
        thread.join()
        self.assertRegex(errors[0], "^57014")
        wait_for(lambda: self.remote.run(sleeping) == "0")

    def test_the_guard_refuses_an_address_that_is_not_allowed(self):
        with socket.create_server(("127.0.0.2", 0)) as listener:
            self.create_server("refused", host="127.0.0.2", port=listener.getsockname()[1])
            self.assertRegex(self.db.error("EXECUTE SERVER refused"), "^42501")
            listener.setblocking(False)
            self.assertRaises(BlockingIOError, listener.accept)

    def test_broken_responses_are_errors(self):
        def frame(tag, body):
            return tag + struct.pack("!I", len(body) + 4) + body

        accepted = frame(b"R", bytes(4)) + frame(b"K", bytes(8)) + frame(b"Z", b"I")
        for n, (sslmode, response, error) in enumerate(
            [
                ("require", b"N", "^08001 .*does not support TLS"),
                ("disable", b"HTTP/1.1 400 Bad Request\r\n", "^08P01"),
                ("disable", frame(b"R", b"\0"), "^08P01 .*truncated"),
                ("disable", frame(b"R", struct.pack("!I", 7)), "^28000 .*unsupported"),
                ("disable", frame(b"R", struct.pack("!I", 10) + b"SCRAM-SHA-256\0\0") + accepted, "^08P01"),
                ("disable", accepted + b"D\x7f\xff\xff\xff", "^54000"),
                ("disable", frame(b"E", f"C28\0Mnot {self.pg.password}\0\0".encode()), r"^HV000 not \*\*\*"),
            ]
        ):
            with self.subTest(response), socket.create_server(("127.0.0.1", 0)) as listener:
                listener.settimeout(60)
                self.create_server(f"s{n}", port=listener.getsockname()[1], sslmode=sslmode)
                thread = threading.Thread(target=respond, args=(listener, response))
                thread.start()
                self.assertRegex(self.db.error(f"EXECUTE SERVER s{n}"), error)
                thread.join()

    def test_publications_choose_columns_rows_and_partitions(self):
        self.remote.run("""
            CREATE TABLE some_rows (hidden text, id int PRIMARY KEY, v text);
            CREATE TABLE parted (id int PRIMARY KEY, v text) PARTITION BY RANGE (id);
            CREATE TABLE low (v text, id int NOT NULL); ALTER TABLE parted ATTACH PARTITION low DEFAULT;
            CREATE TABLE indexed (id int NOT NULL, v text, twice int GENERATED ALWAYS AS (id * 2) STORED);
            CREATE UNIQUE INDEX identity ON indexed (id) INCLUDE (v);
            ALTER TABLE indexed REPLICA IDENTITY USING INDEX identity;
            INSERT INTO some_rows SELECT 'h', n, 'old' FROM generate_series(1, 9) n;
            INSERT INTO parted VALUES (1, 'a'), (2, 'b'); INSERT INTO indexed VALUES (1, 'a');
            CREATE PUBLICATION p FOR TABLE some_rows (id, v) WHERE (id < 3), parted, indexed
                WITH (publish_via_partition_root);
            CREATE PUBLICATION "it's" FOR TABLE some_rows (id, v) WHERE (id > 7)""")
        self.subscribe('p, "it\'s"')
        local = "SELECT * FROM some_rows UNION ALL SELECT * FROM parted UNION ALL SELECT * FROM indexed ORDER BY 1, 2"
        remote = """SELECT id, v FROM some_rows WHERE id < 3 OR id > 7
                    UNION ALL SELECT * FROM parted UNION ALL SELECT id, v FROM indexed ORDER BY 1, 2"""
        self.wait_until_equal(local, remote)
        self.remote.run("""
            UPDATE some_rows SET id = id + 50 WHERE id = 4; UPDATE some_rows SET id = 4 WHERE id = 1;
            CREATE TABLE high PARTITION OF parted FOR VALUES FROM (100) TO (200);
            UPDATE parted SET id = 100 WHERE id = 2; UPDATE parted SET v = 'c'; UPDATE indexed SET id = 2, v = NULL""")
        self.wait_until_equal(local, remote)

    def test_new_columns_get_their_value_in_old_rows(self):
        self.remote.run("""CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1);
                           CREATE PUBLICATION p FOR TABLE t""")
        self.subscribe()
        self.wait_until_equal("SELECT * FROM t")
        self.remote.run("""
            ALTER TABLE t ADD at timestamptz DEFAULT now(), ADD tags text[] DEFAULT '{a,"b c"}', ADD later int;
            ALTER TABLE t ALTER tags DROP DEFAULT, ALTER later SET DEFAULT 7; INSERT INTO t VALUES (2)""")
        self.wait_until_equal("SELECT * FROM t ORDER BY id")
        self.assertEqual(self.list_causes(), [])
        with self.expect_new_copy('new column "lot"'):
            self.remote.run("ALTER TABLE t ADD lot float8 DEFAULT random(); INSERT INTO t VALUES (3)")

    def test_a_column_that_was_rewritten_or_replaced_is_copied_again(self):
        self.remote.run("""CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 1);
                           ALTER TABLE t ADD y text DEFAULT 'old'; CREATE PUBLICATION p FOR TABLE t""")
        self.subscribe()
        self.wait_until_equal("SELECT * FROM t")
        # Neither `id` nor `y` is blamed for the new file.
        self.remote.run("VACUUM FULL t")
        with self.expect_new_copy('replaced the column "y"'):
            self.remote.run("ALTER TABLE t DROP y; ALTER TABLE t ADD y text; INSERT INTO t VALUES (2, 2)")
        with self.expect_new_copy('rewrote the column "v"'):
            self.remote.run("ALTER TABLE t ALTER v TYPE int USING v * 100; INSERT INTO t VALUES (3, 3)")

    def change_during_pause(self, *statements):
        self.db.run("PAUSE SUBSCRIPTION s")
        for statement in statements:
            self.remote.run(statement)
        self.db.run("RESUME SUBSCRIPTION s")

    def check_new_copies(self, changes):
        """Each change is made during a pause."""
        for change, reason in changes:
            with self.expect_new_copy(reason):
                self.change_during_pause(change)

    def wait_until_inspected(self):
        """An inspection precedes the first change after a pause; a second follows it if the first had doubts."""
        causes = self.list_causes()
        for _ in range(2):
            self.remote.run("INSERT INTO t (id) SELECT coalesce(max(id), 0) + 1 FROM t WHERE id < 100")
            self.wait_until_equal("SELECT * FROM t WHERE id < 100 ORDER BY id")
        self.assertEqual(self.list_causes(), causes)

    def subscribe_to_partitions(self):
        self.remote.run("""
            CREATE TABLE t (id int PRIMARY KEY, v int) PARTITION BY RANGE (id);
            CREATE TABLE low PARTITION OF t FOR VALUES FROM (0) TO (100);
            CREATE TABLE middle PARTITION OF t FOR VALUES FROM (100) TO (300) PARTITION BY RANGE (id);
            CREATE TABLE m1 PARTITION OF middle FOR VALUES FROM (100) TO (200);
            CREATE TABLE m2 PARTITION OF middle FOR VALUES FROM (200) TO (300);
            CREATE TABLE unused PARTITION OF t FOR VALUES FROM (300) TO (400);
            INSERT INTO t VALUES (1, 1), (100, 1), (200, 1);
            CREATE PUBLICATION p FOR TABLE t WITH (publish_via_partition_root)""")
        self.subscribe()
        self.wait_until_equal("SELECT * FROM t ORDER BY id")

    def test_columns_that_change_during_a_pause_are_noticed(self):
        self.remote.run("""CREATE TABLE t (id int PRIMARY KEY, v int); INSERT INTO t VALUES (1, 1);
                           ALTER TABLE t ADD y int DEFAULT 5; CREATE PUBLICATION p FOR TABLE t""")
        self.subscribe()
        self.wait_until_equal("SELECT * FROM t")
        self.check_new_copies([("ALTER TABLE t ALTER y TYPE int USING y * 2", 'rewrote the column "y"')])
        self.change_during_pause("ALTER TABLE t ALTER v SET DEFAULT 3", "VACUUM FULL t")
        self.wait_until_inspected()
        self.check_new_copies([("ALTER TABLE t DROP y, ADD y int", 'replaced the column "y"')])

    def test_changes_that_leave_the_definition_as_it_was_are_noticed(self):
        self.remote.run("""CREATE TYPE mood AS ENUM ('sad'); CREATE TABLE t (id int PRIMARY KEY, m mood DEFAULT 'sad');
                           INSERT INTO t SELECT generate_series(1, 9);
                           CREATE PUBLICATION p FOR TABLES IN SCHEMA public""")
        self.subscribe()
        self.wait_until_equal("SELECT * FROM t ORDER BY id")
        publish_all = "SET (publish = 'insert, update, delete, truncate')"
        alter, delete = "ALTER PUBLICATION p", "DELETE FROM t WHERE id = (SELECT max(id) FROM t)"
        self.check_new_copies(
            [
                (f"ALTER TABLE t SET UNLOGGED; {delete}; ALTER TABLE t SET LOGGED", "was rewritten"),
                (f"{alter} DROP TABLES IN SCHEMA public; {delete}; {alter} ADD TABLE t", "publication was altered"),
                (f"{alter} SET TABLE t WHERE (id < 0); {delete}; {alter} SET TABLE t", "publication was altered"),
                (f"{alter} SET (publish = ''); {delete}; {alter} {publish_all}", "publication was altered"),
                ("ALTER TYPE mood RENAME VALUE 'sad' TO 'glad'", "enum label"),
                ("ALTER TABLE t ADD c int; ALTER TABLE t DROP c; ALTER TABLE t ADD c int", 'the new column "c"'),
            ]
        )
        self.change_during_pause("ALTER TYPE mood ADD VALUE 'calm'", "TRUNCATE t; INSERT INTO t VALUES (1)")
        self.wait_until_inspected()

    def test_a_column_list_can_grow(self):
        self.remote.run("CREATE TABLE t (id int PRIMARY KEY, v int); CREATE PUBLICATION p FOR TABLE t (id)")
        self.subscribe()
        self.wait_until_equal("SELECT id FROM t")
        self.change_during_pause("ALTER PUBLICATION p SET TABLE t (id, v)")
        self.wait_until_inspected()

    def test_partitions_that_bring_or_take_rows_are_noticed(self):
        self.subscribe_to_partitions()
        self.db.run("ALTER SUBSCRIPTION s SET (removed_partitions = 'drop')")
        attach = "CREATE TABLE m3 (LIKE t); INSERT INTO m3 VALUES (400); ALTER TABLE t ATTACH PARTITION m3 DEFAULT"
        brief = "CREATE TABLE b PARTITION OF t FOR VALUES FROM (500) TO (600); INSERT INTO t VALUES (500); DROP TABLE b"
        self.check_new_copies(
            [
                ("ALTER TABLE t ALTER v TYPE int USING v + 1", 'rewrote the column "v"'),
                ("TRUNCATE m1", "dropped, detached or truncated"),
                ("ALTER TABLE t DETACH PARTITION middle", "dropped, detached or truncated"),
                ("ALTER TABLE t ATTACH PARTITION middle FOR VALUES FROM (100) TO (300)", 'new partition "m2"'),
                (attach, 'new partition "m3"'),
                (brief, "dropped, detached or truncated"),
            ]
        )

    def test_partition_maintenance_does_not_pause(self):
        self.subscribe_to_partitions()
        create = "CREATE TABLE a PARTITION OF t FOR VALUES FROM (400) TO (500); INSERT INTO t VALUES (400)"
        attach = "CREATE TABLE b (LIKE t); ALTER TABLE t ATTACH PARTITION b DEFAULT; INSERT INTO t VALUES (500)"
        for changes in [
            ("VACUUM FULL t", "DROP TABLE unused", create, attach),
            ("TRUNCATE t", "INSERT INTO t VALUES (200)"),
        ]:
            self.change_during_pause(*changes)
            self.wait_until_inspected()
            self.wait_until_equal("SELECT * FROM t ORDER BY id")
        self.assertEqual(self.list_causes(), [])
        self.assertRegex(self.db.run("SELECT position FROM sys.subscriptions"), r"^\w+/\w+ \d+$")

    def test_the_rows_of_a_removed_partition_can_be_kept(self):
        self.subscribe_to_partitions()
        self.change_during_pause("DROP TABLE m1")
        self.wait_for_pause("dropped, detached or truncated")
        self.assertRegex(self.db.error("ALTER SUBSCRIPTION s SET (removed_partitions = 'x')"), "^22023")
        self.db.run("ALTER SUBSCRIPTION s SET (removed_partitions = 'keep'); RESUME SUBSCRIPTION s")
        self.wait_until_inspected()
        self.assertEqual(self.db.run("SELECT id FROM t WHERE id >= 100 ORDER BY id"), "100\n200")
        # A new copy would lose them.
        self.change_during_pause("ALTER TABLE t ALTER v TYPE bigint")
        self.wait_for_pause("ALTER SUBSCRIPTION s RESTART TABLE public.t")
        self.assertEqual(self.db.run("SELECT count(*) FROM t WHERE id = 100"), "1")
        self.db.run("ALTER SUBSCRIPTION s RESTART TABLE public.t")
        self.wait_until_equal("SELECT * FROM t ORDER BY id")

    def test_a_publication_that_changes_during_a_pause_is_noticed(self):
        self.remote.run("""CREATE TABLE t (id int PRIMARY KEY); INSERT INTO t VALUES (1), (20);
                           CREATE TABLE u (id int PRIMARY KEY); CREATE PUBLICATION p FOR TABLE t WHERE (id < 10)""")
        self.subscribe()
        self.wait_until_equal("SELECT * FROM t WHERE id < 10")
        self.check_new_copies([("ALTER PUBLICATION p SET TABLE t", "different row filter")])
        self.change_during_pause("INSERT INTO u VALUES (1)", "ALTER PUBLICATION p ADD TABLE u")
        wait_for(lambda: self.db.run("SELECT count(*) FROM sys.subscription_tables") == "2")
        self.wait_until_equal("SELECT * FROM u")

    def test_a_slot_that_was_advanced_pauses(self):
        self.remote.run("CREATE TABLE t (id int PRIMARY KEY); CREATE PUBLICATION p FOR TABLE t")
        self.subscribe()
        self.wait_until_equal("SELECT * FROM t")
        self.db.run("PAUSE SUBSCRIPTION s")
        slot = "FROM pg_replication_slots WHERE database = current_database()"
        wait_for(lambda: self.remote.run(f"SELECT active {slot}") == "f")
        self.remote.run("INSERT INTO t VALUES (1)")
        self.remote.run(f"SELECT pg_replication_slot_advance(slot_name, pg_current_wal_lsn()) {slot}")
        self.db.run("RESUME SUBSCRIPTION s")
        self.wait_for_pause("has advanced")

    @unittest.skipUnless(SOAK, "waits for the periodic inspection")
    def test_a_table_that_leaves_the_publication_is_released(self):
        self.remote.run("CREATE TABLE t (id int PRIMARY KEY); CREATE PUBLICATION p FOR TABLE t")
        self.subscribe()
        self.wait_until_equal("SELECT * FROM t")
        self.remote.run("ALTER PUBLICATION p DROP TABLE t")
        wait_for(lambda: self.db.run("SELECT state, tables FROM sys.subscriptions") == "running|0", 90)
        self.db.run("INSERT INTO t VALUES (1)")


def respond(listener, response):
    """Sends the response to the first client, and waits until that disconnects."""
    with listener.accept()[0] as client:
        client.settimeout(60)
        client.recv(4096)
        client.sendall(response)
        while client.recv(4096):
            pass
