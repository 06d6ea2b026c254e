"""Parts store the frequent paths of `jsonb` documents as columns, and readers still get the exact documents."""

import re

from harness import ServerTest

ROWS = 6000
DOCUMENT = """jsonb_build_object('kind', 'k' || i % 3, 'pad', md5(i::text) || ' "' || md5((-i)::text),
    'price', (i / 100.0)::numeric(9, 2), 'user', jsonb_build_object('id', 'u' || i + 10000, '城市', '北京'))"""
DIGEST = "SELECT count(*), md5(string_agg(id || doc::text, '' ORDER BY id)) FROM t"


class Shredding(ServerTest):
    @classmethod
    def settings(cls):
        return {"result_cache_size": 0, "column_cache_size": 0}

    def setUp(self):
        super().setUp()
        self.db.run(
            f"""CREATE TABLE t (id int PRIMARY KEY, doc jsonb NOT NULL);
            INSERT INTO t SELECT i, {DOCUMENT} FROM generate_series(1, {ROWS}) i"""
        )
        self.digest = self.db.run(DIGEST)
        self.db.run("OPTIMIZE TABLE t")

    def measure_bytes(self, query):
        count, unit = re.search(r"bytes_scanned=([\d.]+) ?([KM]?)", self.db.run(f"EXPLAIN ANALYZE {query}")).groups()
        return float(count) * {"": 1, "K": 1e3, "M": 1e6}[unit]

    def test_a_query_reads_only_its_paths(self):
        whole = self.measure_bytes("SELECT doc FROM t")
        for query, expected in (
            ("SELECT max(doc->>'kind') FROM t", "k2"),
            ("SELECT max((doc->'user')::text) FROM t", '{"id": "u16000", "城市": "北京"}'),
            ("SELECT count(*) FROM t WHERE doc ? 'pad' AND doc->'other' IS NULL", "6000"),
            ("""SELECT count(*) FROM t WHERE doc @> '{"kind": "k1", "price": 0.1}'""", "1"),
            ("""SELECT count(*) FROM t WHERE doc @@ '$.kind == "k1" && $.price < 0.11'""", "4"),
            ("SELECT count(*) FROM t WHERE doc @? '$ ? (@.user.id starts with \"u1599\")'", "10"),
        ):
            with self.subTest(query):
                self.assertEqual(self.db.run(query), expected)
                self.assertLess(self.measure_bytes(query), whole / 4)

    def test_the_bounds_of_a_path_skip_row_groups(self):
        self.assertEqual(self.measure_bytes("SELECT doc FROM t WHERE doc->'user'->>'id' = 'u2'"), 0)
        self.assertEqual(self.db.run("SELECT doc->'price' FROM t WHERE doc->'user'->>'id' = 'u10150'"), "1.50")

    def test_documents_are_read_and_changed_whole(self):
        self.assertEqual(self.db.run(DIGEST), self.digest)
        expected = self.db.run(f"SELECT {DOCUMENT} FROM (VALUES (77)) v(i)")
        self.assertEqual(self.db.run("SELECT doc FROM t WHERE id = 77"), expected)
        self.assertEqual(self.db.run("SELECT doc FROM t WHERE id % 100 = 77 ORDER BY id LIMIT 1"), expected)
        upsert = """INSERT INTO t VALUES (77, '{"n": 1}') ON CONFLICT (id) DO UPDATE SET doc = t.doc || excluded.doc"""
        self.assertEqual(self.db.run(f"{upsert} RETURNING doc - 'n'"), expected)
        self.db.run("UPDATE t SET doc = doc - 'n' WHERE id % 7 = 0")
        self.db.run("OPTIMIZE TABLE t")
        self.assertEqual(self.db.run(DIGEST), self.digest)

    def test_the_column_can_be_renamed_and_change_its_type(self):
        self.db.run("ALTER TABLE t RENAME doc TO body")
        self.assertEqual(self.db.run("SELECT min(body->>'kind') FROM t"), "k0")
        self.db.run("ALTER TABLE t RENAME body TO doc; ALTER TABLE t ALTER doc TYPE text")
        self.assertEqual(self.db.run(DIGEST), self.digest)

    def test_two_columns_and_a_domain(self):
        self.db.run(
            """CREATE DOMAIN document AS jsonb; CREATE TABLE pairs (id int, _3_0 jsonb, doc document);
            INSERT INTO pairs SELECT id, doc->'user', doc FROM t"""
        )
        self.db.run("OPTIMIZE TABLE pairs")
        self.assertEqual(self.db.run(DIGEST.replace("FROM t", "FROM pairs")), self.digest)
        self.assertEqual(self.db.run("SELECT count(*) FROM pairs WHERE _3_0->>'id' = doc->'user'->>'id'"), str(ROWS))

    def test_odd_documents_among_them_are_stored_exactly(self):
        keys = "(SELECT jsonb_object_agg('key ' || n, n) FROM generate_series(1, 30000) n)"
        deep = """(repeat('{"user": ', 400) || '1' || repeat('}', 400))::jsonb"""
        self.db.run(f'INSERT INTO t VALUES (0, {keys}), (-1, {deep}), (-2, \'{{"price": 1e60, "kind": null}}\')')
        digest = self.db.run(DIGEST)
        self.db.run("OPTIMIZE TABLE t")
        self.assertEqual(self.db.run("SELECT count(*) FROM sys.parts WHERE table_name = 't'"), "1")
        self.assertEqual(self.db.run(DIGEST), digest)
        self.assertEqual(
            self.db.run("SELECT sum((doc->>'key 29999')::int), max(length(doc->>'price')) FROM t"), "29999|61"
        )
