"""Dumps by PostgreSQL's own programs bring back every kind of object, and say what they leave out."""

import os
import subprocess
import tempfile
import unittest
from pathlib import Path

from harness import SOAK, ServerTest, wait_for

PROGRAMS = Path("/usr/lib/postgresql/15/bin")
SECRET = "Bearer not-for-dumps"

TABLES = """
CREATE TABLE customers (id bigint PRIMARY KEY, email text, spent numeric);
CREATE TABLE log (at timestamptz, what text) WITH (partition_by = 'day(at)', retention = '400 days');
INSERT INTO customers
  VALUES (1, 'a@example.com', 500), (2, 'b@example.com', 5), (3, 'c@example.com', 900), (4, NULL, 700);
"""

SEGMENTS = """
CREATE ENTITY customer ON customers CONTACT (email = email);
CREATE SEGMENT optout ON customer STATIC;
INSERT INTO optout (id) VALUES (1);
CREATE SEGMENT vip ON customer REFRESH ON CHANGE WITH (max_change = 0.9) WHERE spent > 100;
ALTER SEGMENT vip EXCLUDE VALUES (3);
ALTER SEGMENT vip INCLUDE VALUES (2), (77);
CREATE VIEW mailable AS SELECT id FROM customers WHERE in_segment('vip', id) AND id NOT IN (SELECT id FROM optout);
"""

EVERYTHING = """
CREATE ROLE analysts;
CREATE ROLE "Ann O'Neil" LOGIN CREATEROLE NOINHERIT CONNECTION LIMIT 7 PASSWORD 'sesame' VALID UNTIL '2099-01-01';
GRANT analysts TO "Ann O'Neil" WITH ADMIN OPTION;
GRANT pg_monitor TO analysts;
ALTER ROLE "Ann O'Neil" SET search_path = "App Schema", public;
ALTER ROLE analysts SET statement_timeout = '5s';
COMMENT ON ROLE analysts IS 'who''s reading';
CREATE SCHEMA "App Schema" AUTHORIZATION analysts;
CREATE SEQUENCE tickets;
CREATE VIEW a_ticket AS SELECT nextval('tickets') AS n;
SET TimeZone = 'Asia/Shanghai';
SET search_path = "App Schema", public;
CREATE TABLE orders (customer_id bigint, amount numeric);
INSERT INTO orders VALUES (1, 10), (1, 20), (3, 5);
CREATE SEGMENT 买家 ON customer AS
  SELECT c.id, c.email, sum(amount) AS total FROM customers c JOIN orders ON customer_id = c.id GROUP BY c.id;
COMMENT ON COLUMN 买家.total IS 'so far';
CREATE INDEX by_total ON 买家 (total);
CREATE SEGMENT both_of ON customer REFRESH AFTER 买家, vip
  AS SELECT id FROM segment('vip') INTERSECT SELECT id FROM 买家;
CREATE MATERIALIZED VIEW totals (who, total) REFRESH INCREMENTAL EVERY '1 hour' WITH (retries = 2) COMMENT 'sums'
  AS SELECT customer_id, sum(amount) FROM orders GROUP BY 1;
CREATE MATERIALIZED VIEW a_count AS SELECT count(*) FROM totals WHERE in_segment('vip', who);
CREATE MATERIALIZED VIEW unfilled AS SELECT 1 AS one WITH NO DATA;
CREATE SECRET token AS '{secret}';
CREATE CHANNEL hook TYPE webhook WITH (url = 'http://127.0.0.1:{port}/health', authorization = SECRET token);
CREATE CHANNEL journal TYPE log;
CREATE TEMPLATE short LOCALE 'zh' SUBJECT '警报' BODY '{{{{ alert }}}} 触发';
CREATE TEMPLATE short LOCALE 'en' BODY 'it''s {{{{ alert }}}} \\ $$';
CREATE CHART spending (p_least int DEFAULT 0)
  AS SELECT email, spent FROM customers WHERE spent > p_least VISUALISE DRAW bar;
CREATE DASHBOARD board REFRESH EVERY '1 minute' WITH (title = 'Shop') AS ROW (spending WIDTH 8) HEIGHT 200;
CREATE DASHBOARD drilled (p_least int DEFAULT (SELECT min(spent) FROM customers) - 1
    OPTIONS (SELECT DISTINCT spent FROM customers) LABEL '至少') REFRESH ON CHANGE
  AS ROW (spending ON CLICK SET p_least = y,
          spending ON CLICK REPLACE WITH spending (p_least => y) ON CLICK OPEN DASHBOARD board (p_least => spent));
CREATE ENDPOINT buyers (p_least int DEFAULT 0) COMMENT '买家' AS SELECT id FROM customers WHERE spent > p_least;
CREATE ALERT outage MANUAL AS SELECT 1 AS one WHERE false;
CREATE ALERT big CRON '0 9 * * *' KEYED BY (who) WHEN total > 1000 THEN CRITICAL
  FOR '5 minutes' LABELS (team = 'shop')
  NOTIFY hook USING TEMPLATE short MIN SEVERITY CRITICAL, journal INHIBITED BY outage CHART spending
  AS SELECT who, total FROM totals -- a comment
;
CREATE VIEW a_picture AS SELECT alt_text FROM chart('spending');
CREATE VIEW a_state AS SELECT state FROM big;
CREATE PROBE up EVERY '1 day' TYPE tcp WITH (host = '127.0.0.1', port = '{port}');
PAUSE PROBE up;
CREATE SCHEDULE nightly EVERY '1 day'
  DO $$ INSERT INTO customers VALUES (9) ON CONFLICT (id) DO NOTHING; DELETE FROM log $$;
CREATE SCHEDULE a_schedule_with_a_name_that_is_as_long_as_a_name_can_be_1234567 AFTER nightly ON FAILURE DO SELECT 1;
SILENCE ALERT big WHERE who = 3 CRON '0 2 * * *' FOR '1 hour' COMMENT 'backups';
SILENCE ALERT ALL WHERE team = 'none' FOR '30 days';
COMMENT ON CHANNEL hook IS 'on call';
CREATE MASKING POLICY tidy (v text) RETURNS text AS trim(v);
ALTER TABLE log ALTER what SET MASKING POLICY tidy, ALTER at SET (class = 'secret', display_name = '时间');
CREATE TABLE mailboxes (address text UNIQUE, provider text);
INSERT INTO mailboxes VALUES ('a@example.com', 'own');
CREATE METRICS sales ON orders JOIN customers c ON c.id = customer_id JOIN mailboxes ON address = email
  DIMENSIONS (provider LABEL 'it''s 邮箱')
  MEASURES (sum(amount) AS total FORMAT 'cny', count(DISTINCT c.id) AS people, round(total / people) AS per_person);
ALTER METRICS sales RENAME COLUMN total TO revenue;
COMMENT ON COLUMN sales.people IS 'who bought';
CREATE VIEW a_ratio AS SELECT provider, MEASURE(per_person) FROM sales GROUP BY 1;
CREATE ENDPOINT a_total AS SELECT sum(people) FROM sales;
GRANT SELECT (provider, people) ON METRICS sales TO analysts;
GRANT SELECT ON totals, customers TO analysts;
GRANT SELECT, MAINTAIN ON vip TO analysts WITH GRANT OPTION;
GRANT USAGE ON CHANNEL hook, journal TO analysts;
GRANT EXECUTE ON SCHEDULE nightly TO "Ann O'Neil";
GRANT SELECT ON DASHBOARD board TO PUBLIC;
GRANT SELECT ON ENDPOINT buyers TO analysts;
ALTER ALERT big OWNER TO analysts;
ALTER SEGMENT optout OWNER TO "Ann O'Neil";
INSERT INTO orders VALUES (4, 1000);
REFRESH MATERIALIZED VIEW totals;
REFRESH MATERIALIZED VIEW a_count;
RESET ALL;
"""

# The segment 买家 is older than the last order, so a refresh would give it other members.
STATE = [
    "SELECT definition, kind, schema_name, name, owner, enabled, paused_reason, comment FROM sys.objects ORDER BY 1",
    "SELECT name, unnest(privileges) FROM sys.objects ORDER BY 1, 2",
    """SELECT object_definition('template', '"App Schema".short')""",
    "TABLE optout ORDER BY id",
    'SHOW CREATE METRICS "App Schema".sales',
    "TABLE sys.measures ORDER BY position",
    'TABLE "App Schema".a_ratio ORDER BY 1',
    "SELECT column_name FROM information_schema.column_privileges WHERE table_name = 'sales' AND grantee = 'analysts'",
    "TABLE vip ORDER BY id",
    'TABLE "App Schema".买家 ORDER BY id',
    'TABLE "App Schema".both_of ORDER BY id',
    'TABLE "App Schema".totals ORDER BY who',
    'TABLE "App Schema".a_count',
    'TABLE "App Schema".a_picture',
    "TABLE mailable ORDER BY id",
    """SELECT * FROM endpoint('"App Schema".buyers') ORDER BY id""",
    "SELECT key, action, author, created_at FROM sys.segment_overrides ORDER BY key::text",
    "SELECT name, version FROM sys.segments ORDER BY 1",
    "SELECT predicate, starts_at, ends_at, author, comment FROM sys.silences ORDER BY 1",
    """SELECT nspname, pg_get_userbyid(nspowner), relname, relkind, pg_get_userbyid(relowner), reloptions,
              relispopulated
       FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
       WHERE nspname IN ('public', 'App Schema') AND relname !~ '^segment_' ORDER BY 1, 3""",
    "SELECT nspname FROM pg_namespace ORDER BY 1",
    "SELECT class, display_name, masking_policy FROM sys.column_attributes WHERE table_name = 'log' ORDER BY position",
    """SELECT col_description('"App Schema".买家'::regclass, 3)""",
    """SELECT a.rolname, a.rolcanlogin, a.rolcreaterole, a.rolinherit, a.rolconnlimit, a.rolpassword, a.rolvaliduntil,
              rolconfig, shobj_description(oid, 'pg_authid')
       FROM pg_authid a JOIN pg_roles USING (oid) ORDER BY 1""",
    "SELECT pg_get_userbyid(roleid), pg_get_userbyid(member), admin_option FROM pg_auth_members ORDER BY 1, 2",
]


WATCHERS = """
CREATE SCHEDULE changed ON CHANGE OF customers, optout DO INSERT INTO log VALUES (now(), 'changed');
CREATE SCHEDULE once AT '2099-01-01' DO SELECT 1;
CREATE ALERT empty EVERY '1 second' AS SELECT 1 AS one WHERE NOT EXISTS (SELECT id FROM customers);
CREATE SECRET url AS 'http://127.0.0.1:{port}/health';
CREATE CHANNEL hook TYPE webhook WITH (url = SECRET url);
"""
VIPS = "SELECT id FROM vip ORDER BY 1"


def run_program(server, program, *arguments, script=None, check=True, **environment):
    variables = {"PGHOST": "127.0.0.1", "PGPORT": str(server.port), "PGUSER": "sightline", "PGCLIENTENCODING": "UTF8"}
    command = [PROGRAMS / program, "--no-password", *arguments]
    done = subprocess.run(
        command, env=os.environ | variables | environment, input=script, capture_output=True, text=True, check=False
    )
    assert not check or done.returncode == 0, done.stderr
    return done


def restore_script(server, database, script, **environment):
    """Returns the warnings."""
    return run_program(server, "psql", "-XqvON_ERROR_STOP=1", database, script=script, **environment).stderr


def read_state(db):
    return {query: db.rows(query) for query in STATE}


class DumpTest(ServerTest):
    """A dump takes seconds with a debug build, so most tests share one archive, of the tenant `shop`."""

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        script = "CREATE DATABASE shop;\n\\c shop\n" + TABLES + SEGMENTS + WATCHERS.format(port=cls.server.http_port)
        restore_script(cls.server, "sightline", script)
        cls.archive = cls.server.files / "shop.dump"
        run_program(cls.server, "pg_dump", "--format=custom", "--quote-all-identifiers", "--file", cls.archive, "shop")

    def extract(self, *options):
        return run_program(self.server, "pg_restore", "--file=-", *options, self.archive).stdout

    def dump(self, *options, **environment):
        return run_program(self.server, "pg_dump", *options, self.tenant, **environment)

    def create_tenant(self, suffix="copy"):
        name = f"{self.tenant[-50:]}_{suffix}"
        self.db.run(f'CREATE DATABASE "{name}"')
        copy = self.server.connect(name)
        self.addCleanup(copy.close)
        return name, copy

    def restore(self, script, suffix="copy"):
        name, copy = self.create_tenant(suffix)
        return copy, restore_script(self.server, name, script)

    def create_everything(self):
        for script in (TABLES, SEGMENTS, EVERYTHING.format(secret=SECRET, port=self.server.http_port)):
            restore_script(self.server, self.tenant, script)

    def test_every_kind_of_object_survives(self):
        self.create_everything()
        self.assertEqual(self.db.run("SELECT count(DISTINCT kind) FROM sys.objects"), "12")
        archive = self.enterContext(tempfile.NamedTemporaryFile()).name
        self.dump("--format=custom", "--file", archive)
        script, expected = run_program(self.server, "pg_restore", "--file=-", archive).stdout, read_state(self.db)
        self.assertNotIn(SECRET, script)
        copy, warnings = self.restore(script)
        self.assertEqual(read_state(copy), expected)
        self.assertEqual(warnings.count("WARNING"), 1, warnings)
        self.assertIn('secret "App Schema".token is restored as a placeholder', warnings)
        self.assertEqual(copy.run("TABLE mailable ORDER BY id"), "2\n4")

        # The exclusion holds at the next refresh, and versions go on.
        version = int(copy.run("SELECT segment_version('vip')"))
        copy.run("INSERT INTO customers VALUES (5, NULL, 101)")
        wait_for(lambda: copy.run("SELECT id FROM vip ORDER BY 1") == "1\n2\n4\n5\n77")
        self.assertEqual(copy.run(f"SELECT id, change FROM segment_changes('vip', {version})"), "5|entered")
        copy.run("INSERT INTO optout (id) VALUES (2)")
        self.assertEqual(copy.run("SELECT id, change FROM segment_changes('optout', 1)"), "2|entered")

        name, copy = self.create_tenant("archive")
        run_program(self.server, "pg_restore", "--single-transaction", "--clean", "--if-exists", "-d", name, archive)
        self.assertEqual(read_state(copy), expected)

    def test_a_restore_cleans_up_metrics_that_join_by_a_key(self):
        self.db.run("""
            CREATE TABLE products AS SELECT 1 AS id, 'tea' AS category; ALTER TABLE products ADD PRIMARY KEY (id);
            CREATE TABLE orders AS SELECT 1 AS id, 5 AS amount;
            CREATE METRICS sales ON orders JOIN products USING (id) DIMENSIONS (category) MEASURES (sum(amount) AS n);
            CREATE VIEW sums AS SELECT category, MEASURE(n) FROM sales GROUP BY 1; CREATE ENDPOINT e AS TABLE sums""")
        archive = self.enterContext(tempfile.NamedTemporaryFile()).name
        self.dump("--format=custom", "--file", archive)
        run_program(self.server, "pg_restore", "--single-transaction", "--clean", "-d", self.tenant, archive)
        self.assertEqual(self.db.run("SELECT * FROM endpoint('e')"), "tea|5")

    def test_tables_with_dropped_columns_are_dumped(self):
        self.db.run("""
            CREATE TABLE t (a int, b int, c text DEFAULT 'x' UNIQUE, d int); COMMENT ON COLUMN t.c IS 'kept';
            CREATE TABLE p (gone int, k int) PARTITION BY LIST (k); CREATE TABLE p1 PARTITION OF p FOR VALUES IN (1);
            ALTER TABLE t DROP b, DROP d; ALTER TABLE p DROP gone; CREATE TABLE p2 PARTITION OF p FOR VALUES IN (2);
            INSERT INTO t VALUES (1); INSERT INTO p VALUES (1), (2)""")
        dropped = """SELECT attname, atttypid, relnatts FROM pg_attribute JOIN pg_class c ON c.oid = attrelid
            WHERE relname = 't' AND attisdropped ORDER BY attnum"""
        self.assertEqual(self.db.run(dropped), "........pg.dropped.2........|0|4\n........pg.dropped.4........|0|4")
        copy, _ = self.restore(self.dump().stdout)
        self.assertEqual(copy.run("SELECT *, col_description('t'::regclass, 2) FROM t"), "1|x|kept")
        self.assertEqual(copy.run("TABLE p1 UNION ALL TABLE p2 ORDER BY 1"), "1\n2")

    def test_literals_keep_the_types_of_their_neighbours(self):
        self.db.run("""
            CREATE TYPE level AS ENUM ('low', 'high'); CREATE TABLE t AS SELECT 1 AS id, 'low'::level AS l;
            CREATE FUNCTION is_high(l level) RETURNS bool RETURN l = 'high';
            CREATE VIEW v AS SELECT id, l FROM t UNION ALL SELECT NULL, 'high';
            CREATE VIEW w AS SELECT '4' AS id UNION SELECT id FROM t;
            CREATE SEGMENT s KEY (l) AS SELECT l FROM t; ALTER SEGMENT s INCLUDE VALUES ('high')""")
        copy, _ = self.restore(self.dump().stdout)
        self.assertEqual(copy.run("SELECT id + 1, is_high(l) FROM v JOIN s USING (l) ORDER BY 1"), "2|f\n|t")
        self.assertEqual(copy.run("SELECT sum(id) FROM w"), "5")

    def test_a_parallel_restore_loads_segments(self):
        run_program(self.server, "pg_restore", "--exit-on-error", "--jobs=2", "-d", self.tenant, self.archive)
        self.assertEqual(self.db.run("TABLE mailable ORDER BY id"), "2\n4")
        self.assertEqual(self.db.run("SELECT count(*) FROM sys.segment_overrides"), "3")
        self.assertEqual(self.db.run("SELECT count(*) FROM sys.objects WHERE NOT enabled"), "0")

    def test_a_secret_is_a_placeholder_until_it_is_set(self):
        restore_script(self.server, self.tenant, self.extract())
        self.assertEqual(self.db.run("SELECT placeholder FROM sys.secrets"), "t")
        self.db.run("EXECUTE CHANNEL hook")
        error = wait_for(lambda: self.db.run("SELECT error FROM sys.notifications"))
        self.assertIn('secret "url" is a placeholder from a dump: set its value with ALTER SECRET', error)
        self.db.run(f"ALTER SECRET url AS 'http://127.0.0.1:{self.server.http_port}/health'")
        self.assertEqual(self.db.run("SELECT placeholder FROM sys.secrets"), "f")

    def test_nothing_runs_before_the_restore_has_finished(self):
        db, paused = self.db, "SELECT name FROM sys.objects WHERE paused_reason ~ 'restore has not finished' ORDER BY 1"
        for section in ("pre-data", "data"):
            # A trigger that has passed since the dump was taken is restored too.
            script = self.extract(f"--section={section}").replace("2099-01-01", "2001-01-01")
            restore_script(self.server, self.tenant, script)
            self.assertEqual(db.run(paused), "changed\nempty\nonce\nvip")
        restore_script(self.server, self.tenant, self.extract("--section=post-data"))
        self.assertEqual(db.run("SELECT count(*) FROM sys.objects WHERE NOT enabled"), "0")
        wait_for(lambda: db.run("SELECT 1 FROM sys.alert_evaluations"))
        self.assertEqual(db.run("SELECT (SELECT count(*) FROM sys.alert_history), (SELECT count(*) FROM log)"), "0|0")
        db.run("DELETE FROM customers WHERE id = 1")
        wait_for(lambda: db.run("SELECT what FROM log") == "changed")

    def test_schema_and_data_restore_separately(self):
        warnings = restore_script(self.server, self.tenant, self.extract("--schema-only"))
        self.assertIn('segment "optout" is restored with 0 of 1 members', warnings)
        self.assertIn("0 of 3 manual inclusions and exclusions", warnings)
        self.assertIn(
            "CALL sys.finish_restore()", restore_script(self.server, self.tenant, self.extract("--data-only"))
        )
        self.db.run("CALL sys.finish_restore()")
        wait_for(lambda: self.db.run(VIPS) == "1\n2\n4\n77")
        self.assertEqual(self.db.run("SELECT id FROM optout"), "1")

    def test_partial_restores_say_what_is_missing(self):
        copy, warnings = self.restore(self.extract("--table=vip"), "table")
        self.assertIn("segment public.vip is restored as an ordinary table", warnings)
        self.assertEqual(copy.run(VIPS), "1\n2\n4\n77")
        copy, warnings = self.restore(self.extract("--schema=public"), "public")
        self.assertIn("segment public.vip is paused", warnings)
        copy.run("CALL sys.finish_restore(); REFRESH SEGMENT vip")
        self.assertEqual(copy.run(VIPS), "1\n2\n4\n77")

    def test_clean_replaces_the_objects_of_a_database(self):
        restore_script(self.server, self.tenant, self.extract())
        query = "SELECT definition FROM sys.objects UNION ALL SELECT id::text FROM mailable ORDER BY 1"
        expected = self.db.rows(query)
        self.db.run("DELETE FROM optout; ALTER ALERT empty SET EVERY '1 hour'")
        restore_script(self.server, self.tenant, self.extract("--clean"))
        self.assertEqual(self.db.rows(query), expected)

    @unittest.skipUnless(SOAK, "takes a dump of its own")
    def test_one_schema_restores_from_inserts(self):
        restore_script(self.server, self.tenant, TABLES + SEGMENTS)
        copy, _ = self.restore(
            self.dump("--schema=public", "--column-inserts").stdout.replace("CREATE SCHEMA public;", "")
        )
        self.assertEqual(copy.run("TABLE vip ORDER BY 1"), self.db.run("TABLE vip ORDER BY 1"))
        copy.run("CALL sys.finish_restore(); REFRESH SEGMENT vip")
        self.assertEqual(copy.run(VIPS), self.db.run(VIPS))

    @unittest.skipUnless(SOAK, "takes a dump of its own")
    def test_a_role_dumps_only_what_it_may_see(self):
        self.db.run(
            "CREATE ROLE reader LOGIN; CREATE ROLE other LOGIN PASSWORD 'sesame'; CREATE CHANNEL journal TYPE log"
        )
        dump = self.dump("--verbose", PGUSER="reader")
        self.assertIn("the dump leaves out the definition of channel public.journal", dump.stderr)
        self.assertIn("the dump leaves out the passwords of roles", dump.stderr)
        self.assertNotIn("SCRAM", dump.stdout)
        _, warnings = self.restore(dump.stdout)
        self.assertIn('role "other" is restored without its password', warnings)
        self.assertIn("the definition of channel public.journal is not restored", warnings)

    def test_only_superusers_see_verifiers(self):
        self.db.run("CREATE ROLE reader LOGIN; CREATE ROLE other LOGIN PASSWORD 'sesame'")
        self.db.run(f'ALTER DATABASE "{self.tenant}" OWNER TO reader')
        reader = self.server.connect(self.tenant, "reader")
        self.addCleanup(reader.close)
        verifiers = "SELECT count(rolpassword) + (SELECT count(passwd) FROM pg_shadow) FROM pg_authid"
        self.assertEqual((reader.run(verifiers), self.db.run(verifiers)), ("0", "2"))
        self.assertEqual(self.db.run("SELECT count(*) FROM pg_seclabels"), "0")
        settings = "SET synchronize_seqscans = off; SET extra_float_digits = 3"
        for db, has_verifier in ((reader, "f"), (self.db, "t")):
            db.run(settings)
            db.run("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY")
            for labels in ("pg_seclabels", "pg_shseclabel"):
                self.assertEqual(db.run(f"SELECT label ~ 'SCRAM' FROM {labels}"), has_verifier)

    def test_a_label_needs_the_privileges_of_its_statements(self):
        self.db.run(
            TABLES + "CREATE ROLE guest LOGIN; GRANT CREATE ON SCHEMA public TO guest; CREATE VIEW v AS SELECT 1"
        )
        self.db.run("CREATE SEGMENT s ON customers WHERE true; GRANT ALL ON s TO guest")
        guest = self.server.connect(self.tenant, "guest")
        self.addCleanup(guest.close)
        label = "SECURITY LABEL FOR sightline ON {} IS $${}\n{}$$".format
        header = '{"object":{"search_path":["public"],"time_zone":"UTC"}}'
        self.assertRegex(guest.error(label("VIEW v", header, "CREATE SCHEDULE j MANUAL DO SELECT 1")), "^42501")
        guest.run(label("SCHEMA public", '{"tenant":{}}', "CREATE ROLE boss SUPERUSER"))
        self.assertIn("is not fully restored", guest.notices[0])
        self.assertRegex(self.db.error(label("TABLE customers", header, "CREATE SEGMENT c ON s STATIC")), "^42809")
        self.assertRegex(self.db.error(label("VIEW v", "nonsense", "")), "^22023")
        self.assertRegex(self.db.error(label("VIEW v", header, "DROP TABLE log")), "^22023")
        guest.run("SET search_path = ''; SET check_function_bodies = off")
        self.assertRegex(guest.error("INSERT INTO public.s (id) VALUES (9)"), "^42501")
        self.assertRegex(guest.error("DELETE FROM public.s"), "^42809")

    @unittest.skipUnless(SOAK, "takes a dump of its own")
    def test_what_postgresql_can_describe_has_no_labels(self):
        self.db.run(TABLES + "CREATE MATERIALIZED VIEW m AS SELECT email, count(*) FROM customers GROUP BY 1")
        self.assertNotIn("sightline_restore", self.dump().stdout)
        self.db.run("CREATE VIEW by_key AS SELECT id, email, count(*) FROM customers GROUP BY id")
        self.assertEqual(self.restore(self.dump().stdout)[0].run("SELECT count(*) FROM by_key"), "4")

    @unittest.skipUnless(SOAK, "takes a dump of its own")
    def test_a_dump_without_labels_still_restores(self):
        self.db.run(
            TABLES + "CREATE SEGMENT vip ON customers WHERE spent > 100; CREATE SEGMENT optout ON customers STATIC"
        )
        script = self.dump(PGOPTIONS="-c sightline.dump_format=postgresql").stdout
        self.assertIn("CREATE MATERIALIZED VIEW public.vip", script)
        self.assertNotIn("sightline_restore", script)
        self.assertEqual(self.restore(script)[0].run("SELECT count(*) FROM vip"), "3")

    def test_a_template_is_empty_or_refused(self):
        for number, template in enumerate(("template0", "template1", "DEFAULT", self.tenant.upper())):
            self.db.run(
                f"CREATE DATABASE from_template_{number} TEMPLATE {template} LOCALE 'C.UTF-8' ALLOW_CONNECTIONS true"
            )
            self.assertEqual(self.db.notices, [])
        self.assertRegex(
            self.db.error("CREATE DATABASE copy TEMPLATE nonesuch"), '^3D000 template database "nonesuch" does not'
        )
        for create, drop in (("TABLE t (n int)", "TABLE t"), ("CHANNEL c TYPE log", "CHANNEL c"), ("ROLE r", "ROLE r")):
            self.db.run(f"CREATE {create}")
            self.assertRegex(
                self.db.error(f"CREATE DATABASE copy TEMPLATE {self.tenant}"), "^0A000 cannot copy .* restore a dump"
            )
            self.db.run(f"DROP {drop}")
        self.assertEqual(self.db.run("SELECT count(*) FROM pg_database WHERE datname = 'copy'"), "0")
        self.db.run(
            "CREATE DATABASE closed LOCALE 'de_DE.UTF-8' LOCALE_PROVIDER icu ALLOW_CONNECTIONS false IS_TEMPLATE true"
        )
        self.assertEqual(
            [notice.split()[1] for notice in self.db.notices],
            ["LOCALE", "LOCALE_PROVIDER", "ALLOW_CONNECTIONS", "IS_TEMPLATE"],
        )
