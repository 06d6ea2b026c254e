"""Chinese search against substrings, the text index, H3 against its own library, and extension types in storage."""

import ipaddress
import random

import h3
from harness import ServerTest
from pgvector import Vector
from pgvector.psycopg import register_vector
from psycopg.types.range import Range
from test_dumps import restore_script, run_program

VALUES = {
    "inet": "2001:db8::1/64",
    "cidr[]": "{10.0.0.0/8,NULL}",
    "timetz": "09:00:00+08",
    "citext": "Ann",
    "hstore": '"a"=>NULL, "键"=>"1"',
    "money[]": '{"-$1,234.50",NULL}',
    "numrange": "[1.50,3)",
    "tstzrange": '["2026-01-01 00:00:00+00",)',
    "tsvector": "'a':1A '手机':2",
    "tsquery": "'a':* <2> !'b'",
    "vector(2)": "[1.5,-2]",
    "geography(Point,4326)": "0101000020E6100000000000000000F03F0000000000000040",
    "h3index": "8731aa428ffffff",
}


class SearchTest(ServerTest):
    def test_chinese_finds_exactly_the_substrings(self):
        draw = random.Random(0)
        texts = ["".join(draw.choices("手机壳很耐用。a ", k=30)) for _ in range(100)] + ["手机" * 10000 + "壳很耐用"]
        words = sorted({"".join(draw.choices("手机壳很耐用", k=n % 4 + 1)) for n in range(60)} | {"机壳很耐"})
        self.db.run("CREATE TABLE t (body text, v tsvector GENERATED ALWAYS AS (to_tsvector('chinese', body)) STORED)")
        self.db.raw.execute("INSERT INTO t SELECT unnest(%s::text[])", [texts])
        query = "SELECT w, body FROM t, unnest(%s::text[]) w WHERE v @@ websearch_to_tsquery('chinese', w)"
        self.assertEqual(set(self.db.raw.execute(query, [words])), {(w, t) for w in words for t in texts if w in t})

    def test_chinese_keeps_letters_that_are_english_stop_words(self):
        texts = ["港股大跌", "A股大涨", "纯棉T恤", "体恤员工", "IT行业", "金融行业"]
        words = ["A股", "T恤", "IT行业", "IT"]
        query = """SELECT w, body FROM unnest(%s::text[]) body, unnest(%s::text[]) w
            WHERE to_tsvector('chinese', body) @@ websearch_to_tsquery('chinese', w)"""
        expected = {(word, text) for word in words for text in texts if word in text}
        self.assertEqual(set(self.db.raw.execute(query, [texts, words])), expected)

    def test_the_index_skips_row_groups_and_loses_no_row(self):
        self.db.run("CREATE TABLE t AS SELECT n, ('all w' || n / 10)::tsvector AS v FROM generate_series(0, 39999) n")
        for statement in ["OPTIMIZE TABLE t", "CREATE INDEX ON t USING gin (v)", "OPTIMIZE TABLE t"]:
            self.db.run(statement)
        self.db.run("DELETE FROM t WHERE n = 39999; INSERT INTO t VALUES (-1, 'w7')")
        counts = {"w7": 11, "w1638": 10, "w7 | w3999": 20, "w399:*": 109, "all & !w7": 39989, "w:*": 40000, "x": 0}
        for query, count in counts.items():
            self.assertEqual(self.db.run(f"SELECT count(n) FROM t WHERE v @@ '{query}'"), str(count), query)
        self.assertIn("row_groups_pruned_gin=2", self.db.run("EXPLAIN ANALYZE SELECT n FROM t WHERE v @@ 'w3999'"))

    def test_cells_match_h3(self):
        for latitude, longitude, resolution in [(39.9042, 116.4074, 7), (-33.9, -70.6, 15), (89.9, 180, 1)]:
            cell = h3.latlng_to_cell(latitude, longitude, resolution)
            [(found, parent, y, area)] = self.db.rows(
                "SELECT c, h3_cell_to_parent(c), st_y(h3_cell_to_geometry(c)), h3_cell_area(c) "
                f"FROM (SELECT h3_latlng_to_cell(st_point({longitude}, {latitude}), {resolution}) AS c) s"
            )
            self.assertEqual((found, parent), (cell, h3.cell_to_parent(cell)))
            self.assertAlmostEqual(float(y), h3.cell_to_latlng(cell)[0])
            self.assertAlmostEqual(float(area) / h3.cell_area(cell), 1, places=6)
            self.assertCountEqual(self.db.run(f"SELECT h3_grid_disk('{cell}', 2)").split(), h3.grid_disk(cell, 2))
        self.assertRegex(self.db.error(f"SELECT h3_cell_to_children('{cell}', 15)"), "^54000")
        self.assertRegex(self.db.error("SELECT st_point(39.9, 116.4)::geography"), "^22023.*Longitude comes first")
        self.assertRegex(self.db.error("SELECT 'POLYGON((0 0,1 1))'::geometry"), "^22P02")

    def test_drivers_use_the_binary_formats(self):
        register_vector(self.db.raw)
        values = (ipaddress.ip_interface("10.1.2.3/8"), Range(1, 5), Vector([3, 4]))
        row = self.db.raw.execute("SELECT %b, %s::int4range, vector_norm(%b)", values, binary=True).fetchone()
        self.assertEqual(row, (*values[:2], 5))

    def test_values_survive_binary_copy_parts_and_a_dump(self):
        columns = ", ".join(f"c{n} {ty}" for n, ty in enumerate(VALUES))
        self.db.run(f"CREATE TABLE t ({columns}); INSERT INTO t DEFAULT VALUES")
        self.db.raw.execute(f"INSERT INTO t VALUES ({', '.join(['%s'] * len(VALUES))})", list(VALUES.values()))
        with self.db.raw.cursor().copy("COPY t TO STDOUT (FORMAT binary)") as copy:
            data = b"".join(copy)
        with self.db.raw.cursor().copy("COPY t FROM STDIN (FORMAT binary)") as copy:
            copy.write(data)
        self.db.run("OPTIMIZE TABLE t")
        self.db.run("CREATE DATABASE restored")
        dump = run_program(self.server, "pg_dump", self.tenant).stdout
        self.assertEqual(restore_script(self.server, "restored", dump), "")
        restored = self.server.connect("restored")
        self.addCleanup(restored.close)
        self.assertCountEqual(restored.rows("TABLE t"), [tuple(VALUES.values()), (None,) * len(VALUES)] * 2)
