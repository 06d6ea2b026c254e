"""Foreign servers and foreign tables, with a private PostgreSQL as the other side."""

import random
import socket
import subprocess
import tempfile

from conditions import find_mismatches, generate_conditions
from databases import Postgres
from harness import SOAK, ServerTest

CUSTOMERS = """
    CREATE TABLE customers (id int PRIMARY KEY, name text NOT NULL, region varchar(8), "Total spent" numeric(8,2));
    INSERT INTO customers VALUES (1, 'Ann', 'east', 10.5), (2, 'Bo', 'west', NULL), (3, 'Cy', 'east', 7)"""

# The type of each column, and the literals that it holds and is compared with.
COLUMNS = {
    "i": ("integer", ["-2147483648", "-1", "0", "7", "2147483647"]),
    "n": ("numeric", ["-1.5", "0", "0.001", "1.0", "1.00", "100", "1e-120", "'NaN'::numeric"]),
    "d": ("numeric(6,2)", ["-1.5", "0", "1.005", "1.01", "100"]),
    "f": ("float8", ["'-0'::float8", "0::float8", "0.1::float8", "'NaN'::float8", "'-Infinity'::float8"]),
    "r": ("real", ["0.1::real", "0.1::float8", "-2::real", "'NaN'::real"]),
    "b": ("boolean", ["true", "false"]),
    "t": ('text COLLATE "en-x-icu"', ["''", "'a'", "'B'", "'a%'", "'a_c'", "'it''s'", "'a\\b'", "'é'", "'上海'"]),
    "c": ("char(3)", ["'a'::char(3)", "'a  '::char(3)", "'B'::char(3)"]),
    "day": ("date", ["DATE '2024-02-29'", "DATE '2024-03-01'", "DATE '0044-03-15 BC'", "DATE 'infinity'"]),
    "at": ("timestamptz", ["TIMESTAMPTZ '2024-03-01 00:00+08'", "TIMESTAMPTZ '2024-03-01 00:00:00.000001Z'"]),
    "u": ("uuid", [f"'{digit * 32}'::uuid" for digit in "07f"]),
}


class Foreign(ServerTest):
    @classmethod
    def settings(cls):
        root = tempfile.TemporaryDirectory()
        cls.addClassCleanup(root.cleanup)
        return {"outbound_allow": "127.0.0.1", "file_root": root.name}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.pg = Postgres()
        cls.addClassCleanup(cls.pg.close)

    def setUp(self):
        super().setUp()
        self.remote = self.pg.create_database(self.tenant)
        self.addCleanup(self.remote.close)
        self.remote.run(CUSTOMERS)
        self.options = self.pg.format_options(self.tenant, "pw")
        self.db.run(f"""CREATE SECRET pw AS '{self.pg.password}';
                        CREATE SERVER crm FOREIGN DATA WRAPPER postgres_fdw OPTIONS ({self.options});
                        IMPORT FOREIGN SCHEMA public FROM SERVER crm INTO public""")

    def assert_errors(self, cases):
        for sql, pattern in cases:
            with self.subTest(sql):
                self.assertRegex(self.db.error(sql), "^" + pattern)

    def explain(self, sql):
        """Returns the text that the query would send."""
        return self.db.run(f"EXPLAIN {sql}").partition("ForeignScan: server=crm, remote=")[2].splitlines()[0]

    def test_queries_see_the_current_remote_rows(self):
        self.db.run("""CREATE TABLE orders (customer int, amount int); INSERT INTO orders VALUES (1, 5), (1, 6), (2, 1);
                       CREATE VIEW east AS SELECT name FROM customers WHERE region = 'east';
                       PREPARE by_id (int) AS SELECT name FROM customers WHERE id = $1""")
        self.assertEqual(self.db.run("TABLE customers ORDER BY id"), "1|Ann|east|10.50\n2|Bo|west|\n3|Cy|east|7.00")
        joined = "SELECT name, sum(amount) FROM customers JOIN orders ON customer = id GROUP BY 1 ORDER BY 1"
        self.assertEqual(self.db.run(joined), "Ann|11\nBo|1")
        for count in (3, 4, 5):
            self.assertEqual(self.db.run("SELECT count(*) FROM customers"), str(count))
            self.assertEqual(self.db.run("SELECT count(*) FROM east"), str(count - 1))
            self.assertEqual(self.db.run(f"EXECUTE by_id({count + 1})"), "")
            self.remote.run(f"INSERT INTO customers VALUES ({count + 1}, 'new', 'east')")
            self.assertEqual(self.db.run(f"EXECUTE by_id({count + 1})"), "new")
        self.db.run("CREATE MATERIALIZED VIEW total AS SELECT count(*) FROM customers")
        self.remote.run("INSERT INTO customers SELECT n, 'many' FROM generate_series(7, 20000) n")
        self.assertEqual(self.db.run("REFRESH MATERIALIZED VIEW total; TABLE total"), "20000")
        self.assertEqual(self.db.run("SELECT sum(id) FROM customers"), "200010000")

    def test_columns_conditions_and_limits_are_sent(self):
        self.remote.run("CREATE TABLE t (n numeric, f float8, at timestamptz, b boolean)")
        self.db.run("IMPORT FOREIGN SCHEMA public LIMIT TO (t) FROM SERVER crm INTO public")
        sent = self.explain("SELECT name FROM customers LIMIT 2")
        self.assertEqual(sent, 'SELECT "name" FROM "public"."customers" LIMIT 2')
        self.assertNotRegex(self.explain("SELECT id FROM customers WHERE upper(name) = 'BO' LIMIT 1"), "WHERE|LIMIT")
        for query, expected in [
            ("customers WHERE id = 2 AND upper(name) = 'BO'", '"id" = 2'),
            ("customers WHERE id IN (1, 2, 3, 4)", '"id" IN (1, 2, 3, 4)'),
            ("customers WHERE id = ANY (ARRAY[1, 2, 3, 4])", '"id" IN (1, 2, 3, 4)'),
            ("customers WHERE NOT (id < 2 AND region IS NULL)", '("id" >= 2 OR "region" IS NOT NULL)'),
            ("customers WHERE name LIKE 'A%n'", "\"name\" LIKE 'A%'"),
            ("customers WHERE region = 'it''s'", "\"region\" = 'it''s'"),
            ('customers WHERE "Total spent" > 8', "\"Total spent\" > '8.00'::numeric"),
            ("t WHERE n > 1.50", "\"n\" > '1.5'::numeric"),
            ("t WHERE f < 0.5", "\"f\" < '0.5'::double precision"),
            ("t WHERE b", "\"b\" = 't'::boolean"),
            ("t WHERE at >= '2024-01-01 08:00+08'", "\"at\" >= '2024-01-01 00:00:00+00'::timestamp with time zone"),
        ]:
            with self.subTest(query):
                self.assertEqual(self.explain(f"SELECT 1 FROM {query}").partition(" WHERE ")[2], expected)
        self.assertIn('WHERE "at" >', self.explain("SELECT 1 FROM t WHERE at > now() - interval '1 hour'"))

    def test_random_conditions_return_the_rows_of_a_local_copy(self):
        generator = random.Random(1)
        values = [[generator.choice([*literals, "NULL"]) for _, literals in COLUMNS.values()] for _ in range(100)]
        self.remote.run(f"CREATE TABLE t (id int, {', '.join(f'{name} {ty}' for name, (ty, _) in COLUMNS.items())})")
        self.remote.run("; ".join(f"INSERT INTO t VALUES ({n}, {', '.join(row)})" for n, row in enumerate(values)))
        # This role needs no password, which makes each connection faster.
        self.db.run("""ALTER SERVER crm OPTIONS (SET user 'postgres', DROP password);
                       IMPORT FOREIGN SCHEMA public LIMIT TO (t) FROM SERVER crm INTO public;
                       CREATE TABLE copied AS TABLE t; SET TimeZone = 'Asia/Shanghai'; SET DateStyle = 'German'""")
        self.assertEqual(self.db.run("SELECT count(*) FROM copied"), "100")
        literals = {name: literals for name, (_, literals) in COLUMNS.items()}
        literals |= {"i": [*literals["i"], "6.5", "5000000000"], "at": [*literals["at"], "DATE '2024-03-01'"]}
        conditions = generate_conditions(1, literals, 2000 if SOAK else 50)
        self.assertEqual(find_mismatches(self.db.rows, "t", "copied", "id", conditions), [])

    def test_import_chooses_tables_and_is_one_transaction(self):
        self.remote.run("CREATE VIEW a_view AS SELECT 1 AS one")
        tables = "SELECT foreign_table_name FROM information_schema.foreign_tables WHERE foreign_table_schema = '%s'"
        self.assertRegex(self.db.error("IMPORT FOREIGN SCHEMA public FROM SERVER crm INTO public"), "^42P07")
        self.assertEqual(self.db.run(tables % "public"), "customers")
        self.db.run("""CREATE SCHEMA a; CREATE SCHEMA b;
                       IMPORT FOREIGN SCHEMA public EXCEPT (customers) FROM SERVER crm INTO a;
                       IMPORT FOREIGN SCHEMA public LIMIT TO (customers, gone) FROM SERVER crm INTO b
                           OPTIONS (import_not_null 'false')""")
        self.assertEqual(self.db.notices, ['00000 remote table "gone" does not exist, skipping'])
        self.assertEqual((self.db.run(tables % "a"), self.db.run("TABLE a.a_view")), ("a_view", "1"))
        required = "SELECT attname FROM pg_attribute WHERE attrelid = '%s.customers'::regclass AND attnotnull"
        required += " AND attnum > 0 ORDER BY 1"
        self.assertEqual((self.db.run(required % "public"), self.db.run(required % "b")), ("id\nname", ""))

    def test_alter_changes_names_columns_and_options(self):
        self.db.run("""
            CREATE FOREIGN TABLE f (key bigint OPTIONS (column_name 'id')) SERVER crm OPTIONS (table_name 'other');
            ALTER FOREIGN TABLE f OPTIONS (SET table_name 'customers'), ADD who text OPTIONS (column_name 'region');
            ALTER FOREIGN TABLE f ALTER who OPTIONS (SET column_name 'name'), ALTER key TYPE text;
            ALTER FOREIGN TABLE f RENAME who TO person; ALTER FOREIGN TABLE f RENAME TO g;
            COMMENT ON FOREIGN TABLE g IS 'people'; ALTER SERVER crm RENAME TO shop""")
        self.assertEqual(self.db.run("SELECT person FROM g WHERE key = '2'"), "Bo")
        definition = self.db.rows("SHOW CREATE TABLE g")[0][-1]
        self.db.run(f"DROP FOREIGN TABLE g; {definition}")
        self.assertEqual(self.db.run("SELECT *, obj_description('g'::regclass) FROM g WHERE key = '2'"), "2|Bo|people")
        self.db.run("BEGIN; ALTER FOREIGN TABLE g DROP key; DROP SERVER shop CASCADE; ROLLBACK")
        self.assertEqual(self.db.run("SELECT name, tables, state FROM sys.servers"), "shop|2|ok")

    def test_alter_reads_no_remote_rows(self):
        self.remote.run("DROP TABLE customers")
        self.db.run("ALTER FOREIGN TABLE customers ALTER id TYPE text, ADD more text NOT NULL")
        self.db.run("ALTER FOREIGN TABLE customers ALTER region SET NOT NULL")
        self.remote.run("CREATE TABLE customers AS SELECT 'x' AS id, NULL AS more")
        self.assertEqual(self.db.run("SELECT id FROM customers WHERE more IS NULL"), "x")

    def test_bad_statements_are_refused(self):
        server = "CREATE SERVER s FOREIGN DATA WRAPPER postgres_fdw OPTIONS (host '127.0.0.1', user 'u', %s)"
        self.db.run("CREATE TABLE local (n int); CREATE VIEW v AS TABLE customers")
        self.assert_errors(
            [
                ("CREATE SERVER s FOREIGN DATA WRAPPER odbc_fdw", "42704 .*postgres_fdw"),
                ("CREATE SERVER s FOREIGN DATA WRAPPER postgres_fdw", '22023 option "host" is required'),
                ("CREATE SERVER crm FOREIGN DATA WRAPPER postgres_fdw", "42710"),
                (server % "password 'literal'", "22023 .*must be a secret"),
                (server % "password SECRET gone", "42704"),
                (server % "dbname SECRET pw", "22023 .*cannot be a secret"),
                (server % "port 'x'", '22023 option "port"'),
                (server % "user 'v'", "22023 .*given twice"),
                (server % "color 'red'", "22023 .*not recognized"),
                ("ALTER SERVER crm OPTIONS (DROP sslmode)", "42704"),
                ("ALTER SERVER crm OPTIONS (DROP host)", "22023"),
                ("CREATE FOREIGN TABLE f (n int) SERVER gone", "42704"),
                ("CREATE FOREIGN TABLE f (n serial) SERVER crm", "42809"),
                ("CREATE FOREIGN TABLE f (n int) SERVER crm OPTIONS (table_name 'a', collection 'b')", "22023"),
                ("CREATE FOREIGN TABLE pg_temp.f (n int) SERVER crm", "0A000"),
                ("ALTER FOREIGN TABLE customers ALTER gone OPTIONS (column_name 'a')", "42703"),
                ("IMPORT FOREIGN SCHEMA public FROM SERVER crm INTO gone", "3F000"),
                ("INSERT INTO customers VALUES (9, 'x')", "0A000"),
                ("UPDATE customers SET id = 1", "0A000"),
                ("DELETE FROM customers", "0A000"),
                ("TRUNCATE customers", "0A000"),
                ("COPY customers FROM STDIN", "0A000"),
                ("CREATE INDEX ON customers (id)", "42809"),
                ("CREATE ALERT a ON CHANGE AS SELECT id FROM customers", "42P17"),
                ("DROP TABLE customers", "42809 .*DROP FOREIGN TABLE"),
                ("DROP FOREIGN TABLE local", "42809"),
                ("DROP FOREIGN TABLE customers", "2BP01"),
                ("DROP SERVER crm", "2BP01 .*foreign table customers depends on server crm"),
                ("DROP SECRET pw", "2BP01 .*server crm depends on secret pw"),
            ]
        )
        self.db.run("DROP SERVER IF EXISTS gone, crm CASCADE; DROP SECRET pw")
        self.assertEqual(self.db.run("SELECT relname FROM pg_class WHERE relnamespace = 2200"), "local")

    def test_values_that_do_not_fit_fail_the_query(self):
        self.db.run("""CREATE FOREIGN TABLE f (id int, name int) SERVER crm OPTIONS (table_name 'customers');
                       CREATE FOREIGN TABLE gone (id int) SERVER crm; CREATE ROLE ann; GRANT SELECT ON f TO ann""")
        self.assertEqual(self.db.run("SELECT sum(id) FROM f"), "6")
        self.assert_errors([("TABLE f", '22P02 .*"Ann"'), ("TABLE gone", "42P01")])
        self.db.run("SET ROLE ann")
        self.assertRegex(self.db.error("TABLE f"), '^22P02 foreign table "f" has an invalid row')

    def test_privileges_policies_and_masks_apply(self):
        self.db.run("""CREATE ROLE ann; GRANT SELECT (id, name) ON customers TO ann;
                       CREATE VIEW one AS SELECT * FROM remote_query('crm', 'SELECT 1 AS n');
                       GRANT SELECT ON one TO ann; GRANT CREATE ON SCHEMA public TO ann; SET ROLE ann""")
        self.assertEqual(self.db.run("SELECT name FROM customers WHERE id = 2"), "Bo")
        self.assertEqual(self.db.run("SELECT n, (SELECT count(*) FROM sys.servers) FROM one"), "1|0")
        refused = [
            "SELECT region FROM customers",
            "SELECT id FROM customers WHERE region = 'east'",
            "SELECT * FROM remote_query('crm', 'SELECT 1')",
            "EXECUTE SERVER crm",
            "CREATE FOREIGN TABLE f (id int) SERVER crm",
            "IMPORT FOREIGN SCHEMA public FROM SERVER crm INTO public",
            f"CREATE SERVER own FOREIGN DATA WRAPPER postgres_fdw OPTIONS ({self.options})",
            "ALTER SERVER crm OPTIONS (SET dbname 'postgres')",
            "ALTER FOREIGN TABLE customers OPTIONS (SET table_name 'other')",
            "DROP SERVER crm CASCADE",
        ]
        self.assert_errors((sql, "42501") for sql in refused)
        self.db.run("""RESET ROLE; ALTER TABLE customers ENABLE ROW LEVEL SECURITY;
                       CREATE POLICY east ON customers USING (region = 'east');
                       CREATE MASKING POLICY initial (v text) RETURNS text AS left(v, 1);
                       ALTER TABLE customers ALTER name SET MASKING POLICY initial; SET ROLE ann""")
        self.assertEqual(self.db.run("SELECT id, name FROM customers ORDER BY id"), "1|A\n3|C")
        self.assertEqual(self.db.run("SELECT id FROM customers WHERE name IN ('Ann', 'C')"), "3")

    def test_owners_need_usage_on_the_server_and_the_secret(self):
        self.db.run("""CREATE ROLE ann; GRANT CREATE ON SCHEMA public TO ann; GRANT USAGE ON FOREIGN SERVER crm TO ann;
                       SET ROLE ann; CREATE FOREIGN TABLE f (id int) SERVER crm OPTIONS (table_name 'customers')""")
        self.assertEqual(self.db.run("SELECT count(*), has_server_privilege('crm', 'USAGE') FROM f"), "3|t")
        self.db.run("RESET ROLE; REVOKE USAGE ON FOREIGN SERVER crm FROM ann")
        self.assertRegex(self.db.error("TABLE f"), "^42501 permission denied for foreign server crm")
        self.db.run("ALTER SERVER crm OWNER TO ann; SET ROLE ann; ALTER SERVER crm OPTIONS (SET dbname 'postgres')")
        self.assertRegex(self.db.error("ALTER SERVER crm OPTIONS (ADD sslmode 'disable')"), "^42501 .*secret pw")
        self.db.run("RESET ROLE; ALTER SECRET pw OWNER TO ann; DROP FOREIGN TABLE customers")
        self.assertRegex(self.db.error("DROP ROLE ann"), "(?s)^2BP01 .*owner of server crm")
        self.db.run("DROP OWNED BY ann; DROP ROLE ann")
        self.assertEqual(self.db.run("SELECT count(*), (SELECT count(*) FROM sys.secrets) FROM sys.servers"), "0|0")

    def test_remote_query(self):
        query = "remote_query('crm', $$SELECT region, count(*), count(\"Total spent\") FROM customers GROUP BY 1$$%s)"
        self.assertEqual(self.db.run(f"SELECT count_2, region FROM {query % ''} ORDER BY count"), "0|west\n2|east")
        declared = query % ", columns => 'r text, n smallint, m text'"
        self.assertEqual(self.db.run(f"SELECT pg_typeof(n), m FROM {declared} WHERE r = 'east'"), "smallint|2")
        for count in ("2", "3"):
            self.assertEqual(self.db.run(f"SELECT count(*) FROM {query % ''}"), count)
            self.remote.run(f"INSERT INTO customers VALUES (1{count}, 'new')")
        self.assert_errors(
            [
                ("SELECT * FROM remote_query('gone', 'SELECT 1')", "42704"),
                ("SELECT * FROM remote_query('crm', NULL)", "22004"),
                ("SELECT * FROM remote_query('crm', 'SELECT nothing')", "42703"),
                ("SELECT * FROM remote_query('crm', 'SELECT 1', 'n int PRIMARY KEY')", "22023"),
                ("SELECT * FROM remote_query('crm', 'SELECT 1', 'a int, b int')", "HV021"),
            ]
        )

    def test_failed_connections_open_the_breaker(self):
        state = "SELECT state, failures FROM sys.servers"
        # The port is bound but does not listen, so it refuses connections.
        with socket.socket() as closed:
            closed.bind(("127.0.0.1", 0))
            self.db.run(f"ALTER SERVER crm OPTIONS (SET port '{closed.getsockname()[1]}')")
            self.assertEqual(self.db.run(state), "unknown|0")
            for failures in range(1, 6):
                self.assertRegex(self.db.error("TABLE customers"), "^08001 could not connect")
                self.assertEqual(self.db.run(state), f"{'open' if failures == 5 else 'failing'}|{failures}")
            self.assertRegex(self.db.error("TABLE customers"), '^08001 server "crm" is unavailable')
            self.assertRegex(self.db.error("EXECUTE SERVER crm"), "^08001 could not connect")
        self.db.run(f"ALTER SERVER crm OPTIONS (SET port '{self.pg.port}'); TABLE customers")
        self.assertEqual(self.db.run(state), "ok|0")

    def test_passwords_are_not_shown(self):
        self.db.error(f"ALTER SERVER crm OPTIONS (SET password '{self.pg.password}')")
        self.assertIn("SECRET public.pw", self.db.run("SELECT options FROM sys.servers"))
        for view in ("sys.servers", "pg_foreign_server", "pg_stat_activity", "pg_stat_statements"):
            self.assertNotIn(self.pg.password, self.db.run(f"TABLE {view}"))

    def test_a_dump_restores_servers_and_tables(self):
        self.db.run("""CREATE ROLE ann; GRANT USAGE ON FOREIGN SERVER crm TO ann; GRANT SELECT ON customers TO ann;
                       COMMENT ON SERVER crm IS 'it''s remote'; ALTER FOREIGN TABLE customers RENAME name TO who;
                       ALTER TABLE customers ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON customers USING (id > 1);
                       CREATE VIEW one AS SELECT * FROM remote_query('crm', 'SELECT 1', columns => 'n int')""")
        self.db.run("CREATE DATABASE restored")
        address = ["--host", self.server.host, "--port", str(self.server.port), "--username", "sightline"]
        script = subprocess.check_output(["pg_dump", *address, self.tenant], text=True)
        self.assertNotIn(self.pg.password, script)
        restore = ["psql", "-XqvON_ERROR_STOP=1", *address, "restored"]
        done = subprocess.run(restore, input=script, text=True, capture_output=True, check=False)
        self.assertEqual(done.returncode, 0, done.stderr)
        copy = self.server.connect("restored")
        self.addCleanup(copy.close)
        servers = "SELECT name, wrapper, options, tables, comment FROM sys.servers"
        self.assertEqual(copy.run(servers), self.db.run(servers))
        self.assertRegex(copy.error("TABLE customers"), "^55000")
        self.assertEqual(copy.run(f"ALTER SECRET pw AS '{self.pg.password}'; TABLE one"), "1")
        copy.run("SET ROLE ann; EXECUTE SERVER crm")
        self.assertEqual(copy.run("SELECT who FROM customers ORDER BY id"), "Bo\nCy")

    def test_definitions_survive_a_backup_and_a_restart(self):
        self.db.run(f"BACKUP TENANT {self.tenant} TO 'saved'")
        self.db.run(f"RESTORE TENANT {self.tenant} FROM 'saved' INTO from_backup")
        self.server.restart()
        for tenant in (self.tenant, "from_backup"):
            db = self.server.connect(tenant)
            self.addCleanup(db.close)
            self.assertEqual(db.run("SELECT name FROM customers WHERE id = 3"), "Cy")
