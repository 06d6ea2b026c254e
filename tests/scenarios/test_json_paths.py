"""Paths of random `jsonb` documents have PostgreSQL's values, whether the rows are hot, in parts or cached."""

import json
import os
import random
import re

from databases import Postgres
from encrypted import generate_key
from harness import SOAK, ServerTest, wait_for

SEED = os.environ.get("SIGHTLINE_TEST_SEED", "0") if SOAK else "0"
QUERIES = 400 if SOAK else 30
ROWS = 150
KEYS = ["a", "b", "0", "-1", "it's", "名"]
SCALARS = ["null", "true", "false", "1", "1.0", "-0.50", "1" + "0" * 45] + [
    json.dumps(text) for text in ("", "a", "1", "true", "null", "[]", 'say "名"\n', "longer than twelve bytes")
]
# `{p}` is a path that returns jsonb, `{t}` and `{u}` return text, and `{c}` is a condition.
SHAPES = [
    "SELECT id, {p}, {t}, {c} FROM t d",
    "SELECT {t}, {u}, count(*) FROM t d GROUP BY 1, 2",
    "SELECT id, {t} FROM t d WHERE {c}",
    "SELECT count(*), count(*) FILTER (WHERE {c}), count(DISTINCT {t}) FROM t d WHERE id % 7 > 0",
    "SELECT id, doc FROM t d WHERE NOT {c} OR {t} IS NULL",
    'SELECT id, {t}, {u}, doc FROM t d WHERE {c} IS NOT FALSE ORDER BY {t} COLLATE "C", id LIMIT 9',
    "SELECT id, {t} FROM (SELECT * FROM t d WHERE {c} IS NOT TRUE ORDER BY id DESC LIMIT 20) d",
    "SELECT n, {t}, {c} FROM generate_series(-3, 40) n LEFT JOIN t d ON d.id = n AND {u} IS NULL",
    "SELECT {t}, count(*), max(e.doc->>'b') FROM t d JOIN t e ON {u} = e.doc->>'a' GROUP BY 1",
    "SELECT id FROM t e WHERE doc->>'a' IN (SELECT {t} FROM t d WHERE {c} IS NOT NULL)",
    "SELECT {t}, count(*) FROM (SELECT doc->'a' AS doc FROM t) d WHERE {c} IS NOT TRUE GROUP BY 1",
    "SELECT {t}, count(*) FROM t d GROUP BY ROLLUP (1)",
    "SELECT id, {t}, count({u}) OVER (PARTITION BY {t}), lag({u}) OVER (PARTITION BY {c} ORDER BY id) FROM t d",
    "SELECT id, {t} FROM (SELECT *, rank() OVER (PARTITION BY {u} ORDER BY id DESC) AS nth FROM t d) d WHERE nth = 1",
    "SELECT doc FROM t d WHERE {c} UNION ALL SELECT {p} FROM t d WHERE id < (SELECT count({t}) FROM t d)",
]


def quote(text):
    return "'" + text.replace("'", "''") + "'"


class Generator(random.Random):
    def make_value(self, depth):
        pick = self.random()
        if depth == 0 or pick < 0.3:
            return self.choice(SCALARS)
        if pick < 0.45:
            return "[" + ", ".join(self.make_value(depth - 1) for _ in range(self.randrange(4))) + "]"
        return self.make_object(depth, self.randrange(5))

    def make_object(self, depth, members):
        keys = self.choices(KEYS, [8, 4, 1, 1, 1, 1], k=members)
        return "{" + ", ".join(f"{json.dumps(key)}: {self.make_value(depth - 1)}" for key in keys) + "}"

    def make_event(self):
        """Mostly of one shape, so that a part stores its paths."""
        inner = f'{{"a": {self.make_value(1)}, "名": {self.choice(SCALARS)}, "b": {self.make_object(1, 2)}}}'
        members = {"a": inner, "b": self.choice(SCALARS), "0": f"[{self.make_value(1)}]", "it's": self.choice(SCALARS)}
        values = {key: usual if self.random() < 0.9 else self.make_value(2) for key, usual in members.items()}
        return "{" + ", ".join(f'"{key}": {value}' for key, value in values.items() if self.random() < 0.9) + "}"

    def make_rows(self, first, count=ROWS, events=0):
        def make_document():
            return self.make_event() if self.random() < events else self.make_value(3)

        documents = ("NULL" if self.random() < 0.05 else quote(make_document()) for _ in range(count))
        return ", ".join(f"({number}, {document})" for number, document in enumerate(documents, first))

    def make_step(self, suffix):
        key = quote(self.choices(KEYS, [8, 4, 1, 1, 1, 1])[0])
        path = "ARRAY[" + ", ".join(map(quote, self.choices(KEYS[:4], k=self.randrange(3)))) + "]::text[]"
        return self.choices(
            [f"->{suffix}{key}", f"->{suffix} {self.randrange(-2, 2)}", f"#>{suffix}{path}"], [5, 1, 1]
        )[0]

    def make_path(self):
        start = self.choice(["d.doc"] * 4 + ["(d.doc)['a']", "(d.doc)[0]", "jsonb_extract_path(d.doc, 'a', '0')"])
        return start + "".join(self.make_step("") for _ in range(self.choice([0, 0, 0, 1, 1, 2])))

    def make_text(self):
        path = self.make_path()
        return f"jsonb_typeof({path})" if self.random() < 0.15 else f"({path}{self.make_step('>')})"

    def make_jsonpath(self, start="$"):
        steps = [".a", ".a", ".b", '."名"', '."0"', "[*]", "[0 to last]", ".*", ".size()", " ? (@.a == $.b)"]
        return start + self.choice(steps[:5]) + "".join(self.choices(steps, k=self.randrange(3)))

    def make_predicate(self, start):
        first, second = self.make_jsonpath(start), self.make_jsonpath(start)
        return self.choice([f"{first} == 1", f'{first} == "a" || exists({second})', f"!({first} < {second})"])

    def make_condition(self):
        path, mode = self.make_path(), self.choice(["lax", "lax", "strict"])
        conditions = [
            f"{path} @> {quote(self.make_object(self.randrange(1, 3), self.randrange(1, 3)))}",
            f"{path} @> {quote(self.make_value(1))}",
            f"{path} ? {quote(self.choice(KEYS))}",
            f"{self.make_text()} = {quote(self.choice(['1', 'a', 'true', '[]']))}",
            f"{path} = {quote(self.choice(SCALARS))}",
            f"{path} @@ '{mode} {self.make_predicate('$')}'",
            f"{path} @? '{mode} $ ? ({self.make_predicate('@')})'",
            f"jsonb_path_query_array({path}, '{self.make_jsonpath()}') > '[1]'",
        ]
        return f"({self.choices(conditions, [5, 1, 2, 2, 1, 2, 2, 1])[0]})"

    def make_query(self, number):
        shape = SHAPES[number % len(SHAPES)]
        return shape.format(p=self.make_path(), t=self.make_text(), u=self.make_text(), c=self.make_condition())


class Comparison(ServerTest):
    rows, events, queries = ROWS, 0, range(QUERIES)

    @classmethod
    def settings(cls):
        return {"result_cache_size": 0, "encryption": "true", "secret_key_command": f"echo {generate_key()}"}

    def setUp(self):
        super().setUp()
        postgres = Postgres()
        self.addCleanup(postgres.close)
        self.oracle = postgres.connect()
        self.addCleanup(self.oracle.close)
        self.generator = Generator(SEED + self.tenant)
        self.change("CREATE TABLE t (id int, doc jsonb)")
        self.insert_rows(0)

    def insert_rows(self, first):
        self.change(f"INSERT INTO t VALUES {self.generator.make_rows(first, self.rows, self.events)}")

    def change(self, sql):
        for db in (self.db, self.oracle):
            db.run(sql)

    def compare(self):
        for number in self.queries:
            query = self.generator.make_query(number)
            with self.subTest(query, seed=SEED):
                expected = self.oracle.rows(query)
                # With tiny batches, the first run caches the paths even of a small part.
                for mode in ("regress", "on"):
                    self.db.run(f"SET force_parallel_mode = {mode}")
                    self.assertCountEqual(self.db.rows(query), expected)

    def compare_hot_rows_and_parts(self):
        self.compare()
        self.db.run("OPTIMIZE TABLE t")
        self.compare()
        self.insert_rows(self.rows)
        self.change("DELETE FROM t WHERE id % 11 = 0; UPDATE t SET doc = doc->'a' WHERE id % 13 = 0")
        self.compare()
        self.db.run("OPTIMIZE TABLE t")
        self.compare()

    def compare_under_policies_and_masks(self):
        self.db.run("OPTIMIZE TABLE t")
        self.db.run(
            """CREATE ROLE reader; GRANT SELECT ON t TO reader;
            ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY few ON t USING (id % 3 > 0 AND NOT doc ? '名')"""
        )
        # The owner's queries cache the paths of all rows.
        self.generator.seed(SEED)
        self.compare()
        self.oracle.run("DELETE FROM t WHERE (id % 3 > 0 AND NOT doc ? '名') IS NOT TRUE")
        self.db.run("SET ROLE reader")
        self.generator.seed(SEED)
        self.compare()
        self.oracle.run("UPDATE t SET doc = doc->'a'")
        self.db.run(
            """RESET ROLE; CREATE MASKING POLICY inner_part (v jsonb) RETURNS jsonb AS v->'a';
            ALTER TABLE t ALTER doc SET MASKING POLICY inner_part; SET ROLE reader"""
        )
        self.generator.seed(SEED)
        self.compare()


class LikePostgres(Comparison):
    def test_hot_rows_and_parts(self):
        self.compare_hot_rows_and_parts()

    def test_policies_and_masks(self):
        self.compare_under_policies_and_masks()

    def test_a_column_that_is_younger_than_the_part(self):
        self.db.run("OPTIMIZE TABLE t")
        self.compare()
        self.change("""ALTER TABLE t DROP doc; ALTER TABLE t ADD doc jsonb DEFAULT '{"a": {"a": 1, "b": "a"}}'""")
        self.compare()


class Shredded(Comparison):
    """Enough similar documents for parts to store paths as columns, and for hot rows to have theirs cached."""

    rows, events = 1100, 0.9
    # The join of the table with itself would take too long.
    queries = [
        number for number in range(len(SHAPES) * (5 if SOAK else 1)) if "JOIN t e" not in SHAPES[number % len(SHAPES)]
    ]

    def test_hot_rows_and_parts(self):
        self.compare_hot_rows_and_parts()

    def test_policies_and_masks(self):
        self.compare_under_policies_and_masks()


class ShreddedWithoutCache(Shredded):
    @classmethod
    def settings(cls):
        return {"result_cache_size": 0, "column_cache_size": 0}

    def test_these_documents_get_columns_for_their_paths(self):
        self.db.run("OPTIMIZE TABLE t")
        path = self.db.run("SELECT path FROM sys.parts WHERE table_name = 't' AND tier = 'cold'")
        self.assertTrue(b"_2_4" in (self.server.data / path).read_bytes())


class Caching(ServerTest):
    @classmethod
    def settings(cls):
        return {"result_cache_size": 0}

    def setUp(self):
        super().setUp()
        self.db.run(
            """CREATE TABLE t AS SELECT i AS id, jsonb_build_object('kind', 'k' || i % 3,
                'pad', repeat(md5(i::text), 4), 'user', jsonb_build_object('id', i,
                'age', CASE WHEN i % 3 = 0 THEN to_jsonb(i % 50) ELSE '"n/a"' END)) AS doc
            FROM generate_series(1, 20000) i"""
        )
        self.db.run("OPTIMIZE TABLE t")

    def count_cached_rows(self, query):
        return re.search(r"decoded_rows=([\d.]+ ?K?)", self.db.run(f"EXPLAIN ANALYZE {query}"))[1]

    def test_paths_are_cached_without_their_documents(self):
        query = "SELECT doc->>'kind', sum((doc #>> '{user,id}')::int) FROM t GROUP BY 1 ORDER BY 1"
        self.assertRegex(self.count_cached_rows(query), r"^20\.0+ K")
        self.assertEqual(self.db.run(query), "k0|66663333\nk1|66670000\nk2|66676667")
        cached = int(self.db.run("SELECT sum(decoded_bytes) FROM sys.part_columns WHERE column_name = 'doc'"))
        self.assertTrue(0 < cached < 20000 * 32, cached)

        # Other spellings and constants share these columns, and a rare value skips chunks.
        self.assertRegex(self.count_cached_rows("""SELECT 1 FROM t WHERE doc @> '{"kind": "k2"}'"""), r"^20\.0+ K")
        self.assertRegex(self.count_cached_rows("SELECT 1 FROM t WHERE doc->'user'->>'id' = '9995'"), r"^8\.19 K")

    def test_paths_of_hot_rows_are_cached(self):
        def measure_cache():
            return int(self.db.run("SELECT bytes FROM sys.memory WHERE consumer = 'columns'"))

        self.db.run("CREATE TABLE recent (id int, doc jsonb); INSERT INTO recent SELECT * FROM t WHERE id <= 3000")
        query, before = "SELECT count(*) FILTER (WHERE doc->>'kind' = 'k0') FROM recent", measure_cache()
        self.assertEqual(self.db.run(query), "1000")
        cached = measure_cache()
        self.assertGreater(cached, before)
        self.assertEqual((self.db.run(query), measure_cache()), ("1000", cached))
        self.db.run("""DELETE FROM recent WHERE id <= 30; UPDATE recent SET doc = '{"kind": "k0"}' WHERE id = 31""")
        self.assertEqual(self.db.run(query), "991")

    def test_a_repeated_lookup_is_cached(self):
        query = "SELECT id FROM t WHERE doc->>'pad' = repeat(md5('77'), 4)"
        wait_for(lambda: self.count_cached_rows(query) != "0")
        self.assertEqual(self.db.run(query), "77")

    def test_only_rows_that_pass_are_cast(self):
        total = "SELECT sum((doc->'user'->>'age')::int) FROM t"
        for _ in range(2):
            self.assertEqual(self.db.run(f"{total} WHERE doc->>'kind' = 'k0'"), "163333")
            self.assertRegex(self.db.error(total), "^22P02")

    def test_a_path_needs_the_privilege_on_its_column(self):
        query = "SELECT count(doc->>'kind') FROM t"
        self.assertEqual(self.db.run(query), "20000")
        self.db.run("CREATE ROLE visitor; GRANT SELECT (id) ON t TO visitor; SET ROLE visitor")
        self.assertRegex(self.db.error(query), "^42501")

    def test_many_paths(self):
        counts = ", ".join(f"count(doc->>'key {number}')" for number in range(100))
        self.assertEqual(self.db.run(f"SELECT {counts}, count(doc->>'kind') FROM t WHERE id <= 9"), "0|" * 100 + "9")

    def test_a_column_with_the_name_of_a_path(self):
        self.db.run("""ALTER TABLE t ADD "doc->>'kind'" text DEFAULT 'stored'""")
        self.assertEqual(self.db.run("SELECT max(doc->>'kind') FROM t"), "k2")
        self.assertEqual(self.db.run("""SELECT max(doc->>'kind'), max("doc->>'kind'") FROM t"""), "k2|stored")
