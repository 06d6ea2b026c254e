"""Avro files in read_avro and in uploads, and the reject table of an upload."""

import datetime
import decimal
import io
import json
import random
import uuid

import fastavro
from api import Api
from kafka_broker import encode_field, encode_varint
from test_file_sources import avro_file
from test_files_read import FileTest, sheet

POINT = {"type": "record", "name": "point", "fields": [{"name": "x", "type": "int"}]}
AT = datetime.datetime(2024, 3, 14, 1, 2, 3, 4, datetime.UTC)
# The name, the Avro type, a value, and the SQL type and text that it gets.
TYPES = [
    ("ok", "boolean", True, "boolean", "t"),
    ("n", "int", -7, "integer", "-7"),
    ("big", ["null", "long"], 2**63 - 1, "bigint", str(2**63 - 1)),
    ("none", ["long", "null"], None, "bigint", None),
    ("f", "float", 0.1, "real", "0.1"),
    ("nan", "double", float("nan"), "double precision", "NaN"),
    ("tiny", "double", 1e-300, "double precision", "1e-300"),
    ("word", "string", " n/a 值 ", "text", " n/a 值 "),
    ("empty", "string", "", "text", ""),
    ("raw", "bytes", b"\0\xff", "bytea", "\\x00ff"),
    ("kind", {"type": "enum", "name": "kind", "symbols": ["A", "B"]}, "B", "text", "B"),
    ("again", "kind", "A", "text", "A"),
    ("id", {"type": "string", "logicalType": "uuid"}, uuid.UUID(int=5), "uuid", str(uuid.UUID(int=5))),
    ("price", {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}, decimal.Decimal("-0.05"),
     "numeric(9,2)", "-0.05"),
    ("day", {"type": "int", "logicalType": "date"}, datetime.date(12, 1, 2), "date", "0012-01-02"),
    ("clock", {"type": "long", "logicalType": "time-micros"}, AT.time(), "time without time zone", "01:02:03.000004"),
    ("at", {"type": "long", "logicalType": "timestamp-micros"}, AT, "timestamp with time zone",
     "2024-03-14 09:02:03.000004+08"),
    ("tags", {"type": "array", "items": ["null", "string"]}, ['a "b"', None], "text[]", '{"a \\"b\\"",NULL}'),
    ("point", POINT, {"x": 1}, "jsonb", '{"x": 1}'),
    ("points", {"type": "array", "items": "point"}, [{"x": 2}], "jsonb", '[{"x": 2}]'),
    ("either", ["int", "string"], "1", "jsonb", '"1"'),
]  # fmt: skip


def encode_container(schema, record, codec=b"null"):
    """A file with one record, whose schema no library checks."""
    entries = b"".join(map(encode_field, [b"avro.schema", json.dumps(schema).encode(), b"avro.codec", codec]))
    marker = bytes(range(16))
    return b"Obj\x01" + encode_varint(2) + entries + b"\0" + marker + encode_varint(1) + encode_field(record) + marker


class Avro(FileTest):
    def test_what_decoding_does_not_need_is_not_checked(self):
        state = {"type": "enum", "name": "状态", "symbols": ["in-stock", "售完"], "default": 0}
        fields = [
            {"name": "Order Id", "type": "int", "default": "0", "order": "any"},
            {"name": "金额", "type": "string", "default": None, "doc": None},
            {"name": "1-tags", "type": {"type": "array", "items": "int"}, "default": None, "aliases": "x"},
            {"name": "state", "type": state},
            {"name": "again", "type": ["null", "状态"]},
        ]
        record = b"\x0e\x02a\x00\x02\x02\x00"
        for names in ({"name": ""}, {"name": "a-b", "namespace": "db-1.public"}, {"name": "e", "type": "error"}):
            call = self.call(encode_container({"type": "record", "fields": fields} | names, record), "avro")
            self.assertEqual(self.db.run(f"SELECT * FROM {call}"), "7|a|{}|售完|in-stock")
        self.assertEqual(self.db.run(f'SELECT "金额" FROM {call}'), "a")

    def test_what_decoding_needs_is_checked(self):
        one = {"name": "a", "type": "int"}
        refused = [
            ([{"name": "a", "type": "integer"}], 'type "integer" is not defined'),
            ([{"name": "a", "type": {"type": "fixed", "name": "f"}}], "no valid size"),
            ([{"name": "a"}], "a type is missing"),
            ([one, one], "two fields"),
            ([{"name": "a", "type": "row"}], "nested too deeply"),
        ]
        for fields, error in refused:
            call = self.call(encode_container({"type": "record", "name": "row", "fields": fields}, b"\0"), "avro")
            self.assertRegex(self.db.error(f"SELECT * FROM {call}"), f"^22P04 .*{error}")
        call = self.call(encode_container("int", b"\0", b"xz"), "avro")
        self.assertRegex(self.db.error(f"SELECT * FROM {call}"), '^22P04 Avro codec "xz" is not supported')

    def test_the_schema_gives_the_types(self):
        data = avro_file({name: kind for name, kind, *_ in TYPES}, [{name: value for name, _, value, *_ in TYPES}])
        self.db.run("SET TimeZone = 'Asia/Shanghai'; SET DateStyle = 'ISO, DMY'")
        self.db.run(f"CREATE TABLE queried AS SELECT * FROM {self.call(data, 'avro')}")
        self.assertEqual(self.db.notices, [])
        self.assertEqual(self.upload("uploaded", data, "avro", "create=true"), (200, {"rows": 1}))
        self.assertEqual(self.upload("uploaded", data, "avro"), (200, {"rows": 1}))
        row = tuple(text for *_, text in TYPES)
        for table, rows in (("queried", [row]), ("uploaded", [row, row])):
            self.assertEqual(self.columns(table), ", ".join(f"{name} {sql}" for name, _, _, sql, _ in TYPES))
            self.assertEqual(self.db.rows(f"TABLE {table}"), rows)
        self.assertEqual(self.db.run("SELECT data_type FROM sys.detect('f.avro') WHERE column_name = 'n'"), "integer")

    def test_many_blocks_no_rows_and_bare_values(self):
        records = [{"n": n, "text": f"{n:040}"} for n in range(20_000)]
        for codec in ("null", "deflate"):
            call = self.call(avro_file({"n": "long", "text": "string"}, records, codec=codec), "avro")
            self.assertEqual(self.db.run(f"SELECT count(*) FROM {call} WHERE text::int = n"), "20000")
        self.assertEqual(self.db.run(f"SELECT count(n) FROM {self.call(avro_file({'n': 'int'}, []), 'avro')}"), "0")
        fastavro.writer(out := io.BytesIO(), {"type": "map", "values": "int"}, [{"a": 1}, {}])
        self.assertEqual(self.db.run(f"SELECT value FROM {self.call(out.getvalue(), 'avro')}"), '{"a": 1}\n{}')

    def test_damage_is_an_error_and_loads_nothing(self):
        data = avro_file({"n": "long", "text": "string"}, [{"n": n, "text": "值"} for n in range(50)], sync_interval=99)
        self.db.run("CREATE TABLE t (n bigint, text text)")
        for damaged in (b"", b"n\n1\n", data[:30], data[:-3], data + b"x"):
            status, answer = self.upload("t", damaged, "avro")
            self.assertEqual((status, "22P04" in str(answer)), (400, True), answer)
        self.assertEqual(self.db.run("SELECT count(*) FROM t"), "0")
        self.assertIn("read_avro", self.db.error(f"SELECT * FROM {self.call(data)}"))
        chance = random.Random(1)
        for _ in range(100):
            changed = bytearray(data)
            changed[chance.randrange(len(data))] = chance.randrange(256)
            status, answer = self.upload("t", bytes(changed), "avro")
            self.assertIn(status, (200, 400), answer)


class RejectTables(FileTest):
    def setUp(self):
        super().setUp()
        self.db.run("CREATE TABLE t (id int NOT NULL, name text)")

    def test_each_format_stores_its_bad_rows_whole(self):
        long = "值" * 200
        records = [{"id": "1", "name": "a"}, {"id": "x", "name": f'{long};"'}]
        as_object = json.dumps(records[1], ensure_ascii=False)
        cases = [
            ("csv", f'id;name\n1;a\nx;"{long};"""\n', 3, f'x;"{long};"""'),
            ("xlsx", sheet(["id", "name"], [1, "a"], ["x", f'{long};"']), 3, f'x,"{long};"""'),
            ("json", json.dumps(records), 2, as_object),
            ("avro", avro_file({"id": "string", "name": "string"}, records), 2, as_object),
        ]
        for kind, data, number, line in cases:
            with self.subTest(kind):
                status, answer = self.upload("t", data, kind, f"reject_table=bad_{kind}")
                self.assertEqual((status, answer["rows"]), (200, 1), answer)
                reason = 'invalid input syntax for type integer: "x"'
                self.assertEqual(self.db.rows(f"TABLE bad_{kind}"), [(str(number), line, "id", reason)])

    def test_a_file_of_mostly_bad_rows(self):
        data = "id,name\n" + "".join(f"x{n},{'a' * 500}\n" for n in range(20_000)) + "1,a\n2,b,extra\n"
        self.assertEqual(self.upload("t", data, query="reject_table=bad")[1]["rows"], 1)
        found = self.db.run("SELECT count(DISTINCT line_number), count(*), count(column_name) FROM bad")
        self.assertEqual(found, "20001|20001|20000")

    def test_a_failed_load_leaves_no_rejects(self):
        self.assertEqual(self.upload("t", "id,name\nx,a\n,b\n", query="reject_table=bad")[0], 400)
        for query in ("reject_table=t", "reject_table=a%20b", "reject_table=bad&on_error=stop"):
            self.assertEqual(self.upload("t", "id,name\n1,a\n", query=query)[0], 400, query)
        self.assertEqual(self.db.run("SELECT to_regclass('bad'), count(*) FROM t"), "|0")

    def test_the_reject_table_needs_privileges_and_a_scope(self):
        self.db.run("CREATE ROLE loader LOGIN; GRANT INSERT ON t TO loader")
        key = self.db.rows("CREATE API KEY k WITH (scope = 'ingest')")[0][1]
        loader, ingest = Api(self.server, self.tenant, login="loader:"), Api(self.server, self.tenant, token=key)

        def load(api):
            return api.post("tables/t/upload", b"id,name\n1,a\nx,b\n", format="csv", reject_table="bad").status

        self.assertEqual((load(loader), load(ingest)), (403, 403))
        self.assertEqual(self.upload("made", "a\n1\n", query="create=true&reject_table=bad")[0], 200)
        self.assertEqual((load(loader), load(ingest)), (403, 200))
        self.assertEqual(self.db.run("SELECT line FROM bad"), "x,b")
