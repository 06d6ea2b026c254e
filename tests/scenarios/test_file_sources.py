"""Sources of TYPE file: formats, new and modified files, growing and rotated logs, buckets and privileges."""

import datetime
import decimal
import gzip
import hashlib
import io
import json
import os
import shutil
import time
from unittest import mock

import fastavro
import pyarrow
import pyarrow.parquet
from bucket import NAME, Bucket
from harness import SOAK, ServerTest, wait_for
from test_files_read import sheet, workbook

COLUMNS = "id int, name text"
# More than a chunk of 8,192 rows.
MANY = 9000


def json_lines(*ids):
    return "".join(json.dumps({"id": n, "name": f"n{n}"}) + "\n" for n in ids)


def avro_file(fields, records, **options):
    schema = {"type": "record", "name": "row", "fields": [{"name": n, "type": t} for n, t in fields.items()]}
    fastavro.writer(out := io.BytesIO(), schema, records, **options)
    return out.getvalue()


def parquet_file(**columns):
    pyarrow.parquet.write_table(pyarrow.table(columns), out := io.BytesIO(), row_group_size=5000)
    return out.getvalue()


class FileSources(ServerTest):
    @classmethod
    def settings(cls):
        cls.bucket = Bucket()
        cls.addClassCleanup(cls.bucket.close)
        return cls.bucket.settings | {"parts_url": "", "s3_files": f"s3://{NAME}/in"}

    def setUp(self):
        super().setUp()
        self.folder = self.server.files / self.tenant
        self.folder.mkdir()

    def write(self, name, content):
        """Replaces a file in one step."""
        (self.folder / ".new").write_bytes(content.encode() if isinstance(content, str) else content)
        (self.folder / ".new").rename(self.folder / name)

    def append(self, name, text):
        with (self.folder / name).open("a") as file:
            file.write(text)

    def rename(self, old, new):
        (self.folder / old).rename(self.folder / new)

    def define(self, form="json", columns=COLUMNS, path="", options="", settle="0 s"):
        path = path if path.startswith("s3:") else f"{self.tenant}/{path}"
        options = f"path = '{path}', settle_time = '{settle}', poll_interval = '20 ms'{options and ', '}{options}"
        return f"CREATE OR REPLACE SOURCE s ({columns}) TYPE file FORMAT {form} WITH ({options})"

    def select(self, content, form="json", columns=COLUMNS, options="", fields="*"):
        self.write("data", content)
        self.db.run("DROP SOURCE IF EXISTS s")
        self.db.run(self.define(form, columns, "data", options))
        return self.db.run(f"SELECT {fields} FROM s")

    def create_pipeline(self, *source, trigger="MANUAL", on_error="ON ERROR DEAD LETTER INTO bad", **options):
        self.db.run(self.define(*source, **options))
        self.db.run("CREATE TABLE t (id int, name text, file text, line bigint)")
        self.db.run(f"CREATE PIPELINE p {trigger} INTO t {on_error} AS SELECT id, name, _file, _line FROM s")

    def ids(self):
        return [int(n) for (n,) in self.db.rows("SELECT id FROM t ORDER BY id")]

    def run_pipeline(self):
        """Returns the status and the SQLSTATE of one run."""
        run = self.db.run("EXECUTE PIPELINE p")
        self.db.run(f"SELECT wait_run({run})")
        return self.db.run(f"SELECT status, sqlstate FROM sys.job_runs WHERE run_id = {run}")

    def load(self):
        """Runs the pipeline, and returns all ids in its table."""
        self.assertEqual(self.run_pipeline(), "succeeded|")
        return self.ids()

    def letters(self):
        rows = self.db.rows("SELECT position, code, line FROM bad")
        return sorted("|".join(row).replace(f"{self.tenant}/", "") for row in rows)

    def wait_for_pause(self):
        return wait_for(lambda: self.db.run("SELECT reason FROM sys.pipelines WHERE state = 'paused'"))

    def test_a_recursive_schema_cannot_exhaust_the_stack(self):
        steps = {f"d{n}": {"allOf": [{"allOf": [{"$ref": f"#/$defs/d{n + 1}"}]}]} for n in range(250)}
        steps["d250"] = {"properties": {"a": {"$ref": "#/$defs/d0"}}}
        self.create_pipeline(f"json (json_schema = '{json.dumps({'$defs': steps, '$ref': '#/$defs/d0'})}')")
        self.write("deep", '{"id": 1}\n{"id": 2, "a": ' + '{"a": ' * 120 + "1" + "}" * 121 + "\n")
        self.assertEqual(self.load(), [1])
        self.assertIn("nested too deeply", self.db.run("SELECT reason FROM bad"))

    def test_references_cannot_make_validation_exponential(self):
        steps = {f"d{n}": {"allOf": [{"$ref": f"#/$defs/d{n + 1}"}, {"$ref": f"#a{n + 1}"}]} for n in range(60)}
        steps = {f"d{n}": {"$anchor": f"a{n}", **steps.get(f"d{n}", {})} for n in range(61)}
        twice = {"$id": "parts/twice.json", "items": {"$ref": "twice.json"}, "contains": {"$ref": "twice.json"}}
        fields = {"wide": {"$ref": "#/$defs/d0"}, "deep": twice, "tree": {"items": {"$ref": "#/properties/tree"}}}
        schema = {"$id": "https://example.com/root.json", "$defs": steps, "properties": fields}
        self.create_pipeline(f"json (json_schema = '{json.dumps(schema)}')")
        nested = "[" * 60 + "1" + "]" * 60
        rows = ['"wide": 1', f'"deep": {nested}', '"deep": [[1]]', f'"tree": {nested}']
        self.write("data", "".join(f'{{"id": {n}, {row}}}\n' for n, row in enumerate(rows)))
        self.assertEqual(self.load(), [2, 3])
        self.assertEqual(self.db.run("SELECT count(*) FROM bad WHERE reason ~ 'too many steps'"), "2")

    def test_replace_waits_for_a_file_that_is_being_written(self):
        self.write("data", json_lines(1, 2))
        os.utime(self.folder / "data", (0, 1e9))
        self.db.run(self.define(settle="1 hour"))
        self.db.run(
            "CREATE TABLE t (id int); CREATE PIPELINE p MANUAL INTO t WITH (mode = 'replace') AS SELECT id FROM s"
        )
        self.assertEqual(self.load(), [1, 2])
        self.write("data", json_lines(3))
        self.assertEqual((self.run_pipeline(), self.ids()), ("failed|55P03", [1, 2]))
        os.utime(self.folder / "data", (0, 1e9 + 1))
        self.assertEqual(self.load(), [3])

    def test_a_diverted_row_does_not_displace_an_earlier_one_with_its_key(self):
        self.write("data", '{"id": 1, "name": "a"}\n{"id": 1, "name": ""}\n')
        self.db.run(self.define())
        self.db.run("""CREATE TABLE t (id int PRIMARY KEY, name text);
            CREATE EXPECTATION named ON t CHECK (name <> '') ON VIOLATION DEAD LETTER INTO bad;
            CREATE PIPELINE p MANUAL INTO t ON CONFLICT DO UPDATE AS SELECT id, name FROM s""")
        self.assertEqual(self.load(), [1])
        self.assertEqual(self.db.run("SELECT name, (SELECT count(*) FROM bad) FROM t"), "a|1")

    def test_json_layouts(self):
        rows = [{"id": 1, "name": 'a "]}\\'}, {"id": 2, "name": "关于"}]
        lines = "".join(json.dumps(row, ensure_ascii=False) + "\n" for row in rows)
        layouts = [
            lines,
            "\ufeff" + lines.replace("\n", "\r\n\r\n").rstrip(),
            lines.replace("\n", ""),
            lines.replace("\n", "\n\f\n"),
            lines.encode("utf-16"),
            gzip.compress(lines.encode()),
            json.dumps(rows),
            json.dumps(rows, indent=0),
            "[\n" + ",\n".join(map(json.dumps, rows)) + "\n]\n",
            "\n".join(json.dumps(row, indent=2) for row in rows),
            "\n".join(json.dumps([row]) for row in rows),
        ]
        for content in layouts:
            with self.subTest(content):
                self.assertEqual(self.select(content), '1|a "]}\\\n2|关于')
        for nested in (json.dumps({"page": 1, "data": rows}, indent=2), '{"data": [\r\n{"id": 1},\r\n{"id": 2}\r\n]}'):
            self.assertEqual(self.select(nested, options="rows = '$.data[*]'", fields="id"), "1\n2")
        self.assertRegex(self.db.run("ALTER SOURCE s SET (rows = '$.rows'); EXECUTE SOURCE s"), "has nothing at")

    def test_json_with_nan(self):
        rows = '[{"v": NaN, "t": "NaN"}, {"v": -Infinity}]'
        for content, options in ((rows, ""), (f'{{"data": {rows}}}', "rows = 'data'")):
            self.assertEqual(self.select(content, "json", "v float8, t text", options), "NaN|NaN\n-Infinity|")

    def test_sheet_numbers_are_as_shown(self):
        content = sheet(["a", "b"], [114.99999999999999, 1.000000000000001])
        self.assertEqual(self.select(content, "xlsx", "a int, b numeric"), "115|1")

    def test_a_whole_row_has_no_hidden_columns(self):
        self.assertEqual(self.select('{"id": 1}', columns="id int", fields="row_to_json(s), _line"), '{"id":1}|1')

    def test_json_paths_and_types(self):
        line = '{"userId": 3.0, "ts": 1700000000123, "a": {"b": [1, 2]}, "n": 0.10000000000000000001, "t": ["x", null]}'
        columns = "user_id int, ts timestamp, second int FROM '$.a.b[1]', a jsonb, n numeric, t text[], absent text"
        self.assertEqual(
            self.select(line, "json (epoch_unit = 'ms')", columns),
            '3|2023-11-14 22:13:20.123|2|{"b": [1, 2]}|0.10000000000000000001|{x,NULL}|',
        )

    def test_dates_do_not_follow_the_date_style(self):
        days = "".join(json.dumps({"at": text}) + "\n" for text in ("14.03.2024", "3/14/2024 10:00", "3-3-2024"))
        expected = "2024-03-14 00:00:00\n2024-03-14 10:00:00\n2024-03-03 00:00:00"
        self.assertEqual(self.select(days, columns="at timestamp"), expected)
        self.assertEqual(self.select('{"at": "05.03.2024"}', "json (date_order = 'dmy')", "at date"), "2024-03-05")
        self.db.run(self.define(columns="at date"))
        self.assertRegex(self.db.error("SELECT * FROM s"), "^22007 .* is ambiguous")

    def test_bad_json_lines_are_dead_letters(self):
        schema = json.dumps({"required": ["id"], "properties": {"id": {"minimum": 1}}})
        self.create_pipeline(f"json (json_schema = '{schema}')")
        self.write("a", json_lines(1) + '{"id": 7,\n[INFO] up\n{"id": 0}\n{"id": "x"}\n' + json_lines(2))
        self.write("b", '[{"id": 3}, {"id": 4},')
        self.write("c.gz", gzip.compress(json_lines(5).encode())[:-12])
        self.assertEqual(self.load(), [1, 2, 3, 4])
        self.assertEqual(self.db.run("SELECT file, line FROM t WHERE id = 2"), f"{self.tenant}/a|6")
        expected = [
            'file "a", line 2|22P02|{"id": 7,',
            'file "a", line 3|22P02|[INFO] up',
            'file "a", line 4|23514|{"id": 0}',
            'file "a", line 5|22P02|{"id": "x"}',
            'file "b", from line 1 to the end|22P04|',
            'file "c.gz", from line 1 to the end|22P04|',
        ]
        self.assertEqual(self.letters(), expected)
        # A file that was rejected as a whole may be corrected.
        self.write("c.gz", gzip.compress(json_lines(5).encode()))
        self.assertEqual((self.load(), self.letters()), ([1, 2, 3, 4, 5], expected))

    def test_csv_dialects(self):
        columns = "id int, price numeric FROM 'Unit price', day date"
        files = [
            "id,Unit price,day\n1,1234.5,2024-03-14\n",
            "Orders\r\n\r\nDAY;other;unit_price;ID\r\n14.03.2024;x;1.234,5;1\r\n",
            '1,"1,234.5",03/14/2024',
            "id\tUnit price\tday\r1\t1234.5\t14 Mar 2024\r".encode("utf-16"),
        ]
        for content in files:
            with self.subTest(content):
                self.assertEqual(self.select(content, "csv", columns), "1|1234.5|2024-03-14")
        self.write("data", "id,Unit price,day\n1,2,03/04/2024\n")
        self.assertRegex(self.db.error("SELECT * FROM s"), '22023 "03/04/2024" .* line 2 is ambiguous: set date_order')
        self.db.run(self.define("csv (date_order = 'dmy')", columns))
        self.assertEqual(self.db.run("SELECT day FROM s"), "2024-04-03")
        latin = "id,name\n1,café\n".encode("cp1252")
        self.assertEqual(self.select(latin, "csv", options="encoding = 'win1252'"), "1|café")

    def test_bad_csv_records_are_dead_letters(self):
        self.create_pipeline("csv")
        self.write("a", b'id,name\n1,"two\nlines"\nx,b\n7\n8,c,d\n9,\xff\n2,e\n10,"open\n3,f\n')
        self.write("b", "# cut off\n4,b\n5,c\n")
        self.write("c", "name,id\na,10\nb,20\nc,30\nTotal,60\n")
        self.assertEqual(self.load(), [1, 2, 3, 4, 5, 10, 20, 30])
        self.assertEqual(self.db.run("SELECT line FROM t WHERE id = 2"), "8")
        expected = [
            'file "a", line 4|22P02|x,b',
            'file "a", line 5|22P04|7',
            'file "a", line 6|22P04|8,c,d',
            'file "a", line 7|22021|9,\ufffd',
            'file "a", line 9|22P04|10,"open',
            'file "b", line 1|22P04|# cut off',
            'file "c", line 5|22P04|Total,60',
        ]
        self.assertEqual(self.letters(), expected)

    def test_missing_column_pauses(self):
        self.write("a", "id,title\n1,a\n")
        self.create_pipeline("csv", trigger="ON CHANGE")
        self.assertRegex(self.wait_for_pause(), 'column "name" does not exist in file')
        self.db.run("ALTER SOURCE s SET (allow_missing_columns = true); ALTER PIPELINE p RESUME")
        self.assertEqual(wait_for(self.ids), [1])
        self.write("b", "ann,x\nbob,y\n")
        self.assertRegex(self.wait_for_pause(), 'column "id" does not exist in file')

    def test_log_patterns(self):
        access = '10.0.0.1 - ann [10/Oct/2024:13:55:36 -0700] "GET /a?b HTTP/1.1" 200 - "-" "curl/8"\n'
        columns = "client text, time timestamptz, path text, status int, bytes int, user_agent text"
        self.db.run("SET TimeZone = 'UTC'")
        self.assertEqual(
            self.select(access, "pattern (preset = 'combined')", columns),
            "10.0.0.1|2024-10-10 20:55:36+00|/a?b|200||curl/8",
        )
        presets = {
            "syslog": "2024-10-10T13:55:36Z web sshd[7]: up",
            "rfc5424": '<34>1 2024-10-10T13:55:36Z web sshd 7 - [a b="c"] up',
            "nginx_error": "2024/10/10 13:55:36 [error] 7#7: *1 up",
        }
        for preset, line in presets.items():
            rows = self.select(line, f"pattern (preset = '{preset}')", "time timestamp, pid int, message text")
            self.assertEqual(rows, "2024-10-10 13:55:36|7|up")

    def check_preset(self, preset, groups, cases):
        """Each line has its values, or None if it is refused."""
        self.db.run("DROP SOURCE IF EXISTS s")
        self.db.run(self.define(f"pattern (preset = '{preset}')", ", ".join(f"{name} text" for name in groups.split())))
        for line, expected in cases.items():
            with self.subTest(line):
                self.write("data", line + "\n")
                if expected is None:
                    self.assertRegex(self.db.error("TABLE s"), "^22P04 the line does not match")
                else:
                    self.assertEqual(self.db.run("TABLE s"), expected)

    def test_access_logs_are_read_right_or_refused(self):
        request = '[05/Jan/2026:10:00:00 +0000] "GET /a HTTP/1.1" 200 5 "-"'
        starts = {
            "shop.example:443 192.0.2.1 - -": "shop.example:443|192.0.2.1|||",
            "shop.example 2001:db8::1 - ann": "shop.example|2001:db8::1|||ann",
            "shop.example 192.0.2.1 frank ann": "shop.example|192.0.2.1||frank|ann",
            "198.51.100.1, 192.0.2.9, 192.0.2.8 - -": "|198.51.100.1|192.0.2.9, 192.0.2.8||",
            "192.0.2.1 - Ann Lee": "|192.0.2.1|||Ann Lee",
            "- - -": "||||",
            "Jan 5 10:00:00 web nginx: 192.0.2.1 - -": None,
        }
        lines = {f'{start} {request} "curl"': row for start, row in starts.items()}
        self.check_preset("combined", "virtual_host client proxies ident username", lines)
        agents = {
            r'"Tab 10\" Build"': 'Tab 10" Build',
            r'"Tab 10\x22 \xE5\x8D\x8E\\x22"': 'Tab 10" 华\\x22',
            r'"\x16\x03\x00\xFF"': r"\x16\x03\x00\xFF",
            '"curl" "192.0.2.9" rt=0.1': "curl",
            '"Tab 10" Build"': None,
            f'"curl"\r::1 - - {request} "curl"': None,
        }
        self.check_preset("combined", "user_agent", {f"::1 - - {request} {end}": row for end, row in agents.items()})
        self.check_preset("common", "bytes", {f"::1 - - {request}": "5", f"::1 - - {request[:-4]}kB": None})

    def test_syslog_is_read_right_or_refused(self):
        lines = {
            '<13>Jan  5 10:00:00 h1 {"k":"v"}': 'Jan  5 10:00:00|h1|||{"k":"v"}',
            "<13>Jan  5 10:00:00 app[7]: some text": "Jan  5 10:00:00||app|7|some text",
            "Jan 5 10:00:00.123 kernel: a: b": "Jan 5 10:00:00.123||kernel||a: b",
            "Jan 15 10:00:00 ::1 postfix/smtpd[7]:up": "Jan 15 10:00:00|::1|postfix/smtpd|7|up",
            "Jan 15 10:00:00 h1 https://example.com": "Jan 15 10:00:00|h1|||https://example.com",
            "Jan 15 10:00:00 h1 last message repeated: 2": "Jan 15 10:00:00|h1|||last message repeated: 2",
        }
        self.check_preset("syslog", "time host program pid message", lines)
        ends = {'[a@1 k="x[0]"] hi': '[a@1 k="x[0]"]|hi', r'[a k="\"\]"][b]': r'[a k="\"\]"][b]|', "-hi": None}
        lines = {f"<14>1 2026-01-05T10:00:00Z h app 1 - {end}": row for end, row in ends.items()}
        self.check_preset("rfc5424", "data message", lines)

    def test_avro_fields_are_found_by_their_aliases_and_unread_ones_cost_no_row(self):
        fields = [
            {"name": "id", "type": "int"},
            {"name": "full_name", "aliases": ["name"], "type": "string"},
            {"name": "until", "type": {"type": "long", "logicalType": "timestamp-millis"}},
        ]
        records = [{"id": 1, "full_name": "a", "until": 2**63 - 1}, {"id": 2, "full_name": "b", "until": 0}]
        fastavro.writer(out := io.BytesIO(), {"type": "record", "name": "row", "fields": fields}, records)
        self.write("a", out.getvalue())
        self.write("b", avro_file({"id": "int", "full_name": "string", "name": "string"}, [records[0] | {"name": "c"}]))
        self.db.run(self.define("avro"))
        self.assertEqual(self.db.run("TABLE s"), "1|a\n2|b\n1|c")
        self.db.run(self.define("avro", "id int, until timestamptz"))
        self.assertRegex(self.db.error("TABLE s"), "^22007 .*out of range: 9223372036854775807")

    def test_avro_and_parquet_types(self):
        at, price = datetime.datetime(2024, 3, 14, 1, 2, 3, 4, datetime.UTC), decimal.Decimal("-0.05")
        fields = {
            "at": {"type": "long", "logicalType": "timestamp-micros"},
            "price": {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2},
            "tags": {"type": "array", "items": "string"},
            "raw": "bytes",
            "note": ["null", "string"],
        }
        record = {"at": at, "price": price, "tags": ["a b", "c"], "raw": b"\0\xff", "note": None}
        columns = "at timestamptz, price numeric, tags text[], raw bytea, note text"
        expected = '2024-03-14 01:02:03.000004+00|-0.05|{"a b",c}|\\x00ff|'
        self.db.run("SET TimeZone = 'UTC'")
        for codec in ("null", "deflate"):
            self.assertEqual(self.select(avro_file(fields, [record], codec=codec), "avro", columns), expected)
        content = parquet_file(**{name: [value] for name, value in reversed(record.items())})
        self.assertEqual(self.select(content, "parquet", columns), expected)
        for form, damaged in (("parquet", content[:-9]), ("avro", avro_file(fields, [record])[:-9]), ("avro", content)):
            self.write("data", damaged)
            self.db.run(self.define(form, columns))
            self.assertRegex(self.db.error("SELECT * FROM s"), "^22P04")

    def test_workbooks(self):
        table = [["销售"], [], [None, "Name", "ID"], [None, "茶", 1], [], [None, "milk", "x"], [None, None, 3]]
        self.create_pipeline("xlsx (sheet = 'Data')")
        self.write("a.xlsx", workbook(("Cover", "visible", [["text"]]), ("Data", "visible", table)))
        self.write("b.xlsx", sheet(["id", "name"], [4, "a"])[:-30])
        self.write("~$a.xlsx", "the lock of an open workbook")
        self.assertEqual(self.load(), [1, 3])
        self.assertEqual(self.db.run("SELECT name, line FROM t ORDER BY id"), "茶|4\n|7")
        letters = ['file "a.xlsx", row 6|22P02|,milk,x', 'file "b.xlsx", from line 1 to the end|22P04|']
        self.assertEqual(self.letters(), letters)
        self.write("b.xlsx", sheet(["id", "name"], [4, "a"]))
        self.assertEqual(self.load(), [1, 3, 4])
        self.write("c.xlsx", workbook(("Other", "visible", table)))
        self.assertEqual(self.run_pipeline(), "failed|22023")

    def test_cells_of_workbooks(self):
        rows = [["a", datetime.date(2024, 3, 1), 1.5], ["b", datetime.date(2024, 3, 2), 2], ["Total", None, 3.5]]
        data, columns = sheet(["name", "day", "amount"], *rows), "day date, amount numeric"
        self.assertEqual(
            self.select(data, "xlsx (detect_totals = false)", columns), "2024-03-01|1.5\n2024-03-02|2\n|3.5"
        )
        self.db.run(self.define("xlsx", columns))
        self.assertRegex(self.db.error("SELECT * FROM s"), "^22P04 the last line is a row of totals")
        self.assertEqual(self.select(sheet([None, 1, "a"], [None, 2]), "xlsx (header = false)"), "1|a\n2|")
        self.assertEqual(self.select(sheet(), "xlsx"), "")

    def test_a_file_above_max_bytes_is_a_dead_letter(self):
        self.create_pipeline(options="max_bytes = '1kB'")
        self.write("a", json_lines(*range(100)))
        self.write("b", json_lines(200))
        self.assertEqual(self.load(), [200])
        self.assertRegex(self.db.run("SELECT reason FROM bad"), r"^the file has \d+ bytes, and max_bytes is 1024$")
        self.db.run("ALTER SOURCE s RESET (max_bytes)")
        self.rename("a", "c")
        self.assertEqual(self.load(), [*range(100), 200])

    def test_reading_resumes_inside_a_file(self):
        """The last row pauses the pipeline after the first chunk, and a new reader continues."""
        ids = [*map(str, range(MANY)), "x"]
        rows = [{"id": n, "name": "a"} for n in ids]
        text = "id,name\n" + "".join(f"{n},{'a' * 40}\n" for n in ids)
        cases = [
            ("csv", "", text),
            ("csv", "", gzip.compress(text.encode())),
            ("json", "", json.dumps(rows)),
            ("json", "rows = 'data'", json.dumps({"data": rows})),
            ("avro", "", avro_file({"id": "string", "name": "string"}, rows)),
            ("parquet", "", parquet_file(id=ids, name=ids)),
            ("xlsx", "", sheet(["id", "name"], *([n, "a"] for n in ids))),
        ]
        self.db.run("CREATE TABLE t (id int)")
        pipeline = "CREATE OR REPLACE PIPELINE p MANUAL INTO t {} WITH (batch_size = 1000) AS SELECT id FROM s"
        for form, options, content in cases:
            with self.subTest(form=form, options=options):
                self.db.run("DROP PIPELINE IF EXISTS p; DELETE FROM t")
                self.write("data", content)
                self.db.run(self.define(form, options=options))
                self.db.run(pipeline.format(""))
                self.assertEqual(self.run_pipeline(), "failed|22P02")
                self.assertEqual(self.db.run("SELECT count(*) FROM t"), "8192")
                self.db.run(pipeline.format("ON ERROR DEAD LETTER INTO bad"))
                self.assertEqual(self.load(), list(range(MANY)))

    def test_new_files_are_loaded_once(self):
        self.create_pipeline()
        self.write("b", json_lines(1))
        for name in ("_SUCCESS", "c.tmp", ".hidden"):
            self.write(name, json_lines(99))
        self.write("empty", "")
        self.assertEqual(self.load(), [1])
        self.write("a", json_lines(2))
        os.utime(self.folder / "a", (1, 1))
        self.write("empty", json_lines(3))
        self.write("b", json_lines(1))
        self.assertEqual(self.load(), [1, 2, 3])
        # Files that return are known, and the name of a removed one may be used again.
        shutil.rmtree(self.folder)
        self.assertRegex(self.db.error("SELECT * FROM s"), "^58P01 directory .* does not exist")
        self.folder.mkdir()
        self.assertEqual(self.load(), [1, 2, 3])
        self.write("a", json_lines(2))
        self.write("b", json_lines(4))
        self.assertEqual(self.load(), [1, 2, 3, 4])
        os.utime(self.folder / "a", (1, 1))
        self.db.run("DELETE FROM t; ALTER PIPELINE p RESTART AT '2000-01-01'")
        self.assertEqual(self.load(), [4])

    def test_modified_files(self):
        self.write("a", json_lines(1))
        self.create_pipeline(trigger="ON CHANGE")
        wait_for(self.ids)
        self.write("a", json_lines(2))
        self.assertRegex(self.wait_for_pause(), "was modified after it was loaded")
        self.db.run("ALTER SOURCE s SET (on_modified = 'reload')")
        self.assertEqual(self.load(), [1, 2])
        self.db.run("ALTER SOURCE s SET (on_modified = 'ignore')")
        self.write("a", json_lines(3))
        self.write("b", json_lines(4))
        self.assertEqual(self.load(), [1, 2, 4])

    def test_files_settle_first(self):
        self.write("a", json_lines(1))
        self.create_pipeline(settle="1 hour")
        self.assertEqual((self.load(), self.db.run("SELECT id FROM s")), ([], "1"))
        self.db.run("ALTER SOURCE s SET (settle_time = '300 ms')")
        self.write("b", json_lines(2))
        self.assertEqual(self.load(), [1, 2])

    def check_rotations(self, path):
        self.create_pipeline("csv", path=path, options="tail = true")
        self.write("app.log", "id,na")
        self.assertEqual(self.load(), [])
        self.append("app.log", "me\n1,a\n2,")
        self.assertEqual(self.load(), [1])
        # Renamed, and written to until the program reopens its log.
        self.append("app.log", "b\n")
        self.rename("app.log", "app.log.1")
        self.write("app.log", "id,name\n3,c\n")
        self.assertEqual(self.load(), [1, 2, 3])
        self.append("app.log.1", "4,no line break")
        self.assertEqual(self.load(), [1, 2, 3, 4])
        # Copied, then truncated and refilled beyond its old size.
        self.rename("app.log.1", "app.log.2")
        self.append("app.log", "5,e\n")
        shutil.copy(self.folder / "app.log", self.folder / "app.log.1")
        (self.folder / "app.log").write_text("id,name\n6,longer than before\n")
        self.assertEqual(self.load(), [1, 2, 3, 4, 5, 6])
        # Compressed, with a run between the copy and the removal.
        self.append("app.log", "7,g\n")
        self.write("app.log.3.gz", gzip.compress((self.folder / "app.log").read_bytes()))
        self.assertEqual(self.load(), [1, 2, 3, 4, 5, 6, 7])
        self.append("app.log", "8,h\n")
        self.write("app.log.3.gz", gzip.compress((self.folder / "app.log").read_bytes()))
        self.write("app.log", "id,name\n9,i\n")
        self.assertEqual(self.load(), [1, 2, 3, 4, 5, 6, 7, 8, 9])
        # The same content with another inode, as on another node.
        self.write("app.log", "id,name\n9,i\n10,j\n")
        self.assertEqual((self.load(), self.letters()), (list(range(1, 11)), []))
        self.assertEqual(self.db.run("SELECT name, line FROM t WHERE id = 2"), "b|3")
        self.append("app.log", "11,lost")
        self.load()
        self.write("app.log", "id,name\n")
        self.load()
        self.assertEqual(self.letters(), ['file "app.log", after line 3|22P04|'])

    def test_rotation_of_a_named_log(self):
        self.check_rotations("app.log")

    def test_rotation_within_a_pattern(self):
        self.check_rotations("app.log*")

    def test_a_copy_under_another_name_is_not_loaded_again(self):
        self.create_pipeline(path="*", options="tail = true")
        log, loaded = self.folder / "app.log", []

        def add(count):
            self.append("app.log", json_lines(*range(len(loaded), len(loaded) + count)))
            loaded.extend(range(len(loaded), len(loaded) + count))

        # The short ones have less than the head by which a log is recognised.
        for count, name in [(200, "app-20260105.log"), (2, "app-20260106.log"), (200, "2026-01-07.txt")]:
            add(count)
            shutil.copy(log, self.folder / name)
            self.assertEqual(self.load(), loaded)
            add(1)
            self.assertEqual(self.load(), loaded)
            log.write_text("")
            self.assertEqual(self.load(), loaded)
        for count, old, new in [(200, "app.log123.tmp", "app-2026-01-08.log.gz"), (2, "app.log.1", "app.log.2.gz")]:
            add(count)
            self.assertEqual(self.load(), loaded)
            self.rename("app.log", old)
            self.write(new, "")
            self.assertEqual(self.load(), loaded)
            (self.folder / new).write_bytes(gzip.compress((self.folder / old).read_bytes()))
            self.assertEqual(self.load(), loaded)
            (self.folder / old).unlink()
        self.assertEqual((self.load(), self.letters()), (loaded, []))

    def test_logs_that_only_begin_alike_are_both_loaded(self):
        self.create_pipeline("csv (header = true)", path="*", options="tail = true")
        header = f"id,name,{'x' * 2000}\n"
        for name, text in {"a.csv": header + "1,a,\n", "a-2.csv": header, "b": "id,name\n7,b\n"}.items():
            self.write(name, text)
        self.assertEqual(self.load(), [1, 7])
        self.write("c", "id,name\n7,b\n")
        self.write("a.csv.1", header + "2,a,\n")
        self.assertEqual(self.load(), [1, 2, 7, 7])
        (self.folder / "a.csv").unlink()
        self.load()
        self.append("a-2.csv", "3,a,\n")
        self.assertEqual((self.load(), self.letters()), ([1, 2, 3, 7, 7], []))

    def test_copytruncate_under_a_writer_that_does_not_append(self):
        self.create_pipeline(path="app.log", options="tail = true")
        with (self.folder / "app.log").open("wb", buffering=0) as log:
            # The first hole is shorter than a head, and the last is longer than a block, or in the soak a record.
            for turn, padding in enumerate([0, 2000, 70 << 20 if SOAK else 300_000]):
                log.write(json_lines(2 * turn).encode())
                self.assertEqual(self.load(), list(range(2 * turn + 1)))
                log.write(json_lines(2 * turn + 1).encode())
                shutil.copy(self.folder / "app.log", self.folder / f"app.log.{turn}")
                log.truncate(0)
                log.seek(padding, os.SEEK_CUR)
            log.write(json_lines(6).encode())
        self.assertEqual((self.load(), self.letters()), (list(range(7)), []))
        self.assertEqual(self.db.run("SELECT id, _line FROM s"), "6|1")

    def test_a_log_in_gb18030_may_end_within_a_character(self):
        self.create_pipeline("csv", path="app.log", options="tail = true, encoding = 'gb18030'")
        text = "id,name\n1,上海\n2,𠮷祥\n".encode("gb18030")
        for length, ids in [(-5, [1]), (-2, [1]), (None, [1, 2])]:
            self.write("app.log", text[:length])
            self.assertEqual((self.load(), self.letters()), (ids, []))
        self.assertEqual(self.db.run("SELECT name FROM t ORDER BY id"), "上海\n𠮷祥")

    def test_a_log_is_followed_across_a_kill(self):
        form = r"pattern (pattern = '^(?<id>\d+) (?<name>.*)')"
        self.create_pipeline(form, trigger="ON CHANGE", options="tail = true")
        for start in range(0, 30_000, 5000):
            self.append("app.log", "".join(f"{n} {'x' * 20}\n" for n in range(start, start + 5000)) + f"!{start}\n")
            if start == 10_000:
                wait_for(lambda: self.db.run("SELECT count(*) > 0 FROM t") == "t")
                self.server.restart()
                self.db = self.server.connect(self.tenant)
                self.addCleanup(self.db.close)
            if start == 20_000:
                self.rename("app.log", "app.log.1")
        wait_for(lambda: self.db.run("SELECT count(DISTINCT id) FROM t") == "30000" and len(self.letters()) >= 6, 120)
        self.assertEqual(self.db.run("SELECT count(*), (SELECT count(*) FROM bad) FROM t"), "30000|6")

    def test_times_without_an_offset_are_in_the_zone_of_the_reader_or_the_source(self):
        self.db.run("SET timezone = 'Asia/Shanghai'")
        self.assertEqual(self.select('{"at": "2026-01-05 10:00"}', columns="at timestamptz"), "2026-01-05 10:00:00+08")
        self.db.run("CREATE TABLE t (at timestamptz); CREATE PIPELINE p MANUAL INTO t AS SELECT at FROM s")
        self.db.run("SET timezone = 'UTC'")
        self.assertEqual(self.run_pipeline(), "succeeded|")
        self.assertEqual(self.db.run("TABLE t"), "2026-01-05 02:00:00+00")
        self.assertEqual(self.db.run("TABLE s"), "2026-01-05 10:00:00+00")
        self.db.run("ALTER SOURCE s SET (time_zone = 'America/New_York')")
        self.assertEqual(self.db.run("TABLE s"), "2026-01-05 15:00:00+00")
        for wrong in ("Mars", "+08:00", "UTC+8"):
            self.assertRegex(self.db.error(f"ALTER SOURCE s SET (time_zone = '{wrong}')"), "^22023")

        instant, local = ({"type": "long", "logicalType": f"{kind}timestamp-millis"} for kind in ("", "local-"))
        evening = 20 * 3600 * 1000
        file = avro_file({"d": instant, "t": instant, "l": local}, [dict.fromkeys("dtl", evening)])
        self.db.run("DROP PIPELINE p")
        self.assertEqual(
            self.select(file, "avro", "d date, t timestamp, l timestamptz", "time_zone = 'Asia/Shanghai'"),
            "1970-01-02|1970-01-02 04:00:00|1970-01-01 12:00:00+00",
        )
        line, columns = json.dumps(dict.fromkeys("dtz", evening)), "d date, t timestamp, z timestamptz"
        self.assertEqual(
            self.select(line, "json (epoch_unit = 'ms')", columns, "time_zone = 'Asia/Shanghai'"),
            "1970-01-02|1970-01-02 04:00:00|1970-01-01 20:00:00+00",
        )
        instants = pyarrow.array([evening], pyarrow.timestamp("ms", "UTC"))
        file = parquet_file(d=instants, t=instants)
        self.assertEqual(
            self.select(file, "parquet", "d date, t timestamp", "time_zone = 'Asia/Shanghai'"),
            "1970-01-02|1970-01-02 04:00:00",
        )

    def test_a_slow_listing_does_not_delay_the_next(self):
        self.bucket.objects["in/slow/a.json"] = json_lines(1).encode()
        self.create_pipeline(path=f"s3://{NAME}/in/slow/*.json", trigger="ON CHANGE")
        wait_for(self.ids)
        with self.bucket.lock:
            time.sleep(4)
        time.sleep(0.5)
        self.bucket.objects["in/slow/b.json"] = json_lines(2).encode()
        # Ten times the slow listing would be 40 seconds.
        wait_for(lambda: self.ids() == [1, 2], 25)
        self.db.run("DROP PIPELINE p")
        del self.bucket.objects["in/slow/a.json"], self.bucket.objects["in/slow/b.json"]

    def test_buckets(self):
        objects = self.bucket.objects
        objects |= {"in/2024/a.json": json_lines(1).encode(), "in/2024/a.txt": b"other"}
        self.create_pipeline(path=f"s3://{NAME}/in/**/*.json", trigger="ON CHANGE")
        wait_for(self.ids)
        objects["in/2023/b.json"] = gzip.compress(json_lines(2).encode())
        wait_for(lambda: self.ids() == [1, 2])
        self.assertEqual(self.db.run("SELECT file FROM t WHERE id = 2"), f"s3://{NAME}/in/2023/b.json")
        objects["in/2024/a.json"] = json_lines(1, 3).encode()
        self.assertRegex(self.wait_for_pause(), "was modified after it was loaded")
        self.assertEqual(self.ids(), [1, 2])

    def test_an_object_that_is_replaced_after_the_listing_is_loaded_once(self):
        key, serve = "in/replaced/a.json", self.bucket._serve_object

        def replace_after_listing(method, name, query, *rest):
            response = serve(method, name, query, *rest)
            self.bucket.objects[key] = json_lines(1, 2).encode()
            return response

        self.bucket.objects[key] = json_lines(1).encode()
        self.addCleanup(self.bucket.objects.pop, key)
        self.create_pipeline(path=f"s3://{NAME}/in/replaced/")
        with mock.patch.object(self.bucket, "_serve_object", replace_after_listing):
            self.assertEqual(self.load(), [1, 2])
        self.assertEqual(self.load(), [1, 2])

    def test_a_parquet_object_is_fetched_once_and_in_few_requests(self):
        rows = 60_000
        names = [os.urandom(100).hex() for _ in range(rows)]
        table = pyarrow.table({"id": range(rows), "name": names} | {f"c{n}": range(n, n + rows) for n in range(8)})
        url = f"s3://{NAME}/in/pages.parquet"
        checks = "count(*), sum(id), md5(string_agg(name, '' ORDER BY id))"
        expected = f"{rows}|{sum(range(rows))}|{hashlib.md5(''.join(names).encode()).hexdigest()}"
        self.db.run(self.define("parquet", path=url))
        # Small chunks, large chunks of small pages, and pages that are larger than a request.
        for group_rows, page_bytes in ((500, 4096), (rows, 4096), (rows, 16 << 20)):
            file = io.BytesIO()
            layout = {"row_group_size": group_rows, "data_page_size": page_bytes, "max_rows_per_page": rows}
            pyarrow.parquet.write_table(table, file, use_dictionary=False, **layout)
            self.bucket.objects["in/pages.parquet"] = file.getvalue()
            for relation in (f"read_parquet('{url}')", "s"):
                self.bucket.fetched.clear()
                self.assertEqual(self.db.run(f"SELECT {checks} FROM {relation}"), expected)
                self.assertLess(sum(self.bucket.fetched), 1.2 * file.tell(), layout)
                self.assertLess(len(self.bucket.fetched), 25, layout)
        self.bucket.fetched.clear()
        self.assertEqual(self.db.run(f"SELECT max(c7) FROM read_parquet('{url}')"), str(rows + 6))
        self.assertLess(sum(self.bucket.fetched), file.tell() / 20)
        del self.bucket.objects["in/pages.parquet"]

    def test_invalid_definitions(self):
        refused = {
            self.define(path="../../x"): "42501 .* outside of file_root",
            self.define(path=f"s3://{NAME}/other/*"): "42501",
            self.define(path="[a"): "22023 invalid pattern",
            self.define(path=f"s3://{NAME}/in/*", options="tail = true"): "22023 .* not available for a bucket",
            self.define("parquet", options="tail = true"): "22023 .* not available with FORMAT parquet",
            self.define(options="on_modified = 'skip'"): "22023 .* one of pause, reload, ignore",
            self.define(options="max_bytes = 'big'"): '22023 option "max_bytes" must be a size',
            self.define(options="max_bytes = 9, tail = true"): "22023 .* cannot be used together",
            self.define("xlsx (header = 'perhaps')"): '22023 option "header" of FORMAT xlsx',
            self.define(options="encoding = 'ebcdic'"): "22023 unrecognized encoding",
            self.define(settle="-1 s"): '22023 option "settle_time" must be a duration',
            self.define(columns="id int FROM '$.['"): "22023 invalid JSON path",
            self.define("csv (delimiter = 'ab')"): '22023 option "delimiter"',
            self.define("avro (schema = '\"int\"')"): "22023 .* contain their schema",
            self.define("pattern (pattern = '(?<id>.)')"): '22023 the pattern has no group "name"',
            self.define("json (json_schema = '{\"type\": 7}')"): "22023 .* not a valid JSON Schema",
        }
        for statement, error in refused.items():
            with self.subTest(statement):
                self.assertRegex(self.db.error(statement), f"^{error}")

    def test_the_owner_needs_the_privilege_to_read_files(self):
        self.write("a", json_lines(1))
        self.db.run("CREATE ROLE loader; CREATE ROLE viewer; GRANT CREATE ON SCHEMA public TO loader; SET ROLE loader")
        self.assertRegex(self.db.error(self.define()), "^42501 .* pg_read_server_files")
        self.db.run("RESET ROLE; GRANT pg_read_server_files TO loader; SET ROLE loader")
        self.create_pipeline(trigger="ON CHANGE")
        wait_for(self.ids)
        self.db.run("GRANT SELECT ON s TO viewer; SET ROLE viewer")
        self.assertEqual(self.db.run("SELECT id FROM s"), "1")
        self.db.run("RESET ROLE; REVOKE pg_read_server_files FROM loader")
        self.assertRegex(self.wait_for_pause(), "pg_read_server_files")
        self.assertRegex(self.db.error("SELECT id FROM s"), "^42501")
