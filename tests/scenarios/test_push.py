"""Line protocol, remote write and webhooks, sent by their own clients where there is one."""

import base64
import gzip
import hashlib
import hmac
import json
import socket
import subprocess
import tempfile
import time
import unittest
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from harness import REPOSITORY, SOAK, ServerTest, wait_for
from influxdb_client import HealthService, InfluxDBClient, Point
from influxdb_client.client.write_api import SYNCHRONOUS
from influxdb_client.rest import ApiException
from pushing import (
    REMOTE_WRITE,
    STALE_MARKER,
    WEBHOOK_SECRET,
    create_standard_source,
    encode_series,
    encode_varint,
    post,
    sign_standard,
    write_lines,
    write_samples,
)


def sign(text, secret="s3cret"):
    return hmac.digest(secret.encode(), text.encode(), "sha256")


class Push(ServerTest):
    def write(self, lines, **options):
        return write_lines(self.server, self.tenant, lines, **options)

    def assert_written(self, lines, **options):
        self.assertEqual(self.write(lines, **options), (204, None))

    def assert_refused(self, response, status, code):
        found = response[1].get("sqlstate") or response[1]["error"]["code"]
        self.assertEqual((response[0], found), (status, code), response)

    def assert_rejected(self, lines, codes, **options):
        status, error = self.write(lines, **options)
        self.assertEqual(status, 400, error)
        self.assertEqual({reject["line"]: reject["code"] for reject in error["rejected"]}, codes, error)

    def create_points(self, columns):
        key = "time timestamptz, _series bigint, _nanos smallint, PRIMARY KEY (time, _series, _nanos)"
        self.db.run(f"CREATE TABLE m ({key}, {columns})")

    def create_key(self, definition):
        return self.db.rows(f"CREATE API KEY {definition}")[0][1]

    def deliver(self, body, headers, source="payments"):
        return post(self.server, f"/hooks/{self.tenant}/{source}", body, headers=headers)

    def list_columns(self, table):
        columns = "string_agg(attname || ' ' || format_type(atttypid, atttypmod), ', ' ORDER BY attnum)"
        return self.db.run(f"SELECT {columns} FROM pg_attribute WHERE attrelid = '{table}'::regclass AND attnum > 0")

    def test_influxdb_client_writes_unmodified(self):
        self.db.run("CREATE SCHEMA iot")
        url = f"http://{self.server.host}:{self.server.http_port}"
        client = self.enterContext(InfluxDBClient(url, self.create_key("agent"), org=self.tenant, enable_gzip=True))
        self.assertTrue(client.ping())
        self.assertEqual(HealthService(client.api_client).get_health().status, "pass")
        writer = client.write_api(SYNCHRONOUS)
        point = Point("天气 now").tag("城市", "北京, a=b").field("c", 21.5).field("n", 3).field("ok", True)
        point.field('say "x"', 'a "b"\n\\').time(1_700_000_000_000_000_123)
        writer.write("iot", record=[point, point])
        writer.write("iot", record=point)
        expected = (
            "time timestamp with time zone, _series bigint, _nanos smallint, 城市 text, c double precision, "
            'n bigint, ok boolean, say "x" text'
        )
        self.assertEqual(self.list_columns('iot."天气 now"'), expected)
        rows = self.db.rows('SELECT time, _nanos, 城市, c, n, ok, "say ""x""" FROM iot."天气 now"')
        self.assertEqual(rows, [("2023-11-14 22:13:20+00", "123", "北京, a=b", "21.5", "3", "t", 'a "b"\n\\')])
        with self.assertRaisesRegex(ApiException, "line 2: invalid field value") as raised:
            writer.write("iot", record=["m v=1 1", "m v=x 2"], write_precision="ms")
        self.assertEqual(raised.exception.status, 400)
        self.assertEqual(self.db.run("SELECT time FROM iot.m"), "1970-01-01 00:00:00.001+00")

    def test_a_second_point_merges_wherever_the_first_is(self):
        state = "SELECT host, extract(epoch FROM time)::int, x, y, z FROM m ORDER BY 1, 2"
        self.assert_written("m,host=a,dc=1 x=1,y=1 10\nm,dc=1,host=a y=2 10\nm,host=b x=1 10")
        self.assert_written("m,host=a,dc=1 z=18446744073709551615u 10\nm,host=b x=5 10\nm,host=b x=6 5")
        self.assertEqual(self.db.run(state), "a|10|1|2|18446744073709551615\nb|5|6||\nb|10|5||")
        later = "SELECT to_timestamp(99), _series, 0, host, 7 FROM m WHERE x = 5"
        self.db.run(f"INSERT INTO m (time, _series, _nanos, host, y) {later}")
        self.db.run("OPTIMIZE TABLE m")
        self.assert_written("m,host=b x=8 99")
        self.assert_written("m,host=a,dc=1 x=9 10")
        self.assertEqual(self.db.run(state), "a|10|9|2|18446744073709551615\nb|5|6||\nb|10|5||\nb|99|8|7|")
        self.assert_written("n v=1 1001\nn v=2 1002", precision="ns")
        self.assertEqual(self.db.run("SELECT _nanos, v FROM n ORDER BY 1"), "1|1\n2|2")

    def test_concurrent_and_repeated_requests_store_each_point_once(self):
        def send(number):
            # Both sizes of request, which guard their keys in different ways, overlap. All of them widen the table.
            count = 2100 if number % 2 else 50
            return self.write("\n".join(f"m,host=h{n % 50} f{number}=1i {n // 50}" for n in range(count)))

        with ThreadPoolExecutor(4) as pool:
            self.assertEqual(list(pool.map(send, [0, 1, 2, 3, 0, 1])), [(204, None)] * 6)
        counts = self.db.run("SELECT count(*), sum(f0), sum(f1), sum(f2), sum(f3) FROM m")
        self.assertEqual(counts, "2100|50|2100|50|2100")

    def test_bad_lines_become_dead_letters(self):
        self.db.run("CREATE TABLE plain (v float8); CREATE VIEW shown AS SELECT 1")
        self.assert_written("m v=1 1")
        self.db.run("ALTER TABLE m ADD CHECK (v >= 0), ADD small smallint")
        bad = ["m v=", 'm v="text",extra=1 3', "m v=-1 4", "m small=70000i 5", "plain v=1", "shown v=1", "m w=t 7"]
        body = "\n".join(["m v=2,w=1 2", *bad, "m v=3,small=7i 8"]).encode() + b"\nm,t=\xb1\xb1 v=1"
        for _ in range(2):
            status, error = self.write(body)
            self.assertEqual((status, error["code"], error["stored"]), (400, "invalid", 2), error)
        codes = ["22P02", "42804", "23514", "22003", "42P10", "42809", "42804", "22021"]
        expected = list(zip([2, 3, 4, 5, 6, 7, 8, 10], codes, strict=True))
        self.assertEqual([(reject["line"], reject["code"]) for reject in error["rejected"]], expected)
        self.assertEqual(error["dead_letters"], "public._dead_letters")
        letters = self.db.rows("SELECT line, code FROM _dead_letters ORDER BY line_number")
        self.assertEqual(letters, list(zip([*bad, r"m,t=\xb1\xb1 v=1"], codes, strict=True)))
        self.assertEqual(self.db.run("SELECT v, small FROM m ORDER BY time"), "1|\n2|\n3|7")
        self.assertNotIn("extra", self.list_columns("m"))

    def test_every_name_gets_a_column(self):
        long = "segments_remote_store_download_total_download_size_succeeded_"
        for _ in range(2):
            self.assert_written(
                f"\ufeffm,status=ok status=1i,time=2,xmin=3,{long}bytes=4,{long}count=5 1\n{'温' * 22} v=1 1"
            )
        self.assertEqual(self.db.run("SELECT status, status_1, time_1, xmin_1 FROM m"), "ok|1|2|3")
        # Names are stored, so the hashes must not change.
        self.assertEqual(self.db.run(f"SELECT {long[:54]}_b4f23a5e, {long[:54]}_93bd9a3c FROM m"), "4|5")
        self.assertEqual(self.db.run(f"SELECT v FROM {'温' * 18}_2fa074d5"), "1")

    def test_a_full_table_accepts_its_own_columns(self):
        self.assert_written("m " + ",".join(f"f{n}=1" for n in range(497)) + " 1")
        lines = ["m new=1 2", "m newer=1 2", *(f"m f{n}=2 2" for n in range(497))]
        self.assert_rejected("\n".join(lines), {1: "54011", 2: "54011"})
        self.assertEqual(self.db.run("SELECT sum(f0), sum(f496) FROM m"), "3|3")

    def test_a_column_accepts_the_numbers_that_it_holds(self):
        self.create_points("f float8, i int, n numeric, price numeric(5,2)")
        self.assert_written("m f=1.5,i=1i,n=0.1,price=1.25 1\nm f=2i,i=2,n=2i,price=2i 2\nm f=3u,i=3u,n=3u,price=3u 3")
        lines = "m f=9007199254740993i 4\nm i=1.5 5\nm price=0.125 6\nm price=1000i 7\nm i=1e10 8\nm f=4i,i=4 9"
        self.assert_rejected(lines, {1: "42804", 2: "42804", 3: "42804", 4: "42804", 5: "22003"})
        rows = self.db.run("SELECT f, i, n, price FROM m ORDER BY time")
        self.assertEqual(rows, "1.5|1|0.1|1.25\n2|2|2|2.00\n3|3|3|3.00\n4|4||")

    def test_defaults_and_constraints_apply_to_the_merged_row(self):
        self.create_points("a float8 NOT NULL, b float8 DEFAULT 7, u bigint UNIQUE, CHECK (a < b)")
        self.assert_written("m a=1 1\nm b=9 2\nm a=2,u=1i 2")
        self.assert_written("m b=3 1\nm a=8,u=1i 2")
        lines = "m a=5 1\nm b=1 3\nm a=1,u=1i 4\nm a=1,u=2i 5\nm a=1,u=2i 6\nm a=1 7\nm a=99 7"
        self.assert_rejected(lines, {1: "23514", 2: "23502", 3: "23505", 5: "23505", 7: "23514"})
        rows = self.db.run("SELECT extract(epoch FROM time)::int, a, b, u FROM m ORDER BY 1")
        self.assertEqual(rows, "1|1|3|\n2|8|9|1\n5|1|7|2\n7|1|7|")

    def test_a_sender_that_may_not_merge_loses_no_field_silently(self):
        self.create_points("x float8, y float8, z float8")
        self.db.run("CREATE ROLE adder; GRANT INSERT ON m TO adder")
        ingest, adder = (f"any:{self.create_key(key)}" for key in ("a WITH (scope = 'ingest')", "b FOR ROLE adder"))
        for lines in "m x=1 1", "m y=2 1", "m x=1,y=2 1":
            self.assert_written(lines, login=ingest)
        lines = "m x=9 1\nm x=3 2\nm new=1 3\nother v=1 1"
        self.assert_rejected(lines, {1: "42501", 3: "42501", 4: "42501"}, login=ingest)
        self.assert_rejected("m z=1 1\nm x=3 2\nm x=4 3", {1: "42501"}, login=adder)
        self.assertEqual(self.db.run("SELECT x, y, z FROM m ORDER BY time"), "1|2|\n3||\n4||")
        self.db.run("CREATE MASKING POLICY zero (v float8) RETURNS float8 AS 0::float8")
        self.db.run("ALTER TABLE m ALTER COLUMN x SET MASKING POLICY zero")
        self.assert_rejected("m x=1 1\nm x=0 2", {1: "42501", 2: "42501"}, login=adder)

    def test_a_dead_letter_has_no_hidden_stored_value(self):
        self.create_points("x float8, y float8 DEFAULT 0")
        self.assert_written("m x=12345,y=1 1")
        self.db.run("CREATE EXPECTATION small ON m CHECK (y < 9) ON VIOLATION DEAD LETTER INTO odd")
        self.db.run("CREATE ROLE agent; GRANT INSERT, UPDATE, SELECT (time, _series, _nanos, y) ON m TO agent")
        self.assert_written("m y=10 1", login=f"any:{self.create_key('k FOR ROLE agent')}")
        self.assertEqual(self.db.run("SELECT line::jsonb ->> 'x', line::jsonb ->> 'y' FROM odd"), "|10")

    def test_limits_and_malformed_requests_store_nothing(self):
        packed = {"Content-Encoding": "gzip"}
        self.assert_refused(self.write(gzip.compress(b"m v=1\n" + b" " * (32 << 20), 1), headers=packed), 413, "54000")
        self.assert_refused(self.write(gzip.compress(b"m v=1\n")[:-6], headers=packed), 400, "22P03")
        self.assert_refused(self.write("m v=1", headers={"Content-Encoding": "br"}), 415, "22023")
        self.assert_refused(self.write("m v=1\n" + "x\n" * 10_001), 400, "54000")
        self.assert_refused(self.write("".join(f"m v=1 {day * 86400}\n" for day in range(1001))), 413, "54000")
        self.assert_refused(self.write("m v=1", precision="days"), 400, "22023")
        self.assert_refused(self.write("m v=1", bucket="nowhere"), 404, "3F000")
        self.assert_refused(self.write("m v=1", bucket="pg_temp"), 404, "3F000")
        self.assert_refused(post(self.server, "/api/v2/write?bucket=public", "m v=1"), 400, "22023")
        self.assert_refused(self.write("m " + ",".join(f"f{n}=1" for n in range(498))), 400, "54011")
        self.db.run(f"ALTER DATABASE {self.tenant} SET statement_memory_limit = '4MB'")
        sparse = "".join(f"m f{n}=1\n" for n in range(100)) + "m f0=1\n" * 5000
        self.assert_refused(self.write(sparse), 503, "53200")
        self.assertEqual(self.db.run("SELECT tablename FROM pg_tables WHERE schemaname = 'public'"), "_dead_letters")

    def test_privileges_policies_and_audit_apply(self):
        self.db.run(f"ALTER TENANT {self.tenant} SET audit = 'write'")
        self.assert_written("m,site=east v=1 1")
        self.db.run("CREATE ROLE agent LOGIN PASSWORD 'pw'")
        token = {"Authorization": "Token " + self.create_key("full FOR ROLE agent")}
        self.assert_refused(self.write("m,site=east v=2 2", headers=token), 403, "42501")
        self.assert_refused(self.write("m v=1", headers={"Authorization": "Token wrong"}), 401, "28000")
        self.db.run("GRANT INSERT, SELECT, UPDATE ON m TO agent; ALTER TABLE m ENABLE ROW LEVEL SECURITY")
        self.db.run("CREATE POLICY east ON m USING (site = 'east')")
        self.assert_refused(self.write("m,site=east v=2 2\nm,site=west v=2 2", headers=token), 403, "42501")
        self.assert_rejected("new v=1\nm,site=east wider=2 2", {1: "42501", 2: "42501"}, headers=token)
        self.assertEqual(self.db.run("SELECT count(*) FROM m"), "1")
        self.assert_written("m,site=east v=2 1", headers=token)
        self.assertEqual(
            post(self.server, f"/write?db={self.tenant}&u=agent&p=pw&precision=s", "m,site=east v=3 2")[0], 204
        )

        # It may not change rows, so the first point stays. It may not create the table of dead letters either.
        ingest = self.create_key("adder FOR ROLE agent WITH (scope = 'ingest')")
        status, error = self.write("m,site=east v=9 1\nm,site=east v=4 3\nbroken", login=f"anybody:{ingest}")
        self.assertEqual((status, error["stored"], error["dead_letters"]), (400, 1, None))
        self.assertEqual(self.db.run("SELECT v FROM m ORDER BY time"), "2\n3\n4")
        reader = {"Authorization": "Token " + self.create_key("reader WITH (scope = 'read')")}
        self.assert_refused(self.write("m,site=east v=1 9", headers=reader), 403, "42501")
        events = "SELECT DISTINCT event_type, command_tag FROM sys.audit_log"
        events += " WHERE command_tag IN ('PUSH', 'CREATE TABLE') ORDER BY 1, 2"
        expected = "ddl|CREATE TABLE\nrefusal|CREATE TABLE\nrefusal|PUSH\nwrite|PUSH"
        wait_for(lambda: self.db.run(events) == expected)

    def test_quotas_are_429_for_lines_and_503_for_prometheus(self):
        self.db.run("CREATE ROLE agent; GRANT CREATE ON SCHEMA public TO agent")
        headers = {"Authorization": "Bearer " + self.create_key("agent FOR ROLE agent")}
        self.db.run("CREATE QUOTA few FOR '10 years' MAX (requests = 2) LIMIT (request_bytes = 1000) TO ROLE agent")
        packed = gzip.compress(b"m v=1 1\n" * 200)
        self.assert_refused(self.write(packed, headers=headers | {"Content-Encoding": "gzip"}), 413, "53400")
        self.assert_written("m v=1 1", headers=headers)
        self.assert_refused(self.write("m v=1 2", headers=headers), 429, "53400")
        self.assert_refused(post(self.server, f"/write?db={self.tenant}", "m v=1 2", headers=headers), 503, "53400")
        series = encode_series({"__name__": "up"}, [(1, 1.0)])
        self.assert_refused(write_samples(self.server, self.tenant, series, headers), 503, "53400")

    def test_remote_write(self):
        up = encode_series(
            {"__name__": "up", "job": "节点", "az": 'a"b'}, [(1000, 1.0), (2000, STALE_MARKER), (1000, 5.0)]
        )
        other = encode_series({"__name__": "ratio", "job": ""}, [(1500, float("nan"))])
        for _ in range(2):
            self.assertEqual(write_samples(self.server, self.tenant, up + other), (204, None))
        samples = "SELECT at, name, labels, value FROM samples ORDER BY at"
        expected = '1970-01-01 00:00:01+00|up|{"az": "a\\"b", "job": "节点"}|1\n1970-01-01 00:00:01.5+00|ratio|{}|NaN'
        self.assertEqual(self.db.run(samples), expected)
        self.assertEqual(write_samples(self.server, self.tenant, b""), (204, None))

        second = {"Content-Type": "application/x-protobuf;proto=io.prometheus.write.v2.Request"}
        self.assert_refused(write_samples(self.server, self.tenant, up, second), 415, "22023")
        self.assert_refused(write_samples(self.server, self.tenant, other + up[:-3]), 400, "22P03")
        path = f"/api/v1/tenants/{self.tenant}/prometheus/write"
        self.assert_refused(post(self.server, path, encode_varint(1 << 30) + b"\0", headers=REMOTE_WRITE), 413, "54000")
        nameless = encode_series({"job": "x"}, [(3000, 2.0)]) + encode_series({"__name__": "up"}, [(3000, 1.0)])
        self.assert_refused(write_samples(self.server, self.tenant, nameless), 400, "22023")
        self.assertEqual(self.db.run("SELECT protocol, line FROM _dead_letters"), 'remote_write|{"job": "x"} 2 3000')
        self.assertEqual(self.db.run("SELECT count(*) FROM samples"), "3")
        metric = b'sightline_pushed_rows_total{protocol="remote_write",outcome="rejected"} 1\n'
        self.assertIn(metric, self.server.http("/metrics")[1])

    @unittest.skipUnless(SOAK, "Prometheus takes seconds to find its target")
    def test_prometheus_writes_unmodified(self):
        program = subprocess.check_output([REPOSITORY / "tools/debian_program.sh", "prometheus"], text=True).strip()
        folder, address = Path(self.enterContext(tempfile.TemporaryDirectory())), f"127.0.0.1:{self.server.http_port}"
        destination = {
            "url": f"http://{address}/api/v1/tenants/{self.tenant}/prometheus/write",
            "authorization": {"credentials": self.create_key("prometheus")},
            "queue_config": {"batch_send_deadline": "200ms"},
            "metadata_config": {"send_interval": "1s"},
        }
        scrape = {"job_name": "own", "scrape_interval": "1s", "static_configs": [{"targets": [address]}]}
        (folder / "config.yml").write_text(json.dumps({"scrape_configs": [scrape], "remote_write": [destination]}))
        with socket.create_server(("127.0.0.1", 0)) as free:
            listen = f"--web.listen-address=127.0.0.1:{free.getsockname()[1]}"
        log = self.enterContext((folder / "log").open("w"))
        command = [program, "--config.file=config.yml", "--storage.tsdb.path=data", listen]
        prometheus = self.enterContext(subprocess.Popen(command, cwd=folder, stderr=log, env={}))
        self.addCleanup(prometheus.kill)
        wait_for(lambda: self.db.run("SELECT to_regclass('samples')"), 120)
        scrapes = "SELECT count(*) >= 3 FROM samples WHERE name = 'up' AND value = 1 AND labels ->> 'job' = 'own'"
        wait_for(lambda: self.db.run(scrapes) == "t", 120)
        self.assertEqual(
            self.db.run("SELECT count(*) > 0 FROM samples WHERE name = 'sightline_pushed_rows_total'"), "t"
        )
        self.assertNotIn("non-recoverable", (folder / "log").read_text())

    def test_standard_webhooks(self):
        create_standard_source(self.db.run)
        body = '{"type": "付款",  "amount": 12.50}'
        for duplicate in (False, True):
            status, answer = self.deliver(body, sign_standard("msg_1", body))
            self.assertEqual((status, answer["data"]), (200, {"id": "msg_1", "duplicate": duplicate}))
        other = "whsec_" + base64.b64encode(b"another secret, 24 bytes").decode()
        forged = [sign_standard("msg_2", body + " "), sign_standard("msg_2", body, secret=other), {}]
        forged += [sign_standard("msg_2", body, age) for age in (400, -400)]
        for headers in [*forged, sign_standard("msg_1", body) | {"webhook-id": "msg_2"}]:
            self.assert_refused(self.deliver(body, headers), 401, "28000")
        self.assert_refused(self.deliver("{", sign_standard("msg_2", "{")), 400, "22P02")
        self.assert_refused(self.deliver(body, sign_standard("msg_2", body), "unknown"), 404, "42704")
        self.assertEqual(self.db.run("SELECT id, body FROM payments"), 'msg_1|{"type": "付款", "amount": 12.50}')

        self.db.run(f"CREATE SECRET next AS '{other}'")
        self.db.run("ALTER SOURCE payments SET (secret = SECRET next, previous_secret = SECRET hook, max_bytes = 50)")
        with ThreadPoolExecutor(4) as pool:
            signed = [sign_standard("msg_2", body, secret=secret) for secret in (other, WEBHOOK_SECRET) * 2]
            answers = pool.map(lambda headers: self.deliver(body, headers)[1]["data"]["duplicate"], signed)
            self.assertEqual(sorted(answers), [False, True, True, True])
        self.assert_refused(self.deliver(body * 2, sign_standard("msg_3", body * 2)), 413, "54000")
        self.db.run("ALTER SOURCE payments RESET (previous_secret); ALTER TABLE payments ADD CHECK (body ? 'type')")
        self.assert_refused(self.deliver(body, sign_standard("msg_3", body)), 401, "28000")
        self.assert_refused(self.deliver("{}", sign_standard("msg_3", "{}", secret=other)), 400, "23514")
        self.assertEqual(self.db.run("SELECT count(*) FROM payments"), "2")

    def test_github_stripe_and_hmac_signatures(self):
        self.db.run("CREATE SECRET s AS 's3cret'; CREATE SCHEMA app")
        body, now = '{"id": "evt_1"}', int(time.time())
        github = {"X-GitHub-Delivery": "d1", "X-GitHub-Event": "push"}
        stripe = f"t={now},v1={'0' * 64},v1={sign(f'{now}.{body}').hex()}"
        shop = {"X-Shop-Hmac": base64.b64encode(sign(body)).decode(), "X-Shop-Id": "7"}
        cases = {
            "'github'": (github | {"X-Hub-Signature-256": "sha256=" + sign(body).hex()}, "d1"),
            "'stripe'": ({"Stripe-Signature": stripe}, "evt_1"),
            "'hmac'": ({"X-Signature": sign(body).hex()}, hashlib.sha256(body.encode()).hexdigest()),
            "'hmac', header = 'X-Shop-Hmac', id_header = 'X-Shop-Id'": (shop, "7"),
        }
        for number, (options, (headers, delivery)) in enumerate(cases.items()):
            name = f"app.s{number}"
            self.db.run(f"CREATE SOURCE {name} TYPE webhook WITH (secret = SECRET s, signature = {options})")
            statuses = [self.deliver(sent, headers, name)[0] for sent in (body, body, body + " ")]
            self.assertEqual((statuses, self.db.run(f"SELECT id FROM {name}")), ([200, 200, 401], delivery), options)
        self.assertEqual(self.db.run("SELECT event FROM app.s0"), "push")
        old = {"Stripe-Signature": f"t={now - 400},v1={sign(f'{now - 400}.{body}').hex()}"}
        self.assert_refused(self.deliver(body, old, "app.s1"), 401, "28000")

    def test_a_signed_delivery_is_not_lost(self):
        self.db.run("CREATE SECRET s AS 's3cret'; CREATE SECRET plain AS 'not base64!'")
        self.db.run("CREATE SOURCE git TYPE webhook WITH (secret = SECRET s, signature = 'github')")
        body = json.dumps({"text": "a\0 \ud83d 😀 \\u0000", "padding": "x" * 1_100_000})
        headers = {"X-GitHub-Delivery": "d1", "X-Hub-Signature-256": "sha256=" + sign(body).hex()}
        self.assertEqual(self.deliver(body, headers, "git")[0], 200)
        self.assertEqual(self.db.run("SELECT body ->> 'text' FROM git"), "a\ufffd \ufffd 😀 \\u0000")
        for scheme, warning in (("hmac", "stored only once"), ("standard", "every delivery fails")):
            self.db.run(f"CREATE SOURCE {scheme} TYPE webhook WITH (secret = SECRET plain, signature = '{scheme}')")
            self.assertIn(warning, self.db.notices[0])

    def test_a_delivery_runs_as_the_owner(self):
        create_standard_source(self.db.run)
        self.db.run("CREATE ROLE app; ALTER SOURCE payments OWNER TO app")
        self.db.run("ALTER TABLE payments ADD writer text DEFAULT current_user")
        self.db.run("CREATE QUOTA one FOR '10 years' MAX (requests = 1) TO ROLE app")
        self.assertEqual(self.deliver("{}", sign_standard("a", "{}"))[0], 200)
        self.assert_refused(self.deliver("{}", sign_standard("b", "{}")), 429, "53400")
        self.db.run("CREATE NETWORK POLICY office ALLOW ('10.0.0.0/8'); ALTER ROLE app SET network_policy = office")
        self.assert_refused(self.deliver("{}", sign_standard("b", "{}")), 401, "28000")
        self.assertEqual(self.db.run("SELECT id, writer FROM payments"), "a|app")

    @unittest.skipUnless(SOAK, "a dump takes seconds")
    def test_a_dump_restores_a_source(self):
        create_standard_source(self.db.run)
        self.db.run("ALTER SOURCE payments SET (retention = '1 day')")
        self.db.run("CREATE DATABASE restored")
        self.assertEqual(self.deliver("{}", sign_standard("a", "{}"))[0], 200)
        address = ["--host", self.server.host, "--port", str(self.server.port), "--username", "sightline"]
        script = subprocess.check_output(["pg_dump", *address, self.tenant])
        subprocess.run(
            ["psql", "-XqvON_ERROR_STOP=1", *address, "restored"], input=script, check=True, capture_output=True
        )
        copy = self.server.connect("restored")
        self.addCleanup(copy.close)
        sources = "SELECT name, options, retention FROM sys.sources"
        self.assertEqual(copy.run(sources), self.db.run(sources))
        headers = sign_standard("a", "{}")
        self.assert_refused(post(self.server, "/hooks/restored/payments", "{}", headers=headers), 503, "55000")
        copy.run(f"ALTER SECRET hook AS '{WEBHOOK_SECRET}'")
        self.assertTrue(post(self.server, "/hooks/restored/payments", "{}", headers=headers)[1]["data"]["duplicate"])

    def test_what_is_acknowledged_survives_a_kill(self):
        create_standard_source(self.db.run)
        for attempt in range(2):
            self.assert_written("m,t=a v=1 1\nm,t=b v=2 1")
            self.assertEqual(
                write_samples(self.server, self.tenant, encode_series({"__name__": "up"}, [(1, 1.0)]))[0], 204
            )
            self.assertEqual(self.deliver("{}", sign_standard("a", "{}"))[1]["data"]["duplicate"], attempt > 0)
            if attempt == 0:
                self.server.restart()
                self.db = self.server.connect(self.tenant)
                self.addCleanup(self.db.close)
            counts = ", ".join(f"(SELECT count(*) FROM {table})" for table in ("m", "samples", "payments"))
            self.assertEqual(self.db.run(f"SELECT {counts}"), "2|1|1")
