"""Segment rules: results, errors, limits, privileges and the option `rule`."""

import json
import unittest

from harness import SOAK, ServerTest, wait_for
from rule_oracle import World, quote, read_ids
from test_dumps import restore_script, run_program

SHOP = """
CREATE TABLE people (id int PRIMARY KEY, city text, email text, age int, seen timestamptz, notes jsonb, secret text);
INSERT INTO people (id, city, email, age) VALUES
  (1, '北京', 'li@example.cn', 30), (2, '上海', 'wang@example.cn', 40), (3, '上海', NULL, NULL), (4, NULL, NULL, 20);
CREATE TABLE orders (person int REFERENCES people, at timestamptz, amount numeric);
INSERT INTO orders VALUES (1, now(), 10), (2, now() - interval '100 days', 20), (2, now(), 5);
ALTER TABLE people ALTER city SET (display_name = '城市'), ALTER email SET (pii = 'email'),
  ALTER secret SET (filterable = false);
CREATE ENTITY person ON people
"""
SHANGHAI = {"column": "city", "op": "=", "value": "上海"}
RECENT = {"did": "orders", "within": "30 days"}


def attribute(column, op, value):
    return {"column": column, "op": op, "value": value}


def nest(rule, depth):
    return nest({"all": [rule]}, depth - 1) if depth else rule


class RandomRules(ServerTest):
    def test_queries_and_previews_equal_the_evaluator(self):
        world = World(self.db, seed=1)
        for _ in range(8):
            world.check_rule(self, world.make_rule())
        for _ in range(2):
            world.check_refresh(self, world.make_rule())


class Rules(ServerTest):
    def setUp(self):
        super().setUp()
        self.db.run(SHOP)

    def call(self, function, *arguments, db=None):
        return (db or self.db).run(f"SELECT sys.{function}({', '.join(map(quote, arguments))})")

    def select(self, rule, entity="person", db=None):
        """The members by the rule's query, which the preview must agree with."""
        keys = read_ids(db or self.db, self.call("segment_query", entity, rule, db=db))
        preview = json.loads(self.call("segment_preview", entity, rule, db=db))
        self.assertEqual(preview["members"], len(set(keys)))
        return keys

    def connect_reader(self):
        self.db.run("CREATE ROLE reader LOGIN; GRANT USAGE ON ENTITY person TO reader")
        reader = self.server.connect(self.tenant, "reader")
        self.addCleanup(reader.close)
        return reader

    def test_errors_name_their_place(self):
        self.db.run("""
            CREATE TABLE gifts (giver int REFERENCES people, taker int REFERENCES people, note text, a date, b date);
            CREATE TABLE shops (id int PRIMARY KEY); CREATE SEGMENT shut ON shops STATIC""")
        gifts = {"did": "gifts", "via": "giver"}
        cases = [
            ("{", "22P02", "$: not JSON"),
            ("[" * 1000, "22P02", "$: not JSON"),
            ([], "22023", "$: a condition must be a JSON object"),
            ({}, "22023", "$: a condition needs one of the keys"),
            ({"all": {}}, "22023", "$.all: expected an array"),
            ({"all": [], "any": []}, "22023", '$: unexpected key "any"'),
            ({"any": [SHANGHAI, {"not": attribute("town", "=", 1)}]}, "42703", '$.any[1].not.column: column "town"'),
            (attribute("secret", "=", "x"), "22023", '$.column: column "secret" is not filterable'),
            (attribute("age", "contains", "1"), "22023", '$.op: operator "contains" does not apply to type integer'),
            (attribute("notes", "=", "{}"), "22023", "$.op:"),
            (attribute("age", "=", "1 OR true"), "22P02", "$.value: invalid number"),
            (attribute("age", "in", [1, "x"]), "22P02", "$.value[1]: invalid number"),
            (attribute("age", "in", []), "22023", '$.value: operator "in" takes an array'),
            (attribute("age", "between", [1]), "22023", "$.value:"),
            (attribute("age", "is_set", 1), "22023", "$.value:"),
            (attribute("age", "=", None), "22023", "$.value: a value cannot be null"),
            (attribute("city", "=", "a\0b"), "22023", "$.value: a string cannot contain"),
            (attribute("seen", ">", "now"), "22007", "$.value: invalid date"),
            (attribute("seen", ">", "2026-02-01 25:61"), "22008", "$.value:"),
            (attribute("seen", "within", "soon"), "22007", "$.value:"),
            (RECENT | {"within": "-1 day"}, "22023", "$.within: period"),
            (RECENT | {"within": "5000 years"}, "22023", "$.within: period"),
            (RECENT | {"whithin": "1 day"}, "22023", '$: unexpected key "whithin"'),
            (RECENT | {"value": 3}, "22023", '$: unexpected key "value"'),
            (RECENT | {"where": RECENT}, "22023", '$.where: the key "column" is missing'),
            (RECENT | {"measure": "median"}, "22023", "$.measure: unrecognized"),
            (RECENT | {"measure": "sum", "of": "at", "op": "=", "value": 1}, "42804", "$.of:"),
            (RECENT | {"sequence": [{"all": []}] * 2, "window": "1 month"}, "22023", "$.window:"),
            ({"did": "orders", "measure": "first"}, "22023", "$: the measures first and last need"),
            ({"did": "nothing"}, "42P01", "$.did:"),
            ({"did": "shops"}, "22023", '$.did: table "shops" has no foreign key'),
            ({"did": "gifts"}, "22023", '$.did: table "gifts" has several foreign keys'),
            (gifts | {"via": "note"}, "42804", "$.via:"),
            (gifts | {"within": "1 day"}, "22023", '$: table "gifts" has no single time column'),
            (gifts | {"time": "note"}, "42804", "$.time:"),
            ({"segment": "nothing"}, "42P01", "$.segment:"),
            ({"segment": "shut"}, "42804", '$.segment: segment "shut" is on another table'),
            (nest(SHANGHAI, 6), "54000", "$" + ".all[0]" * 5 + ": groups may be nested"),
            ({"any": [SHANGHAI] * 100}, "54000", "$.any[99]:"),
            ({"any": [RECENT] * 21}, "54000", "$.any[20]:"),
            (RECENT | {"sequence": [{"all": []}] * 11, "window": "1 day"}, "54000", "$.sequence:"),
            (attribute("age", "in", list(range(1001))), "54000", "$.value:"),
            (attribute("city", "=", "x" * 300_000), "54000", "$:"),
        ]
        for rule, code, text in cases:
            with self.subTest(text):
                expected = f"{code} invalid rule at {text}"
                self.assertEqual(
                    self.db.error(f"SELECT segment_query('person', {quote(rule)})")[: len(expected)], expected
                )
        self.assertRegex(self.db.error("SELECT segment_query('gifts', '{}')"), "^42P17 .*no primary key")
        self.assertRegex(self.db.error("SELECT segment_fields('nobody')"), "^42P01")

    @unittest.skipUnless(SOAK, "runs in the soak")
    def test_rules_at_the_limits_run(self):
        self.assertEqual(self.select({"not": nest(SHANGHAI, 5)}), [1, 4])
        self.assertEqual(self.select({"any": [attribute("age", "=", n) for n in range(21, 120)]}), [1, 2])
        self.assertEqual(self.select(attribute("age", "not_in", list(range(21, 1021)))), [3, 4])
        sums = [RECENT | {"measure": "sum", "of": "amount", "op": "=", "value": n} for n in range(6, 26)]
        self.assertEqual(self.select({"any": sums}), [1])

    def test_names_and_values_stay_text(self):
        values = ["'); DROP TABLE people; --", '"', "\\", "\\'", "$$ $1 %s", "/*", "a\nb", "<b>{x,y}</b>", "buy now"]
        table, column = '"my schema"."a.b""\'; --"', "x\" OR true --\n'名"
        quoted = '"' + column.replace('"', '""') + '"'
        self.db.run(f"""
            CREATE SCHEMA "my schema"; CREATE TABLE {table} (id int PRIMARY KEY, {quoted} text, "select" bigint);
            CREATE TABLE r (e int REFERENCES {table}, id int, {quoted} text)""")
        rows = ", ".join(f"({key}, {quote(value)})" for key, value in enumerate(values))
        self.db.run(f"INSERT INTO {table} VALUES {rows}; INSERT INTO r (e, {quoted}) VALUES {rows}")
        for key, value in enumerate(values):
            equal = attribute(column, "=", value)
            rule = {"all": [attribute(column, "contains", value), {"did": "r", "where": equal}]}
            self.db.run(f"CREATE OR REPLACE SEGMENT s ON {table} REFRESH ON CHANGE WITH (rule = {quote(rule)})")
            self.assertEqual((self.select(rule, table), read_ids(self.db, "TABLE s")), ([key], [key]))
            current, stored = self.db.rows("SELECT is_current, rule FROM sys.segment_rules")[0]
            self.assertEqual((current, json.loads(stored)), ("t", rule))
        suggested = self.db.run(f"SELECT to_json(segment_values({quote(table)}, {quote(column)}))")
        self.assertCountEqual(json.loads(suggested), values)
        self.db.run(f'UPDATE {table} SET "select" = 9007199254740992 + id')
        self.assertEqual(self.select(attribute("select", "in", [9007199254740993, "9007199254740995"]), table), [1, 3])

    def test_tables_that_the_optimizer_samples(self):
        self.db.run("""
            INSERT INTO people (id, age) SELECT n, n % 2 FROM generate_series(5, 20000) n;
            INSERT INTO orders SELECT n % 1000, now(), n FROM generate_series(1, 20000) n""")
        rule = {"all": [attribute("age", "=", 1), RECENT, RECENT | {"where": attribute("amount", "<", 10)}]}
        self.assertEqual(self.select(rule), [5, 7, 9])

    def test_keys(self):
        self.db.run("""
            CREATE TABLE accounts (region text, id int, n int, PRIMARY KEY (region, id));
            CREATE TABLE logins (r text, account int, FOREIGN KEY (r, account) REFERENCES accounts);
            INSERT INTO accounts VALUES ('a', 1, 0), ('b', 1, 0), ('b', 2, 0); INSERT INTO logins VALUES ('a', 1);
            CREATE TABLE visits (id int, page text); CREATE ENTITY visitor ON visits KEY (id);
            INSERT INTO visits VALUES (1, 'a'), (1, 'a'), (1, 'b'), (2, 'b'), (NULL, 'a')""")
        idle = {"not": {"did": "logins"}}
        self.db.run(
            f"CREATE SEGMENT idle ON accounts WITH (rule = {quote(idle)}); ALTER SEGMENT idle EXCLUDE VALUES ('b', 2)"
        )
        self.assertEqual(self.db.run("SELECT region, id FROM idle"), "b|1")
        preview = json.loads(self.call("segment_preview", "accounts", {"not": {"segment": "idle"}}, "idle"))
        self.assertEqual([preview[key] for key in ("members", "entering", "leaving")], [2, 1, 1])
        self.assertEqual(
            (preview["samples"]["entering"], preview["samples"]["leaving"]), ([["a", "1", "0"]], [["b", "1", "0"]])
        )
        # The key is neither unique nor always set, and no foreign key refers to it.
        self.assertEqual(self.select(attribute("page", "=", "a"), "visitor"), [1, 1])
        self.assertEqual(self.select({"did": "orders", "via": "person", "op": ">", "value": 1}, "visitor"), [2])

    def test_a_date_is_a_day_in_the_time_zone(self):
        self.db.run("UPDATE people SET seen = '2026-03-01 15:59:59+00'::timestamptz + (id - 1) * interval '1 second'")
        self.db.run("SET TimeZone = 'Asia/Shanghai'")
        rule = attribute("seen", "<=", "2026-03-01")
        self.assertEqual(self.select(rule), [1])
        self.db.run(f"CREATE SEGMENT early ON person WITH (rule = {quote(rule)}); SET TimeZone = 'UTC'")
        self.assertEqual(self.select(rule), [1, 2, 3, 4])
        self.assertEqual(self.db.run("REFRESH SEGMENT early FULL; SELECT id FROM early"), "1")

    def test_the_option(self):
        state = "SELECT is_current, error FROM sys.segment_rules WHERE name = 's'"
        schedule = "SELECT refresh_trigger, refresh_mode FROM sys.segments WHERE name = 's'"
        self.db.run(f"CREATE SEGMENT s ON person REFRESH ON CHANGE WITH (rule = {quote(SHANGHAI)})")
        self.assertEqual((read_ids(self.db, "TABLE s"), self.db.run(schedule)), ([2, 3], "ON CHANGE|incremental"))
        self.db.run(f"ALTER SEGMENT s SET (rule = {quote({'all': [SHANGHAI, RECENT]})})")
        self.assertEqual((read_ids(self.db, "TABLE s"), self.db.run(state)), ([2], "t|"))
        self.assertRegex(self.db.run(schedule), r"^ON CHANGE AND EVERY '1 hour'.*\|incremental$")
        self.db.run("INSERT INTO orders VALUES (3, now(), 1)")
        wait_for(lambda: read_ids(self.db, "TABLE s") == [2, 3])

        self.assertRegex(self.db.error(f"ALTER SEGMENT s SET (rule = {quote({'did': 'x'})})"), r"^42P01 invalid rule")
        self.assertRegex(self.db.error(f"ALTER SEGMENT s SET (rule = {quote({'segment': 's'})})"), "^42P17")
        self.assertRegex(self.db.error("CREATE SEGMENT t ON person WITH (rule = 'x') WHERE true"), "^22P02")
        self.assertRegex(self.db.error(f"CREATE SEGMENT t WITH (rule = {quote(RECENT)})"), "^42601 .* needs ON")
        self.assertRegex(self.db.error("DROP TABLE orders"), "^2BP01")
        definition = self.db.run("SHOW CREATE SEGMENT s")
        self.db.run(f"DROP SEGMENT s; {definition}")
        self.assertEqual((self.db.run(state), self.db.run("SHOW CREATE SEGMENT s")), ("t|", definition))

        self.db.run("ALTER TABLE people RENAME city TO town; REFRESH SEGMENT s FULL")
        self.assertEqual(self.db.run(state), "t|")
        self.db.run(
            """CREATE SCHEMA other; ALTER TABLE orders RENAME TO "Sales"; ALTER TABLE "Sales" SET SCHEMA other"""
        )
        names = "SELECT rule #>> '{all,0,column}', rule #>> '{all,1,did}', is_current FROM sys.segment_rules"
        self.assertEqual(self.db.run(names + " WHERE name = 's'"), 'town|other."Sales"|t')
        self.assertEqual(read_ids(self.db, "TABLE s"), [2, 3])
        self.db.run("ALTER TABLE people RENAME id TO person_no")
        self.assertEqual(self.db.run(state), "t|")
        self.db.run(f"ALTER SEGMENT s SET (rule = {quote(SHANGHAI).replace('city', 'town')})")
        self.db.run("ALTER SEGMENT s RESET (rule)")
        self.assertEqual((self.db.run(state), read_ids(self.db, "TABLE s")), ("", [2, 3]))

    def test_dumps(self):
        top = {"all": [{"segment": '"Base"'}, RECENT]}
        self.db.run(f"""
            CREATE SEGMENT "Base" ON person WITH (rule = {quote(SHANGHAI)});
            CREATE SEGMENT outdated ON person WITH (rule = {quote(RECENT)}) WHERE id = 4;
            CREATE SEGMENT top ON person REFRESH ON CHANGE WITH (rule = {quote(top)})""")
        self.db.run("CREATE TENANT restored")
        restore_script(self.server, "restored", run_program(self.server, "pg_dump", self.tenant).stdout)
        copy = self.server.connect("restored")
        self.addCleanup(copy.close)
        rules = "SELECT name, is_current, entity, rule FROM sys.segment_rules ORDER BY lower(name)"
        self.assertEqual([row[:2] for row in copy.rows(rules)], [("Base", "t"), ("outdated", "f"), ("top", "t")])
        self.assertEqual((copy.rows(rules), copy.run("SELECT id FROM top")), (self.db.rows(rules), "2"))

    def test_show_create_table_has_the_attributes(self):
        attributes = (
            "SELECT column_name, pii, filterable, display_name FROM sys.column_attributes WHERE table_name = 'people'"
        )
        before, definition = self.db.rows(attributes), self.db.run("SHOW CREATE TABLE people")
        self.db.run(f"DROP TABLE people CASCADE; {definition}")
        self.assertEqual(self.db.rows(attributes), before)

    def test_fields_and_values(self):
        self.db.run("CREATE SEGMENT staff ON person STATIC")
        fields = json.loads(self.call("segment_fields", "person"))
        columns = [(column["label"], column["kind"], column["suggests"]) for column in fields["columns"]]
        expected = [("id", "number", False), ("城市", "text", True), ("email", "text", False), ("age", "number", False)]
        self.assertEqual(columns, [*expected, ("seen", "time", False), ("notes", "other", False)])
        self.assertEqual(
            [(r["table"], r["via"], r["time"]) for r in fields["related"]], [("public.orders", ["person"], "at")]
        )
        self.assertEqual(fields["segments"], [{"segment": "public.staff", "name": "staff"}])
        self.assertEqual(self.call("segment_values", "people", "city"), "{上海,北京}")
        self.assertEqual(self.call("segment_values", "people", "city", "京"), "{北京}")
        self.assertEqual(self.call("segment_values", "people", "email"), "{}")

    def test_privileges(self):
        reader = self.connect_reader()
        self.db.run("CREATE SEGMENT staff ON person WITH (rule = '{\"all\": []}')")
        self.assertRegex(reader.error("SELECT segment_fields('person')"), "^42501")
        self.db.run("GRANT SELECT (id, city) ON people TO reader")
        self.assertEqual(self.select(SHANGHAI, db=reader), [2, 3])
        self.assertEqual(
            json.loads(self.call("segment_preview", "person", SHANGHAI, db=reader))["columns"], ["id", "city"]
        )
        fields = json.loads(self.call("segment_fields", "person", db=reader))
        self.assertEqual((len(fields["columns"]), fields["related"], fields["segments"]), (2, [], []))
        for rule in (attribute("age", ">", 1), RECENT, {"segment": "staff"}):
            self.assertRegex(reader.error(f"SELECT segment_preview('person', {quote(rule)})"), "^42501 invalid rule at")
        self.assertRegex(reader.error(f"SELECT segment_preview('person', {quote(SHANGHAI)}, 'staff')"), "^42501")
        self.assertRegex(reader.error("SELECT segment_values('people', 'email')"), "^42501")
        self.assertEqual(reader.run("SELECT count(*) FROM sys.segment_rules"), "0")

    def test_row_policies_and_masks(self):
        reader = self.connect_reader()
        self.db.run(f"""
            CREATE SEGMENT staff ON person WITH (rule = {quote(SHANGHAI)});
            GRANT SELECT ON people, orders, staff TO reader;
            ALTER TABLE people ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON people USING (id > 1);
            ALTER TABLE orders ENABLE ROW LEVEL SECURITY; CREATE POLICY p ON orders USING (amount > 5);
            ALTER TABLE people ALTER email SET (class = 'confidential')""")
        by_email = attribute("email", "=", "wang@example.cn")
        for rule, of_owner, of_reader in (
            ({"all": []}, [1, 2, 3, 4], [2, 3, 4]),
            (RECENT, [1, 2], []),
            (by_email, [2], []),
        ):
            self.assertEqual((self.select(rule), self.select(rule, db=reader)), (of_owner, of_reader))
        self.assertIn("wang@", self.call("segment_preview", "person", SHANGHAI))
        self.assertNotIn("wang@", self.call("segment_preview", "person", SHANGHAI, db=reader))
        self.assertEqual(self.call("segment_values", "people", "city", db=reader), "{上海}")
        self.assertRegex(reader.error(f"SELECT segment_preview('person', {quote({'segment': 'staff'})})"), "^42501")
        self.db.run("""
            CREATE MASKING POLICY stars (v text) RETURNS text AS '***';
            ALTER TABLE people ALTER city SET MASKING POLICY stars""")
        self.assertEqual(
            (self.call("segment_values", "people", "city", db=reader), self.select(SHANGHAI, db=reader)), ("{}", [])
        )
        self.db.run("ALTER POLICY p ON people USING (segment_preview('person', '{\"all\": []}') IS NOT NULL)")
        self.assertRegex(reader.error("SELECT id FROM people"), "^42P17")
