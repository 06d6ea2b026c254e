"""Latency histograms, the host's metrics, ids in logs, the log file, and slow queries."""

import json
import math
import os
import re
import tempfile
import unittest
from collections import defaultdict
from pathlib import Path

from api import Api
from collector import Parent, read_families, read_metric
from harness import Server, ServerTest, wait_for

STATEMENTS = "sightline_statement_duration_seconds"
COMMITS = "sightline_commit_duration_seconds"
REQUESTS = "sightline_http_request_duration_seconds"
# Starts the server as `sightline serve` does, which opens the log file.
AS_SHIPPED = {"SIGHTLINE_IT_RUN": "1"}


class Monitoring(ServerTest):
    @classmethod
    def settings(cls):
        return {"log_format": "json", "metrics_interval": "1h"}

    def post_query(self, sql, **headers):
        """Returns the header X-Request-Id and the body."""
        reply = Api(self.server, self.tenant).query(sql, headers={k.replace("_", "-"): v for k, v in headers.items()})
        return reply.headers["X-Request-Id"], reply.json

    def test_statements_and_commits_are_counted(self):
        def count():
            families = read_families(self.server)
            samples = families[STATEMENTS].samples + families[COMMITS].samples
            return {each.labels.get("kind", "commits"): each.value for each in samples if each.name.endswith("_count")}

        before, quick = count(), read_metric(self.server, f"{STATEMENTS}_bucket", kind="select", le="0.1")
        seconds = read_metric(self.server, f"{STATEMENTS}_sum", kind="select")
        self.db.run("CREATE TABLE t (n int)")
        self.db.run("BEGIN; INSERT INTO t VALUES (1); INSERT INTO t VALUES (2); UPDATE t SET n = 3; COMMIT")
        self.db.run("PREPARE remove AS DELETE FROM t; EXECUTE remove")
        self.db.error("INSERT INTO t VALUES ('x')")
        self.db.run("SELECT pg_sleep(0.11)")
        self.server.http(f"/api/v1/tables/{self.tenant}/t?format=csv", "PUT", b"n\n1\n")
        grown = {kind: value - before[kind] for kind, value in count().items()}
        expected = {"select": 1, "insert": 3, "update": 1, "delete": 1, "merge": 0, "copy": 1, "transaction": 2}
        self.assertEqual(grown, {**expected, "ddl": 1, "other": 1, "commits": 4})
        self.assertEqual(read_metric(self.server, f"{STATEMENTS}_bucket", kind="select", le="0.1"), quick)
        self.assertGreaterEqual(read_metric(self.server, f"{STATEMENTS}_sum", kind="select") - seconds, 0.11)

    def test_statements_of_requests_count_for_their_tenant(self):
        def count():
            names = "sightline_statements_total", "sightline_statement_errors_total"
            return [read_metric(self.server, name, tenant=self.tenant) for name in names]

        api, (run, failed) = Api(self.server, self.tenant), count()
        self.assertEqual(api.query("SELECT 1; SELECT 2").status, 200)
        self.assertEqual(api.query("SELECT 1 / 0").status, 400)
        self.assertEqual(api.post("/write", b"cpu load=1 1", db=self.tenant).status, 204)
        self.assertEqual(api.get("tables/cpu/rows").status, 200)
        self.db.run("SELECT 3")
        self.assertEqual(count(), [run + 6, failed + 1])

    def test_requests_are_counted_by_route(self):
        for number in range(20):
            self.server.http(f"/nothing/{number}")
            self.server.http(f"/charts/{self.tenant}/{number}.svg")
            self.server.http("/health", "M" + "X" * number)
        families = read_families(self.server)
        counts = (each for each in families[REQUESTS].samples if each.name.endswith("_count"))
        counts = {(each.labels["route"], each.labels["method"], each.labels["status"]): each.value for each in counts}
        for labels in (
            ("unmatched", "GET", "404"),
            ("/charts/{tenant}/{file}", "GET", "404"),
            ("/health", "_OTHER", "405"),
        ):
            self.assertEqual(counts[labels], 20, labels)

        for name in (STATEMENTS, COMMITS, REQUESTS):
            self.assertEqual(families[name].type, "histogram")
            series = defaultdict(list)
            for each in families[name].samples:
                bound = float(each.labels.pop("le", "nan"))
                series[str(each.labels)].append((bound, each.value))
            for *buckets, _sum, (_, count) in series.values():
                self.assertEqual(buckets[-1], (math.inf, count))
                for column in zip(*buckets, strict=True):
                    self.assertEqual(list(column), sorted(column))

    def test_host_metrics(self):
        families = read_families(self.server).values()
        host = {each.name: each.samples[0].value for each in families if each.name.startswith("sightline_host_")}
        self.assertTrue(0 < host["sightline_host_cpus"] <= os.cpu_count())
        self.assertGreater(host["sightline_host_cpu_seconds"], 0)
        machine = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")
        self.assertTrue(0 < host["sightline_host_memory_used_bytes"] < host["sightline_host_memory_bytes"] <= machine)
        names = self.server.connect().run("SELECT DISTINCT name FROM sys.metrics").split()
        for name in ("cpus", "memory_used_bytes", "disk_written_bytes_total", "network_receive_bytes_total"):
            self.assertIn(f"sightline_host_{name}", names)
        self.assertIn(f"{COMMITS}_count", names)
        self.assertEqual([name for name in names if name.endswith("_bucket")], [])

    def test_log_lines_carry_ids(self):
        parent = Parent()
        sent, body = self.post_query("SELECT 1 / 0", X_Request_Id="job:17", traceparent=parent.header)
        self.assertEqual((sent, body["request_id"]), ("job:17", "job:17"))
        (line,) = wait_for(lambda: [line for line in self.server.log.read_text().splitlines() if "job:17" in line])
        line = json.loads(line)
        self.assertEqual((line["message"], line["status"], line["code"]), ("request failed", 400, "22012"))
        ids = {"name": "request", "request_id": "job:17", "trace_id": parent.trace, "tenant": self.tenant}
        self.assertEqual(line["spans"], [ids])
        for unsafe in ('a"b', "x" * 65, ""):
            sent, body = self.post_query("SELECT 1", X_Request_Id=unsafe, traceparent="nonsense")
            self.assertRegex(sent, "^[0-9a-f-]{36}$")
            self.assertEqual((body["request_id"], body["success"]), (sent, True))

    def test_slow_queries(self):
        parent = Parent()
        self.db.run("CREATE ROLE ann LOGIN; CREATE ROLE bob LOGIN; CREATE ROLE watcher LOGIN IN ROLE pg_read_all_stats")
        self.db.run("ALTER ROLE ann SET log_min_duration_statement = '100ms'")
        ann = self.server.connect(self.tenant, "ann")
        ann.run(f"SELECT pg_sleep(0.1), '秘密' AS 名\n  FROM generate_series(1, 1) {parent.comment}")
        ann.run("SET statement_timeout = '150ms'")
        self.assertIn("57014", ann.error("SELECT pg_sleep(60)"))
        self.db.run("SELECT pg_sleep(0.1)")

        columns = "role_name, duration_ms >= 100, rows, sqlstate, query, trace_id"
        listing = f"SELECT {columns} FROM sys.slow_queries WHERE tenant = '{self.tenant}' AND {{}} ORDER BY ended_at"
        sleeps = listing.format("query LIKE '%pg_sleep(%'")
        expected = [
            ("ann", "t", "1", None, "SELECT pg_sleep($1), $2 AS 名 FROM generate_series($3, $4)", parent.trace),
            ("ann", "t", None, "57014", "SELECT pg_sleep($1)", None),
        ]
        for tenant, user in ((self.tenant, "ann"), (self.tenant, "watcher"), ("sightline", "sightline")):
            self.assertEqual(self.server.connect(tenant, user).rows(sleeps), expected, user)
        hidden = set(self.server.connect(self.tenant, "bob").rows(listing.format("true")))
        self.assertEqual(hidden, {("ann", "t", None, None, "<insufficient privilege>", None)})
        self.server.connect().run("CREATE ROLE stranger LOGIN IN ROLE pg_read_all_stats")
        self.assertEqual(self.server.connect(user="stranger").rows(listing.format("true")), [])

        self.db.run(f"ALTER DATABASE {self.tenant} SET log_min_duration_statement = 0")
        request_id, _ = self.post_query("SELECT 'x' AS over_http")
        found = self.db.run(f"SELECT query FROM sys.slow_queries WHERE request_id = '{request_id}'")
        self.assertEqual(found, "SELECT $1 AS over_http")
        for _ in range(510):
            self.db.run("SET log_min_duration_statement = 0")
        self.assertEqual(self.db.run(f"SELECT count(*) FROM sys.slow_queries WHERE tenant = '{self.tenant}'"), "500")


class OwnServer(unittest.TestCase):
    def test_the_log_file_is_rotated(self):
        folder = Path(self.enterContext(tempfile.TemporaryDirectory())) / "logs"
        folder.mkdir()
        path = folder / "服务.log"
        # Left by a run with a higher log_keep.
        for number in range(1, 6):
            Path(f"{path}.{number}").write_text("old\n")
        server = Server(AS_SHIPPED, log_file=path, log_file_size="4KiB", log_keep=3, log_min_duration_statement="0")
        self.addCleanup(server.close)
        db = server.connect()
        for number in range(150):
            db.run(f"SELECT 1 AS line_{number}_")
        wait_for(lambda: path.exists() and "line_149_" in path.read_text())
        server.restart()
        server.connect().run("SELECT 1 AS line_150_")
        wait_for(lambda: path.exists() and "line_150_" in path.read_text())

        files = sorted(folder.iterdir(), reverse=True)
        self.assertEqual([file.name for file in files], ["服务.log.3", "服务.log.2", "服务.log.1", "服务.log"])
        for file in files:
            self.assertLessEqual(file.stat().st_size, 4096)
            self.assertEqual(file.stat().st_mode & 0o777, 0o600)
            self.assertRegex(file.read_text(), r"\A(20\d\d-.*\n)+\Z")
        numbers = [int(n) for file in files for n in re.findall(r"line_(\d+)_", file.read_text())]
        self.assertGreater(len(numbers), 20)
        self.assertEqual(numbers, list(range(numbers[0], 151)))
        self.assertEqual(server.log.read_text(), "")

        # Statements go on while the file cannot be written, and the log recovers.
        folder.rename(folder.with_name("moved"))
        db = server.connect()
        wait_for(lambda: db.run("SELECT 1") and read_metric(server, "sightline_log_file_dropped_lines_total"))
        wait_for(lambda: "could not write log_file" in server.log.read_text())
        folder.mkdir()
        db.run("SELECT 1")
        wait_for(lambda: path.exists() and "log lines were dropped" in path.read_text())

    def test_bad_settings_prevent_the_start(self):
        folder = self.enterContext(tempfile.TemporaryDirectory())
        for key, value in (
            ("log_file", f"{folder}/missing/log"),
            ("log_file", folder),
            ("log_file_size", "10"),
            ("log_keep", "-1"),
            ("trace_sampling", "101%"),
            ("otlp_endpoint", "grpc://127.0.0.1"),
        ):
            with self.subTest(key), self.assertRaisesRegex(RuntimeError, key):
                Server(AS_SHIPPED, **{key: value}).close()

    def test_who_sees_the_series_of_tenants(self):
        server = Server()
        self.addCleanup(server.close)
        db = server.connect()
        # CREATEDB makes a role server-wide.
        for name in ("prometheus", "other"):
            db.run(f"CREATE ROLE {name} LOGIN CREATEDB PASSWORD 'pw'")
            db.run(f"ALTER ROLE {name} NOCREATEDB")
        db.run("GRANT pg_monitor TO prometheus")
        db.run("CREATE ROLE own LOGIN PASSWORD 'pw' IN ROLE pg_read_all_stats")
        db.run("ALTER ROLE sightline PASSWORD 'pw'")

        def sees_tenants(login):
            return "tenant" in read_families(server, login=login)["sightline_connections"].samples[0].labels

        logins = ("sightline:pw", "prometheus:pw", "other:pw", "own:pw", "prometheus:wrong", None)
        self.assertEqual([login for login in logins if sees_tenants(login)], ["sightline:pw", "prometheus:pw"])
        db.run("REVOKE pg_monitor FROM prometheus")
        db.run("GRANT pg_read_all_stats TO other")
        self.assertEqual((sees_tenants("prometheus:pw"), sees_tenants("other:pw")), (False, True))
