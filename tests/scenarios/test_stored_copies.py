"""A stored copy of a row keeps its protection: dead letters, queries over system views, static segments and errors.

Each test creates its objects first, so the protection is newer than their rows.
"""

import json

import psycopg
from harness import ServerTest, describe, wait_for
from mocks import HttpMock
from pushing import write_lines

EMAIL = "li@corp.test"
PEOPLE = f"""
    CREATE TABLE people (id int PRIMARY KEY, region text, email text);
    INSERT INTO people VALUES (1, 'west', '{EMAIL}');
    CREATE TABLE open (id int PRIMARY KEY, word text); INSERT INTO open VALUES (1, 'public');
    CREATE ENTITY who ON people KEY (email) CONTACT (email = email);
    CREATE MASKING POLICY stars (v text) RETURNS text AS CASE WHEN current_user = 'ann' THEN '***' ELSE v END;
    CREATE ROLE ann LOGIN IN ROLE pg_read_all_data"""
# How each is set, and how it is removed.
PROTECTIONS = [
    ("ALTER TABLE people ENABLE ROW LEVEL SECURITY", "ALTER TABLE people DISABLE ROW LEVEL SECURITY"),
    ("ALTER TABLE people ALTER email SET MASKING POLICY stars", "ALTER TABLE people ALTER email UNSET MASKING POLICY"),
    (
        "ALTER TABLE people ALTER email SET (pii = 'email', class = 'confidential')",
        "ALTER TABLE people ALTER email RESET (pii, class)",
    ),
    ("CREATE PRIVACY POLICY dp ON people UNIT (id) TO ann", "DROP PRIVACY POLICY dp ON people"),
]
CLASSIFY = PROTECTIONS[2][0]
PIPELINE = """
    CREATE TABLE copy (id int, n int);
    CREATE PIPELINE p MANUAL INTO copy ON ERROR DEAD LETTER INTO bad AS SELECT id, region::int AS n FROM people"""
CONSENT = f"SELECT sys.set_consent('who', '{EMAIL}', 'marketing', true)"


class CopyTest(ServerTest):
    @classmethod
    def settings(cls):
        return {"outbound_allow": "127.0.0.1"}

    def setUp(self):
        super().setUp()
        self.db.run(PEOPLE)
        self.ann = self.server.connect(self.tenant, "ann")
        self.addCleanup(self.ann.close)

    def execute(self, job):
        self.db.run(f"EXECUTE {job}")
        self.db.run("SELECT wait_run(max(run_id)) FROM sys.job_runs")

    def list_revealing(self, queries, value):
        def read(query):
            try:
                return self.ann.run(query)
            except psycopg.errors.InsufficientPrivilege as error:
                return describe(error.diag)

        return [query for query in queries if value in read(query)]

    def check_hidden(self, queries, unaffected=(), value=EMAIL):
        """`queries` show the value exactly while `people` is unprotected. `unaffected` always return something."""
        self.assertEqual(self.list_revealing(queries, value), queries)
        for protect, unprotect in PROTECTIONS:
            with self.subTest(protect):
                self.db.run(protect)
                try:
                    self.assertEqual(self.list_revealing(queries, value), [])
                    self.assertEqual([query for query in queries if value not in self.db.run(query)], [])
                    self.assertEqual([query for query in unaffected if not self.ann.run(query)], [])
                finally:
                    self.db.run(unprotect)
        self.assertEqual(self.list_revealing(queries, value), queries)

    def materialize(self, queries, prefix):
        for number, query in enumerate(queries):
            self.db.run(f"CREATE MATERIALIZED VIEW {prefix}{number} AS {query}")
        return [f"TABLE {prefix}{number}" for number in range(len(queries))]


class DeadLetters(CopyTest):
    def test_those_of_an_input(self):
        self.db.run(f"""{PIPELINE}; CREATE TABLE numbers (n int); CREATE TABLE again (n int);
            CREATE PIPELINE other MANUAL INTO numbers ON ERROR DEAD LETTER INTO harmless
              AS SELECT word::int AS n FROM open;
            CREATE PIPELINE retry MANUAL INTO again ON ERROR DEAD LETTER INTO worse
              AS SELECT line::int AS n FROM bad""")
        for name in "p", "other", "retry":
            self.execute(f"PIPELINE {name}")
        digest = self.db.run("SELECT digest FROM bad")
        queries = ["SELECT line FROM bad", f"SELECT line FROM bad WHERE digest = '{digest}'", "SELECT line FROM worse"]
        stored = self.materialize(["SELECT line FROM bad", "SELECT line, region FROM bad, people"], "m")
        self.check_hidden(queries + stored, ["SELECT line FROM harmless"])

    def test_those_of_a_target_and_of_an_expectation(self):
        self.db.run(f"""CREATE TABLE arrivals (id text, email text); INSERT INTO arrivals VALUES ('x', '{EMAIL}');
            CREATE PIPELINE p MANUAL INTO people (id, email) ON ERROR DEAD LETTER INTO bad
              AS SELECT id::int, email FROM arrivals;
            CREATE EXPECTATION positive ON people CHECK (id > 0) ON VIOLATION DEAD LETTER INTO rejected""")
        self.execute("PIPELINE p")
        self.db.run(f"INSERT INTO people VALUES (-1, 'east', '{EMAIL}')")
        self.check_hidden(["SELECT line FROM bad", "SELECT line FROM rejected"])

    def test_they_outlive_their_sender(self):
        for number, end in enumerate(
            [
                "DROP PIPELINE p",
                "DROP PIPELINE p; ALTER TABLE bad DROP digest",
                "DROP TABLE copy CASCADE",
                "CREATE OR REPLACE PIPELINE p MANUAL INTO copy (id) AS SELECT id FROM open",
            ]
        ):
            self.db.run(f"DROP TABLE IF EXISTS copy CASCADE; {PIPELINE}")
            self.execute("PIPELINE p")
            self.db.run(f"{end}; ALTER TABLE bad RENAME TO bad{number}")
        self.check_hidden([f"SELECT line FROM bad{number}" for number in range(4)])

    def test_those_in_a_partition(self):
        self.db.run(f"""{PIPELINE}; CREATE TABLE split (LIKE bad INCLUDING ALL) PARTITION BY HASH (digest);
            CREATE TABLE piece PARTITION OF split FOR VALUES WITH (MODULUS 1, REMAINDER 0);
            ALTER PIPELINE p SET ON ERROR DEAD LETTER INTO split""")
        self.execute("PIPELINE p")
        self.check_hidden(["SELECT line FROM split", "SELECT line FROM piece"])

    def test_row_security_of_their_own_decides(self):
        self.db.run(f"{PIPELINE}; {CLASSIFY}")
        self.execute("PIPELINE p")
        self.assertRegex(self.ann.error("TABLE bad"), "^42501 .*hidden values of .people.")
        self.db.run("ALTER TABLE bad ENABLE ROW LEVEL SECURITY")
        self.assertEqual(self.ann.run("SELECT count(*) FROM bad"), "0")
        self.db.run("CREATE POLICY repair ON bad TO ann USING (true)")
        self.assertIn(EMAIL, self.ann.run("SELECT line FROM bad"))

    def test_those_of_pushed_lines(self):
        write_lines(self.server, self.tenant, f'logins,email={EMAIL} n=1 1\nlogins,email={EMAIL} n="x" 2')
        self.db.run(CLASSIFY)
        self.assertIn(EMAIL, self.ann.run("SELECT line FROM _dead_letters"))
        self.db.run("ALTER TABLE logins ALTER email SET (class = 'secret')")
        self.assertRegex(self.ann.error("SELECT line FROM _dead_letters"), "^42501")

    def test_an_owner_without_clearance_cannot_divert_rows(self):
        self.db.run(f"ALTER TABLE people OWNER TO ann; GRANT CREATE ON SCHEMA public TO ann; {CLASSIFY}")
        divert = "CREATE EXPECTATION e ON people CHECK (false) ON VIOLATION DEAD LETTER INTO mine"
        self.assertRegex(self.ann.error(divert), '^42501 permission denied to alter table "people"')


class SystemSources(CopyTest):
    def test_stored_queries_over_views_and_functions(self):
        self.db.run(CONSENT)
        self.db.run("OPTIMIZE TABLE people")
        self.db.run("""ANALYZE people;
            CREATE VIEW keys AS SELECT entity_key FROM sys.consents;
            CREATE FUNCTION last_key() RETURNS text LANGUAGE sql STABLE AS 'SELECT max(entity_key) FROM sys.consents';
            CREATE SEGMENT opted ON who AS SELECT entity_key AS email FROM sys.consents WHERE granted;
            CREATE ALERT agreed MANUAL KEYED BY (entity_key) AS SELECT entity_key FROM SYS."consents";
            GRANT ALL ON ALERT agreed TO ann""")
        self.execute("ALERT agreed")
        revealing = [
            """SELECT sys.segment_preview('people', '{"all": []}')::text""",
            """SELECT segment_preview('who', '{"all": []}')::text""",
            "SELECT sys.segment_values('people', 'email')",
            "SELECT sys.segment_values('peo' || 'ple', 'email')",
            "SELECT min_value FROM sys.part_columns",
            "SELECT max_value FROM sys.part_columns",
            "SELECT labels FROM sys.alert_instances",
            "SELECT labels FROM sys.alert_history",
            "SELECT labels FROM agreed",
            "SELECT entity_key FROM sys /* of all entities */ . consents",
            "SELECT last_key()",
            "TABLE keys",
            "TABLE opted",
        ]
        harmless = [
            "SELECT sys.segment_values('open', 'word')",
            "SELECT name, health FROM sys.alerts",
            "SELECT count(*) AS alerts FROM sys.alerts",
            "SELECT count(*) FROM sys.job_runs r WHERE r.status <> 'failed'",
            "SELECT sum(bytes) FROM sys.parts",
            "SELECT name FROM sys.entities",
        ]
        self.db.run("CREATE MATERIALIZED VIEW published WITH (policies = 'owner') AS TABLE keys")
        self.check_hidden(
            ["TABLE opted", "SELECT labels FROM sys.alert_instances", *self.materialize(revealing, "m")],
            ["TABLE published", *self.materialize(harmless, "h")],
        )

    def test_a_new_protection_warns_of_a_published_query(self):
        self.db.run("CREATE MATERIALIZED VIEW shown WITH (policies = 'owner') AS SELECT entity_key FROM sys.consents")
        self.db.run(CLASSIFY)
        self.assertRegex("".join(self.db.notices), "^01000 .*readers of materialized view shown")

    def test_the_history_of_an_alert_outlives_its_query(self):
        alert = "CREATE OR REPLACE ALERT a MANUAL KEYED BY (email) AS SELECT {}".format
        self.db.run(f"{alert('email FROM people')}; GRANT ALL ON ALERT a TO ann")
        self.execute("ALERT a")
        self.db.run(alert("word AS email FROM open"))
        self.check_hidden(["SELECT labels FROM sys.alert_history"])

    def test_has_consent_reads_the_table_of_its_entity(self):
        self.db.run(CONSENT)
        query = f"SELECT 'agreed' WHERE has_consent('who', '{EMAIL}', 'marketing')"
        self.check_hidden(self.materialize([query], "m"), value="agreed")

    def test_a_stored_error_outlives_its_job(self):
        self.db.run("CREATE SCHEDULE convert MANUAL DO 'SELECT email::int FROM people'")
        self.execute("SCHEDULE convert")
        queries = [
            "SELECT return_message FROM sys.job_runs",
            "SELECT * FROM sys.schedules",
            "SELECT to_json(r)::text FROM cron.job_run_details r",
            "SELECT to_json(job_runs)::text FROM sys.job_runs RIGHT JOIN open ON true",
        ]
        stored = self.materialize(queries, "m")
        self.check_hidden(stored + self.materialize(["SELECT return_message FROM convert"], "v"))
        self.db.run("DROP SCHEDULE convert CASCADE")
        self.check_hidden(stored)


class StaticSegments(CopyTest):
    def test_keys_keep_their_protection(self):
        self.db.run(f"CREATE SEGMENT st ON who STATIC; INSERT INTO st VALUES ('{EMAIL}')")
        self.db.run("CREATE SEGMENT shown ON who WITH (policies = 'owner') STATIC; INSERT INTO shown TABLE st")
        queries = [
            "TABLE st",
            f"SELECT email FROM st WHERE email = '{EMAIL}'",
            "SELECT email FROM segment_changes('st')",
            f"SELECT '{EMAIL}' WHERE in_segment('st', '{EMAIL}')",
        ]
        self.check_hidden(queries, ["TABLE shown"])

    def test_a_mask_on_another_column_changes_nothing(self):
        self.db.run(f"CREATE SEGMENT ids ON people STATIC; GRANT ALL ON ids TO ann; {CLASSIFY}")
        self.ann.run("INSERT INTO ids VALUES (1), (2)")
        self.ann.run("DELETE FROM ids WHERE id = 2")
        self.assertEqual(self.ann.run("SELECT id FROM ids WHERE in_segment('ids', id)"), "1")
        self.assertEqual(self.ann.run("SELECT id FROM segment_changes('ids')"), "1")

    def test_a_role_can_add_keys_that_it_cannot_read(self):
        self.db.run("CREATE SEGMENT st ON who STATIC; GRANT INSERT ON st TO ann")
        for number, (protect, unprotect) in enumerate(PROTECTIONS):
            self.db.run(protect)
            self.ann.run(f"INSERT INTO st VALUES ('{number}@corp.test')")
            self.db.run(unprotect)
        self.assertEqual(self.db.run("SELECT count(*) FROM segment_changes('st')"), "4")


class Errors(CopyTest):
    def test_those_of_do_and_run(self):
        self.db.run("""
            CREATE ENTITY thing ON open KEY (id); CREATE SEGMENT things ON thing WHERE true;
            CREATE ALERT a MANUAL KEYED BY (id) DO 'SELECT email::int FROM people' AS SELECT id FROM open;
            CREATE ALERT fine MANUAL KEYED BY (id) DO 'SELECT word::int FROM open' AS SELECT id FROM open;
            CREATE CAMPAIGN c FOR SEGMENT things MANUAL
              DO (STEP i IF true THEN (STEP r RUN 'SELECT email::int FROM people') ELSE ());
            GRANT ALL ON ALERT a, fine TO ann; GRANT ALL ON CAMPAIGN c TO ann""")
        for job in "ALERT a", "ALERT fine", "CAMPAIGN c":
            self.execute(job)
        queries = [
            "SELECT error FROM sys.campaign_actions",
            "SELECT error FROM sys.campaign_dead_letters",
            "SELECT last_error FROM sys.alerts",
            "SELECT message FROM sys.alert_evaluations",
            "SELECT return_message FROM sys.job_runs",
        ]
        wait_for(lambda: self.list_revealing(queries, EMAIL) == queries)
        self.check_hidden(queries, ["SELECT last_error FROM sys.alerts WHERE name = 'fine'"])

    def test_they_outlive_their_statement(self):
        for job, definition, view in [
            ("SCHEDULE s", "MANUAL DO {}", "last_error FROM sys.schedules"),
            ("ALERT a", "MANUAL KEYED BY (id) DO {} AS SELECT id FROM open", "message FROM sys.alert_evaluations"),
        ]:
            create = f"CREATE OR REPLACE {job} {definition}".format
            self.db.run(create("'SELECT email::int FROM people'"))
            self.db.run(f"GRANT ALL ON {job} TO ann")
            self.execute(job)
            self.db.run(create("'SELECT 1'"))
            self.check_hidden([f"SELECT {view}", "SELECT return_message FROM sys.job_runs"])

    def test_they_outlive_the_names_in_their_statement(self):
        self.db.run("""ALTER TABLE people RENAME TO renamed;
            CREATE VIEW replaced AS SELECT email FROM renamed; CREATE VIEW dropped AS SELECT email FROM renamed""")
        names = ["renamed", "replaced", "dropped"]
        for name in names:
            self.db.run(f"CREATE SCHEDULE of_{name} MANUAL DO 'SELECT email::int FROM {name}'")
            self.db.run(f"GRANT ALL ON SCHEDULE of_{name} TO ann")
            self.execute(f"SCHEDULE of_{name}")
        self.db.run("""CREATE OR REPLACE VIEW replaced AS SELECT word AS email FROM open; DROP VIEW dropped;
            ALTER TABLE renamed RENAME TO people""")
        self.check_hidden([f"SELECT last_error FROM sys.schedules WHERE name = 'of_{name}'" for name in names])

    def test_a_cursor(self):
        api = HttpMock(lambda _: (200, json.dumps([{"id": 1, "email": EMAIL}])))
        self.addCleanup(api.close)
        self.db.run(f"""CREATE SOURCE s (id int, email text) TYPE http WITH (url = '{api.url("people")}');
            CREATE PIPELINE p MANUAL INTO people (id, email) ON CONFLICT DO UPDATE WITH (cursor = 'email')
              AS SELECT id, email FROM s;
            GRANT SELECT ON PIPELINE p TO ann""")
        self.execute("PIPELINE p")
        queries = ["SELECT cursor FROM sys.pipelines"]
        self.check_hidden(queries + self.materialize(queries, "m"), ["SELECT name FROM sys.pipelines"])

    def test_the_refusal_of_a_receiver(self):
        hook = HttpMock(lambda request: (400, f"no user {EMAIL}" if EMAIL.encode() in request.body else ""))
        self.addCleanup(hook.close)
        self.db.run(f"""CREATE CHANNEL hook TYPE webhook WITH (url = '{hook.url("in")}');
            CREATE ALERT a MANUAL KEYED BY (email) NOTIFY hook AS SELECT email FROM people;
            GRANT USAGE ON CHANNEL hook TO ann""")
        self.execute("ALERT a")
        queries = ["SELECT last_error FROM sys.channels"]
        wait_for(lambda: self.list_revealing(queries, EMAIL))
        self.check_hidden(queries, ["SELECT name FROM sys.channels"])

    def test_those_of_expressions_over_a_written_row(self):
        failing = "CASE WHEN region = 'x' THEN email::int END"
        self.db.run("GRANT UPDATE, INSERT ON people TO ann")
        writes = [
            "UPDATE people SET region = 'x'",
            "INSERT INTO people (id) VALUES (1) ON CONFLICT (id) DO UPDATE SET region = 'x'",
            "MERGE INTO people p USING open o ON p.id = o.id WHEN MATCHED THEN UPDATE SET region = 'x'",
        ]
        for create, drop in [
            (f"ALTER TABLE people ADD CONSTRAINT c CHECK ({failing} > 0)", "ALTER TABLE people DROP CONSTRAINT c"),
            (f"CREATE EXPECTATION e ON people CHECK ({failing} > 0) ON VIOLATION FAIL", "DROP EXPECTATION e"),
            (f"ALTER TABLE people ADD g int GENERATED ALWAYS AS ({failing}) STORED", "ALTER TABLE people DROP g"),
            (f"CREATE UNIQUE INDEX i ON people (({failing}))", "DROP INDEX i"),
            (
                f"""ALTER TABLE people ENABLE ROW LEVEL SECURITY;
                    CREATE POLICY w ON people USING (true) WITH CHECK (coalesce({failing}, 1) > 0)""",
                "ALTER TABLE people DISABLE ROW LEVEL SECURITY",
            ),
        ]:
            self.db.run(create)
            self.assertIn(EMAIL, self.ann.error(writes[0]), create)
            for protect, unprotect in PROTECTIONS[1:3]:
                self.db.run(protect)
                for write in writes:
                    with self.subTest(create=create, protect=protect, write=write):
                        error = self.ann.error(write)
                        self.assertRegex(error, '^22P02 an expression of table "people" failed')
                        self.assertNotIn(EMAIL, error)
                self.db.run(unprotect)
            self.db.run(drop)
