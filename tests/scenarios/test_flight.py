"""Arrow Flight SQL: queries, parameters, ingestion, metadata, logins, and calls through another node."""

import contextlib
import unittest
from datetime import UTC, date, datetime, time, timedelta, timezone
from decimal import Decimal

import pyarrow as pa
import pyarrow.flight
from cluster import Cluster, ClusterTest, wait_until
from flight import Raw, connect, describe, fetch, find_code
from harness import Server, ServerTest, wait_for

ENDLESS = "SELECT n, repeat('x', 100) AS pad FROM generate_series(1, 10000000000) n"
FAILS_LATE = "SELECT 1 / (n - 30000) AS q FROM generate_series(1, 30000) n"


def count_sessions(db):
    return int(db.run("SELECT count(*) FROM pg_stat_activity WHERE datname = current_database()")) - 1


def check_hang_up(raw, db):
    """A client that gives up ends its statement, and commits no part of an ingestion."""
    reader = raw.open(raw.plan(ENDLESS))
    assert reader.read_chunk().data["n"][0].as_py() == 1
    reader.cancel()
    wait_for(lambda: count_sessions(db) == 0)
    db.run("CREATE TABLE marks (n bigint)")
    try:
        raw.plan("INSERT INTO marks VALUES (1); SELECT pg_sleep(600)", timeout=1)
        raise AssertionError("no timeout")
    except pyarrow.flight.FlightTimedOutError:
        wait_for(lambda: count_sessions(db) == 0)
    rows = pa.table({"n": [2, 3]})
    writer, acknowledgements = raw.start_append("marks", rows.schema, timeout=1)
    with contextlib.suppress(pyarrow.flight.FlightError), writer:
        writer.write_table(rows)
        # It returns only when the deadline has cancelled the call.
        acknowledgements.read()
    wait_for(lambda: count_sessions(db) == 0)
    assert db.run("SELECT count(*) FROM marks") == "0"


class Flight(ServerTest):
    @classmethod
    def settings(cls):
        return {"flight_listen": "127.0.0.1:0", "tls": "on", "http_upload_max": "4MiB"}

    def setUp(self):
        super().setUp()
        self.client = self.enterContext(connect(self.server, self.tenant))

    def open_raw(self, *login):
        raw = Raw(self.server, self.tenant, *login)
        self.addCleanup(raw.close)
        return raw

    def refuse(self, sql, *parameters):
        return find_code(lambda: fetch(self.client, sql, *parameters))

    def test_aggregates_can_be_numbers(self):
        sql = "SELECT sum(n), avg(n), max(n) FILTER (WHERE n > 5) FROM unnest('{0.5,0.5,1}'::numeric(12,2)[]) n"
        for setting, expected in [
            ("text", ["2.00", "0.66666666666666666667", None]),
            ("float8", [2.0, 2 / 3, None]),
            ("decimal", [Decimal(2), Decimal("0.666666667"), None]),
        ]:
            self.db.run(f"ALTER TENANT {self.tenant} SET arrow_numeric = {setting}")
            self.assertEqual([column[0].as_py() for column in fetch(self.client, sql).columns], expected)
        self.assertEqual([self.refuse(f"SELECT '{text}'::numeric") for text in ("NaN", "1e30")], ["22003"] * 2)

    def ingest(self, table, rows, **options):
        with self.client.cursor() as cursor:
            return cursor.adbc_ingest(table, rows, **options)

    def test_types(self):
        self.db.run("CREATE TYPE mood AS ENUM ('sad', 'glad')")
        cases = [
            ("1::smallint", pa.int16(), 1),
            ("9007199254740993", pa.int64(), 9007199254740993),
            ("1.50::numeric(5, 2)", pa.decimal128(5, 2), Decimal("1.50")),
            ("1.50::numeric", pa.string(), "1.50"),
            ("'glad'::mood", pa.string(), "glad"),
            ("'华东'", pa.string(), "华东"),
            ("NULL::int", pa.int32(), None),
            ("'\\x00ff'::bytea", pa.binary(), b"\x00\xff"),
            ("date '2025-01-31'", pa.date32(), date(2025, 1, 31)),
            ("'{\"a\": 1}'::jsonb", pa.string(), '{"a": 1}'),
        ]
        table = fetch(self.client, "SELECT " + ", ".join(sql for sql, _, _ in cases))
        self.assertEqual([(c.type, c[0].as_py()) for c in table.columns], [case[1:] for case in cases])
        arrays = fetch(self.client, "SELECT ARRAY[1, NULL] AS a, ARRAY[[1], [2]] AS b").to_pylist()
        self.assertEqual(arrays, [{"a": [1, None], "b": [[1], [2]]}])
        self.assertEqual(fetch(self.client, "SELECT 1 AS n WHERE false").schema, pa.schema({"n": pa.int32()}))
        with self.client.cursor() as cursor:
            self.assertEqual(cursor.adbc_execute_schema("SELECT 1 / 0 AS n"), pa.schema({"n": pa.int32()}))

    def test_large_results(self):
        table = fetch(self.client, "SELECT n, repeat('x', 400) AS pad FROM generate_series(1, 50000) n")
        self.assertTrue(table["n"].to_pylist() == list(range(1, 50001)))
        self.assertEqual(
            fetch(self.client, "SELECT repeat('x', 1000000) || n FROM generate_series(1, 20) n").num_rows, 20
        )
        self.assertEqual(self.refuse(FAILS_LATE), "22012")
        check_hang_up(self.open_raw(), self.db)

    def test_parameters(self):
        values = {
            "bigint": 2**62,
            "float8": 0.1 + 0.2,
            "text": "'; 华东 --",
            "boolean": True,
            "bytea": b"\x00\xff",
            "date": date(2025, 1, 31),
            "time": time(1, 2, 3, 4),
            "timestamptz": datetime(2025, 1, 31, 1, 2, 3, 4, UTC),
            "numeric(30, 5)": Decimal("1234567890123456789012.34567"),
            "text[]": ['a"', None, "NULL"],
            "int": None,
        }
        sql = "SELECT " + ", ".join(f"${n}::{name} AS c{n}" for n, name in enumerate(values, 1))
        self.assertEqual(list(fetch(self.client, sql, *values.values()).to_pylist()[0].values()), list(values.values()))
        self.assertEqual(
            fetch(self.client, "SELECT $1::interval::text", timedelta(seconds=90))[0][0].as_py(), "00:01:30"
        )
        self.assertEqual(fetch(self.client, "SELECT $1::jsonb ->> 'a'", '{"a": "b"}')[0][0].as_py(), "b")
        self.assertEqual(self.refuse("SELECT $1::int", "x"), "22P02")
        self.assertEqual(self.refuse("SELECT $1::int"), "08P01")
        self.assertEqual(self.refuse("SELECT $1::text", "a\0"), "22021")
        self.assertEqual(self.refuse("SELECT $1::jsonb", pa.scalar({"a": 1})), "0A000")

    def test_parameters_keep_their_types(self):
        self.db.run("CREATE TABLE t AS SELECT date '2024-01-02' AS day, 2 AS qty, '7' AS code")
        noon = datetime.fromisoformat("2024-01-02 12:00")
        for expression, values, expected in [
            ("day >= $1", [noon], "false"),
            ("day = ANY ($1)", [[noon]], "false"),
            ("greatest($1, $2)", [9, 10], "10"),
            ("$1 < $2", [9, 10], "true"),
            ("md5($1) = md5('ab')", [b"ab"], "true"),
            ("qty * $1", [Decimal("1.19")], "2.38"),
            ("qty * $1", [10**10], "20000000000"),
            ("day - $1", [timedelta(seconds=-5.5)], "2024-01-02 00:00:05.5"),
            ("date_trunc('day', $1)", [noon], "2024-01-02 00:00:00"),
            # These have no form for a bigint or a date, so the statement decides.
            ("substr('abc', $1) || (day >= $2)", [2, noon], "bcfalse"),
            ("round(1.25, $1)", [1], "1.3"),
            ("code = $1 OR code = $2", [7, noon.date()], "true"),
        ]:
            with self.subTest(expression):
                self.assertEqual(
                    fetch(self.client, f"SELECT ({expression})::text FROM t", *values)[0][0].as_py(), expected
                )
        with self.client.cursor() as cursor:
            cursor.executemany("DELETE FROM t WHERE day >= $1 AND code = $2", [(noon, 7)])
            self.assertEqual(cursor.rowcount, 0)

    def test_any_nan_is_stored_as_the_one_nan(self):
        self.ingest("t", pa.table({"x": [float("nan"), -float("nan")]}))
        self.assertEqual(self.db.run("SELECT count(*) FROM t WHERE x = 'NaN' AND x > 0"), "2")

    def test_writes(self):
        with self.client.cursor() as cursor:
            # Nothing is fetched.
            cursor.execute("CREATE TABLE t (id int PRIMARY KEY, name text); INSERT INTO t VALUES (1, 'a')")
            cursor.executemany("INSERT INTO t VALUES ($1, $2)", [(2, "b"), (3, None)])
            self.assertEqual(cursor.rowcount, 2)
            twice = [(4, "d"), (1, "again")]
            self.assertEqual(find_code(lambda: cursor.executemany("INSERT INTO t VALUES ($1, $2)", twice)), "23505")
        self.assertEqual(self.db.run("SELECT * FROM t ORDER BY 1"), "1|a\n2|b\n3|")
        raw = self.open_raw()
        info = raw.plan("UPDATE t SET id = id + 10 WHERE name = 'a' RETURNING id")
        for _ in range(2):
            self.assertEqual(raw.open(info).read_all().to_pylist(), [{"id": 11}])
        self.assertEqual(self.refuse("DELETE FROM t RETURNING repeat('x', 1000000)"), "54000")
        self.assertEqual(self.refuse("DELETE FROM t; SELECT 1 / 0"), "22012")
        self.assertEqual(self.refuse("BEGIN"), "2D000")
        self.assertEqual(self.db.run("SELECT id FROM t ORDER BY 1"), "2\n3\n11")

    def test_ingestion(self):
        at = pa.array([datetime(2025, 1, 1, tzinfo=UTC), None], pa.timestamp("ns", "UTC"))
        rows = pa.table(
            {"id": [1, 2], "地区": pa.array(["华东", None]).dictionary_encode(), "at": at, "tags": [[1], []]}
        )
        self.assertEqual(self.ingest("订单", rows), 2)
        self.assertEqual(self.db.run('SELECT * FROM "订单" ORDER BY 1'), "1|华东|2025-01-01 00:00:00+00|{1}\n2|||{}")
        self.assertEqual(find_code(lambda: self.ingest("订单", rows)), "42P07")
        self.assertEqual(find_code(lambda: self.ingest("missing", rows, mode="append")), "42P01")
        self.assertEqual(self.ingest("订单", rows.select(["id"]), mode="create_append"), 2)
        self.assertEqual(self.db.run('SELECT count(*) FROM "订单"'), "4")
        self.assertEqual(self.ingest("订单", pa.table({"other": [1.5]}), mode="replace"), 1)

        failures = {
            "0A000": pa.table({"s": [{"a": 1}]}),
            "22021": pa.table({"s": ["a\0"]}),
            "54000": pa.table({"s": ["x" * 1000] * 5000}),
        }
        for code, failing in failures.items():
            self.assertEqual(find_code(lambda rows=failing: self.ingest("订单", rows, mode="replace")), code)
        self.assertEqual(self.db.run('TABLE "订单"'), "1.5")

        self.db.run("CREATE SCHEMA s; CREATE TABLE s.keyed (id int PRIMARY KEY)")
        batches = pa.Table.from_batches([pa.record_batch({"id": ids}) for ids in ([1, 2], [3, 1])])
        self.assertEqual(find_code(lambda: self.ingest("keyed", batches, mode="append", db_schema_name="s")), "23505")
        self.assertEqual(self.db.run("SELECT count(*) FROM s.keyed"), "0")

    def test_categories_of_polars_are_ingested(self):
        labels = pa.DictionaryArray.from_arrays(
            pa.array([1, None], pa.uint32()), pa.array(["a", "华东"], pa.string_view())
        )
        self.ingest("t", pa.table({"label": labels, "labels": pa.LargeListArray.from_arrays([0, 2, 2], labels)}))
        self.assertEqual(self.db.run("SELECT * FROM t ORDER BY 1"), "华东|{华东,NULL}\n|{}")

    def test_parameters_and_ingestion_store_the_same(self):
        self.db.run("CREATE TABLE t (day date, n int, id uuid, span interval, doc jsonb)")
        rows = pa.table(
            {
                "day": [datetime(2024, 1, 1, tzinfo=timezone(timedelta(hours=8)))],
                "n": [1.0],
                "id": pa.array([bytes(15) + b"\x01"], pa.uuid()),
                "span": [pa.MonthDayNano([-1, 2, -3000])],
                "doc": pa.array(['{"a":1}'], pa.json_()),
            }
        )
        self.ingest("t", rows, mode="append")
        with self.client.cursor() as cursor:
            cursor.executemany("INSERT INTO t VALUES ($1, $2, $3, $4, $5)", rows)
        row = '2023-12-31|1|00000000-0000-0000-0000-000000000001|-1 mons +2 days -00:00:00.000003|{"a": 1}'
        self.assertEqual(self.db.run("TABLE t"), f"{row}\n{row}")
        self.ingest("created", rows)
        self.assertEqual(self.db.run("SELECT pg_typeof(id), pg_typeof(doc) FROM created"), "uuid|jsonb")

    def test_small_messages_cannot_expand_without_bound(self):
        self.db.run("CREATE TABLE t (v text)")
        repeated = pa.DictionaryArray.from_arrays(pa.repeat(pa.scalar(0, pa.int8()), 100_000), ["x" * 1_000_000])
        compressed = {"write_options": pa.ipc.IpcWriteOptions(compression="zstd")}
        raw = self.open_raw()

        def append(values, **options):
            batch = pa.record_batch({"v": values})
            with raw.start_append("t", batch.schema, **options)[0] as writer:
                writer.write_batch(batch)

        self.assertEqual(find_code(lambda: append(repeated)), "54000")
        self.assertEqual(find_code(lambda: append(pa.nulls(20_000_000))), "54000")
        self.assertEqual(find_code(lambda: append(pa.array(["x"]), **compressed)), "0A000")
        append(pa.array(["x"]))
        self.assertEqual(self.db.run("TABLE t"), "x")

    def test_metadata(self):
        self.db.run(
            """CREATE TABLE shops (region text, id int, PRIMARY KEY (id, region));
            CREATE TABLE sales (r text, s int, amount numeric(9, 2) NOT NULL,
                FOREIGN KEY (s, r) REFERENCES shops (id, region) ON DELETE CASCADE);
            CREATE VIEW v AS SELECT 1 AS n; CREATE ROLE clerk LOGIN; GRANT SELECT ON v TO clerk"""
        )
        self.assertEqual(self.client.adbc_get_info()["vendor_name"], "Sightline")
        self.assertIn("TABLE", self.client.adbc_get_table_types())
        expected = [("r", pa.string()), ("s", pa.int32()), pa.field("amount", pa.decimal128(9, 2), nullable=False)]
        self.assertEqual(self.client.adbc_get_table_schema("sales"), pa.schema(expected))

        def list_tables(client):
            [catalog] = client.adbc_get_objects(db_schema_filter="public").read_all().to_pylist()
            [schema] = catalog["catalog_db_schemas"]
            self.assertEqual(catalog["catalog_name"], self.tenant)
            return [(t["table_name"], t["table_type"], len(t["table_columns"])) for t in schema["db_schema_tables"]]

        self.assertEqual(list_tables(self.client), [("sales", "TABLE", 3), ("shops", "TABLE", 2), ("v", "VIEW", 1)])
        with connect(self.server, self.tenant, "clerk", "any") as clerk:
            self.assertEqual(list_tables(clerk), [("v", "VIEW", 1)])

        raw = self.open_raw()
        key = raw.command("CommandGetPrimaryKeys", {3: "shops"})
        self.assertEqual([(row["column_name"], row["key_sequence"]) for row in key], [("id", 1), ("region", 2)])
        for command, fields in {
            "CommandGetImportedKeys": {2: "public", 3: "sales"},
            "CommandGetExportedKeys": {3: "shops"},
            "CommandGetCrossReference": {3: "shops", 6: "sales"},
        }.items():
            names = ("pk_column_name", "fk_column_name", "update_rule", "delete_rule")
            found = [tuple(row[name] for name in names) for row in raw.command(command, fields)]
            self.assertEqual(found, [("id", "s", 3, 0), ("region", "r", 3, 0)])
        self.assertEqual(raw.command("CommandGetImportedKeys", {3: "shops"}), [])

    def test_tickets_belong_to_their_role(self):
        self.db.run(
            "CREATE TABLE t AS SELECT 1 AS n; CREATE ROLE a LOGIN; CREATE ROLE b LOGIN; GRANT SELECT ON t TO a, b"
        )
        a, b = self.open_raw("a"), self.open_raw("b")
        info = a.plan("SELECT n, 'marker' FROM t")
        self.assertNotIn(b"marker", info.endpoints[0].ticket.ticket)
        self.assertEqual(a.open(info).read_all().num_rows, 1)
        self.assertEqual(find_code(lambda: b.open(info).read_all()), "26000")
        self.db.run("REVOKE SELECT ON t FROM a")
        self.assertEqual(find_code(lambda: a.open(info).read_all()), "42501")

    def test_bad_calls(self):
        raw = self.open_raw()
        calls = {
            "08P01": lambda: raw.client.do_get(pyarrow.flight.Ticket(b"\xff"), raw.options()).read_all(),
            "0A000": lambda: raw.client.get_flight_info(describe("CommandGetXdbcTypeInfo", {}), raw.options()),
            "42601": lambda: raw.plan("SELEC 1"),
            "3D000": lambda: fetch(self.enterContext(connect(self.server, "没有")), "SELECT 1"),
        }
        self.assertEqual({code: find_code(call) for code, call in calls.items()}, {code: code for code in calls})
        self.assertEqual(find_code(lambda: list(raw.client.list_flights(options=raw.options()))), "0A000")
        metrics = self.server.http("/metrics")[1].decode()
        self.assertIn('route="/arrow.flight.protocol.FlightService/DoGet",method="POST",status="400"', metrics)


class Logins(unittest.TestCase):
    def test_passwords_keys_and_tls(self):
        server = Server(flight_listen="127.0.0.1:0", tls="on")
        self.addCleanup(server.close)
        admin = server.connect()
        self.addCleanup(admin.close)
        admin.run('CREATE DATABASE "华东"')
        db = server.connect("华东")
        self.addCleanup(db.close)
        db.run("CREATE ROLE app LOGIN PASSWORD 'marker-1'; CREATE TABLE t (n bigint); GRANT ALL ON t TO app")
        keys = {
            scope: db.rows(f"CREATE API KEY {scope}_key FOR ROLE app WITH (scope = '{scope}')")[0][1]
            for scope in ("read", "ingest", "endpoints")
        }
        admin.run("ALTER ROLE sightline PASSWORD 'admin'")

        def run(sql="SELECT current_user::text || current_database()", **login):
            with connect(server, tls=True, **login) as client:
                return fetch(client, sql)[0][0].as_py()

        self.assertEqual(run(tenant="华东", user="app", password="marker-1"), "app华东")
        self.assertEqual(run(token=keys["read"]), "app华东")
        self.assertEqual(find_code(lambda: run(tenant="华东")), "28000")
        self.assertEqual(find_code(lambda: run(tenant="华东", user="app", password="marker-2")), "28P01")
        self.assertEqual(find_code(lambda: run(token="slf_AAAA")), "28000")
        self.assertEqual(find_code(lambda: run(token=keys["endpoints"])), "42501")
        self.assertEqual(find_code(lambda: run("TABLE t", token=keys["ingest"])), "42501")
        for scope in ("ingest", "read"):
            with connect(server, token=keys[scope]) as client, client.cursor() as cursor:

                def append(cursor=cursor):
                    return cursor.adbc_ingest("t", pa.table({"n": [1]}), mode="append")

                self.assertEqual(
                    append() if scope == "ingest" else find_code(append), 1 if scope == "ingest" else "42501"
                )

        with connect(server, "华东", "app", "marker-1") as client:
            self.assertEqual(fetch(client, "TABLE t").num_rows, 1)
            db.run("ALTER ROLE app PASSWORD 'marker-3'")
            self.assertEqual(find_code(lambda: fetch(client, "TABLE t")), "28P01")
        self.assertNotIn("marker", server.log.read_text())


class Relayed(ClusterTest):
    def test_through_a_node_that_is_not_the_home(self):
        cluster = self.enterContext(Cluster(flight_listen="127.0.0.1:0"))
        cluster.balance()
        with cluster.nodes[0].wire() as admin:
            admin.run("CREATE DATABASE acme")
        home = cluster.home("acme")
        first, second = (node for node in cluster.nodes if node is not home)
        db = self.enterContext(home.wire("acme"))
        with connect(first, "acme", "sightline", "any") as client, client.cursor() as cursor:
            self.assertEqual(cursor.adbc_ingest("t", pa.table({"n": range(100_000)})), 100_000)
            self.assertEqual(sum(fetch(client, "SELECT n FROM t WHERE n >= $1", 1)["n"].to_pylist()), 4_999_950_000)
            self.assertEqual(find_code(lambda: fetch(client, FAILS_LATE)), "22012")
            self.assertEqual(find_code(lambda: fetch(client, "TABLE missing")), "42P01")
        raw, other = Raw(first, "acme"), Raw(second, "acme")
        self.addCleanup(raw.close)
        self.addCleanup(other.close)
        info = raw.plan("SELECT count(*) AS n FROM t")
        self.assertEqual(other.open(info).read_all().to_pylist(), [{"n": 100_000}])
        check_hang_up(raw, db)

        # An election may have moved the home since.
        home = cluster.home("acme")
        raw, other = (self.enterContext(contextlib.closing(Raw(node, "acme"))) for node in cluster.others(home))
        reader = raw.open(raw.plan(ENDLESS))
        home.kill()
        with self.assertRaises(pa.ArrowException):
            # Without storing the rows, which have no end if the home is still alive.
            for _ in zip(range(10_000), reader, strict=False):
                pass

        def count_rows():
            try:
                return other.open(info).read_all().to_pylist()
            except pa.ArrowException:
                return None

        self.assertEqual(wait_until(count_rows, "the ticket works at the new home"), [{"n": 100_000}])
