"""OpenTelemetry traces, and that no log, trace or metric holds a statement's values."""

import json
import unittest

import psycopg
from api import Api
from collector import Collector, Parent, outline, read_metric
from harness import Server, ServerTest, wait_for
from live import Live
from opentelemetry.proto.collector.trace.v1.trace_service_pb2 import ExportTraceServiceResponse
from opentelemetry.proto.trace.v1.trace_pb2 import Span

DROPPED = "sightline_trace_spans_dropped_total"


class Traces(ServerTest):
    @classmethod
    def settings(cls):
        cls.collector = Collector()
        cls.addClassCleanup(cls.collector.close)
        return {**cls.collector.settings, "otlp_authorization": "Bearer abc", "log_format": "json"}

    @classmethod
    def setUpClass(cls):
        super().setUpClass()
        cls.admin = cls.server.connect()
        cls.addClassCleanup(cls.admin.close)
        cls.sample("0%")

    @classmethod
    def sample(cls, rate):
        cls.admin.run(f"ALTER SYSTEM SET trace_sampling = '{rate}'")
        wait_for(lambda: cls.admin.run("SHOW trace_sampling") == rate)

    def flush(self):
        """Returns when all earlier spans have arrived."""
        parent = Parent()
        self.db.run(f"SELECT 1 {parent.comment}")
        self.collector.wait_for_trace(parent.trace, "request")

    def test_statements_of_the_postgresql_protocol(self):
        self.db.run("CREATE TABLE t (n int, s text)")
        write, copy, read, failed, late = (Parent() for _ in range(5))
        self.db.run(f"{write.comment} INSERT INTO t VALUES (1, '一'), (0, '零')")
        with self.db.raw.cursor().copy(f"COPY t FROM STDIN {copy.comment}") as rows:
            rows.write_row((3, "三"))
        # The driver prepares it in one request, and executes it in the next.
        tagged = f"SELECT s AS 名 FROM t WHERE n > %s /*route='home',traceparent='{read.header}'*/;"
        self.assertEqual(len(self.db.raw.execute(tagged, (0,), prepare=True).fetchall()), 2)
        with self.assertRaises(psycopg.errors.UndefinedColumn) as raised:
            self.db.run(f"{failed.comment} SELECT nothing FROM t")
        self.assertEqual(int(raised.exception.diag.statement_position), len(failed.comment) + 9)
        self.assertIn("22012", self.db.error(f"SELECT 1 / n FROM t {late.comment}"))
        self.flush()

        spans = self.collector.wait_for_trace(write.trace, "request")
        self.assertEqual(outline(spans, write.id), "request(plan execute(propose))")
        request, _, execute, propose = spans
        self.assertEqual((request.kind, execute.kind), (Span.SPAN_KIND_SERVER, Span.SPAN_KIND_INTERNAL))
        self.assertTrue(request.start <= execute.start <= propose.start < propose.end <= execute.end <= request.end)
        self.assertEqual(request.resource["service.name"], "sightline")
        self.assertEqual(execute.attributes["db.query.text"], "INSERT INTO t VALUES ($1, $2), ($3, $4)")
        self.assertEqual(execute.attributes["db.namespace"], self.tenant)
        self.assertEqual(execute.attributes["db.response.returned_rows"], 2)
        self.assertEqual(propose.attributes, {"sightline.outcome": "committed"})
        self.assertFalse(any(span.failed for span in spans))
        self.assertEqual(outline(self.collector.wait_for_trace(copy.trace), copy.id), "request(plan execute propose)")

        spans = self.collector.wait_for_trace(read.trace)
        self.assertEqual(outline(spans, read.id), "request(plan) request(execute)")
        self.assertEqual(spans[-1].attributes["db.query.text"], "SELECT s AS 名 FROM t WHERE n > $1")
        self.assertEqual(spans[-1].attributes["db.response.returned_rows"], 2)

        def list_failures(parent):
            spans = self.collector.wait_for_trace(parent.trace)
            return [(span.name, span.attributes["db.response.status_code"]) for span in spans if span.failed]

        self.assertEqual(list_failures(failed), [("request", "42703"), ("plan", "42703")])
        self.assertEqual(list_failures(late), [("request", "22012"), ("execute", "22012")])
        (line,) = (json.loads(line) for line in self.server.log.read_text().splitlines() if failed.trace in line)
        self.assertEqual((line["message"], line["code"]), ("statement failed", "42703"))
        self.assertEqual(line["spans"][0]["tenant"], self.tenant)

    def test_http_requests(self):
        self.db.run("CREATE TABLE t (n int)")
        api, write, streamed = Api(self.server, self.tenant), Parent(), Parent()
        headers = {"traceparent": write.header, "X-Request-Id": "order-17"}
        self.assertEqual(api.query("INSERT INTO t VALUES ($1)", 5, headers=headers).status, 200)
        large = "SELECT repeat('x', 1000) FROM generate_series(1, 3000)"
        self.assertEqual(api.query(large, headers={"traceparent": streamed.header}).status, 200)

        spans = self.collector.wait_for_trace(write.trace, "request")
        self.assertRegex(outline(spans, write.id), r"^request\(plan execute.propose\)+$")
        expected = {
            "http.request.method": "POST",
            "http.route": "/api/v1/tenants/{tenant}/query",
            "http.response.status_code": 200,
            "sightline.request_id": "order-17",
            "db.namespace": self.tenant,
        }
        self.assertEqual(spans[0].attributes, expected)
        request, *_, execute = self.collector.wait_for_trace(streamed.trace, "request", "execute")
        self.assertEqual(execute.attributes["db.response.returned_rows"], 3000)
        self.assertLessEqual(execute.end, request.end)
        export = self.collector.requests["v1/traces"][-1]
        self.assertEqual(export.headers["Content-Type"], "application/x-protobuf")
        self.assertEqual(export.headers["Authorization"], "Bearer abc")

    def test_queries_of_a_websocket(self):
        parent = Parent()
        with Live(self.server, self.tenant) as socket:
            socket.query(f"SELECT 1 {parent.comment}")
        spans = self.collector.wait_for_trace(parent.trace, "request")
        self.assertEqual(outline(spans, parent.id), "request(plan execute)")
        self.assertEqual(spans[0].attributes["network.protocol.name"], "websocket")

    def test_sampling(self):
        def list_texts():
            spans = (span for span in self.collector.spans if span.attributes.get("db.namespace") == self.tenant)
            return [span.attributes["db.query.text"] for span in spans if span.name == "execute"]

        self.db.run("CREATE TABLE beats (n int); SELECT 1 AS off")
        self.db.run("SELECT 1 AS malformed /*traceparent='00-1-2-01'*/")
        self.addCleanup(self.sample, "0%")
        self.sample("100%")
        self.db.run("SELECT 1 AS always")
        self.db.run(f"SELECT 1 AS declined {Parent(sampled=False).comment}")
        self.server.http("/health")
        self.db.run("CREATE SCHEDULE beat EVERY '1 second' DO INSERT INTO beats VALUES (1)")
        run = wait_for(lambda: [span for span in self.collector.spans if span.name == "run"])[0]
        self.db.run("DROP SCHEDULE beat")
        self.sample("50%")
        for _ in range(200):
            self.db.run("SELECT 1 AS half")
        self.flush()

        self.assertEqual((run.parent, run.attributes["sightline.job.name"]), ("", "beat"))
        self.assertRegex(outline(self.collector.wait_for_trace(run.trace), ""), r"^run\(.*execute.*propose")
        selects = {text.split()[-1] for text in list_texts() if text.startswith("SELECT $1 AS")}
        self.assertEqual(selects, {"always", "half"})
        # Seven standard deviations.
        self.assertAlmostEqual(list_texts().count("SELECT $1 AS half"), 100, delta=50)
        roots = [span for span in self.collector.spans if not span.parent]
        self.assertNotIn("/health", [span.attributes.get("http.route") for span in roots])

    def test_comments_do_not_spoil_the_caches(self):
        self.db.run("CREATE TABLE t AS SELECT generate_series(1, 20000) AS n")
        for template in ("SELECT sum(n) FROM t {}", "{} SELECT count(DISTINCT n) FROM t"):
            before = read_metric(self.server, "sightline_result_cache_hits_total")
            for _ in range(6):
                self.db.run(template.format(Parent().comment))
            self.assertGreaterEqual(read_metric(self.server, "sightline_result_cache_hits_total") - before, 3)
        comment = Parent().comment
        self.assertEqual(self.db.run(f"SELECT $${comment}$$ -- */"), comment)

    def test_a_collector_that_fails(self):
        self.flush()
        before = read_metric(self.server, DROPPED)
        self.collector.replies.append((503, b""))
        self.flush()
        self.assertEqual((self.collector.replies, read_metric(self.server, DROPPED)), ([], before))

        partial = ExportTraceServiceResponse(partial_success={"rejected_spans": 1}).SerializeToString()
        for reply in ((400, b""), (200, partial)):
            self.collector.replies.append(reply)
            self.server.http("/health", headers={"traceparent": Parent().header})
            before += 1
            wait_for(lambda before=before: read_metric(self.server, DROPPED) == before)
        self.assertIn("the collector returned 400", self.server.log.read_text())


class Boundaries(unittest.TestCase):
    def setUp(self):
        self.collector = Collector()
        self.addCleanup(self.collector.close)

    def start(self, **settings):
        server = Server(**{**self.collector.settings, "trace_sampling": "100%", **settings})
        self.addCleanup(server.close)
        return server

    def test_a_private_collector_must_be_allowed(self):
        server = self.start(outbound_allow="")
        server.connect().run("SELECT 1")
        wait_for(lambda: read_metric(server, DROPPED))
        self.assertIn("outbound_allow", server.log.read_text())
        self.assertFalse(self.collector.requests)

    def test_values_reach_no_log_trace_or_metric(self):
        word, number = "zq7marker", "987654321"
        server = self.start(log_level="trace", log_min_duration_statement="0", otlp_authorization=f"Bearer {word}")
        db = server.connect()
        db.run("CREATE TABLE t (s text PRIMARY KEY, n int CHECK (n > 0))")
        for sql in (
            f"CREATE ROLE ann LOGIN PASSWORD '{word}'",
            f"CREATE SECRET s AS '{word}'",
            f"INSERT INTO t VALUES ('{word}', {number})",
            f"SELECT E'{word}', $q${word}$q$, -{number} /* {word} */ FROM t WHERE s <> '{word}' -- {word}\n LIMIT 1",
            f"SELECT n FROM t ORDER BY ARRAY[n, {number}], n",
            f"SET my.value = '{word}'",
            f"COMMENT ON TABLE t IS '{word}'",
            f"DO $$ BEGIN RAISE NOTICE '{word}'; END $$",
            f"CREATE SCHEDULE failing EVERY '1 second' DO INSERT INTO t SELECT s, s::int FROM t WHERE s = '{word}'",
        ):
            db.run(sql)
        for sql in (
            f"SELECT '{word}'::int",
            f"SELECT s::int FROM t WHERE n = {number}",
            f"INSERT INTO t VALUES ('{word}', 1)",
            f"INSERT INTO t VALUES ('a', -{number})",
            f"ALTER ROLE ann PASSWORD '{word}' '{word}'",
            f"DO $$ BEGIN RAISE EXCEPTION '{word}'; END $$",
        ):
            self.assertRegex(db.error(sql), f"{word}|{number}|^42601")
        with self.assertRaises(psycopg.DataError):
            db.raw.execute("SELECT %s::int", (word,))
        with self.assertRaises(psycopg.OperationalError):
            server.connect(user="ann", password=f"{word}-wrong")
        api = Api(server, "sightline", login=f"ann:{word}")
        self.assertEqual(api.query("SELECT $1::int", word).status, 400)
        self.assertEqual(api.query(f"SELECT '{word}'").status, 200)
        for path in (f"/{word}", f"/api/v1/tenants/{word}/query", f"/charts/sightline/{word}.svg?signature={word}"):
            self.assertEqual(server.http(path, headers={"Authorization": f"Bearer {word}"})[0] // 100, 4)
        self.assertEqual(server.http("/health", word.upper())[0], 405)
        wait_for(lambda: "run failed" in server.log.read_text())
        last = Parent()
        slow = db.run(f"SELECT * FROM sys.slow_queries {last.comment}")
        self.collector.wait_for_trace(last.trace, "request")

        traces = b"".join(request.body for request in self.collector.requests["v1/traces"]).decode("latin-1")
        log, metrics = server.log.read_text(), server.http("/metrics")[1].decode()
        for name, text in {"log": log, "traces": traces, "slow queries": slow}.items():
            self.assertIn("COMMENT ON TABLE t IS $1", text, name)
        for name, text in {"log": log, "traces": traces, "slow queries": slow, "metrics": metrics}.items():
            self.assertEqual([line for line in text.lower().splitlines() if word in line or number in line], [], name)
