"""What masks and row policies do to the objects over a table, column by column, and where they only warn."""

import psycopg
from harness import ServerTest

STAFF = """
CREATE TABLE staff (id int PRIMARY KEY, org text, email text, salary int, tags text[]);
INSERT INTO staff VALUES (1, 'a', 'li@corp.test', 90000, '{x}'), (2, 'b', 'bo@corp.test', 50000, '{y,z}');
ALTER TABLE staff ALTER email SET (pii = 'email', class = 'confidential'), ALTER salary SET (class = 'secret'),
  ALTER tags SET (class = 'secret');
CREATE ROLE ann LOGIN IN ROLE pg_read_all_data
"""
MASK = "ALTER TABLE {} ALTER email SET (pii = 'email', class = 'confidential')"
POLICY = "ALTER TABLE {0} ENABLE ROW LEVEL SECURITY; CREATE POLICY own ON {0} USING (org = 'a')"

# The query of a materialized view (a, b), and which of its columns are readable. None: not even its number of rows.
QUERIES = {
    "SELECT org, count(*) FROM staff GROUP BY 1": "ab",
    "SELECT id, org FROM (SELECT * FROM renamed) s": "ab",
    "SELECT id, g FROM staff JOIN generate_series(1, 3) g ON g = id": "ab",
    "SELECT org, sum(salary) FROM staff GROUP BY ROLLUP (org)": "a",
    "SELECT org, count(*) FILTER (WHERE salary > 60000) FROM staff GROUP BY 1": "a",
    "SELECT 1, array_agg(id ORDER BY salary) FROM staff": "a",
    "SELECT id, rank() OVER (ORDER BY salary) FROM staff": "a",
    "SELECT id, to_json(s)::text FROM staff s": "a",
    "SELECT pay, id FROM renamed": "b",
    "SELECT id, org FROM staff UNION ALL SELECT id, email FROM staff": "a",
    "SELECT id, (SELECT salary FROM staff t WHERE t.id = s.id) FROM staff s": "a",
    "SELECT id, x FROM staff s, LATERAL (SELECT s.salary + 1 AS x) l": "a",
    "WITH w AS MATERIALIZED (TABLE staff) SELECT x.id, y.salary FROM w x JOIN w y USING (id)": "a",
    "SELECT id, salary FROM copied": "a",
    "SELECT id, org FROM staff WHERE salary > 60000": None,
    "SELECT org, 1 FROM staff GROUP BY org HAVING max(salary) > 60000": None,
    "SELECT 1, min(id) FROM staff GROUP BY salary": None,
    "SELECT 1, count(*) FROM (SELECT DISTINCT salary FROM staff) s": None,
    "SELECT id, org FROM staff ORDER BY salary": None,
    "SELECT id, org FROM staff, unnest(tags) t": None,
    "SELECT 1, 90000 INTERSECT SELECT id, salary FROM staff": None,
    "SELECT id, org FROM staff s WHERE EXISTS (SELECT FROM staff t WHERE t.salary < s.salary)": None,
    "SELECT id, read_salary(id) FROM staff": None,
    "SELECT s.ctid::text, s.salary FROM staff s, (SELECT id FROM staff) t": None,
    "SELECT id, org FROM staff WHERE in_segment('rich', id)": None,
}


class DerivedProtection(ServerTest):
    def setUp(self):
        super().setUp()
        self.db.run(STAFF)
        self.ann = self.server.connect(self.tenant, "ann")
        self.addCleanup(self.ann.close)

    def may_read(self, sql):
        try:
            return bool(self.ann.rows(sql))
        except psycopg.errors.InsufficientPrivilege:
            return False

    def read_warnings(self, sql):
        self.db.run(sql)
        return "\n".join(notice for notice in self.db.notices if notice.startswith("01000"))

    def test_each_column_is_decided_by_its_lineage(self):
        self.db.run("""
            CREATE VIEW renamed WITH (security_barrier) AS SELECT id, org, salary AS pay FROM staff;
            CREATE MATERIALIZED VIEW copied AS TABLE staff;
            CREATE SEGMENT rich ON staff WHERE salary > 60000;
            CREATE FUNCTION read_salary(int) RETURNS int LANGUAGE sql STABLE
              AS 'SELECT salary FROM staff WHERE id = $1'""")
        for number, (query, expected) in enumerate(QUERIES.items()):
            with self.subTest(query):
                self.db.run(f"CREATE MATERIALIZED VIEW m{number} (a, b) AS {query}")
                readable = "".join(column for column in "ab" if self.may_read(f"SELECT {column} FROM m{number}"))
                self.assertEqual(readable if self.may_read(f"SELECT count(*) FROM m{number}") else None, expected)

    def test_a_mask_opens_only_its_own_column(self):
        self.db.run("CREATE MATERIALIZED VIEW copied AS TABLE staff")
        self.db.run("CREATE SEGMENT members KEY (id) AS SELECT salary, email, org, id FROM staff")
        for name in ("copied", "members"):
            self.db.run(MASK.format(name))
            self.assertEqual(self.ann.run(f"SELECT id, org, email FROM {name} WHERE id = 1"), "1|a|l***@corp.test")
            for sql in ("TABLE {}", "SELECT max(salary) FROM {}", "SELECT id FROM {} WHERE salary = 1"):
                self.assertRegex(self.ann.error(sql.format(name)), '^42501 .* column "salary" of "staff"')
        self.assertRegex(self.ann.error("SELECT * FROM segment_changes('members')"), "^42501")
        edges = (
            "SELECT count(*) FROM sys.column_lineage WHERE target_name = 'members' AND target_column = source_column"
        )
        self.assertEqual(self.db.run(edges), "4")
        warning = self.read_warnings("ALTER TABLE staff ALTER org SET (class = 'secret')")
        self.assertIn("readers of materialized view copied, segment members", warning)
        self.assertFalse(self.may_read("SELECT id, org, email FROM copied WHERE id = 1"))

        self.db.run("CREATE MATERIALIZED VIEW grouped AS SELECT email, count(*) FROM staff GROUP BY 1")
        self.db.run(MASK.format("grouped"))
        self.assertEqual(self.ann.run("TABLE grouped ORDER BY 1"), "b***@corp.test|1\nl***@corp.test|1")

    def test_a_replaced_query_still_counts(self):
        definitions = """
            CREATE OR REPLACE VIEW v AS SELECT id, {0} AS x FROM staff;
            CREATE OR REPLACE MATERIALIZED VIEW lower AS SELECT id, {0} AS x FROM staff;
            CREATE OR REPLACE SEGMENT s ON staff AS SELECT id, {0} AS x FROM staff;
            CREATE OR REPLACE SEGMENT chosen ON staff WHERE {0} < 'c';
            CREATE OR REPLACE FUNCTION f() RETURNS text RETURN {1}"""
        self.db.run(definitions.format("email", "(SELECT max(email) FROM staff)"))
        for name, query in {"over_v": "TABLE v", "upper": "TABLE lower", "over_f": "SELECT f()"}.items():
            self.db.run(f"CREATE MATERIALIZED VIEW {name} AS {query}")
        then = self.db.run("SELECT now()")
        self.db.run(definitions.format("org", "'none'::text"))
        for source in ("over_v", "upper", f"s FOR SYSTEM_TIME AS OF '{then}'"):
            self.assertEqual([self.may_read(f"SELECT {column} FROM {source}") for column in ("id", "x")], [True, False])
        for source in ("over_f", "segment('s', 1)", "segment('chosen', 1)", f"chosen FOR SYSTEM_TIME AS OF '{then}'"):
            self.assertFalse(self.may_read(f"SELECT * FROM {source}"), source)
        self.db.run("DROP MATERIALIZED VIEW over_v; CREATE MATERIALIZED VIEW over_v AS TABLE v")
        self.assertEqual(self.ann.run("SELECT max(x) FROM over_v"), "b")

    def test_row_policies_cover_a_replaced_query(self):
        definition = "CREATE OR REPLACE VIEW v AS SELECT count(*) FROM {}"
        self.db.run(f"CREATE TABLE other (n int); {definition.format('staff')}")
        self.db.run("CREATE MATERIALIZED VIEW lower AS TABLE v; CREATE MATERIALIZED VIEW upper AS TABLE lower")
        self.db.run(definition.format("other"))
        self.assertEqual(self.ann.run("TABLE upper"), "2")
        self.db.run(POLICY.format("staff"))
        self.assertEqual([self.may_read(f"TABLE {name}") for name in ("lower", "upper")], [False, False])

    def test_a_partition_needs_each_mask_of_its_parent(self):
        self.db.run("""
            CREATE TABLE p (id int, email text, salary int) PARTITION BY LIST (id);
            CREATE TABLE p1 PARTITION OF p FOR VALUES IN (1);
            INSERT INTO p VALUES (1, 'li@corp.test', 9);
            ALTER TABLE p ALTER salary SET (class = 'secret')""")
        self.db.run(MASK.format("p1"))
        self.assertFalse(self.may_read("SELECT salary FROM p1"))
        self.db.run("ALTER TABLE p1 ALTER salary SET (class = 'secret')")
        self.assertEqual(self.ann.run("SELECT email FROM p1"), "l***@corp.test")

    def test_what_a_policy_does_not_reach_is_reported(self):
        self.assertEqual(self.read_warnings(POLICY.format("staff")), "")
        self.db.run("CREATE MATERIALIZED VIEW per_org AS SELECT org, count(*) FROM staff GROUP BY 1")
        self.assertIn("security_invoker", self.read_warnings("CREATE VIEW above AS TABLE per_org"))
        self.assertIn("readers of view above", self.read_warnings(POLICY.format("per_org")))
        self.assertEqual(self.ann.run("TABLE per_org"), "a|1")
        self.assertIn("security_invoker", self.read_warnings("CREATE VIEW plain AS SELECT org FROM staff"))
        for value in ("true", "false"):
            self.assertEqual(
                self.read_warnings(f"CREATE VIEW v_{value} WITH (security_invoker = {value}) AS TABLE staff"), ""
            )
        for sql in (
            "CREATE POLICY p ON staff AS RESTRICTIVE USING (id <> 6)",
            "ALTER POLICY p ON staff USING (id < 6)",
        ):
            self.assertIn("readers of materialized view per_org, view plain |", self.read_warnings(sql))
        self.assertIn("does not copy", self.read_warnings("CREATE TABLE twin (LIKE staff INCLUDING ALL)"))
        findings = "SELECT {} FROM sys.compliance_report() WHERE finding = 'view_without_policies' ORDER BY object"
        self.assertEqual(self.db.run(findings.format("severity, object")), "high|public.above\nhigh|public.plain")
        self.db.run(self.db.run(findings.format("remedy || ';'")))
        self.assertEqual((self.db.run(findings.format("object")), self.ann.run("TABLE plain")), ("", "a"))

    def test_an_endpoint_keeps_its_columns(self):
        self.db.run("CREATE TABLE t AS SELECT 1 AS id; CREATE VIEW v AS SELECT id FROM t")
        queries = [
            "SELECT * FROM t WHERE id = n",
            "TABLE t",
            "TABLE v",
            "WITH w AS (SELECT x.* FROM t x) SELECT * FROM w",
            "SELECT * FROM t JOIN v USING (id)",
            "SELECT * EXCLUDE (g) FROM t, generate_series(1, 1) g",
            "SELECT count(*) FROM t, json_each(to_json(t))",
            "SELECT btrim(r::text, '()') FROM public.t r WHERE r.id = n",
            "SELECT btrim(ROW(v.*)::text, '()') FROM v",
            "SELECT (t).* FROM t",
        ]
        for number, query in enumerate(queries):
            self.db.run(f"CREATE ENDPOINT e{number} (n int DEFAULT 1) AS {query}")
        warnings = self.read_warnings("ALTER TABLE t ADD note text DEFAULT 'internal'")
        self.db.run("CREATE OR REPLACE VIEW v AS SELECT id, note AS remark FROM t")
        results = {query: self.db.run(f"SELECT * FROM endpoint('e{number}')") for number, query in enumerate(queries)}
        self.assertEqual((results, warnings), (dict.fromkeys(queries, "1"), ""))

    def test_charts_and_reports_keep_their_columns(self):
        self.db.run("CREATE TABLE t AS SELECT 'east' AS region, 1 AS id; CREATE VIEW v AS TABLE t")
        queries = [
            "TABLE t",
            "SELECT * FROM t WHERE id = n VISUALISE DRAW table",
            "SELECT * FROM chart((SELECT * FROM v), mark => 'table')",
            "SELECT to_json(t)::text, id FROM t",
        ]
        for number, query in enumerate(queries):
            self.db.run(f"CREATE CHART c{number} (n int DEFAULT 1) AS {query}")
        self.db.run("CREATE REPORT r AS TEXT '{{ rows }}' USING (TABLE v), TABLE (SELECT 1), TABLE (SELECT * FROM t)")
        calls = [f"chart_url('c{number}.csv')" for number in range(len(queries))] + ["report_url('r.json')"]
        [addresses] = self.db.rows(f"SELECT {', '.join(calls)}")
        self.db.run("ALTER TABLE t ADD note text DEFAULT 'internal'; CREATE OR REPLACE VIEW v AS TABLE t")
        for address in addresses:
            status, body = self.server.http(address)[:2]
            self.assertEqual((status, b"east" in body, b"internal" in body), (200, True, False), address)
