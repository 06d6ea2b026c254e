"""Stored SQL follows a renamed enum label, type or tenant: every result is the same before and after."""

from harness import ServerTest

TYPES = """
CREATE TYPE level AS ENUM ('open', 'secret');
CREATE TYPE other AS ENUM ('secret', 'open');
CREATE TYPE pair AS (n int, l level);
CREATE TABLE d (id int PRIMARY KEY, level level, levels level[], note text, other other);
INSERT INTO d VALUES (1, 'open', '{open}', 'secret', 'secret'), (2, 'secret', '{secret}', 'open', 'open');
CREATE ROLE r LOGIN IN ROLE pg_read_all_data
"""
# Each holds for row 2 alone.
CONDITIONS = [
    "level = 'secret' AND note <> 'secret' AND other <> 'secret'",
    "level IN (E'secret', $$secret$$) AND '中文' <> 'secret'",
    "level BETWEEN 'secret'::level AND CAST(('secret') AS public.level)",
    """level = ANY ('{secret, "secret"}') AND note <> ALL ('{secret}')""",
    "levels && ARRAY['secret']::level[]",
    "CASE level WHEN 'secret' THEN 'secret' END = 'secret'",
    "level = ('(1,secret)'::pair).l",
    "EXISTS (SELECT FROM d e WHERE e.id > d.id - 1 AND d.level = ANY ('{secret}') AND e.level = 'secret')",
    "id = 2 AND 'secret' IN (SELECT level FROM d)",
    "level IN (SELECT level FROM d WHERE false UNION SELECT 'secret')",
]
OBJECTS = """
CREATE DOMAIN high AS level DEFAULT 'secret' CHECK (VALUE >= 'secret');
CREATE TABLE w (n int, l level DEFAULT 'secret' CHECK (l = 'secret'::level), h high, t text DEFAULT 'secret',
  g bool GENERATED ALWAYS AS (l = 'secret') STORED);
CREATE UNIQUE INDEX ON w (n) WHERE l = 'secret';
CREATE TABLE p (id int, l level) PARTITION BY LIST (l);
CREATE TABLE p1 PARTITION OF p FOR VALUES IN ('secret');
INSERT INTO p VALUES (2, 'secret');
CREATE FUNCTION is_high(l level DEFAULT 'secret') RETURNS bool RETURN l = 'secret' AND $1 = 'secret'::level;
CREATE MATERIALIZED VIEW m AS SELECT id FROM d WHERE level = 'secret'::level;
CREATE SEGMENT s ON d WHERE level = 'secret';
CREATE ENDPOINT e (wanted level DEFAULT 'secret') AS SELECT id FROM d WHERE level = wanted AND wanted = 'secret';
CREATE ALERT a MANUAL KEYED BY (id) WHEN level = 'secret' THEN CRITICAL AS SELECT id, level FROM d WHERE id = 2;
CREATE TABLE filtered AS TABLE d;
ALTER TABLE filtered ENABLE ROW LEVEL SECURITY;
CREATE POLICY hide ON filtered USING (level <> 'secret' OR level <> 'secret'::level);
CREATE TABLE masked AS TABLE d;
CREATE MASKING POLICY stars (v text, l level) RETURNS text AS CASE WHEN l = 'secret' THEN '*' ELSE v END;
ALTER TABLE masked ALTER note SET MASKING POLICY stars USING (note, level)
"""


class Renames(ServerTest):
    def setUp(self):
        super().setUp()
        self.db.run(TYPES)

    def check_results(self):
        run = self.db.run
        results = {condition: run(f"TABLE v{number}") for number, condition in enumerate(CONDITIONS)}
        self.assertEqual(results, dict.fromkeys(CONDITIONS, "2"))
        run("REFRESH MATERIALIZED VIEW m")
        run("REFRESH SEGMENT s")
        for source in ("m", "s", "p1", "endpoint('e')", "d WHERE is_high(level) AND is_high()"):
            self.assertEqual(run(f"SELECT id FROM {source}"), "2", source)
        self.assertIn("critical", run("EXECUTE ALERT a DRY RUN"))
        run("TRUNCATE w; INSERT INTO w (n) VALUES (1)")
        self.assertEqual(run("SELECT id, t, g FROM w JOIN d ON l = level AND h::text = level::text"), "2|secret|t")
        self.assertRegex(self.db.error("INSERT INTO w (n) VALUES (1)"), "^23505")
        self.assertEqual(run("SET ROLE r; SELECT id FROM filtered"), "1")
        self.assertEqual(run("RESET ROLE; SELECT note FROM masked ORDER BY id"), "secret\n*")

    def test_a_label_and_a_type_whose_old_names_are_reused(self):
        for number, condition in enumerate(CONDITIONS):
            self.db.run(f"CREATE VIEW v{number} AS SELECT id FROM d WHERE {condition}")
        self.db.run(OBJECTS)
        self.check_results()
        for change in [
            "ALTER TYPE level RENAME VALUE 'secret' TO '机密, it''s'; ALTER TYPE level ADD VALUE 'secret'",
            "ALTER TYPE level RENAME TO \"Grade\"; CREATE TYPE level AS ENUM ('secret')",
            'CREATE SCHEMA types; ALTER TYPE "Grade" SET SCHEMA types',
            "ALTER TYPE types.\"Grade\" RENAME VALUE '机密, it''s' TO 'top'",
        ]:
            with self.subTest(change):
                self.db.run(change)
                self.assertEqual(self.db.notices, [])
                self.check_results()

    def test_a_label_that_cannot_be_followed_is_reported(self):
        self.db.run("CREATE SCHEDULE purge MANUAL DO DELETE FROM d WHERE level = 'secret'")
        self.db.run("ALTER TYPE level RENAME VALUE 'secret' TO 'top'")
        self.assertRegex(self.db.notices[0], '^01000 schedule "purge" still has the string "secret"')
        self.db.run("CREATE DOMAIN gone AS int; CREATE POLICY p ON d USING (id::gone > 0 AND level <> 'top')")
        self.db.run("DROP DOMAIN gone")
        self.assertRegex(self.db.error("ALTER TYPE level RENAME VALUE 'top' TO 'x'"), '^0A000 .* policy "p"')
        self.assertEqual(self.db.run("SELECT max(level) FROM d"), "top")

    def test_a_restored_and_a_renamed_tenant(self):
        self.db.run("CREATE TENANT acme")
        db = self.server.connect("acme")
        db.run("""
            CREATE TABLE orders AS SELECT 1 AS id;
            CREATE SCHEMA acme;
            CREATE TABLE acme.orders AS SELECT 2 AS id;
            CREATE VIEW v AS SELECT max(id) FROM "acme"."public"."orders";
            CREATE VIEW w AS SELECT acme.orders.id FROM acme.acme.orders;
            CREATE MATERIALIZED VIEW m AS SELECT id FROM ACME.public.orders;
            CREATE FUNCTION f() RETURNS int LANGUAGE sql AS 'SELECT id FROM acme.public.orders';
            CREATE ENDPOINT e AS SELECT id, 'acme.public.orders' AS label FROM acme.public.orders""")
        db.close()
        self.db.run("BACKUP TENANT acme TO 'acme'")
        self.db.run("RESTORE TENANT acme FROM 'acme' INTO restored")
        self.db.run("ALTER TENANT acme RENAME TO renamed")
        for tenant in ("restored", "renamed"):
            db = self.server.connect(tenant)
            self.addCleanup(db.close)
            db.run("UPDATE orders SET id = 7")
            db.run("REFRESH MATERIALIZED VIEW m")
            self.assertEqual(db.run("SELECT f(), * FROM v, w, m, endpoint('e')"), "7|7|2|7|7|acme.public.orders")
            self.assertRegex(db.error("TABLE acme.public.orders"), "^0A000")
