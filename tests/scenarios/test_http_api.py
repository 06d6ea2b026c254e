"""The HTTP API: queries and their formats, rows, resources, limits, and equality with the wire protocol."""

import csv
import gzip
import http.client
import io
import json
import time
import unittest
from datetime import UTC, date, datetime
from decimal import Decimal
from pathlib import Path

import openpyxl
import pyarrow.ipc
import pyarrow.parquet
from api import Api
from cluster import Cluster, ClusterTest
from harness import SOAK, Server, ServerTest, wait_for

# More than 1 MiB, so that the response has begun before the last row fails.
FAILS_LATE = "SELECT repeat('x', 200) AS pad, 1 / (n - 9000) AS q FROM generate_series(1, 9000) n"
ENDLESS = "SELECT n, repeat('x', 100) AS pad FROM generate_series(1, 10000000000) n"


def is_running(db, sql):
    quoted = sql.replace("'", "''")
    return bool(db.run(f"SELECT 1 FROM pg_stat_activity WHERE query = '{quoted}'"))


def check_hang_up(api, db):
    """A client that hangs up ends its statement and its transaction, before and after the response has begun."""
    db.run("CREATE TABLE marks (n integer)")
    for sql in ("SELECT pg_sleep(600)", ENDLESS):
        connection = api.send("POST", "query", {"sql": f"INSERT INTO marks VALUES (1); {sql}"})
        wait_for(lambda sql=sql: is_running(db, sql))
        if sql == ENDLESS:
            with connection.getresponse() as response:
                assert response.read(100).startswith(b'{"columns"')
        connection.close()
        wait_for(lambda sql=sql: not is_running(db, sql))
    assert db.run("SELECT count(*) FROM marks") == "0"


def read_workbook(body):
    names, *rows = openpyxl.load_workbook(io.BytesIO(body)).active.values
    return [dict(zip(names, row, strict=True)) for row in rows]


class Http(ServerTest):
    @classmethod
    def settings(cls):
        return {"http_upload_max": "1MiB"}

    def setUp(self):
        super().setUp()
        self.api = Api(self.server, self.tenant)

    def connect_as(self, role, password="secret"):
        return Api(self.server, self.tenant, login=f"{role}:{password}")

    def create_key(self, role, scope):
        key = self.db.rows(f"CREATE API KEY {scope}_key FOR ROLE {role} WITH (scope = '{scope}')")[0][1]
        return Api(self.server, self.tenant, token=key)

    def test_envelope(self):
        reply = self.api.query("SELECT $1::int + 1 AS n, '华东' AS 地区", 41, headers={"X-Request-Id": "mine"})
        body = dict(reply.json)
        self.assertLess(abs(datetime.fromisoformat(body.pop("timestamp")).timestamp() - time.time()), 600)
        columns = [{"name": "n", "type": "integer"}, {"name": "地区", "type": "text"}]
        rest = {"command": "SELECT", "row_count": 1, "success": True, "request_id": "mine"}
        self.assertEqual(body, {"columns": columns, "data": [{"n": 42, "地区": "华东"}], **rest})
        self.assertEqual(self.api.query("SELECT 1 a, 2 a, 3 a_2").data, [{"a": 1, "a_3": 2, "a_2": 3}])
        self.assertEqual(self.api.query("SELECT 1, 'x'", shape="array").data, [[1, "x"]])
        dropped = self.api.query("DROP TABLE IF EXISTS nothing", headers={"Accept": "text/csv"}).json
        self.assertEqual((dropped["command"], dropped["data"]), ("DROP TABLE", []))
        self.assertIn("does not exist, skipping", dropped["notices"][0]["message"])
        wrong = self.api.query("SELECT 1; SELECT 地区 FROM pg_class")
        self.assertEqual((wrong.refusal, wrong.json["error"]["position"]), ((400, "42703", "sql"), 18))

    def test_values_survive_a_round_trip(self):
        self.db.run(
            """CREATE TYPE mood AS ENUM ('ok', '好'); CREATE TYPE pair AS (a int, b text);
            CREATE TABLE a (id bigint PRIMARY KEY, n numeric, f float8, t text, c char(3), b bytea, d date,
              at timestamptz, i interval, u uuid, j jsonb, l text[], m mood, p pair, ok boolean);
            CREATE TABLE b (LIKE a);
            INSERT INTO a VALUES (9007199254740993, 12345678901234567890.1234567890123450, 'NaN',
              E'"\\\\\\n华东', 'x', '\\x00ff',
              '2026-01-02', '2026-01-02 03:04:05.678+08', '1 day 02:00', gen_random_uuid(), '{"a": [1.10, null]}',
              ARRAY['a,b', NULL, 'NULL', '"', ''], '好', ROW(1, 'x "y"'), true);
            INSERT INTO a (id, j) VALUES (2, '"text"')"""
        )
        expected = [
            json.loads(row, parse_float=Decimal) for (row,) in self.db.rows("SELECT to_json(a) FROM a ORDER BY id")
        ]
        self.assertEqual(self.api.get("tables/a/rows").data, expected)
        lines = self.api.get("tables/a/rows", format="ndjson").body.splitlines()
        self.assertEqual(self.api.post("tables/b/rows", b"[" + b",".join(lines) + b"]").json["row_count"], 2)
        self.assertEqual(self.db.rows("SELECT * FROM b ORDER BY id"), self.db.rows("SELECT * FROM a ORDER BY id"))
        wide = self.api.query("SELECT id, n, ARRAY[id, NULL] AS l, 1 AS i FROM a WHERE id > 2", numbers="string").data
        digits = "9007199254740993"
        self.assertEqual(
            wide, [{"id": digits, "n": "12345678901234567890.1234567890123450", "l": [digits, None], "i": 1}]
        )
        nested = self.api.query("SELECT ARRAY[[1, 2], [3, NULL]] AS m, p FROM a WHERE id > 2", format="arrow").body
        row = {"m": [[1, 2], [3, None]], "p": '{"a":1,"b":"x \\"y\\""}'}
        self.assertEqual(pyarrow.ipc.open_stream(nested).read_all().to_pylist(), [row])
        for name in ("arrow", "parquet"):
            body = self.api.get("tables/a/rows", format=name, order="desc").body
            read = (
                pyarrow.ipc.open_stream(body).read_all()
                if name == "arrow"
                else pyarrow.parquet.read_table(io.BytesIO(body))
            )
            row = read.select(["id", "n", "d", "at", "l", "m", "b"]).to_pylist()[0]
            self.assertEqual(Decimal(row.pop("n")), expected[1]["n"])
            at = datetime(2026, 1, 1, 19, 4, 5, 678000, UTC)
            values = {"d": date(2026, 1, 2), "at": at, "l": expected[1]["l"], "m": "好", "b": b"\0\xff"}
            self.assertEqual(row, {"id": int(digits), **values})

    def test_formats(self):
        sql = "SELECT n, 'row ' || n AS t, n * 1.5 AS x FROM generate_series(1, $1::int) n"
        readers = {
            "application/json": lambda body: json.loads(body)["data"],
            "application/x-ndjson": lambda body: list(map(json.loads, body.splitlines())),
            "text/csv": lambda body: list(csv.DictReader(io.StringIO(body.decode()))),
            "application/vnd.apache.arrow.stream": lambda body: pyarrow.ipc.open_stream(body).read_all().to_pylist(),
            "application/vnd.apache.parquet": lambda body: pyarrow.parquet.read_table(io.BytesIO(body)).to_pylist(),
            "application/vnd.openxmlformats-officedocument.spreadsheetml.sheet": read_workbook,
        }
        for media_type, read in readers.items():
            for count in (0, 40000 if SOAK else 3000):
                with self.subTest(media_type, count=count):
                    reply = self.api.query(sql, count, headers={"Accept": f"text/html, {media_type};q=0.9, */*;q=0.1"})
                    self.assertEqual(reply.headers.get_content_type(), media_type)
                    rows = [(int(row["n"]), row["t"], float(row["x"])) for row in read(reply.body)]
                    self.assertTrue(rows == [(n, f"row {n}", n * 1.5) for n in range(1, count + 1)])
        texts = ["=1+1", " @x", "＋1", "-5", "-x", "a,b", 'q"', "", None]
        reply = self.api.query('SELECT unnest($1::text[]) AS "=t", -1.5 AS n', texts, format="csv")
        cells = ["'=1+1", "' @x", "'＋1", "-5", "'-x", '"a,b"', '"q"""', '""', ""]
        self.assertEqual(reply.body.decode(), "'=t,n\n" + "".join(f"{cell},-1.5\n" for cell in cells))

    def test_a_request_is_one_transaction(self):
        self.db.run("CREATE TABLE t (n integer PRIMARY KEY)")
        insert = {"sql": "INSERT INTO t VALUES ($1)", "params": [1]}
        for last, refusal in [
            (insert, (409, "23505")),
            ({"sql": "SELECT 1 / (n - 1) FROM t"}, (400, "22012")),
            ({"sql": "SELECT $1::int", "params": ["x"]}, (400, "22P02", "statements[1].params[0]")),
            ({"sql": "COMMIT"}, (400, "2D000")),
            ({"sql": "COPY t FROM STDIN"}, (400, "0A000")),
        ]:
            self.assertEqual(self.api.post("query", {"statements": [insert, last]}).refusal[: len(refusal)], refusal)
        late = self.api.query(f"INSERT INTO t VALUES (1); {FAILS_LATE}")
        self.assertEqual((late.status, late.json["success"], late.json["error"]["code"]), (200, False, "22012"))
        self.assertGreater(len(late.json["data"]), 8000)
        for name in ("ndjson", "csv", "arrow"):
            with self.assertRaises(http.client.IncompleteRead):
                self.api.query(FAILS_LATE, format=name)
        self.assertEqual(self.db.run("SELECT count(*) FROM t"), "0")
        self.assertEqual(self.api.post("query", {"statements": [insert, {"sql": "TABLE t"}]}).data, [{"n": 1}])
        streamed = self.api.query("INSERT INTO t VALUES (2); SELECT repeat('x', 1000) FROM generate_series(1, 2000)")
        self.assertEqual((len(streamed.data), self.db.run("SELECT sum(n) FROM t")), (2000, "3"))

    def test_hanging_up_cancels(self):
        check_hang_up(self.api, self.db)

    def test_a_stalled_reader_stops_its_query(self):
        self.db.run("CREATE SEQUENCE progress")
        sql = "SELECT nextval('progress'), repeat('x', 500) FROM generate_series(1, 10000000000)"
        connection = self.api.send("POST", "query", {"sql": sql})
        self.addCleanup(connection.close)
        seen = []

        def has_stopped():
            seen.append(int(self.db.run("SELECT last_value FROM progress")))
            return seen[-1] > 1 and seen[-10:] == seen[-1:] * 10

        wait_for(has_stopped)
        self.assertLess(seen[-1], 500_000)
        self.db.run("SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE query LIKE 'SELECT nextval%'")
        wait_for(lambda: not is_running(self.db, sql))

    def test_the_wire_and_http_agree(self):
        self.db.run(
            """CREATE TABLE orders (id int PRIMARY KEY, region text, phone text, amount int CHECK (amount > 0));
            INSERT INTO orders VALUES (1, 'east', '13800000001', 5), (2, 'west', '13800000002', 6);
            CREATE TABLE hidden (n int); CREATE ROLE ann LOGIN PASSWORD 'secret'; GRANT SELECT, INSERT ON orders TO ann;
            ALTER TABLE orders ENABLE ROW LEVEL SECURITY; CREATE POLICY east ON orders USING (region = 'east');
            CREATE MASKING POLICY hide (v text) RETURNS text AS left(v, 3) || '***';
            ALTER TABLE orders ALTER COLUMN phone SET MASKING POLICY hide"""
        )
        wire, api = self.server.connect(self.tenant, "ann", "secret"), self.connect_as("ann")
        self.addCleanup(wire.close)
        for sql in ("SELECT * FROM orders", "SELECT count(*), current_user FROM orders", "SHOW TimeZone"):
            self.assertEqual([tuple(map(str, row)) for row in api.query(sql, shape="array").data], wire.rows(sql))
        self.assertEqual(api.get("tables/orders/rows", shape="array").data, [[1, "east", "138***", 5]])
        self.assertEqual(
            api.get("tables/orders/rows", filter="phone:13800000001", count="true").json["pagination"]["total"], 0
        )
        insert = "INSERT INTO orders (id, region, amount) VALUES "
        for sql, status, same in [
            ("SELECT * FROM hidden", 403, api.get("tables/hidden/rows")),
            ("SELECT * FROM missing", 404, api.get("tables/missing/rows")),
            ("DELETE FROM orders", 403, api.request("DELETE", "tables/orders/rows", all="true")),
            (insert + "(3, 'west', 1)", 403, api.post("tables/orders/rows", {"id": 3, "region": "west", "amount": 1})),
            (insert + "(1, 'east', 1)", 409, api.post("tables/orders/rows", {"id": 1, "region": "east", "amount": 1})),
            (insert + "(3, 'east', 0)", 400, api.post("tables/orders/rows", {"id": 3, "region": "east", "amount": 0})),
            ("CREATE USER eve", 403, api.post("users", {"name": "eve"})),
            ("CREATE TENANT eve", 403, api.post("/api/v1/tenants", {"name": "eve"}, login_tenant=self.tenant)),
        ]:
            for reply in (api.query(sql), same):
                error = reply.json["error"]
                texts = " | ".join(error[key] for key in ("message", "detail", "hint") if key in error)
                self.assertEqual((reply.status, f"{error['code']} {texts}"), (status, wire.error(sql)))

    def test_credentials(self):
        self.db.run("CREATE TABLE t (n int); CREATE ROLE app LOGIN PASSWORD 'secret'; GRANT ALL ON t TO app")
        for scope, statuses in [
            ("read", (200, 403)),
            ("write", (200, 201)),
            ("ingest", (403, 201)),
            ("endpoints", (403, 403)),
        ]:
            api = self.create_key("app", scope)
            self.assertEqual(
                (api.get("tables/t/rows").status, api.post("tables/t/rows", {"n": 1}).status), statuses, scope
            )
            upload = api.post("tables/t/upload", b"n\n1\n", {"Content-Type": "text/csv"})
            self.assertEqual((upload.status == 200, api.get("openapi.json").status), (statuses[1] == 201, 200), scope)
        self.assertEqual(Api(self.server, self.tenant, token="wrong").query("SELECT 1").refusal[:2], (401, "28000"))
        self.assertEqual(Api(self.server, "nobody").query("SELECT 1").refusal[:2], (404, "3D000"))
        # A password that was accepted a moment ago must not outlive a change.
        app = self.connect_as("app")
        self.assertEqual([app.query("SELECT 1").status for _ in range(2)], [200, 200])
        self.db.run("ALTER ROLE app PASSWORD 'new'")
        self.assertEqual(app.query("SELECT 1").refusal[:2], (401, "28P01"))
        self.assertEqual(self.connect_as("app", "new").query("SELECT 1").status, 200)
        self.db.run("ALTER ROLE app VALID UNTIL '2001-01-01'")
        self.assertEqual(self.connect_as("app", "new").query("SELECT 1").status, 401)
        foreign = self.api.query("DROP TABLE t", headers={"Origin": "https://other.example"})
        self.assertEqual((foreign.refusal[:2], self.db.run("SELECT count(*) FROM t")), ((403, "42501"), "4"))

    def test_quotas(self):
        self.db.run(
            """CREATE ROLE app LOGIN PASSWORD 'secret';
            CREATE QUOTA few FOR '10 years' MAX (queries = 2) LIMIT (request_bytes = 1000) TO ROLE app"""
        )
        app = self.connect_as("app")
        self.assertEqual(app.query("SELECT $1", "x" * 1000).refusal[:2], (413, "53400"))
        replies = [app.query("SELECT 1") for _ in range(3)]
        self.assertEqual([reply.status for reply in replies], [200, 200, 429])
        error = replies[2].json["error"]
        self.assertEqual((error["code"], error["retry_after"]), ("53400", int(replies[2].headers["Retry-After"])))
        self.assertAlmostEqual(
            datetime.fromisoformat(error["reset_at"]).timestamp(), time.time() + error["retry_after"], delta=600
        )

    def test_reading_rows(self):
        self.db.run(
            """CREATE SCHEMA "销售"; CREATE TABLE "销售"."a.b" (name text, id int PRIMARY KEY, "x:y" int, doc json);
            INSERT INTO "销售"."a.b" SELECT 'n' || n % 3, n, nullif(n % 5, 0), '{}' FROM generate_series(250, 1, -1) n;
            CREATE VIEW v AS SELECT doc, name FROM "销售"."a.b" """
        )
        path = 'tables/销售."a.b"/rows'

        def list_ids(**arguments):
            return [row["id"] for row in self.api.get(path, **arguments).data]

        pages = [self.api.get(path, page=page, count="true") for page in (1, 2, 3)]
        self.assertEqual([row["id"] for page in pages for row in page.data], list(range(1, 251)))
        self.assertEqual(
            [(page.json["row_count"], page.json["pagination"]["has_more"]) for page in pages],
            [(100, True), (100, True), (50, False)],
        )
        self.assertEqual(pages[2].json["pagination"], {"page": 3, "limit": 100, "has_more": False, "total": 250})
        self.assertEqual(self.api.get(path, limit=250).json["pagination"], {"page": 1, "limit": 250, "has_more": False})
        self.assertEqual(list_ids(sort="-name", limit=2), [2, 5])
        self.assertEqual(list_ids(sort="name", order="desc", limit=2), [248, 245])
        self.assertEqual(list_ids(filter=["name:n1", "id.le:10", '"x:y".null:false']), [1, 4, 7])
        self.assertEqual(list_ids(filter=["id.in:1,2,3", "name.ilike:N%", "id.ne:2"]), [1, 3])
        self.assertEqual(list_ids(filter="name:' OR '' = '"), [])
        self.assertEqual(self.api.get(path, select="id,name", limit=1, format="csv").body, b"id,name\n1,n1\n")
        self.assertEqual(self.api.get("tables/v/rows", limit=1, page=84).data, [{"doc": {}, "name": "n1"}])
        for arguments, code in [
            ({"limit": 10001}, "22023"),
            ({"page": 0}, "22023"),
            ({"order": "up"}, "22023"),
            ({"offset": 1}, "22023"),
            ({"limit": [1, 2]}, "22023"),
            ({"sort": 'id"; --'}, "42703"),
            ({"select": "nothing"}, "42703"),
            ({"filter": "nothing:1"}, "42703"),
            ({"filter": "id"}, "22023"),
            ({"filter": "id.about:1"}, "22023"),
            ({"filter": "id:x"}, "22P02"),
            ({"filter": "name:\0"}, "22021"),
            ({"filter": b"name.like:\xea%"}, "22021"),
            ({"filter": "name.ne:华东".encode("gbk")}, "22021"),
        ]:
            self.assertEqual(self.api.get(path, **arguments).refusal, (400, code, next(iter(arguments))), arguments)

    def test_pages_return_each_row_once(self):
        self.db.run("""CREATE TYPE pair AS (n int, doc json); CREATE TABLE t AS SELECT n % 3 AS day, to_jsonb(n) AS b,
            to_json(n) AS j, ARRAY[n] AS a, ROW(n, '1')::pair AS p FROM generate_series(1, 300) n;
            CREATE ENDPOINT e AS SELECT day, b FROM t""")
        for path, column in [*(("tables/t/rows", column) for column in "bjap"), ("endpoints/e", "b")]:
            pages = [self.api.get(path, select=f"day,{column}", sort="day", limit=60, page=n) for n in range(1, 6)]
            self.assertEqual(len({str(row) for page in pages for row in page.data}), 300, column)
        self.assertIn("no effect", self.api.get("endpoints/e", order="desc").json["notices"][0]["message"])

    def test_quoted_items_and_whole_numbers(self):
        self.db.run("CREATE TABLE t (n bigint, name text, doc jsonb)")
        names = {1.0: "Portland, OR", 2.0: "Portland", 3.0: 'a "b"', 1e18: "Salem"}
        self.api.post("tables/t/rows", [{"n": n, "name": name, "doc": name} for n, name in names.items()])
        self.assertEqual(self.api.post("tables/t/rows", {"n": 1.5}).status, 400)
        for items, expected in [
            ('name.in:"Portland, OR",Salem', [1, 10**18]),
            ('name.in:Portland,"a ""b"""', [2, 3]),
            ('name.in:a "b"', [3]),
            ('doc.in:"Portland",1', [2]),
        ]:
            self.assertEqual([row["n"] for row in self.api.get("tables/t/rows", filter=items).data], expected, items)

    def test_writing_rows(self):
        self.db.run("CREATE TABLE t (id serial PRIMARY KEY, name varchar(3) NOT NULL DEFAULT 'new', n int)")
        path = "tables/t/rows"
        reply = self.api.post(path, [{"name": "甲", "n": 1}, {"n": None}], returning="id,name")
        self.assertEqual((reply.status, reply.data), (201, [{"id": 1, "name": "甲"}, {"id": 2, "name": "new"}]))
        self.assertEqual(self.api.post(path, {}).json["row_count"], 1)
        self.assertEqual(
            self.api.post(path, [{"id": 1, "n": 5}, {"id": 9, "n": 6}], on_conflict="id").json["row_count"], 2
        )
        self.assertEqual(self.api.post(path, {"id": 1, "n": 7}, resolution="ignore").json["row_count"], 0)
        self.assertEqual(
            self.api.request("PATCH", path, {"n": 8}, filter="id:2", returning="*").data,
            [{"id": 2, "name": "new", "n": 8}],
        )
        self.assertEqual(self.api.request("DELETE", path, filter="n.null:true").json["row_count"], 1)
        for reply, refusal in [
            (self.api.post(path, [{"n": 1}, {"n": "x"}]), (400, "22P02", "rows[1].n")),
            (self.api.post(path, [{"n": 1}, {"name": "long"}]), (400, "22001", "rows[1].name")),
            (self.api.post(path, [{"n": 1}, {"m": 1}]), (400, "42703", "rows[1].m")),
            (self.api.post(path, [{"n": 1}, {"name": None}]), (400, "23502", "name")),
            (self.api.post(path, [{"n": 1}, 2]), (400, "22023", "rows[1]")),
            (self.api.post(path, []), (400, "22023", "body")),
            (self.api.post(path, [{"id": 1, "n": 1}, {"id": 2}], on_conflict="id"), (400, "22023", "rows[1]")),
            (self.api.post(path, [{"n": 1}] * 65536), (413, "54000", "body")),
            (self.api.post(path, {"n": 1}, {"Accept": "image/png"}), (406, "22023", "Accept")),
            (self.api.request("PATCH", path, {"n": 0}), (400, "22023", "filter")),
            (self.api.request("PATCH", path, {"m": 0}, all="true"), (400, "42703", "m")),
            (self.api.request("PATCH", path, {"name": "long"}, all="true"), (400, "22001", None)),
            (self.api.request("DELETE", path), (400, "22023", "filter")),
        ]:
            self.assertEqual(reply.refusal, refusal)
        self.assertEqual(self.db.run("SELECT * FROM t ORDER BY id"), "1|甲|5\n2|new|8\n9|new|6")

    def test_uploads(self):
        path, text = "tables/visits/upload", {"Content-Type": "text/csv"}
        zipped = {**text, "Content-Encoding": "gzip"}
        self.assertEqual(self.api.post(path, "n,city\n1,上海\n".encode(), text, create="true").json["row_count"], 1)
        self.assertEqual(
            self.api.post(path, gzip.compress(b"n,city\n" + b"2,x\n" * 20000), zipped).json["row_count"], 20000
        )
        self.assertEqual(self.api.post(path, gzip.compress(b"2,x\n" * 300000), zipped).refusal, (413, "54000", "body"))
        self.assertEqual(
            self.api.post(path, gzip.compress(b"n,city\n3,x\n")[:-9], zipped).refusal, (400, "22P03", "body")
        )
        self.assertEqual(self.api.post(path, b"n,city\n3,x\nx,y\n", text).refusal[:2], (400, "22P02"))
        self.assertEqual(self.api.post(path, b"x", {"Content-Type": "image/png"}).refusal[:2], (415, "22023"))
        self.assertEqual(self.db.run("SELECT count(*), max(n) FROM visits"), "20001|2")
        plain = self.api.request("PUT", f"/api/v1/tables/{self.tenant}/visits", b"n,city\n3,x\n", text)
        self.assertEqual(plain.body, b'{"rows":1}\n')

    def test_bad_requests(self):
        zipped = {"Content-Encoding": "gzip"}
        self.assertEqual(self.api.post("query", gzip.compress(b'{"sql": "SELECT 1 a"}'), zipped).data, [{"a": 1}])
        nested = b'{"sql": "SELECT $1::json", "params": [%s]}'
        self.assertEqual(self.api.post("query", nested % (b"[" * 62 + b"]" * 62)).status, 200)
        for body, headers, refusal in [
            (b'{"sql": "SELECT 1"', {}, (400, "22P02", "body")),
            (b'{"sql": "\xff"}', {}, (400, "22021", "body")),
            (b'{"sql": "\\u0000"}', {}, (400, "22P05", "body")),
            (b'{"sql": "SELECT 1", "sql": ""}', {}, (400, "22030", "body")),
            (nested % (b"[" * 63 + b"]" * 63), {}, (400, "54001", "body")),
            (nested % (b"0," * 500000 + b"0"), {}, (400, "54000", "body")),
            (gzip.compress(b" " * (17 << 20), 1), zipped, (413, "54000", "body")),
            (b"", {"Content-Length": str(1 << 40)}, (413, "54000", "body")),
            (b"plain", zipped, (400, "22P03", "body")),
            (b"{}", {"Content-Encoding": "br"}, (415, "22023", "Content-Encoding")),
            ({"sql": "SELECT 1"}, {"Content-Type": "text/plain"}, (415, "22023", "Content-Type")),
            ([], {}, (400, "22023", "body")),
            ({}, {}, (400, "22023", "sql")),
            ({"sql": 1}, {}, (400, "22023", "sql")),
            ({"sql": "-- nothing"}, {}, (400, "22023", "sql")),
            ({"sql": "SELECT 1", "parms": []}, {}, (400, "22023", "parms")),
            ({"sql": "SELEC"}, {}, (400, "42601", "sql")),
            ({"sql": "SELECT " + "(" * 1000 + "1" + ")" * 1000}, {}, (400, "54001", "sql")),
            ({"sql": "SELECT 1;" * 1001}, {}, (400, "54000", "sql")),
            ({"sql": "SELECT $1::int"}, {}, (400, "08P01", "params")),
            ({"sql": "SELECT $1::int", "params": [1e30]}, {}, (400, "22P02", "params[0]")),
            ({"sql": "DO $$BEGIN RAISE 'mine'; END$$"}, {}, (400, "P0001", None)),
            ({"sql": "SET statement_timeout = 1; SELECT pg_sleep(60)"}, {}, (408, "57014", None)),
        ]:
            self.assertEqual(self.api.post("query", body, headers).refusal, refusal)
        self.assertEqual(self.api.get("nothing").refusal[0], 404)
        self.assertEqual(self.api.get("tables/%ff/rows").refusal, (400, "22023", "path"))
        wrong = self.api.get("query")
        self.assertEqual((wrong.refusal[0], wrong.headers["Allow"]), (405, "POST"))

    def test_tenants_and_users(self):
        self.assertEqual(self.api.post("/api/v1/tenants", {"name": "客户 A", "connection_limit": 9}).status, 201)
        self.assertEqual(self.api.post("/api/v1/tenants", {"name": "客户 A"}).refusal[:2], (409, "42P04"))
        api, path = Api(self.server, "客户 A"), "/api/v1/tenants/客户 A"
        user = {"name": 'a"; b', "password": "marker-'1", "roles": ["analyst"], "connection_limit": 5}
        self.assertEqual(api.post("users", user).status, 201)
        self.assertEqual(api.post("users", user).refusal[:2], (409, "42710"))
        own = Api(self.server, "客户 A", login="a\"; b:marker-'1")
        self.assertEqual(own.query("SELECT current_user AS u").data, [{"u": 'a"; b'}])
        self.assertEqual([row["name"] for row in own.get("/api/v1/tenants", login_tenant="客户 A").data], ["客户 A"])
        self.assertEqual(own.request("DELETE", path, login_tenant="客户 A").status, 403)
        self.assertEqual(api.request("PUT", 'users/a"; b/roles/tenant_admin').status, 200)
        self.assertEqual(api.request("DELETE", 'users/a"; b/roles/analyst').status, 200)
        self.assertEqual(api.request("PATCH", 'users/a"; b', {"login": False, "password": "marker-2"}).status, 200)
        read = api.get('users/a"; b').data
        self.assertEqual((read["roles"], read["login"], read["connection_limit"]), (["tenant_admin"], False, 5))
        self.assertEqual(api.get("users", filter="connection_limit:5", count="true").data, [read])
        self.assertEqual(api.request("PATCH", path, {"owner": "tenant_admin"}).status, 200)
        self.assertEqual(api.get(path).data["owner"], "tenant_admin")
        self.assertEqual(self.db.run("SELECT datconnlimit FROM pg_database WHERE datname = '客户 A'"), "9")
        self.assertEqual(api.request("DELETE", 'users/a"; b').status, 200)
        self.assertEqual(api.get('users/a"; b').refusal[:2], (404, "42704"))
        self.assertEqual(api.post("users", {"name": "x" * 64}).refusal, (400, "22023", "name"))
        events = "SELECT * FROM sys.audit_log WHERE event_type = 'role'"
        wait_for(lambda: b"DROP ROLE" in api.query(events).body)
        for sql in (events, "SELECT * FROM pg_stat_statements"):
            self.assertNotIn("marker", str(api.query(sql).data))
        self.assertEqual(self.api.request("DELETE", path, force="true").status, 200)
        self.assertEqual(self.api.get(path).refusal[:2], (404, "3D000"))
        self.assertNotIn("marker", self.server.log.read_text())

    def test_alerts(self):
        self.db.run(
            """CREATE ALERT errors EVERY '1 hour' KEYED BY (service)
              AS SELECT unnest(ARRAY['支付', 'it''s']) AS service;
            CREATE ALERT quiet EVERY '1 hour' AS SELECT 1 WHERE false; CREATE ROLE ann LOGIN PASSWORD 'secret'"""
        )
        self.db.run("SELECT wait_run(run_alert('errors'))")
        self.assertEqual([row["name"] for row in self.api.get("alerts", filter="state:firing").data], ["errors"])
        self.assertEqual(self.api.get("alerts/public.errors").data["firing"], 2)

        def list_acknowledged():
            rows = self.api.get("alerts/errors/instances", filter="acked_by.null:false").data
            return [(row["labels"]["service"], row["ack_comment"]) for row in rows]

        body = {"labels": {"service": "it's"}, "duration": "2 hours", "comment": "回滚"}
        self.assertIn(self.connect_as("ann").post("alerts/errors/acknowledge", body).status, (403, 404))
        self.assertEqual(self.api.post("alerts/errors/acknowledge", body).json["row_count"], 1)
        self.assertEqual(list_acknowledged(), [("it's", "回滚")])
        self.assertEqual(self.api.post("alerts/errors/unacknowledge").json["row_count"], 1)
        self.assertEqual(list_acknowledged(), [])
        self.assertEqual(self.api.post("alerts/errors/acknowledge", {"duration": "soon"}).status, 400)
        for reply in (
            self.api.get("alerts/none"),
            self.api.get("alerts/none/instances"),
            self.api.post("alerts/none/acknowledge"),
        ):
            self.assertEqual(reply.refusal[:2], (404, "42704"))

    def test_charts_and_sources(self):
        drawing = {"sql": "SELECT n, n * $1::int AS v FROM generate_series(1, 3) n", "params": [2]}
        picture = self.api.post("charts", {**drawing, "format": "svg", "options": {"title": "营收", "width": 400}})
        self.assertEqual((picture.headers["Content-Type"], "营收" in picture.body.decode()), ("image/svg+xml", True))
        self.assertEqual(self.api.post("charts", {"sql": "DROP TABLE t"}).refusal, (400, "22023", "sql"))
        sql = "SELECT n, n * factor AS v FROM generate_series(1, 2) n -- comment"
        chart = {"sql": sql, "parameters": [{"name": "factor", "type": "int", "default": 3}]}
        self.assertEqual(self.api.request("PUT", "charts/Sales", chart).status, 200)
        path = self.api.get("charts/Sales").data["path"]
        self.assertEqual(self.api.get(path.replace(".png", ".csv")).body, b"n,v\n1,3\n2,6\n")
        chart["parameters"][0]["type"] = "int, other int"
        self.assertEqual(self.api.request("PUT", "charts/Sales", chart).refusal, (400, "22023", "parameters[0].type"))
        self.db.run("CREATE DASHBOARD board AS ROW (\"Sales\"); CREATE SECRET hook AS 'a long shared secret'")
        self.assertEqual(self.api.request("DELETE", "charts/Sales").refusal[:2], (409, "2BP01"))
        self.assertEqual([row["name"] for row in self.api.get("dashboards").data], ["board"])
        self.db.run("DROP DASHBOARD board")
        self.assertEqual((self.api.request("DELETE", "charts/Sales").status, self.api.get("charts").data), (200, []))
        source = {
            "name": "Payments",
            "type": "webhook",
            "options": {"signature": "github", "secret": {"secret": "hook"}},
        }
        self.assertEqual(self.api.post("sources", source).status, 201)
        self.assertEqual(self.api.get("sources").data, [self.api.get("sources/Payments").data])
        self.assertEqual(self.api.get("tables/Payments/rows").data, [])
        self.assertEqual(
            (self.api.request("DELETE", "sources/Payments").status, self.api.get("sources").data), (200, [])
        )

    def test_sources_with_columns_and_their_changes(self):
        for name, n in (("old", 1), ("new", 2)):
            (self.server.files / f"{name}.csv").write_text(f"Unit price;名称\n{n}.5;茶\n")
        columns = [{"name": "price", "type": "numeric(5, 2)", "path": "Unit price"}, {"name": "名称", "type": "text"}]
        source = {"name": "s", "type": "file", "columns": columns, "format": "csv"}
        source |= {"format_options": {"delimiter": ";"}, "options": {"path": "old.csv", "max_bytes": 1}}
        injected = source | {"columns": [{"name": "n", "type": "int, m int"}]}
        self.assertEqual(self.api.post("sources", injected).refusal, (400, "22023", "columns[0].type"))
        self.assertEqual(self.api.post("sources", source | {"format": None}).refusal, (400, "22023", "format_options"))
        self.assertEqual(self.api.post("sources", source).status, 201)
        change = {"options": {"path": "new.csv", "max_bytes": None}, "name": "Prices"}
        self.assertEqual(self.api.request("PATCH", "sources/s", change | {"owner": "nobody"}).refusal[1], "42704")
        self.assertRegex(self.db.error("TABLE s"), "^22P04 .* max_bytes")
        self.assertEqual(self.api.request("PATCH", "sources/s", change).status, 200)
        self.assertEqual(self.db.run('TABLE "Prices"'), "2.50|茶")
        self.assertEqual(self.api.request("PATCH", "sources/Prices", {}).refusal, (400, "22023", "body"))
        self.assertEqual(self.api.request("PATCH", "sources/s", {"name": "t"}).status, 404)

    def test_a_role_cannot_tell_which_other_tenants_exist(self):
        self.db.run("CREATE ROLE boss LOGIN")
        self.db.run(f'ALTER TENANT "{self.tenant}" OWNER TO boss')
        boss = self.server.connect(self.tenant, "boss")
        self.addCleanup(boss.close)
        for sql in (
            "DROP TENANT {}",
            "ALTER TENANT {} RENAME TO x",
            "ALTER TENANT {} OWNER TO boss",
            "ALTER TENANT {} CONNECTION LIMIT 1",
            "ALTER TENANT {} SET TimeZone = 'UTC'",
            "ALTER TENANT {} RESET network_policy",
            "GRANT CONNECT ON DATABASE {} TO boss",
            "COMMENT ON DATABASE {} IS 'x'",
            "CREATE QUOTA q FOR '1 hour' MAX (queries = 1) TO TENANT {}",
            "SELECT has_database_privilege('{}', 'CONNECT')",
        ):
            existing, missing = (boss.error(sql.format(name)).replace(name, "") for name in ("sightline", "absent"))
            self.assertEqual(existing, missing, sql)
            self.assertRegex(existing, "^(3D000|42501)", sql)


@unittest.skipUnless(SOAK, "waits for the grace of a stop")
class Stopping(unittest.TestCase):
    def test_a_stop_ends_running_requests(self):
        server = Server()
        self.addCleanup(server.close)
        connection = Api(server, "sightline").send("POST", "query", {"sql": "SELECT pg_sleep(600)"})
        self.addCleanup(connection.close)
        db = server.connect()
        wait_for(lambda: is_running(db, "SELECT pg_sleep(600)"))
        db.close()
        if Path(server.process.args[0]).name == "sightline":
            server.process.terminate()
        else:
            # The test binary stops at the end of its input.
            server.process.stdin.close()
            server.process.stdin = None
        response = connection.getresponse()
        self.assertEqual((response.status, json.load(response)["error"]["code"]), (503, "57P01"))


@unittest.skipUnless(SOAK, "runs in the soak")
class Relayed(ClusterTest):
    def test_through_a_node_that_is_not_the_home(self):
        cluster = self.enterContext(Cluster())
        cluster.balance()
        for node, name in zip(cluster.nodes, ("a", "b", "acme"), strict=True):
            self.assertEqual(Api(node, name).post("/api/v1/tenants", {"name": name}).status, 201)
        home = cluster.home("acme")
        api, db = Api(cluster.other(home), "acme"), self.enterContext(home.wire("acme"))
        self.assertEqual(api.query("CREATE TABLE t (n int PRIMARY KEY)").status, 200)
        self.assertEqual(api.post("tables/t/rows", [{"n": 1}, {"n": 2}]).status, 201)
        self.assertEqual(api.post("tables/t/upload", b"n\n3\n", {"Content-Type": "text/csv"}).json["row_count"], 1)
        self.assertEqual(api.post("tables/t/rows", {"n": 1}).refusal[:2], (409, "23505"))
        self.assertEqual(api.get("tables/t/rows", shape="array").data, [[1], [2], [3]])
        large = api.query("SELECT n, repeat('x', 100) FROM generate_series(1, 50000) n", shape="array")
        self.assertTrue([n for n, _ in large.data] == list(range(1, 50001)))
        self.assertEqual(api.query(FAILS_LATE).json["error"]["code"], "22012")
        with self.assertRaises(http.client.IncompleteRead):
            api.query(FAILS_LATE, format="csv")
        check_hang_up(api, db)

        # An election may have moved the home since.
        home = cluster.home("acme")
        api = Api(cluster.other(home), "acme")
        connection = api.send("POST", "query", {"sql": ENDLESS})
        self.addCleanup(connection.close)
        response = connection.getresponse()
        home.kill()
        with self.assertRaises(http.client.IncompleteRead):
            # Bounded, because the rows have no end if the home is still alive.
            for _ in range(1000):
                response.read(1 << 20)
        wait_for(lambda: api.get("tables/t/rows").status == 200, 90)
        self.assertEqual(api.get("tables/t/rows", shape="array").data, [[1], [2], [3]])
