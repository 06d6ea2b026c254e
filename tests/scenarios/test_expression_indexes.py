"""Indexes on expressions and GIN indexes on `jsonb` find the rows that a scan of a twin table finds."""

import re

from harness import ServerTest, wait_for

COLD_ROWS = 20_000
ROWS = """SELECT i, i % 1009, CASE WHEN i % 89 > 0 THEN 'User' || i % 7001 || '@Example.cn' END,
    timestamp '2026-06-01' + i * interval '1 hour',
    CASE WHEN i % 997 = 0 THEN jsonb_build_array('item ' || i, i, jsonb_build_object('deep', i))
        WHEN i % 991 = 0 THEN to_jsonb('word ' || i) WHEN i % 97 > 0 THEN
        jsonb_build_object('id', 'A-' || i, 'n', i % 5003, 'price', i % 3001 / 10.0, 'kind', 'k' || i % 3,
            'key ' || i % 900, null, 'tags', jsonb_build_array('all', E'"名"\\n' || i % 800),
            'lines', jsonb_build_array(jsonb_build_object('sku', i % 700)))
    END
FROM generate_series({}, {}) i"""
INDEXES = [
    "(lower(email))",
    "((doc->>'id'))",
    "(((doc->>'n')::int), id)",
    "(who, (at::date))",
    "USING hash ((id % 4000 + who))",
    "USING gin (doc)",
    "USING gin ((doc->'tags') jsonb_path_ops)",
]
CONDITIONS = [
    "lower(email) = 'user77@example.cn'",
    "lower(t.email) IN ('user1@example.cn', 'user2@example.cn', 'nobody') AND id > 5",
    "lower(email) > 'user998' AND lower(email) < 'user999'",
    "doc->>'id' = 'A-4711'",
    "doc->>'id' = 'A-1' OR doc->>'id' = 'A-20003'",
    "(doc->>'n')::int BETWEEN 17 AND 19",
    "(doc->>'n')::int = 17 AND id > 6000",
    "who = 5 AND at::date < '2027-01-01'",
    "id % 4000 + who = 100",
    """doc @> '{"id": "A-4711"}'""",
    """doc @> '{"kind": "k1", "n": 16.00}'""",
    """'{"price": 2.5, "tags": ["all"]}' <@ doc""",
    """doc @> '{"price": 100}' OR doc @> '{"lines": [{"sku": 0}]}'""",
    """doc @> '{"key 7": null}'""",
    """doc @> '{"tags": ["\\"\\u540d\\"\\n17"]}'""",
    """doc @> '[{"deep": 1994}]'""",
    "doc @> '1994'",
    """doc = '"word 991"'""",
    "doc ? 'key 33'",
    "doc ?| array['item 997', 'word 1982', NULL, 'key 1']",
    "doc ?& array['kind', 'key 2']",
    """doc->'tags' ? E'"名"\\n5'""",
]
UNHELPED = [
    "doc @> '{}'",
    """doc @> '{"kind": "k1"}'""",
    "NOT doc ? 'key 33'",
    "doc ? 'key 33' OR who = 5",
    "doc <@ '[1]'",
]


class ExpressionIndexes(ServerTest):
    @classmethod
    def settings(cls):
        return {"result_cache_size": "0"}

    def create_tables(self):
        self.change("CREATE TABLE $t (id int, who int, email text, at timestamp, doc jsonb)")
        self.change(f"INSERT INTO $t {ROWS.format(1, COLD_ROWS)}")
        self.change("OPTIMIZE TABLE $t")
        self.db.run("; ".join(f"CREATE INDEX ON e {index}" for index in INDEXES))
        self.assertEqual(self.db.notices, [])

    def change(self, sql):
        for table in ("e", "twin"):
            self.db.run(sql.replace("$t", table))

    def count_index_rows(self, sql):
        found = re.search(r"index_rows=(\d+)", self.db.run(f"EXPLAIN ANALYZE {sql}"))
        return found and int(found[1])

    def compare(self, condition, is_indexed=True):
        query = f"SELECT id FROM $t t WHERE {condition} ORDER BY id"
        with self.subTest(condition):
            if is_indexed:
                wait_for(lambda: self.count_index_rows(query.replace("$t", "e")) is not None)
            found, expected = (self.db.rows(query.replace("$t", table)) for table in ("e", "twin"))
            self.assertEqual(found, expected)
            return found

    def test_rows_are_found(self):
        self.create_tables()
        for condition in CONDITIONS:
            self.assertTrue(self.compare(condition), condition)
        for condition in UNHELPED:
            self.compare(condition, is_indexed=False)
        self.assertEqual(self.count_index_rows("""SELECT id FROM e WHERE doc @> '{"n": 17, "id": "A-17"}'"""), 1)

        self.change(f"INSERT INTO $t {ROWS.format(COLD_ROWS + 1, COLD_ROWS + 1000)}")
        self.change("""DELETE FROM $t WHERE doc->>'id' = 'A-1' OR id % 50 = 0""")
        self.change("""UPDATE $t SET email = 'USER77@example.cn', doc = doc || '{"n": 17}' WHERE doc ? 'key 33'""")
        for condition in CONDITIONS:
            self.compare(condition)

        self.db.run("PREPARE find (text) AS SELECT id FROM e WHERE doc->>'id' = $1")
        self.assertEqual([self.db.run(f"EXECUTE find ('A-{n}')") for n in range(2, 9)], list("2345678"))
        self.assertEqual(self.count_index_rows("EXECUTE find ('A-9')"), 1)

        self.change("ALTER TABLE $t RENAME email TO address; ALTER TABLE $t ADD email text DEFAULT 'User77@example.cn'")
        self.compare("lower(address) = 'user77@example.cn'")
        self.assertGreater(len(self.compare("lower(email) = 'user77@example.cn'", is_indexed=False)), COLD_ROWS)

    def test_a_key_that_fails_for_a_row_leaves_the_scan(self):
        self.change(f"CREATE TABLE $t AS SELECT i AS id, i::text AS n FROM generate_series(1, {COLD_ROWS}) i")
        self.change("INSERT INTO $t VALUES (0, 'none'); CREATE INDEX ON $t (id)")
        self.change("OPTIMIZE TABLE $t")
        self.change("DELETE FROM $t WHERE id = 0")
        self.db.run("CREATE INDEX ON e ((n::int))")
        for _ in range(3):
            self.assertEqual(self.compare("n::int = 7", is_indexed=False), [("7",)])

    def test_an_index_that_builds_nothing_says_so(self):
        self.db.run(
            """CREATE TABLE t (name text, doc jsonb, tags text[]);
            CREATE FUNCTION twice(x text) RETURNS text IMMUTABLE LANGUAGE sql RETURN x || x"""
        )
        for index in [
            "USING gin (tags)",
            "(tags)",
            "(doc)",
            "((doc->'a'))",
            "(twice(name))",
            "USING brin (lower(name))",
        ]:
            self.db.run(f"CREATE INDEX ON t {index}")
            self.assertRegex("".join(self.db.notices), "is recorded, but not built", index)
        for index in ["USING gin (tags, doc)", "(name, tags)", "USING brin (name)"]:
            self.db.run(f"CREATE INDEX ON t {index}")
            self.assertEqual(self.db.notices, [], index)
