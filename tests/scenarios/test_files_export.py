"""Parquet and JSON exchanged with DuckDB and pyarrow, in both directions."""

import datetime
import decimal
import io
import json

import duckdb
import pyarrow as pa
import pyarrow.parquet as pq
from harness import SOAK, ServerTest

UUID = "a81bc81b-dead-4e5d-abff-90865d1e13b1"
TABLE = f"""
CREATE TYPE mood AS ENUM ('sad', 'glad');
CREATE TYPE pair AS (x int, y text);
CREATE TABLE t (i int, f float8, price numeric(8,2), n numeric, s varchar(9), b bytea, d date, at timestamptz,
    clock time, span interval, u uuid, j jsonb, m mood, ints int[], moods mood[], ids uuid[], ns numeric[], p pair);
INSERT INTO t VALUES (1, 0.1, 19.99, -1.125, '中"文', '\\x00ff', '2024-03-05', '2024-03-05 10:00:00.5+00', '23:59:59',
    '1 mon 2 days 03:04:05.006', '{UUID}', '{{"a": [1]}}', 'glad', '{{1,NULL}}', '{{sad}}',
    '{{{UUID}}}', '{{1.5}}', (1, 'x'));
INSERT INTO t (i) VALUES (2)
"""
FLAT = "i, f, price, n, s, b, d, at, clock, span, u, j, m, ints, moods, ids, ns"


class Exchange(ServerTest):
    def path(self, name):
        return str(self.server.files / name)

    def copy_out(self, sql):
        with self.db.raw.cursor() as cursor:
            with cursor.copy(sql) as copy:
                data = b"".join(bytes(chunk) for chunk in copy)
            return data, cursor.rowcount

    def upload(self, table, data, kind):
        status, answer = self.server.http(f"/api/v1/tables/{self.tenant}/{table}?format={kind}", "PUT", data)
        self.assertEqual(status, 200, answer)

    def types(self, call):
        return self.db.run(f"SELECT string_agg(data_type, ', ') FROM sys.detect('{call}')")


class Export(Exchange):
    def test_parquet_types(self):
        self.db.run(TABLE)
        self.db.run("COPY t TO 't.parquet' (FORMAT parquet)")
        self.assertEqual(self.db.notices, [])
        relation = duckdb.sql(f"FROM '{self.path('t.parquet')}'")
        self.assertEqual(
            "; ".join(map(str, relation.types)),
            "INTEGER; DOUBLE; DECIMAL(8,2); DECIMAL(38,3); VARCHAR; BLOB; DATE; TIMESTAMP WITH TIME ZONE; TIME; "
            "INTERVAL; UUID; JSON; VARCHAR; INTEGER[]; VARCHAR[]; UUID[]; DECIMAL(38,1)[]; JSON",
        )
        self.assertEqual(
            relation.select("n::text, span::text, u::text, j->>'$.a[0]', m, p->>'y'").fetchall(),
            [
                ("-1.125", "1 month 2 days 03:04:05.006", UUID, "1", "glad", "x"),
                (None,) * 6,
            ],
        )
        row = pq.read_table(self.path("t.parquet")).drop_columns(["at"]).to_pylist()[0]
        self.assertEqual(
            (row["n"], str(row["u"]), row["moods"], row["ints"], row["d"]),
            (
                decimal.Decimal("-1.125"),
                UUID,
                ["sad"],
                [1, None],
                datetime.date(2024, 3, 5),
            ),
        )
        self.assertEqual(
            self.db.run(f"SELECT {FLAT} FROM read_parquet('t.parquet')"),
            self.db.run(f"SELECT {FLAT} FROM t"),
        )

    def test_export_and_upload(self):
        self.db.run(TABLE)
        self.db.run(f"CREATE TABLE back AS SELECT {FLAT} FROM t")
        for kind in ("parquet", "json"):
            data, count = self.copy_out(f"COPY (SELECT {FLAT} FROM t) TO STDOUT (FORMAT {kind})")
            self.assertEqual(count, 2)
            self.db.run("DELETE FROM back")
            self.upload("back", data, kind)
            self.assertEqual(self.db.run("TABLE back"), self.db.run(f"SELECT {FLAT} FROM t"))

    def test_values_beyond_the_types_of_parquet(self):
        values = "interval '-1 day' AS span, 'NaN'::numeric AS n, '-infinity'::date AS d, 'infinity'::timestamp AS at"
        self.db.run(f"COPY (SELECT {values}, ARRAY[[1, 2]] AS grid) TO 'odd.parquet' (FORMAT parquet)")
        self.assertEqual(
            len([notice for notice in self.db.notices if "is written as text" in notice]),
            2,
        )
        self.assertEqual(
            self.db.run("SELECT * FROM read_parquet('odd.parquet')"),
            "-1 days|NaN|-infinity|infinity|[[1, 2]]",
        )
        self.assertEqual(
            duckdb.sql(f"SELECT d::text, \"at\"::text FROM '{self.path('odd.parquet')}'").fetchall(),
            [("-infinity", "infinity")],
        )

    def test_json(self):
        query = (
            "SELECT n, E'a\\n' AS s, E'{\"k\":\\n1}'::json AS j, date '2024-03-05' AS d FROM generate_series(1, 2) n"
        )
        self.db.run("SET DateStyle = German")
        rows = [{"n": n, "s": "a\n", "j": {"k": 1}, "d": "2024-03-05"} for n in (1, 2)]
        data, count = self.copy_out(f"COPY ({query}) TO STDOUT (FORMAT json)")
        self.assertEqual(([json.loads(line) for line in data.splitlines()], count), (rows, 2))
        data, count = self.copy_out(f"COPY ({query}) TO STDOUT (FORMAT json, FORCE_ARRAY)")
        self.assertEqual((json.loads(data), count), (rows, 2))
        self.db.run(f"COPY ({query}) TO 'q.jsonl' (FORMAT json)")
        self.assertEqual(self.types("q.jsonl"), "bigint, text, jsonb, date")

    def test_no_rows(self):
        query = "COPY (SELECT 1 AS a, 1.5::numeric AS n WHERE false) TO STDOUT"
        self.assertEqual(self.copy_out(f"{query} (FORMAT json)"), (b"", 0))
        self.assertEqual(self.copy_out(f"{query} (FORMAT json, FORCE_ARRAY)"), (b"[]\n", 0))
        data, count = self.copy_out(f"{query} (FORMAT parquet)")
        self.assertEqual((pq.read_table(io.BytesIO(data)).shape, count), ((0, 2), 0))

    def test_streams_within_the_memory_limit(self):
        count = 2_000_000 if SOAK else 120_000
        self.db.run("SET statement_memory_limit = '16MB'")
        query = f"SELECT n, repeat(md5(n::text), 6) AS s FROM generate_series(1, {count}) n"
        self.db.run(f"COPY ({query}) TO 'big.parquet' (FORMAT parquet)")
        self.assertGreater(pq.ParquetFile(self.path("big.parquet")).num_row_groups, 1)
        self.db.run(f"COPY ({query}) TO 'big.json' (FORMAT json)")
        for name in ("big.parquet", "big.json"):
            self.assertEqual(
                duckdb.sql(f"SELECT sum(n) FROM '{self.path(name)}'").fetchall(),
                [(count * (count + 1) // 2,)],
            )

    def test_late_value_that_does_not_fit(self):
        self.db.run("SET statement_memory_limit = '16MB'")
        query = "SELECT repeat('x', 99), (50000 - n) * interval '1 s' AS v FROM generate_series(1, 50001) n"
        self.assertIn("22003", self.db.error(f"COPY ({query}) TO 'late.parquet' (FORMAT parquet)"))
        self.assertFalse((self.server.files / "late.parquet").exists())

    def test_errors(self):
        self.db.run("CREATE TABLE e (a int)")
        for sql, message in (
            ("COPY e TO 'e.json' (FORMAT json, HEADER)", '0A000 COPY option "header"'),
            ("COPY e TO 'e.json' (FORMAT json, FORMAT json)", "42601"),
            ("COPY (SELECT 1, 2) TO 'e.json' (FORMAT json)", "42701"),
            ("COPY e FROM 'e.parquet' (FORMAT parquet)", "read_parquet"),
        ):
            self.assertIn(message, self.db.error(sql))

    def test_notices(self):
        for target, hint in (
            ("'w.parquet'", "(FORMAT parquet)"),
            ("'w.CSV'", "(FORMAT csv)"),
            ("'w.jsonl' (FORMAT csv)", "(FORMAT json)"),
            ("'w.xlsx' (FORMAT csv)", "FORMAT xlsx"),
            ("'w.csv.gz' (FORMAT csv)", "compress"),
        ):
            self.db.run(f"COPY (SELECT 1) TO {target}")
            self.assertIn(hint, self.db.notices[0])
        for target in (
            "'w.txt'",
            "'w'",
            "'w.csv' (FORMAT csv)",
            "'w.csv' (DELIMITER ',')",
            "'w.ndjson' (FORMAT json)",
        ):
            self.db.run(f"COPY (SELECT 1) TO {target}")
            self.assertEqual(self.db.notices, [])
        chart = "COPY (SELECT n, n * 2 AS m FROM generate_series(1, 3) n VISUALISE DRAW line) TO STDOUT"
        self.copy_out(chart)
        self.assertIn("(FORMAT png)", self.db.notices.pop())
        self.assertTrue(self.copy_out(f"{chart} (FORMAT png)")[0].startswith(b"\x89PNG"))
        self.assertEqual(self.db.notices, [])


class Import(Exchange):
    def test_int96(self):
        moments = [
            datetime.datetime(9999, 12, 31),
            datetime.datetime(1500, 1, 2, 3, 4, 5, 6),
        ]
        table = pa.table(
            {
                "at": pa.array(moments, pa.timestamp("us")),
                "ats": [[moment] for moment in moments],
            }
        )
        for store_schema in (True, False):
            pq.write_table(
                table,
                self.path("s.parquet"),
                use_deprecated_int96_timestamps=True,
                store_schema=store_schema,
            )
            self.assertEqual(
                self.db.run("SELECT at, at = ats[1] FROM read_parquet('s.parquet')"),
                "9999-12-31 00:00:00|t\n1500-01-02 03:04:05.000006|t",
            )

    def test_types_that_differ_between_files(self):
        for first, second, ty in (
            (pa.array([9], pa.int32()), pa.array([10], pa.int64()), "bigint"),
            (
                pa.array([9], pa.decimal128(5, 2)),
                pa.array([10], pa.decimal128(12, 0)),
                "numeric",
            ),
            (pa.array([9], pa.int16()), pa.array([10], pa.decimal128(4, 1)), "numeric"),
            (
                pa.array([9], pa.float32()),
                pa.array([10], pa.int64()),
                "double precision",
            ),
            (pa.nulls(1), pa.array([9, 10], pa.int32()), "integer"),
            (pa.array([9, 10], pa.int32()), pa.array([None], pa.string()), "integer"),
        ):
            pq.write_table(pa.table({"v": first}), self.path("w1.parquet"))
            pq.write_table(pa.table({"v": second}), self.path("w2.parquet"))
            query = "SELECT max(v) = 10, min(v) = 9, pg_typeof(max(v)) FROM read_parquet('w?.parquet')"
            self.assertEqual((self.db.run(query), self.db.notices), (f"t|t|{ty}", []))
        pq.write_table(pa.table({"v": ["x"]}), self.path("w2.parquet"))
        self.assertEqual(
            self.db.run("SELECT v FROM read_parquet('w?.parquet') ORDER BY v"),
            "10\n9\nx",
        )
        self.assertIn("differs between files", self.db.notices[0])

    def test_annotated_types(self):
        duckdb.sql(
            f"""COPY (SELECT '{UUID}'::uuid AS u, '{{"a":1}}'::json AS j, INTERVAL '14 months 3 days 4 seconds' AS span,
            'infinity'::date AS d, '-infinity'::date AS e, '-infinity'::timestamp AS t) TO '{self.path("d.parquet")}'"""
        )
        row = f'{UUID}|{{"a": 1}}|1 year 2 mons 3 days 00:00:04|infinity|-infinity|-infinity'
        self.assertEqual(
            self.types("d.parquet"),
            "uuid, jsonb, interval, date, date, timestamp without time zone",
        )
        self.db.run("CREATE TABLE d (u uuid, j jsonb, span interval, d date, e date, t timestamp)")
        self.db.run("INSERT INTO d SELECT * FROM read_parquet('d.parquet')")
        self.upload("d", (self.server.files / "d.parquet").read_bytes(), "parquet")
        self.assertEqual(self.db.run("TABLE d"), f"{row}\n{row}")
        pq.write_table(
            pa.table({"v": pa.array([-90_000_001_000], pa.duration("ns"))}),
            self.path("p.parquet"),
        )
        self.assertEqual(self.db.run("SELECT v FROM read_parquet('p.parquet')"), "-00:01:30.000001")
